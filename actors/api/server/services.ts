import { type AttemptId, type Instant, type JobName, jobName, type NodeName } from '../../../src/common/units.ts';
import type { CalendarReader } from '../../../src/importers/calendars/calendar-reader.ts';
import type { MetricsSource } from '../../../src/runtime/counters.ts';
import type { CreateKeyPair } from '../../../src/security/pinned-pairs.ts';
import type { SecretKeys } from '../../../src/security/secret-keys.ts';
import { hasRoleFor, type Permissions } from '../../../src/state/access/sessions.ts';
import { jobJson } from '../../../src/state/jobs/definition/job-json.ts';
import { isJobOrInstanceName, type JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { isInstanceName, jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { EventId } from '../../../src/state/machine/change-messages.ts';
import type { JobPage, JobQuery } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { Table } from '../../../src/state/machine/tables.ts';
import { anchorAfterEdit } from '../../../src/state/schedules/anchors.ts';
import { effectsOfEdit } from '../../../src/state/schedules/edit-effects.ts';
import type { JobSecrets } from '../../../src/state/secrets/job-secrets.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';
import type { AccessView, TokenRateLimiter } from '../access/authentication.ts';
import type { OpenStreams } from '../access/open-streams.ts';
import type { OwnToken } from '../access/own-token.ts';
import type { Sessions } from '../access/sso/sessions.ts';
import type { HostCrontabs } from '../crontabs/host-crontabs.ts';
import type { RefusedDeliveries } from '../inbound/refused-deliveries.ts';
import type { InboundTraffic } from '../inbound/traffic.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import type { JobJsonCache } from '../jobs/job-json-cache.ts';
import type { NodeCounts } from '../jobs/nodes/node-counts.ts';
import type { NodeSurveys } from '../jobs/nodes/node-surveys.ts';
import type { AgentSockets } from '../nodes/agent-sockets.ts';
import type { ClusterRequests } from '../nodes/cluster-requests.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import type { FollowOptions } from '../outputs/followers.ts';
import type { OpenOutputs } from '../outputs/open-outputs.ts';
import type { StoredOutput, StoredOutputQuery } from '../outputs/output-finder.ts';
import type { UndoneByJob } from '../problems/attention/undone-job.ts';
import type { OpenProblems } from '../problems/open-problems.ts';
import type { RunReports } from '../runs/report/reports.ts';
import type { ActiveWork } from '../runs/running.ts';
import type { DueForecast } from '../schedules/due-forecast.ts';
import type { JobLoads } from '../schedules/job-loads.ts';
import type { SecretKeySharing } from '../secrets/secret-key-sharing.ts';
import type { Clock } from './clock.ts';
import type { EventFilter } from './events/event-texts.ts';
import type { AnswerStream, WebSocketListener } from './http.ts';
import type { Failure } from './outcomes.ts';
import type { Priority } from './priorities.ts';
import type { ReadDeadline } from './read-deadline.ts';
import { Refusal, refuse } from './refusals.ts';
import type { StateWaiters } from './state-waiters.ts';
import type { SavedTimes, Writes } from './writes.ts';

export const limits = {
  /**
   * Maximum number of records in a table to which clients add records one by one, such as calendars or secrets. Some
   * tables have a lower limit. A list of the records reads all of them.
   */
  recordsPerTable: 10_000,
} as const;

interface NodeFacts {
  readonly name: NodeName;
  readonly version: string;
  readonly region: string;
  /** Whether gossip is encrypted. */
  readonly encrypted: boolean;
  /** Whether `--ui` is on, so that `/` and `/ui/` exist. */
  readonly ui: boolean;
  /** The URL at which other hosts reach the inbound routes, ending in a slash. Empty if they can't. */
  readonly inboundUrl: string;
  /** Whether the node has chosen one of its own addresses for `inboundUrl`. */
  readonly isInboundUrlGuessed: boolean;
}

/** The events that clients can subscribe to. */
interface EventSource {
  /** Whether the event belongs to a log entry that this server has not applied yet. */
  isAhead(id: EventId): boolean;
  /** `from` is the last event that the client has received. Returns null if there are too many clients. */
  connect(filter: EventFilter, from: EventId | null): WebSocketListener | null;
}

/** The live output of attempts. */
interface OutputSource {
  /** True if no further client can follow an attempt, because there are too many already. */
  readonly isFull: boolean;
  /**
   * Sends the output so far and everything that follows until the attempt ends. Returns a function that stops this.
   */
  begin(job: JobName, id: AttemptId, options: FollowOptions, stream: AnswerStream): () => void;
  stored(id: AttemptId, offset: number, chunk: Uint8Array): void;
}

/** A file of the web interface, uncompressed and in each available compression. */
export interface WebFile {
  readonly plain: Uint8Array;
  readonly encoded: ReadonlyMap<'br' | 'gzip', Uint8Array>;
}

/** Everything that the routes need. */
export interface Services extends Clock {
  readonly node: NodeFacts;
  readonly state: StateReads;
  /** A service that caches what it reads over several steps must be wrapped in `ReadDeadline.shared`. */
  readonly readDeadline: Pick<ReadDeadline, 'serve'>;
  /** Passes a page of the job list to `done`, immediately or later. */
  readonly jobPage: (query: JobQuery, done: (page: JobPage) => void) => void;
  /** Passes the index of all jobs, which is kept in memory, to `done`, immediately or later. */
  readonly jobIndex: JobListing['index'];
  readonly jobOwner: JobListing['ownerOf'];
  readonly runReports: RunReports;
  /** Jobs that need attention, cached by the prefix of job names to which they are limited. */
  readonly problems: Pick<OpenProblems, 'read'>;
  readonly undoneJobs: { read(done: (undone: UndoneByJob) => void): void };
  readonly forecast: DueForecast;
  readonly jobLoads: JobLoads;
  readonly activeWork: ActiveWork;
  readonly jobJsonCache: JobJsonCache;
  readonly nodeCounts: NodeCounts;
  readonly nodeSurveys: NodeSurveys;
  readonly stateWaiters: Pick<StateWaiters, 'begin'>;
  readonly writes: Writes;
  readonly requests: ClusterRequests;
  readonly cluster: ClusterView;
  readonly crontabs: HostCrontabs;
  readonly agentSockets: Pick<AgentSockets, 'accept'>;
  readonly inbound: InboundTraffic;
  readonly refusedDeliveries: RefusedDeliveries;
  readonly access: AccessView;
  /** The token for command line tools on this machine. */
  readonly ownToken: Pick<OwnToken, 'isAwaited' | 'provide' | 'useLinkSecret'>;
  readonly openStreams: OpenStreams;
  readonly tokenRateLimiter: TokenRateLimiter;
  /** Null if single sign-on is not configured. */
  readonly sessions: Sessions | null;
  /**
   * Calls `done` with true when this server's state includes all changes that any server had acknowledged before this
   * call. Calls `done` with false if no leader was found in time.
   */
  readonly whenConsistent: (done: (isReached: boolean) => void) => void;
  readonly rules: JobRules;
  readonly secrets: JobSecrets;
  readonly secretKeys: SecretKeys;
  /** Calls `done` when this server can encrypt secrets, or after a time limit. */
  readonly provideSecretsKey: (done: () => void) => void;
  readonly addSecretsKeys: SecretKeySharing['addKeys'];
  /** Creates the certificate by which outbound agents know this cluster. */
  readonly createIdentity: CreateKeyPair;
  readonly metrics: MetricsSource;
  /** Increases a counter of the metrics. */
  readonly count: (name: string) => void;
  readonly events: EventSource;
  readonly outputs: OutputSource;
  readonly openOutputs: OpenOutputs;
  /** The files by their path below `/ui/`. Empty if the web interface was not built. */
  readonly webFiles: ReadonlyMap<string, WebFile>;
  /** Reads the days in a calendar file and passes them to `done`, but never before this function has returned. */
  readonly readCalendar: CalendarReader['read'];
  /** Finds the whole output of an attempt in S3-compatible storage. */
  readonly findStoredOutput: (query: StoredOutputQuery, done: (found: StoredOutput) => void) => void;
  /**
   * Whether this node refuses new jobs. This is not stored, so the node accepts jobs again after a restart, as in
   * Dkron.
   */
  readonly pause: { isPaused: boolean };
  /** Number of backups, searches and downloads of whole outputs that are in progress. */
  readonly running: { backups: number; searches: number; downloads: number };
  /** Whether the server can accept another request. If it is overloaded, requests should be refused. */
  readonly hasCapacity: (priority: Priority) => boolean;
  /**
   * True if this process was suspended until a moment ago. In that case, the clients of newly arriving requests may
   * have given up long ago, because the server only learns later that their connections are closed.
   */
  readonly hasStoodStill: () => boolean;
  /** A random UUID. Dkron creates one for each member in each response. */
  readonly uuid: () => string;
  /** Logs failures that happen after the response was sent. */
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
}

/** Returns where jobs without tags run. */
export const untaggedRule = ({ state, cluster }: Pick<Services, 'state' | 'cluster'>): UntaggedRule =>
  state.untagged() ?? cluster.defaultUntagged();

/** Returns the job that a request names. If it doesn't exist, the request is refused. */
export function findJob(services: Pick<Services, 'state'>, name: string): JobRecord {
  const job = findJobOrInstance(services, name);
  if (!isInstanceName(job.name)) return job;
  throw new Refusal({
    code: 'job_not_found',
    message: `${name} is an instance: use its job, ${jobOfInstance(job.name)}`,
  });
}

/** Like `findJob`, for routes that read or start runs. These accept the name of an instance too. */
export const findJobOrInstance = ({ state }: Pick<Services, 'state'>, name: string): JobRecord =>
  (isJobOrInstanceName(name) ? state.job(jobName(name)) : undefined) ?? refuseJob(name);

export const jobNotFound = (name: string): Failure => ({
  code: 'job_not_found',
  message: `job ${name} does not exist`,
});

export const refuseJob = (name: string): never => {
  throw new Refusal(jobNotFound(name));
};

/** Returns a job in the format of the API. Its secrets are hidden. */
export const shownJob = ({ secrets }: Pick<Services, 'secrets'>, job: JobRecord): string => jobJson(secrets.hide(job));

/**
 * Refuses a request that would add a record to a full table. Only for tables that have no separate limit.
 */
export function checkCapacity({ state }: Pick<Services, 'state'>, table: Table, key: string): void {
  const most = limits.recordsPerTable;
  if (state.get(table, key) === undefined && state.list(table, '', most).length >= most)
    refuse('limit_reached', `there are already ${most} ${table}: delete one of them first`);
}

/**
 * Computes the next run of a job, which is stored with the job. If its schedule has not changed, the intervals of
 * `@every` still begin at the original start.
 */
export function computeNextRun(
  { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  job: SubmittedJob,
): Instant | null {
  const now = nowMs();
  const stored = /@every|@after/.test(job.schedule) ? state.job(job.name) : undefined;
  return rules.next(job, anchorAfterEdit(state, stored, job, now), now);
}

/** Like `findJobOrInstance`. Whoever starts an instance chooses a node, which a runner must not do. */
export function findJobToStart(services: Pick<Services, 'state'>, caller: Permissions | null, name: string): JobRecord {
  const job = findJobOrInstance(services, name);
  if (isInstanceName(name) && !hasRoleFor(caller, 'operator', name))
    refuse('not_allowed', 'starting a job on a chosen node requires the role operator');
  return job;
}

/** Returns what saving a job does to its runs. */
export function timesOfSave(services: Pick<Services, 'state' | 'rules' | 'nowMs'>, job: SubmittedJob): SavedTimes {
  const { state, rules } = services;
  const next = computeNextRun(services, job);
  const stored = job.latestOnly === false ? state.job(job.name) : undefined;
  if (stored === undefined) return { next };
  const nowMs = services.nowMs();
  const anchorMs = anchorAfterEdit(state, stored, job, nowMs);
  const effects = effectsOfEdit(state, rules, stored, { job, anchorMs, rules }, nowMs);
  return effects === null
    ? { next }
    : { next: effects.repeatedMs > 0 ? rules.next(job, anchorMs, effects.repeatedMs) : next, effects };
}
