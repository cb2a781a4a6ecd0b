import { jobName, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { backupBytes } from '../../support/state/backups.ts';
import { StateHarness } from '../../support/state/state-harness.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/**
 * Returns 18:00 of the previous day in Berlin, the browser's time zone. All runs in the backup start before midnight,
 * so none of them is in the future.
 */
export function eveningMs(nowMs: number): number {
  const text = new Date(nowMs).toLocaleString('sv', { timeZone: 'Europe/Berlin' });
  const offsetMs = Date.parse(`${text.replace(' ', 'T')}Z`) - Math.floor(nowMs / 1_000) * 1_000;
  const midnightMs = Date.parse(`${text.slice(0, 10)}T00:00:00Z`) - offsetMs;
  return midnightMs - 6 * HOUR;
}

/** The jobs are due in half a year, so they are neither due during the tests nor missed since the night. */
const distantMonth = ((new Date().getUTCMonth() + 6) % 12) + 1;
const quiet = { schedule: `0 0 0 1 ${distantMonth} *`, executorConfig: { command: 'true' } };

/**
 * A backup of jobs that ran last night: six still fail with three errors, three have recovered, two were missed, and a
 * user has stopped one. In the afternoon before, between 16:00 and 17:00, there is a run with each result.
 */
export function nightBackup(nowMs: number): Uint8Array {
  const harness = new StateHarness();
  const at = (hour: number, minute: number): WallMs => wallMs(eveningMs(nowMs) + (hour - 18) * HOUR + minute * MINUTE);
  const set = (name: string, owner: string): void => {
    harness.nowMs = wallMs(at(18, 0) - 10 * HOUR);
    harness.setJob(name, { ...quiet, owner });
  };
  const run = (name: string, atMs: WallMs, outcome: 'success' | 'failed' | 'lost', output = ''): void => {
    harness.nowMs = atMs;
    harness.launch(name, 0);
    for (const record of harness.running(name)) harness.finish(record, outcome, output);
  };
  const miss = (name: string, atMs: WallMs): void => {
    const { scheduleRevision } = harness.job(name);
    const times = { fromMs: atMs, toMs: atMs, count: 1 };
    const item = { name: jobName(name), scheduleRevision, ...times, reason: 'not launched in time', next: null };
    harness.apply({ type: 'missed', items: [item] });
  };
  const stop = (name: string, atMs: WallMs): void => {
    harness.nowMs = atMs;
    harness.launch(name, 0);
    for (const { job, stamp, node } of harness.running(name))
      harness.apply({ type: 'stop', nowNs: wallNsOf(harness.nowMs), job, stamp, node });
    for (const record of harness.running(name)) harness.finish(record, 'failed', 'signal: terminated\n');
  };
  for (const result of ['succeeded', 'failed', 'stopped', 'lost', 'missed', 'skipped']) set(`was-${result}`, 'Media');
  run('was-succeeded', at(16, 1), 'success');
  run('was-failed', at(16, 2), 'failed', 'exit status 1\nno route\n');
  stop('was-stopped', at(16, 3));
  run('was-lost', at(16, 4), 'lost');
  miss('was-missed', at(16, 5));
  harness.setJob('was-skipped', { ...quiet, owner: 'Media', concurrency: 'forbid' });
  harness.nowMs = at(16, 6);
  for (const afterMs of [0, MINUTE]) harness.launch('was-skipped', afterMs);
  for (const record of harness.running('was-skipped')) harness.finish(record, 'success');
  const disks = {
    'archive-logs': 'Platform',
    'audit-archive': 'Security',
    'backup-media': 'Platform',
    thumbnails: 'Media',
  };
  const stores = { clicks: 'Data', revenue: 'Finance', terms: 'Search' };
  for (const [name, owner] of Object.entries({ ...disks, ...stores, feed: 'Catalogue', tiles: 'Data', pulse: 'Data' }))
    set(name, owner);
  for (const name of ['loyalty', 'sales-report', 'stopped']) set(name, 'Marketing');
  for (let minute = 0; minute < 90; minute += 1) run('pulse', at(18, minute), 'success');
  for (const [index, name] of Object.keys(stores).entries()) {
    for (const minute of [10, 11, 12])
      run(name, at(19, minute + index), 'failed', 'exit status 1\nwarehouse: timeout expired\n');
    run(name, at(19, 50 + index), 'success');
  }
  for (const name of Object.keys(disks)) run(name, at(20, 31), 'failed', `exit status 1\nNo space left on device\n`);
  run('feed', at(21, 32), 'failed', 'exit status 22\ncurl: (22) The requested URL returned error: 404\n');
  for (const minute of [0, 15, 30]) run('tiles', at(22, minute), 'failed', 'HTTP 502 Bad Gateway\n');
  for (const name of ['loyalty', 'sales-report']) miss(name, at(21, 15));
  stop('stopped', at(23, 0));
  harness.nowMs = wallMs(nowMs);
  return backupBytes(harness);
}
