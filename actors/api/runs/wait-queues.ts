import { oncePerKey } from '../../../src/common/caches.ts';
import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, nodeOf, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import {
  count,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { RunEntry } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { paceOf } from '../../../src/state/pools/rates.ts';
import { calledHost } from '../../../src/state/runs/calls/called-hosts.ts';
import { hasHostPlaceholder, hostOf } from '../../../src/state/runs/calls/hosts.ts';
import { type HostHold, isRefusing } from '../../../src/state/runs/calls/refusing-hosts.ts';
import { readBacklog } from '../../../src/state/runs/planned/unopened-plans.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';
import type { HeldRun } from '../../../src/state/runs/waiting/held-runs.ts';
import { isListed } from '../access/authentication.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { describeHold, waitCodeOf, waitCodes } from './wait-reasons.ts';

const limits = {
  /** Maximum number of queues in a response. */
  listedQueues: 50,
  /** The rate of a queue is computed from at most this number of attempts that have ended within this time. */
  sampledEnds: 1_000,
  sampledMs: 300_000,
} as const;

const RUNS_PER_SLICE = 1_000;
/** Even during a burst, results are usually recorded within this time. */
const RESULT_DELAY_MS = 2_000;

type WaitCode = (typeof waitCodes)[number];

/** The runs that wait for the same thing. `name` is that of the pool, the node or the host, or empty. */
interface Queue {
  readonly code: WaitCode;
  readonly name: string;
  runs: number;
  sinceMs: WallMs;
}

/** Continues a sentence such as `3 runs wait for`. */
const awaited: Readonly<Record<WaitCode, (name: string) => string>> = {
  queue: () => 'earlier runs of the same job',
  replace: () => 'a replaced run to stop',
  job: () => 'capacity of the job (max_executions)',
  pool: (name) => `the pool ${name}`,
  node: (name) => `capacity ${name === '' ? 'on a node' : `on ${name}`} (--max-executions)`,
  connection: (name) => `a connection to ${name} (--http-connections-per-host)`,
  retry: () => 'a retry',
  rerun: () => 'a node',
  child: () => 'a node',
  start: () => 'a node',
  offline_node: () => 'a node that is offline or cordoned',
  leader: () => 'a leader',
  launch: () => 'the leader to start them',
  hours: () => 'the hours of their jobs',
  spread: () => 'their turn among the nodes (H)',
  turn: () => 'the end of earlier cycles',
  pause: () => 'the end of a pause',
};

/** The values of placeholders in the URL of an ended run aren't known here, so such a job may have called any host. */
function callsHost(job: JobRecord | null, name: string): boolean {
  const host = job === null ? undefined : hostOf(job);
  return host !== undefined && (host === name || hasHostPlaceholder(host));
}

/** Whether the end of an attempt lets a queue advance. Queues that aren't listed here have no common rate. */
const advances: Partial<Record<WaitCode, (name: string, job: () => JobRecord | null, end: RunEntry) => boolean>> = {
  pool: (name, job) => job()?.pool === name,
  node: (name, _, { attemptId }) => name === '' || (attemptId !== null && nodeOf(attemptId) === name),
  connection: (name, job) => callsHost(job(), name),
  launch: () => true,
};

const queueSchema = named(
  'WaitQueue',
  objectOf({
    waits_for: oneOf(waitCodes),
    name: optional({ ...text, description: 'The pool, the node, or the host.' }),
    text: { ...text, description: 'What the runs wait for, in words for people. They may change.' },
    runs: count,
    since: { ...time, description: 'When the first of the runs began to wait.' },
    remaining_ms: optional({
      ...count,
      description: 'Roughly how long it takes at the recent rate until all of them have started. Omitted if unknown.',
    }),
  }),
);

type Sources = Pick<Services, 'state' | 'rules' | 'cluster' | 'activeWork' | 'jobOwner' | 'nowMs' | 'after'>;

const listQueues = route('GET /v1/queues', {
  id: 'getQueues',
  tag: 'executions',
  summary: 'Count the waiting runs by what they wait for, and estimate for how long.',
  access: 'viewer of their jobs',
  query: { owner: { ...text, description: 'Only count runs of jobs of this owner.' } },
  answers: {
    200: [
      `The number of all waiting runs, and the ${limits.listedQueues} longest queues.`,
      objectOf({ total: count, queues: listOf(queueSchema) }),
    ],
  },
  handle({ query: { owner = '' }, caller }, services: Sources) {
    const { activeWork, jobOwner, after } = services;
    const isCounted = (job: JobName): boolean => isListed(caller, job) && (owner === '' || jobOwner(job) === owner);
    return ({ answer }) =>
      activeWork.held(null, (held) =>
        activeWork.waiting(null, (work) => runInSlices(summarize(services, held, work, isCounted), after, answer)),
      );
  },
});

export const queueRoutes = [listQueues];

function* summarize(
  { state, rules, cluster, nowMs }: Sources,
  held: readonly HeldRun[],
  work: readonly UnplacedWork[],
  isCounted: (job: JobName) => boolean,
): TimeSliced<{ readonly total: number; readonly queues: readonly ValueOf<typeof queueSchema>[] }> {
  const atMs = nowMs();
  const nameOf = namesIn(state);
  const queues = new Map<string, Queue & { counted: number }>();
  // Runs that the caller doesn't see or want still take their time.
  const add = (job: JobName, code: WaitCode, name: string, sinceMs: WallMs, runs = 1): void => {
    const queue = queues.get(`${code} ${name}`) ?? { code, name, runs: 0, counted: 0, sinceMs };
    queues.set(`${code} ${name}`, queue);
    queue.runs += runs;
    if (isCounted(job)) queue.counted += runs;
    if (sinceMs < queue.sinceMs) queue.sinceMs = sinceMs;
  };
  for (const [at, { job, awaitsLeader, dueAtMs }] of held.entries()) {
    add(job, awaitsLeader ? 'leader' : 'launch', '', dueAtMs);
    if (at % RUNS_PER_SLICE === RUNS_PER_SLICE - 1) yield;
  }
  for (const [at, one] of work.entries()) {
    add(one.job, waitCodeOf(one, atMs), nameOf(one), one.waits?.sinceMs ?? wallMs(Math.min(one.dueAtMs, atMs)));
    if (at % RUNS_PER_SLICE === RUNS_PER_SLICE - 1) yield;
  }
  for (const { job, like, firstDueMs, runs, awaitsHours } of yield* readBacklog(state, rules, work, atMs)) {
    if (awaitsHours) add(job, 'hours', '', firstDueMs, runs);
    else if (like === undefined) add(job, ...roomAwaitedBy({ state, cluster }, job), firstDueMs, runs);
    else add(job, waitCodeOf(like, atMs), nameOf(like), like.waits?.sinceMs ?? atMs, runs);
  }
  const all = [...queues.values()].filter(({ counted }) => counted > 0).sort((a, b) => b.counted - a.counted);
  const rates = new RecentRates(state, atMs);
  const textOf = (queue: Queue): string => {
    const hold = holdOfQueue(state, queue);
    return isRefusing(hold, atMs) ? describeHold(hold) : awaited[queue.code](queue.name);
  };
  return {
    total: all.reduce((sum, { counted }) => sum + counted, 0),
    queues: all.slice(0, limits.listedQueues).map((queue) => ({
      waits_for: queue.code,
      name: queue.name || undefined,
      text: textOf(queue),
      runs: queue.counted,
      since: timeOf(queue.sinceMs),
      remaining_ms: rates.remainingMs(queue),
    })),
  };
}

/** Planned runs that wait in their own records have no stored reason. The leader opens them as soon as there is room. */
function roomAwaitedBy(
  { state, cluster }: Pick<Sources, 'state' | 'cluster'>,
  name: JobName,
): readonly [code: WaitCode, name: string] {
  if (cluster.leader() === null) return ['leader', ''];
  const job = state.job(name);
  const host = job && calledHost(state, hostOf(job), { job: name });
  return host === undefined ? ['node', ''] : ['connection', host];
}

const holdOfQueue = (state: StateReads, { code, name }: Queue): HostHold | undefined =>
  code === 'connection' ? state.get('hostHolds', name) : undefined;

/** Returns a function that names what a run waits for. */
function namesIn(state: StateReads): (work: UnplacedWork) => string {
  const fullPools = state.list('pools').filter(({ waiting }) => waiting > 0);
  // Decoding each job takes much longer than reading its waiting run, and usually only one pool is full.
  const poolOf = oncePerKey(
    (job: JobName) => (fullPools.length === 1 ? fullPools[0]?.name : state.job(job)?.pool) ?? '',
  );
  return ({ job, node, waits }) => {
    if (waits?.name !== undefined) return waits.name;
    if (waits?.for === 'pool') return poolOf(job);
    return waits?.for === 'node' ? (node ?? '') : '';
  };
}

/** Estimates how fast queues advance, from the attempts that have ended last. */
class RecentRates {
  readonly #state: StateReads;
  readonly #nowMs: WallMs;
  readonly #jobOf: (name: JobName) => JobRecord | null;
  /** Latest first. Null until an estimate needs them. */
  #ends: readonly RunEntry[] | null = null;

  constructor(state: StateReads, nowMs: WallMs) {
    this.#state = state;
    this.#nowMs = nowMs;
    this.#jobOf = oncePerKey((name: JobName) => state.job(name) ?? null);
  }

  remainingMs(queue: Queue): number | undefined {
    const observedMs = this.#observedMs(queue);
    const heldMs = Math.round((holdOfQueue(this.#state, queue)?.untilMs ?? 0) - this.#nowMs);
    if (heldMs > 0) return Math.max(heldMs, this.#observedMs(queue, this.#nowMs + heldMs) ?? 0);
    const rate = queue.code === 'pool' ? this.#state.get('pools', queue.name)?.rate : undefined;
    if (rate === undefined) return observedMs;
    return Math.max(observedMs ?? 0, Math.round((queue.runs * paceOf(rate).intervalUs) / 1_000));
  }

  /** `heldUntilMs`: no further run ends before this time. */
  #observedMs({ code, name, runs, sinceMs }: Queue, heldUntilMs?: number): number | undefined {
    const isOwn = advances[code];
    if (isOwn === undefined) return undefined;
    this.#ends ??= this.#readEnds();
    const msOf = (end: RunEntry | undefined): number => Number(end?.at ?? 0n) / 1e6;
    const isFull = this.#ends.length === limits.sampledEnds;
    const fromMs = Math.max(sinceMs, isFull ? msOf(this.#ends.at(-1)) : this.#nowMs - limits.sampledMs);
    const own = this.#ends.filter((end) => msOf(end) >= fromMs && isOwn(name, () => this.#jobOf(end.job), end));
    if (own.length === 0) return undefined;
    // The time since the last end belongs to runs that are still in progress, or whose results aren't recorded yet. It
    // only counts if the queue seems to stand still.
    const lastMs = msOf(own[0]);
    const isStalled = this.#nowMs - lastMs > lastMs - fromMs + RESULT_DELAY_MS;
    const toMs = heldUntilMs ?? (isStalled ? this.#nowMs : lastMs);
    return toMs <= fromMs ? undefined : Math.round((runs * (toMs - fromMs)) / own.length);
  }

  #readEnds(): readonly RunEntry[] {
    const query = { from: wallNsOf(wallMs(this.#nowMs - limits.sampledMs)), limit: limits.sampledEnds };
    return (['succeeded', 'failed'] as const)
      .flatMap((list) => this.#state.latestEntries(list, query))
      .sort((a, b) => Number(b.at - a.at))
      .slice(0, limits.sampledEnds);
  }
}
