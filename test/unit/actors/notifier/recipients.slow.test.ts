import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import { SendRefused } from '../../../../src/notifications/outbox.ts';
import type { SubmittedJob } from '../../../../src/state/jobs/records.ts';
import type { NotifyPolicy } from '../../../../src/state/notifications/notify-policy.ts';
import { explainEnding } from '../../../../src/state/outputs/explain-ending.ts';
import { encodeText } from '../../../../src/state/outputs/outputs.ts';
import { jobsOf, openProblems } from '../../../../src/state/problems/problem-reads.ts';
import type { WayOfEnding } from '../../../../src/state/runs/attempts/endings.ts';
import type { FinishItem } from '../../../../src/state/runs/command-fields.ts';
import { newsOf } from '../../../support/mail-news.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';
import { finishItem, type StateHarness } from '../../../support/state/state-harness.ts';

/* People and programs get the same news (guarantee P10). Each job has an email address and a webhook as its recipients. */

let world: NotifiedWorld;
let state: StateHarness;

beforeEach(async () => {
  world = new NotifiedWorld();
  state = world.state;
  await world.pass(35);
});

function create(name: string, notify: Partial<NotifyPolicy> = {}, fields: Partial<SubmittedJob> = {}): void {
  const to = ['mail:ann@b.c', 'webhook:http://pager/'];
  state.setJob(name, { timezone: 'UTC', notify: { on: ['failure', 'recovery'], to, ...notify }, ...fields });
}

function start(name: string, nodes = ['n0']): void {
  state.nowMs = wallMs(state.nowMs + 10);
  state.launch(name, 0, nodes);
}

type Details = Partial<FinishItem>;

/** `node`: by default, the run ends on all its nodes. */
function end(name: string, details: Details = {}, node?: string): void {
  const records = state.running(name).filter((record) => record.node === (node ?? record.node));
  const items = records.map((record) => ({ ...finishItem(record, 'success', '', state.nowMs), ...details }));
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
}

/** The end of an attempt as a node reports it. */
const failure = (line: string, way: WayOfEnding = { code: 'exit', value: '1' }, error = 'exit status 1'): Details => ({
  outcome: 'failed',
  output: encodeText(`${error}\n${line}\n`),
  ending: explainEnding(way, { job: '', error, output: encodeText(line) }),
});

function run(name: string, details: Details = {}): void {
  start(name);
  end(name, details);
}

const refused = failure('connection refused');
const failedText = 'failed on n0: exit status 1 (connection refused)';
const rename = (name: string, to: string): unknown =>
  state.apply({ type: 'renameJob', name: jobName(name), to: jobName(to), nowMs: state.nowMs });

/** Returns the requests to the webhook since the last call. */
const posts = (): readonly Readonly<Record<string, string>>[] =>
  world.requests.splice(0).map(({ body }) => JSON.parse(body));
const events = (): readonly unknown[] => posts().map(({ event }) => event);

it('an ephemeral job that is deleted after its success reports its earlier failure once', async () => {
  create('a', {}, { ephemeral: true });
  run('a', refused);
  await world.pass(4);
  run('a');
  await world.pass(4);
  expect(events()).toEqual(['failure', 'recovery']);
});

describe('`after_failures`', () => {
  it('tells of enough failures once, although a success and a single failure follow while the email waits', async () => {
    create('a');
    create('b', { afterFailures: 2 });
    run('a', refused);
    await world.pass(4);
    for (const details of [refused, refused, {}, refused]) run('b', details);
    expect(await world.pass(120)).toEqual([expect.stringContaining('b failed')]);
    run('b');
    await world.pass(4);
    run('b', refused);
    expect(await world.pass(300)).not.toContainEqual(expect.stringContaining('b failed'));
  });

  it.each([4, 3])('counts %i failures although retention keeps two runs', async (failures) => {
    create('a', { afterFailures: 4 }, { retention: { count: 2, age: null } });
    for (let count = 0; count < failures; count += 1) run('a', refused);
    const failed = await world.pass(4);
    run('a');
    expect([[...failed, ...(await world.pass(4))], events()]).toEqual(
      failures < 4
        ? [[], []]
        : [
            [`a ${failedText}`, 'a succeeded again on n0'],
            ['failure', 'recovery'],
          ],
    );
  });
});

describe('receivers that are down for longer than the retries of a message', () => {
  beforeEach(async () => {
    create('a');
    [world.mailServer, world.webServer] = ['is down', 'is down'];
    run('a', refused);
    await world.pass(160);
  });

  it('get the failure when they are back, and then the recovery', async () => {
    [world.mailServer, world.webServer] = ['works', 'works'];
    expect([await world.pass(20), events()]).toEqual([[`a ${failedText}`], ['failure']]);
    run('a');
    expect([await world.pass(4), events()]).toEqual([['a succeeded again on n0'], ['recovery']]);
  });

  it('get a failure that is over with this remark, and a program also its recovery', async () => {
    run('a');
    await world.pass(2);
    [world.mailServer, world.webServer] = ['works', 'works'];
    const text = `a ${failedText}; it has succeeded since`;
    expect(await world.pass(30)).toEqual([text]);
    expect(posts()).toMatchObject([{ event: 'failure', text }, { event: 'recovery' }]);
  });

  it('are not told that a blocked job has succeeded since, if that was for an earlier cycle', async () => {
    state.setJob('parent');
    create('child', { on: ['not_run'] }, { schedule: '', parentJob: 'parent' });
    run('parent');
    state.assignAll();
    run('parent', refused);
    await world.pass(1);
    end('child');
    await world.pass(160);
    world.webServer = 'works';
    await world.pass(160);
    expect(posts()).toContainEqual(expect.objectContaining({ text: 'child missed a run: blocked by parent' }));
  });

  it('get the failure from the next leader', async () => {
    world.killLeader();
    [world.mailServer, world.webServer] = ['works', 'works'];
    expect([await world.pass(20), events()]).toEqual([[`a ${failedText}`], ['failure']]);
  });
});

describe('a message that has become untrue while its receiver was down', () => {
  it('is dropped if it is about a slow run that has ended', async () => {
    create('a', { slowAfter: '2s' });
    [world.mailServer, world.webServer] = ['is down', 'is down'];
    start('a');
    await world.pass(8);
    end('a');
    [world.mailServer, world.webServer] = ['works', 'works'];
    expect([await world.pass(45), events()]).toEqual([[], []]);
  });

  it('is dropped if it is an all-clear, and the job fails again', async () => {
    create('a', { repeat: 'once' });
    run('a', refused);
    await world.pass(4);
    [world.mailServer, world.webServer] = ['is down', 'is down'];
    run('a');
    await world.pass(5);
    run('a', refused);
    await world.pass(1);
    [world.mailServer, world.webServer] = ['works', 'works'];
    expect([await world.pass(70), events()]).toEqual([[expect.stringMatching(/^a failed /)], ['failure', 'failure']]);
  });
});

describe('an acknowledged problem of two jobs', () => {
  beforeEach(async () => {
    for (const name of ['a', 'b']) create(name);
    for (const name of ['a', 'b']) run(name, refused);
    await world.pass(4);
    const cause = openProblems(state.reader)[0]?.id ?? '';
    const value = { cause, who: 'ann', note: '', atMs: state.nowMs, untilMs: null, jobs: 2, prefix: '' };
    state.apply({ type: 'acknowledge', cause, value });
  });

  it.each(['has recovered', 'still fails'])('does not hide a new error of one job if the other %s', async (other) => {
    run('a', other === 'still fails' ? refused : {});
    run('b', failure('No space left on device'));
    expect(await world.pass(70)).toContain('b failed on n0: exit status 1 (No space left on device)');
    expect(
      openProblems(state.reader)
        .map(({ cause, acknowledgements }) => [cause.values, acknowledgements.length])
        .sort(),
    ).toEqual([[['No space left on device'], 0], ...(other === 'still fails' ? [[['connection refused'], 1]] : [])]);
  });

  it('stays silent while the error is the same', async () => {
    run('a');
    run('b', refused);
    expect(await world.pass(70)).toEqual([]);
  });
});

describe('a run that hangs', () => {
  it.each([
    [['failure', 'recovery', 'not_run'], 1],
    [['not_run'], 0],
  ] as const)('with `on: %j` causes %i email, and as many requests to a program', async (on, count) => {
    create('a', { on });
    start('a');
    const [{ stamp, node } = { stamp: 0n, node: '' }] = state.running('a');
    const times = { sinceMs: state.nowMs, raisedMs: state.nowMs };
    const alarm = { event: 'slow', ...times, limit: '1 h', explanation: '', attemptId: `${stamp}-${node}` } as const;
    state.apply({ type: 'raiseAlarms', alarms: [{ job: jobName('a'), alarm: { ...alarm, isUnasked: true } }] });
    const news = await world.pass(5);
    world.killLeader();
    expect([[...news, ...(await world.pass(15))], events()]).toEqual([
      ['a has been running on n0 for more than 1 h'].slice(0, count),
      ['slow'].slice(0, count),
    ]);
  });
});

describe('a monitor of a job that polls', () => {
  const pings = (): readonly string[] => world.requests.splice(0).map(({ url }) => url.replace('http://hc/', ''));
  const monitor = (query = ''): readonly string[] =>
    ['start', 'success', 'failure'].map((event) => `${event}:ping:http://hc/${event}${query}`);

  it('gets an end for each start, and a run with nothing to do is not too fast', async () => {
    create('poll', { on: ['success'], to: [...monitor(), 'mail:ann@b.c'], fasterThan: '1s' });
    for (const _ of [1, 2]) run('poll', { hadNothingToDo: true });
    expect([await world.pass(4), pings()]).toEqual([[], ['start', 'success', 'start', 'success']]);
    run('poll');
    expect(await world.pass(4)).toContain('poll succeeded on n0 after only 5 ms, less than 1s');
  });

  it('is the only recipient of the success of a run with nothing to do', async () => {
    create('poll', { on: ['success'], to: [...monitor(), 'webhook:http://hc/hook', 'ping:http://kuma/'] });
    run('poll', refused);
    await world.pass(4);
    pings();
    run('poll', { hadNothingToDo: true });
    await world.pass(4);
    expect(pings()).toEqual(['start', 'success']);
  });

  it('gets no success for a run with nothing to do if it gets no starts', async () => {
    create('poll', { on: [], to: monitor().slice(1) });
    run('poll', { hadNothingToDo: true });
    await world.pass(1);
    expect(pings()).toEqual([]);
  });

  it.each([
    ['?run=${run.id}', /^run=\w+$/],
    ['?rid=${run.id}', /^rid=[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/],
  ])('gets the same ID with the start and the end of a run in %s', async (query, form) => {
    create('poll', { on: [], to: monitor(query) });
    for (const details of [{}, refused]) run('poll', details);
    await world.pass(1);
    const [first, , second] = pings().map((url, at, all) => {
      expect(url.split('?')[1]).toBe(all[at - (at % 2)]?.split('?')[1]);
      return url.split('?')[1];
    });
    expect([first, second]).toEqual([expect.stringMatching(form), expect.stringMatching(form)]);
    expect(first).not.toBe(second);
  });
});

describe('two teams whose jobs fail on the same database', () => {
  it.each([1, 2])('only get the lines of their own %i jobs, also in the all-clear', async (count) => {
    const teams = ['shop', 'payroll'];
    const jobs = teams.flatMap((team) => [`${team}-a`, `${team}-b`].slice(0, count).map((name) => ({ team, name })));
    for (const { team, name } of jobs) {
      create(name, { to: [`mail:${team}@b.c`] });
      run(name, failure(`could not connect to db-4:5432 as ${team}/EXAMPLE: connection refused`));
    }
    expect(openProblems(state.reader)).toHaveLength(1);
    await world.pass(4);
    for (const { name } of jobs) run(name);
    await world.pass(4);
    const named = world.mails.map(({ to, subject, text }) => [
      to,
      ...teams.filter((team) => `${subject}${text}`.includes(team)),
    ]);
    expect(named.sort()).toEqual(['payroll', 'payroll', 'shop', 'shop'].map((team) => [`${team}@b.c`, team]));
  });
});

describe('errors that differ', () => {
  it('in the jobs of one problem are all in its email', async () => {
    for (const [name, line] of Object.entries({ a: 'HTTP 401 from 10.0.0.4', b: 'HTTP 503 from 10.0.0.7' })) {
      create(name);
      run(name, failure(line));
    }
    const news = (await world.pass(4)).join('\n');
    expect(news).toContain('HTTP 401 from 10.0.0.4');
    expect(news).toContain('HTTP 503 from 10.0.0.7');
  });

  it('on the nodes of one run are the same in the email and the request', async () => {
    create('a');
    start('a', ['n0', 'n1', 'n2']);
    end('a', failure('disk full'), 'n0');
    end('a', refused);
    const text = 'a failed on n1, n2: exit status 1 (connection refused); on n0: disk full';
    expect([await world.pass(4), posts()]).toMatchObject([[text], [{ text }]]);
  });
});

describe('a job that is renamed', () => {
  it.each(['same', 'new'])('while it fails resolves its incident with the %s leader', async (leader) => {
    create('a', { repeat: 'once' });
    run('a', refused);
    await world.pass(4);
    rename('a', 'b');
    if (leader === 'new') world.killLeader();
    run('b', refused);
    expect(await world.pass(70)).toEqual([]);
    run('b');
    expect(await world.pass(4)).toEqual(['b succeeded again on n0']);
    run('b', refused);
    await world.pass(1);
    expect(posts().map(({ event, job, known_as }) => [event, job, known_as])).toEqual([
      ['failure', 'a', undefined],
      ['recovery', 'b', 'a'],
      ['failure', 'b', undefined],
    ]);
  });

  it.each(['deadline', 'overdue'] as const)(
    'after the alarm `%s` continues and resolves that incident',
    async (event) => {
      const raise = (job: string): unknown => {
        const alarm = { event, sinceMs: state.nowMs, raisedMs: state.nowMs, limit: '', explanation: '', attemptId: '' };
        return state.apply({ type: 'raiseAlarms', alarms: [{ job: jobName(job), alarm }] });
      };
      create('a', { doneBy: '07:00', overdueAfter: '26h' });
      raise('a');
      await world.pass(4);
      rename('a', 'b');
      for (const happen of [raise, run, raise]) {
        happen('b');
        await world.pass(2);
      }
      const incidents = posts().map((post) => `${post.event} ${post.known_as ?? post.job}`);
      expect(incidents).toEqual([`${event} a`, `${event} a`, 'recovery a', `${event} b`]);
    },
  );

  it('has its former name in the templates of on-call services until it has recovered', async () => {
    const templates = { url: 'http://pager/', headers: [], accepted: '', body: '{{.Event}} {{.JobName}}' };
    state.apply({ type: 'setWebhook', webhook: { name: 'pager', ...templates } });
    create('a', { to: ['webhook:pager'] });
    run('a', refused);
    await world.pass(1);
    rename('a', 'b');
    for (const details of [refused, {}]) run('b', details);
    await world.pass(1);
    expect(world.requests.map(({ body }) => body)).toEqual(['failure a', 'failure a', 'recovery a']);
  });

  it('is not reported as slow or overdue again, but its alarms still work', async () => {
    create('a', { slowAfter: '2s', overdueAfter: '10s' }, { schedule: '@every 1s' });
    start('a');
    await world.pass(15);
    expect(events()).toEqual(['slow', 'overdue']);
    rename('a', 'b');
    expect([await world.pass(70), events()]).toEqual([[], []]);
    end('b');
    start('b');
    await world.pass(5);
    expect(events()).toEqual(['recovery', 'slow']);
  });
});

it('an overdue job gets its recovery if it succeeds for an earlier time while it is failing', async () => {
  create('a', { overdueAfter: '10s', afterFailures: 3 }, { schedule: '@every 1s' });
  start('a', ['n1']);
  start('a');
  await world.pass(15);
  end('a', refused, 'n0');
  end('a');
  await world.pass(5);
  expect(events()).toEqual(['overdue']);
  run('a');
  await world.pass(5);
  expect(events()).toEqual(['recovery']);
});

describe('a new leader', () => {
  it.each([
    ['failure', () => run('a', refused)],
    ['not_run', () => start('a', [])],
  ] as const)('does not repeat `%s`, until the job has succeeded', async (event, happen) => {
    create('a', { on: [event], repeat: 'once' });
    happen();
    expect([(await world.pass(5)).length, events()]).toEqual([1, [event]]);
    world.killLeader();
    happen();
    expect([await world.pass(70), events()]).toEqual([[], []]);
    run('a');
    happen();
    expect([(await world.pass(5)).length, events()]).toEqual([1, event === 'failure' ? ['recovery', event] : [event]]);
  });
});

describe('the emails about one problem', () => {
  it('have the subject of the first one, and the news in their first line', async () => {
    for (const name of ['a', 'b']) create(name);
    run('a', refused);
    await world.pass(4);
    world.killLeader();
    run('b', refused);
    await world.pass(65);
    for (const name of ['a', 'b']) run(name);
    await world.pass(4);
    const id = world.mails[0]?.thread?.id;
    expect(world.mails.map(({ subject, thread, text }) => [subject, thread?.references, text.split('\n')[0]])).toEqual([
      [`a ${failedText}`, [], expect.stringMatching(/^a failed on n0 at /)],
      [`Re: a ${failedText}`, [id], expect.stringMatching(/^b failed on n0 at /)],
      [`Re: a ${failedText}`, [id], expect.stringMatching(/^Resolved after /)],
    ]);
    expect(new Set(world.mails.map(({ thread }) => thread?.id)).size).toBe(3);
  });

  it('are not continued by those about another problem', async () => {
    for (const [name, line] of Object.entries({ a: 'connection refused', b: 'disk full' })) {
      create(name);
      run(name, failure(line));
      await world.pass(4);
    }
    expect(world.mails[1]).toMatchObject({
      subject: 'b failed on n0: exit status 1 (disk full)',
      thread: { references: [] },
    });
  });
});

describe('HTTP jobs that get an error status', () => {
  it.each([1, 2])('have the body of the response in the email about %i of them', async (count) => {
    for (const name of ['a', 'b'].slice(0, count)) {
      create(name);
      run(
        name,
        failure('{"error": "pool exhausted"}', { code: 'http_status', value: '500' }, 'received response code 500'),
      );
    }
    expect(await world.pass(4)).toEqual([expect.stringMatching(/HTTP 500 Internal Server Error \(.*pool exhausted/)]);
  });
});

describe('the work for one job does not grow with the number of other jobs', () => {
  const disable = (disabled: boolean): unknown =>
    state.apply({ type: 'setDisabled', nowMs: state.nowMs, name: jobName('a'), disabled, next: null });
  const remove = (name: string): unknown =>
    state.apply({
      type: 'deleteJob',
      name: jobName(name),
      by: { who: '', from: '', atMs: state.nowMs },
      keepsFormer: true,
    });
  const names = Array.from({ length: 40 }, (_, at) => `other${at}`);

  it.each([
    ['replacing its run', () => start('a')],
    ['enabling it', () => [disable(true), disable(false)]],
    [
      'storing that its run is slow',
      () => {
        const [{ stamp, node } = { stamp: 0n, node: '' }] = state.running('a');
        const times = { sinceMs: state.nowMs, raisedMs: state.nowMs };
        const alarm = { event: 'slow', ...times, limit: '1s', explanation: '', attemptId: `${stamp}-${node}` } as const;
        state.apply({ type: 'raiseAlarms', alarms: [{ job: jobName('a'), alarm }] });
      },
    ],
  ])('%s', (_, work) => {
    for (const name of names) create(name);
    for (const name of names) start(name);
    create('a', {}, { concurrency: 'replace' });
    run('a', refused);
    start('a');
    const before = state.store.visits;
    work();
    expect(state.store.visits - before).toBeLessThan(names.length / 2);
  });

  it('reporting jobs that were deleted', async () => {
    for (const name of names) create(name);
    for (const name of names) run(name, refused);
    for (const name of names) remove(name);
    create('a');
    run('a', failure('disk full'));
    const before = state.store.visits;
    expect(await world.pass(4)).toContain('a failed on n0: exit status 1 (disk full)');
    expect(state.store.visits - before).toBeLessThan(15 * names.length);
  });
});

describe('silent heartbeats', () => {
  const silence = failure('', { code: 'no_ping', value: '' }, 'no ping');

  it.each([
    ['another team and recipient', 'payroll', 'bob', 1],
    ['another team with the same recipient', 'payroll', 'ann', 1],
    ['the same team', 'shop', 'ann', 0],
  ])('only wait for an earlier message if they belong together: %s', async (_, owner, recipient, messagesAtOnce) => {
    create('a', { to: ['mail:ann@b.c'] }, { owner: 'shop' });
    create('b', { to: [`mail:${recipient}@b.c`] }, { owner });
    run('a', silence);
    expect(await world.pass(15)).toHaveLength(1);
    run('b', silence);
    expect(openProblems(state.reader)).toMatchObject([{ cause: { code: 'silence' }, jobs: 2 }]);
    expect(await world.pass(4)).toHaveLength(messagesAtOnce);
    expect(await world.pass(60)).toHaveLength(1 - messagesAtOnce);
  });
});

describe('a child that is blocked by its parent', () => {
  const child = { schedule: '', parentJob: jobName('export') };
  const problemJobs = (): readonly string[] =>
    openProblems(state.reader).flatMap(({ id }) => jobsOf(state.reader, id).map(({ job }) => job));

  it('has a problem and gets a recovery if the parent belongs to another team', async () => {
    create('export', { to: ['mail:data@b.c'] }, { owner: 'data' });
    create('report', { to: ['mail:shop@b.c'] }, { ...child, owner: 'shop' });
    run('export', failure('password of data-team rejected'));
    await world.pass(4);
    expect(problemJobs().toSorted()).toEqual(['export', 'report']);
    run('export');
    state.assignAll();
    end('report');
    await world.pass(4);
    const mails = world.mails.filter(({ to }) => to === 'shop@b.c');
    expect(mails.map(newsOf)).toEqual([
      expect.stringMatching(/^report did not run: .*export/),
      'report succeeded again on n0',
    ]);
    expect(JSON.stringify(mails)).not.toContain('data-team');
    expect(problemJobs()).toEqual([]);
  });

  it('is reported to a default recipient for `not_run`, even if it has no `notify`', async () => {
    state.apply({ type: 'setDefaultRecipients', recipients: ['not_run:webhook:http://pager/'] });
    state.setJob('export');
    state.setJob('report', child);
    await world.pass(1);
    run('export', refused);
    await world.pass(4);
    expect(posts()).toMatchObject([{ event: 'not_run', job: 'report' }]);
  });

  it('belongs to the problem and the message of a parent of its own team', async () => {
    create('export');
    create('report', {}, child);
    run('export', refused);
    expect(await world.pass(70)).toEqual([`export ${failedText}`]);
    expect(problemJobs()).toEqual(['export']);
  });
});

it.each(['ann@b.c', 'http://pager/'])(
  'a server that has just started waits ten minutes after a rejection by %s',
  async (to) => {
    world.errors.set(to, new SendRefused('the server responded with 404', 404));
    create('a');
    run('a', refused);
    world.killLeader();
    await world.pass(590);
    expect(world.attempts.filter((one) => one === to)).toHaveLength(1);
    await world.pass(30);
    expect(world.attempts.filter((one) => one === to)).toHaveLength(2);
  },
);

it('a message about several problems counts each job once', async () => {
  const errors = { a: ['disk full', 'no such user'], b: ['bad password', 'out of paper'], c: ['timeout', 'bad file'] };
  for (const name of Object.keys(errors)) create(name);
  for (const [name, lines] of Object.entries(errors))
    for (const line of lines) {
      run(name, failure(line));
      run(name);
    }
  expect(await world.pass(4)).toEqual([expect.stringMatching(/^3 jobs failed/)]);
});
