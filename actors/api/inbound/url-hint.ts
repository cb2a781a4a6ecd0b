import { optional, text } from '../../../src/encoding/json-schema.ts';
import type { Services } from '../server/services.ts';

export const urlHintSchema = {
  ...optional(text),
  description: 'Why other hosts may not reach the URL, and what to set.',
};

/** Undefined if the operator has said where other hosts reach this server. */
export function urlHint({ inboundUrl, isInboundUrlGuessed }: Services['node']): string | undefined {
  if (inboundUrl === '')
    return 'The server only listens on loopback. For other hosts, set --inbound-addr or, behind a proxy, --inbound-url.';
  if (!isInboundUrlGuessed) return undefined;
  return `${inboundUrl} is the server's own address. In a container or behind NAT, set --inbound-url to the URL at which other hosts reach it.`;
}
