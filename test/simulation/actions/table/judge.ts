import { isDeepStrictEqual } from 'node:util';
import { type Start, timeText } from '../harness/starts.ts';
import { actions, unaffected } from './actions.ts';
import type { Cell } from './cells.ts';
import { deviationsOf } from './deviations.ts';
import { kinds } from './kinds.ts';
import type { Observations, Snapshot } from './play.ts';
import { isScheduled, type Kind } from './stage.ts';
import { type Fate, type Part, type PartState, timesOf } from './terms.ts';

const whole: NonNullable<Kind['parts']> = { names: ['all'], ofStart: () => 'all', ofListed: () => ['all'] };

const SLACK_MS = 1_500;

const hasSucceeded = ({ end }: Start): boolean => end === 'success';
const countListed = ({ listed }: Snapshot): number => listed.filter(({ state }) => state !== 'blocked').length;
const startsBetween = (earlier: Snapshot, later: Snapshot) => later.starts.slice(earlier.starts.length);

/** Compares what has happened in a cell with the expectation of its action, and with the rules for all actions. */
export class Verdict {
  readonly faults = new Set<string>();
  readonly #cell: Cell;
  readonly #kind: Kind;
  readonly #seen: Observations;
  readonly #parts: readonly Part[];

  constructor(cell: Cell, seen: Observations) {
    this.#cell = cell;
    this.#kind = kinds[cell.kind];
    this.#seen = seen;
    this.#parts = (this.#kind.parts ?? whole).names.map((name) => this.#partOf(name));
    const isInPhase = this.#parts.some(({ state }) => state === cell.phase);
    this.#demand(isInPhase, 'the work was not in its phase');
    for (const part of this.#parts) {
      this.#checkFate(part);
      if (this.#kind.runsElsewhere) continue;
      this.#checkSameWork(part);
      this.#checkRepair(part);
    }
    this.#checkSentences();
    this.#checkAlert();
    this.#checkNextWork();
    this.#checkPredictions();
  }

  #demand(isMet: boolean, fault: string): void {
    if (!isMet) this.faults.add(fault);
  }

  #startsOf(part: string, { starts }: Snapshot): readonly Start[] {
    return starts.filter((start) => (this.#kind.parts ?? whole).ofStart(start) === part);
  }

  #isListed(part: string, { listed }: Snapshot): boolean {
    return listed.some((run) => run.job !== 'blocker' && (this.#kind.parts ?? whole).ofListed(run).includes(part));
  }

  #partOf(name: string): Part {
    const starts = this.#startsOf(name, this.#seen.afterAction);
    const isInterrupted = starts.some(({ end }) => end === 'stopped' || end === 'vanished');
    return { name, state: this.#stateOf(name), fate: this.#fateOf(name), isInterrupted };
  }

  #stateOf(part: string): PartState {
    const { phase } = this.#cell;
    const latest = this.#startsOf(part, this.#seen.beforeAction).at(-1);
    if (latest?.end === 'success') return 'done';
    if (latest?.end === 'running') return 'running';
    if (this.#isListed(part, this.#seen.beforeAction) && this.#kind.isRepeated !== true) return 'not done';
    if (latest !== undefined) return 'sleeping';
    if (phase === 'upcoming') return 'upcoming';
    const steps = this.#kind.hasSteps ? (this.#kind.parts ?? whole).names : [];
    const previous = steps[steps.indexOf(part) - 1];
    return previous === undefined || this.#stateOf(previous) === 'done' ? 'waiting' : 'later step';
  }

  #fateOf(part: string): Part['fate'] {
    const { beforeAction, afterAction } = this.#seen;
    const starts = this.#startsOf(part, afterAction);
    const [success, another] = starts.filter(hasSucceeded);
    const isListed = this.#isListed(part, afterAction);
    if (another !== undefined) return 'done twice';
    if (success === undefined) {
      const hasStarted = starts.length > this.#startsOf(part, beforeAction).length;
      if (hasStarted && this.#kind.runsElsewhere !== true) return 'unfinished';
      return isListed ? 'listed' : 'dropped';
    }
    if (isListed) return 'done, but listed';
    const canHold = actions[this.#cell.action].undo !== undefined;
    return canHold && success.startMs >= timesOf(this.#cell.situation).undoMs ? 'held' : 'done';
  }

  #expectedFate(name: string, state: PartState): Fate {
    if (state === 'done') return 'done';
    const { expects, onlyPart = name } = actions[this.#cell.action];
    const usual = (onlyPart === name ? expects : unaffected)[state === 'later step' ? 'waiting' : state];
    const deviation = deviationsOf(this.#cell).find(({ fates }) => fates?.[state] !== undefined);
    return deviation?.fates?.[state] ?? usual;
  }

  #checkFate({ name, state, fate, isInterrupted }: Part): void {
    const expected = this.#expectedFate(name, state);
    this.#demand(fate === expected, `${state} work is ${fate} instead of ${expected}`);
    const interrupts = actions[this.#cell.action].interrupts === true && this.#kind.runsElsewhere !== true;
    const mustEnd = interrupts && state === 'running';
    this.#demand(isInterrupted === mustEnd, `${state} work is ${mustEnd ? 'not ' : ''}interrupted`);
  }

  #checkSameWork({ name }: Part): void {
    const kind = this.#kind;
    const starts = this.#startsOf(name, this.#seen.afterRepair);
    const dateMs = kind.dateOf?.(name) ?? this.#seen.dueMs;
    for (const { params, inputs, variables, node } of starts) {
      this.#demand(variables.DATE === timeText(dateMs), 'an attempt has another date');
      this.#demand(isDeepStrictEqual({ ...params }, kind.paramsOf?.(name) ?? {}), 'an attempt has other parameters');
      this.#demand(isDeepStrictEqual(inputs, kind.inputs ?? []), 'an attempt has other inputs');
      this.#demand(node === starts[0]?.node, 'an attempt has another node');
    }
  }

  #checkRepair({ name }: Part): void {
    const { afterAction, afterRepair } = this.#seen;
    const starts = this.#startsOf(name, afterRepair).length - this.#startsOf(name, afterAction).length;
    if (this.#isListed(name, afterAction)) this.#demand(starts === 1, `a rerun starts listed work ${starts} times`);
    else this.#demand(starts === 0, 'work that is not listed starts later');
    this.#demand(!this.#isListed(name, afterRepair), 'work is listed after the rerun');
  }

  #checkSentences(): void {
    const { printed, beforeAction, afterAction } = this.#seen;
    const isRefused = printed.some(({ exitCode }) => exitCode !== 0);
    if (deviationsOf(this.#cell).some((deviation) => deviation.isRefused)) {
      this.#demand(isRefused, 'the command is not refused');
      return;
    }
    const effects = {
      parts: this.#parts,
      starts: this.#kind.runsElsewhere ? [] : startsBetween(beforeAction, afterAction),
      listed: countListed(afterAction),
      newlyListed: countListed(afterAction) - countListed(beforeAction) - this.#countMissedPings(),
      wasListed: this.#kind.isRepeated === true,
      hasPlannedRuns: this.#kind.isPlanned === true,
      runsElsewhere: this.#kind.runsElsewhere === true,
    };
    const text = printed.map((one) => one.text).join('');
    const statements = actions[this.#cell.action].says({ text, isRefused }, effects);
    for (const [statement, isTrue] of Object.entries(statements))
      this.#demand(isTrue, `not true of the command: ${statement}`);
  }

  /** No later run makes up for a planned one. So people are told if it is not done, except after their own stop. */
  #checkAlert(): void {
    const { action } = this.#cell;
    const isNews = this.#parts.some(({ state, fate }) => state !== 'not done' && fate === 'listed');
    if (this.#kind.isPlanned !== true || this.#kind.isRepeated === true || !isNews) return;
    const isTold = this.#seen.afterAction.messages > this.#seen.beforeAction.messages;
    if (action.startsWith('stop')) this.#demand(!isTold, 'people are told of their own stop');
    else this.#demand(isTold, 'nobody is told');
  }

  /** A restore doesn't list an expected ping. The end of its grace time does, which passes during the action. */
  #countMissedPings(): number {
    const { action, phase } = this.#cell;
    return Number(this.#kind.runsElsewhere === true && action === 'restore' && phase === 'waiting');
  }

  #checkPredictions(): void {
    const { announced, announcedLast, shownNext, nextMs, afterNextWork } = this.#seen;
    const { releaseMs } = timesOf(this.#cell.situation);
    const startsMs = afterNextWork.starts.map(({ startMs }) => startMs);
    // Nobody can predict for how long a pool stays full, or a node cordoned.
    const startsAround = (atMs: number): boolean =>
      startsMs.some((startMs) => startMs > atMs - SLACK_MS && startMs < Math.max(atMs, releaseMs) + SLACK_MS);
    for (const atMs of [...announced, ...announcedLast])
      this.#demand(startsAround(atMs), `the agenda announces a start at ${atMs} ms, which doesn't happen`);
    const includes = (all: readonly number[], atMs: number): boolean =>
      all.some((one) => Math.abs(one - atMs) < SLACK_MS);
    const { undo, removesJob } = actions[this.#cell.action];
    const startsAtOpening = this.#cell.situation === 'waits for its hours' && includes(startsMs, releaseMs);
    if (startsAtOpening && undo === undefined && removesJob !== true)
      this.#demand(includes(announced, releaseMs), "the agenda doesn't announce the start at the opening");
    if (isScheduled(this.#kind) || this.#kind.isPlanned === true)
      this.#demand(includes(announcedLast, nextMs), "the agenda doesn't announce the next work");
    if (isScheduled(this.#kind))
      this.#demand(shownNext === timeText(nextMs).slice(11, 19), `jobs next begins with ${shownNext}`);
  }

  #checkNextWork(): void {
    const starts = startsBetween(this.#seen.afterRepair, this.#seen.afterNextWork);
    const nodes = Math.max(1, this.#kind.agents ?? 1);
    const successes = starts.filter(hasSucceeded).length;
    this.#demand(successes === nodes, `the next work has ${successes} successes instead of ${nodes}`);
  }
}
