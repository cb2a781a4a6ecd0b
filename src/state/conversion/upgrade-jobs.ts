import type { JobName } from '../../common/units.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import { keepPartitioner } from '../jobs/definition/broker-config.ts';
import { impliesEachRun } from '../jobs/definition/counted-days.ts';
import { lacksPlaceholderMode } from '../jobs/definition/placeholder-modes.ts';
import { placeholderModeKey } from '../jobs/executor-keys.ts';
import { instanceNames } from '../jobs/instances/instance-reads.ts';
import type { JobDefinition } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { type SchedulePause, usualHold } from '../pauses/records.ts';
import { defaultWindow } from '../schedules/limits.ts';
import { dropKeepBody, keepCommands, sorted } from './former-commands.ts';

/** Returns the keys with which a job of a release before 0.14 keeps its behaviour. Null if it needs none. */
type JobUpgrade = (job: JobDefinition) => Partial<JobDefinition> | null;

/** Whoever gets failures now gets their recoveries. */
const dropRecoveryForPeople: JobUpgrade = ({ notify }) => {
  const on = notify?.on.filter((event: string) => event !== 'recovery_for_people');
  return notify === null || on === undefined || on.length === notify.on.length ? null : { notify: { ...notify, on } };
};

/** Release 0.6 sent variables, dates and placeholders without a value as they are. */
const keepPlaceholders: JobUpgrade = (job) =>
  lacksPlaceholderMode(job)
    ? { executorConfig: sorted({ ...job.executorConfig, [placeholderModeKey]: 'basic' }) }
    : null;

const countEachRun: JobUpgrade = (job) => (impliesEachRun(job) ? { latestOnly: false } : null);

/** This window has no effect, but a file without it would differ from the stored job. */
const dropUnusedWindow: JobUpgrade = ({ catchup }) =>
  catchup?.policy === 'skip' && catchup.window === '60s' ? { catchup: { ...catchup, window: defaultWindow } } : null;

const upgrades: readonly JobUpgrade[] = [
  dropRecoveryForPeople,
  keepPlaceholders,
  countEachRun,
  dropUnusedWindow,
  keepCommands,
  dropKeepBody,
  keepPartitioner,
];

/** Converts a job that was saved under the defaults of a release before 0.14. Returns the job itself if nothing changes. */
export function upgradeJob<Job extends JobDefinition>(job: Job): Job {
  let upgraded = job;
  for (const upgrade of upgrades) {
    const changes = upgrade(upgraded);
    if (changes !== null) upgraded = { ...upgraded, ...changes };
  }
  return upgraded;
}

/** All jobs change in one command, so that none of them runs with a mixture of old and new defaults. */
export function upgradeStoredJobs(ledger: Ledger, out: Change[]): void {
  const names: JobName[] = [];
  ledger.visitJobsAfter('', (job) => {
    if (upgradeJob(job) !== job) names.push(job.name);
    return true;
  });
  for (const name of names) {
    const job = ledger.job(name);
    if (job === undefined) continue;
    const upgraded = upgradeJob(job);
    putAndNotify(ledger, upgraded, 'updated', out);
    if (job.perNode !== true || upgraded.latestOnly === job.latestOnly) continue;
    // An instance states this key even if its job doesn't.
    for (const instance of instanceNames(ledger.reads, name).flatMap((one) => ledger.job(one) ?? []))
      putAndNotify(ledger, { ...instance, latestOnly: upgraded.latestOnly }, 'updated', out);
  }
  ledger.changes.convertVersions(upgradeJob);
}

/** Pauses hold planned runs now. */
export const upgradePause = (pause: SchedulePause): SchedulePause =>
  pause.holdsPlanned === true || pause.isEnded ? pause : { ...pause, ...usualHold };
