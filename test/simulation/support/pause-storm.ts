import { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { jobName } from '../../../src/common/units.ts';
import { isPause } from '../../../src/state/runs/reasons/reasons.ts';
import { textOf } from '../../support/api/api-harness.ts';
import { watchCommitted } from './committed-log.ts';
import { Fleet } from './fleet.ts';
import type { Entries } from './replica.ts';
import { judgeRuns } from './run-judge.ts';

/** The wall clock at virtual time 0. */
const START_MS = Date.UTC(2026, 0, 1);
const MINUTE_MS = 60_000;

interface Start {
  readonly job: string;
  readonly dueMs: number;
  readonly atMs: number;
}

interface Pause {
  readonly id: string;
  readonly fromMs: number;
  /** When the client received the response. */
  readonly acknowledgedMs: number;
  readonly untilMs: number;
  /** Whether jobs that were due run once when the pause ends. */
  readonly runsOnce: boolean;
}

/** A cluster in which schedules are paused while leaders crash. */
class PausedCluster {
  readonly fleet: Fleet;
  readonly starts: Start[] = [];
  /** Jobs that are due once a minute, and the second at which they are due. */
  readonly #minutely = new Map<string, number>();

  constructor(seed: number) {
    this.fleet = new Fleet(seed, { servers: 3, agents: 1 });
    for (const { machine } of this.fleet.all) {
      machine.onBegin = ({ jobName: job, scheduledAtMs: dueMs }) => this.starts.push({ job, dueMs, atMs: this.nowMs });
    }
  }

  get nowMs(): number {
    return START_MS + this.fleet.simulation.nowMs;
  }

  /** Sends a request to the leader until one responds. */
  ask(method: string, target: string, body: object | null = null): Readonly<Record<string, unknown>> {
    for (let attempts = 0; attempts < 20; attempts += 1) {
      const end = this.fleet.request(
        this.fleet.awaitLeader(30_000),
        method,
        target,
        body === null ? '' : JSON.stringify(body),
      );
      if (end.type === 'answered' && end.answer.status < 300) return JSON.parse(textOf(end.answer));
      this.fleet.simulation.runFor(200);
    }
    throw new Error(`${method} ${target}: no server responds`);
  }

  createJobs(random: Prng): void {
    const create = (name: string, schedule: string): void => {
      const config = { executor: 'simulated', executor_config: { run_ms: '20' }, tags: { kind: 'agent:1' } };
      this.ask('POST', '/v1/jobs', { name, schedule, owner: name === 'other' ? 'web' : 'billing', ...config });
    };
    create('often', '* * * * * *');
    create('other', '* * * * * *');
    for (let index = 0; index < 8; index += 1) {
      const second = random.below(60);
      this.#minutely.set(`minutely${index}`, second);
      create(`minutely${index}`, `${second} * * * * *`);
    }
  }

  /** The due times of a job in a range. The end is exclusive. */
  dueIn(job: string, fromMs: number, untilMs: number): number[] {
    const second = this.#minutely.get(job);
    const found: number[] = [];
    for (let atMs = Math.ceil(fromMs / 1_000) * 1_000; atMs < untilMs; atMs += 1_000)
      if (second === undefined || (atMs % MINUTE_MS) / 1_000 === second) found.push(atMs);
    return found;
  }

  judge(pause: Pause): void {
    for (const job of ['often', ...this.#minutely.keys()]) this.#judgeJob(job, pause);
    const missing = this.dueIn('other', pause.fromMs, pause.untilMs).find(
      (dueMs) => !this.starts.some((start) => start.job === 'other' && start.dueMs === dueMs),
    );
    assert(missing === undefined, `a job that is not paused did not run at ${missing}`);
  }

  #judgeJob(job: string, { fromMs, acknowledgedMs, untilMs, runsOnce }: Pause): void {
    const starts = this.starts.filter((start) => start.job === job);
    const early = starts.find(({ dueMs, atMs }) => atMs > acknowledgedMs && atMs < untilMs && dueMs > acknowledgedMs);
    assert(early === undefined, `${job} started during the pause, for ${early?.dueMs}`);
    const reader = this.fleet.awaitLeader().read();
    assert(reader !== null, 'the state of the leader can be read');
    const notes = reader.notes(jobName(job));
    const missed = notes.find(({ kind, fromMs: first }) => kind === 'missed' && first >= fromMs && first < untilMs);
    assert(missed === undefined, `${job} has a missed run during the pause`);
    const paused = notes.filter(({ reason }) => isPause(reason));
    assert(paused.length <= 1, `${job} has ${paused.length} records of the pause`);
    const attempts = reader.attemptsOfJob(jobName(job));
    const due = this.dueIn(job, fromMs, untilMs);
    const launched = due.filter((atMs) =>
      attempts.some(({ cause, scheduledAtMs }) => cause === 'schedule' && scheduledAtMs === atMs),
    );
    const skipped = paused[0]?.count ?? 0;
    assert(skipped + launched.length === due.length, `${job}: ${due.length} due times, but ${skipped} were skipped`);
    const resumed = new Set(attempts.filter(({ cause }) => cause === 'manual').map(({ runStamp }) => runStamp)).size;
    // A job that is due again at the end of the pause doesn't run a second time.
    const isExpected = job === 'often' ? resumed <= Number(runsOnce) : resumed === (runsOnce ? skipped : 0);
    assert(isExpected, `${job} ran ${resumed} times after the pause, in which it was skipped ${skipped} times`);
  }
}

/** Pauses schedules while leaders crash. The pause ends at the requested time, or earlier by another request. */
export function stormOfPauses(seed: number): Entries {
  const random = new Prng(seed);
  const cluster = new PausedCluster(seed);
  const { simulation } = cluster.fleet;
  const entries = watchCommitted(cluster.fleet.servers);
  cluster.fleet.awaitLeader();
  simulation.runFor(2_000);
  cluster.createJobs(random);
  simulation.runFor(random.between(1_000, 3_000));
  const lengthMs = random.between(10_000, 25_000);
  // Half of the pauses end at a whole second, when jobs are due.
  const endMs = cluster.nowMs + lengthMs;
  const until = new Date(random.below(2) === 0 ? endMs : Math.round(endMs / 1_000) * 1_000).toISOString();
  const runsOnce = random.below(4) > 0;
  const given = cluster.ask('POST', '/v1/schedule-pauses', {
    selector: { owner: 'billing' },
    until,
    on_resume: runsOnce ? 'run-once' : 'skip',
  });
  const acknowledgedMs = cluster.nowMs;
  const id = String(given.id);
  const fromMs = Date.parse(String(given.from));
  const pause: Pause = { id, fromMs, acknowledgedMs, untilMs: Date.parse(until), runsOnce };
  const crashLeader = (): void => {
    const leader = cluster.fleet.leader();
    if (leader === null) return;
    leader.crash();
    simulation.after(random.between(500, 4_000), () => leader.node.start());
  };
  const leftMs = Math.ceil(pause.untilMs - cluster.nowMs);
  if (random.below(2) === 0) simulation.after(random.between(0, leftMs - 5_000), crashLeader);
  const crashesAtEnd = random.below(3) > 0;
  if (crashesAtEnd) simulation.after(leftMs + random.between(-1_500, 300), crashLeader);
  const endsEarly = !crashesAtEnd && random.below(2) === 0;
  simulation.runFor(endsEarly ? random.between(1_000, leftMs) : leftMs);
  const ended = endsEarly ? cluster.ask('DELETE', `/v1/schedule-pauses/${id}`) : given;
  simulation.runFor(15_000);
  const pauses = cluster.ask('GET', '/v1/schedule-pauses');
  assert(Array.isArray(pauses) && pauses.length === 0, 'the pause no longer exists after all its jobs have resumed');
  cluster.judge({ ...pause, untilMs: Date.parse(String(ended.until)) });
  judgeRuns(entries);
  return entries;
}
