import { beforeEach, describe, expect, it } from 'vitest';
import { limits } from '../../../../../actors/api/schedules/agenda-routes.ts';
import { jobName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

interface Agenda {
  readonly hidden: number;
  readonly incomplete: boolean;
  readonly entries: readonly {
    readonly at: string;
    readonly state: string;
    readonly count: number;
    readonly reason?: string;
    readonly jobs: readonly { readonly job: string; readonly [key: string]: unknown }[];
  }[];
}

let world: WhyWorld;
beforeEach(() => {
  world = new WhyWorld('2027-03-26T00:00:00+01:00');
});

const berlin = { timezone: 'Europe/Berlin' };

function ask(from: string, to: string, more = ''): Agenda {
  const range = `from=${encodeURIComponent(from)}&to=${encodeURIComponent(to)}`;
  return JSON.parse(textOf(world.api.send('GET', `/v1/agenda?${range}${more}`)));
}

/** The entries in the form `13:00 succeeded report`, with local times in Berlin. */
function entriesOf({ entries }: Agenda): readonly string[] {
  const clock = new Intl.DateTimeFormat('en-GB', { timeStyle: 'short', timeZone: 'Europe/Berlin' });
  return entries.map(({ at, state, count, jobs }) => {
    const names = jobs.map(({ job }) => job).join(' ');
    return `${clock.format(new Date(at))} ${state} ${count === jobs.length ? names : `${count}: ${names}`}`;
  });
}

describe('the agenda', () => {
  it('contains past runs with their results, and upcoming runs with their usual duration', () => {
    for (const name of ['ledger', 'vat']) world.set(name, { schedule: '0 0 * * * *', tags: { dc: 'dc1' }, ...berlin });
    world.set('rates', { schedule: '0 30 * * * *', concurrency: 'forbid', ...berlin });
    for (const name of ['vat', 'ledger']) world.run(name, '2027-03-26T13:00:00+01:00', { tookMs: 9_000 });
    world.run('rates', '2027-03-26T13:30:00+01:00', { outcome: 'failed' });
    world.run('ledger', '2027-03-26T14:00:00+01:00', { tookMs: 9_000 });
    world.launch('rates', '2027-03-26T14:30:00+01:00');
    world.clock('2027-03-26T14:32:00+01:00');
    const agenda = ask('2027-03-26T13:00:00+01:00', '2027-03-26T16:00:00+01:00');
    expect(entriesOf(agenda)).toEqual([
      '13:00 succeeded ledger vat',
      '13:30 failed rates',
      '14:00 succeeded ledger',
      '14:30 running rates',
      '15:00 upcoming ledger vat',
      '15:30 upcoming rates',
    ]);
    const timing = { schedule: '0 0 * * * *', timezone: 'Europe/Berlin', parent_job: '', tags: { dc: 'dc1' } };
    expect(agenda.entries[2]?.jobs).toEqual([
      {
        job: 'ledger',
        at: '2027-03-26T13:00:00Z',
        ...timing,
        execution: expect.stringMatching(/-n0$/),
        node: 'n0',
        run: expect.stringMatching(/^[0-9a-z]{12}$/),
        trigger: '',
        duration_ms: 9_000,
      },
    ]);
    expect(agenda.entries[4]?.jobs[0]).toEqual({
      job: 'ledger',
      at: '2027-03-26T14:00:00Z',
      ...timing,
      usual_ms: 9_000,
    });
  });

  it('contains skipped and missed runs with their reasons', () => {
    world.set('export', { schedule: '0 0 * * * *', concurrency: 'forbid', ...berlin });
    world.launch('export', '2027-03-26T02:00:00+01:00');
    world.launch('export', '2027-03-26T03:00:00+01:00');
    world.finish('export', { tookMs: 82 * 60_000 });
    world.clock('2027-03-26T05:10:00+01:00');
    world.missed('export', '2027-03-26T04:00:00+01:00', '2027-03-26T05:00:00+01:00', 2);
    const agenda = ask('2027-03-26T00:00:00+01:00', '2027-03-26T05:10:00+01:00');
    expect(entriesOf(agenda)).toEqual([
      '02:00 succeeded export',
      '03:00 skipped export',
      '04:00 missed export',
      '05:00 missed export',
    ]);
    expect(agenda.entries[1]?.reason).toBe('the previous run was still active');
  });

  it('names the runs that have repeated failed and missed ones', () => {
    world.api.state.adoptRules();
    world.set('backup', { schedule: '0 0 * * * *', ...berlin });
    world.run('backup', '2027-03-26T02:00:00+01:00', { outcome: 'failed' });
    world.missed('backup', '2027-03-26T03:00:00+01:00', '2027-03-26T03:00:00+01:00', 1);
    const dueTimes = [2, 3].map((hour) => wallMs(Date.parse(`2027-03-26T0${hour}:00:00+01:00`)));
    const nowNs = wallNsOf(world.clock('2027-03-26T07:00:00+01:00'));
    world.by('ben').apply({ type: 'backfill', nowNs, name: jobName('backup'), dueTimes, atOnce: 2 });
    world.assign('2027-03-26T07:00:00+01:00');
    for (const record of world.running('backup')) world.finish('backup', {}, record);
    const { entries } = ask('2027-03-26T02:00:00+01:00', '2027-03-26T03:10:00+01:00');
    expect(entries.map(({ state, jobs: [job] }) => [state, job?.execution !== undefined, job?.repeated_by])).toEqual([
      ['failed', true, expect.objectContaining({ text: 'backfill of 02:00 by ben succeeded at 07:01' })],
      ['missed', false, expect.objectContaining({ text: 'backfill of 03:00 by ben succeeded at 07:01' })],
    ]);
  });

  it('shows a run on several nodes as running until it has ended on all of them', () => {
    world.set('backup', { schedule: '0 0 * * * *' });
    world.launch('backup', '2027-03-26T12:00:00Z', { nodes: ['n0', 'n1'] });
    world.finish('backup', {}, world.running('backup')[1]);
    const { entries } = ask('2027-03-26T12:00:00Z', '2027-03-26T12:30:00Z');
    expect(entries).toMatchObject([{ state: 'running', jobs: [{ job: 'backup', node: 'n0' }] }]);
  });

  it('shows a rollout as running while it runs on one node and waits on another', () => {
    world.set('update', { schedule: '0 0 * * * *', rollout: { at_once: 1 } });
    world.launch('update', '2027-03-26T12:00:00Z', { nodes: ['n0', 'n1'] });
    world.clock('2027-03-26T12:01:00Z');
    expect(entriesOf(ask('2027-03-26T12:00:00Z', '2027-03-26T12:30:00Z'))).toEqual(['13:00 running update']);
    world.finish('update');
    expect(entriesOf(ask('2027-03-26T12:00:00Z', '2027-03-26T12:30:00Z'))).toEqual(['13:00 waiting update']);
  });

  it('has the correct times on the days on which daylight saving time begins and ends', () => {
    world.set('nightly', { schedule: '0 30 2 * * *', clock_change: 'once', ...berlin });
    world.set('hourly', { schedule: '0 0 * * * *', ...berlin });
    world.set('morning', { schedule: '0 0 6 * * *', ...berlin });
    // 02:00 to 03:00 doesn't exist on this day.
    expect(entriesOf(ask('2027-03-28T00:30:00+01:00', '2027-03-28T06:30:00+02:00'))).toEqual([
      '01:00 upcoming hourly',
      '03:00 upcoming hourly nightly',
      '04:00 upcoming hourly',
      '05:00 upcoming hourly',
      '06:00 upcoming hourly morning',
    ]);
    // 02:00 to 03:00 exists twice. The whole day has 25 hours.
    const autumn = ask('2027-10-31T00:00:00+02:00', '2027-11-01T00:00:00+01:00');
    expect(entriesOf(autumn).slice(1, 6)).toEqual([
      '01:00 upcoming hourly',
      '02:00 upcoming hourly',
      '02:30 upcoming nightly',
      '02:00 upcoming hourly',
      '03:00 upcoming hourly',
    ]);
    expect(autumn.entries.flatMap(({ jobs }) => jobs).filter(({ job }) => job === 'hourly')).toHaveLength(25);
  });

  it('does not contain disabled or expired jobs, or times before a job starts', () => {
    const schedule = '0 0 * * * *';
    world.set('disabled', { schedule, disabled: true });
    world.set('expired', { schedule, expires_at: '2027-03-26T10:00:00Z' });
    world.set('frequent-expired', { schedule: '0 * * * * *', expires_at: '2027-03-26T10:00:00Z' });
    world.set('later', { schedule, starts_at: '2027-03-26T14:00:00Z' });
    world.clock('2027-03-26T12:30:00Z');
    const agenda = ask('2027-03-26T12:00:00Z', '2027-03-26T15:00:00Z');
    expect(entriesOf(agenda)).toEqual(['15:00 upcoming later']);
    expect(agenda.hidden).toBe(0);
  });

  it('omits jobs that are due every few minutes, unless they are requested', () => {
    world.set('poll', { schedule: '0 */5 * * * *' });
    world.set('beat', { schedule: '* * * * * *' });
    world.set('quarter', { schedule: '0 */15 * * * *' });
    world.clock('2027-03-26T12:00:30Z');
    const agenda = ask('2027-03-26T12:00:00Z', '2027-03-26T12:16:00Z');
    expect([entriesOf(agenda), agenda.hidden]).toEqual([['13:15 upcoming quarter'], 2]);
    const all = ask('2027-03-26T12:00:00Z', '2027-03-26T12:06:00Z', '&frequent');
    expect(entriesOf(all).slice(-2)).toEqual(['13:04 upcoming beat', '13:05 upcoming beat poll']);
    expect(all.hidden).toBe(0);
  });

  it('can be limited to an owner, a part of the name, and a node', () => {
    const schedule = '0 0 * * * *';
    world.set('finance-here', { schedule, owner: 'Finance', tags: { dc: 'dc1' } });
    world.set('finance-there', { schedule, owner: 'Finance', tags: { dc: 'dc2' } });
    world.set('media', { schedule, owner: 'Media' });
    for (const name of ['finance-here', 'media']) world.run(name, '2027-03-26T12:00:00Z');
    const [from, to] = ['2027-03-26T12:00:00Z', '2027-03-26T13:30:00Z'];
    expect(entriesOf(ask(from, to, '&owner=Finance'))).toEqual([
      '13:00 succeeded finance-here',
      '14:00 upcoming finance-here finance-there',
    ]);
    expect(entriesOf(ask(from, to, '&q=Edi'))).toEqual(['13:00 succeeded media', '14:00 upcoming media']);
    expect(entriesOf(ask(from, to, '&node=n0'))).toEqual([
      '13:00 succeeded finance-here media',
      '14:00 upcoming finance-here media',
    ]);
    expect(entriesOf(ask(from, to, '&node=n7'))).toEqual([]);
    expect(ask(from, to, '&node=dc%3Ddc1')).toEqual(ask(from, to, '&node=n0'));
  });

  it('shows a child job at the time at which its parent is expected to end', () => {
    for (const name of ['revenue', 'margin']) world.set(name, { schedule: '0 0 * * * *' });
    world.set('close', { schedule: '', after: { jobs: ['revenue', 'margin'] } });
    world.set('mail', { schedule: '', parent_job: 'close' });
    world.set('alarm', { schedule: '', after: { jobs: ['close'], on: 'failure' } });
    world.run('revenue', '2027-03-26T11:00:00Z', { tookMs: 4 * 60_000 });
    world.run('margin', '2027-03-26T11:00:00Z', { tookMs: 7 * 60_000 });
    world.launch('revenue', '2027-03-26T12:00:00Z');
    world.launch('margin', '2027-03-26T12:00:00Z');
    world.clock('2027-03-26T12:02:00Z');
    const upcoming = entriesOf(ask('2027-03-26T12:00:00Z', '2027-03-26T14:00:00Z')).filter((entry) =>
      /upcoming.*(?:close|mail|alarm)/.test(entry),
    );
    // Neither job has run yet, so their durations are not known.
    expect(upcoming).toEqual(['13:07 upcoming close mail', '14:07 upcoming close mail']);
    world.finish('revenue', { tookMs: 4 * 60_000 });
    const [next] = ask('2027-03-26T12:00:00Z', '2027-03-26T14:00:00Z').entries.filter(
      ({ state }) => state === 'upcoming',
    );
    expect([next?.at, next?.jobs[0]?.job]).toEqual(['2027-03-26T12:07:00Z', 'close']);
  });

  it('contains planned runs, and shows until when a schedule is paused', () => {
    world.set('hourly', { schedule: '0 0 * * * *' });
    world.set('manual', { schedule: '@manually' });
    world.clock('2027-03-26T12:30:00Z');
    const send = (path: string, body: object): void => {
      expect(world.api.send('POST', path, { body: JSON.stringify(body) }).status).toBe(201);
    };
    send('/v1/schedule-pauses', { until: '2027-03-26T13:30:00Z', reason: 'upgrade', hold_planned: false });
    send('/v1/jobs/manual/planned-runs', { at: '2027-03-26T13:00:00Z' });
    const { entries } = ask('2027-03-26T12:00:00Z', '2027-03-26T14:30:00Z');
    expect(entries).toMatchObject([
      {
        jobs: [
          { job: 'hourly', paused_until: '2027-03-26T13:30:00Z' },
          { job: 'manual', planned: true },
        ],
      },
      { at: '2027-03-26T13:30:00Z', jobs: [{ job: 'hourly', after_pause: true }] },
      { jobs: [{ job: 'hourly' }] },
    ]);
    expect(entries[1]?.jobs[0]).not.toHaveProperty('paused_until');

    world.launch('hourly', '2027-03-26T13:00:00Z');
    const [skipped] = ask('2027-03-26T12:00:00Z', '2027-03-26T14:30:00Z').entries;
    expect(skipped).toMatchObject({ state: 'skipped', reason: 'schedule paused: upgrade' });
  });

  it('shows that a schedule is paused because of failed runs', () => {
    world.set('hourly', { schedule: '0 0 * * * *', pause_after_failures: 1 });
    world.set('mail', { schedule: '', parent_job: 'hourly' });
    world.run('hourly', '2027-03-26T12:00:00Z', { outcome: 'failed' });
    world.clock('2027-03-26T12:30:00Z');
    const plan = { body: JSON.stringify({ at: '2027-03-26T13:30:00Z' }) };
    expect(world.api.send('POST', '/v1/jobs/hourly/planned-runs', plan).status).toBe(201);
    const [, blocked, next, planned, ...others] = ask('2027-03-26T12:00:00Z', '2027-03-26T14:00:00Z').entries;
    expect(blocked).toMatchObject({ state: 'missed', jobs: [{ job: 'mail' }] });
    expect(next).toMatchObject({ state: 'upcoming', jobs: [{ job: 'hourly', paused_after_failures: 1 }] });
    // Planned runs start nevertheless. The job `mail` only runs after this run of its parent.
    expect(planned).toMatchObject({ jobs: [{ job: 'hourly', planned: true }, { job: 'mail' }] });
    expect(planned?.jobs[0]).not.toHaveProperty('paused_after_failures');
    expect(others).toEqual([]);
  });

  it('only contains the jobs that the caller may access', () => {
    const schedule = '0 0 * * * *';
    for (const name of ['shop-feed', 'payroll']) world.set(name, { schedule });
    world.run('payroll', '2027-03-26T12:00:00Z');
    const body = JSON.stringify({ name: 'shop', role: 'viewer', jobs: 'shop-' });
    const { token } = JSON.parse(textOf(world.api.send('POST', '/v1/tokens', { body })));
    world.api.asksForTokens = true;
    const answer = world.api.send('GET', '/v1/agenda?from=2027-03-26T12:00:00Z&to=2027-03-26T14:00:00Z', {
      headers: { authorization: `Bearer ${token}` },
    });
    expect(entriesOf(JSON.parse(textOf(answer)))).toEqual(['14:00 upcoming shop-feed']);
  });

  it('lists a limited number of jobs per entry, and counts the others', () => {
    for (const name of ['c', 'a', 'b']) world.set(name, { schedule: '0 0 * * * *' });
    expect(entriesOf(ask('2027-03-26T12:00:00Z', '2027-03-26T13:00:00Z', '&jobs=2'))).toEqual([
      '13:00 upcoming 3: a b',
    ]);
  });

  it.each([
    ['from=2027-03-26T12:00:00Z&to=2027-03-26T12:00:00Z', '`to` must be after `from`'],
    ['from=2027-03-26T12:00:00Z&to=2027-03-28T12:00:00Z', '`to` can be at most 25 hours after `from`'],
    ['jobs=0', `jobs must be a whole number from 1 to ${limits.maxAgendaJobsPerEntry}`],
  ])('rejects the query %s', (query, message) => {
    const answer = world.api.send('GET', `/v1/agenda?${query}`);
    expect([answer.status, JSON.parse(textOf(answer)).message]).toEqual([400, message]);
  });

  it('covers the current hour by default', () => {
    world.set('hourly', { schedule: '0 45 * * * *' });
    world.api.state.nowMs = wallMs(Date.parse('2027-03-26T12:10:00Z'));
    expect(entriesOf(JSON.parse(textOf(world.api.send('GET', '/v1/agenda'))))).toEqual(['13:45 upcoming hourly']);
  });
});
