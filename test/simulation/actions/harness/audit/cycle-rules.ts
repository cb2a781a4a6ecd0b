import { stampOfRunId } from '../../../../../src/state/runs/runs.ts';
import type { Act, Cluster } from '../cluster.ts';
import { MIDNIGHT_MS, MINUTE_MS, msOfTime, type Start, timeText } from '../starts.ts';
import { isAbout } from './acts.ts';
import { type Definition, parentsOf } from './definitions.ts';
import { nextAllowedMs } from './hours-rules.ts';
import { jobOf, type Views } from './views.ts';

/*
 * The rules for the cycles of a chain, and for work that has waited. Each attempt writes the file of its job and node when it
 * starts, and reads those of its parents until it ends.
 */

/** An attempt reaches its node within this time. */
const DELAY_MS = 1_000;
/** A run that starts this long after its date is part of a rerun, a backfill, a catch-up or a release. */
const LATE_MS = MINUTE_MS + DELAY_MS;

const dateMsOf = ({ variables }: Start): number => msOfTime(variables.DATE ?? '');
const openedMsOf = ({ run }: Start): number => Number(stampOfRunId(run)) / 1e6 - MIDNIGHT_MS;
const timeOf = ({ startMs }: Start): string => timeText(Math.floor(startMs));
const overlap = (one: Start, other: Start): boolean => one.startMs < other.endMs && other.startMs < one.endMs;

export class CycleRules {
  readonly #acts: readonly Act[];
  readonly #byId: ReadonlyMap<string, Start>;
  readonly #firstByRun: ReadonlyMap<string, Start>;
  /** Planned runs are independent of each other. */
  readonly #starts: readonly Start[];

  constructor({ acts, starts }: Cluster) {
    this.#acts = acts;
    this.#starts = starts.filter(({ key }) => key === '');
    this.#byId = new Map(starts.map((start) => [start.id, start]));
    this.#firstByRun = new Map(starts.toReversed().map((start) => [start.run, start]));
  }

  *faults(job: Definition): Generator<string> {
    const own = this.#starts.filter((start) => start.job === job.name);
    for (const step of own.filter(({ cause }) => cause === 'parent')) {
      yield* this.#faultsOfFiles(step);
      yield* this.#faultsOfParams(step);
    }
    const firsts = own.filter((start) => this.#firstByRun.get(start.run) === start);
    const released = firsts.filter((start) => nextAllowedMs(job, openedMsOf(start)) > openedMsOf(start));
    const held = released.filter((start) => nextAllowedMs(job, openedMsOf(start)) <= start.startMs);
    yield* faultsOfOrder(job, held);
    for (const start of held) yield* this.#faultsOfBrakes(job, start);
    yield* this.#faultsOfLimit(job, firsts);
  }

  #parentsOf({ parentIds }: Start): readonly Start[] {
    return parentIds.flatMap((id) => this.#byId.get(id) ?? []);
  }

  /** Whether the cycle has begun late. Punctual cycles may overlap, as their schedule says. */
  #isLate(start: Start): boolean {
    if (start.cause === 'parent') return this.#parentsOf(start).some((parent) => this.#isLate(parent));
    return start.key === '' && (this.#firstByRun.get(start.run) ?? start).startMs - dateMsOf(start) > LATE_MS;
  }

  *#faultsOfFiles(step: Start): Generator<string> {
    for (const written of this.#parentsOf(step).filter((parent) => this.#isLate(parent))) {
      // A result may wait for the other parents of a join, or for a pause, without a run that could take turns.
      const isReading = (atMs: number): boolean => atMs > written.startMs && atMs < step.endMs;
      if (openedMsOf(step) > written.endMs + DELAY_MS) continue;
      const other = this.#starts.find(
        (start) =>
          start.job === written.job &&
          start.node === written.node &&
          start.attempt === 1 &&
          dateMsOf(start) !== dateMsOf(written) &&
          isReading(start.startMs) &&
          this.#isLate(start),
      );
      if (other !== undefined)
        yield `at ${timeOf(step)} reads what ${other.job} has written for ${other.variables.DATE}, not for ${written.variables.DATE}`;
    }
  }

  /** All jobs of the histories have the parameter `word`. */
  *#faultsOfParams(step: Start): Generator<string> {
    const words = this.#parentsOf(step).flatMap(({ params }) => params.word ?? []);
    if (words.length > 0 && step.params.word !== undefined && !words.includes(step.params.word))
      yield `at ${timeOf(step)} has the word ${step.params.word}, but its cycle has ${words.join(' and ')}`;
  }

  *#faultsOfBrakes({ name }: Definition, start: Start): Generator<string> {
    // A brake can't stop an attempt that is on its way, but its end lets one start at once.
    const untilMs = ({ line }: Act): number => start.startMs - (/^(pause|jobs disable) /.test(line) ? DELAY_MS : 0);
    const meanwhile = this.#acts.filter(
      (act) => isAbout(act, [name]) && act.atMs > openedMsOf(start) && act.atMs < untilMs(act),
    );
    const pause = meanwhile.findLast(({ line }) => /^(pause|resume) /.test(line));
    if (pause !== undefined && start.startMs < endOfPause(pause) && !this.#wasRestoredSince(pause))
      yield `has started at ${timeOf(start)}, although it was paused while it waited`;
    const switched = meanwhile.findLast(({ line }) => /^jobs (disable|enable|undo) /.test(line));
    if (switched?.line.includes('disable') === true)
      yield `has started at ${timeOf(start)}, although it was disabled while it waited`;
  }

  #wasRestoredSince({ atMs }: Act): boolean {
    return this.#acts.some((act) => act.atMs > atMs && act.line.startsWith('restore'));
  }

  /** Only the first rerun of some jobs is judged, until another command may have started them. */
  *#faultsOfLimit({ name }: Definition, firsts: readonly Start[]): Generator<string> {
    const rerun = this.#acts.find((act) => /rerun|backfill/.test(act.line) && isAbout(act, [name]));
    if (rerun?.line.includes('--at-once 1') !== true) return;
    const isRepetition = (start: Start): boolean =>
      start.cause === 'manual' && start.attempt === 1 && dateMsOf(start) < rerun.atMs && isAbout(rerun, [start.job]);
    const jobs = [...new Set(this.#starts.filter(isRepetition).map((start) => start.job))];
    const others = this.#acts.filter((act) => act !== rerun && /^(run|rerun|pause|jobs backfill) /.test(act.line));
    if (others.some((act) => isAbout(act, jobs) && act.atMs < rerun.atMs)) return;
    const untilMs = others.find((act) => isAbout(act, jobs))?.atMs ?? Number.POSITIVE_INFINITY;
    const steps = this.#starts.filter((start) => isRepetition(start) && start.startMs < untilMs);
    for (const start of firsts.filter((one) => steps.includes(one)))
      if (steps.some((other) => other.run !== start.run && overlap(start, other)))
        yield `at ${timeOf(start)} runs beside another step of a rerun with --at-once 1`;
  }
}

function endOfPause({ atMs, line }: Act): number {
  const [, amount, unit] = /^pause .*--until (\d+)([hs])/.exec(line) ?? [];
  return amount === undefined ? atMs : atMs + Number(amount) * (unit === 'h' ? 60 * MINUTE_MS : 1_000) - DELAY_MS;
}

/** `held`: the first attempts of the runs that have waited for the hours. */
function* faultsOfOrder({ latest_only: latestOnly }: Definition, held: readonly Start[]): Generator<string> {
  for (const [at, start] of held.entries()) {
    const before = held.slice(0, at).findLast(({ node }) => node === start.node);
    if (before === undefined || openedMsOf(start) > before.startMs) continue;
    if (dateMsOf(before) === dateMsOf(start)) continue;
    if (overlap(before, start)) yield `has released two runs together at ${timeOf(start)}`;
    else if (
      latestOnly === false &&
      start.cause === 'parent' &&
      before.cause === 'parent' &&
      dateMsOf(before) > dateMsOf(start)
    )
      yield `has released its cycles out of order at ${timeOf(start)}`;
  }
}

/** Nothing waits forever: whoever waits for its turn has some work ahead that gets on by itself. */
export function* faultsOfWaiting(views: Views, jobs: ReadonlyMap<string, Definition>): Generator<string> {
  const inLine = views.waiting.filter(({ waits_for: cause }) => cause === 'turn');
  const gettingOn = views.attempts.filter((attempt) => !inLine.includes(attempt)).map((one) => jobOf(one.job_name));
  for (const { job_name: name } of inLine) {
    // The set grows while it is iterated.
    const chain = new Set([jobOf(name)]);
    for (const member of chain)
      for (const job of jobs.values())
        if (job.name === member || parentsOf(job).includes(member))
          for (const relative of [job.name, ...parentsOf(job)]) chain.add(relative);
    if (!gettingOn.some((job) => chain.has(job))) yield `${name} waits for its turn, but nothing is ahead of it`;
  }
}
