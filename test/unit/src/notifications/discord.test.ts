import { expect, it, vi } from 'vitest';
import { requestTarget } from '../../../../src/http/go-url.ts';
import type { HttpRequest } from '../../../../src/http/request.ts';
import { senders } from '../../../../src/notifications/senders.ts';

const requested: string[] = [];

// No request leaves this process.
vi.mock('../../../../src/http/exchange.ts', async (original) => ({
  ...(await original<typeof import('../../../../src/http/exchange.ts')>()),
  exchange: async ({ url }: HttpRequest) => {
    requested.push(requestTarget(url));
    return { status: 204, retryAfter: '' };
  },
}));

it('messages to Discord are sent with an API version, even if the webhook URL has none', async () => {
  const url = 'https://discord.com/api/webhooks/1/x';
  await senders.http({ method: 'POST', url, headers: new Map(), body: '{}' });
  await senders.slack({ webhookUrl: `${url}/slack`, botName: '' }, { channel: '', text: 'a' });
  expect(requested).toEqual(['/api/v10/webhooks/1/x?wait=true', '/api/v10/webhooks/1/x/slack?wait=true']);
});
