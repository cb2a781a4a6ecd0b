import { toPlainText } from '../encoding/plain-text.ts';
import type { NamedWebhook } from '../state/notifications/records.ts';
import { HIDDEN } from '../state/secrets/masked-command.ts';
import type { HttpMessage } from './http.ts';
import { headersOf } from './settings.ts';
import { compileTemplate, type TemplateData, TemplateError } from './template.ts';

/** Matches the placeholder for a secret in a template: `${secret.NAME}`. */
const placeholder = /\$\{secret\.([^{}]+)\}/g;

export function secretsIn({ url, headers, body, sign }: Omit<NamedWebhook, 'name'>): readonly string[] {
  const inserted = [url, ...headers, body].flatMap((text) => [...text.matchAll(placeholder)]);
  return [...new Set([...inserted.map(([, name = '']) => name), ...(sign ? [sign] : [])])];
}

/**
 * Returns the webhook as people see it who may not change it: only with the server in its URL and the names of its
 * headers. Any other part can contain a password.
 */
export function hideWebhookSecrets({ url, headers, body, ...others }: NamedWebhook): NamedWebhook {
  // A template may begin within the server's name, or within a password in front of it.
  const [start = ''] = /^https?:\/\/[^/?#\s${}]+(?=[/?#]|$)/.exec(url) ?? [];
  return {
    ...others,
    url: URL.canParse(start) ? `${new URL(start).origin}/${HIDDEN}` : HIDDEN,
    headers: headers.map((header) => `${header.split(':', 1)[0]}: ${HIDDEN}`),
    body: body === '' ? '' : HIDDEN,
  };
}

/**
 * Whether the webhook sends texts to people, for example to a chat. Their messages are combined. Programs, such as on-call
 * services, need each event with its job.
 */
export const isForPeople = ({ url, headers, body }: Omit<NamedWebhook, 'name'>): boolean =>
  /\.(?:Headline|Message|SlackText|Text|Title)\b/.test(body) &&
  !/\.(?:JobName|Event)\b/.test([url, ...headers, body].join('\n'));

/** Whether a recovery looks different from a failure. The default body always names its event. */
export const showsEvent = ({ url, headers, body }: Omit<NamedWebhook, 'name'>): boolean =>
  body === '' || /\.(?:Event|IsProblem)\b/.test([url, ...headers, body].join('\n'));

/**
 * Fills in the templates of a webhook. Placeholders for secrets are converted to template variables first. This way,
 * placeholders in a job's output or in the value of a secret are never replaced. Throws `TemplateError`.
 */
export function fillWebhook(
  webhook: Omit<NamedWebhook, 'name'>,
  data: TemplateData,
  secretOf: (name: string) => string,
): HttpMessage {
  const names = secretsIn(webhook);
  const secrets = Object.fromEntries(names.map((name, at) => [`Secret${at}`, secretOf(name)]));
  const fill = (template: string): string =>
    compileTemplate(template.replace(placeholder, (_, name: string) => `{{$.Secret${names.indexOf(name)}}}`))({
      ...data,
      ...secrets,
    });
  const url = fill(webhook.url).trim();
  if (!/^https?:\/\/[^/]/.test(url) || !URL.canParse(url))
    throw new TemplateError('the URL must begin with https:// or http://');
  const given = headersOf(webhook.headers.map(fill), (problem) => {
    throw new TemplateError(problem);
  });
  const headers = new Map([['Content-Type', 'application/json']]);
  for (const [name, value] of Object.entries(given))
    headers.set(name.toLowerCase() === 'content-type' ? 'Content-Type' : name, value);
  return {
    method: 'POST',
    url,
    headers,
    body: fill(webhook.body),
    accepted: webhook.accepted,
    isChat: isForPeople(webhook),
  };
}

/**
 * Maximum number of characters from the end of an output that `.Message` and `.OutputEnd` contain. All services in `webhookRecipes`
 * accept messages of this size.
 */
const SHOWN_CHARACTERS = 1_500;

/** ntfy accepts 4,096 bytes. What the summary and the output leave of them is for a remark and a link. */
const limits = { summaryBytes: 1_000, outputBytes: 2_400 } as const;

/** Returns as many of the first characters as fit into this size in UTF-8. */
function fitting(characters: readonly string[], bytes: number): string[] {
  let left = bytes;
  return characters.filter((character) => {
    left -= Buffer.byteLength(character);
    return left >= 0;
  });
}

/** Returns the first line of a message, in a size that all services accept. It can be put in a Markdown code block. */
export function summaryLine(summary: string): string {
  const shown = fitting([...summary], limits.summaryBytes).join('');
  return `${shown.replaceAll('```', "'''")}${shown === summary ? '' : '…'}`;
}

/**
 * Returns the end of an output. Templates can put this text in a Markdown code block. The text never contains the
 * characters that would end the block, so an output can't add links or mention people.
 */
export function outputEnd(output: string): string {
  const lastFirst = [...toPlainText(output).trim()].slice(-SHOWN_CHARACTERS).reverse();
  const shown = fitting(lastFirst, limits.outputBytes).reverse();
  return shown.join('').replaceAll('```', "'''");
}

/** Returns the summary and the end of the output, which can also be put in a Markdown code block. */
export const messageText = (summary: string, output: string): string =>
  [summaryLine(summary), outputEnd(output)].filter((part) => part !== '').join('\n\n');
