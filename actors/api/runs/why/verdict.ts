import { describeEnding } from '../../../../src/notifications/ending-texts.ts';
import { capital } from '../../../../src/notifications/problem-titles.ts';
import { hasDueTimes } from '../../../../src/schedule/kinds.ts';
import { byWhom } from '../../../../src/state/access/access.ts';
import { noNode, onNodeOf } from '../../../../src/state/inbound/records.ts';
import { describeFullDisk } from '../../../../src/state/nodes/full-disks.ts';
import { hadNoResult } from '../../../../src/state/runs/attempts/ending-rows.ts';
import { shutdownLines } from '../../../../src/state/runs/attempts/endings.ts';
import { describeEnd, startsAfter } from '../../../../src/state/runs/explanations/delay-reason.ts';
import { describeNextAttempt, nextAttemptOf } from '../../../../src/state/runs/explanations/next-attempt.ts';
import { describeSkip, reasonText } from '../../../../src/state/runs/explanations/reason-texts.ts';
import { describeMark, describeRepetition } from '../../../../src/state/runs/explanations/repetition.ts';
import { NO_RESPONSE_ADVICE } from '../../../../src/state/runs/explanations/shown-failure.ts';
import { runLimits } from '../../../../src/state/runs/limits.ts';
import { explainsResult, isBlocked } from '../../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord, RunResult } from '../../../../src/state/runs/records.ts';
import {
  hasSucceeded,
  isRunningAgain,
  isRunResult,
  knownResultOf,
} from '../../../../src/state/runs/results/run-results.ts';
import { isTrialRun } from '../../../../src/state/runs/runs.ts';
import { periodOf } from '../../../../src/state/runs/timing/period.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { formatDuration, LocalTimes } from '../../../../src/state/schedules/local-time.ts';
import { durationMs, latenessMs, startOf } from '../attempt-texts.ts';
import { verdictOnAwaited } from './elsewhere.ts';
import type { FactKind, Situation, Verdict } from './situation.ts';
import { describeWait, waitTexts } from './wait-texts.ts';

/** Answers why a job ran or didn't run at a certain time. */
export function reachVerdict(situation: Situation): Verdict {
  const verdict =
    verdictOnNote(situation) ??
    verdictOnAwaited(situation) ??
    verdictOnRun(situation) ??
    verdictOnAbsence(situation) ??
    (situation.atMs > situation.nowMs ? verdictOnFuture(situation) : verdictOnUnknown(situation));
  const dismissal = situation.isDismissed ? '. A user has dismissed this run' : '';
  const late = situation.lateResult === '' ? '' : `. ${situation.lateResult}`;
  return {
    ...verdict,
    answer: `${verdict.answer}${late}${trialText(situation)}${dismissal}${repetitionText(situation)}`,
  };
}

/** Says that the run had a different command or environment than the job, to be appended to the answer. */
const trialText = ({ runs }: Situation): string =>
  runs.some(isTrialRun) ? '. The run had a different command or environment than the job' : '';

/** Describes the run that has repeated this one, to be appended to the answer. */
const repetitionText = ({ record, repetition, times }: Situation): string =>
  repetition === null || (record?.startedBy?.how === 'done' && repetition.runStamp === record.runStamp)
    ? ''
    : `. ${capital(describeRepetition(repetition, (atMs) => times.at(atMs)))}`;

const LATE_MS = runLimits.lateStartThresholdMs;

export const ranFor = (run: AttemptRecord): string => formatDuration(durationMs(run));

/** Returns an attempt that hasn't ended. Undefined if all have ended. */
export const runningOf = (runs: readonly AttemptRecord[]): AttemptRecord | undefined =>
  runs.findLast(({ state }) => state.result === 'running');

function verdictOnRun(situation: Situation): Verdict | null {
  const { record, outcome, runs, waiting, times } = situation;
  const running = runningOf(runs);
  const [work] = waiting;
  if (work !== undefined && running === undefined) {
    const next = nextAttemptOf(work, situation.definition?.job, situation.nowMs);
    if (next !== null) {
      const answer = capital(describeNextAttempt(next, (atMs) => times.at(atMs)));
      return { outcome: 'waiting', answer, decidedBy: 'run' };
    }
    const wait = describeWait(work, situation);
    const state = {
      start: runs.length === 0 ? 'Not started yet' : 'Not finished yet',
      child: 'Not started yet',
      retry: 'Failed and not retried yet',
      rerun: 'Lost and not repeated yet',
    };
    return { outcome: 'waiting', answer: `${state[work.reason]}: ${wait.text}`, decidedBy: wait.kind };
  }
  if (running !== undefined) {
    const waits = running.progress?.waitingFor ? `. It is waiting: ${running.progress.waitingFor}` : '';
    // The text is about the present, so it needs the date even if the run began on the day that was asked for.
    const since = new LocalTimes(times.zone, situation.nowMs).at(startOf(running));
    const answer = `Still running${onNodeOf(running)} since ${since}${lateText(situation)}${waits}`;
    return { outcome: 'running', answer, decidedBy: lateKind(situation) };
  }
  // If retention has deleted the run, the history still has its result.
  const result = record === null ? (outcome?.kind ?? null) : record.result;
  return isRunResult(result) ? verdictOnEnd(situation, result) : null;
}

/** Returns how a single attempt ended, whatever the results on other nodes were. Null if it is still running. */
export function resultOfAttempt(attempt: AttemptRecord): RunResult | null {
  if (attempt.state.result === 'running') return null;
  if (attempt.stop !== null) return attempt.stop === 'request' ? 'stopped' : 'replaced';
  return knownResultOf(attempt);
}

function verdictOnEnd(situation: Situation, end: RunResult): Verdict {
  const { runs } = situation;
  // Uses an attempt that ended in the same way as the whole run. Attempts on other nodes may have ended
  // differently.
  const last = runs.findLast((run) => resultOfAttempt(run) === end) ?? runs.at(-1);
  const decidedBy = end === 'succeeded' ? lateKind(situation) : end === 'replaced' ? 'overlap' : 'run';
  if (last === undefined)
    return { outcome: end, answer: `${endTexts[end]}; details of this run are no longer stored`, decidedBy };
  if (situation.record?.startedBy?.how === 'done')
    return {
      outcome: end,
      answer: capital(describeMark(situation.record, situation.times.at(startOf(last)))),
      decidedBy,
    };
  const attempts = Math.max(...runs.map(({ attempt }) => attempt));
  const onNode = new Set(runs.map(({ node }) => node)).size === 1 ? onNodeOf(last) : '';
  const tries = end === 'succeeded' ? ` at attempt ${attempts}` : ` after ${attempts} attempts`;
  const took = attempts === 1 ? ` after ${ranFor(last)}` : tries;
  const answers: Readonly<Record<RunResult, string>> = {
    succeeded: `Succeeded${onNode}${took}`,
    failed: `Failed${onNode}${took}${interruptionText(last)}`,
    partially_failed: runs.every(hasSucceeded)
      ? `Succeeded${onNode || ' on only some nodes'}${took}`
      : endTexts.partially_failed,
    lost: `Lost: ${lossText(last)}${situation.isRemoved(last.node) ? `. ${last.node} was removed from the cluster` : ''}`,
    stopped: `Stopped by ${last.stoppedBy ?? 'a user'} after ${ranFor(last)}`,
    replaced: `Stopped after ${ranFor(last)}, because the next run replaced it`,
  };
  const reason = situation.record?.reason;
  const leftOut = explainsResult(reason) ? `; ${reasonText(reason)}` : '';
  return { outcome: end, answer: `${answers[end]}${lateText(situation)}${leftOut}`, decidedBy };
}

/** Says why Carillon has ended a failed attempt, if the job itself may be fine. To be appended to the answer. */
function interruptionText({ ending }: AttemptRecord): string {
  if (ending?.code === 'no_response') return `: ${describeEnding(ending)}, but ${NO_RESPONSE_ADVICE}`;
  return ending !== undefined && Object.values(shutdownLines).includes(ending.line) ? `: ${ending.line}` : '';
}

function lossText(attempt: AttemptRecord): string {
  const { node, ending, state } = attempt;
  if (isRunningAgain(attempt))
    return `${node} stopped responding during the run, but has returned, and is still running it`;
  if (hadNoResult({ ending }) || node === noNode)
    return state.type === 'lost' && ending !== undefined
      ? describeEnding(ending)
      : 'a failure was reported after the deadline';
  return `${node} stopped responding during the run${state.type === 'lost' ? '' : ', and later reported that it failed'}`;
}

const endTexts: Readonly<Record<RunResult, string>> = {
  succeeded: 'Succeeded',
  failed: 'Failed',
  partially_failed: 'Failed on some nodes and succeeded on others',
  lost: 'Lost: its node stopped responding during the run',
  stopped: 'Stopped by a user',
  replaced: 'Stopped, because the next run replaced it',
};

/** Describes a late start, to be appended to the answer. Empty if the run started on time. */
function lateText(situation: Situation): string {
  const [first] = situation.runs;
  if (first === undefined || first.node === noNode || first.cause !== 'schedule' || latenessMs(first) <= LATE_MS)
    return '';
  const reason =
    situation.waitedFor === null ? 'its node started it late' : waitTexts[situation.waitedFor].past(situation);
  return `, but started ${formatDuration(latenessMs(first))} late: ${reason}`;
}

/** Returns the kind of the fact that explains a late start, or `run` if the run started on time. */
const lateKind = (situation: Situation): FactKind =>
  lateText(situation) === '' || situation.waitedFor === null ? 'run' : waitTexts[situation.waitedFor].kind;

/** Returns the answer for a due time that was skipped or missed. */
function verdictOnNote(situation: Situation): Verdict | null {
  const { outcome, runs } = situation;
  if (outcome === null || (outcome.kind !== 'skipped' && outcome.kind !== 'missed') || outcome.reason === undefined)
    return null;
  // If there are attempts of the scheduled run, it was only skipped on some of its nodes, and hasn't ended on the
  // others. So it doesn't count as skipped here.
  if (runs[0]?.cause === 'schedule') return null;
  const { text, kind } = describeSkip(outcome.reason, situation);
  const result = outcome.kind;
  const sequel = kind === 'pause' ? afterPauseText(situation) : '';
  if (!isBlocked(outcome.reason))
    return {
      outcome: result,
      answer: `${result === 'missed' ? 'Missed' : 'Skipped'}: ${situation.outage ?? text}${sequel}`,
      decidedBy: kind,
    };
  return { outcome: result, answer: `Didn't run: ${situation.blockage || text}`, decidedBy: kind };
}

/** Says what becomes of a run that a pause has skipped, to be appended to the answer. */
function afterPauseText({ isSkipped, runsAfterPause, notDone }: Situation): string {
  if (notDone !== null) return '';
  if (isSkipped) return '. A user has also skipped the run after the pause';
  return runsAfterPause ? '. The job runs once when the pause ends, for the last time at which it was due' : '';
}

const notDue = (answer: string, decidedBy: FactKind): Verdict => ({ outcome: 'not_due', answer, decidedBy });
const notStored = (answer: string): Verdict => ({ outcome: 'not_stored', answer, decidedBy: 'definition' });
const upcoming = (answer: string, decidedBy: FactKind): Verdict => ({ outcome: 'upcoming', answer, decidedBy });

/** Returns why the job had no run at the given time, although nothing went wrong. Null if the job was due. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function verdictOnAbsence(situation: Situation): Verdict | null {
  const { definition, createdLater, deleted, disabledBy, times, atMs, nowMs, due, quarantine } = situation;
  const isFuture = atMs > nowMs;
  const not = isFuture ? "Won't run" : "Didn't run";
  if (deleted !== null && deleted.atMs <= atMs)
    return notDue(`${not}: the job was deleted at ${times.at(deleted.atMs)}${byWhom(deleted)}`, 'deleted');
  if (definition === null) {
    if (createdLater === null) return notStored('Not known: the definition of the job at that time is not stored');
    const creation = `${times.at(createdLater.atMs)}${byWhom(createdLater)}`;
    return notDue(`The job didn't exist yet: it was created at ${creation}`, 'definition');
  }
  const { job } = definition;
  if (isFuture && quarantine !== null) return notDue(`${not}: the job was disabled because of an error`, 'disabled');
  if (job.disabled) {
    const since = disabledBy === null ? '' : ` at ${times.at(disabledBy.atMs)}${byWhom(disabledBy)}`;
    return notDue(`${not}: the job was disabled${since}`, 'disabled');
  }
  if (job.parentJob !== '') return verdictOnChild(situation);
  if (!hasDueTimes(job.schedule) && (job.trigger ?? job.heartbeat) !== null)
    return notDue(
      `${not}: no ${job.trigger === null ? 'ping' : 'webhook'} has started the job at this time`,
      'request',
    );
  if (!hasDueTimes(job.schedule))
    return notDue('Not due: the job has no schedule and only runs manually', 'definition');
  const { firstMs: startsMs, lastMs: expiresMs } = periodOf(job);
  if (atMs < startsMs)
    return notDue(`Not due: the schedule of the job only takes effect at ${times.at(startsMs)}`, 'period');
  if (atMs > expiresMs)
    return notDue(`Not due: the job ${isFuture ? 'expires' : 'expired'} at ${times.at(expiresMs)}`, 'period');
  if (due.leftOut !== null) return verdictOnLeftOut(situation, due.leftOut);
  if (due.isDue) return null;
  if (!due.isKnown)
    return notStored('Not known: the time from which the schedule counts its intervals is no longer stored');
  const change = due.changedBy;
  const reason =
    change === null
      ? `: ${nearestText(situation)}`
      : `, because the schedule was changed at ${times.at(change.atMs)}${byWhom(change)}`;
  return notDue(`Not due at ${times.time(atMs)}${reason}`, 'definition');
}

function verdictOnLeftOut(
  { jobTimes, atMs, nowMs }: Situation,
  leftOut: NonNullable<Situation['due']['leftOut']>,
): Verdict {
  if (leftOut.type === 'hours')
    return notDue(
      `Not due: it is outside the hours of the job (${leftOut.hours}), and a later run takes its place`,
      'period',
    );
  if (leftOut.type === 'clock_change')
    return notDue('Not due: its local time was skipped when clocks were set forward', 'clock_change');
  const label = leftOut.label === '' ? '' : ` (${leftOut.label})`;
  const verb = atMs > nowMs ? 'excludes' : 'excluded';
  return notDue(`Not due: the calendar ${leftOut.calendar} ${verb} ${jobTimes.day(atMs)}${label}`, 'calendar');
}

function nearestText({ due: { previousMs, nextMs }, times, nowMs }: Situation): string {
  const when = (dueMs: number): string => `${dueMs > nowMs ? 'is' : 'was'} ${times.at(dueMs)}`;
  if (previousMs === null)
    return nextMs === null ? 'the schedule has no due times' : `the first due time ${when(nextMs)}`;
  return `the previous due time ${when(previousMs)}${nextMs === null ? '' : `, the next one ${when(nextMs)}`}`;
}

/** Returns why a job that is started by other jobs had no run. */
function verdictOnChild(situation: Situation): Verdict {
  const { parents, parentDelay, awaitedParents, definition, times, atMs, nowMs } = situation;
  const no = (answer: string): Verdict => notDue(answer, 'parent');
  const on = definition?.job.after?.on ?? 'success';
  const names = parents.map(({ job }) => job).join(' and ');
  if (atMs > nowMs) return no(`The job has no schedule: it runs after ${names}`);
  if (situation.holdsDelivery) return verdictOnHeld(situation);
  // The chain's page says the same.
  if (
    awaitedParents.length > 0 &&
    parents.every(({ result }) => result === null || startsAfter(on, result)) &&
    nowMs - atMs < LATE_MS
  )
    return { outcome: 'waiting', answer: `Waiting for ${awaitedParents.join(' and ')}`, decidedBy: 'parent' };
  const running = parents.find(
    ({ result, atMs: sinceMs, retry }) => result === null && sinceMs !== null && retry === null,
  );
  const unfit = parents.find(({ result }) => result !== null && !startsAfter(on, result));
  const ended =
    unfit?.result == null || unfit.atMs === null ? '' : describeEnd(unfit.job, unfit.result, times.at(unfit.atMs));
  if (running === undefined && parentDelay !== '' && parentDelay !== ended) return no(`Didn't run: ${parentDelay}`);
  if (ended !== '') return no(`Didn't run: ${ended}, and the job only runs after a ${on}`);
  if (running?.atMs != null) return no(`Didn't run: ${running.job} was still running since ${times.at(running.atMs)}`);
  if (awaitedParents.length > 0) return no(`Didn't run: still waiting for ${awaitedParents.join(' and ')} to end`);
  return no(`Didn't run: no run of ${names} had ended at that time`);
}

function verdictOnHeld({ pauses, pausedAfterFailures }: Situation): Verdict {
  const isPaused = pauses.length > 0 || pausedAfterFailures !== null;
  const reason = isPaused ? 'deliveries wait while the job is paused' : 'deliveries wait for their turn';
  return { outcome: 'waiting', answer: `Not started yet: ${reason}`, decidedBy: isPaused ? 'pause' : 'parent' };
}

const fullDiskText = ({ fullDisk, times }: Situation): string | null =>
  fullDisk && describeFullDisk(fullDisk, (atMs) => times.at(atMs));

function verdictOnFuture(situation: Situation): Verdict {
  const { atMs, times, pauses, pausedAfterFailures, nodeProblem, leaderlessSinceMs } = situation;
  const [pause] = pauses;
  const when = `${times.time(atMs)} on ${times.day(atMs)}`;
  const paused = (reason: string): Verdict => upcoming(`Won't run at ${when}: ${reason}`, 'pause');
  if (situation.isSkipped) return paused('a user has skipped this run');
  if (pause !== undefined)
    return paused(`schedules are paused until ${times.at(pause.untilMs)}${byWhom({ who: pause.by || 'local' })}`);
  if (pausedAfterFailures !== null)
    return paused(`the schedule is paused because of ${pausedAfterFailures} failures in a row`);
  if (leaderlessSinceMs !== null) {
    const since = times.at(leaderlessSinceMs);
    return upcoming(`Will run at ${when} if there is a leader by then: there has been none since ${since}`, 'leader');
  }
  const disk = fullDiskText(situation);
  if (disk !== null) return upcoming(`Will run at ${when} if there is disk space by then: ${disk}`, 'leader');
  if (situation.definition?.job.heartbeat) return upcoming(`A ping is expected at ${when}`, 'definition');
  if (situation.startsMs > atMs)
    return upcoming(
      `Will be due at ${when}, and start at ${times.at(situation.startsMs)}, when its hours open`,
      'period',
    );
  return nodeProblem === null
    ? upcoming(`Will run at ${when}`, 'definition')
    : upcoming(`Will only run at ${when} if a node joins: ${nodeProblem}`, 'nodes');
}

/** Returns the answer for a due time about which nothing is stored. */
function verdictOnUnknown(situation: Situation): Verdict {
  const { atMs, nowMs, times, leaderlessSinceMs, nodeProblem, onNodeSinceMs } = situation;
  if (onNodeSinceMs !== undefined && atMs < onNodeSinceMs)
    return notStored(`No run is stored: this node has had the current schedule since ${times.at(onNodeSinceMs)}`);
  if (leaderlessSinceMs !== null && atMs >= leaderlessSinceMs - LATE_MS) {
    const answer = `Not started yet: there has been no leader since ${times.at(leaderlessSinceMs)}`;
    return { outcome: 'waiting', answer, decidedBy: 'leader' };
  }
  const disk = fullDiskText(situation);
  // The disk is only known to be full after it has refused a start.
  if (disk !== null && atMs >= (situation.fullDisk?.sinceMs ?? 0) - scheduleLimits.catchupWindowMs)
    return { outcome: 'waiting', answer: `Not started yet: ${disk}`, decidedBy: 'leader' };
  if (nowMs - atMs < scheduleLimits.catchupWindowMs) {
    const answer = `Not started yet: ${nodeProblem ?? 'the servers are starting it'}`;
    return { outcome: 'waiting', answer, decidedBy: nodeProblem === null ? 'leader' : 'nodes' };
  }
  const isOld = nowMs - atMs > runLimits.outcomeDays * 86_400_000;
  const reason = isOld ? `outcomes are only stored for ${runLimits.outcomeDays} days` : 'its outcome is not stored';
  return notStored(`The job was due, but ${reason}`);
}
