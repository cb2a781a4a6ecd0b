import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from 'node:http2';
import { version } from '../../src/common/version.ts';
import type { TraceServer } from '../../src/config/telemetry.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import { SendLater, SendRefused } from '../../src/notifications/outbox.ts';
import { systemRoots } from '../../src/platform/system-roots.ts';
import type { TracerConfig, TracerPorts } from './actor.ts';
import {
  type Rejection,
  type Resource,
  rejectionInBytes,
  rejectionInJson,
  retryInfoMs,
  type Span,
  spansBytes,
  spansJson,
} from './otlp.ts';

const PATH = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';
/**
 * Length of the header before each gRPC message. It consists of a compression flag (1 byte) and the length of the
 * message (4 bytes).
 */
const PREFIX_BYTES = 5;
/**
 * The gRPC statuses after which OTLP requires a retry: cancelled, deadline exceeded, resource exhausted, aborted, out
 * of range, unavailable, data loss.
 */
const temporaryStatuses: ReadonlySet<string> = new Set(['1', '4', '8', '10', '11', '14', '15']);

/**
 * A minimal gRPC client for the only method that OTLP uses, so that no gRPC package is required. The status of a call
 * arrives in the HTTP/2 trailers.
 */
export class GrpcCalls {
  readonly #origin: string;
  readonly #headers: Readonly<Record<string, string>>;
  #session: ClientHttp2Session | null = null;

  constructor(origin: string, headers: Readonly<Record<string, string>>) {
    this.#origin = origin;
    this.#headers = headers;
  }

  /** Sends a message. Resolves with the server's response. */
  send(message: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const session = this.#connected(reject);
      const call = session.request({
        ...this.#headers,
        [constants.HTTP2_HEADER_METHOD]: 'POST',
        [constants.HTTP2_HEADER_PATH]: PATH,
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      let answer: IncomingHttpHeaders = {};
      const keepHeaders = (headers: IncomingHttpHeaders): void => {
        answer = { ...answer, ...headers };
      };
      call.on('response', keepHeaders);
      call.on('trailers', keepHeaders);
      call.on('error', reject);
      call.setTimeout(notificationLimits.sendMs, () => {
        call.close(constants.NGHTTP2_CANCEL);
        this.close();
        reject(new Error(`no response within ${notificationLimits.sendMs / 1_000} s`));
      });
      const body: Buffer[] = [];
      call.on('data', (chunk: Buffer) => body.push(chunk));
      call.on('close', () => {
        const failure = failureIn(answer);
        if (failure === null) resolve(Buffer.concat(body).subarray(PREFIX_BYTES));
        else reject(failure);
      });
      const prefix = Buffer.alloc(PREFIX_BYTES);
      prefix.writeUInt32BE(message.length, 1);
      call.end(Buffer.concat([prefix, message]));
    });
  }

  close(): void {
    this.#session?.destroy();
    this.#session = null;
  }

  #connected(fail: (error: Error) => void): ClientHttp2Session {
    if (this.#session !== null && !this.#session.closed && !this.#session.destroyed) return this.#session;
    const session = connect(this.#origin, { ca: systemRoots() });
    // Without this listener, the error would end the thread. The affected call reports the error as well.
    session.on('error', fail);
    session.on('close', () => {
      if (this.#session === session) this.#session = null;
    });
    session.unref();
    this.#session = session;
    return session;
  }
}

/** Decodes a gRPC error message, in which characters outside printable ASCII are percent-encoded. */
const plain = (message: string): string =>
  Buffer.from(
    message.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))),
    'latin1',
  ).toString();

function failureIn(answer: IncomingHttpHeaders): Error | null {
  const { 'grpc-status': status, 'grpc-message': message = '' } = answer;
  if (status === '0') return null;
  if (status === undefined) {
    const http = answer[':status'];
    return new Error(
      http === undefined ? 'the connection was lost' : `the server responded with ${http}, not with gRPC`,
    );
  }
  const text = `the server responded with the gRPC status ${String(status)}: ${plain(String(message))}`;
  if (!temporaryStatuses.has(String(status))) return new SendRefused(text);
  const afterMs = retryInfoMs(Buffer.from(String(answer['grpc-status-details-bin'] ?? ''), 'base64'));
  return afterMs === null ? new Error(text) : new SendLater(text, afterMs);
}

export { definition } from './actor.ts';

export interface TracerPortsConfig extends TracerConfig {
  readonly server: TraceServer;
}

export function openPorts({ nodeName, server }: TracerPortsConfig): TracerPorts {
  const resource: Resource = {
    'service.name': 'carillon',
    'service.version': version,
    'service.instance.id': nodeName,
  };
  const { send, close } = server.protocol === 'grpc' ? overGrpc(server, resource) : overHttp(server, resource);
  return {
    close,
    send: (spans, done) => {
      send(spans).then(
        (rejection) => done(rejection === null ? null : { ...rejection, isFinal: true }),
        (error: unknown) => {
          const failure = { reason: reasonOf(error, server), isFinal: error instanceof SendRefused };
          done(error instanceof SendLater ? { ...failure, afterMs: error.afterMs } : failure);
        },
      );
    },
  };
}

interface Transport {
  /** Resolves with null if the collector has accepted all spans. */
  readonly send: (spans: readonly Span[]) => Promise<Rejection | null>;
  readonly close: () => void;
}

function overGrpc({ url, headers }: TraceServer, resource: Resource): Transport {
  const calls = new GrpcCalls(url, headers);
  return {
    send: async (spans) => rejectionInBytes(await calls.send(spansBytes(resource, spans))),
    close: () => calls.close(),
  };
}

function overHttp({ url, headers }: TraceServer, resource: Resource): Transport {
  const sent = new Map(Object.entries({ 'Content-Type': 'application/json', ...headers }));
  return {
    send: async (spans) => {
      const { sendHttp } = await import('../../src/notifications/http.ts');
      const body = spansJson(resource, spans);
      return rejectionInJson(await sendHttp({ method: 'POST', url, headers: sent, body, ignoresProxy: true }));
    },
    close: () => undefined,
  };
}

/**
 * TLS is the default, as in Dkron, but most collectors on the same machine don't support it. So the error message
 * mentions how to disable it.
 */
function reasonOf(error: unknown, { protocol, url }: TraceServer): string {
  const reason = error instanceof Error ? error.message : String(error);
  if (protocol !== 'grpc' || !url.startsWith('https:')) return reason;
  return `${reason}; the connection uses TLS: for a collector without TLS, set OTEL_EXPORTER_OTLP_INSECURE=true`;
}
