import { isMap, isSeq, stringify, visit } from 'yaml';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { YamlFault, YamlText } from '../../encoding/yaml.ts';
import { zonedSchedule } from '../crontab/crontab-jobs.ts';
import { type Difference, type ForeignJob, type ForeignJobs, ImportError } from '../foreign-jobs.ts';

/** Settings for what manifests don't contain. */
export interface CronJobDefaults {
  /** Namespace of CronJobs that specify none. */
  readonly namespace: string;
  /** Time zone of the kube-controller-manager, which applies to CronJobs without `timeZone`. */
  readonly timezone: string;
  /** Value of `executor_config.cluster`. Null for the default cluster. */
  readonly cluster: string | null;
}

/**
 * Whether a text contains Kubernetes objects in YAML or JSON. No crontab has such a line, because its lines start with
 * a schedule, or contain an equals sign after a name.
 */
export const isManifest = (text: string): boolean =>
  /^[ \t]*(?:- )?["']?(?:apiVersion|kind)["']?\s*:/m.test(text) || /^\s*[[{][\s\S]*"apiVersion"\s*:/.test(text);

/** Expressions that only occur in templates of Helm charts. */
const helmExpression = /\{\{-?\s*(?:\.(?:Values|Release|Chart)\b|include\s|toYaml\s)/;

/** Returns the Kubernetes objects in a text, including those in lists. Throws an error if the text is invalid. */
export function readManifests(text: string): readonly JsonObject[] {
  if (helmExpression.test(text))
    throw new ImportError(
      "is a template of a Helm chart: render the chart with 'helm template', and import the result",
    );
  return objectsOf(text).flatMap(itemsOf);
}

function objectsOf(text: string): readonly unknown[] {
  if (/^\s*[[{]/.test(text)) {
    try {
      const value: unknown = JSON.parse(text);
      return Array.isArray(value) ? value : [value];
    } catch {
      // The text may still be valid YAML.
    }
  }
  try {
    const yaml = new YamlText(text);
    return yaml.documents.flatMap((document) => {
      // Kubernetes reads YAML 1.1, where `0755` is an octal number. It is common in the modes of mounted files.
      visit(document, {
        Scalar: (_, node) => {
          if (typeof node.value === 'number' && /^0[0-7]+$/.test(node.source ?? ''))
            node.value = Number.parseInt(node.source ?? '', 8);
        },
      });
      const { contents } = document;
      return (isSeq(contents) ? contents.items : [contents])
        .filter((node) => isMap(yaml.resolve(node)))
        .map((node) => yaml.read(node, 'typed'));
    });
  } catch (error) {
    if (error instanceof RangeError) throw new ImportError('is nested too deeply');
    if (error instanceof YamlFault) throw new ImportError(`line ${error.line}: ${error.message}`);
    throw error;
  }
}

/**
 * Returns the objects in a `List`, such as the output of `kubectl get`. In a `CronJobList`, as the API returns it, the
 * objects don't contain their kind. Returns other objects unchanged.
 */
function itemsOf(value: unknown): readonly JsonObject[] {
  if (!isJsonObject(value)) return [];
  const { apiVersion, items } = value;
  const [, kind = null] = /^(.*)List$/.exec(textOf(value, 'kind')) ?? [];
  if (kind === null || !Array.isArray(items)) return [value];
  return items.flatMap((item) => itemsOf(kind !== '' && isJsonObject(item) ? { apiVersion, kind, ...item } : item));
}

export const isCronJob = (object: JsonObject): boolean =>
  textOf(object, 'kind') === 'CronJob' && /^batch\//.test(textOf(object, 'apiVersion'));

/** Returns an object below other objects. Empty if it is missing. */
export function objectAt(object: JsonObject, ...path: readonly string[]): JsonObject {
  const found = path.reduce<unknown>((value, key) => (isJsonObject(value) ? value[key] : undefined), object);
  return isJsonObject(found) ? found : {};
}

/** Returns a text that identifies a CronJob in its cluster, such as `shop/backup`. */
export const cronJobId = (object: JsonObject, { namespace }: Pick<CronJobDefaults, 'namespace'>): string => {
  const metadata = objectAt(object, 'metadata');
  return `${textOf(metadata, 'namespace') || namespace}/${textOf(metadata, 'name')}`;
};

/** Value of the metadata key `imported_from`. */
export const cronJobSource = ({ cluster }: Pick<CronJobDefaults, 'cluster'>): string =>
  cluster === null ? 'kubernetes' : `kubernetes:${cluster}`;

/** Converts the CronJobs among the objects. */
export function convertCronJobs(objects: readonly JsonObject[], defaults: CronJobDefaults): ForeignJobs {
  const cronJobs = objects.filter(isCronJob);
  const jobs: ForeignJob[] = [];
  const refused: ForeignJobs['refused'][number][] = [];
  const differences: Difference[] = [];
  for (const object of cronJobs) {
    const id = cronJobId(object, defaults);
    const reason = findObstacle(object);
    if (reason !== null) {
      refused.push({ title: id, reason });
      continue;
    }
    jobs.push({
      id,
      title: id,
      name: jobNameOf(id),
      isStopped: isTrue(objectAt(object, 'spec').suspend),
      settings: settingsOf(object, id, defaults),
    });
    for (const text of differencesOf(object)) differences.push({ title: id, text });
  }
  return {
    source: cronJobSource(defaults),
    jobs,
    refused,
    differences,
    notes: notesOf(cronJobs, defaults),
  };
}

/** Names that are the same in several namespaces are common, so the namespace is part of the job's name. */
function jobNameOf(id: string): string {
  const [namespace = '', name = ''] = id.split('/');
  return namespace === 'default' || name === namespace || name.startsWith(`${namespace}-`)
    ? name
    : `${namespace}-${name}`;
}

/** Unlike YAML 1.2, Kubernetes also reads `yes` and `on` as true. */
const isTrue = (value: unknown): boolean =>
  value === true || (typeof value === 'string' && /^(?:true|yes|on)$/i.test(value));

const jobSpecOf = (object: JsonObject): JsonObject => objectAt(object, 'spec', 'jobTemplate', 'spec');

/** Returns why a CronJob can't be converted. Null if it can. */
function findObstacle(object: JsonObject): string | null {
  const spec = objectAt(object, 'spec');
  const job = jobSpecOf(object);
  const { containers } = objectAt(job, 'template', 'spec');
  if (textOf(objectAt(object, 'metadata'), 'name') === '') return 'the CronJob has no metadata.name';
  if (textOf(spec, 'schedule') === '') return 'the CronJob has no spec.schedule';
  if (!Array.isArray(containers) || containers.length === 0)
    return 'the CronJob has no containers in spec.jobTemplate.spec.template.spec';
  const fields = scheduleOf(object).schedule.split(/\s+/);
  if (!fields[0]?.startsWith('@') && fields.length !== 5)
    return `the schedule must have five fields, but is ${JSON.stringify(textOf(spec, 'schedule'))}`;
  const pods = Math.max(countOf(job.parallelism), countOf(job.completions));
  if (pods !== 1 || textOf(job, 'completionMode') === 'Indexed')
    return 'it runs several pods for each run (parallelism, completions), but a job in Carillon runs one: create a job for each part of the work';
  return null;
}

const countOf = (value: unknown): number => (typeof value === 'number' ? value : 1);

/** Returns the schedule without the time zone that some clusters still accept at its start. */
function scheduleOf(object: JsonObject): { readonly schedule: string; readonly timezone: string } {
  const spec = objectAt(object, 'spec');
  const [, prefix = '', schedule = ''] =
    /^(?:(?:CRON_)?TZ=(\S+)\s+)?(.*)$/s.exec(textOf(spec, 'schedule').trim()) ?? [];
  return { schedule, timezone: textOf(spec, 'timeZone') || prefix };
}

/** Default of `backoffLimit`. */
const defaultRetries = 6;
/** Kubernetes starts a missed run however late it is, so the window is longer than any usual outage. */
const longWindow = '720h';

function settingsOf(object: JsonObject, id: string, { timezone, cluster }: CronJobDefaults): JsonObject {
  const spec = objectAt(object, 'spec');
  const job = jobSpecOf(object);
  const timing = scheduleOf(object);
  const {
    startingDeadlineSeconds: deadline,
    successfulJobsHistoryLimit: successes,
    failedJobsHistoryLimit: failures,
  } = spec;
  const retries = typeof job.backoffLimit === 'number' ? job.backoffLimit : defaultRetries;
  const policy = textOf(spec, 'concurrencyPolicy').toLowerCase();
  const hasLimits = (successes ?? 3) !== 3 || (failures ?? 1) !== 1;
  const [namespace = ''] = id.split('/');
  return {
    schedule: timing.schedule.startsWith('@')
      ? zonedSchedule(timing.schedule)
      : `0 ${timing.schedule.split(/\s+/).join(' ')}`,
    timezone: timing.timezone || timezone,
    ...(policy === 'forbid' || policy === 'replace' ? { concurrency: policy } : {}),
    // If several runs were missed, Kubernetes only starts the latest.
    catchup: { policy: 'once', window: typeof deadline === 'number' ? `${deadline}s` : longWindow },
    ...(retries === 0 ? {} : { retries, retry: { interval: '10s', backoff: 2, max_interval: '10m' } }),
    ...(hasLimits ? { retention: { count: Math.max(1, Number(successes ?? 3) + Number(failures ?? 1)) } } : {}),
    metadata: labelsOf(object),
    executor: 'kubernetes',
    executor_config: {
      ...(cluster === null ? {} : { cluster }),
      namespace,
      ...(typeof job.activeDeadlineSeconds === 'number' ? { timeout: `${job.activeDeadlineSeconds}s` } : {}),
      template: stringify(withoutDefaults(objectAt(job, 'template')), { lineWidth: 0, aliasDuplicateObjects: false }),
    },
  };
}

const labelsOf = (object: JsonObject): JsonObject =>
  Object.fromEntries(
    Object.entries(objectAt(object, 'metadata', 'labels')).map(([key, value]) => [key, String(value)]),
  );

/** Values that Kubernetes adds to each pod template. They are left out, because they have no effect. */
const defaultValues: ReadonlyMap<string, string> = new Map([
  ['creationTimestamp', 'null'],
  ['dnsPolicy', '"ClusterFirst"'],
  ['resources', '{}'],
  ['schedulerName', '"default-scheduler"'],
  ['securityContext', '{}'],
  ['terminationMessagePath', '"/dev/termination-log"'],
  ['terminationMessagePolicy', '"File"'],
]);

/** Removes default values from a pod template, and `metadata` if it is empty. */
export function withoutDefaults(template: JsonObject): JsonObject {
  const clean = (value: JsonObject): JsonObject =>
    Object.fromEntries(Object.entries(value).filter(([key, item]) => defaultValues.get(key) !== JSON.stringify(item)));
  const spec = clean(objectAt(template, 'spec'));
  const containers = Object.fromEntries(
    ['initContainers', 'containers'].flatMap((key) => {
      const list = spec[key];
      return Array.isArray(list) ? [[key, list.map((item: unknown) => (isJsonObject(item) ? clean(item) : item))]] : [];
    }),
  );
  const metadata = clean(objectAt(template, 'metadata'));
  return { ...(Object.keys(metadata).length === 0 ? {} : { metadata }), spec: { ...spec, ...containers } };
}

/** Keys of CronJobs and Jobs that are converted, or that only repeat the default. */
const convertedKeys = {
  spec: [
    'schedule',
    'timeZone',
    'concurrencyPolicy',
    'startingDeadlineSeconds',
    'suspend',
    'jobTemplate',
    'successfulJobsHistoryLimit',
    'failedJobsHistoryLimit',
  ],
  job: ['template', 'backoffLimit', 'activeDeadlineSeconds', 'parallelism', 'completions', 'completionMode'],
} as const;

/** What jobs do differently from CronJobs with these keys. For all other keys, a general sentence is used. */
const differenceOfKey: ReadonlyMap<string, string> = new Map([
  [
    'ttlSecondsAfterFinished',
    'ttlSecondsAfterFinished is not imported, because Carillon deletes the pod when the run has ended, and stores its output',
  ],
]);

function* differencesOf(object: JsonObject): Generator<string> {
  const spec = objectAt(object, 'spec');
  const job = jobSpecOf(object);
  const missing = (keys: readonly string[], known: readonly string[]): readonly string[] =>
    keys.filter((key) => !known.includes(key));
  const annotations = Object.keys(objectAt(object, 'metadata', 'annotations')).filter(
    (key) => key !== 'kubectl.kubernetes.io/last-applied-configuration',
  );
  const keys = [
    ...missing(Object.keys(spec), convertedKeys.spec).map((key) => `spec.${key}`),
    ...missing(Object.keys(job), convertedKeys.job).map((key) => `spec.jobTemplate.spec.${key}`),
    ...Object.keys(objectAt(spec, 'jobTemplate', 'metadata'))
      .filter((key) => key !== 'creationTimestamp')
      .map((key) => `spec.jobTemplate.metadata.${key}`),
    ...(annotations.length === 0 ? [] : ['metadata.annotations']),
  ];
  for (const key of keys)
    yield differenceOfKey.get(key.replace(/^.*\./, '')) ??
      `${visible(key)} is not imported, because Carillon has no counterpart`;
  if (textOf(spec, 'concurrencyPolicy') === 'Forbid')
    yield 'if a run is skipped because the previous one is still active, Carillon does not start it later. Kubernetes does. For the same behavior, set "concurrency: queue"';
  if (typeof job.activeDeadlineSeconds === 'number' && job.backoffLimit !== 0)
    yield 'activeDeadlineSeconds becomes the timeout of each attempt, not of all attempts together';
}

/** Returns notes that concern all CronJobs. */
function notesOf(cronJobs: readonly JsonObject[], { namespace, timezone }: CronJobDefaults): readonly string[] {
  const lacks = (isMissing: (object: JsonObject) => boolean): boolean => cronJobs.some(isMissing);
  return [
    ...(lacks((object) => textOf(objectAt(object, 'metadata'), 'namespace') === '')
      ? [`Some manifests contain no namespace, so ${namespace} is used. For another one, use --namespace`]
      : []),
    ...(lacks((object) => scheduleOf(object).timezone === '')
      ? [
          `CronJobs without timeZone run in the time zone of the kube-controller-manager, which is usually UTC. They are imported in ${timezone}. For another one, use --timezone`,
        ]
      : []),
  ];
}
