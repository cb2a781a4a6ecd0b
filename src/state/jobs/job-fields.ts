import type { StringMap } from '../../common/string-map.ts';
import type { Instant } from '../../common/units.ts';
import { clockChangeRules } from '../../schedule/zone-table.ts';
import { release014Level } from '../machine/command-levels.ts';
import { notifiedEvents } from '../notifications/notify-policy.ts';
import { runLimits } from '../runs/limits.ts';
import { defaultWindow, scheduleLimits } from '../schedules/limits.ts';
import { jobLimits } from './limits.ts';
import {
  afterRules,
  awaitedEnds,
  type JobDefinition,
  type JobRecord,
  type JobSettings,
  type Progress,
  placementRules,
  priorities,
  type ServerSettings,
  type SubmittedJob,
  serverSettings,
  triggerSenders,
} from './records.ts';

export const limits = {
  /** Maximum number of parameters that a job can declare. */
  paramsPerJob: 50,
  /** Smallest `retention.age` of a job. Clients that wait for a run have to see its result before it is deleted. */
  minRetentionAgeMs: 1_000,
  /** Largest `pause_after_failures` of a job. */
  maxFailuresInRow: 1_000,
  /** Largest `queue_limit` of a job. */
  maxQueueLimit: 1_000,
  /** Largest `max_executions` of a job, the same as `attemptsPerWorker`. */
  maxExecutionsCeiling: 16_384,
  /** Largest `retry.backoff` of a job, and its longest pause between attempts: 30 days. */
  maxRetryBackoff: 100,
  maxRetryPauseMs: 2_592_000_000,
  /** Longest `heartbeat.grace` and `heartbeat.timeout`: 30 days. */
  maxHeartbeatWaitMs: 2_592_000_000,
} as const;

/**
 * The type of a job field. It determines how the field is decoded, stored, validated and documented. `go` is the type's
 * name in Dkron's error messages.
 */
export type FieldType =
  | Text
  | Flag
  | Integer
  | Time
  | TextMap
  | TextMaps
  | Texts
  | Choice
  | Duration
  | Parts
  | PartsList;

interface Text {
  readonly kind: 'text';
  /** Allowed values in addition to the empty string. Undefined if any value is allowed. */
  readonly of?: readonly string[];
  /** Set if files may have a list instead, whose items are joined with this text. */
  readonly separator?: string;
}

interface Flag {
  readonly kind: 'flag';
}

interface Integer {
  readonly kind: 'integer';
  readonly go: 'int' | 'uint';
  /**
   * Largest allowed value. If it is set, the smallest allowed value is 1. If it is undefined, all values that Dkron
   * accepts are allowed.
   */
  readonly most?: number;
}

interface Time {
  readonly kind: 'time';
  readonly isNullable: boolean;
}

interface TextMap {
  readonly kind: 'textMap';
  readonly go: string;
  /** Whether a value may be a list. It is stored as JSON. */
  readonly hasLists?: true;
}

/** A map of string maps. */
interface TextMaps {
  readonly kind: 'textMaps';
}

interface Texts {
  readonly kind: 'texts';
  /** Allowed values. They are stored without duplicates and in this order. Undefined if any value is allowed. */
  readonly of?: readonly string[];
}

interface Choice {
  readonly kind: 'choice';
  readonly of: readonly string[];
}

/** A duration in Go's format, such as `1h30m`. */
interface Duration {
  readonly kind: 'duration';
  readonly leastMs: number;
  /** The longest allowed duration in ms. Undefined if only Go's own limit applies. */
  readonly mostMs?: number;
  /** A word that is accepted instead of a duration. */
  readonly word?: string;
}

/** Returns the minimum duration as text, such as `500ms` or `1s`. */
export const leastOf = ({ leastMs }: Duration): string =>
  leastMs % 1000 === 0 ? `${leastMs / 1000}s` : `${leastMs}ms`;

/** An object with its own fields. */
interface Parts {
  readonly kind: 'parts';
  readonly parts: Readonly<Record<string, Part>>;
}

/** A list of objects with the same fields. */
interface PartsList {
  readonly kind: 'partsList';
  readonly parts: Readonly<Record<string, Part>>;
  readonly most: number;
}

export interface Part<Type extends FieldType = FieldType> {
  readonly type: Type;
  /** The value if the field is not set. Flags that are false are not stored. */
  readonly default: string | number | false | null | readonly string[];
  /** Another default, which applies if the object has this key. */
  readonly beside?: { readonly key: string; readonly default: number };
  /**
   * Whether this part was added after the first release. Such parts are not stored while they are null, so that
   * existing records stay the same.
   */
  readonly isLater?: true;
  /** Describes the default in the documentation, if `default` itself isn't clear enough. */
  readonly unset?: string;
  readonly about: string;
}

interface Field<Type extends FieldType = FieldType> {
  readonly type: Type;
  /**
   * Describes the default in the documentation. Only set for fields that Dkron doesn't have. By default, these fields
   * are null and omitted from responses.
   */
  readonly unset?: string;
  /** Describes the default in the documentation. Only needed if the default isn't the type's empty value. */
  readonly default?: string;
  /** Whether the server computes the field. If clients send a value, it is merged with the stored one, as in Dkron. */
  readonly isComputed?: true;
  /** Whether the server writes the field into the definition, whatever clients send. */
  readonly isRecorded?: true;
  /** The command level of the release that has added the field. Older servers would drop it, and their state would differ. */
  readonly level?: number;
  /** Describes the field in the documentation, as a phrase. */
  readonly about: string;
}

/**
 * Maps a property's TypeScript type to the field types that can represent it, so that the compiler rejects wrong ones.
 */
type TypeOf<Value> = [Value] extends [boolean]
  ? Flag
  : [Value] extends [Instant]
    ? Time
    : [Value] extends [number]
      ? Integer
      : [Value] extends [string]
        ? Text | Choice | Duration
        : [Value] extends [readonly string[]]
          ? Texts
          : [Value] extends [StringMap]
            ? TextMap
            : [Value] extends [Readonly<Record<string, StringMap>>]
              ? TextMaps
              : [Value] extends [readonly (infer Item)[]]
                ? Omit<PartsList, 'parts'> & Pick<PartsOf<Item>, 'parts'>
                : PartsOf<Value>;

interface PartsOf<Value> extends Parts {
  readonly parts: { readonly [Key in keyof Value & string]-?: Part<TypeOf<NonNullable<Value[Key]>>> };
}

export const hoursSeparator = '; ';

/** The value of `run_timeout` that stops attempts when the job's hours end. */
export const endOfHours = 'end_of_hours';

export const text: Text = { kind: 'text' };
export const flag: Flag = { kind: 'flag' };
export const time: Time = { kind: 'time', isNullable: false };
const timeOrNull: Time = { kind: 'time', isNullable: true };
export const int: Integer = { kind: 'integer', go: 'int' };
export const texts: Texts = { kind: 'texts' };
const upTo = (most: number): Integer => ({ kind: 'integer', go: 'int', most });
export const textMap = (go: string): TextMap => ({ kind: 'textMap', go });
export const oneOf = (of: readonly string[]): Choice => ({ kind: 'choice', of });
const someOf = (of: readonly string[]): Texts => ({ kind: 'texts', of });
export const duration = (leastMs: number, mostMs?: number): Duration =>
  mostMs === undefined ? { kind: 'duration', leastMs } : { kind: 'duration', leastMs, mostMs };

/** Converts a property name to its JSON key: `ownerEmail` becomes `owner_email`. */
export const keyOf = (property: string): string => property.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

type Fields = { readonly [Key in keyof SubmittedJob]-?: Field<TypeOf<NonNullable<SubmittedJob[Key]>>> };

const map = textMap('map[string]string');

/**
 * All fields of a job. This table determines how they are parsed, stored, compared, validated and documented. The order
 * is the same in API responses and stored records, so new fields must be added at the end, and existing ones can't be
 * moved or removed.
 */
export const jobFields: Fields = {
  id: { type: text, isComputed: true, about: 'same as `name`' },
  name: {
    type: text,
    default: 'required',
    about: `lower-case letters, digits, \`_\` and \`-\`; at most ${jobLimits.jobNameBytes} bytes`,
  },
  displayname: { type: text, about: 'name for display' },
  timezone: {
    type: text,
    about: "IANA time zone of a cron schedule; if empty, the cluster's default time zone applies",
  },
  schedule: {
    type: text,
    default: 'required, unless other jobs or webhooks start the job',
    about: 'when the job runs',
  },
  owner: { type: text, about: 'person or team that is responsible for the job' },
  ownerEmail: { type: text, about: "the owner's email address" },
  successCount: { type: int, isComputed: true, about: 'number of successful runs' },
  errorCount: { type: int, isComputed: true, about: 'number of failed runs' },
  lastSuccess: { type: timeOrNull, isComputed: true, about: 'when the last successful run ended' },
  lastError: { type: timeOrNull, isComputed: true, about: 'when the last failed run ended' },
  disabled: {
    type: flag,
    about: "the job doesn't run when it is due; it can only be run manually if it runs after other jobs",
  },
  tags: {
    type: map,
    about:
      'tags of the nodes that may run the job: `"key": "value"`, `"a or b"` or `"except a or b"`; `"value:count"` limits the number of nodes',
  },
  metadata: { type: map, about: 'custom data, to find jobs with `GET /v1/jobs?metadata[key]=value`' },
  retries: {
    type: { kind: 'integer', go: 'uint' },
    about: 'how often a failed attempt is retried; truncated to 32 bits',
  },
  dependentJobs: { type: texts, isComputed: true, about: 'jobs that run after this one' },
  parentJob: {
    type: text,
    about: 'name of another job: instead of on a schedule, this job runs each time the other job has succeeded',
  },
  processors: { type: { kind: 'textMaps' }, about: 'processors that receive the output, each with its settings' },
  concurrency: {
    type: { kind: 'text', of: ['allow', 'forbid', 'replace', 'queue'] },
    default: '`allow`',
    about: 'what happens if the job is due while it is still running',
  },
  executor: { type: text, about: '`shell`, `http`, another built-in executor, or a plugin' },
  executorConfig: { type: textMap('plugin.ExecutorPluginConfig'), about: 'settings of the executor' },
  status: {
    type: text,
    isComputed: true,
    about: 'result of the last run: `success`, `failed` or `partially_failed`; empty if there was none',
  },
  next: { type: time, isComputed: true, about: 'next planned run; `0001-01-01T00:00:00Z` if there is none' },
  ephemeral: { type: flag, about: 'the job is deleted after its first success' },
  startsAt: {
    type: timeOrNull,
    about: 'the job is not due before this time; RFC 3339, or `2006-01-02T15:04`, which is in UTC in the long spelling',
  },
  expiresAt: { type: timeOrNull, about: 'the job is not due after this time' },
  catchup: {
    type: {
      kind: 'parts',
      parts: {
        policy: {
          type: oneOf(['skip', 'once', 'all']),
          default: 'all',
          about:
            'which missed runs are started late; `all`: the latest ones, up to `cap`; `once`: only the latest one; `skip`: none',
        },
        window: {
          type: { ...duration(0), word: defaultWindow },
          default: defaultWindow,
          about:
            'how long after its due time a missed run may still be started, such as `90s` or `1h30m`. `default` is the window of the cluster: usually half the time until the next run, between a minute and an hour',
        },
        cap: {
          type: upTo(scheduleLimits.maxCatchupCap),
          default: scheduleLimits.catchupCap,
          about: 'maximum number of missed runs that are started late',
        },
      },
    },
    unset: '',
    about: 'which runs are started late if they were missed, for example during an outage',
  },
  onLost: {
    type: oneOf(['record', 'rerun']),
    unset: '`record`',
    about:
      'what happens if the node of an attempt fails; `record`: the attempt is recorded as lost; `rerun`: it is also repeated',
  },
  queueLimit: {
    type: upTo(limits.maxQueueLimit),
    unset: '1',
    about: 'number of runs that may wait if `concurrency` is `queue`',
  },
  maxExecutions: {
    type: upTo(limits.maxExecutionsCeiling),
    unset: 'any number',
    about: 'maximum number of concurrent attempts of this job',
  },
  retry: {
    type: {
      kind: 'parts',
      parts: {
        interval: {
          type: duration(1, limits.maxRetryPauseMs),
          default: '10s',
          about: 'delay before the first retry',
        },
        backoff: {
          type: upTo(limits.maxRetryBackoff),
          default: 1,
          about: 'factor by which the delay increases after each retry',
        },
        maxInterval: { type: duration(1, limits.maxRetryPauseMs), default: '1h', about: 'longest delay' },
        elsewhere: {
          type: flag,
          default: false,
          about: 'retries on a different node, if possible on one that has not tried this run yet',
        },
      },
    },
    unset: '[half a second or more](../reference/retries.md#delays); the defaults below only apply if `retry` is set',
    about: 'delays before failed attempts are retried',
  },
  retention: {
    type: {
      kind: 'parts',
      parts: {
        count: {
          type: upTo(jobLimits.maxRetentionCount),
          default: runLimits.attemptsPerJob,
          beside: { key: 'age', default: jobLimits.maxRetentionCount },
          unset: `${runLimits.attemptsPerJob}, or ${jobLimits.maxRetentionCount} with \`age\``,
          about: 'how many of the latest attempts are stored',
        },
        age: {
          type: duration(limits.minRetentionAgeMs),
          default: null,
          about: 'how long an attempt is stored after it has ended',
        },
      },
    },
    unset: '',
    about: 'how many attempts are stored, and for how long',
  },
  notify: {
    type: {
      kind: 'parts',
      parts: {
        on: {
          type: someOf(notifiedEvents),
          default: ['failure'],
          about:
            '`failure`: all work that is not done, and its recovery; `recovery`: the first success after a failure; `missed`: a due time was missed or skipped; `not_run`: a due time was missed, or there was no node for it, which is not repeated until the job has run again; `stopped`: a user has stopped a run, or a newer run has replaced it; `late`: a run started more than 10 s after its due time; `output`: a run wrote any output; `start`; `success`',
        },
        to: {
          type: texts,
          default: [],
          unset: "the job's `owner_email`, and the default recipients of the cluster",
          about: `a list of \`mail:ADDRESS\`, \`webhook:NAME\`, \`webhook:URL\`, \`ping:URL\`, \`slack:URL\` and \`slack:TEAM\`, each optionally with an event as a prefix, such as \`failure:mail:ADDRESS\`; at most ${jobLimits.recipientsPerJob}. With \`none\`, nobody is notified`,
        },
        repeat: {
          type: text,
          default: null,
          isLater: true,
          unset: '`each`',
          about:
            'how often failures are reported: `each`, `once` until the job succeeds again, or a duration between reminders',
        },
        slowAfter: {
          type: duration(1_000),
          default: null,
          isLater: true,
          unset: 'never',
          about: 'reports a run that takes longer than this',
        },
        overdueAfter: {
          type: duration(1_000),
          default: null,
          isLater: true,
          unset: 'never',
          about: 'reports if the job has not succeeded for this long, although a run was due',
        },
        doneBy: {
          type: text,
          default: null,
          isLater: true,
          unset: 'never',
          about:
            'reports if the job was due but has not succeeded by this time of day in its time zone, such as `07:00`, even if it is still running',
        },
        memoryOver: {
          type: text,
          default: null,
          isLater: true,
          unset: 'never',
          about: 'reports a `shell` run whose processes together used more memory than this, such as `2GB`',
        },
        cpuOver: {
          type: duration(1_000),
          default: null,
          isLater: true,
          unset: 'never',
          about: 'reports a `shell` run that used more CPU time than this',
        },
        fasterThan: {
          type: duration(1),
          default: null,
          isLater: true,
          unset: 'never',
          about: 'reports a successful run that takes less time than this, because it has probably done nothing',
        },
        afterFailures: {
          type: upTo(runLimits.attemptsPerJob),
          default: null,
          isLater: true,
          unset: '`1`',
          about: 'failures are only reported after this number of failed runs in a row',
        },
      },
    },
    unset: '',
    about: 'who is notified about the job, and of which events',
  },
  placement: {
    type: oneOf(placementRules),
    unset: 'at random',
    about:
      'how nodes are chosen if more of them match `tags` than are needed; `least_loaded`: those with the fewest running attempts; `round_robin`: each in turn; `sticky`: always the same ones while they are online; `parent`: the nodes on which the first parent ran, regardless of `tags`',
  },
  pool: {
    type: text,
    unset: 'none',
    about:
      'name of a pool; all jobs in a pool share a limit on concurrent attempts; the name may contain the same characters as job names',
  },
  clockChange: {
    type: oneOf(clockChangeRules),
    unset: 'the [setting of the cluster](../guide/schedules.md#time-zones)',
    about:
      'what happens when daylight saving time begins or ends; `once`: the job is due exactly once for each time that is skipped or repeated; `wall_clock`: it is not due at skipped times, and due twice at repeated times',
  },
  calendars: {
    type: {
      kind: 'parts',
      parts: {
        except: { type: texts, default: [], about: 'names of calendars; the job is not due on their days' },
        only: { type: texts, default: [], about: 'names of calendars; if set, the job is only due on their days' },
      },
    },
    unset: 'every day',
    about: 'restricts the days on which the job is due',
  },
  params: {
    type: {
      kind: 'partsList',
      most: limits.paramsPerJob,
      parts: {
        name: { type: text, default: '', unset: 'required', about: 'lower-case letters, digits and `_`' },
        default: { type: text, default: null, unset: 'empty', about: 'value for runs that specify none' },
        choices: { type: texts, default: null, unset: 'any text', about: 'allowed values' },
        help: { type: text, default: null, about: 'description for users who run the job' },
        required: { type: flag, default: false, about: 'the value must not be empty' },
      },
    },
    unset: 'none',
    about: '[parameters](#params) that can have a different value in each run',
  },
  envSecrets: {
    type: map,
    unset: 'none',
    about: 'maps environment variables to the names of the [secrets](../guide/secrets.md) that they contain',
  },
  after: {
    type: {
      kind: 'parts',
      parts: {
        jobs: {
          type: texts,
          default: [],
          unset: 'required',
          about: `names of at most ${jobLimits.parentsPerJob} jobs; the first is also returned as \`parent_job\``,
        },
        when: {
          type: oneOf(afterRules),
          default: 'all',
          about: '`all`: runs once all of these jobs have finished; `any`: runs each time one of them finishes',
        },
        on: {
          type: oneOf(awaitedEnds),
          default: 'success',
          about: 'which results count: `success`, `failure`, or `end` for both',
        },
        within: {
          type: duration(1_000, jobLimits.maxParentWaitMs),
          default: '12h',
          about:
            'with `all`, how long the result of a finished job remains valid while this job waits for the other jobs',
        },
        offsets: {
          type: textMap('map[string]string'),
          default: null,
          isLater: true,
          unset: 'the closest due times belong together',
          about:
            'with `all`, maps a job to how long after the leading job it is due for the same cycle, such as `14h` or `-10h`',
        },
      },
    },
    unset: '',
    about: 'runs the job after other jobs, instead of on a schedule',
  },
  rollout: {
    type: {
      kind: 'parts',
      parts: {
        atOnce: {
          type: upTo(limits.maxExecutionsCeiling),
          default: 1,
          about: 'maximum number of nodes that run the job at the same time',
        },
        stopAfter: {
          type: upTo(limits.maxExecutionsCeiling),
          default: null,
          unset: 'never',
          about: 'if the job has failed on this number of nodes, it does not start on the remaining ones',
        },
        atOncePercent: {
          type: upTo(100),
          default: null,
          isLater: true,
          unset: 'only `at_once` applies',
          about:
            'raises `at_once` to this percentage of the nodes of a run, rounded down; in a file, also `at_once: 5%`',
        },
        stopAfterPercent: {
          type: upTo(100),
          default: null,
          isLater: true,
          unset: 'only `stop_after` applies',
          about:
            'like `stop_after`, as a percentage of the nodes of a run, rounded up; in a file, also `stop_after: 5%`',
        },
      },
    },
    unset: 'all nodes at the same time',
    about:
      'for jobs that run on several nodes: how many of them run the job at the same time, and after how many failures no further nodes start it',
  },
  pauseAfterFailures: {
    type: upTo(limits.maxFailuresInRow),
    unset: 'never',
    about:
      'after this number of failed runs in a row, the schedule is paused until a manual run succeeds, or until `carillon resume JOB`',
  },
  priority: {
    type: oneOf(priorities),
    unset: '`normal`',
    about: `which runs start first if nodes or pools are full: \`high\`, \`normal\` or \`low\`; a run of high priority counts as due ${jobLimits.priorityMs / 3_600_000} hour earlier, and one of low priority ${jobLimits.priorityMs / 3_600_000} hour later`,
  },
  runTimeout: {
    type: { ...duration(1_000), word: endOfHours },
    unset: 'no limit',
    about:
      'time limit for a run together with its retries, such as `1h`, or `end_of_hours`; it shortens the `timeout` of each attempt, and no retry starts after it',
  },
  heartbeat: {
    type: {
      kind: 'parts',
      parts: {
        grace: {
          type: duration(1_000, limits.maxHeartbeatWaitMs),
          default: '10m',
          about: 'how long before or after its due time a run may begin',
        },
        timeout: {
          type: duration(1_000, limits.maxHeartbeatWaitMs),
          default: '12h',
          about: 'how long after its start ping a run must end',
        },
        postOnly: { type: flag, default: false, about: 'refuses pings with GET and HEAD, such as link previews' },
        successCodes: {
          type: texts,
          default: null,
          isLater: true,
          unset: '`0`',
          about: 'the exit codes in pings that count as success',
        },
      },
    },
    unset: '',
    about: 'the job runs elsewhere: at each due time, Carillon expects a ping instead of starting something',
  },
  trigger: {
    type: {
      kind: 'parts',
      parts: {
        from: {
          type: oneOf(triggerSenders),
          default: 'url',
          about:
            'how the sender proves who it is: as `github`, `gitlab` or `stripe` do, with `standard` webhooks, with a bearer `token`, or only with the secret `url`',
        },
        secret: { type: text, default: null, unset: 'required, unless `from` is `url`', about: 'name of a secret' },
        when: {
          type: { ...map, hasLists: true },
          default: null,
          unset: 'every delivery',
          about: 'the value that each field or header must have, or a list of such values; `*` stands for any text',
        },
        params: {
          type: map,
          default: null,
          unset: 'none',
          about: 'maps parameters to the fields and headers that they contain',
        },
      },
    },
    unset: '',
    about: 'starts the job when a webhook arrives at its URL',
  },
  latestOnly: {
    type: flag,
    unset: 'earlier runs stay listed, but a rerun leaves out deliveries from before a success',
    about:
      'whether a later run makes earlier ones unnecessary: `true` for a sync or a deployment, `false` for a payment or a daily report',
  },
  perNode: {
    type: flag,
    unset: 'one run includes all nodes of the job',
    about: 'each matching node runs the job independently, as its own job `JOB@NODE`',
  },
  hours: {
    type: { ...text, separator: hoursSeparator },
    unset: 'any time',
    about:
      'when attempts may start, in the time zone of the job, such as `22:00-05:00`, `MON-FRI 08:00-18:00; SAT 09:00-12:00` or `except SUN 02:00-04:00`',
  },
  savedByOperator: {
    type: flag,
    unset: '',
    isRecorded: true,
    level: release014Level,
    about: 'set if somebody other than an admin has saved the job, so that it only runs on nodes that allow it',
  },
};

/** A job field with its property name and JSON key. */
export interface NamedField extends Field {
  readonly property: keyof SubmittedJob;
  readonly key: string;
}

export const namedFields: readonly NamedField[] = Object.entries(jobFields).map(([property, field]) => ({
  ...field,
  property: property as keyof SubmittedJob,
  key: keyOf(property),
}));

interface DefinitionField extends NamedField {
  readonly property: keyof JobDefinition;
}

/** The fields of a stored definition. */
export const storedFields: readonly DefinitionField[] = namedFields.filter(
  (field): field is DefinitionField => field.isComputed !== true,
);

/** The fields that users define, in contrast to those that the server computes or records. */
export const definitionFields = storedFields.filter(({ isRecorded }) => isRecorded !== true);

/**
 * Creates a job record. All job records must be created with this function, so that V8 gives them the same hidden class.
 * Otherwise, reading and changing them is slower.
 */
export function jobRecordOf(definition: JobDefinition, settings: ServerSettings, progress: Progress): JobRecord {
  return {
    name: definition.name,
    displayname: definition.displayname,
    timezone: definition.timezone,
    schedule: definition.schedule,
    owner: definition.owner,
    ownerEmail: definition.ownerEmail,
    disabled: definition.disabled,
    tags: definition.tags,
    metadata: definition.metadata,
    retries: definition.retries,
    parentJob: definition.parentJob,
    processors: definition.processors,
    concurrency: definition.concurrency,
    executor: definition.executor,
    executorConfig: definition.executorConfig,
    ephemeral: definition.ephemeral,
    startsAt: definition.startsAt,
    expiresAt: definition.expiresAt,
    catchup: definition.catchup,
    onLost: definition.onLost,
    queueLimit: definition.queueLimit,
    maxExecutions: definition.maxExecutions,
    retry: definition.retry,
    retention: definition.retention,
    notify: definition.notify,
    placement: definition.placement,
    pool: definition.pool,
    clockChange: definition.clockChange,
    calendars: definition.calendars,
    params: definition.params,
    envSecrets: definition.envSecrets,
    after: definition.after,
    rollout: definition.rollout,
    pauseAfterFailures: definition.pauseAfterFailures,
    priority: definition.priority,
    runTimeout: definition.runTimeout,
    heartbeat: definition.heartbeat,
    trigger: definition.trigger,
    latestOnly: definition.latestOnly,
    perNode: definition.perNode,
    hours: definition.hours,
    savedByOperator: definition.savedByOperator,
    successCount: progress.successCount,
    errorCount: progress.errorCount,
    lastSuccess: progress.lastSuccess,
    lastError: progress.lastError,
    status: progress.status,
    next: progress.next,
    dependentJobs: settings.dependentJobs,
    scheduleRevision: settings.scheduleRevision,
    effectiveFromMs: settings.effectiveFromMs,
    anchorMs: progress.anchorMs,
    highWaterMs: progress.highWaterMs,
    openRuns: progress.openRuns,
    attemptsKept: progress.attemptsKept,
    attemptsRunning: progress.attemptsRunning,
    notesKept: progress.notesKept,
    failuresInRow: progress.failuresInRow,
    quarantine: settings.quarantine,
    runsWaiting: progress.runsWaiting,
    attemptsWaiting: progress.attemptsWaiting,
    attemptsWaitingForNode: progress.attemptsWaitingForNode,
    attemptsWaitingForPool: progress.attemptsWaitingForPool,
    recordedAhead: progress.recordedAhead,
    movedUntilMs: settings.movedUntilMs,
    skipsNext: progress.skipsNext,
    latestRun: progress.latestRun,
    lastDone: progress.lastDone,
    failure: progress.failure,
    notDone: progress.notDone,
    blocked: progress.blocked,
    waitsFor: progress.waitsFor,
    oldestOpenRun: progress.oldestOpenRun,
    latestOtherRun: progress.latestOtherRun,
    heldDeliveries: progress.heldDeliveries,
    replacedInRow: progress.replacedInRow,
    lastDisabled: progress.lastDisabled,
    lastDecision: progress.lastDecision,
    excusedUntilMs: progress.excusedUntilMs,
    returnedMs: progress.returnedMs,
    formerZones: progress.formerZones,
  };
}

/**
 * Returns a copy of a job record with these changes. V8 needs 3 µs to copy so many fields with object spread, and 0.1 µs
 * with this function. Each launch changes its job five times.
 */
export const changedJob = (job: JobRecord, changes: Partial<JobRecord>): JobRecord =>
  Object.assign(jobRecordOf(job, job, job), changes);

export const withProgress = (settings: JobSettings, progress: Progress): JobRecord =>
  jobRecordOf(settings, settings, progress);

export const settingNames = [
  ...storedFields.map(({ property }) => property),
  ...(Object.keys(serverSettings) as (keyof ServerSettings)[]),
];

/** Objects only count as equal if they are the same object, as they are in a copy of the job. */
export const hasSameSettings = (a: JobSettings, b: JobSettings): boolean =>
  settingNames.every((name) => a[name] === b[name]);
