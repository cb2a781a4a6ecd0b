import { wallMs, wallMsOf } from '../../../../src/common/units.ts';
import { describeEnding } from '../../../../src/notifications/ending-texts.ts';
import { shortSchedule } from '../../../../src/schedule/foreign-schedules.ts';
import { byWhom } from '../../../../src/state/access/access.ts';
import { onNodeOf } from '../../../../src/state/inbound/records.ts';
import { firstResultOf, plainStates } from '../../../../src/state/runs/attempts/attempt-state.ts';
import { hadNoResult } from '../../../../src/state/runs/attempts/ending-rows.ts';
import { describeEnd } from '../../../../src/state/runs/explanations/delay-reason.ts';
import { runLimits } from '../../../../src/state/runs/limits.ts';
import { isBlocked, isPause } from '../../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord } from '../../../../src/state/runs/records.ts';
import { describeStart } from '../../../../src/state/runs/runs.ts';
import { periodOf } from '../../../../src/state/runs/timing/period.ts';
import { formatClock, formatDuration } from '../../../../src/state/schedules/local-time.ts';
import { latenessMs, startOf } from '../attempt-texts.ts';
import { hadNoPing, pingFacts } from './elsewhere.ts';
import type { Explanation, Fact, FactKind, Neighbour, Situation } from './situation.ts';
import { ranFor, reachVerdict, resultOfAttempt } from './verdict.ts';
import { listNodes } from './wait-texts.ts';

/** Explains why a job ran or didn't run at a certain time: the answer, and the facts that led to it. */
export function explain(
  situation: Situation,
  previous: Neighbour | undefined,
  next: Neighbour | undefined,
): Explanation {
  const verdict = reachVerdict(situation);
  const { atMs, runs } = situation;
  const conditions = [
    ...definitionFacts(situation),
    ...previousFacts(situation, previous),
    ...dayFacts(situation),
    ...pauseFacts(situation),
    ...overlapFacts(situation),
    ...limitFacts(situation),
    ...clusterFacts(situation),
    ...parentFacts(situation),
    ...pingFacts(situation),
  ];
  const timeOf = (one: Fact): number => one.atMs ?? atMs;
  return {
    ...verdict,
    detail: verdict.decidedBy === 'overlap' ? overlapDetail(situation) : '',
    facts: [
      ...conditions.sort((a, b) => timeOf(a) - timeOf(b)),
      ...runs.flatMap((run) => runFacts(run, 'run', situation)),
      // If the job ran at the requested time, the explanation ends with that run. Otherwise, it also mentions the next
      // time at which the job was due or ran.
      ...(next === undefined || runs.length > 0 ? [] : [neighbourFact('next', next)]),
    ],
  };
}

type FactDetails = Pick<Fact, 'run' | 'outcome' | 'definition'>;

const fact = (kind: FactKind, text: string, atMs: number | null, details: FactDetails = {}): Fact => ({
  kind,
  text,
  atMs: atMs === null ? null : wallMs(atMs),
  ...details,
});

const neighbourFact = (kind: FactKind, { answer, atMs, run, outcome }: Neighbour): Fact =>
  fact(kind, answer, atMs, { run, outcome });

/**
 * Returns facts about earlier runs that were still active. If there were none, returns the previous time at which the
 * job was due or ran.
 */
function previousFacts(situation: Situation, previous: Neighbour | undefined): readonly Fact[] {
  const { others, atMs } = situation;
  const active = others.filter(({ scheduledAtMs }) => scheduledAtMs < atMs);
  if (active.length > 0) return active.flatMap((run) => runFacts(run, 'previous', situation));
  return previous === undefined ? [] : [neighbourFact('previous', previous)];
}

function definitionFacts({
  definition,
  createdLater,
  disabledBy,
  deleted,
  times,
  jobTimes,
  quarantine,
  outcome,
  notDone,
  atMs,
}: Situation): readonly Fact[] {
  const facts: Fact[] = [];
  if (deleted !== null) facts.push(fact('deleted', `Deleted${byWhom(deleted)}`, deleted.atMs));
  // A job that has a record from before its creation was deleted, or comes from a backup.
  const arrival = outcome === null && notDone === null ? 'Created' : 'Restored';
  if (createdLater !== null) facts.push(fact('definition', `${arrival}${byWhom(createdLater)}`, createdLater.atMs));
  if (definition === null) return facts;
  const { job, by, isCreated } = definition;
  const schedule =
    job.parentJob === ''
      ? `${job.schedule === '' ? 'no schedule' : `Schedule ${shortSchedule(job.schedule)}`}, ${jobTimes.zone.name}`
      : 'Runs after other jobs';
  const beginning = by !== null && by.atMs > atMs && outcome !== null ? 'Restored' : 'Created';
  const change = by === null ? '' : `. ${isCreated ? beginning : 'Changed'} at ${times.at(by.atMs)}${byWhom(by)}`;
  facts.push(fact('definition', `${schedule}${change}`, by?.atMs ?? null, { definition }));
  if (job.disabled) {
    const who = disabledBy === null ? '' : byWhom(disabledBy);
    facts.push(fact('disabled', `Disabled${who}`, disabledBy?.atMs ?? null));
  }
  if (quarantine !== null) facts.push(fact('disabled', `Disabled because of an error: ${quarantine}`, null));
  const { firstMs, lastMs } = periodOf(job);
  if (job.startsAt !== null) facts.push(fact('period', `Not due before ${times.at(firstMs)}`, firstMs));
  if (job.expiresAt !== null) facts.push(fact('period', `Not due after ${times.at(lastMs)}`, lastMs));
  if (job.hours !== null) facts.push(fact('period', `Only starts in its hours: ${job.hours}`, null));
  return facts;
}

/** Returns facts about the calendars of the job, and about a clock change near the requested time. */
function dayFacts({ definition, due, jobTimes, atMs }: Situation): readonly Fact[] {
  const facts: Fact[] = [];
  const { except = [], only = [] } = definition?.job.calendars ?? {};
  const names = [...except, ...only];
  if (names.length > 0) {
    const day = jobTimes.day(atMs);
    const text =
      due.leftOut?.type === 'calendar'
        ? `The calendar ${due.leftOut.calendar} excludes ${day}`
        : `${day} is not excluded by the calendar${names.length === 1 ? '' : 's'} ${names.join(', ')}`;
    facts.push(fact('calendar', text, atMs));
  } else if (due.isDue) facts.push(fact('calendar', `No calendar excludes ${jobTimes.day(atMs)}`, atMs));
  const change = findClockChange(jobTimes.zone.offsetMs, atMs);
  if (change === null) return facts;
  const [beforeMs, afterMs] = [jobTimes.zone.offsetMs(change - 1_000), jobTimes.zone.offsetMs(change)];
  const [before, after] = [beforeMs, afterMs].map((offsetMs) => formatClock(change + offsetMs));
  const effect =
    afterMs > beforeMs
      ? `forward from ${before} to ${after}`
      : `back from ${before} to ${after}, so this hour occurred twice`;
  facts.push(fact('clock_change', `Clocks were set ${effect}`, change));
  return facts;
}

/** A clock change is only mentioned if it is less than this time away. */
const CLOCK_CHANGE_MS = 3 * 3_600_000;

/** Returns when the UTC offset changed shortly before or after a time. Null if it didn't. */
function findClockChange(offsetMs: (atMs: number) => number, atMs: number): number | null {
  let [lowMs, highMs] = [Math.floor((atMs - CLOCK_CHANGE_MS) / 1_000), Math.floor((atMs + CLOCK_CHANGE_MS) / 1_000)];
  const before = offsetMs(lowMs * 1_000);
  if (offsetMs(highMs * 1_000) === before) return null;
  while (highMs - lowMs > 1) {
    const middleMs = Math.floor((lowMs + highMs) / 2);
    if (offsetMs(middleMs * 1_000) === before) lowMs = middleMs;
    else highMs = middleMs;
  }
  return highMs * 1_000;
}

function pauseFacts(situation: Situation): readonly Fact[] {
  const { pauses, pausedAfterFailures, outcome, times, due, atMs, nowMs } = situation;
  if (situation.isSkipped || outcome?.reason?.code === 'skipped_by_user')
    return [fact('pause', 'A user has skipped this run', null)];
  if (pausedAfterFailures !== null && atMs > nowMs)
    return [fact('pause', `Paused because of ${pausedAfterFailures} failures in a row, until a run succeeds`, null)];
  if (pauses.length === 0) {
    if (outcome !== null && isPause(outcome.reason))
      return [fact('pause', 'The schedule was paused. The pause has ended', outcome.firstMs)];
    // Pauses that have ended are not stored. So for a time in the past, it is only known whether the job was paused if
    // the outcome is stored.
    return due.isDue && (outcome !== null || atMs > nowMs) ? [fact('pause', 'Not paused', atMs)] : [];
  }
  return pauses.map(({ fromMs, untilMs, by, reason }) => {
    const why = reason === '' ? '' : `: ${reason}`;
    return fact('pause', `Paused until ${times.at(untilMs)}${byWhom({ who: by || 'local' })}${why}`, fromMs);
  });
}

const overlapRules: Readonly<Record<string, string>> = {
  forbid: 'A run is skipped if the previous one is still active (concurrency: forbid)',
  queue: 'A run waits until the previous one has ended (concurrency: queue)',
  replace: 'A run stops the previous one (concurrency: replace)',
};

function overlapFacts({ definition, atMs }: Situation): readonly Fact[] {
  const rule = overlapRules[definition?.job.concurrency ?? ''];
  return rule === undefined ? [] : [fact('overlap', rule, atMs)];
}

/** Describes the run that prevented or delayed another one. */
function overlapDetail({ others, times, usualMs, offline }: Situation): string {
  const [run] = others;
  if (run === undefined) return '';
  const usual = usualMs === null ? '' : `, usually ${formatDuration(usualMs)}`;
  const state = run.progress?.waitingFor ? `is waiting: ${run.progress.waitingFor}` : 'is still running';
  const isRunning = offline.has(run.node) ? 'may still be running, because the node is offline' : state;
  const end = run.state.result === 'running' ? isRunning : `took ${ranFor(run)}${usual}`;
  return `The run of ${times.at(run.scheduledAtMs)} on ${run.node} ${end}`;
}

const countedAttempts = (most: number): string => `At most ${most} concurrent attempt${most === 1 ? '' : 's'}`;

function limitFacts({ definition, poolSize, atMs }: Situation): readonly Fact[] {
  const { maxExecutions = null, pool = null } = definition?.job ?? {};
  return [
    ...(maxExecutions === null ? [] : [fact('limit', `${countedAttempts(maxExecutions)} of the job`, atMs)]),
    ...(pool === null || poolSize === null
      ? []
      : [fact('limit', `${countedAttempts(poolSize)} in the pool ${pool}`, atMs)]),
  ];
}

/** Returns facts about the nodes of the job, missed due times, and a missing leader. */
function clusterFacts({
  outcome,
  nodeProblem,
  matchNodes,
  leaderlessSinceMs,
  times,
  atMs,
}: Situation): readonly Fact[] {
  const { nodes, caseMismatch, exclusions } = matchNodes();
  const facts: Fact[] = [];
  if (nodeProblem !== null) facts.push(fact('nodes', `At the moment, ${nodeProblem}`, null));
  else if (nodes !== null) {
    const tags = nodes.tags.length === 0 ? '' : ` with ${nodes.tags.join(' and ')}`;
    const offline = nodes.offline.length === 0 ? '' : `, ${listNodes(nodes.offline)} offline`;
    const count = `${nodes.live} of ${nodes.all} ${nodes.all === 1 ? 'node' : 'nodes'}`;
    facts.push(fact('nodes', `${count}${tags} up${offline}`, atMs));
  }
  if (nodeProblem === null && caseMismatch !== null)
    facts.push(fact('nodes', `The job doesn't run on each node: ${caseMismatch}. Tags are case-sensitive`, null));
  for (const text of exclusions) facts.push(fact('nodes', text, null));
  // Requests have no due times. They only share a range if they happen to be evenly spaced.
  if (outcome?.kind === 'missed' && outcome.isRequest !== true && !isBlocked(outcome.reason)) {
    const { firstMs, lastMs, count } = outcome;
    const range =
      count === 1 ? '1 due time was' : `${count} due times from ${times.at(firstMs)} to ${times.at(lastMs)} were`;
    facts.push(fact('leader', `${range} missed`, firstMs));
  }
  if (leaderlessSinceMs !== null) facts.push(fact('leader', 'Since then, there has been no leader', leaderlessSinceMs));
  return facts;
}

const parentFacts = ({ parents, times, outcome }: Situation): readonly Fact[] =>
  parents.map(({ job, result, atMs, run, absentMs }) => {
    if (absentMs !== undefined)
      return fact('parent', `${job} didn't run at ${times.at(absentMs)}`, absentMs, { outcome: 'missed' });
    if (atMs === null && isBlocked(outcome?.reason))
      return fact('parent', `${job} has no result for this cycle. If it was disabled or skipped, backfill it`, null);
    if (atMs === null) return fact('parent', `No earlier run of ${job} is stored`, null);
    const text = result === null ? `${job} started at ${times.at(atMs)}` : describeEnd(job, result, times.at(atMs));
    return fact('parent', text, atMs, { run, outcome: result });
  });

function runFacts(run: AttemptRecord, kind: 'run' | 'previous', { times }: Situation): readonly Fact[] {
  const { attempt, state, stop, stoppedBy, cause, ending } = run;
  const outcome = firstResultOf(run);
  if (hadNoPing(run))
    return [fact(kind, 'No ping had arrived', wallMsOf(run.finishedAtNs), { run, outcome: 'failed' })];
  const lateMs = latenessMs(run);
  const isLate = cause === 'schedule' && attempt === 1 && lateMs > runLimits.lateStartThresholdMs;
  const start = attempt === 1 ? describeStart(run, (atMs) => times.at(atMs)) : `Attempt ${attempt} started`;
  const delay = isLate ? `, ${formatDuration(lateMs)} late` : '';
  const started = fact(kind, `${start}${onNodeOf(run)}${delay}`, startOf(run), { run });
  if (outcome === 'running') return [started];
  const stopped = stoppedBy === undefined ? 'Stopped' : `Stopped by ${stoppedBy}`;
  const ends = { success: 'Succeeded', failed: stop === null ? 'Failed' : stopped, lost: 'Lost' } as const;
  const correction =
    state.type !== 'corrected'
      ? ''
      : `. ${onNodeOf(run) === '' ? 'A ping' : state.isByApplication || hadNoResult(run) ? 'The application' : 'Its node'} later reported that it ${state.result === 'success' ? 'succeeded' : 'failed'}`;
  const how = outcome === 'failed' && stop === null && ending !== undefined ? describeEnding(ending) : '';
  const endMs = wallMsOf(run.finishedAtNs);
  const warnings = kind === 'run' && run.warning !== undefined ? [`Warning: ${run.warning}`] : [];
  return [
    started,
    ...warnings.map((text) => fact(kind, text, null)),
    fact(kind, `${ends[outcome]}${onNodeOf(run)} after ${ranFor(run)}${how && `: ${how}`}${correction}`, endMs, {
      run,
      // If the attempt was lost and its node reported a result later, that result is ignored here, because the text
      // mentions it separately.
      outcome: resultOfAttempt({ ...run, state: plainStates[outcome] }),
    }),
  ];
}
