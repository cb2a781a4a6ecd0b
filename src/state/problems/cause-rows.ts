/** The kinds of problems in the API and in metrics. */
export const problemKinds = [
  'failure',
  'node',
  'outage',
  'cannot_run',
  'late',
  'slow',
  'overdue',
  'crontab',
  'upload',
  'disk',
  'delivery',
  'channel',
  'expiry',
  'refusal',
  'keeper',
  'planned',
  'unaccounted',
  'risk',
] as const;
export type ProblemKind = (typeof problemKinds)[number];

interface CauseRow {
  readonly kind: ProblemKind;
  /**
   * The names of its values, in the order in which they are stored. Everybody who may see the nodes may see a problem
   * with the value `node`. Only those who may see all jobs get `largestJobs`.
   */
  readonly values: readonly string[];
}

/** What causes a problem. Codes must never change. */
export const causeRows = {
  /** The line of the output that explains the failure. */
  error: { kind: 'failure', values: ['line'] },
  http_status: { kind: 'failure', values: ['status'] },
  /** The output reveals no cause. */
  exit: { kind: 'failure', values: ['error', 'exitCode'] },
  signal: { kind: 'failure', values: ['signal'] },
  time_limit: { kind: 'failure', values: ['error', 'limitMs', 'ending'] },
  memory_limit: { kind: 'failure', values: ['error'] },
  unknown_error: { kind: 'failure', values: [] },
  /** A run hasn't started on all its nodes. The values of the reason follow its code. */
  incomplete: { kind: 'failure', values: ['reason'] },
  /** An attempt that runs elsewhere has no result. */
  silence: { kind: 'failure', values: ['ending', 'value'] },
  node_down: { kind: 'node', values: ['node'] },
  no_contact: { kind: 'node', values: ['node'] },
  /** A job with `per_node` has lost attempts on more hosts than it can have problems. */
  further_nodes: { kind: 'node', values: [] },
  /** `effect` is `missed`, or absent if runs only started late. */
  no_server: { kind: 'outage', values: ['effect'] },
  /** An outage during which the leader, `server`, could store no starts. `effect`: as for `no_server`. */
  disk_full: { kind: 'outage', values: ['server', 'effect'] },
  no_node: { kind: 'cannot_run', values: ['tags', 'explanation'] },
  /** The values of the reason follow its code. */
  obstacle: { kind: 'cannot_run', values: ['reason'] },
  quarantine: { kind: 'cannot_run', values: [] },
  no_next_run: { kind: 'cannot_run', values: ['job'] },
  /** `refusal`: see `RefusingNode`. */
  other_cluster: { kind: 'cannot_run', values: ['refusal', 'node', 'nodes'] },
  full_pool: { kind: 'late', values: ['pool'] },
  busy_node: { kind: 'late', values: ['busyNode'] },
  busy_host: { kind: 'late', values: ['host'] },
  burst: { kind: 'late', values: [] },
  awaited_node: { kind: 'late', values: [] },
  not_started: { kind: 'late', values: ['explanation'] },
  /** An outage that still lasts. It is never stored. */
  no_leader: { kind: 'late', values: [] },
  /** The same while the disk of the leader is full. */
  no_space: { kind: 'late', values: ['node'] },
  earlier_runs: { kind: 'late', values: ['job'] },
  runs_twice: { kind: 'crontab', values: [] },
  runs_nowhere: { kind: 'crontab', values: [] },
  slow: { kind: 'slow', values: ['job'] },
  overdue: { kind: 'overdue', values: ['job', 'limit'] },
  deadline: { kind: 'overdue', values: ['job', 'limit'] },
  uploads_refused: { kind: 'upload', values: ['error', 'node', 'nodes'] },
  /** If the space is that in etcd, `etcdSnapshot` is the state's percentage of the limit, or `failed`. */
  disk_filling: { kind: 'disk', values: ['free', 'node', 'outputs', 'largestJobs', 'etcdSnapshot'] },
  /** `marks` identify the deliveries that weren't sent again, with spaces between them. */
  delivery_refused: { kind: 'delivery', values: ['job', 'explanation', 'marks'] },
  /** It isn't known who has sent the webhook. */
  delivery_unverified: { kind: 'delivery', values: ['job', 'explanation'] },
  /** `job` is only set if the channel isn't shared. */
  undelivered: { kind: 'channel', values: ['channel', 'error', 'job'] },
  /** A calendar, a certificate or a token runs out. */
  end_date: { kind: 'expiry', values: ['thing', 'date', 'advice'] },
  /** The time zone files of `server` have no version, and disagree with the rules in force about `zones`. */
  disputed_zones: { kind: 'expiry', values: ['zones', 'server'] },
  /** Runs have waited for long, because a host answers with `Retry-After`. `job` is one of theirs. */
  refusing_host: { kind: 'refusal', values: ['host', 'job'] },
  /** `pid` is that of a keeper on `node`, the first of the `nodes` that have one which doesn't respond. */
  silent_keeper: { kind: 'keeper', values: ['pid', 'node', 'nodes'] },
  /** Jobs start in a `folder` that contains the data of `node`, the first of the `nodes` on which they do. */
  risky_folder: { kind: 'risk', values: ['folder', 'node', 'nodes'] },
  /** The servers have generated the key of the secrets, and nobody has fetched it. */
  unsaved_key: { kind: 'risk', values: [] },
  /** All trouble of a job's planned runs. `flow`: see `PlanFlow`. */
  planned_runs: { kind: 'planned', values: ['job', 'notDone', 'flow'] },
  /** The leader waits for its running jobs before it stops, and due runs have waited for long. */
  long_shutdown: { kind: 'late', values: ['server'] },
  /** Work was due, and has left no trace. */
  unaccounted: { kind: 'unaccounted', values: [] },
  /** Agents that were shut down, and haven't returned in time. `node` is the first of the `nodes`. */
  agents_removed: { kind: 'cannot_run', values: ['node', 'nodes'] },
  /** A processor plugin has failed on the leader, `server`. */
  failed_processor: { kind: 'risk', values: ['processor', 'server'] },
  /** Before 0.14, `operator` has saved `job`, which counts as an admin's and runs on `server`. `command` allows that. */
  operator_on_server: { kind: 'risk', values: ['operator', 'job', 'server', 'command'] },
} as const satisfies Record<string, CauseRow>;

export type CauseCode = keyof typeof causeRows;
export const causeCodes = Object.keys(causeRows) as readonly CauseCode[];

/** A value is absent if it isn't known. */
export type CauseValues<Code extends CauseCode = CauseCode> = {
  readonly [Name in (typeof causeRows)[Code]['values'][number]]?: string | undefined;
};
