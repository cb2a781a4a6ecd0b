import type { Job } from '../../../../../dist/api-types.d.ts';
import { defaultExpectCode } from '../../../../state/jobs/definition/http-config.ts';
import { endOfHours } from '../../../../state/jobs/job-fields.ts';
import { headerRows, type Row, variableRows } from '../../../../state/jobs/spelling/rows.ts';
import { attemptsPerJob, catchupCap } from '../../../api/server-limits.ts';
import { capital, locale } from '../../../format/formats.ts';
import { hoursWords } from '../../../format/hours.ts';
import {
  type Draft,
  isHeartbeat,
  isMap,
  readPairs,
  startKeys,
  textAt,
  valueAt,
  writeLines,
  writePairs,
} from './draft.ts';

/** Executors for which the form has fields. */
type KnownExecutor = 'shell' | 'http' | 'container' | 'kubernetes';

/** A setting of a job in the form. */
export interface Field {
  /** Path of the setting in the job's JSON. */
  readonly path: string;
  readonly label: string;
  readonly kind?:
    | 'text'
    | 'code'
    | 'secret'
    | 'area'
    | 'number'
    | 'duration'
    | 'choice'
    | 'choices'
    | 'lines'
    | 'flag'
    | 'pairs'
    | 'environment'
    | 'headers'
    | 'params'
    | 'time';
  readonly hint?: string;
  /** Text that an empty field displays. It describes what happens without a value. */
  readonly empty?: string;
  /** Shown below the field. Inside of it, an example would look like a value. */
  readonly example?: string;
  /** Whether the field has an effect. If not, it is only shown while it has a value. */
  readonly applies?: (draft: Draft) => boolean;
  /** Whether the field is left out even if it has a value, because it can't show this value. */
  readonly isHidden?: (draft: Draft) => boolean;
  readonly options?: readonly (readonly [value: string, label: string])[];
  readonly width?: 'half' | 'wide' | 'full';
  /** The executors for which this field is shown. If undefined, the field is shown for all jobs. */
  readonly executor?: KnownExecutor | readonly KnownExecutor[];
  /** Returns the text that represents a value in the summary of the section. Default: the label and the value. */
  readonly words?: (value: string) => string;
}

export interface Section {
  readonly title: string;
  readonly fields: readonly Field[];
  /** Text that is displayed if none of the fields has a value. */
  readonly none: string;
  /** Replaces `none` for a heartbeat. */
  readonly noneIfWatched?: string;
  /** The question of the form that these fields answer. Without it, they are under "More settings". So are those of `when` if the job has a schedule. */
  readonly question?: 'what' | 'variables' | 'when' | 'overlap' | 'who';
  /** Whether the section ends with the processors, which have their own component. */
  readonly hasProcessors?: true;
  /** The executors for which this section is shown. If undefined, the section is shown for all jobs. */
  readonly executor?: KnownExecutor | readonly KnownExecutor[];
}

export const whereParentRan = 'Where its parent ran';

export const latestOnlyField: Field = {
  path: 'latest_only',
  label: 'Does a later run make earlier ones unnecessary?',
  kind: 'choice',
  width: 'wide',
  options: [
    ['', 'Not decided'],
    ['true', 'Yes, as for a sync or a deployment'],
    ['false', 'No, as for a payment or a daily report'],
  ],
};

export const bodyField: Field = {
  path: 'executor_config.body',
  label: 'Body',
  kind: 'area',
  width: 'full',
  hint: 'JSON that you enter here is sent as application/json, unless a header sets another type',
  words: () => 'with a body',
};

export const windowField: Field = {
  path: 'catchup.window',
  label: 'Catch-up window',
  kind: 'duration',
  empty: 'default',
};

export const hoursField: Field = {
  path: 'hours',
  label: 'Allowed hours, one per line',
  kind: 'area',
  width: 'full',
  empty: 'any time',
  example: '22:00-05:00, or MON-FRI 08:00-18:00, or except SUN 02:00-04:00',
  words: hoursWords,
};

export const poolField: Field = { path: 'pool', label: 'Pool', empty: 'none' };
export const priorityField: Field = {
  path: 'priority',
  label: 'Priority',
  kind: 'choice',
  options: [
    ['', 'Normal'],
    ['high', 'High: starts first if nodes or pools are full'],
    ['low', 'Low: starts last if nodes or pools are full'],
  ],
  words: (priority) => `${priority} priority`,
};
export const recipientsField: Field = {
  path: 'notify.to',
  label: 'Recipients, one per line',
  kind: 'lines',
  width: 'full',
  empty: "the owner's email, or the default recipients",
  example: 'ops@example.com',
};
export const exceptField: Field = { path: 'calendars.except', label: 'Skip days in', kind: 'lines', width: 'half' };
export const ownerField: Field = {
  path: 'owner',
  label: 'Owner',
  empty: 'A person or a team',
  words: (name) => name,
};

const urlFields: readonly Field[] = [
  {
    path: 'executor_config.method',
    label: 'Method',
    kind: 'choice',
    options: ['', 'GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD'].map(
      (method) => [method, method || 'Select'] as const,
    ),
  },
  { path: 'executor_config.url', label: 'URL', kind: 'code', width: 'wide', example: 'https://example.com/refresh' },
];

export const commandField: Field = { path: 'executor_config.command', label: 'Command', kind: 'area', width: 'full' };

export const shellField: Field = {
  path: 'executor_config.shell',
  label: 'Shell',
  kind: 'choice',
  width: 'half',
  options: [
    ['', 'Automatic'],
    ['true', 'sh'],
    ['bash', 'bash'],
    ['bash -eo pipefail', 'bash, stops at the first failing command'],
    ['false', 'None: run the program directly'],
  ],
  hint: 'Automatic: the #! line, or bash -eo pipefail if needed',
  words: (shell) => ({ true: 'with sh', false: 'no shell' })[shell] ?? `with ${shell}`,
};

const exitCodes: readonly Field[] = [
  { path: 'executor_config.success_codes', label: 'Successful exit codes', width: 'half', empty: '0' },
  { path: 'executor_config.no_retry_codes', label: 'Exit codes without a retry', width: 'half', empty: 'none' },
  {
    path: 'executor_config.nothing_to_do_codes',
    label: 'Exit codes for "nothing to do"',
    width: 'half',
    empty: 'none',
  },
];

const countWords = (count: string, one: string): string => `${count} ${one}${count === '1' ? '' : 's'}`;

const imageFields: readonly Field[] = [
  { path: 'executor_config.image', label: 'Image', kind: 'code', width: 'full', example: 'alpine:3' },
  commandField,
];

/** The most important fields of each executor. */
const executorFields: ReadonlyMap<string, readonly Field[]> = new Map<KnownExecutor, readonly Field[]>([
  ['shell', [commandField]],
  ['http', urlFields],
  ['container', imageFields],
  ['kubernetes', imageFields],
]);

/** Imported CronJobs have a pod template, which contains the image and the command. */
const templateField: Field = {
  path: 'executor_config.template',
  label: 'Pod template',
  kind: 'area',
  width: 'full',
  hint: 'To set only an image and a command, delete the template',
};

const heartbeatFields: readonly Field[] = [
  {
    path: 'heartbeat.grace',
    label: 'Grace time',
    kind: 'duration',
    width: 'half',
    empty: '10m',
    hint: 'How early or late the first ping may be',
  },
  {
    path: 'heartbeat.timeout',
    label: 'Timeout',
    kind: 'duration',
    width: 'half',
    empty: '12h',
    hint: 'From a start ping to the last one',
  },
  {
    path: 'heartbeat.success_codes',
    label: 'Successful exit codes',
    kind: 'lines',
    width: 'half',
    empty: '0',
    hint: 'One in each line',
  },
  {
    path: 'heartbeat.post_only',
    label: 'Only accept POST',
    kind: 'flag',
    width: 'full',
    hint: '(so that link previews send no ping)',
  },
];

/** Returns the most important fields of a job. Undefined if the form has no fields for its executor. */
export function mainFieldsOf(draft: Draft): readonly Field[] | undefined {
  if (isHeartbeat(draft)) return heartbeatFields;
  const executor = textAt(draft, 'executor');
  return executor === 'kubernetes' && textAt(draft, templateField.path) !== ''
    ? [templateField]
    : executorFields.get(executor);
}

/** Executors that run programs. */
const programs = ['shell', 'container', 'kubernetes'] as const;

export const environmentField: Field = {
  path: 'executor_config.env',
  label: 'Variables',
  kind: 'environment',
  width: 'full',
};

export const secretsField: Field = {
  path: 'env_secrets',
  label: 'Variables from secrets',
  kind: 'pairs',
  width: 'full',
  example: 'PGPASSWORD=prod-db',
  executor: ['shell', 'kubernetes'],
  words: (names) => countWords(String(Object.keys(readPairs(names)).length), 'secret'),
};

const folderField = (empty: string): Field => ({
  path: 'executor_config.cwd',
  label: 'Working directory',
  kind: 'code',
  empty,
  words: (folder) => `in ${folder}`,
});

const userField = (path: string, empty: string): Field => ({
  path,
  label: 'Run as',
  kind: 'code',
  width: 'half',
  empty,
  words: (name) => `as ${name}`,
});

const ofImage = "the image's default";

export const overlapField: Field = {
  path: 'concurrency',
  label: 'If the previous run is active',
  kind: 'choice',
  options: [
    ['', 'Run in parallel'],
    ['forbid', 'Skip the new run'],
    ['replace', 'Stop the previous run'],
    ['queue', 'Queue the new run'],
  ],
  words: (rule) =>
    ({ forbid: 'no overlapping runs', replace: 'new runs stop the previous one', queue: 'new runs wait' })[rule] ??
    rule,
};

export const queueLimitField: Field = {
  path: 'queue_limit',
  label: 'Queue limit',
  kind: 'number',
  empty: '1',
  applies: ({ concurrency }) => concurrency === 'queue',
};

export const eventsField: Field = {
  path: 'notify.on',
  label: 'Alert when',
  kind: 'choices',
  width: 'full',
  options: [
    ['failure', 'work is not done, and when the job works again'],
    ['recovery', 'the job succeeds again'],
    ['not_run', 'a run is missed, or no node is available'],
    ['missed', 'a run is missed or skipped for any reason'],
    ['late', 'a run starts more than 10 s late'],
    ['stopped', 'a run is stopped or replaced'],
  ],
};

export const descriptionField: Field = {
  path: 'metadata.description',
  label: 'Description',
  width: 'wide',
  empty: 'Optional',
};

export const metadataField: Field = {
  path: 'metadata',
  label: 'Metadata',
  kind: 'pairs',
  width: 'full',
  example: 'runbook=https://…, ticket=42',
};

const hasTrigger = ({ trigger }: Draft): boolean => isMap(trigger);

/** The settings of a job, except for its main fields, its schedule and its nodes. The most common ones come first. */
const sections: readonly Section[] = [
  {
    title: 'Call',
    none: 'Any status is a success',
    question: 'what',
    executor: 'http',
    fields: [
      { path: 'executor_config.headers', label: 'Headers', kind: 'headers', width: 'full' },
      bodyField,
      {
        path: 'executor_config.expectCode',
        label: 'Expected status codes',
        width: 'half',
        empty: defaultExpectCode,
        example: '2xx or 200,404',
      },
    ],
  },
  {
    title: 'Timeout, retries',
    none: 'No retries',
    question: 'what',
    fields: [
      { ...folderField("the node's directory"), executor: 'shell' },
      {
        path: 'executor_config.timeout',
        label: 'Timeout',
        kind: 'duration',
        empty: 'none',
        example: '30 min',
        executor: programs,
      },
      {
        path: 'executor_config.timeout',
        label: 'Timeout in seconds',
        kind: 'duration',
        empty: '30',
        hint: 'The call then fails, but the application may still be working',
        executor: 'http',
      },
      {
        path: 'retries',
        label: 'Retries',
        kind: 'number',
        empty: '0',
        words: (count) => (count === '1' ? '1 retry' : `${count} retries`),
      },
    ],
  },
  {
    title: 'Variables and secrets',
    none: 'No variables or secrets',
    question: 'variables',
    executor: programs,
    fields: [environmentField, secretsField],
  },
  {
    title: 'Parameters',
    none: 'None',
    fields: [{ path: 'params', label: 'Parameters that can be set for each run', kind: 'params', width: 'full' }],
  },
  {
    title: 'Failures',
    none: 'Retry intervals, failed nodes, pausing',
    fields: [
      {
        path: 'retry.interval',
        label: 'Retry interval',
        kind: 'duration',
        empty: 'a moment',
        hint: '10s if a backoff or maximum is set',
        words: (interval) => `${interval} apart`,
      },
      { path: 'retry.backoff', label: 'Backoff factor', kind: 'number', empty: '1' },
      { path: 'retry.max_interval', label: 'Maximum interval', kind: 'duration', empty: '1h' },
      {
        path: 'on_lost',
        label: 'If the node fails',
        kind: 'choice',
        options: [
          ['', 'Record the run as lost'],
          ['rerun', 'Rerun the job'],
        ],
        words: () => 'rerun if the node fails',
      },
      {
        path: 'pause_after_failures',
        label: 'Pause after failures in a row',
        kind: 'number',
        empty: 'never',
        words: (count) => `pause after ${count} failures`,
      },
      { path: 'retry.elsewhere', label: 'Retry on another node', kind: 'flag', width: 'full' },
      latestOnlyField,
    ],
  },
  {
    title: 'Deadlines',
    none: 'None',
    fields: [
      {
        path: 'notify.slow_after',
        label: 'A run takes longer than',
        kind: 'duration',
        width: 'half',
        empty: 'no limit',
        example: '20 min',
      },
      {
        path: 'notify.overdue_after',
        label: 'No success for',
        kind: 'duration',
        width: 'half',
        empty: 'no limit',
        example: '26 h',
      },
      { path: 'notify.done_by', label: 'Must be done by', width: 'half', empty: 'no deadline', example: '07:00' },
      {
        path: 'notify.memory_over',
        label: 'Memory usage over',
        width: 'half',
        empty: 'no limit',
        example: '2GB',
        executor: 'shell',
      },
    ],
  },
  {
    title: 'Process',
    none: 'Exit code 0 is a success',
    executor: 'shell',
    fields: [
      {
        path: 'executor_config.env_file',
        label: 'Environment file',
        kind: 'code',
        width: 'half',
        example: '/srv/shop/.env',
      },
      shellField,
      userField('executor_config.su', "the node's user"),
      ...exitCodes,
    ],
  },
  {
    title: 'Container',
    none: 'Defined by the image',
    executor: 'container',
    fields: [
      { path: 'executor_config.mounts', label: 'Mounts', kind: 'code', width: 'wide', example: '/srv/data:/data:ro' },
      { path: 'executor_config.network', label: 'Network', kind: 'code', empty: "the engine's default" },
      shellField,
      folderField(ofImage),
      userField('executor_config.user', ofImage),
      { path: 'executor_config.entrypoint', label: 'Entrypoint', kind: 'code', width: 'half', empty: ofImage },
      {
        path: 'executor_config.pull',
        label: 'Pull',
        kind: 'choice',
        options: [
          ['', 'If it is missing'],
          ['always', 'Before each run'],
          ['never', 'Never'],
        ],
      },
      { path: 'executor_config.registry_user', label: 'Registry user', empty: 'none' },
      {
        path: 'executor_config.registry_password',
        label: 'Registry password',
        example: `\${secret.NAME}`,
        words: () => 'with a password',
      },
      ...exitCodes,
    ],
  },
  {
    title: 'Container',
    none: 'Default cluster and namespace',
    executor: 'kubernetes',
    fields: [
      {
        path: 'executor_config.namespace',
        label: 'Namespace',
        kind: 'code',
        width: 'half',
        empty: "the agent's default",
      },
      { path: 'executor_config.cluster', label: 'Cluster', kind: 'code', width: 'half', empty: "the agent's default" },
      ...exitCodes,
    ],
  },
  {
    title: 'Request',
    none: 'Redirects, signing, proxy, certificates',
    executor: 'http',
    fields: [
      {
        path: 'executor_config.redirects',
        label: 'Redirects',
        kind: 'choice',
        width: 'half',
        options: [
          ['', 'Follow if the request stays the same'],
          ['follow', 'Follow all, even to a login page'],
          ['off', "Don't follow"],
        ],
      },
      {
        path: 'executor_config.sign',
        label: 'Sign with the secret',
        kind: 'secret',
        width: 'half',
        empty: 'not signed',
        hint: 'Lets the application verify the call',
      },
      {
        path: 'executor_config.result_within',
        label: 'After 202, wait for the result',
        kind: 'duration',
        width: 'half',
        empty: "don't wait",
        example: '2 h',
        applies: (draft) => textAt(draft, 'executor_config.sign') !== '',
      },
      {
        path: 'executor_config.expectBody',
        label: 'Expected body',
        kind: 'code',
        width: 'full',
        empty: 'any',
        hint: 'A regular expression that the response must match',
      },
      {
        path: 'executor_config.proxy',
        label: 'Proxy',
        kind: 'code',
        width: 'full',
        example: 'http://proxy.example.com:3128',
        words: () => 'through a proxy',
      },
      { path: 'executor_config.tlsRootCAsFile', label: 'CA certificates', kind: 'code', hint: 'Path to a file' },
      { path: 'executor_config.tlsCertificateFile', label: 'Client certificate', kind: 'code', hint: 'Path to a file' },
      { path: 'executor_config.tlsCertificateKeyFile', label: 'Client key', kind: 'code', hint: 'Path to a file' },
      { path: 'executor_config.tlsNoVerifyPeer', label: 'Accept any certificate', kind: 'flag', width: 'full' },
    ],
  },
  {
    title: 'Webhook',
    none: 'No webhook starts the job',
    question: 'when',
    fields: [
      {
        path: 'trigger.from',
        label: 'Sender',
        kind: 'choice',
        width: 'half',
        options: [
          ['', 'No webhook'],
          ['url', 'Anyone who knows the URL'],
          ['github', 'GitHub'],
          ['gitlab', 'GitLab'],
          ['stripe', 'Stripe'],
          ['standard', 'Standard Webhooks'],
          ['token', 'Anyone with a bearer token'],
        ],
        hint: "The job's page shows the URL",
        words: (sender) => `from ${sender}`,
      },
      {
        path: 'trigger.secret',
        label: "Sender's secret",
        kind: 'secret',
        width: 'half',
        hint: 'The name of a secret, not its value',
        applies: (draft) => !['', 'url'].includes(textAt(draft, 'trigger.from')),
      },
      {
        path: 'trigger.when',
        label: 'Only if',
        kind: 'pairs',
        width: 'full',
        empty: 'every delivery',
        example: 'ref=refs/tags/*, action=["opened", "closed"]',
        applies: hasTrigger,
      },
      {
        path: 'trigger.params',
        label: 'Parameters from the delivery',
        kind: 'pairs',
        width: 'full',
        example: 'commit=after, author=pusher.name',
        hint: 'A missing value still starts the job, unless its parameter is required',
        applies: hasTrigger,
      },
    ],
  },
  { title: 'Overlap', none: 'Runs may overlap', question: 'overlap', fields: [overlapField, queueLimitField] },
  {
    title: 'Limits',
    none: 'None',
    fields: [
      { path: 'max_executions', label: 'Concurrency limit', kind: 'number', empty: 'no limit' },
      poolField,
      priorityField,
      { path: 'executor_config.mem_limit', label: 'Memory limit', empty: 'none', example: '512mb', executor: programs },
      {
        path: 'executor_config.cpus',
        label: 'CPU limit',
        empty: 'none',
        example: '0.5',
        executor: ['container', 'kubernetes'],
      },
      {
        path: 'placement',
        label: 'Node selection',
        kind: 'choice',
        options: [
          ['', 'Random'],
          ['least_loaded', 'Least loaded'],
          ['round_robin', 'Round robin'],
          ['sticky', 'Same node while it is up'],
          ['parent', whereParentRan],
        ],
      },
      {
        path: 'rollout.at_once',
        label: 'Maximum concurrent nodes',
        kind: 'number',
        empty: 'all',
        words: (count) => `${countWords(count, 'node')} at a time`,
      },
      {
        path: 'rollout.stop_after',
        label: 'Stop after this many failed nodes',
        kind: 'number',
        empty: 'never',
        words: (count) => `stop after ${countWords(count, 'failed node')}`,
      },
    ],
  },
  {
    title: 'Hours',
    none: 'Runs may start at any time',
    fields: [
      hoursField,
      {
        path: 'run_timeout',
        label: 'When the hours end',
        kind: 'choice',
        width: 'half',
        options: [
          ['', 'Let running attempts finish'],
          [endOfHours, 'Stop running attempts'],
        ],
        applies: (draft) => textAt(draft, 'hours') !== '',
        isHidden: (draft) => !['', endOfHours].includes(textAt(draft, 'run_timeout')),
      },
    ],
  },
  {
    title: 'Dates and outages',
    none: 'No end date; late runs start within the default window',
    noneIfWatched: 'No end date',
    fields: [
      {
        path: 'catchup.policy',
        label: 'Runs missed during an outage',
        kind: 'choice',
        options: [
          ['', 'Run all'],
          ['once', 'Run the latest'],
          ['skip', 'Skip'],
        ],
      },
      windowField,
      { path: 'catchup.cap', label: 'Catch-up limit', kind: 'number', empty: `${catchupCap}` },
      { path: 'starts_at', label: 'First run after', kind: 'time', width: 'half' },
      { path: 'expires_at', label: 'Last run before', kind: 'time', width: 'half' },
      { path: 'calendars.only', label: 'Run only on days in', kind: 'lines', width: 'half', empty: 'any day' },
      {
        path: 'clock_change',
        label: 'If daylight saving time skips or repeats the time',
        kind: 'choice',
        width: 'half',
        options: [
          ['', 'Default of the cluster'],
          ['once', 'Run once, as cron does'],
          ['wall_clock', 'Skip the run, or run twice'],
        ],
      },
      { path: 'ephemeral', label: 'Delete the job after its first success', kind: 'flag', width: 'full' },
      { path: 'disabled', label: 'Disabled', kind: 'flag', width: 'full' },
    ],
  },
  {
    title: 'History and labels',
    none: `The last ${attemptsPerJob} runs are stored`,
    fields: [
      {
        path: 'retention.count',
        label: 'Stored runs',
        kind: 'number',
        empty: `${attemptsPerJob}, unless an age is set`,
      },
      { path: 'retention.age', label: 'Stored for', kind: 'duration', empty: 'no limit', example: '30 days' },
      { path: 'owner_email', label: "Owner's email", words: (address) => address },
      { path: 'displayname', label: 'Display name', empty: "the job's name" },
      metadataField,
    ],
    hasProcessors: true,
  },
  {
    title: 'Owner, alerts',
    none: 'Nobody',
    question: 'who',
    fields: [ownerField, recipientsField, eventsField],
  },
];

export const isShown = ({ path, applies }: Field, draft: Draft): boolean =>
  applies === undefined || applies(draft) || valueAt(draft, path) !== undefined;

/** Returns the sections for jobs that do the same kind of work as this one. */
export function sectionsFor(draft: Draft): readonly Section[] {
  const executor = textAt(draft, 'executor');
  const isFor = (one: Section | Field): boolean =>
    one.executor === undefined || [one.executor].flat().some((name) => name === executor);
  const isOffered = (field: Field): boolean => isFor(field) && field.isHidden?.(draft) !== true;
  const own = sections.filter(isFor).map((section) => ({ ...section, fields: section.fields.filter(isOffered) }));
  if (!isHeartbeat(draft)) return own;
  return own
    .map(({ hasProcessors: _, fields, ...section }) => ({
      ...section,
      none: section.noneIfWatched ?? section.none,
      fields: fields.filter(({ path }) => !startKeys.includes(path.replace(/\..*/, ''))),
    }))
    .filter(({ fields }) => fields.length > 0);
}

/** All fields that have a label. */
export const labelledFields: readonly Field[] = [
  ...sections.flatMap(({ fields }) => fields),
  ...heartbeatFields,
  ...urlFields,
  ...imageFields,
];

/** Summarises the values in a section, for example "3 retries, 10m apart". Empty if no field has a value. */
export function valuesIn({ fields }: Section, draft: Draft): string {
  const parts = fields.map((field) => ({ field, text: valueWords(field, draft) })).filter(({ text }) => text !== '');
  const text = parts.map((part) => part.text).join(', ');
  const [first] = parts;
  // The summary begins with a capital letter, unless it begins with a text that the user has typed, such as a
  // parameter's name.
  const isTyped =
    first === undefined || typedKinds.has(first.field.kind) || first.text === textAt(draft, first.field.path);
  return isTyped ? text : capital(text);
}

const typedKinds: ReadonlySet<Field['kind']> = new Set(['params', 'pairs', 'lines']);

function valueWords(field: Field, draft: Draft): string {
  const { path, label, kind = 'text', options = [], words } = field;
  if (!hasValue(field, draft)) return '';
  const value = valueAt(draft, path);
  const text = isMap(value) ? writePairs(value) : textAt(draft, path);
  if (words !== undefined) return words(text);
  const optionOf = (name: string): string => options.find(([option]) => option === name)?.[1] ?? name;
  switch (kind) {
    case 'flag':
      return label.toLowerCase();
    case 'pairs':
      return text;
    case 'params':
      return paramsIn(value)
        .map(({ name }) => name)
        .join(', ');
    case 'lines':
      return writeLines(value).replaceAll('\n', ', ');
    case 'choices':
      return Array.isArray(value) ? value.map((one) => optionOf(String(one))).join(', ') : '';
    case 'choice':
      return optionOf(text).toLowerCase();
    case 'environment':
    case 'headers':
      return countWords(String(rowsIn(kind, draft)?.length ?? 1), kind === 'headers' ? 'header' : 'variable');
    case 'time':
      return `${label.toLowerCase()} ${new Date(text).toLocaleDateString(locale)}`;
    default:
      return `${label.toLowerCase()} ${text}`;
  }
}

export type Param = Partial<NonNullable<Job['params']>[number]>;

/** Returns the parameters of a job. Values of the wrong type, which JSON may contain, are left out. */
export const paramsIn = (value: unknown): readonly Param[] =>
  Array.isArray(value) ? (value.filter(isMap) as readonly Param[]) : [];

/** Returns the variables or the headers of a job as rows. Null if their text has another format. */
export function rowsIn(kind: 'environment' | 'headers', { executor_config: given }: Draft): readonly Row[] | null {
  const settings = isMap(given) ? given : {};
  return kind === 'environment' ? variableRows(settings) : headerRows(settings);
}

/** Returns the paths at which the value of a field is stored. */
export const storedPathsOf = ({ path, kind }: Field): readonly string[] =>
  kind === 'environment' ? [path, `${path}_json`] : [path];

export const hasValue = (field: Field, draft: Draft): boolean =>
  storedPathsOf(field).some((path) => valueAt(draft, path) !== undefined);
