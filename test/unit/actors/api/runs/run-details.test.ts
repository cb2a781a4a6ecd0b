import { beforeEach, describe, expect, it } from 'vitest';
import { wallNsOf } from '../../../../../src/common/units.ts';
import { runId, stampOfRunId } from '../../../../../src/state/runs/runs.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

let world: WhyWorld;
beforeEach(() => {
  world = new WhyWorld('2027-03-22T00:00:00+01:00');
  world.api.state.adoptRules();
  world.by('ann').set('report', { schedule: '0 0 * * * *', timezone: 'Europe/Berlin', retries: 2 });
});

type Json = Readonly<Record<string, unknown>>;

function get(path: string): Json & readonly Json[] {
  const answer = world.api.send('GET', path);
  if (answer.status !== 200) throw new Error(textOf(answer));
  return JSON.parse(textOf(answer));
}

/** The ID of the latest run of a job, and what started it. */
function latest(job = 'report'): { readonly run: string; readonly trigger: string } {
  const [attempt] = get(`/v1/executions?job=${job}`);
  return { run: String(attempt?.run), trigger: String(attempt?.trigger) };
}

/** Repeats the run of 2:00 in a backfill. */
function backfill(): void {
  const body = JSON.stringify({ due_times: ['2027-03-22T02:00:00+01:00'] });
  expect(world.api.send('POST', '/v1/jobs/report/backfill', { body }).status).toBe(202);
  world.api.state.assignAll(['n0']);
}

describe('what started a run', () => {
  it('is empty for a scheduled run', () => {
    world.run('report', '2027-03-22T02:00:00+01:00');
    expect(latest().trigger).toBe('');
  });

  it('is the name of the user, or "manually" if it is unknown', () => {
    for (const [who, trigger] of [
      ['ben', 'by ben'],
      ['local', 'manually'],
    ] as const) {
      world.clock('2027-03-22T02:10:00+01:00');
      expect(world.by(who).api.send('POST', '/v1/jobs/report').status).toBe(200);
      expect(latest().trigger).toBe(trigger);
      world.finish('report');
    }
  });

  it('is the job that has triggered the run', () => {
    world.set('mail', { parent_job: 'report' });
    world.run('report', '2027-03-22T02:00:00+01:00');
    world.assign('2027-03-22T02:01:00+01:00');
    expect(latest('mail').trigger).toBe('by report');
  });

  it('contains the due time of a repeated run in the time zone of the job, in all lists', () => {
    world.run('report', '2027-03-22T02:00:00+01:00', { outcome: 'failed' });
    world.clock('2027-03-22T04:10:00+01:00');
    world.by('ben');
    backfill();
    const trigger = 'backfill of 02:00 by ben';
    expect(latest().trigger).toBe(trigger);
    expect(get('/v1/jobs/report/executions?run')[0]).toMatchObject(latest());
    const { entries } = get('/v1/agenda?from=2027-03-22T01:00:00Z&to=2027-03-22T02:00:00Z') as unknown as {
      readonly entries: readonly { readonly jobs: readonly Json[] }[];
    };
    expect(entries.flatMap(({ jobs }) => jobs.map((job) => job.trigger))).toContain('');
  });

  it('is shown in the explanation of a run', () => {
    world.clock('2027-03-22T02:10:00+01:00');
    world.by('ben').api.send('POST', '/v1/jobs/report');
    const { facts } = world.ask('report', '2027-03-22T02:10:00+01:00');
    expect(facts).toContainEqual(
      expect.objectContaining({
        text: 'Started by ben on n0',
        run: { job: 'report', execution: expect.any(String), trigger: 'by ben' },
      }),
    );
  });
});

describe('GET /v1/runs/:run', () => {
  it('returns the attempts, including a retry that is still to come', () => {
    world.launch('report', '2027-03-22T02:00:00+01:00');
    world.finish('report', { outcome: 'failed', retryAt: '2027-03-22T02:15:00+01:00' });
    const { run } = latest();
    expect(get(`/v1/runs/${run}`)).toMatchObject({
      run,
      job: 'report',
      scheduled_at: '2027-03-22T01:00:00Z',
      trigger: '',
      trial: false,
      state: 'waiting',
      answer: 'Failed; attempt 2 of 3 starts at 02:15',
      attempts: [
        { attempt: 1, state: 'failed', run },
        { attempt: 2, state: 'waiting', due_at: '2027-03-22T01:15:00Z', run },
      ],
    });
  });

  it('says what a run waited for', () => {
    world.launch('report', '2027-03-22T02:00:00+01:00', { lateMs: 30_000 });
    world.finish('report');
    const { waited } = get(`/v1/runs/${latest().run}`);
    expect(waited).toBe('the servers started it late, after an outage or under high load');
  });

  it('returns a result that arrived after the run was recorded as lost', () => {
    world.launch('report', '2027-03-22T02:00:00+01:00');
    const [record] = world.running('report');
    world.finish('report', { outcome: 'lost' });
    world.finish('report', { outcome: 'success' }, record);
    const { run } = latest();
    expect(get(`/v1/runs/${run}`)).toMatchObject({
      state: 'succeeded',
      attempts: [{ state: 'succeeded', late_end: 'success' }],
    });
  });

  it('links a failed run to the one that has repeated it', () => {
    world.run('report', '2027-03-22T02:00:00+01:00', { outcome: 'failed' });
    const first = latest();
    world.clock('2027-03-22T04:10:00+01:00');
    world.by('ben');
    backfill();
    world.finish('report');
    const second = latest();
    expect(second.run).not.toBe(first.run);
    const found = get(`/v1/runs/${first.run}`);
    expect(found).toMatchObject({ state: 'failed', repeated_by: { ...second, state: 'succeeded' } });
    expect(get(`/v1/runs/${second.run}`)).not.toHaveProperty('repeated_by');
  });

  it('finds a run that waited while later runs started', () => {
    world.set('queued', { schedule: '0 0 * * * *', max_executions: 1 });
    world.launch('queued', '2027-03-22T02:00:00+01:00');
    world.launch('queued', '2027-03-22T03:00:00+01:00');
    const waiting = get('/v1/launches?state=queued&job=queued')[0]?.run;
    expect(get(`/v1/runs/${waiting}`)).toMatchObject({ job: 'queued', state: 'waiting', attempts: [{ attempt: 1 }] });
  });

  it('returns the time of a waiting run, even if another run started right after it was requested', () => {
    world.set('queued', { schedule: '@manually', max_executions: 1 });
    for (const time of ['01:00:01.100', '01:00:01.200', '01:00:01.300'])
      world.runManually('queued', `2027-03-22T${time}Z`);
    world.finish('queued', { tookMs: 300 });
    world.assign('2027-03-22T01:00:01.500Z');
    const waiting = get('/v1/launches?state=queued&job=queued')[0]?.run;
    expect(get(`/v1/runs/${waiting}`)).toMatchObject({ state: 'waiting', scheduled_at: '2027-03-22T01:00:01.3Z' });
  });

  it('finds a run that continues after its job was deleted', () => {
    world.launch('report', '2027-03-22T02:00:00+01:00');
    const { run } = latest();
    world.delete('report');
    expect(get(`/v1/runs/${run}`)).toMatchObject({ job: 'report', state: 'running', attempts: [{ state: 'running' }] });
  });

  it('only returns runs of jobs that the caller may see', () => {
    for (const name of ['billing-a', 'shop-a']) world.set(name, { schedule: '0 0 * * * *' });
    for (const name of ['billing-a', 'shop-a']) world.run(name, '2027-03-22T02:00:00+01:00');
    const [billing, shop] = ['billing-a', 'shop-a'].map((name) => latest(name).run);
    const headers = personWithRoles(world.api, ['viewer', 'billing-']);
    const statusOf = (run = ''): number => world.api.send('GET', `/v1/runs/${run}`, { headers }).status;
    expect([statusOf(billing), statusOf(shop)]).toEqual([200, 404]);
  });

  it('also accepts the number of the launch, and returns an error for any other text', () => {
    world.run('report', '2027-03-22T02:00:00+01:00');
    const group = wallNsOf(world.clock('2027-03-22T02:00:00+01:00'));
    expect(get(`/v1/runs/${group}`)).toMatchObject(latest());
    for (const id of ['none', 'A%00', '0000000000000000000', `${group}-n0`]) {
      const answer = world.api.send('GET', `/v1/runs/${id}`);
      expect([answer.status, JSON.parse(textOf(answer)).code]).toEqual([404, 'run_not_found']);
    }
  });
});

it('the ID of a run stands for the attempt in the routes of attempts', () => {
  world.run('report', '2027-03-22T02:00:00+01:00');
  const [attempt] = get('/v1/jobs/report/executions?run');
  expect(get(`/v1/jobs/report/executions/${attempt?.run}`)).toMatchObject({ id: attempt?.id });
});

it('the ID of a run can be converted to its stamp', () => {
  const [runStamp = null] = [1n, 1_795_264_567_163_970_150n].map((value) => stampOfRunId(value.toString(36)));
  expect(runStamp === null ? '' : runId(runStamp)).toBe('1');
  expect(stampOfRunId('dn0w6ckzwqqu')).toBe(1_795_264_567_163_970_150n);
});

describe('a request that runs a job and waits for the result', () => {
  it('returns the run with the output of its last attempt', () => {
    const { api } = world;
    api.endsRuns = true;
    api.state.setJob('dump', { retries: 1, executorConfig: { command: 'echo "saved" 3' } });
    const { run, ...ended } = JSON.parse(textOf(api.send('POST', '/v1/jobs/dump/runs')));
    expect(ended).toMatchObject({ job: 'dump', state: 'succeeded', output: '"saved" 3\n', attempts: [{ attempt: 1 }] });
    expect(get(`/v1/runs/${run}`)).toMatchObject({ state: 'succeeded' });
    api.state.setJob('dump', { retries: 1, executorConfig: { command: 'false' } });
    const failed = JSON.parse(textOf(api.send('POST', '/v1/jobs/dump/runs')));
    expect(failed).toMatchObject({ state: 'failed', output: 'exit status 1\n' });
    expect(failed.attempts).toHaveLength(2);
  });
});
