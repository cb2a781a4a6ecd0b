import { awaitsAll } from './cycles.ts';
import { mayBePausedByFailures } from './health-rules.ts';
import type { Contradiction, History, Note } from './history.ts';
import { SAME_TIME_MS } from './list-rules.ts';
import { type Case, type Reason, type Rival, reasons } from './reasons.ts';
import { canBeHeld, isAlwaysOwed, type Request, requestsFor } from './requests.ts';
import {
  eachCounts,
  followsUser,
  hasLimit,
  isUnidentified,
  type Outcome,
  type Purpose,
  type Run,
  readRuns,
  type StartedRun,
} from './runs.ts';
import { isOnAllNodes, type Job, timeText } from './scenario.ts';
import { SLACK_MS, Timeline } from './timeline.ts';

/** A request and its fate. */
export interface Entry {
  readonly request: Request;
  /** Its run. If it has none, this has no processes, and the outcomes that follow from the reasons. */
  readonly run: Run;
  /** Why it didn't start. Several reasons if all were true, and no note says which one has counted. */
  readonly reasons: readonly Reason[];
  /** It had to start by this time, if at all. */
  readonly waitsUntilMs: number;
}

export const describe = ({ job, work }: Purpose): string => `${job.name} for ${work}`;

/** Notes about runs that have started, or about cycles, which the list of work that wasn't done accounts for. */
const isRemark = ({ reason }: Note): boolean =>
  /not started on \d+ more|blocked by|its parents ended more than|had no due time within|nothing to do|before it had ended|were replaced|done this work in the meantime|(was|were) away/.test(
    reason,
  );

/**
 * Enters everything that has asked for a run: due times, plans, accepted deliveries, cycles, manual runs and the steps of
 * reruns. Each request has exactly one fate: either it has one run, or there is a reason that was true at the time. Each run
 * and each of Carillon's notes belongs to a request.
 */
export class Books {
  readonly timeline: Timeline;
  readonly history: History;
  /** The runs whose commands have started. */
  readonly started: readonly StartedRun[];
  /** Where the books don't balance. */
  readonly contradictions: Contradiction[] = [];
  readonly #entries = new Map<Job, readonly Entry[]>();
  readonly #runs = new Map<Job, readonly Run[]>();

  constructor(history: History) {
    this.history = history;
    this.timeline = new Timeline(history);
    this.started = readRuns(this.timeline);
    // Parents come before their children.
    for (const job of history.scenario.jobs) this.#enter(job);
  }

  /** In the order of their results. */
  entriesOf(job: Job): readonly Entry[] {
    return this.#entries.get(job) ?? [];
  }

  /** Returns the runs of a job, including those that didn't start, but without trials. */
  of(job: Job): readonly Run[] {
    return this.#runs.get(job) ?? this.started.filter((run) => run.job === job && run.work !== '');
  }

  #enter(job: Job): void {
    const requests = requestsFor(this, job);
    const runs = this.#assignRuns(job, requests);
    const rivals = requests
      .filter(({ origin }) => origin !== 'blocked')
      .map((request): Rival => {
        const run = runs.get(request);
        return { request, run, waitsUntilMs: run?.first.startMs ?? this.#waitsUntil(request, undefined) };
      });
    const caseOf = (request: Request): Case => ({
      ...{ books: this, timeline: this.timeline, job, request, fromMs: request.fromMs },
      untilMs: this.#waitsUntil(request, runs.get(request)),
      rivals: rivals.filter((rival) => rival.request !== request),
    });
    const cases = requests.map(caseOf);
    const notes = this.history.notes.filter((note) => note.job === job.name && !isRemark(note));
    const entries = cases.flatMap((given): Entry | readonly Entry[] => {
      const run = runs.get(given.request);
      if (run === undefined) return this.#explain(given, notes) ?? [];
      return { request: given.request, run, reasons: [], waitsUntilMs: given.untilMs };
    });
    this.#entries.set(
      job,
      entries.toSorted((a, b) => a.run.fromMs - b.run.fromMs || 0),
    );
    const unclaimed = this.started.filter((run) => run.job === job && !entries.some((entry) => entry.run === run));
    const all = [...entries.map(({ run }) => run), ...unclaimed].filter(({ work }) => work !== '');
    this.#runs.set(
      job,
      all.toSorted((a, b) => a.fromMs - b.fromMs || 0),
    );
    for (const note of notes) this.#checkNote(job, note, cases, runs);
  }

  #assignRuns(job: Job, requests: readonly Request[]): ReadonlyMap<Request, StartedRun> {
    // A rerun on a host that has just returned looks like its postponed part.
    const own = this.started.filter((run) => run.job === job);
    const free = new Set(own.toSorted((a, b) => Number(a.isPostponed) - Number(b.isPostponed)));
    const runs = new Map<Request, StartedRun>();
    const assign = (request: Request | undefined, run: StartedRun | undefined): void => {
      if (request === undefined || run === undefined) return;
      runs.set(request, run);
      free.delete(run);
    };
    for (const request of requests) assign(request, [...free].find(request.fits));
    for (const run of free) {
      if (run.isPostponed) continue;
      // Without the results of its parents, a run can only be recognized by its time.
      const isOpen = (one: Request): boolean =>
        one.origin === 'cycle' && !runs.has(one) && one.fromMs <= run.first.startMs;
      const open = requests.filter(isOpen).sort((a, b) => b.fromMs - a.fromMs);
      const isAtItsTime = ({ fromMs, untilMs }: Request): boolean =>
        fromMs - SLACK_MS <= run.first.scheduledMs && run.first.scheduledMs <= untilMs;
      const request = open.find((one) => one.isCertain && isAtItsTime(one)) ?? open.find(isAtItsTime) ?? open[0];
      const isUnknown = run.first.inputs.length > run.inputs.length || (run.inputs.length === 0 && isUnidentified(run));
      if (isUnknown) assign(request, run);
      if (!isUnknown || (request === undefined && !awaitsAll(job) && !this.timeline.isDisturbed(0, run.fromMs)))
        this.#contradict(
          'a run has no request, or is the second one for it',
          `${describe(run)} at ${Math.round(run.first.startMs)}`,
        );
    }
    return runs;
  }

  /** Returns until when other runs, faults and pauses may have kept a request waiting. */
  #waitsUntil(request: Request, own: StartedRun | undefined): number {
    const { origin, fromMs, untilMs } = request;
    const { job, inputs } = request.purpose;
    if (request.isTurnedAway === true) return untilMs;
    const { timeline } = this;
    const isInLine = job.concurrency !== undefined && origin !== 'plan';
    // Like the steps of a rerun, the children that it starts wait for their turn.
    const isRepair = inputs.some((input) => followsUser(input) || input.mayBeLate);
    // After a pause, a new webhook delivery waits until the deliveries from the pause have run.
    const isBehindHeld = (run: StartedRun): boolean =>
      run.job === job && run.first.startMs > fromMs - SLACK_MS && timeline.has(job, ['pause'], run.forMs, fromMs);
    const isHeld = (atMs: number): boolean =>
      timeline.has(job, ['pause'], fromMs, atMs) ||
      job.pause_after_failures !== undefined ||
      (canBeHeld(request) && this.started.some(isBehindHeld));
    const isRival = (run: StartedRun, atMs: number): boolean => {
      if (run === own || run.first.startMs > atMs + SLACK_MS) return false;
      if (job.pool !== undefined && run.job.pool !== undefined) return true;
      const takesTurns = origin === 'manual' ? isInLine : origin !== 'plan' && (isRepair || isHeld(atMs));
      if (takesTurns && run.job !== job) return timeline.areInOneChain(run.job, job);
      const waitsForOthers =
        (isInLine && (job.concurrency !== 'forbid' || isRepair || origin === 'manual')) ||
        (origin !== 'manual' && isHeld(atMs) && (isInLine || canBeHeld(request)));
      return run.job === job && ((job.max_executions ?? job.rollout) !== undefined || waitsForOthers);
    };
    let lastMs = untilMs;
    for (let beforeMs = -1; origin !== 'blocked' && beforeMs < lastMs && lastMs < this.history.endMs; ) {
      beforeMs = lastMs;
      const rivals = this.started.filter((run) => run.untilMs > beforeMs && isRival(run, beforeMs));
      const delays = timeline.deeds(
        job,
        origin === 'plan'
          ? ['delete', 'pause']
          : origin === 'manual'
            ? []
            : canBeHeld(request)
              ? ['pause', 'disable']
              : ['pause'],
        fromMs,
        lastMs,
      );
      const isPausedByFailures = canBeHeld(request) && mayBePausedByFailures(this, job, lastMs, lastMs);
      lastMs = Math.max(
        lastMs + (isPausedByFailures ? 1_000 : 0),
        timeline.disturbedUntil(fromMs, lastMs),
        ...[...rivals, ...delays].map((one) => one.untilMs),
      );
    }
    return Math.min(lastMs, Math.max(fromMs, this.history.endMs));
  }

  /** Finds the fate of a request without a run. */
  #explain(given: Case, notes: readonly Note[]): Entry | undefined {
    const { request, job, untilMs } = given;
    const { origin, purpose, isCertain } = request;
    const possible = reasons.filter(
      (reason) => reason.fates[origin] !== undefined && request.hasSucceeded !== true && reason.wasTrue(given),
    );
    // The run that makes up for a pause has a note of its own, with any reason that prevents it.
    const isMadeUp = ({ reason, fromMs }: Note): boolean =>
      reason.includes(`for ${timeText(purpose.forMs).replace('.000', '')}: `) &&
      fromMs <= untilMs + SLACK_MS &&
      this.timeline.has(job, ['pause'], request.fromMs, request.untilMs);
    const own = notes.filter((note) => origin === 'due' && (covers(note, purpose.forMs) || isMadeUp(note)));
    const noted = possible.filter(({ text }) => own.some((note) => text?.test(note.reason)));
    const found =
      noted.length > 0 ? noted : possible.filter(({ needsNoNote }) => needsNoNote === true || origin !== 'due');
    if (found.length === 0) {
      const what = { due: 'a due time', cycle: 'a cycle', delivery: 'an accepted delivery', plan: 'a planned run' };
      const rule = `${what[origin as keyof typeof what] ?? 'a requested run'} has no run, and no reason that was true`;
      if (isCertain) this.#contradict(rule, `${describe(purpose)}${own.map(({ reason }) => ` (${reason})`).join('')}`);
      return undefined;
    }
    const outcomes = new Set<Outcome>(
      found.flatMap(({ fates, keepsOwedWork }) =>
        keepsOwedWork && isAlwaysOwed(request) ? 'absent' : (fates[origin] ?? []),
      ),
    );
    // If each run counts, the one run after a pause doesn't take the place of the earlier ones.
    const runsAfterPause = this.timeline
      .deeds(job, ['pause'], 0, untilMs)
      .some(({ onResume }) => onResume === 'run-once');
    if (eachCounts(purpose) && runsAfterPause && found.some(({ name }) => name === 'paused')) outcomes.add('absent');
    // If each due time counts, one that another run has kept from starting is not done.
    const isOverlap = found.some(({ name }) => ['overlap', 'full queue', 'replaced'].includes(name));
    if (origin === 'due' && job.latest_only === false && isOverlap) {
      outcomes.add('absent');
      if (found.length === 1) outcomes.delete('none');
    }
    if (request.isTurnedAway === true && outcomes.has('absent')) outcomes.delete('none');
    const isDisturbed = this.timeline.isDisturbed(request.fromMs, untilMs);
    if (!isCertain || (outcomes.has('failure') && job.concurrency === 'replace')) outcomes.add('none');
    // A note may be about one node, while the run was lost on the other.
    if (isDisturbed && isOnAllNodes(job) && origin !== 'blocked') outcomes.add('failure');
    if (isDisturbed && job.heartbeat !== undefined) outcomes.add('failure');
    const isUnanswered = job.heartbeat !== undefined && !isDisturbed && outcomes.has('failure');
    // A start ping may have been stored although the client got no response. Its run is lost after the timeout.
    const knownMs = untilMs + SLACK_MS + (isDisturbed ? 60_000 : 0);
    const times = { fromMs: isUnanswered ? request.untilMs : request.fromMs, untilMs: knownMs };
    const run = { ...purpose, ...times, outcomes: [...outcomes], processes: [], mayBeLate: false, isPart: false };
    return { request, run, reasons: found, waitsUntilMs: untilMs };
  }

  /** A note must be about as many requests as it says, with a reason that was true for them. */
  #checkNote(job: Job, note: Note, cases: readonly Case[], runs: ReadonlyMap<Request, StartedRun>): void {
    // The model doesn't know all requests of such jobs. A rerun also has notes about the steps that it has cancelled.
    if (
      note.isManual ||
      awaitsAll(job) ||
      job.schedule?.endsWith('after the last run') ||
      note.toMs > this.history.endMs - 1_000
    )
      return;
    const meant = reasons.filter(({ text }) => text?.test(note.reason));
    const details = `${job.name} at ${note.fromMs}: ${note.reason}`;
    if (meant.length === 0) {
      this.#contradict('a note has a reason that the model does not know', details);
      return;
    }
    const isExplained = (given: Case): boolean => {
      const run = runs.get(given.request);
      // After a pause, a run is made up for. During a fault, a note may be about one of its nodes or attempts.
      const mayAlsoRun =
        run === undefined ||
        note.reason.includes('paused') ||
        canBeHeld(given.request) ||
        run.mayBeLate ||
        job.heartbeat !== undefined ||
        isOnAllNodes(job) ||
        (job.retries ?? 0) > 0;
      // The part of one node can be dropped while it waits for its turn, or for another attempt.
      const needsItsNode = isOnAllNodes(job) || job.rollout !== undefined || job.per_node === true;
      const isAboutPart = run !== undefined && needsItsNode && (run.mayBeLate || hasLimit(job));
      const untilMs = isAboutPart ? Math.max(given.untilMs, run.untilMs) : given.untilMs;
      return mayAlsoRun && isAbout(note, given) && meant.some((reason) => reason.wasTrue({ ...given, untilMs }));
    };
    const hasUnknownCycles = this.timeline
      .lineOf(job)
      .slice(1)
      .some((one) => awaitsAll(one) || this.timeline.isDisturbed(0, note.seenMs));
    if (cases.filter(isExplained).length < note.count && !hasUnknownCycles)
      this.#contradict('a note is about a run that has started, or its reason was not true', details);
  }

  #contradict(rule: string, details: string): void {
    this.contradictions.push({ rule, details });
  }
}

const covers = ({ fromMs, toMs }: Note, atMs: number): boolean => fromMs <= atMs && atMs <= toMs;

/** A note has the time that a request is for, or the time at which it was dropped. */
const isAbout = (note: Note, { request, fromMs, untilMs }: Case): boolean =>
  covers(note, request.purpose.forMs) ||
  Math.abs(note.fromMs - request.purpose.forMs) < SAME_TIME_MS ||
  (note.fromMs <= untilMs + SLACK_MS && note.toMs >= fromMs - SLACK_MS);
