import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type OwnerRule, ownerByRules } from '../../importers/crontab/job-owners.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { hashKey, onceKey } from '../../state/crontabs/crontab-switches.ts';
import { crontabLimits } from '../../state/crontabs/limits.ts';
import { mailAddressesIn } from '../../state/notifications/recipients.ts';
import { type ApiClient, listOf, objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { execute } from '../jobs/apply/command.ts';
import type { FiledJob } from '../jobs/apply/job-files.ts';
import { countsOf, makePlan } from '../jobs/apply/plan.ts';
import { jobsByOrigin, metadataOf } from '../jobs/apply/scopes.ts';
import { storedJobs } from '../jobs/apply/stored-jobs.ts';
import { plainRules } from '../jobs/apply/value-mistakes.ts';
import { answersYes } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { wordOf } from '../show/shell-words.ts';
import { painter } from '../show/table.ts';
import { quantity } from '../show/words.ts';
import {
  failIfHostsAreMissing,
  type Moved,
  type MoveOptions,
  messagesOf,
  movedBy,
  moveEach,
  readJobs,
  readSelected,
  send,
  showResult,
  warnOfMissingHosts,
} from './fleet-moves.ts';
import { countIn, hostsText, planText } from './fleet-report.ts';
import { readOwnersFile } from './owner-rules.ts';
import { type ShareOptions, shareLines } from './shared-lines.ts';
import { sendTestEmail } from './switch-checks.ts';
import { isConfirmed, optionsText, serverOptions } from './switch-steps.ts';

export interface SwitchOptions extends MoveOptions, ShareOptions {
  readonly withoutEmail?: true;
  readonly owners?: string;
}

export async function switchFleet(names: readonly string[], options: SwitchOptions, host: CliHost): Promise<void> {
  const ownerRules = readOwnersFile(options.owners, host);
  await withApi(options.api, host, async (client) => {
    const report = await readSelected(names, options, client);
    const say = messagesOf(options, host);
    say(planText(report, false, painter(host)));
    const missing = warnOfMissingHosts(report, names, host);
    const nodes = report.hosts
      .filter((one) => countIn(one, 'ready') + countIn(one, 'both') > 0)
      .map((one) => textOf(one, 'node'));
    if (nodes.length === 0) {
      failIfHostsAreMissing(missing, 'not switched');
      say('Nothing to switch: cron runs no lines on these hosts that can move\n');
      return;
    }
    const read = await readJobs(nodes, 'ready', client, host);
    const before = objectsIn(await storedJobs(client, true));
    const edited = withEdits(read.jobs, jobsByOrigin(before));
    const filed = await shareLines(withOwners(edited, ownerRules), { stored: before, report }, options, client);
    const files = { jobs: filed, scopes: [], hasOtherFiles: false };
    const plan = makePlan({ files, stored: before, prune: null, rules: plainRules(), enablesAll: true });
    const { created, changed } = countsOf(plan);
    const jobs = filed.map(({ job }) => job);
    await checkEmail(jobs, options, client, host);
    const steps = [
      ...(created > 0 ? [`create ${quantity(created, 'job')}`] : []),
      ...(changed > 0 ? [`update ${quantity(changed, 'job')}`] : []),
      `move ${quantity(jobs.length, 'line')} of ${quantity(nodes.length, 'host')} to Carillon`,
    ];
    say(`\nWill ${steps.join(', ')}\n`);
    if (!(await isConfirmed('Switch from cron to Carillon?', options, host))) return;
    const refused = await execute(plan, client, host, 'crontabs');
    for (const { name, message } of refused)
      host.output.error(`Warning: cron keeps running the line of ${visible(name)}: ${visible(message)}\n`);
    const rejected = new Set(refused.map(({ name }) => name));
    const stored = jobsByOrigin(objectsIn(await storedJobs(client, true)));
    const isRead = (node: string): boolean => !read.failed.some((one) => one.node === node);
    const moved = await moveEach(nodes.filter(isRead), host, async (node) => {
      const own = filed.filter((one) => one.file === node).map(({ origin = '' }) => stored.get(origin));
      const wanted = own
        .flatMap((job) => (job === undefined ? [] : [textOf(job, 'name')]))
        .filter((name) => !rejected.has(name));
      return await switchHost(node, wanted, client);
    });
    const withoutJob = filed
      .filter(({ job, origin = '' }) => rejected.has(textOf(stored.get(origin) ?? job, 'name')) || !stored.has(origin))
      .map(({ file }) => file);
    const left = [...new Set(withoutJob)].map((node) => ({ node, lines: 0, problem: 'the server has rejected jobs' }));
    showResult([...moved, ...read.failed, ...left], missing, 'moved to Carillon', options, host);
    const selected = optionsText([...(options.tag ?? [])].map(([key, value]) => ['--tag', `${key}=${value}`] as const));
    const hosts = options.all ? ' --all' : `${selected}${names.map((name) => ` ${wordOf(name)}`).join('')}`;
    say(`To return to cron: carillon fleet undo${serverOptions(options, host)}${hosts}\n`);
    failIfHostsAreMissing(missing, 'not switched');
  });
}

async function switchHost(node: string, jobs: readonly string[], client: ApiClient): Promise<Moved> {
  const results: Moved[] = [];
  for (let start = 0; start < jobs.length; start += crontabLimits.crontabLines) {
    const body = JSON.stringify({ jobs: jobs.slice(start, start + crontabLimits.crontabLines) });
    results.push(movedBy(node, await send(node, 'switch', client, body)));
  }
  return {
    node,
    lines: results.reduce((sum, { lines }) => sum + lines, 0),
    problem: results.map(({ problem }) => problem).find((problem) => problem !== '') ?? '',
  };
}

/**
 * Keeps the settings of jobs that already exist, because users may have changed them since an earlier switch. If the
 * crontab line was edited since then, its new settings replace those of the job.
 */
const withEdits = (filed: readonly FiledJob[], stored: ReadonlyMap<string, JsonObject>): readonly FiledJob[] =>
  filed.map((one) => {
    const { job, origin = '' } = one;
    const known = stored.get(origin);
    if (known === undefined) return one;
    const isLineEdited = metadataOf(known, hashKey) !== metadataOf(job, hashKey);
    const { [onceKey]: once, ...metadata } = isJsonObject(known.metadata) ? known.metadata : {};
    const kept = {
      ...known,
      ...(isLineEdited ? job : {}),
      metadata: { ...metadata, ...(isLineEdited && isJsonObject(job.metadata) ? job.metadata : {}) },
      // The job of a line that ran only once for all hosts had the tags of these hosts.
      tags: once === undefined ? known.tags : job.tags,
      owner: textOf(known, 'owner') || textOf(job, 'owner'),
      // As in new jobs. A job that is already enabled stays enabled.
      disabled: true,
    };
    return { ...one, job: kept };
  });

/** Replaces the owners that the hosts have chosen for their jobs, if a rule of the user matches. */
const withOwners = (filed: readonly FiledJob[], rules: readonly OwnerRule[]): readonly FiledJob[] =>
  filed.map((one) => {
    const { job, file: host } = one;
    const config = isJsonObject(job.executor_config) ? job.executor_config : {};
    const source = metadataOf(job, crontabKey).slice(`${host}:`.length);
    const line = { host, source, user: textOf(config, 'su'), command: textOf(config, 'command') };
    const owner = ownerByRules(line, rules);
    return owner === undefined ? one : { ...one, job: { ...job, owner } };
  });

const recipientsOf = (jobs: readonly JsonObject[]): readonly string[] => [
  ...new Set(jobs.flatMap(({ notify }) => (isJsonObject(notify) ? listOf(notify, 'to') : []))),
];

/**
 * Cron sends the output of lines by email. Checks whether the servers can do the same. A test email is only sent if the
 * user wants it.
 */
async function checkEmail(
  jobs: readonly JsonObject[],
  options: SwitchOptions,
  client: ApiClient,
  host: CliHost,
): Promise<void> {
  const recipients = mailAddressesIn(recipientsOf(jobs));
  const [first = ''] = recipients.filter((to) => to.includes('@'));
  if (recipients.length === 0) return;
  const settings = await client.send({ method: 'GET', path: 'v1/settings', about: 'the settings' });
  const hasServer = settings.status !== 200 || objectIn(settings).mail_server !== false;
  if (!hasServer) {
    const problem = `cron sends the output of these lines by email to ${hostsText(recipients)}, but the servers have no mail server`;
    if (first !== '' && !options.withoutEmail)
      throw new CliError(
        `nothing was changed, because ${problem}. Set mail-host on each server, or add --without-email`,
        exitCodes.refused,
      );
    host.output.error(`Warning: ${problem}\n`);
    return;
  }
  if (first === '' || options.yes || host.terminal.ask === null) return;
  const recipient = visible(first);
  if (!(await answersYes(`Send a test email to ${recipient}?`, host))) return;
  const failure = await sendTestEmail(`mail:${first}`, client, host.output);
  if (failure !== null) host.output.error(`Warning: ${failure}. Check mail-host on each server\n`);
}
