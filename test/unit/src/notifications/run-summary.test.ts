import { expect, it } from 'vitest';
import { nodeName } from '../../../../src/common/units.ts';
import { createMessages } from '../../../../src/notifications/outgoing-messages.ts';
import { summaryNotification } from '../../../../src/notifications/run-summary.ts';
import { RecordingSenders } from '../../../support/fakes/sending.ts';

it('the title of a summary for a named webhook says what happened, and there is no problem to acknowledge', async () => {
  const senders = new RecordingSenders();
  const body = '{{.Title}}|{{.Link}}|{{.AcknowledgeLink}}';
  const webhook = { name: 'ntfy', url: 'http://chat/', headers: [], body, accepted: '' };
  const message = { title: 'Carillon:', headline: '1 job failed', hasProblems: true, lines: [], page: 'ui/runs' };
  const settings = { mail: null, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} };
  const [created] = createMessages({ type: 'namedWebhook', name: 'ntfy' }, summaryNotification(message), settings, {
    nodeName: nodeName('n0'),
    senders,
    labelOf: () => ({ title: '', times: null }),
    webhooks: { find: () => webhook, secretOf: () => '', publicUrl: 'https://jobs/' },
  });
  await created?.send();
  expect(senders.sent).toEqual([expect.objectContaining({ body: 'Carillon: 1 job failed|https://jobs/ui/runs|' })]);
});
