import { check } from '../../../support/observer/checker.ts';
import { dueTimesByHand } from '../../../support/observer/due-times.ts';
import type { DueTime, ObservedStart, Recorded } from '../../../support/observer/history.ts';
import { type Loss, unexplainedLosses } from '../../../support/observer/losses.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import type { Asked, Episode } from './episode.ts';
import { type FleetJob, isExclusive } from './fleet.ts';
import { wrongRuns } from './hand-runs.ts';

export interface Verdict {
  /** A message for each violation of a guarantee. */
  readonly wrong: readonly string[];
  /** How much was checked. */
  readonly counts: Readonly<Record<string, number>>;
}

/** The text that the processor `log` stores instead of the output. */
const processedOutput = 'Output in dkron log';
/**
 * The expected values of some limits: stored records of missed and skipped runs per job, the longest delay of a late
 * run, and the number of concurrent starts. They aren't imported from the product, because then a wrong
 * value there wouldn't be detected.
 */
const expectedLimits = { notesPerJob: 100, catchupWindowMs: 60_000, maxConcurrentStarts: 32 } as const;
/**
 * A start is late if it happens more than this time after its due time, and also after the last restart. The total
 * downtime is added, so that the node can catch up. The catch-up window can't be used for this check, because an
 * episode is shorter.
 */
const lateAfterMs = 15_000;
/** If a job is created or disabled this shortly before a due time, it may run at that time or not. */
const doubtMs = 2_000;

interface Shown {
  readonly id: string;
  /** A string, because a JavaScript number can't hold its 19 digits exactly. */
  readonly group: string;
  readonly attempt: number;
  readonly success: boolean;
  readonly started_at: string;
  readonly finished_at: string;
  readonly output: string;
}

interface JobRecords {
  readonly job: { readonly success_count: number; readonly error_count: number };
  readonly executions: readonly Shown[];
  readonly losses: readonly { readonly execution: string; readonly scheduled_at: string }[];
  readonly notes: readonly Note[];
}

interface Note {
  readonly state: 'missed' | 'skipped';
  readonly from: string;
  readonly to: string;
  readonly count: number;
  readonly reason: string;
}

/** Compares the starts and ends that were observed with the records of the node. */
export async function judge(episode: Episode): Promise<Verdict> {
  const { node, observer, fleet, writers } = episode;
  const wrong = [...episode.survivors, ...writers.flatMap((writer) => writer.wrong)];
  const records: Recorded[] = [];
  const dueTimes: DueTime[] = [];
  const losses: Loss[] = [];
  const notesByJob = new Map<string, readonly Note[]>();
  const counts = {
    executions: 0,
    missed: 0,
    skipped: 0,
    'outputs processed': 0,
    'incomplete histories': 0,
  };
  const seen = new Map<string, number>();
  for (const { execution } of observer.starts) seen.set(execution, (seen.get(execution) ?? 0) + 1);
  for (const [attempt, times] of seen) if (times > 1) wrong.push(`${attempt} was started ${times} times`);
  for (const job of fleet) {
    const jobRecords = await readJobRecords(node, job.name);
    wrong.push(...contradictions(job.name, jobRecords, episode, seen));
    dueTimes.push(...dueTimesOf(job, episode, jobRecords));
    if (completeSinceMs(jobRecords) > 0) counts['incomplete histories'] += 1;
    records.push(...recordsOf(job.name, jobRecords));
    notesByJob.set(job.name, jobRecords.notes);
    losses.push(...lossesOf(jobRecords));
    counts.executions += jobRecords.executions.length;
    for (const { state, count } of jobRecords.notes) counts[state] += count;
    counts['outputs processed'] += jobRecords.executions.filter(({ output }) => output === processedOutput).length;
  }
  for (const { runs } of writers) {
    const jobRecords = await readJobRecords(node, runs.job);
    wrong.push(...contradictions(runs.job, jobRecords, episode, seen));
    wrong.push(...wrongRuns(runs, jobRecords.executions, sum(jobRecords.notes.map(({ count }) => count))));
    losses.push(...lossesOf(jobRecords));
  }
  const restartsMs = episode.outages.map(({ toMs }) => toMs);
  const downMs = sum(episode.outages.map(({ fromMs, toMs }) => toMs - fromMs));
  const scheduled = new Set(fleet.map(({ name }) => name));
  const starts = observer.starts.filter(({ job, attempt }) => attempt === 1 && scheduled.has(job));
  const exclusive = new Set(fleet.filter(isExclusive).map(({ name }) => name));
  const findings = check(
    { dueTimes, starts, records, restartsMs },
    {
      lateAfterMs: lateAfterMs + downMs,
      earlyWithinMs: 1_000,
      catchupWindowMs: expectedLimits.catchupWindowMs,
      exclusive,
    },
  );
  for (const [kind, found] of Object.entries(findings)) {
    for (const one of found)
      wrong.push(`${kind}: ${JSON.stringify({ ...one, reasons: reasonsAt(notesByJob.get(one.job) ?? [], one.atMs) })}`);
  }
  // For each kill, the maximum number of lost attempts whose start wasn't observed. Some are recorded, but their
  // process hasn't started yet. Others are killed before they have reported their start.
  const deaths = {
    overMs: episode.outages.map(({ struckMs }) => struckMs),
    mostUnseen: 2 * expectedLimits.maxConcurrentStarts,
    jobsSurvive: episode.jobsSurvive,
  };
  for (const loss of unexplainedLosses(losses, seen, deaths))
    wrong.push(`lost without a reason: ${JSON.stringify(loss)}`);
  return {
    wrong,
    counts: {
      kills: episode.outages.length,
      'due times': dueTimes.length,
      starts: observer.starts.length,
      ...counts,
      lost: losses.length,
      'lost without an observed start': losses.filter(({ execution }) => !seen.has(execution)).length,
      'writes acknowledged': sum(writers.map(({ acknowledged }) => acknowledged)),
      'jobs toggled': sum(writers.map(({ toggled }) => toggled)),
      'runs by hand acknowledged': sum(writers.map(({ runs }) => runs.launches.length)),
      'writes without an answer': sum(writers.map(({ unanswered }) => unanswered)),
      'reads compared': sum(writers.map(({ read }) => read)),
      'ms down': downMs,
    },
  };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);

const reasonsAt = (notes: readonly Note[], atMs: number): string[] =>
  notes.filter(({ from, to }) => Date.parse(from) <= atMs && atMs <= Date.parse(to)).map(({ reason }) => reason);

async function readJobRecords(node: NodeProcess, name: string): Promise<JobRecords> {
  const get = async (target: string): Promise<never> => {
    const answer = await node.request({ method: 'GET', path: target });
    if (answer.status !== 200) throw new Error(`GET ${target}: ${answer.status} ${answer.text}`);
    return JSON.parse(answer.text.replaceAll(/"group":(\d+)/g, '"group":"$1"')) as never;
  };
  const notes: JobRecords['notes'] = [
    ...((await get(`/v1/launches?state=missed&job=${name}`)) as JobRecords['notes']),
    ...((await get(`/v1/launches?state=skipped&job=${name}`)) as JobRecords['notes']),
  ];
  return {
    job: await get(`/v1/jobs/${name}`),
    executions: await get(`/v1/jobs/${name}/executions`),
    losses: await get(`/v1/launches?state=lost&job=${name}`),
    notes,
  };
}

/** Checks that the counters of a job match its history, and that the history matches the observed starts and ends. */
function contradictions(
  name: string,
  { job, executions }: JobRecords,
  { observer }: Episode,
  seen: ReadonlyMap<string, number>,
): string[] {
  const wrong: string[] = [];
  const succeeded = executions.filter(({ success }) => success);
  const counters = [job.success_count, job.error_count];
  const expected = [succeeded.length, executions.length - succeeded.length];
  if (counters.join() !== expected.join())
    wrong.push(`counters of ${name} are ${counters}, its history has ${expected}`);
  for (const { id } of succeeded) {
    if (!seen.has(id)) wrong.push(`${id} of ${name} succeeded, but its start was not observed`);
    else if (!observer.ended.has(id)) wrong.push(`${id} of ${name} succeeded, but its end was not observed`);
  }
  const known = new Set(executions.map(({ id }) => id));
  for (const { job: of, execution } of observer.starts) {
    if (of === name && !known.has(execution)) wrong.push(`${execution} of ${name} was started, but has no record`);
  }
  return wrong;
}

/**
 * Records of missed and skipped runs may have been removed if they were due before this time. 0 if all of them are
 * stored.
 */
const completeSinceMs = ({ notes }: JobRecords): number =>
  notes.length < expectedLimits.notesPerJob ? 0 : Math.min(...notes.map(({ to }) => Date.parse(to)));

function dueTimesOf(
  { name, schedule }: FleetJob,
  { observer, created, disabled, settledMs }: Episode,
  jobRecords: JobRecords,
): DueTime[] {
  const from = created.get(name);
  const to = disabled.get(name);
  if (from === undefined || to === undefined) throw new Error(`it isn't known when ${name} was created and disabled`);
  const firstMs = firstDueMs(
    observer.starts.filter(({ job }) => job === name),
    recordsOf(name, jobRecords),
  );
  const all = secondsOf(from).map((atMs) => dueTimesByHand(schedule, from.fromMs, to.toMs + doubtMs, atMs));
  const sinceMs = Math.max(from.toMs + doubtMs, completeSinceMs(jobRecords));
  // `@every` counts from the second in which the job was created. If the request took longer than that, the first start
  // or record shows which second it was.
  const dueTimes = all.find((timesMs) => timesMs.includes(firstMs)) ?? all[0] ?? [];
  return dueTimes.map((atMs) => ({ job: name, atMs, isOptional: atMs <= sinceMs || atMs > settledMs }));
}

const firstDueMs = (starts: readonly ObservedStart[], records: readonly Recorded[]): number =>
  [...starts.map(({ scheduledAtMs }) => scheduledAtMs), ...records.map(({ fromMs }) => fromMs)].reduce<number>(
    (first, atMs) => Math.min(first, atMs ?? first),
    Number.POSITIVE_INFINITY,
  );

function secondsOf({ fromMs, toMs }: Asked): number[] {
  const first = Math.floor(fromMs / 1_000);
  return Array.from({ length: Math.floor(toMs / 1_000) - first + 1 }, (_, index) => (first + index) * 1_000);
}

const recordsOf = (job: string, { losses, notes }: JobRecords): Recorded[] => [
  ...notes.map(({ state, from, to }) => ({ job, kind: state, fromMs: Date.parse(from), toMs: Date.parse(to) })),
  ...losses.map(({ scheduled_at: at }) => ({
    job,
    kind: 'lost' as const,
    fromMs: Date.parse(at),
    toMs: Date.parse(at),
  })),
];

function lossesOf({ losses, executions }: JobRecords): Loss[] {
  const lost = new Set(losses.map(({ execution }) => execution));
  return executions
    .filter(({ id }) => lost.has(id))
    .map(({ id, started_at: at }) => ({ execution: id, startedAtMs: Date.parse(at) }));
}
