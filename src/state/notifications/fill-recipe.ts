import type { NamedWebhook } from './records.ts';

type Templates = Pick<NamedWebhook, 'url' | 'headers' | 'body' | 'accepted'>;

/** Returns the name of the secret that holds the URL or key of a channel. */
export const secretOfChannel = (channel: string): string => `webhook-${channel}`;

/** A target is inserted into a template and into JSON, so it must not contain characters with a meaning there. */
export const isTarget = (text: string): boolean => /^[\w@-]+$/.test(text);

/** Returns the templates of a channel, which refer to its secret by name. `target`: for example, the ID of a chat. */
export function fillRecipe({ url, headers, body, accepted }: Templates, channel: string, target: string) {
  const fill = (text: string): string =>
    text.replaceAll(`\${secret}`, `\${secret.${secretOfChannel(channel)}}`).replaceAll(`\${target}`, () => target);
  return { url: fill(url), headers: headers.map(fill), body: fill(body), accepted };
}
