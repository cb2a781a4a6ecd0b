import { beforeEach, expect, it } from 'vitest';
import { definition, type NotifierConfig } from '../../../../actors/notifier/actor.ts';
import type { NotifierCommand } from '../../../../actors/notifier/protocol.ts';
import { epoch, logIndex, nodeName, term } from '../../../../src/common/units.ts';
import type { Senders } from '../../../../src/notifications/senders.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import { SecretKeys } from '../../../../src/security/secret-keys.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { testRules } from '../../../support/api/api-harness.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

type Settings = NotifierConfig['settings'];

const nothing: Settings = { mail: null, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} };
const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
const everything: Settings = {
  ...nothing,
  mail: { account, payload: '' },
  webhook: { endpoint: 'https://hook/', payload: '{{.JobName}}', headers: {} },
};

let state: StateHarness;
/** Messages that were sent, with the name of the server that has sent them. */
let sent: string[];
/** Servers that can't reach any receiver. */
let cutOff: Set<string>;

beforeEach(() => {
  state = new StateHarness();
  sent = [];
  cutOff = new Set();
});

function serverOf(name: string, settings: Settings): ActorHarness<NotifierCommand> {
  const send = async (text: string): Promise<void> => {
    if (cutOff.has(name)) throw new Error('connect ETIMEDOUT');
    sent.push(`${name}: ${text}`);
  };
  const senders: Senders = {
    http: ({ url, body }) => send(`${url} ${body.slice(0, 20)}`),
    mail: (_, { to }) => send(to),
    fluent: async () => undefined,
    slack: ({ webhookUrl }) => send(webhookUrl),
  };
  const server = new ActorHarness<NotifierCommand>('notifier');
  const store = { open: () => state.store };
  server.start(
    definition,
    { nodeName: nodeName(name), settings, publicUrl: '', isEncrypted: true },
    { store, senders, secretKeys: new SecretKeys(null), timers: systemTimers, rules: () => testRules },
  );
  // Runs are only reported when they are due.
  server.advance(scheduleLimits.clockSettlesMs);
  return server;
}

const memberOf = (name: string, settings: string) => ({
  ...({ name: nodeName(name), address: '10.0.0.1', port: 1, status: 'alive', epoch: epoch(1) } as const),
  storeId: null,
  clusterId: null,
  commandLevel: 1,
  tags: { server: 'true', region: 'global', carillon_settings: settings },
});

const settled = () => new Promise((resolve) => setImmediate(resolve));

/** Runs a job that fails. `s1` leads, and passes its requests to `s2`. */
async function fail(
  job: Parameters<StateHarness['setJob']>[1],
  settings: Readonly<Record<'s1' | 's2', Settings>>,
): Promise<readonly string[]> {
  const [s1, s2] = [serverOf('s1', settings.s1), serverOf('s2', settings.s2)];
  const announced = (one: Settings) => (one.mail === null ? '' : 'mail-host:1a,webhook-endpoint:2b');
  const members = [memberOf('s1', announced(settings.s1)), memberOf('s2', announced(settings.s2))];
  s1.deliver({ type: 'members', members });
  const led = { term: term(1), leader: nodeName('s1'), barrier: logIndex(0), readableFrom: logIndex(0) };
  s1.deliver({ type: 'leadership', ...led, isLeader: true });
  state.setJob('backup', job);
  state.launch('backup', 10);
  for (const record of state.running('backup')) state.finish(record, 'failed', 'exit status 2\n');
  s1.deliver({ type: 'changed', after: logIndex(0), appliedIndex: logIndex(1), changes: state.changes.splice(0) });
  s1.deliver({ type: 'leadership', ...led, isLeader: false });
  for (let round = 0; round < 5; round += 1) {
    await settled();
    for (const { to, message, answer } of s1.asks.splice(0)) {
      expect(to).toEqual({ actor: 'notifier', node: 's2' });
      s2.deliverAsk(message as NotifierCommand);
      await settled();
      answer({ ok: true, reply: s2.replies.at(-1)?.reply });
    }
  }
  return sent.sort();
}

it('a server with a mail server and a webhook sends the notifications of a leader without them', async () => {
  expect(await fail({ ownerEmail: 'ann@b.c' }, { s1: nothing, s2: everything })).toEqual([
    's2: ann@b.c',
    's2: https://hook/ backup',
  ]);
});

it('another server sends the messages of a leader that cannot reach the receivers', async () => {
  cutOff.add('s1');
  const notify = {
    on: ['failure'] as const,
    to: ['mail:ann@b.c', 'webhook:https://a.example/', 'ping:http://127.0.0.1/'],
  };
  expect(await fail({ notify }, { s1: everything, s2: everything })).toEqual([
    's2: ann@b.c',
    expect.stringContaining('s2: https://a.example/ '),
    's2: https://hook/ backup',
  ]);
});

it('a leader that can send a message itself does not ask other servers', async () => {
  expect(await fail({ ownerEmail: 'ann@b.c' }, { s1: everything, s2: everything })).toEqual([
    's1: ann@b.c',
    's1: https://hook/ backup',
  ]);
});
