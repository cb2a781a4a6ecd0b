import { readAnnounced } from '../harness/agenda.ts';
import { Audit } from '../harness/audit/audit.ts';
import { jobOf } from '../harness/audit/views.ts';
import { Cluster, type NotDone, type Printed } from '../harness/cluster.ts';
import { datedEnv, type Outcome, type Start } from '../harness/starts.ts';
import { type Action, actions } from './actions.ts';
import type { Cell } from './cells.ts';
import { kinds } from './kinds.ts';
import { isScheduled, type Kind, type Stage } from './stage.ts';
import { closedHours, type Phase, type Times, timesOf } from './terms.ts';

/** The attempts of the job, and the work that is not done, at one moment. */
export interface Snapshot {
  readonly starts: readonly Start[];
  readonly listed: readonly NotDone[];
  readonly messages: number;
}

/** What a user could observe in a cell. */
export interface Observations {
  readonly dueMs: number;
  readonly nextMs: number;
  /** The starts that the agenda announces after the last command of the action, and before the next work. */
  readonly announced: readonly number[];
  readonly announcedLast: readonly number[];
  /** The time of day with which `jobs next` then begins. */
  readonly shownNext: string | undefined;
  readonly beforeAction: Snapshot;
  readonly afterAction: Snapshot;
  /** After a rerun of all work that was listed. */
  readonly afterRepair: Snapshot;
  readonly afterNextWork: Snapshot;
  readonly printed: readonly Printed[];
  readonly transcript: string;
  /** What the audit has found after the action, and at the end. */
  readonly audited: readonly string[];
}

/** Long enough that a command which reports the remaining work still sees such an attempt. */
const SHORT_RUN_MS = 100;
const helpers: ReadonlySet<string> = new Set(['parent', 'blocker']);

/** Brings work into a phase, takes an action, repeats what is then listed, and lets the job do its next work. */
class Play implements Stage {
  readonly cluster: Cluster;
  readonly kind: Kind;
  readonly phase: Phase;
  readonly dueMs: number;
  readonly nextMs: number;
  readonly hasHours: boolean;
  job = 'work';
  readonly #times: Times;
  readonly #action: Action;
  readonly #audit: Audit;
  readonly #schedule: string;
  readonly #movedMs: number;
  readonly #steps: { readonly atMs: number; readonly step: () => Promise<unknown> }[] = [];

  constructor(cluster: Cluster, { action, kind, phase, situation }: Cell) {
    const times = timesOf(situation);
    this.#times = times;
    this.hasHours = situation === 'waits for its hours';
    this.cluster = cluster;
    this.kind = kinds[kind];
    this.phase = phase;
    this.#action = actions[action];
    this.#audit = new Audit(cluster);
    // With hours, the job is due in two minutes of an hour, so the command leaves it alone.
    this.#movedMs = isScheduled(this.kind) && !this.hasHours ? (this.#action.movesByMs ?? 0) : 0;
    const dueMs = phase === 'upcoming' ? times.upcomingMs : times.dueMs;
    this.#schedule = this.hasHours
      ? `${dueMs / 1_000} 0,1 0 * * *`
      : `${dueMs / 1_000},${times.nextMs / 1_000} 0 0 * * *`;
    this.dueMs = phase === 'upcoming' ? dueMs + this.#movedMs : dueMs;
    this.nextMs = times.nextMs + this.#movedMs;
  }

  get definition(): object {
    const times = this.#times;
    const hours = this.hasHours && { hours: closedHours };
    const common = { name: 'work', schedule: this.#schedule, ...hours, ...this.#action.keys, ...this.kind.keys };
    if (this.kind.runsElsewhere) return common;
    const retryMs = this.phase === 'sleeping' ? times.releaseMs - times.dueMs : SHORT_RUN_MS;
    const retries = { retries: 1, retry: { interval: `${retryMs}ms` } };
    const ofPhase = this.phase === 'not done' ? this.kind.keysIfFailing : {};
    return { command: 'work', env: datedEnv, tags: { node: 'a1' }, pool: 'gate', ...retries, ...common, ...ofPhase };
  }

  at(atMs: number, step: () => Promise<unknown>): void {
    this.#steps.push({ atMs, step });
    this.#steps.sort((a, b) => a.atMs - b.atMs);
  }

  async observe(): Promise<Observations> {
    const { cluster, dueMs } = this;
    const { act, undo } = this.#action;
    const times = this.#times;
    await this.#prepare();
    await this.#audit.noteAction();
    const beforeAction = await this.#snapshotAt(times.actionMs);
    const printed = [await act(this)];
    await this.#audit.noteAction();
    let announced = await this.#readAgenda();
    if (undo !== undefined)
      this.at(times.undoMs, async () => {
        printed.push(await undo(this));
        await this.#audit.noteAction();
        announced = await this.#readAgenda();
      });
    const afterAction = await this.#snapshotAt(times.verdictMs + this.#movedMs);
    await this.#audit.check();
    if (afterAction.listed.length > 0) await cluster.cli('rerun --not-done --run');
    const afterRepair = await this.#snapshotAt(this.nextMs - 500);
    const announcedLast = await this.#readAgenda();
    const next = isScheduled(this.kind)
      ? await cluster.cli(`jobs next ${this.kind.hasParent ? 'parent' : this.job}`)
      : null;
    const afterNextWork = await this.#snapshotAt(times.endMs + this.#movedMs);
    await this.#audit.check();
    const transcript = cluster.transcript.join('\n');
    return {
      dueMs,
      nextMs: this.nextMs,
      announced,
      announcedLast,
      shownNext: /\d\d:\d\d:\d\d/.exec(next?.out ?? '')?.[0],
      beforeAction,
      afterAction,
      afterRepair,
      afterNextWork,
      printed,
      transcript,
      audited: this.#audit.faults,
    };
  }

  async #prepare(): Promise<void> {
    const { cluster, kind } = this;
    const { request, requestNext = request, poolSize = 1 } = kind;
    const parent = { name: 'parent', schedule: this.#schedule, command: 'parent' };
    const blocker = { name: 'blocker', schedule: '@manually', command: 'blocker', pool: 'gate' };
    const jobs = [this.definition, blocker, ...(kind.hasParent ? [parent] : [])];
    cluster.script = (start) => this.#outcomeOf(start);
    await cluster.apply({ format: 'carillon/v1', pools: { gate: { size: poolSize } }, jobs });
    if (this.phase === 'waiting' && !this.hasHours)
      for (let place = 0; place < poolSize; place += 1) await cluster.ask('POST', '/v1/jobs/blocker/run');
    await kind.prepare?.(this);
    if (request !== undefined) this.at(this.dueMs, () => request(this));
    if (requestNext !== undefined) this.at(this.nextMs, () => requestNext(this));
  }

  async #readAgenda(): Promise<readonly number[]> {
    const starts = await readAnnounced(this.cluster, this.#times.endMs + this.#movedMs);
    return starts.filter(({ job }) => jobOf(job) === this.job).map(({ atMs }) => atMs);
  }

  get #starts(): readonly Start[] {
    return this.cluster.starts.filter(({ command }) => !helpers.has(command));
  }

  #outcomeOf({ command, startMs }: Start): Outcome {
    const times = this.#times;
    const untilRelease = { runMs: times.releaseMs - startMs };
    if (command === 'parent') return { runMs: SHORT_RUN_MS, output: 'rows' };
    if (startMs >= times.actionMs) return { runMs: SHORT_RUN_MS };
    if (command === 'blocker') return untilRelease;
    // The first of several parts succeeds, which shows whether an action repeats too much.
    if (this.kind.parts !== undefined && this.#starts.length === 0) return { runMs: SHORT_RUN_MS };
    return this.phase === 'running' ? untilRelease : { runMs: SHORT_RUN_MS, fails: true };
  }

  async #snapshotAt(untilMs: number): Promise<Snapshot> {
    const { cluster } = this;
    for (let [next] = this.#steps; next !== undefined && next.atMs < untilMs; [next] = this.#steps) {
      this.#steps.shift();
      if (next.atMs < cluster.nowMs) continue;
      await cluster.runTo(next.atMs);
      await next.step();
    }
    await cluster.runTo(untilMs);
    const listed = await cluster.notDone();
    return { starts: this.#starts.map((start) => ({ ...start })), listed, messages: cluster.messages.length };
  }
}

export async function play(cell: Cell): Promise<Observations> {
  const cluster = await Cluster.start({
    agents: kinds[cell.kind].agents ?? 1,
    startMs: timesOf(cell.situation).startMs,
  });
  return await new Play(cluster, cell).observe();
}
