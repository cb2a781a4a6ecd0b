import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type Need, needsOf, testCommands } from '../../importers/crontab/job-needs.ts';
import type { MachineSource } from '../../importers/crontab/machine-crontabs.ts';
import { isLoopbackPlace } from '../../platform/loopback.ts';
import { describeUnreachedUsers } from '../../state/jobs/checks/mail-notes.ts';
import { mailAddressesIn } from '../../state/notifications/recipients.ts';
import { type ApiClient, codeOf, listOf, objectIn, objectsIn, sentenceOf } from '../client/api-client.ts';
import { readSubmitted } from '../jobs/decoded-jobs.ts';
import type { CliOutput } from '../program/types.ts';
import { runOnce } from '../runs/run-once.ts';
import { quantity } from '../show/words.ts';

/** The lines of a crontab that are replaced by jobs. `lines` contains the job for each line number. */
export interface SwitchedLines {
  readonly source: MachineSource;
  readonly lines: ReadonlyMap<number, JsonObject>;
}

/** Something that a job needs, and the crontab line that the job replaces. */
interface Requirement extends Need {
  /** Position such as `/etc/crontab, line 3`. */
  readonly where: string;
}

/** Returns why the jobs can't replace cron yet, one sentence per problem. Empty if there are no problems. */
export async function findSwitchProblems(
  taken: readonly SwitchedLines[],
  client: ApiClient,
  output: CliOutput,
): Promise<readonly string[]> {
  const node = taken[0]?.source.origin.host ?? '';
  const dead = await findNodeProblem(node, client);
  if (dead !== null) return [dead];
  const mail = await findMailProblem(taken, client, output);
  const requirements = new Map<string, Requirement[]>();
  for (const { source, lines } of taken) {
    for (const [line, job] of lines) {
      const config = isJsonObject(job.executor_config) ? job.executor_config : {};
      const needs = needsOf(job).map((need) => ({ ...need, where: `${source.of.path}, line ${line}` }));
      const user = textOf(config, 'su');
      if (needs.length > 0) requirements.set(user, [...(requirements.get(user) ?? []), ...needs]);
    }
  }
  const problems = mail === null ? [] : [mail];
  for (const [user, needs] of requirements) problems.push(...(await findMissing(node, user, needs, client)));
  return problems;
}

async function findNodeProblem(node: string, client: ApiClient): Promise<string | null> {
  const members = objectsIn(await client.ask({ method: 'GET', path: 'v1/members', about: 'the nodes' }));
  const member = members.find((one) => textOf(one, 'Name') === node);
  const status = member === undefined ? '' : textOf(member, 'statusText');
  if (status === 'alive') return null;
  const names = members.map((member) => visible(textOf(member, 'Name'))).join(', ');
  return status === ''
    ? `the cluster has no node ${visible(node)}. Its nodes are: ${names}. Start an agent with --node-name=${visible(node)}, or import the crontabs with --host`
    : `the node ${visible(node)} is ${status}: start its agent first`;
}

/**
 * Cron sends emails to the address in `MAILTO`. Returns null if the servers can send these emails, and otherwise the
 * reason why they can't.
 */
async function findMailProblem(
  taken: readonly SwitchedLines[],
  client: ApiClient,
  output: CliOutput,
): Promise<string | null> {
  const mailed = mailedLines(taken).filter(({ mailTo = '' }) => mailTo !== '');
  const [first] = mailed;
  if (first === undefined) return null;
  const sends = `${first.where} (MAILTO=${visible(first.mailTo ?? '')}) sends email`;
  const answer = await client.send({ method: 'GET', path: 'v1/notifications', about: 'the channels' });
  if (answer.status !== 200)
    return `${sends}, but the mail settings can't be checked: ${sentenceOf(answer)}. Log in with the admin role`;
  const orNone = 'or write MAILTO="" to send no email';
  if (!objectsIn(answer).some((channel) => textOf(channel, 'kind') === 'mail'))
    return `${sends}, but the servers have no mail server. Set mail-host on each server, ${orNone}`;
  const failure = await testEmailOf(mailed, client, output);
  return failure === null ? null : `${sends}, but ${failure}. Check mail-host on each server, ${orNone}`;
}

/**
 * Without `MAILTO`, cron sends emails to the user of the line. Returns a warning if emails to local users would end,
 * because the servers have no mail server, one on another machine, or one that accepts no emails. This isn't an error,
 * because nobody may read these emails.
 */
export async function findEndingEmails(
  taken: readonly SwitchedLines[],
  client: ApiClient,
  output: CliOutput,
): Promise<string | null> {
  const mailed = mailedLines(taken).filter(({ mailTo }) => mailTo === undefined);
  const about = `cron sends the output of ${quantity(mailed.length, 'line')} by email to the users of the lines. Carillon won't send these emails, because`;
  const answer = await client.send({ method: 'GET', path: 'v1/settings', about: 'the settings' });
  if (answer.status === 200 && objectIn(answer).mail_server === false)
    return mailed.length === 0
      ? null
      : `${about} the servers have no mail server. To receive them, set mail-host on each server`;
  const jobs = taken.flatMap(({ lines }) => [...lines.values()]);
  const unreached = describeUnreachedUsers(readSubmitted(jobs));
  if (unreached !== null && (await hasRemoteMailServer(client))) return unreached;
  const failure = await testEmailOf(mailed, client, output);
  return failure === null ? null : `${about} ${failure}. To receive them, check mail-host on each server`;
}

interface MailedLine {
  /** Position such as `/etc/crontab, line 3`. */
  readonly where: string;
  /** Value of `MAILTO`. Undefined if it isn't set. */
  readonly mailTo: string | undefined;
  readonly job: JsonObject;
}

const mailedLines = (taken: readonly SwitchedLines[]): readonly MailedLine[] =>
  taken.flatMap(({ source, lines }) =>
    source.crontab.entries.flatMap(({ line, variables }) => {
      const job = lines.get(line);
      return job === undefined
        ? []
        : [{ where: `${source.of.path}, line ${line}`, mailTo: variables.get('MAILTO'), job }];
    }),
  );

/** Sends a test email to the first recipient of these lines. Returns the same as `sendTestEmail`. */
async function testEmailOf(lines: readonly MailedLine[], client: ApiClient, output: CliOutput): Promise<string | null> {
  const [to] = mailAddressesIn(
    lines.flatMap(({ job: { notify } }) => (isJsonObject(notify) ? listOf(notify, 'to') : [])),
  );
  return to === undefined ? null : await sendTestEmail(`mail:${to}`, client, output);
}

/**
 * Sends a test email. Returns null if the mail server has accepted it, and otherwise the reason. Many hosts have a
 * program `sendmail`, which cron uses, but no mail server that accepts emails from Carillon. `to`: such as
 * `mail:ann@example.com`.
 */
export async function sendTestEmail(to: string, client: ApiClient, output: CliOutput): Promise<string | null> {
  const recipient = visible(to.replace(/^mail:/, ''));
  const answer = await client.send({
    method: 'POST',
    path: 'v1/notifications/test',
    body: JSON.stringify({ to }),
    about: 'the test email',
  });
  if (answer.status === 200) {
    output.out(`Sent a test email to ${recipient}\n`);
    return null;
  }
  const reason = codeOf(answer) === 'outcome_unknown' ? "the mail server doesn't respond" : sentenceOf(answer);
  return `a test email to ${recipient} failed (${visible(reason)})`;
}

/** Whether a job replaces this line. */
export const isTaken = (taken: readonly SwitchedLines[], path: string, line: number): boolean =>
  taken.some(({ source, lines }) => source.of.path === path && lines.has(line));

/** Checks the requirements by running test jobs on the node as the given user. */
async function findMissing(
  node: string,
  user: string,
  requirements: readonly Requirement[],
  client: ApiClient,
): Promise<readonly string[]> {
  const tests = [...new Set(requirements.map(({ test }) => test))];
  const missing = new Set<string | undefined>();
  for (const command of testCommands(tests)) {
    const { output, error } = await runOnce(
      {
        tags: { node },
        executor: 'shell',
        executor_config: { command, shell: 'true', su: user, cwd: '/', timeout: '30s' },
      },
      `the check of ${visible(node)}`,
      client,
    );
    if (error !== null) {
      const [first] = requirements;
      return [
        `${first?.where}: the agent of ${visible(node)} can't run jobs as ${visible(user)} (${visible(error)}). ` +
          'Check that the user exists on the node, and that the agent runs as root',
      ];
    }
    for (const index of output.split('\n')) missing.add(tests[Number(index || 'NaN')]);
  }
  return requirements
    .filter(({ test }) => missing.has(test))
    .map(
      ({ where, what }) =>
        `${where}: ${visible(what)} doesn't exist, or the user ${visible(user)} has no permission to use it`,
    );
}

async function hasRemoteMailServer(client: ApiClient): Promise<boolean> {
  const answer = await client.send({ method: 'GET', path: 'v1/notifications', about: 'the channels' });
  const server = answer.status === 200 ? objectsIn(answer).find(({ kind }) => kind === 'mail') : undefined;
  return server !== undefined && !isLoopbackPlace(server.place);
}
