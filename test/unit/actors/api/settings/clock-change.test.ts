import { beforeEach, expect, it } from 'vitest';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const save = (keys: object) => {
  const job = { name: 'a', schedule: '0 30 2 * * *', timezone: 'Europe/Berlin', ...keys };
  return api.send('POST', '/v1/jobs', {
    body: JSON.stringify({ ...job, executor: 'shell', executor_config: { command: 'date' } }),
  });
};
const setRule = (rule: string, of = api) =>
  of.send('PUT', '/v1/settings', { body: JSON.stringify({ clock_change: rule }) });
const ruleOf = (of: ApiHarness): unknown => JSON.parse(textOf(of.send('GET', '/v1/settings'))).clock_change;
const dueOn = (day: string): readonly string[] =>
  JSON.parse(textOf(api.send('GET', `/v1/schedule/preview?name=a&from=${day}T00:00:00%2B02:00`)))
    .next.filter((time: string) => time.startsWith(day))
    .map((time: string) => time.slice(11));

it.each([
  ['wall_clock', null, [], ['02:30:00+02:00', '02:30:00+01:00']],
  ['once', null, ['03:00:00+02:00'], ['02:30:00+02:00']],
  ['once', 'wall_clock', [], ['02:30:00+02:00', '02:30:00+01:00']],
  ['wall_clock', 'once', ['03:00:00+02:00'], ['02:30:00+02:00']],
])('in a cluster with %s, a job with %s is due at %j in spring and %j in autumn', (rule, own, spring, autumn) => {
  save({ clock_change: own });
  setRule(rule);
  expect([dueOn('2027-03-28'), dueOn('2027-10-31')]).toEqual([spring, autumn]);
});

it('a new default time zone keeps the rule', () => {
  setRule('once');
  api.send('PUT', '/v1/settings', { body: '{"timezone":"Asia/Tokyo"}' });
  expect(ruleOf(api)).toBe('once');
});

it.each([
  ['once', 'wall_clock', false, 'once'],
  ['wall_clock', 'once', false, 'wall_clock'],
  ['wall_clock', 'once', true, 'once'],
] as const)(
  'a backup with %s, restored in a cluster with %s (chosen by a user: %s), leads to %s',
  (saved, clockChange, isChosen, rule) => {
    setRule(saved);
    const target = new ApiHarness();
    target.state.apply({ type: 'setClockChange', clockChange, timezone: 'UTC', isChosen });
    restoreBytes(target.state, backupBytes(api.state), (command) => target.state.apply(command));
    expect(ruleOf(target)).toBe(rule);
  },
);
