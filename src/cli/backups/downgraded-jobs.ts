import { visible } from '../../encoding/visible-text.ts';
import { decodeFrame, type Frame, frameKinds } from '../../state/backups/backup.ts';
import { isInstanceName } from '../../state/jobs/instances/names.ts';
import { removedSettingsKey } from '../../state/jobs/newer-features.ts';

export interface DowngradedJob {
  readonly name: string;
  /** The settings that the previous release doesn't have, one on each line. */
  readonly removed: string;
}

/** Returns the job in a frame, if the server has disabled it for the previous release. */
export function downgradedJobIn(frame: Frame): readonly DowngradedJob[] {
  const record = frame.kind === frameKinds.job ? decodeFrame(frame) : null;
  if (record?.type !== 'job' || !record.job.disabled || isInstanceName(record.job.name)) return [];
  const removed = record.job.metadata?.[removedSettingsKey];
  return removed === undefined ? [] : [{ name: record.job.name, removed }];
}

export function describeDowngradedJobs(jobs: readonly DowngradedJob[]): string {
  const lines = jobs.map(({ name, removed }) => `  ${visible(`${name} (${removed.replaceAll('\n', ', ')})`)}\n`);
  return `Warning: these jobs are disabled in the backup, because the previous release doesn't have some of their settings. Replace the settings before you enable the jobs. They are also listed in metadata.${removedSettingsKey} of each job:\n${lines.join('')}`;
}
