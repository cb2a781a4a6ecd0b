import { beforeEach, expect, it } from 'vitest';
import type { LogCommand } from '../../../../actors/log/protocol.ts';
import { definition } from '../../../../actors/notifier/actor.ts';
import type { NotifierCommand } from '../../../../actors/notifier/protocol.ts';
import { logIndex, term, type WallMs, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import type { Senders } from '../../../../src/notifications/senders.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import { SecretKeys } from '../../../../src/security/secret-keys.ts';
import { decodeEntry } from '../../../../src/state/machine/log-entries.ts';
import type { RunSummary } from '../../../../src/state/notifications/records.ts';
import { testRules } from '../../../support/api/api-harness.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { NODE, StateHarness } from '../../../support/state/state-harness.ts';

const at = (hour: number, minute = 0): WallMs => wallMs(Date.UTC(2026, 10, 21, hour, minute));
const night: RunSummary = {
  name: 'night',
  at: '07:30',
  since: '',
  timezone: '',
  owner: '',
  to: ['mail:ops@example.com'],
  sentMs: at(-6),
};

let state: StateHarness;
let notifier: ActorHarness<NotifierCommand>;
let subjects: string[];
let lastText = '';

function startNotifier(isLeader = true): void {
  const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
  const settings = {
    mail: { account, payload: '' },
    preWebhook: null,
    webhook: null,
    cronitorEndpoint: '',
    slackTeams: {},
  };
  const ignore = async (): Promise<void> => undefined;
  const senders: Senders = {
    async mail(_, { subject, text }) {
      subjects.push(subject);
      lastText = text;
    },
    http: ignore,
    fluent: ignore,
    slack: ignore,
  };
  notifier = new ActorHarness<NotifierCommand>('notifier', at(-6));
  notifier.start(
    definition,
    { nodeName: NODE, settings, publicUrl: '' },
    {
      store: { open: () => state.store },
      senders,
      secretKeys: new SecretKeys(null),
      timers: systemTimers,
      rules: () => testRules,
    },
  );
  notifier.deliver({
    type: 'leadership',
    term: term(1),
    leader: NODE,
    isLeader,
    barrier: logIndex(0),
    readableFrom: logIndex(0),
  });
}

beforeEach(() => {
  state = new StateHarness();
  state.nowMs = at(-6);
  subjects = [];
  startNotifier();
});

function run(name: string, atMs: WallMs, outcome: 'success' | 'failed'): void {
  state.nowMs = atMs;
  state.launch(name, 0);
  state.assignAll();
  for (const record of state.running(name)) state.finish(record, outcome, '');
}

/** Returns the subjects of the emails that are sent at this time. */
async function sentAt(atMs: WallMs, { isRecorded = true, forMs = 35_000 } = {}): Promise<readonly string[]> {
  notifier.setWallClock(atMs);
  notifier.advance(forMs);
  await new Promise((resolve) => setImmediate(resolve));
  for (const message of notifier.takeMessages<LogCommand>())
    if (isRecorded && message.type === 'propose') state.apply(decodeEntry(message.entry).command);
  return subjects.splice(0);
}

it('sends the summary of a night once, in its time zone, even after the leader has changed', async () => {
  for (const name of ['backup', 'report']) state.setJob(name, { schedule: '0 0 * * * *' });
  state.apply({ type: 'setRunSummary', summary: { ...night, since: '18:00', timezone: 'Europe/Berlin' } });
  run('backup', at(1), 'failed');
  run('report', at(2), 'success');
  expect(await sentAt(at(6, 29))).toEqual([]);
  expect(await sentAt(at(6, 30))).toEqual(['Carillon: 1 open problem, 1 job failed, 1 run not done, 1 run succeeded']);
  startNotifier();
  expect(await sentAt(at(6, 31))).toEqual([]);
  run('backup', at(25), 'success');
  expect(await sentAt(at(30, 30))).toEqual(['Carillon: 1 run succeeded']);
});

it('does not say that all runs succeeded if one was stopped', async () => {
  for (const name of ['backup', 'report']) state.setJob(name, { schedule: '0 0 * * * *' });
  state.apply({ type: 'setRunSummary', summary: { ...night, since: '18:00', timezone: 'Europe/Berlin' } });
  for (const hour of [1, 2]) run('report', at(hour), 'success');
  state.launch('backup', 0);
  for (const attempt of state.running('backup')) {
    const { job, stamp, node } = attempt;
    state.apply({ type: 'stop', nowNs: wallNsOf(state.nowMs), job, stamp, node });
    state.finish(attempt, 'failed');
  }
  expect(await sentAt(at(6, 29))).toEqual([]);
  expect(await sentAt(at(6, 30))).toEqual(['Carillon: 1 run stopped, 2 runs succeeded']);
});

it('sends a summary again if the leader was killed before it was recorded, but not half a day later', async () => {
  state.apply({ type: 'setRunSummary', summary: night });
  expect(await sentAt(at(7, 30), { isRecorded: false })).toHaveLength(1);
  expect(await sentAt(at(7, 31), { isRecorded: false })).toEqual([]);
  startNotifier();
  expect(await sentAt(at(8))).toEqual(['Carillon: no runs']);
  expect(await sentAt(at(24 + 20))).toEqual([]);
});

it('a server that does not lead only sends a summary on request, and does not record it', async () => {
  state.apply({ type: 'setRunSummary', summary: night });
  startNotifier(false);
  expect(await sentAt(at(8))).toEqual([]);
  notifier.deliverAsk({ type: 'sendSummary', summary: night });
  expect(await sentAt(at(8))).toEqual(['Carillon: no runs']);
  expect(notifier.replies).toMatchObject([{ reply: { failure: null, message: { headline: 'no runs' } } }]);
  expect(state.reader.list('runSummaries')).toEqual([night]);
});

it('names a problem every day while it is open, even if its paused job no longer fails', async () => {
  state.adoptRules();
  state.setJob('sync', { schedule: '0 0 * * * *', pauseAfterFailures: 1 });
  state.apply({ type: 'setRunSummary', summary: night });
  run('sync', at(1), 'failed');
  await sentAt(at(7, 30));
  run('sync', at(25), 'failed');
  expect(await sentAt(at(24 + 7, 30))).toEqual([expect.stringMatching(/^Carillon: 1 open problem/)]);
  expect(lastText).toMatch(
    /^Open problems:\n- .* \(sync; since 01:00 on Sat 21 November; its schedule is paused after failures\)$/m,
  );
});

it('goes on sending summaries after the clock was a year ahead for four seconds', async () => {
  state.apply({ type: 'setRunSummary', summary: night });
  expect(await sentAt(at(365 * 24 + 8), { forMs: 4_000 })).toEqual([]);
  expect(await sentAt(at(7, 30))).toHaveLength(1);
});
