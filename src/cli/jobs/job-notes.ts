import { oncePerKey } from '../../common/caches.ts';
import type { StringMap } from '../../common/string-map.ts';
import { wallMs } from '../../common/units.ts';
import { isJsonObject, type JsonObject, memberOf, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { secretsIn } from '../../notifications/named-webhooks.ts';
import { isLoopback } from '../../platform/loopback.ts';
import { readCalendar } from '../../schedule/calendars.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { HostZones } from '../../schedule/host-zones.ts';
import { hasFixedDueTimes } from '../../schedule/kinds.ts';
import { type ClockChangeRule, clockChangeRules } from '../../schedule/zone-table.ts';
import { findSigningSecrets } from '../../state/inbound/job-warnings.ts';
import { mayMissParentsNode } from '../../state/jobs/definition/chain-notes.ts';
import { decodeJob, submittedJob } from '../../state/jobs/definition/job-json.ts';
import type { RefusalContext } from '../../state/jobs/definition/job-refusals.ts';
import { findMailRecipients, locateWarnings, type WarningContext } from '../../state/jobs/definition/job-warnings.ts';
import { chainNotes } from '../../state/jobs/definition/join-notes.ts';
import { type Remark, remarks } from '../../state/jobs/definition/remarks.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import { describeIgnoredKeys } from '../../state/jobs/definition/unknown-keys.ts';
import { executorNames } from '../../state/jobs/executors.ts';
import { isSameSetting } from '../../state/jobs/job-changes.ts';
import type { SubmittedJob } from '../../state/jobs/records.ts';
import type { Placement } from '../../state/jobs/spelling/implied-tags.ts';
import { inShortSpelling } from '../../state/jobs/spelling/short-keys.ts';
import type { NodeContext } from '../../state/nodes/lost-nodes.ts';
import { outboundTag, tagsWithName } from '../../state/nodes/targets.ts';
import { isMailbox } from '../../state/notifications/recipients.ts';
import { describeRetiredUrl } from '../../state/notifications/retired-urls.ts';
import { awaitsAll, offsetOf, parentsOf, waitForPairMs } from '../../state/runs/chains/after.ts';
import { neverMeet } from '../../state/runs/chains/closest-due-times.ts';
import { usualDistanceMs } from '../../state/runs/chains/leaders.ts';
import { outdatedOffsets } from '../../state/runs/chains/learned-offsets.ts';
import { shownFailure } from '../../state/runs/explanations/shown-failure.ts';
import { findReferencedSecrets } from '../../state/secrets/stored-secrets.ts';
import { untaggedRules } from '../../state/settings/records.ts';
import { findUsedVariables } from '../../state/variables/variables.ts';
import type { Answer, AnyExecution, Listed } from '../client/answer-types.ts';
import { type ApiClient, listOf, objectIn, objectsIn, objectsOf } from '../client/api-client.ts';
import type { CliHost } from '../program/types.ts';
import { shownReason, stopText } from '../runs/execution-requests.ts';
import type { Setting } from './apply/file-settings.ts';
import { rateNotes } from './rate-notes.ts';
import { remarkLines } from './remark-lines.ts';

const NOTE_CHARACTERS = 80;

/**
 * Returns why jobs fail or never run, when they are retried, or who has stopped their latest run, by job name. Empty if the
 * server doesn't report this.
 */
export async function jobNotes(client: ApiClient): Promise<ReadonlyMap<string, string>> {
  const problems = await client.send({ method: 'GET', path: 'v1/problems', about: 'problems' });
  if (problems.status !== 200) return new Map();
  const retries = (await executionsIn(client, 'state=waiting')).filter(
    (one) => memberOf(one, 'attempts') !== undefined,
  );
  // The latest execution comes first, so it must be added last.
  const latest = new Map(
    (await executionsIn(client, '')).reverse().map((one) => [textOf(one, 'job_name'), stopText(one)]),
  );
  return new Map([
    ...[...latest].filter(([, text]) => text !== ''),
    ...objectsOf(objectIn(problems), 'problems').map((problem) => [textOf(problem, 'job'), reasonOf(problem)] as const),
    ...retries.map((retry) => [textOf(retry, 'job_name'), textOf(retry, 'reason')] as const),
  ]);
}

async function executionsIn(client: ApiClient, query: string): Promise<Listed<'GET /v1/executions'>[]> {
  const answer = await client.send({ method: 'GET', path: `v1/executions?${query}`, about: 'the attempts' });
  return answer.status === 200 ? [...objectsIn(answer)] : [];
}

/** Returns the error and the last line of output. */
export function reasonOf(
  problem: AnyExecution | Listed<'GET /v1/runs'> | Answer<'GET /v1/problems'>['problems'][number],
): string {
  const { error, line: lastLine } = shownFailure({ ...problem, error: shownReason(problem, 'error') });
  const isMore = lastLine !== '' && lastLine !== error;
  const reason = isMore && error !== '' ? `${error}: ${lastLine}` : error || lastLine;
  return reason.length > NOTE_CHARACTERS ? `${reason.slice(0, NOTE_CHARACTERS - 1)}…` : reason;
}

interface ReadJob {
  readonly job: SubmittedJob;
  readonly unknownKeys: readonly string[];
}

function readJobs(jobs: readonly JsonObject[]): readonly ReadJob[] {
  const decoded = jobs.map((job) => decodeJob(new TextEncoder().encode(JSON.stringify(job))));
  return decoded.flatMap((one) => (one.ok ? [{ job: submittedJob(one.value), unknownKeys: one.unknownKeys }] : []));
}

export const readSubmitted = (jobs: readonly JsonObject[]): readonly SubmittedJob[] =>
  readJobs(jobs).map(({ job }) => job);

const recipientsOf = (jobs: readonly SubmittedJob[]): readonly string[] => [
  ...new Set(jobs.flatMap(findMailRecipients)),
];

interface AppliedFiles {
  /** Variables, pools and the like that will be stored together with the jobs. */
  readonly planned: readonly Setting[];
  /** The jobs whose settings stand next to their name. Their warnings use these keys. */
  readonly shortJobs: ReadonlySet<string>;
  /** The jobs on the server, which may be the parents of the new ones. */
  readonly stored: readonly JsonObject[];
  /** Like `stored`, including the offsets that an upgrade has added. */
  readonly withOffsets?: readonly JsonObject[];
}

const maxWarnings = 20;
/** Serf's statuses of a member. */
const alive = 1;
const left = 3;

/**
 * Returns a warning for each setting in these jobs that has no effect, or probably not the intended one. `files`: what
 * `apply` knows beyond the jobs.
 */
export async function warningsOf(
  client: ApiClient,
  jobs: readonly JsonObject[],
  host: CliHost,
  { planned, shortJobs, stored, withOffsets = stored }: AppliedFiles = {
    planned: [],
    shortJobs: new Set(),
    stored: [],
  },
): Promise<string> {
  const read = readJobs(jobs);
  const all = read.map(({ job }) => job);
  const known = await readRefusalContext(client, all, planned, host);
  // If the server's calendars can't be read, the jobs are checked as if they used none. Otherwise, the calendars would
  // seem to be empty, which would cause wrong warnings.
  const submitted = known.calendarDays === undefined ? all.map((job) => ({ ...job, calendars: null })) : all;
  const { hasMailServer, ...settings } = await settingsOf(client, planned);
  const mailed = submitted.filter((job) => findMailRecipients(job).length > 0);
  const nodes = await liveNodes(client);
  const context = {
    ...settings,
    ...known,
    // If several jobs send email, `mailNote` prints a single warning for all of them. Repeating it for each job would
    // hide the other warnings.
    hasMailServer: mailed.length > 1 ? undefined : hasMailServer,
    nodes,
    allNodes: known.nodes,
    hasVariable: submitted.some((job) => findUsedVariables(job).length > 0)
      ? orPlanned(planned, 'vars', await knownNames(client, 'vars'))
      : undefined,
    hasWebhook: submitted.some(({ notify }) => notify?.to.some((one) => one.includes('webhook:')))
      ? orPlanned(planned, 'webhooks', await knownWebhooks(client))
      : undefined,
    hasSecret: submitted.some((job) => findReferencedSecrets(job).length > 0)
      ? await knownNames(client, 'secrets')
      : undefined,
    isUnusableKey: submitted.some((job) => findSigningSecrets(job).length > 0) ? await unusableKeys(client) : undefined,
  };
  const aboutMail = await mailNote(client, mailed, { hasMailServer, isCluster: (nodes ?? []).length > 1 });
  const aboutWebhooks = remarkLines(remarks('missingInCluster', '', await missingSecretLines(client, planned)));
  const aboutChains =
    joinWarnings(submitted, stored, context) +
    chainNote(submitted, stored, context) +
    stepNotes(submitted, stored, context) +
    offsetNotes(submitted, withOffsets, context);
  const aboutRates = await rateNotes(client, submitted, planned, context);
  return (
    aboutMail +
    aboutWebhooks +
    retiredUrlLines(planned) +
    warningLines(read, submitted, context, shortJobs, stored) +
    aboutChains +
    aboutRates
  );
}

const orPlanned = (planned: readonly Setting[], wanted: Setting['section'], has: Has | undefined): Has | undefined =>
  has && ((name) => has(name) || planned.some((one) => one.section === wanted && one.name === name));

/** Reads what decides whether these jobs are refused, once the `planned` settings are stored. */
export async function readRefusalContext(
  client: ApiClient,
  jobs: readonly SubmittedJob[],
  planned: readonly Setting[],
  host: CliHost,
): Promise<RefusalContext> {
  const calendars = jobs.some((job) => job.calendars !== null) ? await knownCalendars(client, planned) : null;
  const { timezone } = await settingsOf(client, planned);
  return {
    rules: rulesOf(timezone, calendars),
    nowMs: wallMs(host.clock.nowMs()),
    nodes: await knownNodes(client),
    hasSize: jobs.some(({ pool }) => pool !== null) ? orPlanned(planned, 'pools', await sizedPools(client)) : undefined,
    calendarDays: calendars === null ? undefined : (name) => calendars.get(name),
  };
}

/** Returns the nodes on which jobs are expected to run, also those that are down. */
export async function readExpectedNodes(client: ApiClient): Promise<Omit<NodeContext, 'job'>> {
  const nodes = await readNodes(client, ({ Status }) => Status !== left);
  const { untagged } = await settingsOf(client, []);
  return { nodes: nodes ?? [], untagged: untagged?.() ?? 'all' };
}

export const contextWithoutServer = (host: CliHost): RefusalContext => ({
  rules: rulesOf('UTC', null),
  nowMs: wallMs(host.clock.nowMs()),
  nodes: null,
});

const rulesOf = (timezone: string, calendars: ReadonlyMap<string, StringMap> | null): ScheduleRules =>
  new ScheduleRules(new HostZones(timezone), cronExtensions, {
    days: (name) => readCalendar(calendars?.get(name)),
  });

/** Returns the jobs and rules from which the cluster will compute due times, once the `planned` settings are stored. */
export async function readTimings(client: ApiClient, given: readonly JsonObject[], planned: readonly Setting[]) {
  const { timezone, clockChange = null } = await settingsOf(client, planned);
  const jobs = readJobs(given).map(({ job }) => ({ ...job, clockChange: job.clockChange ?? clockChange }));
  const calendars = jobs.some((job) => job.calendars !== null) ? await knownCalendars(client, planned) : null;
  return { jobs, rules: rulesOf(timezone, calendars) };
}

/**
 * Warns about jobs whose parents are never due within `after.within` of each other. That limit is about their ends, so a job
 * that has succeeded with a long-running parent only gets a note.
 */
function joinWarnings(
  jobs: readonly SubmittedJob[],
  stored: readonly JsonObject[],
  { rules, nowMs }: WarningContext,
): string {
  const joins = jobs.filter(awaitsAll);
  const names = new Set<string>(joins.flatMap(({ name, after }) => [name, ...(after?.jobs ?? [])]));
  const storedJobs = readJobs(stored.filter((job) => names.has(textOf(job, 'name')))).map(({ job }) => job);
  const working = new Set(storedJobs.filter(({ successCount }) => successCount > 0).map(({ name }) => name));
  const byName = new Map<string, SubmittedJob>([...storedJobs, ...jobs].map((job) => [job.name, job]));
  const lines = joins.flatMap(({ name, after }) => {
    const parents = (after?.jobs ?? []).flatMap((parent) => byName.get(parent) ?? []);
    const scheduled = parents.filter(
      (job) => firstParentOf(job) === '' && hasFixedDueTimes(job.schedule) && !job.schedule.includes('@every'),
    );
    const usualMs = scheduled.map((parent) => Math.abs(offsetOf({ after }, parent.name)) + usualDistanceMs(parent));
    const withinMs = waitForPairMs(after, [0, ...usualMs]);
    if (scheduled.length < 2 || !neverMeet(rules, scheduled, withinMs, nowMs)) return [];
    const which = listed(scheduled.map((parent) => parent.name));
    const text = `job ${name}: its parents ${which} are never due within ${after?.within} of each other, so it only runs if one of them ends late. Raise after.within`;
    return remarkLines(
      remarks('parentsNeverMeet', 'after', text).map((one) => ({ ...one, isNote: working.has(name) })),
    );
  });
  return lines.join('');
}

/** Notes that only matter once, such as the pair of a join, are left out for jobs that don't change in that respect. */
function stepNotes(jobs: readonly SubmittedJob[], stored: readonly JsonObject[], context: WarningContext): string {
  const storedJson = new Map(stored.map((job) => [textOf(job, 'name'), job]));
  const storedJob = oncePerKey((name: string) => readJobs([storedJson.get(name) ?? []].flat())[0]?.job ?? null);
  const filed = new Map<string, SubmittedJob>(jobs.map((job) => [job.name, job]));
  const { rules, nowMs } = context;
  const chains = {
    job: (name: string) => filed.get(name) ?? storedJob(name) ?? undefined,
    rules,
    nowMs,
    untagged: context.untagged?.() ?? 'all',
  };
  const linksOf = (job: SubmittedJob | null): string =>
    JSON.stringify(job && [parentsOf(job), job.after?.offsets ?? null, job.placement]);
  const lines = jobs.flatMap((job) => {
    const isNew =
      !storedJson.has(job.name) || (firstParentOf(job) !== '' && linksOf(storedJob(job.name)) !== linksOf(job));
    const isFleet = (context.nodes ?? []).length > 1;
    const notes = isFleet || firstParentOf(job) !== '' ? chainNotes(job, isNew, { ...chains, isFleet }) : [];
    return notes.map((note) => remarkLines([{ ...note, text: `job ${job.name}: ${note.text}` }]));
  });
  return firstNotes(lines);
}

/** Announces which offsets the new schedules make outdated. */
function offsetNotes(
  jobs: readonly SubmittedJob[],
  stored: readonly JsonObject[],
  { rules, nowMs }: WarningContext,
): string {
  const storedJson = new Map(stored.map((job) => [textOf(job, 'name'), job]));
  const filed = new Map<string, SubmittedJob>(jobs.map((job) => [job.name, job]));
  const before = { job: (name: string) => readJobs([storedJson.get(name) ?? []].flat())[0]?.job };
  const afterwards = { job: (name: string) => filed.get(name) ?? before.job(name) };
  const dueMsOf = (root: SubmittedJob): number =>
    Number(rules.dueTimes(root, nowMs, nowMs)[Symbol.iterator]().next().value);
  const joins = readJobs(stored.filter(({ after }) => isJsonObject(after) && after.offsets !== undefined));
  const lines = joins.flatMap(({ job: join }) => {
    if (filed.get(join.name)?.after?.offsets != null) return [];
    const known = outdatedOffsets(before, join, dueMsOf);
    const parents = outdatedOffsets(afterwards, join, dueMsOf).filter((one) => !known.includes(one));
    return parents.map((parent) =>
      remarkLines(
        remarks(
          'nextPair',
          'after',
          `job ${join.name}: the offset of ${parent} doesn't fit the new schedules. If an upgrade has added it, it is removed, and the closest due times are paired`,
        ),
      ),
    );
  });
  return firstNotes(lines);
}

function firstNotes(lines: readonly string[]): string {
  const more = lines.length > maxWarnings ? `Note: and ${lines.length - maxWarnings} more notes like these\n` : '';
  return lines.slice(0, maxWarnings).join('') + more;
}

/** Returns a note about the children that may not find the files that their parents have written. */
function chainNote(jobs: readonly SubmittedJob[], stored: readonly JsonObject[], context: WarningContext): string {
  const children = jobs.filter((job) => firstParentOf(job) !== '');
  const parentNames = new Set(children.map(firstParentOf));
  const storedParents = readJobs(stored.filter((job) => parentNames.has(textOf(job, 'name')))).map(({ job }) => job);
  const parents = new Map<string, SubmittedJob>([...storedParents, ...jobs].map((job) => [job.name, job]));
  const cluster = { nodes: context.nodes ?? [], untagged: context.untagged?.() ?? 'all' };
  const names = children.flatMap((child) => {
    const parent = parents.get(firstParentOf(child));
    return parent !== undefined && mayMissParentsNode(child, parent, cluster) ? child.name : [];
  });
  if (names.length === 0) return '';
  return remarkLines(
    remarks(
      'otherNodeThanParent',
      'placement',
      `these jobs may run on another node than their parent: ${listed(names)}. If they need its files, set placement: parent`,
    ),
  );
}

const firstParentOf = ({ after, parentJob }: SubmittedJob): string => after?.jobs[0] ?? parentJob;

/** Returns a sentence for each secret that one of these webhooks needs, but that doesn't exist. */
export async function missingSecretLines(client: ApiClient, planned: readonly Setting[]): Promise<readonly string[]> {
  const needed = planned.flatMap(({ section, name, values }) => {
    const templates = { url: textOf(values, 'url'), headers: listOf(values, 'headers'), body: textOf(values, 'body') };
    return section === 'webhooks'
      ? secretsIn({ ...templates, accepted: '', sign: textOf(values, 'sign') }).map((secret) => ({ name, secret }))
      : [];
  });
  const hasSecret = needed.length === 0 ? undefined : await knownNames(client, 'secrets');
  return needed
    .filter(({ secret }) => hasSecret?.(secret) === false)
    .map(
      ({ name, secret }) =>
        `webhook ${name}: the secret ${visible(secret)} does not exist. To create it: carillon secrets set ${visible(secret)}`,
    );
}

function retiredUrlLines(planned: readonly Setting[]): string {
  const lines = planned.flatMap(({ section, name, values }) => {
    const note = describeRetiredUrl([JSON.stringify(values)]);
    return remarkLines(remarks('retiredUrl', '', note && `${section}.${name}: ${note}`));
  });
  return lines.join('');
}

/** Returns the warnings that don't depend on the settings, nodes and secrets of a cluster. */
export function warningsWithoutServer(
  jobs: readonly JsonObject[],
  shortJobs: ReadonlySet<string>,
  host: CliHost,
): string {
  const read = readJobs(jobs);
  const context = contextWithoutServer(host);
  const submitted = read.map(({ job }) => ({ ...job, calendars: null }));
  return warningLines(read, submitted, context, shortJobs) + joinWarnings(submitted, [], context);
}

function warningLines(
  read: readonly ReadJob[],
  submitted: readonly SubmittedJob[],
  context: WarningContext,
  shortJobs: ReadonlySet<string>,
  stored: readonly JsonObject[] = [],
): string {
  const storedTags = new Map(stored.map(({ name, tags }) => [name, tags]));
  const found = submitted.flatMap((job, index) => {
    const ofKeys = remarks('unrelatedKey', '', describeIgnoredKeys(read[index]?.unknownKeys ?? [], job.executor));
    // A server may not know a host that was already down when the server started.
    const isHostAway = ({ name }: Remark): boolean =>
      name === 'noNode' && isSameSetting(storedTags.get(job.name), job.tags);
    return [...ofKeys, ...locateWarnings(job, context)].map((remark) => ({
      isNote: remark.isNote || isHostAway(remark),
      line: `job ${visible(job.name)}: ${visible(shortJobs.has(job.name) ? inShortSpelling(remark.text) : remark.text)}`,
    }));
  });
  const linesOf = (title: 'Warning' | 'Note'): string => {
    const lines = found.filter(({ isNote }) => isNote === (title === 'Note')).map(({ line }) => line);
    const more = lines.length > maxWarnings ? [`and ${lines.length - maxWarnings} more`] : [];
    return [...lines.slice(0, maxWarnings), ...more].map((line) => `${title}: ${line}\n`).join('');
  };
  return linesOf('Warning') + linesOf('Note');
}

/**
 * Returns a note if the emails of the jobs don't arrive, or if they arrive on a different machine than the emails of
 * cron.
 */
async function mailNote(
  client: ApiClient,
  jobs: readonly SubmittedJob[],
  { hasMailServer, isCluster }: { readonly hasMailServer: boolean | undefined; readonly isCluster: boolean },
): Promise<string> {
  const recipients = recipientsOf(jobs);
  if (hasMailServer === false) {
    if (jobs.length < 2) return '';
    return remarkLines(
      remarks(
        'noMailServer',
        'notify',
        `${listed(recipients)} will receive no email from ${jobs.length} jobs, because the servers have no mail server: set mail-host on each server`,
      ),
    );
  }
  const users = recipients.filter(isMailbox);
  if (users.length === 0 || hasMailServer === undefined) return '';
  const problem = await findLocalMailProblem(client, users);
  if (problem !== null) return remarkLines(remarks('noMailServer', 'notify', problem));
  const text = `emails to ${listed(users)} are delivered on the server that sends them, not on the node that runs the job`;
  return remarkLines(remarks('localMail', 'notify', isCluster ? text : null));
}

/** Returns why these local users don't receive emails. Null if the mail server is on the same machine. */
async function findLocalMailProblem(client: ApiClient, users: readonly string[]): Promise<string | null> {
  const answer = await client.send({ method: 'GET', path: 'v1/notifications', about: 'the channels' });
  const channels = answer.status === 200 ? objectsIn(answer) : [];
  const server = channels.find((channel) => textOf(channel, 'kind') === 'mail');
  if (server === undefined || isLoopback(textOf(server, 'place').replace(/:\d+$/, ''))) return null;
  return `${listed(users)} will receive no email, because the mail server is on another machine: use addresses such as ann@example.com`;
}

/** Returns why local users don't receive the emails of these jobs. Null if they receive them, or if there are none. */
export async function findLocalMailProblemOf(client: ApiClient, jobs: readonly JsonObject[]): Promise<string | null> {
  const users = recipientsOf(readJobs(jobs).map(({ job }) => job)).filter(isMailbox);
  return users.length === 0 ? null : await findLocalMailProblem(client, users);
}

interface KnownSettings extends Pick<WarningContext, 'untagged' | 'hasMailServer' | 'hasDefaultRecipients'> {
  readonly clockChange?: ClockChangeRule | undefined;
  readonly timezone: string;
}

/**
 * Returns the server's settings after the planned changes. Some servers, such as those of Dkron, don't support this request. For these, returns
 * the defaults.
 */
async function settingsOf(client: ApiClient, planned: readonly Setting[]): Promise<KnownSettings> {
  const answer = await client.send({ method: 'GET', path: 'v1/settings', about: 'settings' });
  if (answer.status !== 200) return { timezone: 'UTC' };
  const changed = planned
    .filter(({ section }) => section === 'cluster')
    .map(({ name, values }) => [name, values.value]);
  const settings: JsonObject = { ...objectIn(answer), ...Object.fromEntries(changed) };
  const { untagged_jobs: untagged, mail_server: hasMailServer, default_recipients: recipients, timezone } = settings;
  const rule = untaggedRules.find((known) => known === untagged);
  return {
    timezone: typeof timezone === 'string' ? timezone : 'UTC',
    untagged: rule === undefined ? undefined : () => rule,
    clockChange: clockChangeRules.find((known) => known === settings.clock_change),
    hasMailServer: typeof hasMailServer === 'boolean' ? hasMailServer : undefined,
    hasDefaultRecipients: Array.isArray(recipients) ? recipients.length > 0 : undefined,
  };
}

type Has = (name: string) => boolean;

/**
 * Returns a function that checks whether a pool exists and has a size. Undefined if the server doesn't support pools.
 */
async function sizedPools(client: ApiClient): Promise<Has | undefined> {
  const answer = await client.send({ method: 'GET', path: 'v1/pools', about: 'pools' });
  if (answer.status !== 200) return undefined;
  const sized = objectsIn(answer).filter(({ size }) => typeof size === 'number');
  return (name) => sized.some((pool) => textOf(pool, 'name') === name);
}

/** Returns the days of each calendar by its name. Null if the server doesn't support calendars. */
async function knownCalendars(
  client: ApiClient,
  planned: readonly Setting[],
): Promise<ReadonlyMap<string, StringMap> | null> {
  const answer = await client.send({ method: 'GET', path: 'v1/calendars', about: 'calendars' });
  if (answer.status !== 200) return null;
  return new Map([
    ...objectsIn(answer).map((calendar) => [textOf(calendar, 'name'), labelledDaysOf(calendar)] as const),
    ...planned
      .filter(({ section }) => section === 'calendars')
      .map(({ name, values }) => [name, labelledDaysOf(values)] as const),
  ]);
}

/** Returns the days of a calendar from the API, as a map from date to label. */
export function labelledDaysOf({ days }: { readonly days?: unknown }): StringMap {
  const entries = isJsonObject(days) ? Object.entries(days) : [];
  return Object.fromEntries(entries.map(([date, label]) => [date, typeof label === 'string' ? label : '']));
}

/** Returns a function that checks whether a named webhook exists. Undefined if the server doesn't support them. */
async function knownWebhooks(client: ApiClient): Promise<Has | undefined> {
  const answer = await client.send({ method: 'GET', path: 'v1/recipients', about: 'recipients' });
  if (answer.status !== 200) return undefined;
  const recipients: unknown = JSON.parse(answer.text);
  return (name) => Array.isArray(recipients) && recipients.includes(`webhook:${name}`);
}

/**
 * Returns a function that checks whether a secret or variable exists. Undefined if the server doesn't support them. Those
 * that the token can't list, because it is limited to some jobs, are assumed to exist.
 */
async function knownNames(client: ApiClient, list: 'secrets' | 'vars'): Promise<Has | undefined> {
  const answer = await client.send({ method: 'GET', path: `v1/${list}`, about: list });
  const caller = await client.send({ method: 'GET', path: 'v1/whoami', about: 'caller' });
  if (answer.status !== 200 || caller.status !== 200) return undefined;
  const names = new Set(objectsIn(answer).map((entry) => textOf(entry, 'name')));
  const prefix = textOf(objectIn(caller), 'jobs');
  return (name) => names.has(name) || !name.startsWith(prefix);
}

async function unusableKeys(client: ApiClient): Promise<Has | undefined> {
  const answer = await client.send({ method: 'GET', path: 'v1/secrets?check=true', about: 'secrets' });
  if (answer.status !== 200) return undefined;
  const unusable = objectsIn(answer).filter((secret) => secret.is_signing_key === false);
  const names = new Set(unusable.map((secret) => textOf(secret, 'name')));
  return (name) => names.has(name);
}

const liveNodes = (client: ApiClient) => readNodes(client, (member) => numberOf(member, 'Status') === alive);

/** Includes the nodes that are down, and outbound agents that are switched off. */
export const expectedNodes = (client: ApiClient) =>
  readNodes(client, ({ statusText, Tags }) => statusText !== 'left' || (isJsonObject(Tags) && outboundTag in Tags));

/** Also includes the agents that were shut down, which the list of members doesn't tell from drained ones. */
export const knownNodes = (client: ApiClient) => readNodes(client, () => true);

/** Returns the tags of the wanted nodes. Null if the server doesn't report them. */
async function readNodes(
  client: ApiClient,
  isWanted: (member: Listed<'GET /v1/members'>) => boolean,
): Promise<readonly StringMap[] | null> {
  const answer = await client.send({ method: 'GET', path: 'v1/members', about: 'the nodes' });
  if (answer.status !== 200) return null;
  const region = await regionOf(client);
  const isOfRegion = (tags: unknown): boolean => region === '' || !isJsonObject(tags) || tags.region === region;
  const members = objectsIn(answer).filter((member) => isWanted(member) && isOfRegion(member.Tags));
  const tags = members.map((member) => {
    const announced = Object.entries(isJsonObject(member.Tags) ? member.Tags : {});
    return tagsWithName(
      textOf(member, 'Name'),
      Object.fromEntries(announced.map(([key, value]) => [key, String(value)])),
    );
  });
  return tags.length === 0 ? null : tags;
}

/**
 * Returns the server's region. Its jobs only run on nodes in the same region. Empty if the server doesn't report it.
 */
async function regionOf(client: ApiClient): Promise<string> {
  const answer = await client.send({ method: 'GET', path: 'v1/', about: 'the node' });
  const { tags } = answer.status === 200 ? objectIn(answer) : {};
  return isJsonObject(tags) ? textOf(tags, 'region') : '';
}

/** Reads where jobs without tags run, once the `planned` settings are stored. */
export async function readPlacement(client: ApiClient, planned: readonly Setting[] = []): Promise<Placement> {
  const { untagged } = await settingsOf(client, planned);
  return { untagged: untagged?.() ?? 'all', region: await regionOf(client) };
}

const maxNames = 20;
const knownExecutors: ReadonlySet<string> = new Set(executorNames);

/** Collects the jobs that need a plugin. A missing processor only loses a copy of the output, which the log reports. */
export class UnsupportedJobs {
  /** For each executor that isn't built in, the names of the jobs that use it. */
  readonly #executors = new Map<string, string[]>();

  add({ name, executor }: Readonly<Record<'name' | 'executor', string>>): void {
    if (executor === '' || knownExecutors.has(executor)) return;
    const names = this.#executors.get(executor);
    if (names === undefined) this.#executors.set(executor, [name]);
    else names.push(name);
  }

  addJson(job: JsonObject): void {
    this.add({ name: textOf(job, 'name'), executor: textOf(job, 'executor') });
  }

  /** Returns one line for each executor. */
  get notes(): string {
    const texts = [...this.#executors].map(
      ([executor, jobs]) =>
        `Carillon has no built-in executor ${executor}. These jobs fail on nodes without a plugin for it: ${listed(jobs)}`,
    );
    return remarkLines(remarks('missingPlugin', 'executor', texts));
  }
}

function listed(names: readonly string[]): string {
  const shown = names.slice(0, maxNames).map(visible).join(', ');
  return names.length > maxNames ? `${shown} and ${names.length - maxNames} more` : shown;
}
