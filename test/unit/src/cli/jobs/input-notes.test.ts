import { expect, it, onTestFinished } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

async function notesOn(...jobs: readonly object[]): Promise<string> {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const file = JSON.stringify(jobs.map((job) => ({ command: 'work', ...job })));
  const { error, exitCode } = await api.cli(['apply', '-', '--dry-run', '--strict'], undefined, '/work', file);
  expect(exitCode, error).toBe(0);
  return error;
}

it('a pair that flips with the clocks gets a note, until it has an offset', async () => {
  const join = (offsets?: object) =>
    notesOn(
      { name: 'o', schedule: '30 19 * * *', timezone: 'Asia/Tokyo' },
      { name: 'p', schedule: '0 18 * * *', timezone: 'America/New_York' },
      { name: 'r', after: { jobs: ['o', 'p'], offsets } },
    );
  const [, offset] = /when the clocks change.*\{p: (.*)\}/.exec(await join()) ?? [];
  expect(offset).toBe('-690m');
  expect(await join({ p: offset })).not.toContain('clocks');
});

it('the announced cycle has no input that was due before the job existed', async () => {
  const notes = await notesOn(
    { name: 'o', schedule: '0 22 * * *', timezone: 'UTC' },
    { name: 'p', schedule: '0 22 * * *', timezone: 'UTC' },
    { name: 'r', after: { jobs: ['o', 'p'], offsets: { p: '-48h' } } },
  );
  expect(notes).toMatch(/combines o of 2026-11-23.22:00 with p of 2026-11-21.22:00/);
});
