import type { Cluster, NotDone } from '../actions/harness/cluster.ts';
import { msOfTime, type Start, timeText } from '../actions/harness/starts.ts';
import { ROUND_MS, STEPS_AT_MS } from './history.ts';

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
function momentOf(atMs: number): string {
  if (atMs < 0) return 'never';
  if (atMs % ROUND_MS === 0) return timeText(atMs).slice(5, 19);
  return `round ${Math.floor((atMs - STEPS_AT_MS) / ROUND_MS)}`;
}

const momentOfText = (time: string): string => momentOf(msOfTime(time));

function factOfStart({ job, node, scheduledMs, attempt, command, params, inputs, end }: Start): Fact {
  const given = [command, params.word, ...inputs.toSorted()].join(', ').replaceAll('\n', ' ');
  return { job, text: `attempt ${attempt} for ${momentOf(scheduledMs)} on ${node} (${given}): ${end}` };
}

function factsOfJob({ name: job, next, disabled, paused_after_failures: failures }: ListedJob): readonly Fact[] {
  const schedule = { job, text: disabled ? 'disabled' : `next: ${momentOfText(next)}` };
  return failures === undefined ? [schedule] : [schedule, { job, text: `paused after ${failures} failures` }];
}

const factsOfPause = ({ selector, until, on_resume: rule }: ListedPause): readonly Fact[] =>
  (selector.names ?? []).map((job) => ({ job, text: `paused until ${momentOfText(until)}, then ${rule}` }));

function factOfWork({ job, state, scheduled_at: at, params, nodes = [] }: NotDone): Fact {
  return { job, text: `not done: ${state} for ${momentOfText(at)} (${params?.word ?? 'usual'})`, nodes };
}

export const factsOfStarts = (cluster: Cluster): readonly Fact[] => cluster.starts.map(factOfStart);

/** Reads the next times, the pauses, and the work that is not done. */
export async function readFacts(cluster: Cluster): Promise<readonly Fact[]> {
  const jobs = await cluster.ask<readonly ListedJob[]>('GET', '/v1/jobs');
  const pauses = await cluster.ask<readonly ListedPause[]>('GET', '/v1/schedule-pauses');
  const notDone = await cluster.notDone();
  return [...jobs.flatMap(factsOfJob), ...pauses.flatMap(factsOfPause), ...notDone.map(factOfWork)];
}
