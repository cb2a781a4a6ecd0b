import { beforeEach, expect, it } from 'vitest';
import { findAcknowledgements } from '../../../../../actors/notifier/core/acknowledgements.ts';
import { CombinedMessages, type DueMessage } from '../../../../../actors/notifier/core/combined-messages.ts';
import { jobName, nodeName, stamp, wallMs, wallNs } from '../../../../../src/common/units.ts';
import { compareTitles, mailTexts } from '../../../../../src/notifications/message-texts.ts';
import type { Notification, NotifiedExecution } from '../../../../../src/notifications/notification.ts';
import {
  failureNotification,
  lateNotification,
  missedNotification,
  runNotification,
} from '../../../../../src/notifications/notifications.ts';
import { causeOfDelay, causeOfMissedRun } from '../../../../../src/notifications/problem-causes.ts';
import type { Acknowledgement } from '../../../../../src/state/problems/records.ts';
import { because } from '../../../../../src/state/runs/reasons.ts';

const ann = { type: 'mail', to: 'ann@b.c' } as const;
const chat = { type: 'slackWebhook', url: 'http://chat/x' } as const;
const node = nodeName('n1');
let nowMs = wallMs(0);
let sent: string[];
let acknowledged: Acknowledgement[];
let messages: CombinedMessages;

const labelOf = (title: string) => ({ title, times: null });

function send(due: readonly DueMessage[]): void {
  for (const { recipient, notification } of due) {
    const { subject, text } = mailTexts(notification, labelOf(notification.job), { prefix: '', publicUrl: '' });
    sent.push(`${recipient.type === 'mail' ? '' : 'chat: '}${subject}`, text);
  }
}

beforeEach(() => {
  [nowMs, sent, acknowledged] = [wallMs(1_000_000), [], []];
  messages = new CombinedMessages({
    labelOf,
    compareTitles,
    acknowledgements: (atMs) => findAcknowledgements(acknowledged, atMs, () => false),
  });
});

function runOf(name: string, outcome: 'failed' | 'success', output = ''): NotifiedExecution {
  const ended = { startedAtNs: wallNs(1n), finishedAtNs: wallNs(2n), outcome, node };
  return { ...ended, id: '1-n1', job: jobName(name), runStamp: stamp(1n), attempt: 1, output, executions: [ended] };
}

const failed = (name: string, line = 'database is down'): Notification =>
  failureNotification(runOf(name, 'failed', `exit status 1\n${line}\n`));
const recovered = (name: string): Notification => runNotification('recovery', runOf(name, 'success'));

function report(notifications: readonly Notification[], to: typeof ann | typeof chat = ann): void {
  for (const notification of notifications) send(messages.add(to, notification, true, nowMs));
}

/** Returns the subjects of the messages that are sent in this time. */
function after(seconds: number): readonly string[] {
  for (let second = 0; second < seconds; second += 1) {
    nowMs = wallMs(nowMs + 1_000);
    send(messages.check(nowMs));
  }
  return sent.splice(0).filter((_, index) => index % 2 === 0);
}

const names = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `job${at}`);

it('200 jobs that fail for one reason cause one message, and one when all of them succeed again', () => {
  report(names(200).map((name) => failed(name)));
  expect(after(1)).toEqual([]);
  nowMs = wallMs(nowMs + 1_000);
  send(messages.check(nowMs));
  expect(sent[0]).toBe('200 jobs failed: database is down');
  expect(sent[1]?.split('\n').filter((line) => line.startsWith('job'))).toEqual(names(200));
  after(0);
  report(names(150).map(recovered));
  expect(after(50)).toEqual([]);
  report(names(200).slice(150).map(recovered));
  expect(after(5)).toEqual(['All 200 jobs succeeded again']);
  expect(after(1_000)).toEqual([]);
});

it('reports news about a problem after increasing pauses, and a single job with its output', () => {
  report([failed('a')]);
  expect(after(3)).toEqual(['a failed on n1: exit status 1 (database is down)']);
  report([failed('b'), failed('c')]);
  expect(after(58)).toEqual([]);
  expect(after(1)).toEqual(['2 more jobs failed: database is down']);
  report([failed('a'), failed('b', 'disk full'), failed('c')]);
  expect(after(299)).toEqual([]);
  expect(after(1)).toEqual(['3 jobs failed again: database is down']);
});

it('only jobs that have not been reported count as more jobs', () => {
  report([failed('a'), failed('b')]);
  expect(after(3)).toEqual(['2 jobs failed: database is down']);
  report([failed('a'), failed('b'), failed('c')]);
  expect(after(60)).toEqual(['3 jobs failed: database is down']);
});

it('the end is not reported while the problem continues', () => {
  report([failed('a'), failed('b')]);
  expect(after(3)).toEqual(['2 jobs failed: database is down']);
  report([recovered('a'), recovered('b')]);
  expect(after(1)).toEqual([]);
  report([failed('b')]);
  expect(after(10)).toEqual([]);
  report([recovered('b')]);
  expect(after(3)).toEqual(['All 2 jobs succeeded again']);
  expect(after(1_000)).toEqual([]);
});

it('late starts after an outage belong to the outage, and its end is reported', () => {
  const atMs = wallMs(0);
  const missed = {
    kind: 'missed',
    result: 'missed',
    count: 1,
    reason: because('not_in_time', 'skip'),
    fromMs: atMs,
    toMs: atMs,
  } as const;
  const times = { dueAtMs: atMs, startedAtMs: wallMs(60_000) };
  const cause = causeOfDelay('launch', '', node);
  report(names(50).map((name) => missedNotification({ ...missed, job: jobName(name) })));
  report([lateNotification(jobName('late'), node, times, cause)]);
  expect(after(3)).toEqual(['51 jobs did not run or started late: no server was available in time']);
  expect(messages.hasOutage).toBe(true);
  for (const name of [...names(50), 'late']) messages.endOutage(recovered(name), nowMs);
  expect(after(3)).toEqual(['All 51 jobs succeeded again']);
  expect(messages.hasOutage).toBe(false);
});

it('an outage is over when the jobs that have not succeeded again are deleted', () => {
  const atMs = wallMs(0);
  const missed = {
    kind: 'missed',
    result: 'missed',
    count: 1,
    reason: because('not_in_time', 'skip'),
    fromMs: atMs,
    toMs: atMs,
  } as const;
  report(names(4).map((name) => missedNotification({ ...missed, job: jobName(name) })));
  expect(after(3)).toEqual(['4 jobs did not run: no server was available in time']);
  for (const name of names(3)) messages.endOutage(recovered(name), nowMs);
  messages.forget(jobName('job3'));
  expect(after(60)).toEqual(['All 3 jobs succeeded again']);
  expect(messages.hasOutage).toBe(false);
});

it('jobs that missed a run in an outage are not reported as late only, and are listed in order', () => {
  const atMs = wallMs(0);
  const missed = {
    kind: 'missed',
    result: 'missed',
    count: 1,
    reason: because('not_in_time', 'skip'),
    fromMs: atMs,
    toMs: atMs,
  } as const;
  const times = { dueAtMs: atMs, startedAtMs: wallMs(60_000) };
  for (const name of ['job10', 'job9']) {
    report([missedNotification({ ...missed, job: jobName(name) })]);
    report([lateNotification(jobName(name), node, times, causeOfDelay('launch', '', node))]);
  }
  nowMs = wallMs(nowMs + 3_000);
  send(messages.check(nowMs));
  expect(sent[0]).toBe('2 jobs did not run: no server was available in time');
  expect(sent[1]).toContain('\njob9\njob10\n');
});

it('a host that is off is one problem: its runs were interrupted, did not take place, or started late', () => {
  const atMs = wallMs(0);
  const missed = {
    kind: 'skipped',
    count: 1,
    result: 'missed',
    reason: because('no_targets', 'x'),
    fromMs: atMs,
    toMs: atMs,
  } as const;
  const cause = causeOfMissedRun(missed.reason, { offlineNode: node, awaitedPool: null });
  report([failureNotification({ ...runOf('a', 'failed', 'execution lost: no response'), outcome: 'lost' })]);
  report(names(50).map((name) => missedNotification({ ...missed, job: jobName(name) }, cause)));
  expect(after(3)).toEqual(['51 jobs were interrupted or did not run: Node n1 went down']);
  const times = { dueAtMs: atMs, startedAtMs: wallMs(60_000) };
  report(names(50).map((name) => lateNotification(jobName(name), node, times, causeOfDelay('nodes', '', node))));
  expect(after(600)).toEqual([]);
  for (const name of [...names(50), 'a']) messages.endOutage(recovered(name), nowMs);
  report([recovered('a')]);
  expect(after(3)).toEqual(['All 51 jobs succeeded again']);
  expect(after(600)).toEqual([]);
});

it('a full pool that delays jobs again and again causes few messages, which say how many jobs are late', () => {
  const cause = causeOfDelay('pool', 'db', node);
  const times = { dueAtMs: wallMs(0), startedAtMs: wallMs(60_000) };
  const subjects: string[] = [];
  for (let round = 0; round < 20; round += 1) {
    for (const name of names(60)) {
      report([lateNotification(jobName(name), node, times, cause)]);
      if (name !== 'job59') messages.endOutage(recovered(name), nowMs);
    }
    subjects.push(...after(30));
  }
  expect(subjects).toEqual([
    '60 jobs started late: the pool db was full',
    '60 jobs started late again: the pool db was full',
    '60 jobs started late again: the pool db was full',
  ]);
});

it('jobs that report a broken database with different errors cause one message', () => {
  const errors = ['database is down', 'connection refused', 'no route to host', 'exit 3', 'broken pipe'];
  report(names(200).map((name, at) => failed(name, errors[at % errors.length])));
  expect(after(3)).toEqual(['200 jobs failed']);
  report(names(200).map(recovered));
  expect(after(3)).toEqual(['200 jobs succeeded again']);
});

it('a job that missed a run and then failed is reported once when it succeeds again', () => {
  const atMs = wallMs(0);
  const missed = {
    kind: 'missed',
    result: 'missed',
    count: 1,
    reason: because('not_in_time', 'skip'),
    fromMs: atMs,
    toMs: atMs,
  } as const;
  report([missedNotification({ ...missed, job: jobName('a') }), failed('a')]);
  expect(after(3)).toHaveLength(2);
  report([recovered('a')]);
  expect(after(600)).toEqual(['a succeeded again on n1']);
});

it('a chat gets at most ten messages per minute, the last of which lists the others', () => {
  report(
    names(300).map((name) => runNotification('success', runOf(name, 'success'))),
    chat,
  );
  expect(after(1)).toHaveLength(10);
  expect(after(60)).toEqual(['chat: 290 more jobs succeeded']);
});

it('a node that stops leading sends everything immediately', () => {
  report([failed('a'), failed('b')]);
  send(messages.flush(nowMs));
  expect(after(600)).toEqual(['2 jobs failed: database is down']);
});

it('an acknowledged problem causes no messages until its time limit, or until it affects more jobs', () => {
  report([failed('a'), failed('b')]);
  after(3);
  const untilMs = wallMs(nowMs + 3_600_000);
  const one = { cause: 'x', who: 'ann', note: '', atMs: wallMs(nowMs + 1), untilMs, jobs: 2, prefix: '' };
  acknowledged = [{ ...one, state: 'failed', names: [jobName('a'), jobName('b')] }];
  report([failed('a'), failed('b', 'disk full')]);
  expect(after(1_800)).toEqual([]);
  report([failed('c')]);
  expect(after(3)).toEqual(['c failed on n1: exit status 1 (database is down)']);
  report([failed('a')]);
  expect(after(60)).toEqual(['a failed on n1: exit status 1 (database is down)']);
  acknowledged = [{ ...one, state: 'failed', names: [jobName('d')] }];
  report([failed('d', 'other')]);
  expect(after(10)).toEqual([]);
  nowMs = untilMs;
  report([failed('d', 'other')]);
  expect(after(3)).toEqual(['d failed on n1: exit status 1 (other)']);
});
