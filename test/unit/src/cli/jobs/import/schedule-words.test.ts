import { expect, it } from 'vitest';
import { describeSchedules } from '../../../../../../src/cli/jobs/import/schedule-words.ts';
import { wallMs } from '../../../../../../src/common/units.ts';

it('a time that daylight saving time repeats occurs once among the next times', () => {
  const job = { name: 'a', schedule: '0 30 2 * * *', timezone: 'Europe/Berlin' };
  expect(describeSchedules([job], wallMs(Date.UTC(2026, 9, 24, 12))).match(/2026-10-25T02:30/g)).toHaveLength(1);
});
