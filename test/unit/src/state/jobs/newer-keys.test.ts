import { expect, it, onTestFinished, vi } from 'vitest';
import type { definitionFields } from '../../../../../src/state/jobs/job-fields.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { completeBulkChanges } from '../../../../support/state/bulk-changes.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

// Not each release adds a job key, so these tests treat `hours` as a new one.
vi.mock('../../../../../src/state/jobs/job-fields.ts', async (load) => {
  const original = await load<{ readonly definitionFields: typeof definitionFields }>();
  const level = Number.MAX_SAFE_INTEGER;
  const fields = original.definitionFields.map((field) => (field.key === 'hours' ? { ...field, level } : field));
  return { ...original, definitionFields: fields };
});

const hours = '22:00-05:00';

it('a backup for the previous release disables and names the jobs with keys that it lacks', async () => {
  const [folder, source, target] = [new TemporaryFolder(), await HttpApi.start(), await HttpApi.start()];
  onTestFinished(() => {
    source.close();
    target.close();
    folder.remove();
  });
  source.create({ name: 'plain' });
  source.create({ name: 'nightly', hours });
  const backup = (...args: string[]) => source.cli(['backup', ...args], noTerminal, folder.path);
  expect((await backup('-o', 'current.backup')).error).not.toContain('nightly');
  const made = await backup('--previous-format', '-o', 'x.backup');
  expect(made.error).toMatch(
    /Warning: these jobs are disabled in the backup.*:\n {2}nightly \(hours: 22:00-05:00\)\n$/,
  );
  expect((await target.cli(['restore', 'x.backup'], noTerminal, folder.path)).exitCode).toBe(0);
  expect(['nightly', 'plain'].map((name) => target.harness.state.job(name))).toMatchObject([
    { disabled: true, hours: null, metadata: { removed_for_downgrade: `hours: ${hours}` } },
    { disabled: false, metadata: null },
  ]);
});

it('a bulk change refuses a key of this release until all servers have it', () => {
  const state = new StateHarness();
  const setHours = (id: string): void => {
    const edit = { keys: [], patches: [JSON.stringify({ hours })], secrets: [''] };
    const request = { id, action: 'change', edit, selector: everyJob, names: [], named: 0, undoes: '' } as const;
    const progress = { handledTo: '', isComplete: false, changed: 0, refused: 0, refusal: '' };
    const by = { who: 'ann', from: '10.0.0.1', atMs: T0 };
    state.apply({ type: 'beginBulkChange', change: { ...request, ...progress, by } });
    completeBulkChanges(state);
  };
  state.useRules(oldestLevel);
  state.setJob('a');
  setHours('c1');
  const refusal = expect.stringContaining('upgrade all servers first');
  expect(state.reader.get('bulkChanges', 'c1')).toMatchObject({ isComplete: true, changed: 0, refused: 1, refusal });
  state.adoptRules();
  setHours('c2');
  expect(state.job('a').hours).toBe(hours);
});
