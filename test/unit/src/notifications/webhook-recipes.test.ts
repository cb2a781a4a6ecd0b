import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { jobName, nodeName, stamp, wallNs } from '../../../../src/common/units.ts';
import type { Notification, NotifiedAttempt } from '../../../../src/notifications/notification.ts';
import {
  deadlineNotification,
  failureNotification,
  overdueNotification,
  runNotification,
} from '../../../../src/notifications/notifications.ts';
import { createMessages, findWebhookProblem } from '../../../../src/notifications/outgoing-messages.ts';
import { senders } from '../../../../src/notifications/senders.ts';
import { type WebhookRecipe, webhookRecipes } from '../../../../src/notifications/webhook-recipes.ts';
import { upgradeWebhook } from '../../../../src/state/conversion/previous-webhooks.ts';

interface Received {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: number;
  // biome-ignore lint/suspicious/noExplicitAny: each service has its own format.
  readonly body: any;
}

interface Response {
  readonly status: number;
  readonly text?: string;
}

const count = (text: unknown): number => [...String(text)].length;
/** Telegram and Discord respond with 400 to links whose host contains no dot. */
const isLink = (url: unknown): boolean => /^https:\/\/jobs\.example\.com\/ui\/[\w/?=.-]+$/.test(String(url));
const need = (isMet: boolean, what: string): void => {
  if (!isMet) throw new Error(what);
};

/**
 * Checks requests according to the documentation of each service. Throws an error if the service would reject the
 * request.
 */
const services: Readonly<Record<string, (request: Received) => Response>> = {
  Slack({ path, body: { text } }) {
    need(path === '/secret' && count(text) >= 1 && count(text) <= 40_000, 'no_text');
    need(!text.replace(/<https?:[^|<>]+\|Open in Carillon>$/, '').includes('<'), 'a job could mention everyone');
    return { status: 200, text: 'ok' };
  },
  'Microsoft Teams'({ path, bytes, body }) {
    need(path === '/secret' && bytes <= 28_000, 'a message has at most 28 KB');
    const [{ contentType, content }] = body.attachments;
    need(body.type === 'message' && contentType === 'application/vnd.microsoft.card.adaptive', 'it must be a card');
    need(content.type === 'AdaptiveCard' && Number(content.version) <= 1.5, 'Teams supports version 1.5');
    const [title, message] = content.body;
    // Markdown in a TextBlock would be rendered, so texts of users are only allowed in a RichTextBlock.
    for (const { type, inlines } of [title, ...(message === undefined ? [] : [message])]) {
      const [run] = inlines;
      need(type === 'RichTextBlock' && run.type === 'TextRun' && run.text !== '', 'a text is wrong');
    }
    need(['Attention', 'Good'].includes(title.inlines[0].color), 'the title is wrong');
    for (const { type, title: label, url } of content.actions)
      need(
        type === 'Action.OpenUrl' && content.actions.length === 1 && label !== '' && isLink(url),
        'a button must open a URL',
      );
    return { status: 202 };
  },
  Telegram({ path, body: { chat_id: chat, text, parse_mode: mode, reply_markup: markup } }) {
    need(path === '/botsecret/sendMessage' && chat === '-100123', 'there is no such chat');
    need(count(text) >= 1 && count(text) <= 4_096, 'a text has 1 to 4,096 characters');
    need(mode === undefined, 'the output of a job is not valid Markdown or HTML');
    for (const row of markup?.inline_keyboard ?? [])
      for (const button of row) need(button.text !== '' && isLink(button.url), 'Wrong HTTP URL');
    return { status: 200, text: '{"ok":true}' };
  },
  Discord({ path, body: { embeds, allowed_mentions: mentions } }) {
    need(path === '/secret' && embeds.length === 1, 'a message has 1 to 10 embeds');
    const [{ title, description, url, color }] = embeds;
    need(count(title) <= 256 && count(description ?? '') <= 4_096, 'an embed is too long');
    need(count(title) + count(description ?? '') <= 6_000 && color <= 0xffffff, 'an embed is too long');
    need(url === undefined || isLink(url), 'Not a well formed URL');
    need(mentions.parse.length === 0, 'a job could mention everyone');
    return { status: 204 };
  },
  Mattermost({ path, body: { attachments } }) {
    const [{ fallback, text, color, title_link: link }] = attachments;
    need(path === '/secret' && fallback !== '' && count(text ?? '') <= 16_383, 'a post has at most 16,383 characters');
    need(/^#[0-9a-f]{6}$/.test(color) && (link === undefined || isLink(link)), 'the attachment is wrong');
    return { status: 200, text: 'ok' };
  },
  DingTalk({ path, bytes, body }) {
    const { title, text, btns = [] } = body[body.msgtype];
    // DingTalk always responds with status 200, even to invalid requests.
    const isValid =
      path === '/secret' &&
      ['markdown', 'actionCard'].includes(body.msgtype) &&
      (body.msgtype === 'markdown') === (btns.length === 0) &&
      btns.every((button: { title: string; actionURL: string }) => button.title !== '' && isLink(button.actionURL)) &&
      bytes <= 15_000 &&
      title !== '' &&
      text.includes('Carillon');
    return { status: 200, text: isValid ? '{"errcode":0,"errmsg":"ok"}' : '{"errcode":310000,"errmsg":"keywords"}' };
  },
  Feishu({ bytes, body }) {
    const parts: { tag: string; text: string; href?: string }[] = body.content?.post.en_us.content.flat() ?? [];
    const isValid =
      body.msg_type === 'post' &&
      bytes <= 20_000 &&
      parts.every(({ tag, href }) => tag === 'text' || isLink(href)) &&
      parts.some(({ text }) => text.includes('Carillon'));
    return { status: 200, text: isValid ? '{"code":0,"data":{},"msg":"success"}' : '{"code":19024}' };
  },
  WeCom({ body }) {
    const isValid = body.msgtype === 'text' && Buffer.byteLength(body.text.content) <= 2_048;
    return { status: 200, text: isValid ? '{"errcode":0,"errmsg":"ok"}' : '{"errcode":40058}' };
  },
  PagerDuty({ path, body }) {
    const { summary, source, severity } = body.payload;
    need(path === '/v2/enqueue' && body.routing_key === 'secret', 'Invalid routing key');
    need(['trigger', 'resolve'].includes(body.event_action) && count(body.dedup_key) <= 255, 'the event is invalid');
    need(count(summary) >= 1 && count(summary) <= 1_024 && source !== '', 'summary has 1 to 1,024 characters');
    need(['critical', 'error', 'warning', 'info'].includes(severity), 'severity is invalid');
    need(body.client_url === undefined || isLink(body.client_url), 'client_url is invalid');
    return { status: 202, text: '{"status":"success"}' };
  },
  Opsgenie({ path: wholePath, headers, body }) {
    const path = wholePath.replace('/jsm/ops/integration', '');
    need(headers.authorization === 'GenieKey secret', 'Could not authenticate');
    if (path !== '/v2/alerts') {
      need(/^\/v2\/alerts\/carillon-[\w%-]+\/close\?identifierType=alias$/.test(path), 'there is no such route');
      return { status: 202 };
    }
    need(count(body.message) >= 1 && count(body.message) <= 130, 'message has 1 to 130 characters');
    need(count(body.alias) <= 512 && count(body.entity) <= 512 && count(body.description) <= 15_000, 'too long');
    return { status: 202 };
  },
};

const output = `exit status 3\n${'"quoted" ``` <b>*bold*</b> @everyone \u001b[31mü😀\u0007\n'.repeat(2_000)}`;
const run: NotifiedAttempt = {
  id: '1-n0',
  job: jobName(`backup-${'x'.repeat(505)}`),
  runStamp: stamp(1n),
  node: nodeName('n0'),
  attempt: 1,
  startedAtNs: wallNs(1n),
  finishedAtNs: wallNs(2n),
  outcome: 'failed',
  output,
  attempts: [],
};
const notifications: readonly Notification[] = [
  failureNotification(run),
  runNotification('recovery', { ...run, outcome: 'success' }),
  overdueNotification(jobName('backup'), 0, '2h', ''),
  deadlineNotification(run.job, '07:00', ''),
];

describe('the recipes for webhooks', () => {
  const received: Received[] = [];
  let refusal = '';
  let service = '';
  let port = 0;
  const server = createServer((request, response) => {
    const parts: Buffer[] = [];
    request.on('data', (part: Buffer) => parts.push(part));
    request.on('end', () => {
      const bytes = Buffer.concat(parts);
      try {
        const body = JSON.parse(bytes.toString());
        const one = { path: request.url ?? '', headers: request.headers, bytes: bytes.length, body };
        received.push(one);
        const { status, text } = services[service.replace('Jira Service Management', 'Opsgenie')]?.(one) ?? {
          status: 404,
        };
        response.writeHead(status).end(text);
      } catch (error) {
        refusal = String(error);
        response.writeHead(400).end(refusal);
      }
    });
  });
  beforeAll(async () => {
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  afterAll(() => server.close());

  /** The webhook that the Settings page creates for this recipe, but with the test server's address. */
  const webhookOf = ({ url, headers, body, accepted }: WebhookRecipe) => {
    const fill = (text: string): string =>
      text.replaceAll('${secret}', '${secret.a}').replaceAll('${target}', '-100123');
    const local = fill(url).replace(/^https:\/\/[^/]+/, `http://127.0.0.1:${port}`);
    return { name: 'a', url: local, headers: headers.map(fill), body: fill(body), accepted };
  };

  async function send(recipe: WebhookRecipe, notification: Notification, publicUrl: string): Promise<void> {
    service = recipe.service;
    const secret = recipe.url === '${secret}' ? `http://127.0.0.1:${port}/secret` : 'secret';
    const webhooks = { find: () => webhookOf(recipe), secretOf: () => secret, publicUrl };
    const settings = { mail: null, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} };
    const labelOf = (title: string) => ({ title, times: null });
    const context = { nodeName: nodeName('n0'), senders, webhooks, labelOf };
    for (const message of createMessages({ type: 'namedWebhook', name: 'a' }, notification, settings, context))
      await message.send();
  }

  it.each(webhookRecipes.map((recipe) => [recipe.service, recipe] as const))(
    '%s accepts failures, recoveries and alarms, with and without links',
    async (_, recipe) => {
      expect(findWebhookProblem(webhookOf(recipe), nodeName('n0'))).toBeNull();
      for (const publicUrl of ['', 'https://jobs.example.com/'])
        for (const notification of notifications) await send(recipe, notification, publicUrl);
      expect(refusal).toBe('');
      const [failed, recovered] = received
        .splice(0)
        .slice(notifications.length)
        .map(({ body }) => JSON.stringify(body));
      const linksIn = (body = ''): number => body.split('https://').length - 1;
      expect(failed).toContain('/runs/1-n0');
      if (!['Opsgenie', 'Jira Service Management'].includes(recipe.service))
        expect([linksIn(failed), linksIn(recovered)]).toEqual([1, 1]);
    },
  );

  it.each(['Telegram', 'Discord'])(
    'a message to %s arrives with the link as text if the service rejects the link',
    async (name) => {
      const recipe = webhookRecipes.find((each) => each.service === name);
      if (recipe === undefined) throw new Error('there is no recipe');
      const stored = { ...recipe, body: recipe.body.replace('.Headline .OutputEnd', '.Title .Message') };
      for (const each of new Set([recipe, stored])) {
        await send(each, failureNotification({ ...run, job: jobName('backup') }), 'http://carillon:8080/');
        expect(refusal).toContain('URL');
        refusal = '';
        const accepted = received.splice(0).map(({ body }) => JSON.stringify(body));
        expect(accepted.at(-1)).toContain('http://carillon:8080/ui/jobs/backup/runs/1-n0');
        expect(accepted.at(-1)).not.toContain('"url"');
      }
    },
  );

  it('a message that a service rejects for another reason counts as failed', async () => {
    const recipe = webhookRecipes.find((each) => each.service === 'Telegram');
    if (recipe === undefined) throw new Error('there is no recipe');
    const wrong = { ...recipe, body: '{"chat_id":"1","text":"a"}' };
    await expect(send(wrong, failureNotification(run), 'https://jobs.example.com/')).rejects.toThrow('no such chat');
    received.length = 0;
    refusal = '';
  });

  /** Returns a template as release 0.8 has stored it. */
  const released = (template: string): string =>
    template.replaceAll('if .EndsWithSuccess', 'if eq .Event "failure" "recovery" "success"');

  it.each(['PagerDuty', 'Opsgenie'])(
    'a success resolves the incident of all trouble that it ends in %s',
    async (name) => {
      const recipe = webhookRecipes.find((each) => each.service === name);
      if (recipe === undefined) throw new Error('there is no recipe');
      const backup = { ...run, job: jobName('backup') };
      const skipped = { ...deadlineNotification(backup.job, '', ''), event: 'missed' } as const;
      const ofJob = [
        failureNotification(backup),
        overdueNotification(backup.job, 0, '2h', ''),
        deadlineNotification(backup.job, '07:00', ''),
        { ...skipped, problems: ['3fff010a'] },
        runNotification('recovery', backup),
        runNotification('success', backup),
      ];
      const former = { name, headers: [], accepted: '', url: released(recipe.url), body: released(recipe.body) };
      const { url, body } = upgradeWebhook(former);
      for (const stored of [recipe, { ...recipe, url, body }]) {
        for (const event of [...ofJob, skipped, runNotification('start', backup)]) await send(stored, event, '');
        const ids = received
          .splice(0)
          .map(({ path, body }) => body.dedup_key ?? body.alias ?? decodeURIComponent(path.split('/')[3] ?? ''));
        expect(ids).toEqual([...ofJob.map(() => 'carillon-backup'), 'carillon-backup:missed', 'carillon-backup:start']);
      }
    },
  );

  it.each(['DingTalk', 'Feishu', 'WeCom'])('a message to %s fails if the response has an error code', async (name) => {
    const recipe = webhookRecipes.find((each) => each.service === name);
    if (recipe === undefined) throw new Error('there is no recipe');
    const wrong = { ...recipe, body: '{"msgtype":"markdown","markdown":{"title":"a","text":"b"}}' };
    await expect(send(wrong, failureNotification(run), '')).rejects.toThrow(/code":[1-9]/);
  });
});
