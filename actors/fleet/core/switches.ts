import { type WallMs, wallMs } from '../../../src/common/units.ts';
import type { LineRef, MovedLines, Scheduler } from '../../../src/importers/crontab/reported-lines.ts';
import { crontabKey } from '../../../src/state/crontabs/crontab-key.ts';
import { type CrontabSwitch, hashKey, lineKey, staysDisabled } from '../../../src/state/crontabs/crontab-switches.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { Command } from '../../../src/state/machine/commands.ts';

/** The server that has accepted a request completes it itself. The leader only continues it after this time. */
const ABANDONED_MS = 5_000;

/** Finds the moves of crontab lines that the leader must continue. */
export class AbandonedSwitches {
  /** Since when each open move is known. */
  readonly #openSince = new Map<string, WallMs>();

  /** Must be called every second while this server leads. */
  find(open: readonly CrontabSwitch[], nowMs: WallMs): readonly CrontabSwitch[] {
    for (const node of this.#openSince.keys()) if (!open.some((one) => one.node === node)) this.#openSince.delete(node);
    for (const { node } of open) if (!this.#openSince.has(node)) this.#openSince.set(node, nowMs);
    return open.filter(({ node }) => nowMs - (this.#openSince.get(node) ?? nowMs) >= ABANDONED_MS);
  }
}

/** Returns the command that ends a move, after the host has moved these lines. */
export function endOfSwitch(
  { node, to, by }: CrontabSwitch,
  jobs: readonly JobRecord[],
  moved: MovedLines,
  rules: Pick<JobRules, 'next'>,
  nowMs: WallMs,
): Command {
  // The jobs replace cron from the time at which the lines became comments, even if this server learns this much later.
  // So runs that were due in between are started late, or recorded as missed. If the crontabs were changed before the
  // request, cron has ended earlier for another reason.
  const isChanged = to === 'carillon' && moved.atMs >= by.atMs;
  const fromMs = wallMs(isChanged ? Math.min(moved.atMs, nowMs) : nowMs);
  const enabled = jobsToEnable(node, to, jobs, moved).map((job) => ({
    job: job.name,
    next: rules.next(job, job.anchorMs, fromMs),
  }));
  // The change belongs to the person who has requested the move, even if that client is gone.
  return { type: 'endCrontabSwitch', node, nowMs: fromMs, enabled, by, keepsFormer: true };
}

const refOf = ({ source, id }: Pick<LineRef, 'source' | 'id'>): string => `${source}\n${id}`;

/** If lines could not be returned to cron, their jobs continue. */
function jobsToEnable(
  node: string,
  to: Scheduler,
  jobs: readonly JobRecord[],
  { moved }: MovedLines,
): readonly JobRecord[] {
  const ids = new Set(moved.map(refOf));
  return jobs.filter((job) => {
    const line = lineOf(node, job);
    const isMoved = line !== null && ids.has(refOf(line));
    return to === 'carillon' ? isMoved && !staysDisabled(new Map(Object.entries(job.metadata ?? {}))) : !isMoved;
  });
}

/** Returns the crontab line of a job. Null if the job wasn't imported from this host. */
export function lineOf(node: string, { metadata }: JobRecord): LineRef | null {
  const [crontab = '', id = ''] = [metadata?.[crontabKey], metadata?.[lineKey]];
  if (id === '' || !crontab.startsWith(`${node}:`)) return null;
  return { source: crontab.slice(node.length + 1), id, hash: metadata?.[hashKey] ?? '' };
}
