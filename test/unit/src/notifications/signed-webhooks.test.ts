import { createHmac } from 'node:crypto';
import { expect, it } from 'vitest';
import { jobName, nodeName } from '../../../../src/common/units.ts';
import type { HttpMessage } from '../../../../src/notifications/http.ts';
import { createMessages } from '../../../../src/notifications/outgoing-messages.ts';
import { senders } from '../../../../src/notifications/senders.ts';

const key = Buffer.alloc(24, 1);

function messagesWith(secret: string, sent: HttpMessage[]) {
  const webhook = {
    name: 'a',
    url: 'https://shop.example/',
    headers: [],
    body: '"{{.Event}}"',
    accepted: '',
    sign: 'key',
  };
  const settings = { mail: null, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} };
  const notification = {
    event: 'missed',
    job: jobName('a'),
    summary: '',
    headline: () => '',
    output: '',
    run: null,
  } as const;
  return createMessages({ type: 'namedWebhook', name: 'a' }, notification, settings, {
    nodeName: nodeName('n0'),
    senders: { ...senders, http: async (message) => void sent.push(message) },
    webhooks: { find: () => webhook, secretOf: () => secret, publicUrl: '' },
    labelOf: (title) => ({ title, times: null }),
  });
}

it('a webhook with sign signs its body, and a message keeps its ID when it is sent again', async () => {
  const sent: HttpMessage[] = [];
  const [first, second] = [1, 2].flatMap(() => messagesWith(`whsec_${key.toString('base64')}`, sent));
  for (const message of [first, first, second]) await message?.send();
  const ids = sent.map(({ headers }) => headers.get('webhook-id'));
  expect(ids.map((id) => ids.indexOf(id))).toEqual([0, 0, 2]);
  for (const { headers } of sent) {
    const signed = `${headers.get('webhook-id')}.${headers.get('webhook-timestamp')}."missed"`;
    expect(headers.get('webhook-signature')).toBe(`v1,${createHmac('sha256', key).update(signed).digest('base64')}`);
  }
});

it('a webhook with an invalid key sends nothing', async () => {
  const sent: HttpMessage[] = [];
  await expect(messagesWith('hunter22', sent)[0]?.send()).rejects.toThrow('must be whsec_');
  expect(sent).toEqual([]);
});
