import { isDeepStrictEqual } from 'node:util';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { parseKubernetesYaml } from '../../../encoding/kubernetes-yaml.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { dryRun } from '../../../executors/kubernetes/dry-run.ts';
import { shellQuoted } from '../../../importers/crontab/foreign-bytes.ts';
import { type CronJobDefaults, convertCronJobs, cronJobSource } from '../../../importers/kubernetes/cronjobs.ts';
import { objectAt, withoutDefaults } from '../../../importers/kubernetes/manifests.ts';
import { cronExtensions } from '../../../schedule/cron-extensions.ts';
import { IntlZones } from '../../../schedule/time-zones.ts';
import { ScheduleRules } from '../../../state/jobs/definition/schedule-rules.ts';
import { foreignKeys } from '../../../state/jobs/import-keys.ts';
import { selectorOf } from '../../../state/nodes/node-selector.ts';
import { kubernetesTag, tagsWithName } from '../../../state/nodes/targets.ts';
import { kubernetesProblem } from '../../../state/nodes/unmatched-nodes.ts';
import { type ApiClient, objectsIn, withApi } from '../../client/api-client.ts';
import {
  allDone,
  bulkCommand,
  importedJobs,
  isConfirmed,
  isDisabled,
  optionsText,
  setAllDisabled,
  staysDisabled,
  uninterrupted,
  waitForQuietSecond,
  withinMinute,
  withRollback,
} from '../../crontabs/switch-steps.ts';
import { CliError, type CliHost, exitCodes } from '../../program/types.ts';
import { quantity } from '../../show/words.ts';
import { type Change, changeText, planWrite } from '../apply/plan.ts';
import { lineRef, metadataOf } from '../apply/scopes.ts';
import { findRefusedJobs } from './cronjob-checks.ts';
import { jobOf, settingsHash } from './imported-jobs.ts';
import { KubernetesApi, NoKubernetesAccess } from './kubernetes-api.ts';

export interface CronJobSwitchOptions {
  readonly api?: string;
  readonly context?: string;
  readonly undo?: true;
  readonly yes?: true;
  readonly keepJobs?: true;
}

/** Annotation of CronJobs that `--switch` has suspended. It contains the name of the job that runs instead. */
const jobAnnotation = 'carillon/job';

/** A CronJob, and the job that was imported from it. */
interface Pair {
  /** Namespace and name of the CronJob, such as `shop/backup`. */
  readonly id: string;
  readonly job: JsonObject;
}

/** A pair with the CronJob as it is in the cluster. */
interface LivePair extends Pair {
  readonly cronJob: JsonObject;
}

const startsJobs = 'Kubernetes starts Jobs at the start of the minute';

/** Lets Carillon run these CronJobs instead of Kubernetes, or the other way round with `--undo`. */
export async function switchCronJobs(
  ids: readonly string[],
  defaults: CronJobDefaults,
  options: CronJobSwitchOptions,
  host: CliHost,
): Promise<void> {
  await withApi(options.api, host, async (client) => {
    const jobs = await importedJobs(client);
    const pairs = ids.flatMap((id) => {
      const job = jobs.get(lineRef(cronJobSource(defaults), id));
      return job === undefined ? [] : [{ id, job }];
    });
    const others = ids.filter((id) => !pairs.some((pair) => pair.id === id));
    if (pairs.length === 0)
      throw new CliError(
        "none of these CronJobs has been imported. First repeat the command without --switch, and pass its output to 'carillon jobs apply -f -'",
      );
    if (others.length > 0) host.output.error(`Not imported, and therefore not switched: ${listed(others)}\n`);
    try {
      await KubernetesApi.use(options.context, host, async (api) => {
        const live = await withCronJobs(pairs, api);
        if (options.undo) await switchBack(live, options, { api, client, host });
        else await switchOver(live, defaults, options, { api, client, host });
      });
    } catch (error) {
      if (!(error instanceof NoKubernetesAccess)) throw error;
      host.output.out(kubectlSteps(pairs, options, host));
      throw new CliError(
        `nothing was changed, because ${error.message}. To switch, run the commands above where kubectl has access to the cluster`,
        error.exitCode,
      );
    }
  });
}

interface Clients {
  readonly api: KubernetesApi;
  readonly client: ApiClient;
  readonly host: CliHost;
}

const listed = (texts: readonly string[]): string => texts.map(visible).join(', ');
const idsOf = (pairs: readonly Pair[]): string => listed(pairs.map(({ id }) => id));
const jobsOf = (pairs: readonly Pair[]): readonly JsonObject[] => pairs.map(({ job }) => job);

function pathOf(id: string): string {
  const [namespace = '', name = ''] = id.split('/').map(encodeURIComponent);
  return `/apis/batch/v1/namespaces/${namespace}/cronjobs/${name}`;
}

async function withCronJobs(pairs: readonly Pair[], api: KubernetesApi): Promise<readonly LivePair[]> {
  const found = await Promise.all(
    pairs.map(async (pair) => ({
      ...pair,
      cronJob: await api.send({ path: pathOf(pair.id) }, `CronJob ${pair.id}`),
    })),
  );
  const missing = found.filter(({ cronJob }) => cronJob === null);
  if (missing.length > 0)
    throw new CliError(
      `nothing was changed, because the cluster does not have these CronJobs: ${idsOf(missing)}. If they are in another cluster, use --context`,
      exitCodes.refused,
    );
  return found.flatMap(({ cronJob, ...pair }) => (cronJob === null ? [] : [{ ...pair, cronJob }]));
}

const isSuspended = ({ cronJob }: LivePair): boolean => objectAt(cronJob, 'spec').suspend === true;
const isSwitched = (pair: LivePair): boolean =>
  isSuspended(pair) && jobAnnotation in objectAt(pair.cronJob, 'metadata', 'annotations');

async function switchOver(
  pairs: readonly LivePair[],
  defaults: CronJobDefaults,
  options: CronJobSwitchOptions,
  { api, client, host }: Clients,
): Promise<void> {
  const stopped = pairs.filter((pair) => isSwitched(pair) && isDisabled(pair.job));
  if (stopped.length > 0)
    host.output.error(
      `Warning: neither Kubernetes nor Carillon runs these CronJobs, because their jobs are disabled: ${idsOf(stopped)}. To enable the jobs: ${bulkCommand('enable', jobsOf(stopped), options, host)}\n`,
    );
  const wanted = pairs.filter((pair) => !isSuspended(pair));
  const suspended = pairs.filter((pair) => isSuspended(pair) && !isSwitched(pair));
  if (wanted.length === 0) throw new CliError('all of these CronJobs are already suspended, so nothing was changed');
  await checkChanges(wanted, defaults, options, { api, client, host });
  // Fails now, and not halfway, if the user has no permission.
  await Promise.all(wanted.map((pair) => patch(pair, suspension(pair), api, { isTest: true })));
  const problem = await findNodeProblem(wanted, client);
  if (problem !== null)
    throw new CliError(['nothing was changed: Kubernetes still runs its CronJobs', problem], exitCodes.refused);
  const reasons = await findRefusedJobs(jobsOf(wanted), client);
  const taken = wanted.filter(({ job }) => !reasons.has(job));
  const refused = wanted.filter(({ job }) => reasons.has(job));
  for (const { id, job } of refused)
    host.output.error(`The agent can't create the Job of ${visible(id)}: ${visible(reasons.get(job) ?? '')}\n`);
  const notSwitched = new CliError(
    `these CronJobs were not switched, so Kubernetes still runs them: ${idsOf(refused)}. If the agent has no permission, add their namespaces to kubernetesJobs.namespaces in the chart`,
    exitCodes.refused,
  );
  if (taken.length === 0) throw notSwitched;
  const unrecorded = await withoutStatusPermission(taken, api);
  if (unrecorded.length > 0) host.output.error(repeatWarning('After --undo', unrecorded));
  warnOfOtherTools(taken, host);
  warnOfActiveRuns(taken, host);
  host.output.out(`Will suspend ${quantity(taken.length, 'CronJob')}, and enable their jobs\n`);
  if (suspended.length > 0)
    host.output.out(`Will leave these CronJobs suspended, and their jobs as they are: ${idsOf(suspended)}\n`);
  if (!(await isConfirmed('Switch from Kubernetes to Carillon?', options, host))) return;
  await waitForQuietSecond(startsJobs, host);
  await refuseChanged(taken, api);
  await uninterrupted(host, () =>
    withinMinute(host, () =>
      withRollback(jobsOf(taken), client, restoring(taken, api), async () => {
        await allDone(taken.map((pair) => patch(pair, suspension(pair), api)));
        await setAllDisabled(jobsOf(taken), false, client);
      }),
    ),
  );
  host.output.out('Switched to Carillon. To return to Kubernetes, repeat the command with --undo\n');
  if (refused.length > 0) throw notSwitched;
}

async function switchBack(
  pairs: readonly LivePair[],
  options: CronJobSwitchOptions,
  { api, client, host }: Clients,
): Promise<void> {
  const switched = pairs.filter(isSwitched);
  // If a tool has resumed a CronJob, both Kubernetes and Carillon run it.
  const running = pairs.filter((pair) => !isDisabled(pair.job) && (isSwitched(pair) || !isSuspended(pair)));
  const resumed = switched.filter(({ job }) => !isDisabled(job));
  const stopped = switched.filter(({ job }) => isDisabled(job));
  if (running.length === 0 && stopped.length === 0)
    throw new CliError('--undo: none of these CronJobs was suspended by --switch, and none of their jobs is enabled');
  host.output.out(
    `Will disable ${quantity(running.length, 'job')}, and resume ${quantity(resumed.length, 'CronJob')}\n`,
  );
  if (stopped.length > 0)
    host.output.out(`Will leave these CronJobs suspended, because their jobs are disabled: ${idsOf(stopped)}\n`);
  // Fails now, and not halfway, if the user has no permission.
  await Promise.all(switched.map((pair) => patch(pair, withoutAnnotation, api, { isTest: true })));
  const unrecorded = await withoutStatusPermission(resumed, api);
  if (unrecorded.length > 0) host.output.error(repeatWarning('When they are resumed', unrecorded));
  const recorded = resumed.filter((pair) => !unrecorded.includes(pair));
  if (!(await isConfirmed('Return to Kubernetes?', options, host))) return;
  await waitForQuietSecond(startsJobs, host);
  await refuseChanged(switched, api);
  await uninterrupted(host, () =>
    withRollback(jobsOf(running), client, restoring(switched, api), async () => {
      await setAllDisabled(jobsOf(running), true, client);
      await setLastRuns(recorded, api);
      await allDone(resumed.map((pair) => patch(pair, resumption, api)));
      await allDone(stopped.map((pair) => patch(pair, withoutAnnotation, api)));
    }),
  );
  host.output.out('Returned to Kubernetes\n');
}

const suspension = ({ job }: Pair): JsonObject => ({
  metadata: { annotations: { [jobAnnotation]: textOf(job, 'name') } },
  spec: { suspend: true },
});
const withoutAnnotation: JsonObject = { metadata: { annotations: { [jobAnnotation]: null } } };
const resumption: JsonObject = { ...withoutAnnotation, spec: { suspend: false } };

async function patch(
  { id }: Pair,
  body: JsonObject,
  api: KubernetesApi,
  { subresource = '', isTest = false } = {},
): Promise<void> {
  const about = `CronJob ${id}`;
  const query = isTest ? dryRun : {};
  const answer = await api.send({ method: 'PATCH', path: `${pathOf(id)}${subresource}`, query, body }, about);
  if (answer === null) throw new CliError(`${about} was deleted`, exitCodes.refused);
}

/**
 * Records that the CronJobs have run until now. Otherwise, Kubernetes would regard the runs since their suspension as
 * missed, and immediately start the last one, which Carillon has already run.
 */
async function setLastRuns(pairs: readonly Pair[], api: KubernetesApi): Promise<void> {
  if (pairs.length === 0) return;
  const status = { lastScheduleTime: await api.time() };
  await allDone(pairs.map((pair) => patch(pair, { status }, api, { subresource: '/status' })));
}

/** Returns the CronJobs for which the user can't call `setLastRuns`. The roles `admin` and `edit` don't allow it. */
async function withoutStatusPermission(pairs: readonly LivePair[], api: KubernetesApi): Promise<readonly LivePair[]> {
  const isForbidden = await Promise.all(
    pairs.map((pair) =>
      patch(pair, { status: {} }, api, { subresource: '/status', isTest: true }).then(
        () => false,
        (error: unknown) => {
          if (error instanceof NoKubernetesAccess && error.isForbidden) return true;
          throw error;
        },
      ),
    ),
  );
  return pairs.filter((_, index) => isForbidden[index]);
}

const repeatWarning = (when: string, pairs: readonly Pair[]): string =>
  `Warning: you may not patch cronjobs/status of these CronJobs: ${idsOf(pairs)}. ${when}, Kubernetes may immediately repeat the last run that Carillon has started. To prevent this, let a user with this permission run --undo\n`;

/** Returns a function that restores the previous state of the CronJobs, for `withRollback`. */
const restoring = (pairs: readonly LivePair[], api: KubernetesApi) => async (): Promise<readonly string[]> => {
  const results = await Promise.allSettled(
    pairs.map((pair) => patch(pair, isSwitched(pair) ? suspension(pair) : resumption, api)),
  );
  return pairs.filter((_, index) => results[index]?.status === 'rejected').map(({ id }) => `CronJob ${visible(id)}`);
};

/** Throws an error if somebody has edited a CronJob since this command has read it. */
async function refuseChanged(pairs: readonly LivePair[], api: KubernetesApi): Promise<void> {
  const generationOf = ({ cronJob }: LivePair): unknown => objectAt(cronJob, 'metadata').generation;
  const current = await withCronJobs(pairs, api);
  const changed = pairs.filter((pair, index) => generationOf(pair) !== generationOf(current[index] ?? pair));
  if (changed.length > 0)
    throw new CliError(
      `nothing was changed, because these CronJobs were edited in the meantime: ${idsOf(changed)}. Repeat the command`,
    );
}

/** The settings of a job that come from its CronJob. Other settings, such as `notify`, can only be set in the job. */
const importedKeys = /^(?:schedule|timezone|concurrency|catchup|retries|retry|run_timeout|executor_config)\b/;

/**
 * Shows jobs that differ from their CronJobs. If a CronJob was edited after the import, its job would run with the old
 * settings, so the user must confirm this.
 */
async function checkChanges(
  taken: readonly LivePair[],
  defaults: CronJobDefaults,
  { yes, keepJobs }: CronJobSwitchOptions,
  { api, host }: Clients,
): Promise<void> {
  const changed = (
    await Promise.all(taken.map(async (pair) => ({ pair, changes: await changesOf(pair, defaults, api) })))
  ).filter(({ changes }) => changes.length > 0);
  if (changed.length === 0) return;
  const lines = changed.flatMap(({ pair: { id, job }, changes }) => [
    `CronJob ${visible(id)} and the job ${visible(textOf(job, 'name'))}:`,
    ...changes.map(changeText),
  ]);
  host.output.error(
    `Warning: after the switch, these jobs will run with other settings than their CronJobs (job → CronJob):\n${lines.join('\n')}\n`,
  );
  // If the job still has its imported settings, the CronJob has changed.
  const edited = changed.filter(({ pair: { job } }) => metadataOf(job, foreignKeys.hash) === settingsHash(job));
  if (edited.length === 0) return;
  const problem = `these CronJobs were edited after the import: ${idsOf(edited.map(({ pair }) => pair))}`;
  const advice = 'To update the jobs, import and apply the CronJobs again';
  if (yes && !keepJobs)
    throw new CliError(
      `nothing was changed, because ${problem}. ${advice}. To switch without updating them, add --keep-jobs`,
      exitCodes.refused,
    );
  host.output.error(`Warning: ${problem}. ${advice}\n`);
}

async function changesOf(
  { id, job, cronJob }: LivePair,
  defaults: CronJobDefaults,
  api: KubernetesApi,
): Promise<readonly Change[]> {
  const { jobs, refused, source } = convertCronJobs(
    [{ ...cronJob, apiVersion: 'batch/v1', kind: 'CronJob' }],
    defaults,
  );
  const [imported] = jobs;
  if (imported === undefined)
    return refused.map(({ reasons }) => ({ key: 'refused', before: null, after: reasons.join('; ') }));
  const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  const write = planWrite(textOf(job, 'name'), id, jobOf(imported, source, textOf(job, 'name')), job, rules);
  const changes = write === null || typeof write === 'string' ? [] : (write.changes ?? []);
  const hasSameTemplate =
    changes.some(({ key }) => key === templateKey) && (await isSameTemplate(id, job, cronJob, api));
  return changes.filter(({ key }) => importedKeys.test(key) && !(hasSameTemplate && key === templateKey));
}

const templateKey = 'executor_config.template';

/**
 * Whether the pod templates of a job and its CronJob have the same meaning. The API server adds default values to each
 * template and normalizes quantities, so it also does this for the job's template, without storing it.
 */
async function isSameTemplate(id: string, job: JsonObject, cronJob: JsonObject, api: KubernetesApi): Promise<boolean> {
  const text = isJsonObject(job.executor_config) ? textOf(job.executor_config, 'template') : '';
  const yaml = parseKubernetesYaml(text);
  const template = yaml.read(yaml.documents[0]?.contents, 'typed');
  const spec = { schedule: '0 0 1 1 *', jobTemplate: { spec: { template } } };
  const created = await api
    .send(
      {
        method: 'POST',
        path: pathOf(id).replace(/\/[^/]*$/, ''),
        query: dryRun,
        body: { apiVersion: 'batch/v1', kind: 'CronJob', metadata: { generateName: 'carillon-' }, spec },
      },
      `CronJob ${id}`,
    )
    .catch((error: unknown) => {
      // An invalid template differs from that of the CronJob. The check by the agent shows the reason.
      if (error instanceof NoKubernetesAccess) throw error;
      return null;
    });
  const templateOf = (object: JsonObject): JsonObject =>
    withoutDefaults(objectAt(object, 'spec', 'jobTemplate', 'spec', 'template'));
  return created !== null && isDeepStrictEqual(templateOf(created), templateOf(cronJob));
}

/** Returns a message if there is no node that can run one of the jobs. */
async function findNodeProblem(taken: readonly Pair[], client: ApiClient): Promise<string | null> {
  const members = objectsIn(await client.ask({ method: 'GET', path: 'v1/members', about: 'the nodes' }));
  const nodes = members
    .filter((member) => textOf(member, 'statusText') === 'alive')
    .map((member) => tagsWithName(textOf(member, 'Name'), stringsIn(objectAt(member, 'Tags'))));
  for (const { job } of taken) {
    const wanted = selectorOf({ ...stringsIn(objectAt(job, 'tags')), [kubernetesTag]: 'on' });
    const problem = kubernetesProblem(wanted, nodes);
    if (problem !== null) return problem;
    if (!nodes.some((own) => wanted.matches(own)))
      return `no running node that runs kubernetes jobs has the tags of the job ${visible(textOf(job, 'name'))}`;
  }
  return null;
}

const stringsIn = (object: JsonObject): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key, String(value)]));

/** Labels and annotations by which tools mark the objects that they manage. */
const managers: readonly (readonly [mark: RegExp, name: string])[] = [
  [/^argocd\.argoproj\.io\//, 'Argo CD'],
  [/^(?:kustomize|helm)\.toolkit\.fluxcd\.io\//, 'Flux'],
  [/^meta\.helm\.sh\//, 'Helm'],
];

/** Some tools regularly restore the CronJobs as they are defined in a repository, and would resume them. */
function warnOfOtherTools(taken: readonly LivePair[], { output }: CliHost): void {
  for (const [mark, name] of managers) {
    const managed = taken.filter(({ cronJob }) =>
      ['labels', 'annotations'].some((key) =>
        Object.keys(objectAt(cronJob, 'metadata', key)).some((text) => mark.test(text)),
      ),
    );
    if (managed.length > 0)
      output.error(
        `Warning: ${name} manages these CronJobs, and may resume them. Then both Kubernetes and Carillon run them. To prevent this, also set "suspend: true" in their source: ${idsOf(managed)}\n`,
      );
  }
}

/** Carillon doesn't know of runs that Kubernetes has started, so the job's `concurrency` doesn't apply to them. */
function warnOfActiveRuns(taken: readonly LivePair[], { output }: CliHost): void {
  const active = taken.filter(({ job, cronJob }) => {
    const runs = objectAt(cronJob, 'status').active;
    return ['forbid', 'replace'].includes(textOf(job, 'concurrency')) && Array.isArray(runs) && runs.length > 0;
  });
  if (active.length > 0)
    output.error(
      `Warning: these CronJobs are running now, and the next run may start before they have ended: ${idsOf(active)}\n`,
    );
}

/** Sets the last run of a CronJob to the time at which the shell runs the command. */
const statusPatch = `"{\\"status\\":{\\"lastScheduleTime\\":\\"$(date -u +%FT%TZ)\\"}}"`;

/** Returns the commands that switch the jobs without access to the Kubernetes API. */
function kubectlSteps(pairs: readonly Pair[], options: CronJobSwitchOptions, host: CliHost): string {
  const { undo = false, context } = options;
  const moved = pairs.filter(({ job }) => (undo ? !isDisabled(job) : isDisabled(job) && !staysDisabled(job)));
  if (moved.length === 0) return '';
  const patchCommand = ({ id }: Pair, changes: string): string => {
    const [namespace, name] = id.split('/');
    const target = optionsText([
      ['--context', context],
      ['--namespace', namespace],
    ]);
    return `kubectl patch cronjob ${name}${target} --type merge ${changes}\n`;
  };
  const toggle = `${bulkCommand(undo ? 'disable' : 'enable', jobsOf(moved), options, host)}\n`;
  const textOfPatch = (body: JsonObject): string => `--patch ${shellQuoted(JSON.stringify(body))}`;
  if (!undo) return `${moved.map((pair) => patchCommand(pair, textOfPatch(suspension(pair)))).join('')}${toggle}`;
  const steps = moved.flatMap((pair) => [
    patchCommand(pair, `--subresource status --patch ${statusPatch}`),
    patchCommand(pair, textOfPatch(resumption)),
  ]);
  return `${toggle}${steps.join('')}`;
}
