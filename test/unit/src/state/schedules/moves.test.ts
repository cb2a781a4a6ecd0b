import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { wallMs, wallMsOfInstant } from '../../../../../src/common/units.ts';
import { upcomingPlans } from '../../../../../src/state/runs/planned/plan-lists.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { T0 } from '../../../../support/state/state-harness.ts';

const DAY_MS = 86_400_000;
const tomorrowMs = (Math.floor(T0 / DAY_MS) + 1) * DAY_MS;
/** A time of day in UTC, on the day of the move or a later one. */
const at = (time: string, days = 0) => wallMs(tomorrowMs + days * DAY_MS + Date.parse(`1970-01-01T${time}:00Z`));

let api: HttpApi;
let requests = 0;
beforeEach(async () => {
  api = await HttpApi.start();
  api.harness.state.nowMs = T0;
  api.harness.state.setJob('a', { schedule: '0 46 2 * * *' });
});
afterEach(() => api.close());

/** Lets the job become due. Returns whether it has started. */
function isStartedAt(atMs: number): boolean {
  const { state } = api.harness;
  state.nowMs = wallMs(atMs);
  state.launch('a', 0);
  const [attempt] = state.running('a');
  if (attempt !== undefined) state.finish(attempt, 'success');
  return attempt !== undefined;
}

async function command(time: string, ...args: readonly string[]): Promise<string> {
  api.harness.state.nowMs = at(time);
  requests += 1;
  api.harness.uuid = `${String(requests).padEnd(8, 'a')}-5ac7-07e6-3630-439294d5d3a1`;
  const { exitCode, out, error } = await api.cli(args);
  expect(exitCode, error).toBe(0);
  return out;
}
const move = (time: string, by: string) => command(time, 'jobs', 'move', 'a', `--by=${by}`, '--yes');
const plannedTimes = () =>
  upcomingPlans(api.harness.state.reader, { job: null, limit: 10 }).map((run) => run.scheduledAtMs);

describe('a move', () => {
  it("to a later time doesn't repeat today's run, and says why it is skipped", async () => {
    isStartedAt(at('02:46'));
    await move('02:48', '30m');
    expect(wallMsOfInstant(api.harness.state.job('a').next)).toBe(at('03:16', 1));
    expect([isStartedAt(at('03:16')), isStartedAt(at('03:16', 1))]).toEqual([false, true]);
    expect(textOf(api.harness.send('GET', '/v1/launches?state=skipped'))).toContain('already run at its former time');
  });

  it("to a later time moves today's run if that is still to come", async () => {
    isStartedAt(tomorrowMs);
    await move('02:40', '30m');
    expect(isStartedAt(at('03:16'))).toBe(true);
  });

  it("to a later time doesn't skip the first run of a new job", async () => {
    await move('02:48', '30m');
    expect(isStartedAt(at('03:16'))).toBe(true);
  });

  it('adds up with an earlier one in the same cycle', async () => {
    isStartedAt(at('02:46'));
    await move('02:48', '30m');
    await move('02:50', '30m');
    expect([isStartedAt(at('03:46')), isStartedAt(at('03:46', 1))]).toEqual([false, true]);
  });

  it("to a time that has passed keeps today's run at its old time", async () => {
    await move('02:30', '-30m');
    expect([api.harness.state.job('a').schedule, plannedTimes()]).toEqual(['0 16 2 * * *', [at('02:46')]]);
  });

  it('to an earlier time that is still to come plans no other run', async () => {
    await move('02:00', '-30m');
    expect([plannedTimes(), isStartedAt(at('02:16'))]).toEqual([[], true]);
  });

  it('that is undone neither repeats a run nor plans one', async () => {
    isStartedAt(at('02:46'));
    const undo = /To undo: carillon (.*)/.exec(await move('02:48', '30m'))?.[1] ?? '';
    await command('02:50', ...undo.split(' '));
    expect([api.harness.state.job('a').schedule, plannedTimes()]).toEqual(['0 46 2 * * *', []]);
    expect(isStartedAt(at('02:46', 1))).toBe(true);
  });

  it('of an hourly job by more than an hour only skips the run of the current hour', async () => {
    api.harness.state.setJob('a', { schedule: '0 10 * * * *' });
    isStartedAt(at('02:10'));
    await move('02:12', '2h20m');
    expect([isStartedAt(at('02:30')), isStartedAt(at('03:30'))]).toEqual([false, true]);
  });

  it('no longer skips anything after the schedule is edited', async () => {
    isStartedAt(at('02:46'));
    await move('02:48', '30m');
    api.harness.state.setJob('a', { schedule: '0 * * * * *' });
    expect(isStartedAt(at('02:49'))).toBe(true);
  });
});

describe('the preview of an edited schedule', () => {
  it.each([
    [
      '02:48',
      '0 16 3 * * *',
      ['runs a second time in this cycle: it was due at 02:46, and will be due again at 03:16'],
    ],
    ['02:48', '0 16 2 * * *', []],
    ['12:00', '0 16 3 * * *', []],
    [
      '26:30',
      '0 16 2 * * *',
      [expect.stringMatching(/^doesn't run in this cycle: the run at 02:46 is dropped.* next run is at 02:16 on /)],
    ],
    ['26:00', '0 16 2 * * *', []],
    ['02:48', '0 46 2 * * *', []],
  ])('at %s, for %s, has the effects %j', (time, schedule, effects) => {
    isStartedAt(at('02:46'));
    const [hours = 0, minutes = 0] = time.split(':').map(Number);
    api.harness.state.nowMs = wallMs(tomorrowMs + (hours * 60 + minutes) * 60_000);
    const answer = api.harness.send('POST', '/v1/rehearsals', { body: JSON.stringify({ name: 'a', schedule }) });
    expect(JSON.parse(textOf(answer)).effects).toEqual(effects);
  });
});
