import { crontabKey } from '../crontabs/crontab-key.ts';
import { disabledKey, hashKey, lineKey } from '../crontabs/crontab-switches.ts';

/** Metadata keys that connect a job to what it was imported from. */
export interface ImportKeys {
  /** Where the job comes from, such as a crontab. */
  readonly source: string;
  /** What the job was created from, such as a line of the crontab. */
  readonly item: string;
  /** A hash of the imported settings. Only written into jobs that are disabled until the user switches to Carillon. */
  readonly hash: string;
  /** Whether the job must stay disabled after the switch. */
  readonly disabled: string;
}

export const crontabKeys: ImportKeys = { source: crontabKey, item: lineKey, hash: hashKey, disabled: disabledKey };
/** The keys of jobs from all other schedulers. */
export const foreignKeys: ImportKeys = {
  source: 'imported_from',
  item: 'imported_id',
  hash: 'imported_hash',
  disabled: 'imported_disabled',
};

/** All metadata keys that connect jobs to what they were imported from. */
export const importKeys: ReadonlySet<string> = new Set(
  [crontabKeys, foreignKeys].flatMap((keys) => Object.values(keys)),
);
