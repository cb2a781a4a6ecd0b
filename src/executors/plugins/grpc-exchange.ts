import { type Client, type Metadata, type StatusObject, status } from '@grpc/grpc-js';

/**
 * Disables gRPC's default limit of 4 MiB. When a response arrives, the work is already done, so the call must not fail
 * because of its size.
 */
export const messagesOfAnySize = { 'grpc.max_receive_message_length': -1 };

/** Thrown if a call ended with a status other than OK. */
export class GrpcFailure extends Error {
  override readonly name = 'GrpcFailure';
  readonly code: number;

  constructor({ code, details }: Pick<StatusObject, 'code' | 'details'>) {
    super(details);
    this.code = code;
  }
}

const asIs = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
const itself = (bytes: Buffer): Buffer => bytes;

/**
 * Sends messages and returns all responses. This also works for methods without streams, because gRPC transmits them as
 * streams with a single message.
 */
export function exchange(
  client: Client,
  path: string,
  messages: readonly Uint8Array[],
  metadata: Metadata,
  signal: AbortSignal,
): Promise<readonly Uint8Array[]> {
  return new Promise((resolve, reject) => {
    const call = client.makeBidiStreamRequest(path, asIs, itself, metadata);
    const cancel = (): void => call.cancel();
    signal.addEventListener('abort', cancel);
    const answers: Uint8Array[] = [];
    call.on('data', (answer: Buffer) => answers.push(answer));
    // This listener is only needed because Node.js would otherwise throw the error. `status` reports it as well.
    call.on('error', () => undefined);
    call.on('status', (end: StatusObject) => {
      signal.removeEventListener('abort', cancel);
      if (end.code === status.OK) resolve(answers);
      else reject(new GrpcFailure(end));
    });
    for (const message of messages) call.write(message);
    call.end();
  });
}
