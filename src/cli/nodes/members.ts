import type { Command } from 'commander';
import { isJsonObject, type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { allowTag, describeRefusal } from '../../state/nodes/allow-lists.ts';
import { selectorOf } from '../../state/nodes/node-selector.ts';
import { copyTag, isReservedTag, outboundTag } from '../../state/nodes/targets.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import {
  type ApiOptions,
  addApiOptions,
  answersYes,
  parseDurationMs,
  settingsDifferencesIn,
} from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { type Cell, type Column, painter, renderTable, type StyleName } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { quantity } from '../show/words.ts';
import { addAllowCommand } from './allow.ts';
import { addCordonCommands } from './cordon.ts';
import { addDrainCommand, addLeaveCommand, addUndrainCommand } from './drain.ts';
import { isSelected, type NodeTagOptions, nodeTagOption } from './node-tags.ts';
import { readInterruptedText, readOwedText, readStrandedText, showNode } from './node-work.ts';
import { addOutboundCommands, revoke } from './outbound-agents.ts';
import { addRaftCommand } from './raft.ts';

const columns: readonly Column[] = ['NAME', 'ADDRESS', 'STATUS', 'ROLE', 'VERSION', 'LAST CONTACT', 'TAGS'];

const styles: Readonly<Record<string, StyleName>> = {
  alive: 'green',
  restarting: 'yellow',
  leaving: 'yellow',
  failed: 'red',
  left: 'dim',
};

const statusOf = (member: Listed<'GET /v1/members'>): string =>
  member.is_restarting === true ? 'restarting' : textOf(member, 'statusText');

/** Tags that all nodes have, here or in Dkron, aren't shown, because they don't distinguish the nodes. */
const isShownTag = (key: string, value: string): boolean =>
  key === 'dc' ||
  key === 'region' ||
  !(isReservedTag(key) || key === 'bootstrap' || (key === 'role' && value === 'dkron'));

const removalHelp = `
This command can't be undone:
  - Active runs on the node are recorded as lost.
  - Work that only this node can do is no longer listed, and jobs with per_node lose its history.
  - Long outputs that the node has kept can no longer be read in full.
  - Jobs that match no other node can't run.

To see the node's work first: carillon nodes show NODE
To add a reimaged host again, remove its node, and then run: carillon nodes add NODE
`;

export function addNodesCommand(program: Command, host: CliHost): void {
  const members = addApiOptions(
    program
      .command('nodes')
      .description('List the nodes of the cluster and their status')
      .usage('[command] [options]')
      .option(...nodeTagOption('Only list'))
      .option('--adopt <node>', 'Move this node from a cluster that no longer exists to this one, then list the nodes'),
  ).action((options: MembersOptions) => listMembers(options, host));
  members.hook('preAction', passOptionsOn);
  addApiOptions(members.command('show <node>'))
    .description('Show what runs on a node, what is due next, what can run nowhere else, and what is not done')
    .action((node: string, options: ApiOptions) => showNode(node, options, host));
  addApiOptions(members.command('remove <node>'))
    .description('Revoke an outbound agent and stop its runs, or remove an offline node that will not return')
    .option('--yes', 'Remove it without asking, even if it has work that is not done')
    .addHelpText('after', removalHelp)
    .action((node: string, options: RemovalOptions) => removeNodeOrToken(node, options, host));
  addApiOptions(members.command('prune <duration>'))
    .description('Remove all outbound agents that have been away for this long, such as 7d')
    .option('--yes', 'Remove them without asking for confirmation')
    .action((duration: string, options: ApiOptions) => removeAbsentHosts(duration, options, host));
  addOutboundCommands(members, host);
  addAllowCommand(members, host);
  addCordonCommands(members, host);
  addDrainCommand(members, host);
  addUndrainCommand(members, host);
  addCommandsOfDkron(members, host);
}

/** Dkron has these without a group. */
export function addCommandsOfDkron(parent: Command, host: CliHost): void {
  addLeaveCommand(parent, host);
  addRaftCommand(parent, host);
}

/** A group reads its own options first, even if they follow the name of a subcommand that has them too. */
function passOptionsOn(group: Command, command: Command): void {
  for (const [key, value] of Object.entries(group.opts())) command.setOptionValue(key, value);
}

type RemovalOptions = ApiOptions & { readonly yes?: true };

async function removeAbsentHosts(duration: string, { api, json, yes }: RemovalOptions, host: CliHost): Promise<void> {
  const awayMs = parseDurationMs(duration);
  if (awayMs === null || awayMs <= 0)
    throw new CliError(`nodes prune: "${duration}" is not valid: expected a duration such as 7d or 12h`);
  const isAbsent = ({ Tags, statusText, last_contact: contact }: Listed<'GET /v1/members'>): boolean =>
    isJsonObject(Tags) &&
    outboundTag in Tags &&
    statusText !== 'alive' &&
    Date.parse(contact ?? '') <= host.clock.nowMs() - awayMs;
  const readNames = async (client: ApiClient): Promise<readonly string[]> =>
    objectsIn(await client.ask({ method: 'GET', path: 'v1/members', about: 'the nodes' }))
      .filter(isAbsent)
      .map(({ Name }) => Name);
  const shown = await withApi(api, host, readNames);
  host.output.error(`Away for ${duration} or more: ${visible(shown.join(', ') || 'no outbound agent')}\n`);
  await withApi(api, host, async (client) => {
    for (const name of shown) {
      if (!yes) host.output.error(await readStrandedText(client, name));
      host.output.error(await readOwedText(client, name));
    }
  });
  if (shown.length > 0 && !yes && !(await confirmRemoval(quantity(shown.length, 'node'), host))) return;
  await withApi(api, host, async (client) => {
    // A host may have returned while the user was reading the question.
    const removed = (await readNames(client)).filter((name) => shown.includes(name));
    for (const name of removed) await removeNode(client, name, host);
    if (json) host.output.out(`${JSON.stringify(removed)}\n`);
  });
}

async function confirmRemoval(nodes: string, host: CliHost): Promise<boolean> {
  if (host.terminal.ask === null)
    throw new CliError(`can't ask for confirmation without a terminal: use --yes to remove ${nodes}`);
  return await answersYes(`Remove ${nodes}?`, host);
}

/** `nodes remove` is also another name of `nodes revoke`. */
async function removeNodeOrToken(name: string, options: RemovalOptions, host: CliHost): Promise<void> {
  const tokens = await withApi(options.api, host, (client) =>
    client.send({ method: 'GET', path: 'v1/registration-tokens', about: 'the tokens' }),
  );
  if (tokens.status === 200 && objectsIn(tokens).some(({ id }) => id === name))
    return await revoke(name, options, host);
  const owed = await withApi(options.api, host, (client) => readOwedText(client, name));
  host.output.error(owed);
  if (owed !== '' && !options.yes && !(await confirmRemoval(visible(name), host))) return;
  await listMembers({ ...options, remove: name }, host);
}

interface MembersOptions extends ApiOptions, NodeTagOptions {
  readonly adopt?: string;
  readonly remove?: string;
}

async function listMembers(options: MembersOptions, host: CliHost): Promise<void> {
  const { api, json, adopt, remove } = options;
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  await withApi(api, host, async (client) => {
    if (adopt !== undefined) await adoptNode(client, adopt, host);
    if (remove !== undefined) await removeNode(client, remove, host);
    const answer = await client.ask({ method: 'GET', path: 'v1/members', about: 'the nodes' });
    // An outbound agent is listed until its connection has closed.
    const selector = options.nodeTag && selectorOf(Object.fromEntries(options.nodeTag));
    const members = objectsIn(answer).filter(
      (one) => one.Name !== remove && (selector === undefined || isSelected(one, selector)),
    );
    if (json) {
      host.output.out(`${options.nodeTag === undefined ? answer.text : JSON.stringify(members)}\n`);
      return;
    }
    const leader = await client.send({ method: 'GET', path: 'v1/leader', about: 'the leader' });
    const leaderName = leader.status === 200 ? leaderOf(leader.text) : '';
    const time = await timeFormatFor(client);
    const rows = members.map((member) => memberRow(member, leaderName, time));
    host.output.out(renderTable(columns, rows, painter(host)));
    host.output.out(summaryOf(members) + versionsOf(members) + members.map(copyWarning).join(''));
    host.output.out(members.map(allowListOf).join(''));
    if (leaderName !== '') host.output.out(await readCopyProgress(client));
    for (const { node, reason } of (await refusingNodes(client)) ?? []) {
      const why = `${node} receives no jobs, because it belongs to another cluster`;
      const advice =
        reason === 'has_leader'
          ? ', which still has a leader'
          : `. If that cluster no longer exists, move the node to this one: carillon nodes --adopt ${node}`;
      host.output.out(`\n${visible(why + advice)}\n`);
    }
    const problems = await client.send({ method: 'GET', path: 'v1/problems?_end=0', about: 'the problems' });
    const differences = problems.status === 200 ? settingsDifferencesIn(objectIn(problems)) : '';
    if (differences !== '') host.output.out(`\n${differences}`);
    // Dkron doesn't have this route, so the request may fail. Then no settings are printed.
    const set = await client.send({ method: 'GET', path: 'v1/settings', about: 'the settings' });
    if (set.status === 200) {
      const where = textOf(objectIn(set), 'untagged_jobs') === 'one' ? 'one node' : 'all nodes';
      const zone = textOf(objectIn(set), 'timezone');
      const hasOutbound = members.some(({ Tags }) => isJsonObject(Tags) && outboundTag in Tags);
      host.output.out(`\nJobs without tags run on ${where}${hasOutbound ? ', but never on outbound agents' : ''}\n`);
      host.output.out(`Schedules without a time zone use ${visible(zone)}\n`);
      if (textOf(objectIn(set), 'clock_change') === 'once')
        host.output.out('Jobs run once if daylight saving time skips or repeats their time\n');
      if (textOf(objectIn(set), 'catchup_window') === 'half_interval')
        host.output.out('After downtime, jobs start up to half their interval late, at most an hour\n');
    }
  });
}

/** A new server is listed as alive long before it has the state. */
async function readCopyProgress(client: ApiClient): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/servers', about: 'the servers' });
  if (answer.status !== 200) return '';
  const copying = objectIn(answer).servers.filter((server) => server.copied_percent !== undefined);
  return copying
    .map((server) => `\n${visible(server.node_name)} is copying the state of the leader: ${server.copied_percent} %\n`)
    .join('');
}

/**
 * Returns the nodes that don't accept jobs of this cluster, because they belong to another one. Null if the server
 * doesn't report them.
 */
async function refusingNodes(client: ApiClient): Promise<readonly Listed<'GET /v1/members/refusing'>[] | null> {
  const answer = await client.send({ method: 'GET', path: 'v1/members/refusing', about: 'nodes of other clusters' });
  if (answer.status !== 200) return null;
  return objectsIn(answer);
}

const hasLeader = 'its old cluster still has a leader. Stop the servers of that cluster first';

/**
 * Moves a node from another cluster to this one. A node belongs to the cluster that is stored in its data directory,
 * for example because it was a server there.
 */
async function adoptNode(client: ApiClient, node: string, host: CliHost): Promise<void> {
  const found = (await refusingNodes(client))?.find((one) => one.node === node);
  if (found === undefined) throw new CliError(`--adopt: ${node} is not a running node of another cluster`);
  const path = `v1/clusters/${encodeURIComponent(found.cluster)}/take-over` as const;
  const answer = await client.ask({ method: 'POST', path, about: `the node ${node}`, timeoutMs: 0 });
  const { taken, refused } = objectIn(answer);
  if (!taken.includes(node)) {
    const refusal = refused.find((one) => one.node === node);
    const reason = refusal?.reason === 'has_leader' ? hasLeader : 'the node does not respond';
    throw new CliError(`--adopt: ${node} was not moved to this cluster: ${reason}`);
  }
  host.output.error(`${visible(node)} now runs jobs for this cluster\n`);
}

async function removeNode(client: ApiClient, node: string, host: CliHost): Promise<void> {
  const path = `v1/members/${encodeURIComponent(node)}` as const;
  const stranded = await readStrandedText(client, node);
  const interrupted = await readInterruptedText(client, node);
  const answer = await client.ask({ method: 'DELETE', path, about: `the node ${node}` });
  const { outbound, registration_token: token } = objectIn(answer);
  const sequel = outbound
    ? ', and its key was revoked'
    : ' from the list. If it is started again, it rejoins the cluster';
  host.output.error(`${visible(node)} was removed${sequel}\n${interrupted}${stranded}`);
  host.output.error(
    `Long outputs that ${visible(node)} has kept can no longer be fetched in full; only their ends are stored\n`,
  );
  if (token !== undefined)
    host.output.error(
      `Whoever has its token can still register hosts. To prevent this: carillon nodes revoke ${visible(token)}\n`,
    );
}

/** A longer table doesn't fit on a screen, so nodes that aren't alive are easily overlooked. */
const SUMMARY_FROM_NODES = 25;
const NAMES_PER_STATUS = 10;

function summaryOf(members: readonly Listed<'GET /v1/members'>[]): string {
  if (members.length < SUMMARY_FROM_NODES) return '';
  const parts = Object.keys(styles).flatMap((status) => {
    const names = members.filter((member) => statusOf(member) === status).map(({ Name }) => Name);
    const more = names.length > NAMES_PER_STATUS ? ' …' : '';
    const listed = status === 'alive' ? '' : ` (${names.slice(0, NAMES_PER_STATUS).join(' ')}${more})`;
    return names.length === 0 ? [] : `${names.length} ${status}${listed}`;
  });
  return `\n${members.length} nodes: ${visible(parts.join(', '))}\n`;
}

/** During an upgrade, this shows how many nodes are left. */
function versionsOf(members: readonly Listed<'GET /v1/members'>[]): string {
  const counts = new Map<string, number>();
  for (const { Tags, statusText } of members) {
    const version = isJsonObject(Tags) && statusText !== 'left' ? textOf(Tags, 'version') : '';
    if (version !== '') counts.set(version, (counts.get(version) ?? 0) + 1);
  }
  const parts = [...counts]
    .sort((a, b) => b[1] - a[1])
    .map(([version, count]) => `${version} on ${quantity(count, 'node')}`);
  return parts.length < 2 ? '' : `\nVersions: ${visible(parts.join(', '))}\n`;
}

function copyWarning({ Name, Tags }: Listed<'GET /v1/members'>): string {
  const copy = isJsonObject(Tags) ? textOf(Tags, copyTag) : '';
  const advice = 'If that host was cloned, delete its data directory, and add it with its own token';
  return copy === '' ? '' : `\n${visible(`A copy of ${Name} was refused, from ${copy}. ${advice}`)}\n`;
}

function allowListOf({ Name, Tags }: Listed<'GET /v1/members'>): string {
  const list = isJsonObject(Tags) ? textOf(Tags, allowTag) : '';
  return list === '' ? '' : `${visible(describeRefusal(Name, { [allowTag]: list }))}\n`;
}

function leaderOf(text: string): string {
  try {
    const leader: unknown = JSON.parse(text);
    return isJsonObject(leader) ? textOf(leader, 'Name') : '';
  } catch {
    return '';
  }
}

function memberRow(member: Listed<'GET /v1/members'>, leader: string, time: TimeFormat): readonly Cell[] {
  const tags: JsonObject = isJsonObject(member.Tags) ? member.Tags : {};
  const name = textOf(member, 'Name');
  const address = textOf(member, 'Addr');
  const status = statusOf(member);
  const cordoned: Cell = { text: `${status}, cordoned`, style: 'yellow' };
  const isOutbound = outboundTag in tags;
  const role = tags.server === 'true' ? (name === leader ? 'leader' : 'server') : isOutbound ? 'outbound' : 'agent';
  const shownTags = Object.keys(tags).filter((key) => isShownTag(key, textOf(tags, key)));
  return [
    name,
    isOutbound ? address : `${address.includes(':') ? `[${address}]` : address}:${numberOf(member, 'Port')}`,
    isJsonObject(member.cordon) ? cordoned : { text: status, style: styles[status] },
    role,
    textOf(tags, 'version'),
    member.last_contact === undefined ? '' : time(member.last_contact),
    shownTags.map((key) => `${key}=${textOf(tags, key)}`).join(' '),
  ];
}
