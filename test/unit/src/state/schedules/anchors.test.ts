import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const HOUR_MS = 3_600_000;

it.each([
  ['@every 24h', 46, '@every 12h', '03-03 00:00'],
  ['@every 24h', 22, '@every 12h', '03-02 00:00'],
  ['@every 24h', 46, '@every 48h', '03-04 00:00'],
  ['@every 24h', 46, '@every 12h after the last run', '03-03 00:00'],
  ['@daily', 46, '@every 12h', '03-03 00:00'],
  // In these cases, an interval that begins with the edit leaves no gap.
  ['@every 24h', 26, '@every 12h', '03-02 14:00'],
  ['@every 24h', 24.5, '@every 48h', '03-04 00:30'],
  ['@manually', 46, '@every 12h', '03-03 10:00'],
])(
  'if %s is changed after %d hours to %s, the next run is announced and starts on %s',
  (old, hours, schedule, time) => {
    const world = new NightWorld('2027-03-01T00:00:00Z').save('a', { schedule: old, timezone: 'UTC' });
    world.pass(hours * 60);
    const [, preview] = world.ask('GET', `/v1/schedule/preview?name=a&tz=UTC&spec=${encodeURIComponent(schedule)}`);
    world.save('a', { schedule });
    const expected = `2027-${time.replace(' ', 'T')}:00Z`;
    expect([preview.next[0], world.ask('GET', '/v1/jobs/a')[1].next]).toEqual([expected, expected]);
    expect(world.until(expected)).toEqual([`a ${time}`]);
  },
);

it('a new interval begins with the edit while a server has the previous release', () => {
  const harness = new StateHarness(undefined, oldestLevel);
  harness.setJob('a', { schedule: '@every 24h' }, [(harness.nowMs + 24 * HOUR_MS) / 1_000, 0]);
  harness.nowMs = wallMs(harness.nowMs + 22 * HOUR_MS);
  harness.setJob('a', { schedule: '@every 12h' });
  expect(harness.job('a').anchorMs).toBe(harness.nowMs);
});
