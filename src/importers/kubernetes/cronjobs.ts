import { stringify } from 'yaml';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { zonedSchedule } from '../crontab/line-job.ts';
import { type Converted, convertEach, type ForeignJobs, type Identity, withoutEmpty } from '../foreign-jobs.ts';
import { manually, Refusal, type TrackedValue } from '../tracked-value.ts';
import { type Gaps, gapsOf } from './gaps.ts';
import { objectAt, withoutDefaults } from './manifests.ts';

/** Settings for what manifests don't contain. */
export interface CronJobDefaults {
  /** Namespace of CronJobs that specify none. Undefined for `default`. */
  readonly namespace: string | undefined;
  /** Time zone of the kube-controller-manager, which applies to CronJobs without `timeZone`. Undefined for UTC. */
  readonly timezone: string | undefined;
  /** Value of `executor_config.cluster`. Null for the default cluster. */
  readonly cluster: string | null;
}

/** Value of the metadata key `imported_from`. */
export const cronJobSource = ({ cluster }: Pick<CronJobDefaults, 'cluster'>): string =>
  cluster === null ? 'kubernetes' : `kubernetes:${cluster}`;

/** Converts the CronJobs among the objects. */
export function convertCronJobs(objects: readonly JsonObject[], defaults: CronJobDefaults): ForeignJobs {
  const cronJobs = objects.filter((object) => /^\W*cronjob\W*$/i.test(textOf(object, 'kind')));
  const converted = convertEach(cronJobs, {
    identify: (cronJob) => identify(cronJob, defaults),
    convert: (cronJob, { title }) => convert(cronJob, title, defaults),
  });
  return { source: cronJobSource(defaults), ...converted, notes: notesOf(cronJobs, defaults) };
}

/** A CronJob is identified in its cluster by a text such as `shop/backup`. */
function identify(cronJob: TrackedValue, { namespace }: CronJobDefaults): Identity {
  const id = `${cronJob.at('metadata', 'namespace').text() || (namespace ?? 'default')}/${cronJob.at('metadata', 'name').text()}`;
  return { id, title: id };
}

/** Names that are the same in several namespaces are common, so the namespace is part of the job's name. */
function jobNameOf(id: string): string {
  const [namespace = '', name = ''] = id.split('/');
  return namespace === 'default' || name === namespace || name.startsWith(`${namespace}-`)
    ? name
    : `${namespace}-${name}`;
}

const defaultBackoffLimit = 6;
/** Kubernetes starts a missed run however late it is, so the window is longer than any usual outage. */
const longWindow = '720h';

function convert(cronJob: TrackedValue, id: string, { timezone, cluster }: CronJobDefaults): Converted {
  if (!/^batch\/v/.test(cronJob.at('apiVersion').text())) throw cronJob.at('apiVersion').invalid('batch/v1');
  if (cronJob.at('kind').text() !== 'CronJob') throw cronJob.at('kind').invalid('CronJob');
  if (!cronJob.at('metadata', 'name').isSet) cronJob.reject('the CronJob has no metadata.name');
  const spec = cronJob.at('spec').essential();
  const job = spec.at('jobTemplate', 'spec');
  leaveOutOthers(cronJob, job);
  const timing = spec.at('schedule').attempt(() => scheduleOf(spec), { schedule: '@manually', timezone: '' });
  const template = job.at('template').attempt(() => templateOf(job.at('template')), '');
  refuseSeveralPods(job);
  const backoffLimit = job.at('backoffLimit').count() ?? defaultBackoffLimit;
  const deadline = job.at('activeDeadlineSeconds').count();
  if (deadline === 0) job.reject('its Jobs fail at once, because activeDeadlineSeconds is 0: set "suspend" instead');
  const window = spec.at('startingDeadlineSeconds').count();
  if (window === 0)
    spec.reject('Kubernetes never starts it, because startingDeadlineSeconds is 0: set "suspend" instead');
  const retries = retriesOf(job.at('template', 'spec'), backoffLimit);
  const successes = spec.at('successfulJobsHistoryLimit').count() ?? 3;
  const failures = spec.at('failedJobsHistoryLimit').count() ?? 1;
  const labels = cronJob.at('metadata', 'labels');
  const [namespace = ''] = id.split('/');
  const zone = timing.timezone || (timezone ?? 'UTC');
  const policy = spec.at('concurrencyPolicy');
  const settings = withoutEmpty({
    schedule: timing.schedule,
    timezone: zone,
    concurrency: policy.attempt(
      () => concurrencyOf(policy, { window, deadline, gaps: gapsOf(timing.schedule, zone) }),
      null,
    ),
    // If several runs were missed, Kubernetes only starts the latest.
    catchup: { policy: 'once', window: window === null ? longWindow : `${window}s` },
    ...(retries === 0 ? {} : { retries, retry: { interval: '10s', backoff: 2, max_interval: '10m' } }),
    // The deadline of a Job limits all attempts together. `timeout` lets Kubernetes end a pod even if no agent does.
    run_timeout: deadline === null || retries === 0 ? null : `${deadline}s`,
    retention: successes === 3 && failures === 1 ? null : { count: Math.max(1, successes + failures) },
    metadata: Object.fromEntries(labels.keys.map((key) => [key, labels.at(key).text()])),
    executor: 'kubernetes',
    executor_config: withoutEmpty({ cluster, namespace, timeout: deadline === null ? null : `${deadline}s`, template }),
  });
  return { name: jobNameOf(id), isStopped: spec.at('suspend').flag(), settings };
}

function leaveOutOthers(cronJob: TrackedValue, job: TrackedValue): void {
  const ofServer = 'the API server sets it';
  cronJob.at('status').harmless(ofServer);
  const metadata = cronJob.at('metadata');
  metadata.harmlessKeys({
    [ofServer]: ['uid', 'resourceVersion', 'generation', 'creationTimestamp', 'managedFields', 'selfLink'],
  });
  metadata.at('annotations', 'kubectl.kubernetes.io/last-applied-configuration').harmless('it repeats the manifest');
  metadata.at('deletionTimestamp').refuse('it is being deleted, so Kubernetes no longer starts it');
  metadata
    .at('ownerReferences')
    .refuse(
      'another object owns it, and may resume it after the switch, so that it runs twice: stop that object from managing it, and remove ownerReferences',
    );
  const jobMetadata = cronJob.at('spec', 'jobTemplate', 'metadata');
  jobMetadata.harmlessKeys({ 'Kubernetes ignores it': ['name', 'namespace', 'creationTimestamp'] });
  jobMetadata
    .at('labels', 'kueue.x-k8s.io/queue-name')
    .refuse('Kueue decides when its Jobs start, but Carillon would start them at once: move the label to the pod');
  for (const key of ['labels', 'annotations'])
    jobMetadata.at(key).report(`the ${key} of the Job are not imported. Those of its pod are`);
  job
    .at('ttlSecondsAfterFinished')
    .report(
      'ttlSecondsAfterFinished is not imported, because Carillon deletes the pod when the run has ended, and stores its output',
    );
  job.at('podReplacementPolicy').harmless('a retry only starts when the pod has ended');
  job
    .at('podFailurePolicy')
    .refuse(
      'its podFailurePolicy decides which failures are retried: if it only has FailJob rules for exit codes, remove it, and list these codes in "no_retry_codes" after the import',
    );
  if (job.at('suspend').flag())
    job.reject('its Jobs wait until a queue or a person resumes them, but Carillon would start them at once');
  if (job.at('manualSelector').flag()) job.reject(`its Jobs select their pods themselves: ${manually}`);
}

function refuseSeveralPods(job: TrackedValue): void {
  const [parallelism, completions] = [job.at('parallelism').count() ?? 1, job.at('completions').count()];
  if (parallelism === 0 || completions === 0)
    job.reject('it starts no pods, because parallelism or completions is 0: set "suspend" instead');
  else if ((completions ?? parallelism) !== 1 || job.at('completionMode').text() === 'Indexed')
    job.reject(
      'it runs several pods for each run (parallelism, completions), but a job in Carillon runs one: create a job for each part of the work',
    );
}

/** Some clusters still accept a time zone at the start of the schedule. */
const zoneAndSchedule = /^(?:(?:CRON_)?TZ=(\S+)\s+)?(.*)$/s;

function scheduleOf(spec: TrackedValue): { readonly schedule: string; readonly timezone: string } {
  const written = spec.at('schedule');
  const [, prefix = '', schedule = ''] = zoneAndSchedule.exec(written.text().trim()) ?? [];
  // If there are both, the CronJob controller uses the one in the schedule.
  const ofSpec = spec.at('timeZone').text();
  if (!written.isSet) throw new Refusal('the CronJob has no spec.schedule');
  const timezone = prefix || ofSpec;
  if (schedule.startsWith('@')) return { schedule: zonedSchedule(schedule), timezone };
  const fields = schedule.split(/\s+/);
  if (fields.length !== 5)
    throw new Refusal(`the schedule must have five fields, but is ${JSON.stringify(written.text())}`);
  return { schedule: `0 ${fields.join(' ')}`, timezone };
}

/** Kubernetes itself is not more punctual than this, so such a deadline means that late runs are skipped. */
const shortDeadlineSeconds = 10;

/** All in seconds. Null if the CronJob has no such limit. */
interface TimeLimits {
  /** How late a run may start. */
  readonly window: number | null;
  /** How long a run may take. */
  readonly deadline: number | null;
  readonly gaps: Gaps;
}

/** With `Forbid`, Kubernetes starts the latest delayed run when the active one ends, unless it is too late for that. */
function concurrencyOf(policy: TrackedValue, { window, deadline, gaps }: TimeLimits): string | null {
  const text = policy.text() || 'Allow';
  if (text === 'Allow') return null;
  if (text === 'Replace') return 'replace';
  if (text !== 'Forbid') throw policy.invalid('Allow, Forbid or Replace');
  if (window === null) return 'queue';
  if (window <= shortDeadlineSeconds) return 'forbid';
  // The latest delayed run is never too late if the window spans each gap, or if no run is longer than a gap.
  if (window >= gaps.maxSeconds || (deadline !== null && deadline <= gaps.minSeconds)) return 'queue';
  const advice =
    gaps.minSeconds > 0
      ? `if no run takes longer than ${gaps.minSeconds} seconds, set this as activeDeadlineSeconds in jobTemplate.spec`
      : 'if its runs never overlap, remove concurrencyPolicy';
  throw new Refusal(
    `a run waits up to ${window} seconds for the previous one, but in Carillon, it waits without a limit or not at all: ${advice}`,
  );
}

/** With `OnFailure`, the Job fails as soon as the restarts reach the limit, so the last restart is no full attempt. */
function retriesOf(pod: TrackedValue, backoffLimit: number): number {
  const policy = pod.at('restartPolicy').text();
  if (policy !== 'Never' && policy !== 'OnFailure')
    pod.reject(
      'Kubernetes rejects it, because its pod has no valid restartPolicy: set Never or OnFailure next to containers',
    );
  if (policy === 'Never') return backoffLimit;
  if (backoffLimit > 0) checkRestarts(pod);
  pod.note('with OnFailure, Kubernetes deletes the pod when its last restart begins, so Carillon omits this attempt');
  return Math.max(0, backoffLimit - 1);
}

/** With `OnFailure`, Kubernetes only restarts the failed container. In Carillon, each retry gets a new pod. */
function checkRestarts(pod: TrackedValue): void {
  const containers = [...pod.at('initContainers').items(), ...pod.at('containers').items()];
  if (containers.filter((one) => one.at('restartPolicy').text() !== 'Always').length > 1)
    pod.reject(
      'Kubernetes only restarts the failed container, but a retry would also repeat the other containers: if they may run again, set restartPolicy to Never, and lower backoffLimit by 1',
    );
  const volumes = pod.at('volumes').items();
  // Kubernetes also replaces the pod if it is evicted, so a Job can't rely on these files.
  if (volumes.some(({ keys }) => keys.includes('emptyDir') || keys.includes('ephemeral')))
    pod.note('a retry gets a new pod, so it begins with empty temporary volumes, like the first attempt');
}

/** The default of Kubernetes. It is written into the template, because the default of Carillon is `--stop-grace`. */
const defaultGraceSeconds = 30;

/** The template is passed on as a whole, because Kubernetes itself reads it. */
function templateOf(written: TrackedValue): string {
  if (!written.at('spec', 'containers').isSet)
    throw new Refusal('the CronJob has no containers in spec.jobTemplate.spec.template.spec');
  const value = written.whole();
  const template = withoutDefaults(isJsonObject(value) ? value : {});
  const spec = { terminationGracePeriodSeconds: defaultGraceSeconds, ...objectAt(template, 'spec') };
  return stringify({ ...template, spec }, { lineWidth: 0, aliasDuplicateObjects: false });
}

/** Returns notes that concern all CronJobs. */
function notesOf(cronJobs: readonly JsonObject[], { namespace, timezone }: CronJobDefaults): readonly string[] {
  const lacks = (isMissing: (object: JsonObject) => boolean): boolean => cronJobs.some(isMissing);
  return [
    ...(namespace === undefined && lacks((object) => textOf(objectAt(object, 'metadata'), 'namespace') === '')
      ? ['Some manifests contain no namespace, so default is used. For another one, use --namespace']
      : []),
    ...(timezone === undefined && lacks((object) => !hasTimeZone(objectAt(object, 'spec')))
      ? [
          'CronJobs without timeZone run in the time zone of the kube-controller-manager, which is usually UTC. They are imported in UTC. For another one, use --timezone',
        ]
      : []),
  ];
}

const hasTimeZone = (spec: JsonObject): boolean =>
  textOf(spec, 'timeZone') !== '' || textOf(spec, 'schedule').includes('TZ=');
