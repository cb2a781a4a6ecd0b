import type { Observer } from '../../../support/observer/observer.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';

export interface DueTime {
  readonly job: string;
  readonly atMs: number;
}

/** A period in which a node couldn't work normally, because a fault was injected. */
export interface Hit {
  readonly node: string;
  readonly fromMs: number;
  /** Infinity while the fault lasts. */
  toMs: number;
}

interface Execution {
  readonly id: string;
  readonly job_name: string;
  readonly node_name: string;
  readonly state: 'running' | 'failed' | 'lost';
  readonly scheduled_at: string;
  readonly started_at: string;
  readonly finished_at: string;
}

/**
 * A fault may also affect jobs that are due up to this long after it has ended, because launches are sent to nodes
 * before they are due, and messages may have been delayed.
 */
const nearMs = 1_000;
/** If a node doesn't respond, its attempts are recorded as lost 30 seconds after its last message. */
const recordedWithinMs = 60_000;
const keyOf = ({ job, atMs }: DueTime): string => `${job} due at ${new Date(atMs).toISOString()}`;

/**
 * Checks that each due time was started exactly once, or was recorded as lost or failed on a node that had a fault at
 * that time. Returns a message for each violation.
 */
export async function judge(
  asked: NodeProcess,
  observer: Pick<Observer, 'starts'>,
  dueTimes: readonly DueTime[],
  hits: readonly Hit[],
): Promise<readonly string[]> {
  const jobs = new Set(dueTimes.map(({ job }) => job));
  let missing: readonly string[] = [];
  let attempts: readonly Execution[] = [];
  const look = async (): Promise<boolean> => {
    const all = await Promise.all(['running', 'lost', 'failed'].map((state) => attemptsOfRun(asked, state)));
    attempts = all.flat().filter(({ job_name: job }) => jobs.has(job));
    const ended = attempts.filter(({ state }) => state !== 'running');
    const known = new Set([
      ...observer.starts.map(({ job, scheduledAtMs }) => keyOf({ job, atMs: scheduledAtMs ?? 0 })),
      ...ended.map((attempt) => keyOf(dueTimeOf(attempt))),
    ]);
    missing = dueTimes.map(keyOf).filter((due) => !known.has(due));
    return missing.length === 0 && ended.length === attempts.length;
  };
  const untilMs = Date.now() + recordedWithinMs;
  await waitUntil(async () => (await look()) || Date.now() > untilMs, {
    what: 'each due time has a start or a record',
    deadlineMs: 2 * recordedWithinMs,
    intervalMs: 500,
  });
  const open = attempts.filter(({ state }) => state === 'running').map(({ id }) => `${id} is still running`);
  return [...missing.map((due) => `${due} was missed`), ...open, ...wrongStarts(observer, attempts, hits)];
}

async function attemptsOfRun(asked: NodeProcess, state: string): Promise<readonly Execution[]> {
  const path = `/v1/executions?state=${state}&_start=0&_end=10000&consistent`;
  return JSON.parse((await asked.request({ method: 'GET', path })).text);
}

const dueTimeOf = ({ job_name: job, scheduled_at: at }: Execution): DueTime => ({ job, atMs: Date.parse(at) });

function wrongStarts(
  { starts }: Pick<Observer, 'starts'>,
  attempts: readonly Execution[],
  hits: readonly Hit[],
): readonly string[] {
  const wrong: string[] = [];
  const seen = new Map<string, number>();
  for (const { job, scheduledAtMs } of starts) {
    const due = keyOf({ job, atMs: scheduledAtMs ?? 0 });
    seen.set(due, (seen.get(due) ?? 0) + 1);
  }
  for (const [due, count] of seen) if (count > 1) wrong.push(`${due} started ${count} times`);
  const startedAtMs = new Map(starts.map(({ execution, atMs }) => [execution, atMs]));
  for (const attempt of attempts) {
    const { id, state, node_name: node } = attempt;
    const { atMs } = dueTimeOf(attempt);
    const endedAtMs = Date.parse(attempt.finished_at);
    const isExplained = hits.some((hit) => hit.node === node && hit.fromMs <= endedAtMs && hit.toMs >= atMs - nearMs);
    if (!isExplained) wrong.push(`${keyOf(dueTimeOf(attempt))} ${state} on ${node}, which had no fault at that time`);
    if (state === 'lost' && (startedAtMs.get(id) ?? 0) > endedAtMs)
      wrong.push(`${id} started after it was recorded as lost`);
  }
  return wrong;
}
