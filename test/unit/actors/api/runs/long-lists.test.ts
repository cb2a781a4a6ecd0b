import { expect, it, onTestFinished, vi } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { latestNotDone, limits, notDoneParts } from '../../../../../src/state/runs/not-done/long-lists.ts';
import { limits as undoneLimits } from '../../../../../src/state/runs/not-done/undone-plans.ts';
import { ReminderWorld } from '../../../../support/api/reminder-world.ts';

const FAILED = 23;

function afterFailures(fields: ConstructorParameters<typeof ReminderWorld>[0] = {}): ReminderWorld {
  const world = new ReminderWorld(fields);
  world.fails = () => true;
  for (let at = 0; at < FAILED; at += 1) {
    world.put(`k${at}`);
    world.pass(60_000);
  }
  return world;
}

/** Lets the list of `afterFailures` count as a long one. */
function lowerLimit(): void {
  const original = { ...limits };
  Object.assign(limits, { notDoneInMemory: 5 });
  const undone = { ...undoneLimits };
  Object.assign(undoneLimits, { undonePlansAtOnce: 5 });
  onTestFinished(() => void Object.assign(undoneLimits, undone));
  onTestFinished(() => void Object.assign(limits, original));
}

function responsesOf(world: ReminderWorld) {
  const oldest = world.read('k0');
  const { job, scheduled_at, id } = world.ask('GET', '/v1/not-repeated-runs')[1].runs[9];
  const problem = world.state.reader.list('problems')[0]?.id;
  return [
    ...[
      'limit=0',
      'limit=7',
      'limit=2&earlier=true',
      'limit=2&owner=other',
      `limit=2&problem=${problem}`,
      'by_job=true',
      'job=remind&earlier=false',
      `problem=${problem}`,
    ].map((query) => world.ask('GET', `/v1/not-repeated-runs?${query}`)),
    world.ask('GET', `/v1/problems/${problem}`),
    world.ask('GET', '/v1/runs/summary'),
    world.ask('GET', `/v1/runs/summary?from=${world.read('k3').at}&to=${world.read('k9').at}`),
    world.ask('GET', '/v1/members/n0/work'),
    world.ask('POST', '/v1/not-repeated-runs/dismiss', { runs: [{ job, scheduled_at, id }], dry_run: true }),
    world.ask('GET', `/v1/jobs/remind/why?at=${encodeURIComponent(oldest.at)}`),
    world.ask('POST', '/v1/reruns/plan', { not_repeated: true }),
    world.ask('POST', '/v1/reruns/plan', { not_repeated: true, latest: true }),
    world.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: { names: ['remind'] }, dry_run: true }),
  ];
}

it.each([null, true])('responses are the same if a list is read in parts (latest_only: %s)', (latestOnly) => {
  const whole = responsesOf(afterFailures({ latestOnly }));
  expect(whole.filter(([status]) => status !== 200)).toEqual([]);
  lowerLimit();
  expect(responsesOf(afterFailures({ latestOnly }))).toEqual(whole);
});

it('a long list is never returned as a whole', () => {
  const { reader } = afterFailures().state;
  lowerLimit();
  const lengths = [...notDoneParts(reader)].map(({ length }) => length);
  expect(lengths.filter((length) => length > 0)).toEqual([5, 5, 5, 5, 3]);
  expect(latestNotDone(reader, jobName('remind')).map(({ purpose }) => purpose.key)).toEqual([
    'k18',
    'k19',
    'k20',
    'k21',
    'k22',
  ]);
});

it("a report about runs doesn't read the many jobs that have none", () => {
  const world = afterFailures();
  world.state.setJob('later', { schedule: '@at 2035-01-01T00:00:00Z' });
  const { reader } = world.state;
  vi.spyOn(reader, 'jobCount').mockReturnValue(20_000);
  const scan = vi.spyOn(reader, 'scan');
  expect(world.ask('GET', '/v1/runs/summary')[1].statuses.failed).toBe(FAILED);
  const prefixes = scan.mock.calls.filter(([table]) => table === 'history').map(([, prefix]) => prefix);
  expect(prefixes).toEqual(['remind\0']);
});
