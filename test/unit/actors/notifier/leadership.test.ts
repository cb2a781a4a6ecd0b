import { beforeEach, describe, expect, it } from 'vitest';
import { definition } from '../../../../actors/notifier/actor.ts';
import type { NotifierCommand } from '../../../../actors/notifier/protocol.ts';
import { jobName, logIndex, term, type WallMs, wallMs } from '../../../../src/common/units.ts';
import type { Mail } from '../../../../src/notifications/mail.ts';
import { runtimeLimits } from '../../../../src/runtime/limits.ts';
import { newSecretsKey, SecretKeys } from '../../../../src/security/secret-keys.ts';
import type { Command } from '../../../../src/state/machine/commands.ts';
import { decodeEntry } from '../../../../src/state/machine/log-entries.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { testRules } from '../../../support/api/api-harness.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { newsOf } from '../../../support/mail-news.ts';
import { NODE, StateHarness, T0 } from '../../../support/state/state-harness.ts';

const minute = 60_000;
let notifier: ActorHarness<NotifierCommand>;
let state: StateHarness;
let sent: string[];

beforeEach(() => {
  sent = [];
  state = new StateHarness();
  start(T0);
  lead(true);
});

function start(atMs: number): void {
  notifier = new ActorHarness<NotifierCommand>('notifier', atMs);
  const senders = {
    http: async () => undefined,
    mail: async (_: unknown, mail: Mail) => void sent.push(newsOf(mail)),
    fluent: async () => undefined,
    slack: async () => undefined,
  };
  const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
  const mail = { account, payload: '' };
  notifier.start(
    definition,
    {
      nodeName: NODE,
      settings: { mail, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} },
      publicUrl: '',
    },
    {
      store: { open: () => state.store },
      senders,
      secretKeys: new SecretKeys({ file: '', keys: newSecretsKey() }),
      timers: { after: (delayMs, fire) => notifier.after(delayMs, fire).cancel },
      rules: () => testRules,
    },
  );
}

function lead(isLeader: boolean): void {
  const indexes = { barrier: logIndex(0), readableFrom: logIndex(0) };
  notifier.deliver({ type: 'leadership', term: term(1), leader: NODE, isLeader, ...indexes });
}

/** Returns the commands that the notifier has proposed since the last call. */
const proposed = (): readonly Command[] =>
  notifier.sent.splice(0).flatMap(({ message }) => {
    const { type, entry } = message as { readonly type: string; readonly entry: Uint8Array };
    return type === 'propose' ? decodeEntry(entry).command : [];
  });

function tellChanges(): void {
  const changes = state.changes.splice(0);
  notifier.deliver({ type: 'changed', after: logIndex(0), appliedIndex: logIndex(1), changes });
}

describe('while the clock can not be trusted', () => {
  function miss(name: string, toMs: WallMs): void {
    const item = { name: jobName(name), scheduleRevision: state.job(name).scheduleRevision, next: null };
    state.apply({ type: 'missed', items: [{ ...item, fromMs: toMs, toMs, count: 1, reason: 'not launched in time' }] });
  }

  it('after a boot, runs are only reported as missed if they are in the past when the clock is synchronised', async () => {
    for (const name of ['earlier', 'later', 'last']) state.setJob(name, { ownerEmail: 'ann@b.c' });
    notifier.setWallClock(T0 + 120 * minute);
    miss('earlier', wallMs(T0 + 1));
    miss('later', wallMs(T0 + 60 * minute));
    tellChanges();
    notifier.advance(20_000);
    notifier.setWallClock(T0 + 20_000);
    notifier.advance(scheduleLimits.clockSettlesMs);
    expect(sent).toEqual([]);
    notifier.advance(5_000);
    expect(sent).toEqual([expect.stringMatching(/^earlier did not run: no server started it in time/)]);
    miss('last', wallMs(T0 + 2));
    tellChanges();
    await new Promise((resolve) => setImmediate(resolve));
    notifier.advance(60_000);
    expect(sent.slice(1)).toEqual([expect.stringMatching(/^last did not run/)]);
  });

  it('jobs are not reported as overdue', () => {
    state.setJob('hourly', { notify: { on: [], to: ['mail:a@b.c'], overdueAfter: '1h' } });
    tellChanges();
    notifier.setWallClock(T0 + 120 * minute);
    notifier.advance(20_000);
    notifier.setWallClock(T0 + 20_000);
    notifier.advance(59 * minute);
    expect(proposed()).toEqual([]);
    notifier.advance(minute);
    expect(proposed()).toMatchObject([{ type: 'raiseAlarms', alarms: [{ job: 'hourly' }] }]);
  });
});

describe('after the process of the leader was killed', () => {
  /** Commits the proposals of the notifier. */
  function commit(): void {
    for (const command of proposed()) state.apply(command);
  }

  const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  async function pass(seconds: number): Promise<readonly string[]> {
    for (let second = 0; second < seconds; second += 1) {
      notifier.advance(1_000);
      await settle();
      commit();
    }
    state.nowMs = wallMs(notifier.context.wallNow());
    return sent.splice(0);
  }

  function end(name: string, outcome: 'failed' | 'success'): void {
    state.nowMs = wallMs(state.nowMs + 100);
    state.launch(name, 0);
    for (const record of state.running(name)) state.finish(record, outcome, 'exit status 1\nno route\n');
  }

  /** Starts a new process of the notifier with the same state. */
  function kill(): void {
    state.changes.length = 0;
    start(notifier.context.wallNow() + 1_000);
    lead(true);
  }

  beforeEach(async () => {
    for (const name of ['a', 'b', 'c']) state.setJob(name, { ownerEmail: 'ann@b.c' });
    await pass(60);
  });

  it('messages that it had not sent are sent, and no others', async () => {
    end('a', 'failed');
    tellChanges();
    expect(await pass(5)).toEqual(['a failed on n0: exit status 1 (no route)']);
    for (const name of ['b', 'c']) end(name, 'failed');
    tellChanges();
    expect(await pass(5)).toEqual([]);
    kill();
    expect(await pass(60)).toEqual(['2 more jobs failed: no route']);
    kill();
    expect(await pass(60)).toEqual([]);
  });

  it('the end of a problem is reported if its jobs have recovered in the meantime', async () => {
    end('a', 'failed');
    tellChanges();
    await pass(5);
    for (const name of ['a', 'b']) end(name, 'failed');
    for (const name of ['a', 'b']) end(name, 'success');
    kill();
    expect(await pass(60)).toEqual([expect.stringMatching(/^Resolved after .*: no route \(2 jobs\)$/)]);
  });

  it('missed runs are reported', async () => {
    const item = { name: jobName('a'), scheduleRevision: state.job('a').scheduleRevision, next: null };
    const [fromMs, toMs] = [state.nowMs, state.nowMs];
    state.apply({ type: 'missed', items: [{ ...item, fromMs, toMs, count: 1, reason: 'not launched in time' }] });
    kill();
    expect(await pass(60)).toEqual([expect.stringMatching(/^a did not run/)]);
  });
});

describe('failures that this node committed before another server became the leader', () => {
  beforeEach(() => {
    state.setJob('backup', { ownerEmail: 'ann@b.c' });
    state.launch('backup', 10);
    for (const record of state.running('backup')) state.finish(record, 'failed', 'exit status 1\n');
  });

  it.each([
    ['logged', 'soon', runtimeLimits.sendSoonMs, 1],
    ['ignored', 'much later', 1_000, 0],
  ])('are %s if they arrive %s', (_, __, delayMs, reports) => {
    lead(false);
    notifier.advance(delayMs);
    tellChanges();
    notifier.advance(5_000);
    // The next leader finds the problem in the state, and sends the email.
    expect([sent.length, notifier.lines.length]).toEqual([0, reports]);
  });

  it('are also reported if the node stops', async () => {
    lead(false);
    const stopped = notifier.stop();
    notifier.advance(runtimeLimits.sendSoonMs);
    tellChanges();
    notifier.advance(runtimeLimits.sendSoonMs);
    await new Promise((resolve) => setImmediate(resolve));
    notifier.advance(5_000);
    await stopped;
    expect(sent).toEqual(['backup failed on n0: exit status 1']);
  });
});
