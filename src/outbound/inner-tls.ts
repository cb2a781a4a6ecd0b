import { constants } from 'node:crypto';
import { Duplex } from 'node:stream';
import { connect, createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { fingerprintOf, type KeyPair } from '../security/pinned-pairs.ts';
import { outboundLimits } from './limits.ts';

/** A busy server sends this instead of its handshake, to say that the agent should go on waiting. TLS ignores it. */
export const queueNotice = new Uint8Array(0);

export const isQueueNotice = (message: Uint8Array): boolean => message.length === queueNotice.length;

/** TLS 1.3 inside the binary messages of a WebSocket. */
export interface InnerTls {
  /** Passes on a message of the WebSocket, or null when it was closed. */
  feed(message: Uint8Array | null): void;
  write(bytes: Uint8Array): void;
  /** Sends what was written, and then calls `closed`. */
  end(): void;
  /** No listener is called afterwards. */
  destroy(): void;
}

export interface InnerTlsListener {
  /** Must send a message over the WebSocket. */
  send(message: Uint8Array): void;
  /**
   * The other side has proven that it has the key of the certificate with this fingerprint. The listener must decide
   * whether it trusts this certificate before it writes anything.
   */
  secured(fingerprint: string): void;
  received(bytes: Uint8Array): void;
  /** The connection has ended, or the handshake has failed. */
  closed(): void;
}

export type OpenInnerTls = (listener: InnerTlsListener) => InnerTls;

/**
 * Both sides have self-signed certificates, which they know by their fingerprints. So no CA is involved, and a wrong clock
 * doesn't matter.
 */
export function innerTls(side: 'server' | 'agent', { certificate: cert, key }: KeyPair): OpenInnerTls {
  // No session is ever resumed. A ticket would contain the agent's certificate, which costs time and a larger buffer.
  const secureOptions = constants.SSL_OP_NO_TICKET;
  const secureContext = createSecureContext({ cert, key, ca: [], minVersion: 'TLSv1.3', secureOptions });
  return (listener) => open(side, secureContext, listener);
}

function open(side: 'server' | 'agent', secureContext: SecureContext, listener: InnerTlsListener): InnerTls {
  let isOver = false;
  let isSecured = false;
  const close = (): void => {
    if (isOver) return;
    isOver = true;
    socket.destroy();
    listener.closed();
  };
  const carrier = new Duplex({
    read: () => undefined,
    writev(chunks: readonly { readonly chunk: Buffer }[], done) {
      const [first] = chunks;
      const bytes =
        first !== undefined && chunks.length === 1 ? first.chunk : Buffer.concat(chunks.map(({ chunk }) => chunk));
      for (let at = 0; at < bytes.length && !isOver; at += outboundLimits.socketMessageBytes)
        listener.send(bytes.subarray(at, at + outboundLimits.socketMessageBytes));
      done();
    },
    final(done) {
      done();
      close();
    },
  });
  const options = { secureContext, requestCert: true, rejectUnauthorized: false };
  const socket =
    side === 'server'
      ? new TLSSocket(carrier, { ...options, isServer: true })
      : connect({ ...options, socket: carrier });
  socket.once(side === 'server' ? 'secure' : 'secureConnect', () => {
    isSecured = true;
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) close();
    else if (!isOver) listener.secured(fingerprintOf(certificate));
  });
  socket.on('data', (bytes: Buffer) => {
    if (!isOver) listener.received(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  });
  // Without a `tls.Server`, an error during the handshake is only reported as `_tlsError`.
  for (const event of ['error', '_tlsError', 'end', 'close']) socket.on(event, close);
  carrier.on('error', close);
  return {
    feed(message) {
      if (message === null) setImmediate(close);
      else if (!isOver) carrier.push(message);
    },
    write: (bytes) => void (isOver || socket.write(bytes)),
    end() {
      // Before the end of the handshake, nothing was written, and the other side might never continue it.
      if (isSecured) socket.end();
      else close();
    },
    destroy() {
      isOver = true;
      socket.destroy();
    },
  };
}
