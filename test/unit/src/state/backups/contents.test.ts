import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, nodeName, type WallMs, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { isPausedByFailures } from '../../../../../src/state/jobs/records.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { type Single, singles, type Table, tables } from '../../../../../src/state/machine/tables.ts';
import { failedPlans, upcomingPlans } from '../../../../../src/state/runs/planned/plan-lists.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { registering } from '../../../../support/state/outbound.ts';
import { StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const inHours = (hours: number): WallMs => wallMs(T0 + hours * 3_600_000);
const [report, fragile] = [jobName('report'), jobName('fragile')];
const pause = {
  id: 'p1',
  selector: { ...everyJob, names: [report] },
  reason: 'upgrade',
  onResume: 'run-once',
  by: 'ann',
  fromMs: T0,
  untilMs: inHours(2),
  isEnded: false,
} as const;
const token = (name: string) =>
  ({ hash: name.repeat(16), name, role: 'viewer', jobs: '', createdAtMs: T0, expiresAtMs: null }) as const;

function emptyCluster(nowMs: WallMs): StateHarness {
  const state = new StateHarness();
  state.nowMs = nowMs;
  state.adoptRules();
  return state;
}

/** Sets up at least one record in each table that belongs in a backup. */
function setUpEverything(): StateHarness {
  const state = emptyCluster(T0);
  const apply = (...commands: readonly Command[]): void => {
    for (const command of commands) expect(state.apply(command).type, command.type).not.toBe('refused');
  };
  state.setJob('old-report', { trigger: { from: 'url', secret: null, when: null, params: null } });
  state.setJob(fragile, { pauseAfterFailures: 1 });
  const away = { sinceMs: T0, hasDied: true };
  const agent = { name: nodeName('db-9'), address: '10.0.0.9', port: 8946, tags: {}, taggedMs: T0, storeId: null };
  for (const changed of [
    { ...agent, away: null },
    { ...agent, away },
  ])
    apply({ type: 'recordNodes', nowMs: T0, changed: [changed], drained: [], gone: [] });
  const summary = {
    name: 'night',
    at: '07:00',
    since: '18:00',
    timezone: '',
    owner: '',
    to: ['mail:a@b.c'],
    sentMs: T0,
  };
  const acknowledgement = { cause: 'c1', who: 'ann', note: '', atMs: T0, untilMs: null, jobs: 1, prefix: '' };
  apply(
    { type: 'setJobUrl', job: jobName('old-report'), secret: '5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278', replaces: false },
    { type: 'renameJob', name: jobName('old-report'), to: report, nowMs: T0 },
    { type: 'setPool', name: 'tapes', size: 2, rate: '100/m' },
    { type: 'setCalendar', nowMs: T0, name: 'holidays', days: { '2030-01-01': '' }, next: [] },
    { type: 'setVariable', variable: { name: 'region', value: 'north', changedAtMs: T0 } },
    { type: 'setSecret', name: 'password', sealed: Uint8Array.of(1, 2, 3), changedAtMs: T0, replaces: null },
    { type: 'setWebhook', webhook: { name: 'chat', url: 'https://chat.example', headers: [], body: '', accepted: '' } },
    { type: 'setRunSummary', summary },
    { type: 'setDefaultRecipients', recipients: ['webhook:chat'] },
    { type: 'setWeeklySummary', isSent: false },
    { type: 'setCordon', node: nodeName('n9'), value: { node: nodeName('n9'), by: 'ann', sinceMs: T0 } },
    { type: 'setAllowList', node: nodeName('n9'), prefixes: ['team-'] },
    { type: 'changeAccess', change: { type: 'setRule', rule: 'everywhere' } },
    { type: 'changeAccess', change: { type: 'setToken', token: token('ann') } },
    { type: 'changeAccess', change: { type: 'setToken', token: token('bob') } },
    { type: 'changeAccess', change: { type: 'revokeToken', hash: token('bob').hash, name: 'bob' } },
    { type: 'setLoginGroups', groups: [{ group: 'ops', role: 'runner', jobs: '' }] },
    { type: 'setUntagged', untagged: 'one' },
    { type: 'setClusterIdentity', identity: { fingerprint: 'f', certificate: 'c', sealed: Uint8Array.of(1, 2, 3) } },
    ...registering(T0),
    { type: 'acknowledge', cause: 'c1', value: acknowledgement },
    { type: 'pauseSchedules', pause },
    { type: 'planRun', run: { atMs: inHours(3), job: report, id: 'r1', input: null, by: 'ann', failure: '' } },
  );
  const by = { who: 'ann', from: '', atMs: T0 };
  for (const owner of ['ann', 'bob']) {
    const job = submitted('edited', { schedule: '@manually', owner });
    apply({ type: 'setJob', nowMs: T0, job, next: null, by, keepsFormer: true });
  }
  state.launch(report, 60_000);
  state.setJob('fleet', { schedule: '@manually', tags: { role: 'db' } });
  state.run('fleet', ['m0', 'm1']);
  state.setJob('next', { schedule: '', parentJob: 'fleet' });
  state.finishAll('fleet');
  state.assignAll();
  state.finishAll('next');
  state.setJob('moved', { schedule: '@manually', successCount: 3 });
  const trigger = { from: 'url', secret: null, when: null, params: null } as const;
  const after = { jobs: ['hook', 'other'], when: 'all', on: 'success', within: '24h' } as const;
  const secret = '5bf66975-d4c7-4bf5-bcc8-b8d8a82ea279';
  state.setJob('hook', { schedule: '', trigger });
  apply({ type: 'setJob', nowMs: T0, job: submitted('other', { schedule: '@manually' }), next: null, isApplied: true });
  state.setJob('joined', { schedule: '', parentJob: 'hook', after });
  apply(
    { type: 'setJobUrl', job: jobName('hook'), secret, replaces: false },
    { type: 'deliver', nowNs: wallNsOf(T0), secret, params: {}, keys: ['k'], body: Uint8Array.of(1) },
  );
  state.assignAll();
  state.finishAll('hook');
  const remind = jobName('remind');
  state.setJob(remind, { schedule: '@manually' });
  apply({ type: 'planRun', run: { atMs: state.nowMs, job: remind, id: 'r2', input: null, by: 'ann', failure: '' } });
  state.startPlans();
  state.assignAll();
  for (const record of state.running(remind)) state.finish(record, 'failed');
  // The record of a run has no room for so many attempts.
  state.launch(
    fragile,
    60_000,
    Array.from({ length: 10 }, (_, at) => `m${at}`),
  );
  for (const record of state.running(fragile)) state.finish(record, 'failed', 'no'.repeat(200));
  // The row of a node that no longer matches is kept apart.
  apply({
    type: 'matchNodes',
    nowMs: state.nowMs,
    jobs: [{ job: jobName('fleet'), matched: [], unmatched: [nodeName('m1')], removed: [] }],
  });
  return state;
}

/** The schedule of a job takes effect at the time of the restore. Its progress, a planned run and an agent remember this time. */
function withoutTimeOfRestore(table: Table, value: unknown): unknown {
  if (table === 'jobs') return { ...(value as object), effectiveFromMs: 0, scheduleRevision: 0, next: null };
  if (table === 'progress') return { ...(value as object), excusedUntilMs: 0, returnedMs: 0 };
  if (table === 'outboundAgents') return { ...(value as object), taggedMs: 0, restored: null };
  if (table === 'expectedNodes') return { ...(value as object), taggedMs: 0 };
  if (table !== 'runs') return value;
  const run = value as { readonly plan?: object };
  return { ...run, plan: { ...run.plan, restoredMs: 0 } };
}

describe('a restore into an empty cluster', () => {
  let original: StateHarness;
  beforeEach(() => {
    original = setUpEverything();
  });

  function restore(state: StateHarness): StateHarness {
    restoreBytes(state, backupBytes(original), (command) => state.apply(command));
    return state;
  }
  const backedUp = <Name extends string>(
    rows: Readonly<Record<Name, { readonly backup: { readonly isIncluded: boolean } }>>,
  ) => (Object.keys(rows) as Name[]).filter((name) => rows[name].backup.isIncluded);

  // Only an upgrade fills `parentCycles`, so nights.slow.test.ts checks that.
  it.each(backedUp<Table>(tables).filter((table) => table !== 'parentCycles'))('brings back the table %s', (table) => {
    const comparable = ({ reader }: StateHarness) =>
      reader.list(table).map((value) => withoutTimeOfRestore(table, value));
    expect(comparable(original), 'add such a record to setUpEverything').not.toEqual([]);
    // No job becomes due in the meantime.
    expect(comparable(restore(emptyCluster(wallMs(T0 + 60_001))))).toEqual(comparable(original));
  });

  it.each(backedUp<Single>(singles))('brings back the record %s', (name) => {
    const comparable = ({ reader }: StateHarness) =>
      name === 'counters' ? { ...reader.single(name), lastStamp: 0 } : reader.single(name);
    expect(original.reader.single(name), 'add this record to setUpEverything').toBeDefined();
    expect(comparable(restore(emptyCluster(inHours(1))))).toEqual(comparable(original));
  });

  it('keeps a job paused, and runs it once when the pause ends', () => {
    const state = restore(emptyCluster(inHours(1)));
    state.launch(report, 60_000);
    expect(state.running(report)).toEqual([]);
    state.apply({ type: 'resumeSchedules', id: 'p1', nowNs: wallNsOf(inHours(2)), jobs: 10 });
    expect(state.assignAll()).toBe(1);
  });

  it('brings back no outbound agent or registration token that was revoked since', () => {
    const state = restore(emptyCluster(inHours(1)));
    state.apply({ type: 'removeAgent', name: nodeName('web1') });
    state.apply({ type: 'revokeRegistrationToken', hash: 'a'.repeat(64), name: 'web' });
    const { reader } = restore(state);
    expect([reader.list('outboundAgents'), reader.list('registrationTokens')]).toEqual([[], []]);
  });

  it('keeps a job paused after its failures', () => {
    expect(isPausedByFailures(restore(emptyCluster(inHours(1))).job(fragile))).toBe(true);
  });

  it('starts nothing whose time has passed since the backup, and lists the planned run once as not started', () => {
    const state = restore(restore(emptyCluster(inHours(4))));
    expect([
      state.reader.list('schedulePauses'),
      upcomingPlans(state.reader, { job: null, limit: 10 }),
      state.assignAll(),
    ]).toEqual([[], [], 0]);
    expect(failedPlans(state.reader)).toMatchObject([
      { plan: { id: 'r1' }, reason: { code: 'passed_before_restore' } },
    ]);
  });

  it('does not restore a former name that would lead in a circle', () => {
    const state = emptyCluster(inHours(1));
    state.setJob(report);
    state.apply({ type: 'renameJob', name: report, to: jobName('old-report'), nowMs: T0 });
    state.apply({ type: 'deleteJob', name: jobName('old-report') });
    restore(state);
    expect(state.reader.get('formerNames', 'old-report')).toBeUndefined();
  });
});
