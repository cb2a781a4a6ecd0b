import type { Cluster, NotDone } from '../actions/harness/cluster.ts';
import { msOfTime, type Start, timeText } from '../actions/harness/starts.ts';
import type { Pace } from './pace.ts';

/** Something that must be equal for twins. */
export interface Fact {
  readonly job: string;
  readonly text: string;
  /** The nodes on which work is missing. */
  readonly nodes?: readonly string[];
}

interface ListedJob {
  readonly name: string;
  readonly next: string;
  readonly disabled: boolean;
  readonly paused_after_failures?: number;
}

interface ListedPause {
  readonly selector: { readonly names?: readonly string[] };
  readonly until: string;
  readonly on_resume: string;
}

/** The twins get each request one after the other, so only due times are compared exactly. */
function momentOf({ roundMs, stepsAtMs }: Pace, atMs: number): string {
  if (atMs < 0) return 'never';
  if (atMs % roundMs === 0) return timeText(atMs).slice(5, 19);
  return `round ${Math.floor((atMs - stepsAtMs) / roundMs)}`;
}

const momentOfText = (pace: Pace, time: string): string => momentOf(pace, msOfTime(time));

function factOfStart(pace: Pace, { job, node, scheduledMs, attempt, command, params, inputs, end }: Start): Fact {
  const given = [command, params.word, ...inputs.toSorted()].join(', ').replaceAll('\n', ' ');
  return { job, text: `attempt ${attempt} for ${momentOf(pace, scheduledMs)} on ${node} (${given}): ${end}` };
}

function factsOfJob(
  pace: Pace,
  { name: job, next, disabled, paused_after_failures: failures }: ListedJob,
): readonly Fact[] {
  const schedule = { job, text: disabled ? 'disabled' : `next: ${momentOfText(pace, next)}` };
  return failures === undefined ? [schedule] : [schedule, { job, text: `paused after ${failures} failures` }];
}

const factsOfPause = (pace: Pace, { selector, until, on_resume: rule }: ListedPause): readonly Fact[] =>
  (selector.names ?? []).map((job) => ({ job, text: `paused until ${momentOfText(pace, until)}, then ${rule}` }));

function factOfWork(pace: Pace, { job, state, scheduled_at: at, params, nodes = [] }: NotDone): Fact {
  return { job, text: `not done: ${state} for ${momentOfText(pace, at)} (${params?.word ?? 'usual'})`, nodes };
}

export const factsOfStarts = (cluster: Cluster, pace: Pace): readonly Fact[] =>
  cluster.starts.map((start) => factOfStart(pace, start));

/** Reads the next times, the pauses, and the work that is not done. */
export async function readFacts(cluster: Cluster, pace: Pace): Promise<readonly Fact[]> {
  const jobs = await cluster.ask<readonly ListedJob[]>('GET', '/v1/jobs');
  const pauses = await cluster.ask<readonly ListedPause[]>('GET', '/v1/schedule-pauses');
  const notDone = await cluster.notDone();
  return [
    ...jobs.flatMap((job) => factsOfJob(pace, job)),
    ...pauses.flatMap((pause) => factsOfPause(pace, pause)),
    ...notDone.map((run) => factOfWork(pace, run)),
  ];
}
