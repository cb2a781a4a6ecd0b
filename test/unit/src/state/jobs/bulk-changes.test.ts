import { describe, expect, it } from 'vitest';
import { schedulerLimits } from '../../../../../actors/scheduler/core/limits.ts';
import { jobName } from '../../../../../src/common/units.ts';
import type { BulkChange } from '../../../../../src/state/jobs/bulk-changes.ts';
import { limits } from '../../../../../src/state/jobs/job-changes.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../../../src/state/jobs/records.ts';
import { completeBulkChanges } from '../../../../support/state/bulk-changes.ts';
import { StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const by = { who: 'ann', from: '10.0.0.1', atMs: T0 };

function change(state: StateHarness, fields: Partial<BulkChange> = {}, beforeCommand?: () => void): number {
  const unset = { id: 'c1', action: 'disable', selector: everyJob, names: [], undoes: '', by } as const;
  const progress = { handledTo: '', isComplete: false, changed: 0, refused: 0, refusal: '' };
  const change: BulkChange = { ...unset, ...progress, named: fields.names?.length ?? 0, ...fields };
  state.apply({ type: 'beginBulkChange', change });
  return completeBulkChanges(state, beforeCommand);
}

const disabled = (state: StateHarness): string[] => {
  const names: string[] = [];
  state.reader.eachJob((job) => job.disabled && names.push(job.name));
  return names;
};

describe('a bulk change', () => {
  it('changes the selected jobs, and stores how many it has changed', () => {
    const state = new StateHarness();
    for (const name of ['a', 'b', 'c']) state.setJob(name, { owner: name === 'c' ? 'web' : 'billing' });
    change(state, { selector: { ...everyJob, owner: 'billing' } });
    expect(disabled(state)).toEqual(['a', 'b']);
    expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({ isComplete: true, changed: 2 });
    change(state, { id: 'c2', action: 'enable', names: [jobName('b')] });
    expect(disabled(state)).toEqual(['a']);
  });

  it('is applied in several commands if there are many jobs', () => {
    const state = new StateHarness();
    const count = schedulerLimits.jobsPerSchedulerTurn + 1;
    for (let index = 0; index < count; index += 1) state.setJob(`job${index}`);
    expect(change(state)).toBe(2);
    expect(disabled(state)).toHaveLength(count);
  });

  it('is undone only for jobs that nobody has changed since', () => {
    const state = new StateHarness();
    for (const name of ['a', 'b', 'c']) state.setJob(name, { disabled: name === 'c' });
    change(state);
    const job = submitted('b', { disabled: true, displayname: 'edited' });
    state.apply({ type: 'setJob', nowMs: T0, job, next: null, by, keepsFormer: true });
    change(state, { id: 'c2', action: 'enable', undoes: 'c1' });
    expect(disabled(state)).toEqual(['b', 'c']);
    change(state, { id: 'c3', undoes: 'c2' });
    expect(disabled(state)).toEqual(['a', 'b', 'c']);
  });

  it('runs the named jobs, and stores the reason if one cannot run', () => {
    const state = new StateHarness();
    for (const name of ['a', 'b', 'c']) state.setJob(name, { disabled: name === 'b' });
    change(state, { action: 'run', names: [jobName('a'), jobName('b')] });
    const started = ['a', 'b', 'c'].map((name) => state.job(name).openRuns);
    expect(started).toEqual([1, 0, 0]);
    expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({
      changed: 1,
      refused: 1,
      refusal: 'b: job b is disabled: enable it first',
    });
  });

  it('does not run a disabled job, even if the job is triggered by another one', () => {
    const state = new StateHarness();
    state.setJob('a');
    state.setJob('b', { schedule: '', parentJob: 'a', disabled: true });
    change(state, { action: 'run', names: [jobName('b')] });
    expect(state.job('b').openRuns).toBe(0);
    expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({
      changed: 0,
      refusal: 'b: job b is disabled: enable it first',
    });
  });

  it('restores all deleted jobs completely, parents first, except for those that were created again', () => {
    const state = new StateHarness();
    state.adoptRules();
    const count = schedulerLimits.jobsPerSchedulerTurn + 2;
    const names = Array.from({ length: count }, (_, index) => jobName(`job${index}`));
    for (const [index, name] of names.entries())
      state.setJob(name, { parentJob: names[index - 1] ?? '', owner: 'billing', successCount: index, retries: 2 });
    const before = names.map((name) => state.job(name));
    const idsOf = (): unknown[] => names.slice(1).map((name) => state.reader.get('jobIds', name));
    const ids = idsOf();
    expect(change(state, { action: 'delete', names: names.toReversed() })).toBe(2);
    expect(state.reader.jobCount()).toBe(0);
    state.setJob('job0', { owner: 'somebody else' });
    change(state, { id: 'c2', action: 'restore', undoes: 'c1' });
    expect(state.reader.get('bulkChanges', 'c2')).toMatchObject({ changed: count - 1, refused: 0 });
    const definitionOf = ({ owner, parentJob, successCount, retries, dependentJobs }: JobRecord) => ({
      owner,
      parentJob,
      successCount,
      retries,
      dependentJobs,
    });
    expect(names.slice(1).map((name) => definitionOf(state.job(name)))).toEqual(before.slice(1).map(definitionOf));
    expect(state.job('job0').owner).toBe('somebody else');
    expect(idsOf()).toEqual(ids);
  });

  it('only deletes as many jobs as can be restored afterwards', () => {
    const state = new StateHarness();
    const characters = Math.floor(limits.jobChangeCharacters * 0.9);
    const count = Math.ceil(limits.deletedJobCharacters / characters) + 1;
    const names = Array.from({ length: count }, (_, index) => jobName(`job${index}`));
    for (const name of names) state.setJob(name, { metadata: { text: 'x'.repeat(characters) } });
    change(state, { action: 'delete', names });
    const left = state.reader.jobCount();
    expect(left).toBeGreaterThan(0);
    expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({
      changed: count - left,
      refused: left,
      refusal: expect.stringContaining('no more definitions of deleted jobs can be stored for this bulk change'),
    });
    change(state, { id: 'c2', action: 'restore', undoes: 'c1' });
    expect(state.reader.jobCount()).toBe(count);
  });

  const editOf = (...patches: readonly object[]) => ({
    keys: [],
    patches: patches.map((patch) => JSON.stringify(patch)),
    secrets: [''],
  });

  it('changes settings of the selected jobs, and restores all of them', () => {
    const state = new StateHarness();
    state.setJob('a', { owner: 'billing', tags: { zone: 'eu', disk: 'ssd' }, retries: 1, metadata: { tier: 'gold' } });
    state.setJob('b', { owner: 'billing', retries: 3, tags: { zone: 'us' } });
    state.setJob('c', { owner: 'web' });
    const before = ['a', 'b', 'c'].map((name) => state.job(name));
    const patch = { owner: 'finance', retries: 3, tags: { zone: 'us', disk: null }, metadata: null };
    change(state, { action: 'change', selector: { ...everyJob, owner: 'billing' }, edit: editOf(patch) });
    expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({ changed: 2, refused: 0, edit: { patches: [] } });
    const settingsOf = ({ owner, retries, tags, metadata }: JobRecord) => ({ owner, retries, tags, metadata });
    const changed = { owner: 'finance', retries: 3, tags: { zone: 'us' }, metadata: null };
    expect(['a', 'b'].map((name) => settingsOf(state.job(name)))).toEqual([changed, changed]);
    expect(state.job('c').owner).toBe('web');
    change(state, {
      id: 'c2',
      action: 'revert',
      undoes: 'c1',
      edit: editOf(),
      selector: { ...everyJob, owner: 'billing' },
    });
    expect(['a', 'b', 'c'].map((name) => settingsOf(state.job(name)))).toEqual(before.map(settingsOf));
    change(state, { id: 'c3', action: 'revert', undoes: 'c2', edit: editOf() });
    expect(settingsOf(state.job('b'))).toEqual(changed);
  });

  it('can give each job different settings, and leaves out jobs that cannot have them', () => {
    const state = new StateHarness();
    const names = ['a', 'b', 'c'].map(jobName);
    for (const name of names) state.setJob(name);
    const schedules = ['0 0 3 * * *', 'at noon', '0 0 5 * * *'].map((schedule) => ({ schedule }));
    change(state, { action: 'change', names, edit: editOf(...schedules) });
    expect(names.map((name) => state.job(name).schedule)).toEqual(['0 0 3 * * *', '@every 10s', '0 0 5 * * *']);
    expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({
      changed: 2,
      refused: 1,
      refusal: expect.stringMatching(/^b: can't parse job schedule/),
    });
  });

  it('does not overwrite a change that somebody makes at the same time', () => {
    const state = new StateHarness();
    for (const name of ['a', 'b', 'c']) state.setJob(name, { retries: 1 });
    const fields = { action: 'change', edit: editOf({ retries: 5 }) } as const;
    change(state, fields, () => state.setJob('b', { retries: 1, displayname: 'edited' }));
    expect(['a', 'b', 'c'].map((name) => state.job(name).retries)).toEqual([5, 5, 5]);
    expect(state.job('b').displayname).toBe('edited');
    expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({ changed: 3, refused: 0 });
  });

  it('does not change jobs whose secrets the user may not use', () => {
    const state = new StateHarness();
    state.setJob('a', { envSecrets: { TOKEN: 'shop-token' } });
    state.setJob('b', { envSecrets: { TOKEN: 'billing-token' } });
    const edit = { ...editOf({ executor_config: { command: 'env' } }), secrets: ['billing-'] };
    change(state, { action: 'change', edit });
    expect(['a', 'b'].map((name) => state.job(name).executorConfig?.command)).toEqual(['true', 'env']);
  });
});
