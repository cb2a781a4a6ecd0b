import { describe, expect, it } from 'vitest';
import { compile } from '../../../support/state/schedules.ts';

function explain(schedule: string): string {
  const result = compile(schedule);
  return result.ok ? 'accepted' : (result.explanation ?? result.error);
}

/** Meanings are those in the documentation of Quartz 2.3, Amazon EventBridge and systemd.time(7). */
describe('the error for a schedule of another scheduler suggests the same schedule for Carillon', () => {
  it.each([
    // Quartz and Spring
    ['0 0 9 ? * MON-FRI *', '0 0 9 * * MON-FRI'],
    ['0 0 9 ? * 2-6 *', '0 0 9 * * MON-FRI'],
    ['0 0 9 ? * 6#3 *', '0 0 9 * * FRI#3'],
    ['0 0 9 ? * 7', '0 0 9 * * SAT'],
    ['0 0 9 ? * L', '0 0 9 * * SAT'],
    ['0 0 9 LW * ? 2027-2029', '0 0 9 LW * *'],
    ['0 0 9 * * 1-7', '0 0 9 * * *'],
    ['0 0 9 * * 7', '0 0 9 * * 0'],
    ['0 0 9 * * MONDAY-FRIDAY', '0 0 9 * * MON-FRI'],
    ['0 0 24 * * *', '0 0 0 * * *'],
    // Amazon EventBridge
    ['cron(0 9 ? * MON-FRI *)', '0 0 9 * * MON-FRI'],
    ['cron(0/15 8-17 ? * 2-6 *)', '0 0/15 8-17 * * MON-FRI'],
    ['cron(0 9 L * ? *)', '0 0 9 L * *'],
    ['cron(0 9 ? * 6L *)', '0 0 9 * * FRIL'],
    ['cron(30 2 * * *)', '0 30 2 * * *'],
    ['0 9 ? * MON-FRI 2027', '0 0 9 * * MON-FRI'],
    ['rate(5 minutes)', '@every 5m'],
    ['rate(1 day)', '@every 24h'],
    ['at(2027-11-20T13:00:00)', '@at 2027-11-20T13:00:00Z'],
    // systemd
    ['*-*-* 03:00:00', '0 0 3 * * *'],
    ['Mon..Fri 09:00', '0 0 9 * * MON-FRI'],
    ['Mon,Wed *-*-* 10:30', '0 30 10 * * MON,WED'],
    ['OnCalendar=*-*-* *:0/15', '0 0/15 * * * *'],
    ['weekly', '0 0 0 * * MON'],
    ['*-01,07-01 06:00:00 Europe/Berlin', 'CRON_TZ=Europe/Berlin 0 0 6 1 1,7 *'],
    ['Sat *-*-08..14 18:00', '0 0 18 * * SAT#2'],
    ['*-*~01', '0 0 0 L * *'],
    ['2027-03-04 05:06', '@at 2027-03-04T05:06:00Z'],
    // Ranges that end before they start
    ['0 5 22-5 * * *', '0 5 22-23,0-5 * * *'],
    ['5 22-5 * * *', '0 5 22-23,0-5 * * *'],
    ['TZ=Europe/Berlin 5 22-5 * * *', 'TZ=Europe/Berlin 0 5 22-23,0-5 * * *'],
    ['0 0 0 * * SAT-SUN', '0 0 0 * * SAT,SUN'],
    ['0 0 9 * * FRI-MON', '0 0 9 * * FRI-SAT,SUN-MON'],
    ['0 0 0 1 NOV-FEB *', '0 0 0 1 11-12,1-2 *'],
    ['0 9 * * fri-mon every 2 weeks from 2027-01-04', '0 0 9 * * FRI-SAT,SUN-MON every 2 weeks from 2027-01-04'],
    // Kubernetes, GitHub Actions and Jenkins
    ['*/15 * * * *', '0 */15 * * * *'],
    ['0 9 ? * 1-5', '0 0 9 * * 1-5'],
    ['H/15 2 * * 1-5', '0 H/15 2 * * 1-5'],
    // Intervals and names
    ['@every 1d', '@every 24h'],
    ['@every 2 weeks', '@every 336h'],
    ['@every 90 min', '@every 1h30m'],
    ['@every 10', '@every 10s'],
    ['@every  1h', '@every 1h'],
    ['every 5 minutes', '@every 5m'],
    ['every hour', '@every 1h'],
    ['every monday at 09:00', '0 0 9 * * MON'],
    ['@DAILY', '@daily'],
    ['@daily ', '@daily'],
    ['@at 2027-01-04 09:00', '@at 2027-01-04T09:00:00Z'],
  ])('%s', (written, schedule) => {
    expect(explain(written)).toContain(`; did you mean "${schedule}"?`);
    expect(compile(schedule).ok).toBe(true);
  });

  it.each([
    [
      '@reboot',
      "unrecognized descriptor: @reboot; Carillon can't run jobs when a machine starts: use a systemd service (Type=oneshot) instead",
    ],
    [
      '0 0 9 25 12 ? 2027',
      'expected exactly 6 fields, found 7: [0 0 9 25 12 ? 2027]; did you mean "0 0 9 25 12 *"? For the year 2027, also set starts_at and expires_at',
    ],
    ['rate(5 minutes)', '"rate(5 minutes)" has the format of AWS EventBridge; did you mean "@every 5m"?'],
    ['1 2 3 4 5 6 7', 'expected exactly 6 fields, found 7: [1 2 3 4 5 6 7]'],
    ['0 0 9 * FOO *', '"FOO" is not a valid month'],
    ['CRON_TZ=UTC 0 x-5 9 * * *', '"x-5" is not a valid minute'],
    ['@every soon', '"@every soon" needs an interval such as 90s or 1h30m'],
    ['@at noon', '"@at noon" needs a time such as 2027-01-04T09:00:00Z'],
    ['Mon 2030-*-13 09:00', 'expected exactly 6 fields, found 3: [Mon 2030-*-13 09:00]'],
  ])('or explains the reason: %s', (written, explanation) => {
    expect(explain(written)).toBe(explanation);
  });
});
