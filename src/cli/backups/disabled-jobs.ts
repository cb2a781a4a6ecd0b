import { runToCompletion } from '../../common/time-slices.ts';
import { version } from '../../common/version.ts';
import { scanDocument } from '../../encoding/json-reader.ts';
import { type BackupHeader, decodeFrame, disableJob, type Frame } from '../../state/backups/backup.ts';
import { decodeJobs } from '../../state/jobs/definition/job-json.ts';
import { CliError } from '../program/types.ts';

/** Disables the job in a frame, and collects the names of the jobs that were enabled. */
export function disableFrame(frame: Frame, enabled: string[]): Frame {
  const record = decodeFrame(frame);
  if (record.type !== 'job' || record.job.disabled) return frame;
  enabled.push(record.job.name);
  return disableJob(record);
}

/**
 * Throws an error if the backup is from a newer version. Its jobs may have settings that this version doesn't know, and
 * that would be lost if it wrote the jobs again.
 */
export function checkVersion(header: Pick<BackupHeader, 'version'>): void {
  const isNewer = /^\d/.test(header.version) && header.version.localeCompare(version, 'en', { numeric: true }) > 0;
  if (!isNewer) return;
  throw new CliError(
    `--disabled requires at least the version that created the backup (${header.version}), but this is ${version}; nothing was restored`,
  );
}

const disabledMember = Buffer.from(',"disabled":true}');

/**
 * Disables all jobs in a list, and collects the names of those that were enabled. Everything else stays as written: the
 * key is added at the end of each job, where it takes precedence over an earlier one.
 */
export function disableList(list: Uint8Array, enabled: string[]): Uint8Array {
  const scan = runToCompletion(scanDocument(list));
  if (!scan.ok || scan.elements === null) return list;
  const pieces: Uint8Array[] = [];
  let from = 0;
  for (const [start, end] of scan.elements) {
    const name = enabledJobIn(list.subarray(start, end));
    if (name === null) continue;
    enabled.push(name);
    pieces.push(list.subarray(from, end - 1), disabledMember);
    from = end;
  }
  return Buffer.concat([...pieces, list.subarray(from)]);
}

/** Returns the name of a job in JSON. Null if the job is disabled. */
function enabledJobIn(json: Uint8Array): string | null {
  const decoded = runToCompletion(decodeJobs(Buffer.concat([Buffer.from('['), json, Buffer.from(']')])));
  const job = decoded.ok ? decoded.value[0] : undefined;
  return job === undefined || job.disabled ? null : job.name;
}
