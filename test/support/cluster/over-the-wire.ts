import { messageCodec } from '../../../actors/transport/message-registry.ts';
import type { Envelope } from '../../../src/runtime/envelope.ts';

/** Encodes an envelope and decodes it again, as a connection would. Null if it may not be sent to other nodes. */
export function overTheWire(envelope: Envelope, toNode: string): Envelope | null {
  const from = envelope.fromNode ?? '';
  const bytes = messageCodec.encode(envelope, from);
  return bytes === null ? null : messageCodec.decode(bytes, from, toNode);
}
