import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { decode, encode } from '@msgpack/msgpack';
import { notificationLimits } from './limits.ts';

export interface FluentServer {
  readonly host: string;
  readonly port: number;
  readonly tag: string;
}

/**
 * Sends a record with version 1 of the forward protocol of Fluentd and Fluent Bit. Resolves when the server has
 * acknowledged it.
 */
export function sendFluent({ host, port, tag }: FluentServer, record: Readonly<Record<string, string>>): Promise<void> {
  const chunk = randomBytes(16).toString('base64');
  const event = encode([tag, Math.floor(Date.now() / 1_000), record, { chunk }]);
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, timeout: notificationLimits.sendMs }, () => socket.write(event));
    let answer = Buffer.alloc(0);
    socket.on('data', (part: Buffer) => {
      answer = Buffer.concat([answer, part]);
      const acknowledged = acknowledgedChunk(answer);
      if (acknowledged === chunk) resolve();
      else if (acknowledged !== null || answer.length > notificationLimits.shownAnswerCharacters)
        reject(new Error('unexpected response'));
      else return;
      socket.destroy();
    });
    socket.on('timeout', () => socket.destroy(new Error('the server does not acknowledge messages')));
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('the server closed the connection before it acknowledged the message')));
  });
}

/** Returns the id of the record that the server has acknowledged, or null if its response is incomplete. */
function acknowledgedChunk(answer: Uint8Array): unknown {
  try {
    const value: unknown = decode(answer);
    return typeof value === 'object' && value !== null && 'ack' in value ? value.ack : '';
  } catch {
    return null;
  }
}
