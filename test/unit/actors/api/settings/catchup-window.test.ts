import { expect, it } from 'vitest';
import { planDue } from '../../../../../actors/scheduler/core/due-times.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { compiled } from '../../../../support/state/schedules.ts';

const DUE_MS = Date.parse('2027-03-01T00:00:00Z');

it.each([
  ['minute', '0 0 0 1 * *', 3, []],
  ['half_interval', '0 0 0 1 * *', 3, [0]],
  ['half_interval', '0 0 0 1 * *', 60, [0]],
  ['half_interval', '0 0 0 1 * *', 61, []],
  ['half_interval', '0 */10 * * * *', 14, [10]],
  ['half_interval', '0 */10 * * * *', 16, []],
  ['half_interval', '0 0,5 0 * * *', 30, [5]],
  ['minute', '@at 2027-03-01T00:00:00Z', 3, []],
  ['half_interval', '@at 2027-03-01T00:00:00Z', 60, [0]],
  ['half_interval', '@at 2027-03-01T00:00:00Z', 61, []],
  ['half_interval', '@after 2027-03-01T00:00:00Z <PT1M', 10, [0]],
  ['half_interval', '@after 2027-03-01T00:00:00Z <PT24H', 600, [0]],
  ['half_interval', '@after 2027-03-01T00:00:00Z <PT24H', 1_441, []],
] as const)(
  'with %s, "%s" starts after a downtime of %d minutes for the minutes %j',
  (catchupWindow, spec, minutes, started) => {
    const floorMs = wallMs(DUE_MS - 1);
    const bounds = { floorMs, startsAt: null, expiresAt: null, catchupWindow };
    const { launches } = planDue(
      { schedule: compiled(spec), anchorMs: floorMs },
      bounds,
      null,
      wallMs(DUE_MS + minutes * 60_000),
    );
    expect(launches.map((atMs) => (atMs - DUE_MS) / 60_000)).toEqual(started);
  },
);

it.each([{ catchup_window: 'half_interval' }, { weekly_summary: 'never' }])('a backup restores %j', (setting) => {
  const [source, target] = [new FateWorld(), new FateWorld()];
  source.ask('PUT', '/v1/settings', setting);
  expect(target.ask('GET', '/v1/settings')).not.toMatchObject(setting);
  restoreBytes(target.state, backupBytes(source.state), (command) => target.state.apply(command));
  expect(target.ask('GET', '/v1/settings')).toMatchObject(setting);
});
