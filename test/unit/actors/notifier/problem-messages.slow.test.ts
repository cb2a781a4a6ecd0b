import { beforeEach, describe, expect, it } from 'vitest';
import { ALL_CLEAR_HOLD_MS } from '../../../../actors/notifier/core/problem-news.ts';
import { jobName, nodeName, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import type { Mail } from '../../../../src/notifications/mail.ts';
import type { SubmittedJob } from '../../../../src/state/jobs/records.ts';
import { commandLevel, oldestLevel } from '../../../../src/state/machine/command-levels.ts';
import type { NotifyPolicy } from '../../../../src/state/notifications/notify-policy.ts';
import { causeOf } from '../../../../src/state/problems/causes.ts';
import { openProblems } from '../../../../src/state/problems/problem-reads.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

let world: NotifiedWorld;
let state: StateHarness;
let mails: readonly Mail[];

const pass = (seconds: number): Promise<readonly string[]> => world.pass(seconds);

async function begin(level = commandLevel): Promise<void> {
  world = new NotifiedWorld(new StateHarness(undefined, level));
  ({ state, mails } = world);
  await pass(60);
}

beforeEach(() => begin());

const onCall: NotifyPolicy = { on: ['failure', 'missed', 'late', 'recovery'], to: ['mail:ann@b.c'] };
const REFUSED = 'db-4 refused connections';

function create(count: number, fields: Partial<SubmittedJob> = {}, prefix = 'job'): readonly string[] {
  const names = Array.from({ length: count }, (_, at) => `${prefix}${at}`);
  for (const name of names) state.setJob(name, { notify: onCall, timezone: 'UTC', ...fields });
  return names;
}

function end(names: readonly string[], outcome: 'failed' | 'success' | 'lost', line = REFUSED): void {
  for (const name of names) {
    state.nowMs = wallMs(state.nowMs + 1);
    state.launch(name, 0);
    for (const record of state.running(name)) state.finish(record, outcome, `exit status 1\n${line}\n`);
  }
}

function acknowledge(untilMs: number | null): void {
  const [{ id: cause, openJobs: jobs } = { id: '', openJobs: 0 }] = openProblems(state.reader);
  const value = {
    cause,
    who: 'ann',
    note: '',
    atMs: state.nowMs,
    untilMs: untilMs === null ? null : wallMs(untilMs),
    jobs,
    prefix: '',
  };
  state.apply({ type: 'acknowledge', cause, value });
}

describe('a database that fails', () => {
  it('causes one email with the time, the runbook and the page of the problem, and one reply at the end', async () => {
    const jobs = create(12, { metadata: { runbook: 'https://wiki/db' } });
    end(jobs, 'failed');
    const [{ id } = { id: '' }] = openProblems(state.reader);
    expect(await pass(351)).toEqual([`12 jobs failed: ${REFUSED}`]);
    expect(mails[0]?.text).toMatch(/The problem began at \d\d:\d\d \(UTC\)\.\nRunbook: https:\/\/wiki\/db\n/);
    expect(mails[0]?.text).toContain(`acknowledge it or rerun its jobs: https://jobs/ui/problems/${id}\n`);
    end(jobs.slice(0, 3), 'success');
    expect(await pass(9)).toEqual([]);
    end(jobs.slice(3), 'success');
    expect(await pass(900)).toEqual([`Resolved after 6 min: ${REFUSED} (12 jobs)`]);
    expect(mails.map(({ thread }) => thread?.references)).toEqual([[], [mails[0]?.thread?.id]]);
  });

  it('is reported when it fails again, although it was acknowledged until the morning', async () => {
    const jobs = create(12);
    end(jobs, 'failed');
    await pass(5);
    acknowledge(state.nowMs + 6 * 3_600_000);
    end(jobs, 'failed');
    expect(await pass(120)).toEqual([]);
    end(jobs, 'success');
    expect(await pass(540)).toEqual([expect.stringMatching(/^Resolved after /)]);
    end(jobs, 'failed');
    expect(await pass(3)).toEqual([`12 jobs failed again: ${REFUSED}`]);
    expect(mails.at(-1)?.thread?.references).toEqual([mails[0]?.thread?.id]);
  });

  it('is reported immediately when it fails again soon after the all-clear, and the next all-clear waits', async () => {
    const jobs = create(5);
    end(jobs, 'failed');
    await pass(5);
    end(jobs, 'success');
    expect(await pass(20)).toHaveLength(1);
    end(jobs, 'failed');
    expect(await pass(3)).toEqual([`5 jobs failed again: ${REFUSED}`]);
    end(jobs, 'success');
    expect(await pass(ALL_CLEAR_HOLD_MS / 1_000 - 2)).toEqual([]);
    expect(await pass(5)).toEqual([expect.stringMatching(/^Resolved after /)]);
  });

  it('causes further messages after increasing pauses', async () => {
    const [first = '', ...others] = create(3);
    end([first], 'failed');
    expect(await pass(3)).toEqual([`job0 failed on n0: exit status 1 (${REFUSED})`]);
    end(others, 'failed');
    expect(await pass(57)).toEqual([]);
    expect(await pass(4)).toEqual([`2 more jobs failed: ${REFUSED}`]);
    end([first, ...others], 'failed');
    expect(await pass(600)).toEqual([]);
    end([first, ...others], 'failed');
    expect(await pass(6)).toEqual([`3 jobs failed again: ${REFUSED}`]);
  });

  it('causes one message if the jobs report it with different errors', async () => {
    const jobs = create(5);
    for (const [at, job] of jobs.entries())
      end([job], 'failed', ['is down', 'refused', 'no route', 'gone', 'broken'][at]);
    expect(await pass(5)).toEqual(['5 jobs failed']);
    for (const { id } of openProblems(state.reader)) expect(mails[0]?.text).toContain(`https://jobs/ui/problems/${id}`);
    end(jobs, 'success');
    expect(await pass(5)).toEqual(['5 jobs succeeded again']);
    expect(mails[1]?.thread?.references).toEqual([mails[0]?.thread?.id]);
  });

  it('gives a team the all-clear for its own jobs while the problem continues for others', async () => {
    const own = create(2);
    const others = create(1, { notify: { ...onCall, to: ['mail:bob@b.c'] } }, 'other');
    end([...own, ...others], 'failed');
    await pass(5);
    end(own, 'success');
    expect(await pass(5)).toEqual([`All 2 jobs succeeded again, but the problem continues: ${REFUSED}`]);
  });
});

it('an acknowledged problem causes no messages until its time limit, or until it affects more jobs', async () => {
  const [first = '', second = ''] = create(2);
  end([first], 'failed', 'disk full');
  await pass(605);
  acknowledge(state.nowMs + 200_000);
  end([first], 'failed', 'disk full');
  expect(await pass(195)).toEqual([]);
  expect(await pass(10)).toEqual(['job0 failed on n0: exit status 1 (disk full)']);
  acknowledge(null);
  end([second], 'failed', 'disk full');
  expect(await pass(310)).toEqual(['job1 failed on n0: exit status 1 (disk full)']);
});

it('a problem that is read in slices causes one email and one all-clear, and delays no other message', {
  timeout: 180_000,
}, async () => {
  const jobs = create(1_050);
  const [other = ''] = create(1, { notify: { on: ['failure'], to: ['mail:bob@b.c'] } }, 'other');
  end(jobs, 'failed');
  end([other], 'failed', 'disk full');
  expect(await pass(30)).toEqual([
    expect.stringMatching(/^other0 failed/),
    expect.stringMatching(/^1,?050 jobs failed/),
  ]);
  end(jobs, 'success');
  expect(await pass(30)).toEqual([expect.stringMatching(/^Resolved/)]);
});

it('an outage of the server is one message about its interrupted, missed and late runs', async () => {
  const [lost = '', missed = '', late = ''] = create(3);
  state.launch(lost, 1);
  const dueMs = wallMs(state.nowMs + 1_000);
  await pass(120);
  for (const record of state.running(lost)) state.finish({ ...record, startedAtNs: wallNsOf(state.nowMs) }, 'lost');
  const item = { name: jobName(missed), scheduleRevision: state.job(missed).scheduleRevision, next: null };
  state.apply({
    type: 'missed',
    items: [{ ...item, fromMs: dueMs, toMs: dueMs, count: 1, reason: '' }],
    nowMs: state.nowMs,
  });
  state.launch(late, 0, ['n0'], -30_000);
  expect(await pass(120)).toEqual([
    expect.stringMatching(
      /^3 jobs were interrupted, did not run or started late: No server from \d\d:\d\d to \d\d:\d\d \(UTC\)$/,
    ),
  ]);
});

it('a node that is down is one message about its interrupted and missed runs', async () => {
  const [lost = '', missed = ''] = create(2, { tags: { gpu: 'yes' } });
  end([lost], 'lost');
  state.apply({
    type: 'recordFindings',
    nowMs: state.nowMs,
    nodes: [{ node: nodeName('n0'), tags: { gpu: 'yes' } }],
    reports: [],
    jobs: [],
    expired: [],
  });
  state.launch(missed, 1, []);
  expect(await pass(120)).toEqual(['2 jobs were interrupted or did not run: Node n0 is down']);
});

const findings = { type: 'recordFindings', nodes: [], reports: [], jobs: [], expired: [] } as const;
const asksNotRun: NotifyPolicy = { on: ['failure', 'recovery', 'not_run'], to: ['mail:ann@b.c'] };

describe('runs that were missed in an outage', () => {
  /** The job misses a run, and starts two others late. */
  function catchUp(name: string): void {
    const dueMs = wallMs(state.nowMs - 80_000);
    const item = { name: jobName(name), scheduleRevision: state.job(name).scheduleRevision, next: null };
    const items = [{ ...item, fromMs: dueMs, toMs: dueMs, count: 1, reason: '' }];
    state.apply({ type: 'missed', items, nowMs: state.nowMs });
    for (const lateMs of [50_000, 30_000]) state.launch(name, -lateMs, ['n0'], -lateMs);
  }

  function succeedOneByOne(name: string): void {
    for (const record of state.running(name)) state.finish(record, 'success');
  }

  it('are reported once, even if the job has caught up before the message is due', async () => {
    const [job = ''] = create(1, { notify: asksNotRun });
    await pass(90);
    catchUp(job);
    succeedOneByOne(job);
    expect(await pass(400)).toEqual([expect.stringMatching(/^job0 did not run: .*; it has succeeded since$/)]);
  });

  it('cause no second all-clear for a job that was also failing', async () => {
    const to = ['failure:mail:ann@b.c', 'recovery:mail:ann@b.c'];
    const [job = ''] = create(1, { notify: { on: ['failure', 'recovery'], to } });
    end([job], 'failed');
    expect(await pass(120)).toHaveLength(1);
    catchUp(job);
    await pass(5);
    succeedOneByOne(job);
    expect(await pass(400)).toHaveLength(1);
  });

  it('are reported for a further job that has recovered during the pause between two messages', async () => {
    create(2, { notify: asksNotRun });
    await pass(90);
    catchUp('job0');
    await pass(5);
    catchUp('job1');
    succeedOneByOne('job1');
    expect(await pass(60)).toEqual([expect.stringMatching(/^job1 did not run: /)]);
    expect(mails[1]?.text).toContain('It has succeeded since.');
  });

  it('are reported for all jobs, and the message says which of them have recovered', async () => {
    const jobs = create(2, { notify: asksNotRun });
    await pass(90);
    for (const job of jobs) catchUp(job);
    succeedOneByOne('job0');
    expect(await pass(5)).toEqual([expect.stringMatching(/^2 jobs did not run: No server from /)]);
    expect(mails[0]?.text).toContain('These jobs have succeeded since: job0.');
    succeedOneByOne('job1');
    expect(await pass(400)).toEqual([expect.stringMatching(/^Resolved after .* \(2 jobs\)$/)]);
  });
});

it('a missed run names its dead node, and gets an all-clear if the job succeeds before the leader sees the return', async () => {
  const [name = ''] = create(1, { tags: { gpu: 'yes' }, notify: asksNotRun });
  const [job, node] = [jobName(name), nodeName('n0')];
  const unset = { explanation: '', node, attemptId: '', owner: '' };
  const condition = { ...unset, state: 'never_runs', sinceMs: state.nowMs } as const;
  const jobs = [{ job, found: { cause: causeOf('no_node', { tags: 'gpu=yes' }), condition } }];
  state.apply({ ...findings, nowMs: state.nowMs, nodes: [{ node, tags: { gpu: 'yes' } }], jobs });
  state.launch(name, 1, []);
  expect(await pass(105)).toEqual(['job0 did not run: Node n0 is down']);
  end([name], 'success');
  expect(await pass(5)).toEqual([]);
  state.apply({ ...findings, nowMs: state.nowMs, nodes: [{ node, tags: null }], jobs: [{ job, found: null }] });
  expect(await pass(400)).toEqual(['job0 succeeded again on n0']);
});

it('messages after a relapse say when it began, and only count the time in which the problem was open', async () => {
  const jobs = create(2);
  end(jobs, 'failed');
  await pass(60);
  end(jobs, 'success');
  await pass(240);
  end(jobs, 'failed');
  await pass(60);
  expect(mails.at(-1)?.text).toContain('The problem came back at 10:26 (UTC). It first occurred at 10:21.\n');
  end(jobs, 'success');
  expect(await pass(400)).toEqual([`Resolved after 2 min: ${REFUSED} (2 jobs)`]);
});

describe('an overdue job', () => {
  const overdue = { schedule: '@manually', notify: { on: [], to: ['mail:ann@b.c'], overdueAfter: '1m' } };

  it('is reported once, even if the leader changes, and again when it has succeeded', async () => {
    const jobs = create(1, overdue);
    expect(await pass(70)).toEqual(['job0 has not succeeded for 1m']);
    world.killLeader();
    expect(await pass(90)).toEqual([]);
    end(jobs, 'success');
    expect(await pass(5)).toEqual(['job0 succeeded again on n0']);
  });

  it.each(['during', 'after'])('during an upgrade is reported once, and so is its success %s it', async (when) => {
    await begin(oldestLevel);
    const to = [...overdue.notify.to, 'recovery:webhook:http://pager/', 'webhook:http://pager/'];
    const jobs = create(1, { ...overdue, notify: { ...overdue.notify, to } });
    expect(await pass(70)).toEqual(['job0 has not succeeded for 1m']);
    expect(openProblems(state.reader)).toMatchObject([{ cause: { code: 'overdue' } }]);
    world.killLeader();
    expect(await pass(45)).toEqual([]);
    if (when === 'after') state.adoptRules();
    expect(await pass(15)).toEqual([]);
    end(jobs, 'success');
    expect(await pass(5)).toEqual(['job0 succeeded again on n0']);
    expect(world.requests.map(({ body }) => JSON.parse(body).event)).toEqual(['overdue', 'recovery']);
  });
});

it('a restarted notifier sends the email that had not arrived, but not the chat message that had', async () => {
  const jobs = create(2, { notify: { ...onCall, to: ['mail:ann@b.c', 'slack:http://chat/x'] } });
  world.mailServer = 'is stuck';
  end(jobs, 'failed');
  await pass(5);
  world.mailServer = 'works';
  world.killLeader();
  expect([await pass(60), world.chats.length]).toEqual([[`2 jobs failed: ${REFUSED}`], 1]);
  expect(world.chats[0]).toMatch(/<https:\/\/jobs\/ui\/problems\/\w{8}\|Open in Carillon>/);
});

it('the owner of a job gets a delayed email about a failure, which says that the job has succeeded since', async () => {
  const jobs = create(1, { notify: null, ownerEmail: 'ann@b.c' });
  world.mailServer = 'is down';
  end(jobs, 'failed');
  await pass(5);
  end(jobs, 'success');
  await pass(3);
  world.mailServer = 'works';
  expect(await pass(40)).toEqual([`job0 failed on n0: exit status 1 (${REFUSED}); it has succeeded since`]);
});

it('a delayed email names the loss of an attempt that has since reported a success', async () => {
  create(1);
  world.mailServer = 'is down';
  state.nowMs = wallMs(state.nowMs + 1);
  state.launch('job0', 0);
  const attempts = state.running('job0');
  for (const attempt of attempts) state.finish(attempt, 'lost', 'its node did not respond\n');
  await pass(5);
  for (const attempt of attempts) state.finish(attempt, 'success');
  await pass(3);
  world.mailServer = 'works';
  expect(await pass(400)).toEqual([expect.stringMatching(/^job0 was lost on n0: .*; it has succeeded since$/)]);
});

it('the requests to a program about a failure, an alarm and the recovery link to their problem', async () => {
  const notify: NotifyPolicy = { on: ['failure', 'recovery'], to: ['webhook:http://pager/'], overdueAfter: '1m' };
  const jobs = create(1, { schedule: '@every 1s', notify });
  end(jobs, 'failed');
  const [{ id } = { id: '' }] = openProblems(state.reader);
  await pass(70);
  end(jobs, 'success');
  await pass(2);
  const linked = { problem: id, link: `https://jobs/ui/problems/${id}` };
  expect(world.requests.map(({ body }) => JSON.parse(body))).toMatchObject(
    ['failure', 'overdue', 'recovery'].map((event) => ({ event, ...linked })),
  );
});

it.each([
  [['load'], 'load will not start until job0 succeeds.'],
  [['load', 'report'], 'These later jobs of the chain will not start: load, report.'],
])('an email names the blocked jobs %j', async (blocked, sentence) => {
  const jobs = create(1);
  for (const [at, name] of blocked.entries())
    state.setJob(name, { schedule: '', parentJob: blocked[at - 1] ?? 'job0' });
  end(jobs, 'failed');
  await pass(5);
  expect(mails[0]?.text).toContain(sentence);
});
