import { expect, it } from 'vitest';
import { definition } from '../../../../actors/notifier/actor.ts';
import type { NotifierCommand } from '../../../../actors/notifier/protocol.ts';
import { logIndex, term } from '../../../../src/common/units.ts';
import type { Senders } from '../../../../src/notifications/senders.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import { newSecretsKey, SecretKeys } from '../../../../src/security/secret-keys.ts';
import { testRules } from '../../../support/api/api-harness.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { RecordingSenders } from '../../../support/fakes/sending.ts';
import { NODE, StateHarness } from '../../../support/state/state-harness.ts';

/** Starts a notifier with `--mail-host` and `webhook-endpoint`. Returns a function that ends a run and reports it. */
function startNotifier(senders: Senders, state: StateHarness) {
  const notifier = new ActorHarness<NotifierCommand>('notifier');
  const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
  const webhook = { endpoint: 'http://n8n/collector', payload: '', headers: {} };
  const settings = { mail: { account, payload: '' }, preWebhook: null, webhook, cronitorEndpoint: '', slackTeams: {} };
  const secretKeys = new SecretKeys({ file: '', keys: newSecretsKey() });
  notifier.start(
    definition,
    { nodeName: NODE, settings, publicUrl: '' },
    { store: { open: () => state.store }, senders, secretKeys, timers: systemTimers, rules: () => testRules },
  );
  // Runs are only reported when they are due.
  notifier.advance(1_000);
  const positions = { barrier: logIndex(0), readableFrom: logIndex(0) };
  const lead = (isLeader: boolean): void =>
    notifier.deliver({ type: 'leadership', term: term(1), leader: NODE, isLeader, ...positions });
  return async (job: string, dueAtSeconds: number, outcome: 'success' | 'failed'): Promise<void> => {
    state.launch(job, dueAtSeconds);
    for (const record of state.running(job)) state.finish(record, outcome, '');
    const changes = state.changes.splice(0);
    lead(true);
    notifier.deliver({ type: 'changed', after: logIndex(0), appliedIndex: logIndex(1), changes });
    // A node that stops leading sends its combined messages immediately.
    lead(false);
    await new Promise((resolve) => setImmediate(resolve));
  };
}

it('a `webhook-endpoint` that does not respond delays no messages to other URLs on the same server', async () => {
  const sent: string[] = [];
  const http: Senders['http'] = ({ url }) => {
    sent.push(url);
    return url.endsWith('collector') ? new Promise(() => undefined) : Promise.resolve();
  };
  const state = new StateHarness();
  const end = startNotifier({ ...new RecordingSenders(), http }, state);
  for (const job of ['a', 'b', 'c', 'd']) {
    state.setJob(job);
    await end(job, 10, 'success');
  }
  state.setJob('backup', { notify: { on: ['failure'], to: ['webhook:http://n8n/oncall'] } });
  await end('backup', 20, 'failed');
  expect(sent.at(-1)).toBe('http://n8n/oncall');
});
