import { describe, expect, it } from 'vitest';
import { jobName, stamp, type WallMs, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

const DAY = Date.UTC(2024, 0, 17);
const at = (hour: number, minute = 0): WallMs => wallMs(DAY + (hour * 60 + minute) * 60_000);
const timeText = (hour: number, minute = 0): string => new Date(at(hour, minute)).toISOString().replace('.000Z', 'Z');

/** Jobs that ran during a night, and the requests to repeat them the next morning. */
class Night {
  readonly api = new ApiHarness();
  headers = {};

  constructor(...names: readonly string[]) {
    this.api.state.nowMs = at(0);
    for (const name of names) this.set(name);
  }

  set(name: string, fields: object = {}): void {
    const job = { name, schedule: '0 0 * * * *', owner: 'billing', executor: 'shell', ...fields };
    const { status } = this.api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
    expect(status).toBe(201);
  }

  /** Ends all runs that were launched. */
  end(name: string, outcome: 'success' | 'failed' | 'lost'): void {
    this.api.state.assignAll();
    for (const record of this.api.state.running(name)) this.api.state.finish(record, outcome);
  }

  run(name: string, hour: number, outcome: 'success' | 'failed' | 'lost'): void {
    this.api.state.nowMs = at(hour);
    this.api.state.launch(name, 0);
    this.end(name, outcome);
  }

  miss(name: string, hour: number, count = 1): void {
    const { scheduleRevision } = this.api.state.job(name);
    const range = { fromMs: at(hour), toMs: at(hour + count - 1), count, reason: 'no leader' };
    this.api.state.apply({ type: 'missed', items: [{ name: jobName(name), scheduleRevision, ...range, next: null }] });
  }

  ask(method: string, path: string, body?: object) {
    const { headers } = this;
    const sent = body === undefined ? { headers } : { headers, body: JSON.stringify(body) };
    const answer = this.api.send(method, `/v1/reruns${path}`, sent);
    return { status: answer.status, json: JSON.parse(textOf(answer)), error: header(answer, 'Carillon-Error') ?? '' };
  }

  plan(more: object = {}) {
    this.api.state.nowMs = at(8);
    return this.ask('POST', '/plan', { from: '01:00', to: '04:20', ...more }).json;
  }

  start(more: object = {}) {
    const { id } = this.plan(more);
    return this.ask('POST', '', { from: '01:00', to: '04:20', plan: id, ...more });
  }
}

const shown = ({ job, scheduled_at, outcome }: { job: string; scheduled_at: string; outcome: string }): string =>
  `${job} ${scheduled_at.slice(11, 16)} ${outcome}`;

describe('POST /v1/reruns/plan', () => {
  it('lists the failed, lost and missed runs of a period, sorted by scheduled time', () => {
    const night = new Night('a', 'b', 'c');
    night.run('a', 0, 'failed');
    night.run('a', 2, 'failed');
    night.run('b', 2, 'success');
    night.run('c', 1, 'lost');
    night.miss('b', 3, 3);
    const plan = night.plan();
    expect(plan).toMatchObject({ from: timeText(1), to: timeText(4, 20), left_out: [] });
    expect(plan.steps.map(shown)).toEqual(['c 01:00 lost', 'a 02:00 failed', 'b 03:00 missed', 'b 04:00 missed']);
    expect(night.plan({ states: ['lost'] }).steps.map(shown)).toEqual(['c 01:00 lost']);
    expect(night.plan({ selector: { jobs: 'b' } }).steps).toHaveLength(2);
    expect(night.plan({ selector: { owner: 'nobody' } }).steps).toEqual([]);
  });
});

describe('a rerun of chosen runs', () => {
  const chosen = (...runs: readonly (readonly [job: string, hour: number])[]) => ({
    runs: runs.map(([job, hour]) => ({ job, scheduled_at: timeText(hour) })),
  });

  it('only the chosen runs are repeated, except those of jobs that are running', () => {
    const night = new Night('a', 'b', 'c', 'busy');
    for (const name of ['a', 'b', 'busy']) for (const hour of [1, 2]) night.run(name, hour, 'failed');
    night.miss('c', 1, 3);
    night.api.state.nowMs = at(8);
    night.api.send('POST', '/v1/jobs/busy/run');
    const { status, json } = night.ask('POST', '', chosen(['a', 2], ['c', 3], ['busy', 2]));
    expect([status, json.steps.map(shown)]).toEqual([201, ['a 02:00 failed', 'c 03:00 missed']]);
    expect(night.ask('POST', '', chosen(['busy', 2])).json.message).toBe(
      'the plan contains no runs: the run of busy is not repeated, because the job is running',
    );
  });

  it('is refused if the list of chosen runs is invalid', () => {
    const night = new Night('a');
    const message = (body: object): string => night.ask('POST', '', body).json.message;
    expect(message({ runs: [] })).toBe('runs must contain at least one run');
    expect(message({ ...chosen(['a', 1]), from: '01:00' })).toBe('runs can only be combined with plan and at_once');
    expect(message(chosen(['a', 1]))).toBe(
      "the plan contains no runs: the run of a can't be repeated: it is not stored",
    );
  });
});

const reasons = ({ left_out }: { left_out: readonly { job: string; runs: number; reason: string }[] }): string[] =>
  left_out.map(({ job, runs, reason }) => `${job} ${runs}: ${reason}`);

describe('a plan', () => {
  it('repeats the failed children of one cycle, and starts the blocked ones of another through their parents', () => {
    const night = new Night('extract', 'other');
    night.set('load', { schedule: '', parent_job: 'extract' });
    night.set('report', { schedule: '', parent_job: 'load' });
    night.set('alarm', { schedule: '', after: { jobs: ['extract'], on: 'failure' } });
    night.set('both', { schedule: '', after: { jobs: ['extract', 'other'] } });
    night.run('extract', 1, 'success');
    night.run('other', 1, 'success');
    for (const name of ['load', 'both']) night.end(name, 'failed');
    night.run('extract', 2, 'failed');
    night.end('alarm', 'failed');
    night.run('other', 2, 'success');
    const plan = night.plan();
    // `both` starts when `extract` succeeds, because the success of `other` at 02:00 still waits for that.
    expect(plan.steps.map(shown)).toEqual([
      'load 01:00 failed',
      'both 01:00 failed',
      'extract 02:00 failed',
      'alarm 02:00 failed',
    ]);
    expect(plan.steps.map(({ triggers }: { triggers: string[] }) => triggers)).toEqual([
      ['report'],
      [],
      ['load', 'both', 'report'],
      [],
    ]);
    expect(reasons(plan).sort()).toEqual([
      'both 1: starts when extract has succeeded',
      'load 1: starts when extract has succeeded',
      'report 2: starts when load has succeeded',
    ]);
  });

  it('leaves out the failed run of a child that follows any end, because its repeated parent starts it again', () => {
    const night = new Night('extract');
    night.set('cleanup', { schedule: '', after: { jobs: ['extract'], on: 'end' } });
    night.run('extract', 1, 'failed');
    night.end('cleanup', 'failed');
    const plan = night.plan();
    expect(plan.steps.map(shown)).toEqual(['extract 01:00 failed']);
    expect(reasons(plan)).toEqual(['cleanup 1: starts when extract has succeeded']);
  });

  it('a job that waits for several parents only starts if all of them have results for the same time', () => {
    const night = new Night('extract', 'other');
    night.set('both', { schedule: '', after: { jobs: ['extract', 'other'], within: '1h' } });
    for (const hour of [1, 3]) night.run('extract', hour, 'failed');
    night.run('other', 3, 'success');
    expect(night.plan({ to: '02:00' }).steps).toMatchObject([{ triggers: [] }]);
    expect(night.plan().steps).toMatchObject([{ triggers: ['both'] }, { triggers: ['both'] }]);
    night.start();
    night.end('extract', 'success');
    expect(night.api.state.reader.waitingWork(jobName('both'))).toEqual([]);
    night.end('extract', 'success');
    expect(night.api.state.reader.waitingWork(jobName('both'))).toHaveLength(1);
  });

  it('omits runs that a user has already repeated successfully, but not those after which the job has only succeeded for another time', () => {
    const night = new Night('backfilled', 'manual', 'recovered');
    for (const name of ['backfilled', 'manual', 'recovered']) night.run(name, 1, 'failed');
    night.api.state.nowMs = at(2);
    night.api.send('POST', '/v1/jobs/backfilled/backfill', { body: JSON.stringify({ due_times: [timeText(1)] }) });
    night.end('backfilled', 'success');
    night.api.send('POST', '/v1/jobs/manual/run');
    night.end('manual', 'success');
    night.run('recovered', 5, 'success');
    const plan = night.plan();
    expect(plan.steps.map(shown)).toEqual(['manual 01:00 failed', 'recovered 01:00 failed']);
    expect(reasons(plan)).toEqual(['backfilled 1: has succeeded since']);
    expect(night.plan({ skip_recovered: true }).steps).toEqual([]);
  });

  it('omits manual runs that found no node, because the job was not due at that time', () => {
    const night = new Night('a');
    night.api.state.nowMs = at(2, 10);
    expect(night.api.state.run('a', [])).toMatchObject({ code: 'no_targets' });
    expect(night.plan({ states: ['skipped'] }).steps).toEqual([]);
  });

  it('explains why runs cannot be repeated after a change of their job', () => {
    const night = new Night('gone', 'off', 'strict', 'other');
    night.api.signature = { by: { who: 'ann', from: '', atMs: at(6) }, keepsFormer: true };
    night.set('strict', { params: [{ name: 'day', default: 'today' }] });
    for (const name of ['gone', 'off', 'strict', 'other']) night.run(name, 1, 'failed');
    night.api.state.apply({ type: 'deleteJob', name: jobName('gone'), ...night.api.signature });
    night.set('off', { disabled: true });
    night.set('strict', { params: [{ name: 'month', required: true }], schedule: '@manually' });
    night.set('other', { retries: 1 });
    const plan = night.plan();
    expect(plan.steps.map(shown)).toEqual(['other 01:00 failed']);
    expect(plan.notes).toEqual([
      {
        job: 'other',
        message: `the job was changed at ${timeText(6)} by ann; repeated runs use the current definition`,
      },
    ]);
    expect(reasons(plan)).toEqual([
      "off 1: can't be repeated: job off is disabled",
      `strict 1: can't be repeated: there is no parameter "day": the job has month`,
      "gone 1: can't be repeated: the job was deleted by ann",
    ]);
  });

  it('omits runs of a backfill, and knows the times of missed runs even after a schedule change', () => {
    const night = new Night('changed', 'backfilled');
    night.miss('changed', 1, 4);
    night.set('changed', { schedule: '@daily' });
    for (const hour of [1, 2, 3]) night.run('backfilled', hour, 'failed');
    const due_times = [timeText(1), timeText(2)];
    night.api.send('POST', '/v1/jobs/backfilled/backfill', { body: JSON.stringify({ due_times }) });
    night.api.state.assignAll();
    const plan = night.plan();
    expect(plan.steps.map(shown)).toEqual([
      'changed 01:00 missed',
      'changed 02:00 missed',
      'backfilled 03:00 failed',
      'changed 03:00 missed',
      'changed 04:00 missed',
    ]);
    expect(reasons(plan)).toEqual(['backfilled 1: is running now', 'backfilled 1: is part of backfill 1']);
  });

  it('omits missed runs of an earlier release whose exact times are unknown after a schedule change', () => {
    const night = new Night('changed');
    const note = { job: jobName('changed'), kind: 'missed', fromMs: at(1), toMs: at(4), count: 4, reason: '' } as const;
    const lastStamp = stamp(wallNsOf(at(4)));
    night.api.state.apply({
      type: 'import',
      nowMs: at(4),
      lastStamp,
      items: [{ type: 'note', stamp: lastStamp, note }],
    });
    night.set('changed', { schedule: '@daily' });
    const plan = night.plan();
    expect(plan.steps.map(shown)).toEqual(['changed 01:00 missed', 'changed 04:00 missed']);
    expect(reasons(plan)).toEqual([
      "changed 2: can't be repeated: the schedule has changed since, so the exact times are not known",
    ]);
  });

  it('includes due times whose runs are no longer stored', () => {
    const night = new Night();
    night.set('a', { retention: { count: 1 } });
    for (const hour of [1, 2, 3]) night.run('a', hour, 'failed');
    night.run('a', 5, 'success');
    expect(night.api.state.attemptsOfJob('a')).toHaveLength(1);
    const { steps } = night.plan();
    expect(steps.map(shown)).toEqual(['a 01:00 failed', 'a 02:00 failed', 'a 03:00 failed']);
    night.start();
    for (const _ of steps) night.end('a', 'success');
    night.run('a', 9, 'success');
    expect(reasons(night.plan())).toEqual(['a 3: has succeeded since']);
  });

  it('omits missed runs that were repeated, even if the attempts are no longer stored', () => {
    const night = new Night();
    for (const name of ['backfilled', 'rerun']) {
      night.set(name, { retention: { count: 1 } });
      night.miss(name, 1);
    }
    night.api.send('POST', '/v1/jobs/backfilled/backfill', { body: JSON.stringify({ due_times: [timeText(1)] }) });
    night.end('backfilled', 'success');
    night.start();
    night.end('rerun', 'success');
    for (const name of ['backfilled', 'rerun']) night.run(name, 9, 'success');
    expect(reasons(night.plan())).toEqual(['backfilled 1: has succeeded since', 'rerun 1: has succeeded since']);
  });

  it('omits lost runs that turned out to be successful on all nodes, even if the attempts are no longer stored', () => {
    const night = new Night();
    const { state } = night.api;
    for (const name of ['good', 'bad']) night.set(name, { retention: { count: 2 } });
    for (const [name, other] of [['good', 'success'] as const, ['bad', 'failed'] as const]) {
      state.nowMs = at(1);
      state.launch(name, 0, ['n1', 'n2']);
      const [lost, ended] = state.running(name);
      if (lost === undefined || ended === undefined) throw new Error('the job should run on two nodes');
      state.finish(lost, 'lost');
      state.finish(ended, other);
      state.finish(lost, 'success');
      for (const hour of [5, 6]) night.run(name, hour, 'success');
    }
    const plan = night.plan();
    expect(plan.steps.map(shown)).toEqual(['bad 01:00 failed']);
    expect(reasons(plan)).toEqual([]);
  });

  it('omits lost runs that turned out to be successful before they ended on other nodes', () => {
    const night = new Night();
    const { state } = night.api;
    const outcomes = { good: ['lost', 'success'], bad: ['failed', 'success'], stopped: ['lost', 'success'] } as const;
    for (const name of ['good', 'bad']) night.set(name, { retention: { count: 2 } });
    night.set('stopped', { retention: { count: 2 }, rollout: { at_once: 2, stop_after: 1 } });
    for (const [name, [first, corrected]] of Object.entries(outcomes)) {
      state.nowMs = at(1);
      state.launch(name, 0, ['n1', 'n2', 'n3']);
      const [lost] = state.running(name);
      if (lost === undefined) throw new Error('the job should run');
      state.finish(lost, first);
      if (first === 'lost') state.finish(lost, corrected);
      for (const record of state.running(name)) state.finish(record, 'success');
      for (const hour of [5, 6]) night.run(name, hour, 'success');
    }
    const plan = night.plan();
    expect(plan.steps.map(shown)).toEqual(['bad 01:00 failed', 'stopped 01:00 failed']);
    expect(reasons(plan)).toEqual([]);
  });

  it('contains only jobs that the token may access', () => {
    const night = new Night('mine-1', 'other');
    for (const name of ['mine-1', 'other']) night.run(name, 1, 'failed');
    night.run('mine-1', 2, 'failed');
    night.start();
    const token = { name: 'ci', role: 'runner', jobs: 'mine-' };
    const { token: secret } = JSON.parse(textOf(night.api.send('POST', '/v1/tokens', { body: JSON.stringify(token) })));
    night.api.asksForTokens = true;
    night.headers = { authorization: `Bearer ${secret}` };
    expect(reasons(night.plan())).toEqual(['mine-1 1: is running now', 'mine-1 1: is part of rerun 1']);
    expect(night.ask('GET', '').json).toMatchObject([{ id: 1, total: 2, running: 1, first_job: 'mine-1' }]);
    expect(night.ask('GET', '/1').json.steps).toMatchObject([{ job: 'mine-1' }, { job: 'mine-1' }]);
    expect(night.ask('DELETE', '/1').error).toMatch(/^not_allowed; the rerun also includes other jobs/);
  });
});

describe('a rerun by a person with several roles', () => {
  const failedNight = (...roles: Parameters<typeof personWithRoles>[1][]): Night => {
    const night = new Night('billing-x', 'shop-x', 'other');
    for (const name of ['billing-x', 'shop-x', 'other']) night.run(name, 1, 'failed');
    night.headers = personWithRoles(night.api, ...roles);
    return night;
  };

  it('only contains jobs for which the person has at least the runner role', () => {
    const night = failedNight(['operator', 'billing-'], ['viewer', '']);
    const { status, json } = night.start();
    expect([status, json.steps.map(shown)]).toEqual([201, ['billing-x 01:00 failed']]);
  });

  it('does not show the names of other jobs', () => {
    const night = failedNight();
    night.headers = {};
    expect(night.start({ selector: { names: ['billing-x', 'shop-x'] } }).status).toBe(201);
    night.headers = personWithRoles(night.api, ['viewer', 'shop-']);
    expect(night.ask('GET', '').json).toMatchObject([{ total: 1, selector: { names: ['shop-x'] } }]);
  });

  it('can contain jobs with different name prefixes, and can be repeated and stopped', () => {
    const night = failedNight(['runner', 'billing-'], ['operator', 'shop-'], ['runner', 'shop-x']);
    const { status, json } = night.start({ at_once: 1 });
    expect([status, json.steps.map(shown)]).toEqual([201, ['billing-x 01:00 failed', 'shop-x 01:00 failed']]);
    expect(night.ask('POST', '', { from: '01:00', plan: json.plan }).status).toBe(200);
    expect(night.ask('GET', '').json).toMatchObject([{ id: 1, total: 2 }]);
    night.api.state.assignAll();
    expect(night.ask('DELETE', '/1').json).toMatchObject({ state: 'stopping', cancelled: 1 });
  });

  it('a person with roles for several job name prefixes can repeat a chosen run of each of these jobs', () => {
    const night = failedNight(['operator', 'billing-'], ['operator', 'shop-']);
    const choose = (job: string) => night.ask('POST', '', { runs: [{ job, scheduled_at: timeText(1) }] });
    for (const job of ['billing-x', 'shop-x']) expect(choose(job).status).toBe(201);
    expect(choose('other').json.message).toContain('you have no permission to run it');
  });

  it('omits runs with a different command, because they are trial runs', () => {
    const night = failedNight(['operator', '']);
    night.api.send('POST', '/v1/jobs/shop-x/run', { body: '{"command":"reset"}' });
    night.end('shop-x', 'failed');
    const jobs = night.plan({ states: ['failed'] }).steps.map(({ job }: { job: string }) => job);
    expect(jobs.filter((job: string) => job === 'shop-x')).toHaveLength(1);
  });

  it('omits runs on a selected node if the person only has the runner role for the job', () => {
    const night = failedNight(['operator', 'billing-'], ['runner', 'shop-']);
    for (const name of ['billing-x', 'shop-x']) {
      night.api.send('POST', `/v1/jobs/${name}/run`, { body: '{"node":"n0"}' });
      night.end(name, 'failed');
    }
    const plan = night.plan({ states: ['failed'] });
    expect(plan.steps.map(({ job }: { job: string }) => job)).toEqual(['billing-x', 'shop-x', 'billing-x']);
    expect(reasons(plan)).toEqual([expect.stringContaining('requires the operator role for the job')]);
  });
});

describe('POST /v1/reruns', () => {
  it('runs the planned steps once, with the original scheduled times, and shows the progress', () => {
    const night = new Night('a', 'b');
    night.run('a', 1, 'failed');
    night.run('a', 2, 'failed');
    night.run('b', 3, 'failed');
    const { status, json } = night.start({ at_once: 1 });
    expect(status).toBe(201);
    expect(json).toMatchObject({ id: 1, state: 'running', total: 3, running: 1, waiting: 2, started_by: 'local' });
    const again = { from: '01:00', to: '04:20', plan: json.plan };
    expect(night.ask('POST', '', again)).toMatchObject({ status: 200, json: { id: 1 } });
    for (const name of ['a', 'a', 'b']) night.end(name, 'success');
    const ended = night.ask('GET', '/1').json;
    expect(ended).toMatchObject({ state: 'finished', succeeded: 3, waiting: 0, running: 0, ended_at: timeText(8) });
    const runs = night.api.state.attemptsOfJob('a').map(({ scheduledAtMs, state }) => [scheduledAtMs, state.result]);
    expect(runs.slice(2)).toEqual([
      [at(1), 'success'],
      [at(2), 'success'],
    ]);
    expect(night.ask('GET', '').json).toMatchObject([{ id: 1, state: 'finished' }]);
    expect(night.plan()).toMatchObject({
      steps: [],
      left_out: [
        { job: 'a', runs: 2, reason: 'has succeeded since' },
        { job: 'b', runs: 1 },
      ],
    });
  });

  it('refuses a plan that has changed since it was shown', () => {
    const night = new Night('a', 'b');
    night.run('a', 1, 'failed');
    night.run('b', 1, 'failed');
    const { id } = night.plan();
    night.set('b', { executor_config: { command: 'false' } });
    expect(night.ask('POST', '', { from: '01:00', to: '04:20', plan: id }).error).toMatch(/^plan_changed; /);
    expect(night.start().status).toBe(201);
  });

  it('a deleted rerun starts no further runs, but the current ones continue', () => {
    const night = new Night('a');
    for (const hour of [1, 2, 3]) night.run('a', hour, 'failed');
    expect(night.start().json).toMatchObject({ running: 1, waiting: 2 });
    night.api.state.assignAll();
    expect(night.ask('DELETE', '/1').json).toMatchObject({ state: 'stopping', running: 1, cancelled: 2 });
    expect(night.ask('DELETE', '/1').error).toMatch(/^rerun_not_found; /);
    night.end('a', 'success');
    expect(night.ask('GET', '/1').json).toMatchObject({
      state: 'stopped',
      succeeded: 1,
      steps: [{ state: 'succeeded' }, { state: 'cancelled', reason: 'the rerun was stopped' }, {}],
    });
    expect(night.api.state.running('a')).toEqual([]);
  });

  it.each([
    [{}, 'from must be a time'],
    [{ from: '1 o’clock' }, 'from must be a time'],
    [{ from: '07:00', to: '06:00' }, 'from must not be later than to'],
    [{ from: '01:00', states: ['late'] }, 'states[0] must be one of failed, lost, missed, skipped'],
    [{ from: '01:00', at_once: 0 }, 'at_once must be a whole number from 1 to 50'],
    [{ from: '01:00', owner: 'x' }, 'unknown key "owner"'],
    [{ from: '01:00', selector: { team: 'x' } }, 'unknown key "team"'],
    [{ from: '01:00' }, 'plan must be the id of a plan'],
  ])('refuses %j', (body, error) => {
    const night = new Night();
    night.api.state.nowMs = at(8);
    expect(night.ask('POST', '', body).error).toContain(error);
  });
});

it('a plan lists the teams of its jobs, of new runs, and of the visible jobs that follow them', () => {
  const night = new Night('load', 'list');
  night.set('label', { schedule: '', parent_job: 'list', owner: 'shop' });
  night.set('report', { schedule: '', parent_job: 'load', owner: 'data' });
  night.run('load', 1, 'failed');
  const jobs = (runs: readonly object[]): readonly string[] =>
    night
      .ask('POST', '/plan', { runs, new_runs: ['list', 'nothing'] })
      .json.jobs.map((job: object) => Object.values(job).join(' '));
  const runs = [{ job: 'load', scheduled_at: timeText(1) }];
  expect(jobs(runs)).toEqual(['load billing false', 'list billing false', 'report data true', 'label shop true']);
  expect(jobs([])).toEqual(['list billing false', 'label shop true']);
  night.headers = personWithRoles(night.api, ['runner', 'l']);
  expect(jobs(runs)).toEqual(['load billing false', 'list billing false', 'label shop true']);
});
