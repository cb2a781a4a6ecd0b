import type { NodeName } from '../common/units.ts';
import { bytes, record, type Static, text } from '../encoding/shapes.ts';

const limits = {
  /** Target size of a message between servers that contains those of many agents, in bytes. */
  relayedBytes: 1 << 20,
} as const;

/** An encoded message between an actor of a server and one of an outbound agent. */
export const relayedMessage = record({
  agent: text<NodeName>(),
  /** The ID of the agent's session. Messages of an earlier one are dropped. */
  session: text(),
  message: bytes,
});
export type RelayedMessage = Static<typeof relayedMessage>;

/** Splits a list into parts that fit into a frame. A longer message gets its own part. */
export function splitRelayed(items: readonly RelayedMessage[]): readonly (readonly RelayedMessage[])[] {
  const parts: RelayedMessage[][] = [];
  let partBytes = 0;
  for (const item of items) {
    const last = parts.at(-1);
    const fits = last !== undefined && partBytes + item.message.length <= limits.relayedBytes;
    partBytes = (fits ? partBytes : 0) + item.message.length;
    if (fits) last.push(item);
    else parts.push([item]);
  }
  return parts;
}
