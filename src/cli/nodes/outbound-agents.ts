import type { Command } from 'commander';
import type { StringMap } from '../../common/string-map.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Listed } from '../client/answer-types.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, addTag, parseCount, parseDurationMs, showList } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { shownTime } from '../show/table.ts';
import { quantity } from '../show/words.ts';

type Tags = ReadonlyMap<string, string>;

interface AddOptions extends ApiOptions {
  readonly tag?: Tags;
  readonly count?: number;
  readonly shortLived?: true;
  readonly expires: string;
}

/** Adds the subcommands of `carillon nodes`. */
export function addOutboundCommands(members: Command, host: CliHost): void {
  const add = (name: string, description: string): Command =>
    addApiOptions(members.command(name).description(description));
  add('add <name>', 'Print the command that adds a host as an outbound agent')
    .option('--tag <key=value>', 'Tag of the node; can be repeated', addTag)
    .option('--count <number>', 'Let this many hosts register. Their names then begin with <name>', parseCount)
    .option('--short-lived', 'Leave these nodes out while they are away, and remove each after a day away')
    .option('--expires <time>', 'Time until the token expires, such as 90d or 12h', '24h')
    .addHelpText('after', '\nIf the host was reimaged, first remove its old node: see carillon nodes remove --help\n')
    .action((name: string, options: AddOptions) => addHosts(name, options, host));
  add('tag <node> <tags...>', 'Replace the tags of an outbound agent, each as key=value').action(
    (node: string, pairs: readonly string[], options: ApiOptions) => setTags(node, pairs, options, host),
  );
  add('tokens', 'List the tokens with which hosts can still register').action((options: ApiOptions) =>
    showList({ path: 'v1/registration-tokens', about: 'the tokens', columns, rowOf }, options, host),
  );
  add('revoke <id>', 'Revoke a token. Nodes that have already registered with it stay').action(
    (id: string, options: ApiOptions) => revoke(id, options, host),
  );
}

async function addHosts(
  name: string,
  { api, json, tag, count, shortLived, expires }: AddOptions,
  host: CliHost,
): Promise<void> {
  const forMs = parseDurationMs(expires);
  if (forMs === null || forMs <= 0)
    throw new CliError(`--expires: "${expires}" is not valid: expected a duration such as 90d or 12h`);
  const body = JSON.stringify({
    ...(count === undefined ? { name } : { prefix: name, count }),
    tags: Object.fromEntries(tag ?? []),
    short_lived: shortLived,
    expires_at: new Date(host.clock.nowMs() + forMs).toISOString(),
  });
  await withApi(api, host, async (client) => {
    const answer = await client.ask({
      method: 'POST',
      path: 'v1/registration-tokens',
      body,
      about: `the node ${name}`,
    });
    if (json) {
      host.output.out(`${answer.text}\n`);
      return;
    }
    const { command, expires_at: until, hint } = objectIn(answer);
    if (hint !== undefined) host.output.error(`${visible(hint)}\n`);
    const where = count === undefined ? `on ${visible(name)}` : `on up to ${quantity(count, 'host')}`;
    host.output.error(`Run this ${where}. The token is valid until ${shownTime(until)}, and cannot be shown again:\n`);
    host.output.out(`${visible(command)}\n`);
  });
}

async function setTags(
  node: string,
  pairs: readonly string[],
  { api, json }: ApiOptions,
  host: CliHost,
): Promise<void> {
  const tags = Object.fromEntries(pairs.reduce((all: Tags, pair) => addTag(pair, all), new Map()));
  await withApi(api, host, async (client) => {
    const path = `v1/members/${encodeURIComponent(node)}/tags` as const;
    const answer = await client.ask({ method: 'PUT', path, body: JSON.stringify({ tags }), about: `the node ${node}` });
    host.output.out(`${json ? answer.text : visible(`${node} now has the tags ${tagsText(tags)}`)}\n`);
    const removed = tagsText(objectIn(answer).removed ?? {});
    if (removed !== '') host.output.error(`Removed ${visible(removed)}. To keep a tag, name it in the command too\n`);
    const { lost_jobs: jobs = [] } = objectIn(answer);
    if (jobs.length > 0) host.output.error(`${visible(`These jobs no longer run on ${node}: ${jobs.join(', ')}`)}\n`);
    if (Object.hasOwn(tags, 'dc'))
      host.output.error(
        `Note: jobs that only require the tag dc don't run on ${visible(node)}. Select it with a tag of your own, such as kind=db\n`,
      );
  });
}

export async function revoke(id: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/registration-tokens/${encodeURIComponent(id)}` as const;
    const answer = await client.ask({ method: 'DELETE', path, about: `the token ${id}` });
    host.output.out(`${json ? answer.text : `Token ${visible(id)} revoked`}\n`);
  });
}

const tagsText = (tags: StringMap): string =>
  Object.entries(tags)
    .map((pair) => pair.join('='))
    .join(' ');

const columns = ['ID', 'HOSTS', 'USED', 'EXPIRES', 'TAGS'];

const rowOf = (token: Listed<'GET /v1/registration-tokens'>): readonly string[] => [
  token.id,
  token.name ?? `${token.prefix}*`,
  `${token.used} of ${token.count}`,
  token.expires_at,
  tagsText(token.tags),
];
