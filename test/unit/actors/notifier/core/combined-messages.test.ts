import { beforeEach, expect, it } from 'vitest';
import { CombinedMessages } from '../../../../../actors/notifier/core/combined-messages.ts';
import type { AddressedLetter } from '../../../../../actors/notifier/core/effects.ts';
import { jobName, nodeName, stamp, wallMs, wallNs } from '../../../../../src/common/units.ts';
import { compareTitles, mailTexts } from '../../../../../src/notifications/message-texts.ts';
import type { Notification, NotifiedAttempt } from '../../../../../src/notifications/notification.ts';
import { failureNotification, runNotification } from '../../../../../src/notifications/notifications.ts';
import { endingOfOutput } from '../../../../support/state/endings.ts';

const ann = { type: 'mail', to: 'ann@b.c' } as const;
const chat = { type: 'slackWebhook', url: 'http://chat/x' } as const;
const node = nodeName('n1');
let nowMs = wallMs(0);
let sent: string[];
let messages: CombinedMessages;

const labelOf = (title: string) => ({ title, times: null });

function send(due: readonly AddressedLetter[]): void {
  for (const { recipient, notification } of due) {
    const { subject, text } = mailTexts(notification, labelOf(notification.job), { prefix: '', publicUrl: '' });
    sent.push(`${recipient.type === 'mail' ? '' : 'chat: '}${subject}`, text);
  }
}

beforeEach(() => {
  [nowMs, sent] = [wallMs(1_000_000), []];
  messages = new CombinedMessages({
    labelOf,
    compareTitles,
  });
});

function runOf(name: string, outcome: 'failed' | 'success', output = ''): NotifiedAttempt {
  const ended = { startedAtNs: wallNs(1n), finishedAtNs: wallNs(2n), outcome, node };
  const result = outcome === 'failed' ? { output, ending: endingOfOutput(output) } : { output };
  return { ...ended, ...result, id: '1-n1', job: jobName(name), runStamp: stamp(1n), attempt: 1, attempts: [ended] };
}

const failed = (name: string, line = 'database is down'): Notification =>
  failureNotification(runOf(name, 'failed', `exit status 1\n${line}\n`));

function report(notifications: readonly Notification[], to: typeof ann | typeof chat = ann): void {
  for (const notification of notifications) send(messages.add(to, { notification }, nowMs));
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

it('200 runs that belong to no problem and fail for one reason cause one message', () => {
  report(names(200).map((name) => failed(name)));
  expect(after(1)).toEqual([]);
  nowMs = wallMs(nowMs + 1_000);
  send(messages.check(nowMs));
  expect(sent[0]).toBe('200 jobs failed: database is down');
  expect(sent[1]?.split('\n').filter((line) => line.startsWith('job'))).toEqual(names(200));
});

it('reports events of the same kind after increasing pauses, and a single job with its output', () => {
  report([failed('a')]);
  expect(after(3)).toEqual(['a failed on n1: exit status 1 (database is down)']);
  report([failed('b'), failed('c')]);
  expect(after(58)).toEqual([]);
  expect(after(1)).toEqual(['2 jobs failed: database is down']);
  report([failed('a'), failed('b'), failed('c')]);
  expect(after(299)).toEqual([]);
  expect(after(1)).toEqual(['3 jobs failed: database is down']);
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
