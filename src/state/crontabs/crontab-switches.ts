import type { JobName, WallMs } from '../../common/units.ts';
import { amount, listOf, nullable, oneOf, record, type Static, text } from '../../encoding/shapes.ts';
import { requester } from '../access/records.ts';
import { crontabKey } from './crontab-key.ts';

/**
 * A request to move crontab lines of a host to Carillon or back, which is stored until it is complete. If a server or
 * the host fails in between, the leader continues.
 *
 * - To Carillon: the agent turns the lines into comments, and then the jobs are enabled.
 * - To cron: the jobs are disabled, and then the agent restores the lines.
 *
 * So a line never runs twice. For a moment, neither cron nor Carillon runs it. This only takes longer if the host or the
 * servers fail, and then no job could run anyway.
 */
export const crontabSwitch = record({
  node: text(),
  to: oneOf('carillon', 'cron'),
  /** The jobs of the lines. */
  jobs: listOf(text<JobName>()),
  by: requester,
  /**
   * When all lines had returned to cron. Null until then. This request stays stored, because afterwards, comments in
   * the crontabs are a mistake.
   */
  returnedAtMs: nullable(amount<WallMs>()),
});
export type CrontabSwitch = Static<typeof crontabSwitch>;

/**
 * Metadata key with the ID of the crontab line from which a job was imported. It stays the same if the job is renamed.
 */
export const lineKey = 'crontab_line';
/**
 * Metadata key with a hash of the crontab line and its settings. Only imports of a whole host write this key, together
 * with `disabled: true`. From the key, `jobs apply` knows that the job wasn't disabled by a user. From the hash, a
 * switch knows whether the line was edited after the import.
 */
export const hashKey = 'crontab_hash';
/**
 * Metadata key of jobs that a user had already disabled when their lines were returned to cron. All other jobs are then
 * disabled too, so without this key, the next switch couldn't know which jobs must stay disabled.
 */
export const disabledKey = 'crontab_disabled';
/**
 * Metadata key of jobs whose line is on several hosts, but runs only once in the fleet. It contains the node whose job
 * runs the line. The jobs of the other hosts stay disabled.
 */
export const onceKey = 'crontab_once';

/** Whether the job must stay disabled when Carillon runs its line. */
export const staysDisabled = (metadata: ReadonlyMap<string, string>): boolean => {
  const node = metadata.get(onceKey);
  return metadata.has(disabledKey) || (node !== undefined && metadata.get(crontabKey)?.startsWith(`${node}:`) !== true);
};
