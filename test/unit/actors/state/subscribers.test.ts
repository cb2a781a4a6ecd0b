import { expect, it } from 'vitest';
import { Subscribers } from '../../../../actors/state/subscribers.ts';
import { jobName, logIndex, stamp, wallMs } from '../../../../src/common/units.ts';
import { localRef, type ReplyToken } from '../../../../src/runtime/types.ts';
import type { Change } from '../../../../src/state/machine/changes.ts';
import { jobOf } from '../../../support/state/planner-world.ts';

/** Records how each message is sent. */
const recorded = (sent: string[]) => ({
  send: () => sent.push('at once'),
  sendSoon: () => sent.push('in company'),
  reply: ({ askId }: ReplyToken) => sent.push(`reply ${askId}`),
});

it('requests that wait for a log entry get a reply after subscribers have received its changes', () => {
  const sent: string[] = [];
  const watchers = new Subscribers(recorded(sent));
  const token = (askId: number): ReplyToken => ({ to: { actor: 'api', node: null }, askId });
  watchers.awaitApplied(logIndex(1), token(1), logIndex(1));
  watchers.subscribe({ type: 'watchState', watcher: localRef('api'), of: 'texts' }, logIndex(1));
  for (const index of [3, 2, 4]) watchers.awaitApplied(logIndex(index), token(index), logIndex(1));
  watchers.notify({ appliedIndex: logIndex(3), changes: [], entries: [], jobs: [], hasBarrier: false }, new Set());
  expect(sent).toEqual(['reply 1', 'at once', 'in company', 'reply 3', 'reply 2']);
  watchers.restartAll(logIndex(9));
  expect(sent.slice(5)).toEqual(['at once', 'reply 4']);
});

it('job changes by clients are sent to the API immediately, and other changes in batches', () => {
  const sent: string[] = [];
  const watchers = new Subscribers(recorded(sent));
  watchers.subscribe({ type: 'watchState', watcher: localRef('api'), of: 'texts' }, logIndex(0));
  const job = jobName('job');
  const deleted: Change = { type: 'jobDeleted', name: job };
  const began: Change = {
    type: 'launchBegan',
    job,
    runStamp: stamp(1n),
    cause: 'schedule',
    scheduledAtMs: wallMs(0),
  };
  for (const [at, change] of [deleted, began].entries()) {
    const appliedIndex = logIndex(at + 1);
    const entries = [{ index: appliedIndex, end: 1 }];
    watchers.notify({ appliedIndex, changes: [change], entries, jobs: [job], hasBarrier: false }, new Set());
  }
  expect(sent).toEqual(['at once', 'at once', 'in company']);
});

it('schedule changes are sent to the scheduler in batches, but the start of a term immediately', () => {
  const sent: string[] = [];
  const watchers = new Subscribers(recorded(sent));
  watchers.subscribe({ type: 'watchState', watcher: localRef('scheduler'), of: 'schedules' }, logIndex(0));
  const schedule = jobOf('job', '@every 1h');
  const created: Change = { type: 'jobSet', schedule, how: 'created', quarantine: null };
  for (const [at, hasBarrier] of [false, true].entries()) {
    watchers.notify(
      { appliedIndex: logIndex(at + 1), changes: [created], entries: [], jobs: [], hasBarrier },
      new Set(),
    );
  }
  expect(sent).toEqual(['at once', 'in company', 'at once']);
});
