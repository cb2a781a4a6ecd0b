import { connect, createSecureContext, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { identityIn, type JoinToken, type NodeIdentity } from '../../src/security/join-token.ts';
import { transportLimits } from './limits.ts';
import { remoteOf } from './moved-sockets.ts';
import { attachListener, type Socket, type SocketProtocol, wrapSocket } from './sockets.ts';

const FOREIGN =
  'its join token is from another certificate authority: create it with the `carillon certs` of this cluster';
/** An explanation for each error code with which Node.js rejects a certificate. */
const reasons: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'its certificate has expired: renew its join token',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet, or one of the clocks is wrong',
  DEPTH_ZERO_SELF_SIGNED_CERT: FOREIGN,
  SELF_SIGNED_CERT_IN_CHAIN: FOREIGN,
  UNABLE_TO_GET_ISSUER_CERT: FOREIGN,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: FOREIGN,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: FOREIGN,
};

/** TLS with a join token that can be replaced. The new certificate is used for all connections that are opened later. */
interface TlsProtocol extends SocketProtocol {
  replaceToken(token: JoinToken): void;
}

/** Uses TLS 1.3. Both nodes need a certificate from the CA of the cluster. */
export function tlsProtocol(first: JoinToken): TlsProtocol {
  let secrets = secretsOf(first);
  return {
    replaceToken: (token) => {
      secrets = secretsOf(token);
    },
    answerer({ accept, refused }) {
      // If `rejectUnauthorized` were true, Node.js would close a connection without reporting the reason. So
      // `objectionTo` checks the certificate instead.
      const asked = {
        requestCert: true,
        rejectUnauthorized: false,
        handshakeTimeout: transportLimits.handshakeMs,
      };
      const server = createServer({ ...secrets, ...asked }, (socket) => {
        const caller = known(socket);
        const problem = objectionTo(socket, caller);
        if (problem === null) {
          const listener = accept(caller);
          if (listener !== null) attachListener(socket, listener);
          return;
        }
        const name = caller.peer?.name;
        refused?.(problem, name === undefined ? caller.remote : `${caller.remote} (${name})`);
        socket.on('error', () => undefined).destroy();
      });
      server.on('tlsClientError', (error, socket) => refused?.(faultOf(error), remoteOf(socket)));
      let used = secrets;
      return (connection) => {
        if (used !== secrets) server.setSecureContext(secrets);
        used = secrets;
        server.emit('connection', connection);
      };
    },
    call(connection, listener) {
      const socket = connect({
        socket: connection,
        secureContext: createSecureContext(secrets),
        // `objectionTo` checks the certificate later. If Node.js rejected it here, the connection would be closed
        // before the other node receives this node's certificate and can log who tried to connect.
        rejectUnauthorized: false,
        // The certificate contains the node's name instead of its address. The name is checked after the handshake.
        checkServerIdentity: () => undefined,
      });
      // Nothing is sent or accepted until the certificate has been checked.
      socket.cork();
      const called = known(socket);
      let problem: string | null = 'the other node closed the connection before the TLS handshake';
      socket.once('secureConnect', () => {
        problem = objectionTo(socket, called);
        if (problem === null) socket.uncork();
        // The connection is closed a moment later, because the last message of the handshake must still be sent. It
        // contains this node's certificate.
        else setImmediate(() => socket.destroy());
      });
      attachListener(socket, {
        connected: () => listener.connected?.(),
        received: (bytes) => {
          if (problem === null) listener.received(bytes);
        },
        closed: (code) => listener.closed(code ?? problem),
      });
      return called;
    },
  };
}

const secretsOf = ({ certificates, key, authorities }: JoinToken): SecureContextOptions => ({
  cert: certificates,
  key,
  ca: authorities,
  minVersion: 'TLSv1.3',
});

const faultOf = ({ code = '' }: NodeJS.ErrnoException): string =>
  code === 'ECONNRESET' || code.includes('ALERT')
    ? 'the other node closed the connection before the TLS handshake'
    : 'the other node does not support TLS 1.3';

/** Returns why the other node is rejected. Returns null if it belongs to this cluster. */
function objectionTo(socket: TLSSocket, { peer }: Socket): string | null {
  if (socket.authorized) return peer === null ? FOREIGN : null;
  return reasons[String(socket.authorizationError)] ?? FOREIGN;
}

function peerOf(socket: TLSSocket): NodeIdentity | null {
  const certificate = socket.getPeerX509Certificate();
  return certificate === undefined ? null : identityIn(certificate);
}

/**
 * Wraps a socket, and reads the other node's certificate only once. On the client side, every further call would return
 * the next certificate of the chain.
 */
function known(socket: TLSSocket): Socket {
  let peer: NodeIdentity | null = null;
  return wrapSocket(socket, () => {
    peer ??= peerOf(socket);
    return peer;
  });
}
