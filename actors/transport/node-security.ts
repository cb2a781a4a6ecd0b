import { randomBytes as drawBytes } from 'node:crypto';
import type { NodeName } from '../../src/common/units.ts';
import { type JoinToken, JoinTokenFile, type ReadToken } from '../../src/security/join-token.ts';
import type { CertificateWatchOptions } from '../../src/security/tls-files.ts';
import { plainProtocol, type SocketProtocol } from './sockets.ts';
import { tlsProtocol } from './tls-sockets.ts';

export interface NodeSecurity {
  readonly nodeName: NodeName;
  /** The join token of this node. If there is one, connections use TLS, and the keys of the cluster are ignored. */
  readonly join: { readonly file: string; readonly token: JoinToken } | null;
}

interface OpenedSecurity {
  readonly protocol: SocketProtocol;
  /** The certificate for TLS. Null if TLS is not used. */
  readonly certificate: Omit<CertificateWatchOptions, 'use'> | null;
  /** Uses the join token in the file if it has changed. For callers that don't watch the certificate. */
  renew(): void;
}

export const randomBytes = (length: number): Uint8Array => new Uint8Array(drawBytes(length));

/** The join token is read from its file again, because it may have been renewed since the node was started. */
export function openSecurity({ nodeName, join }: NodeSecurity): OpenedSecurity {
  if (join === null) return { protocol: plainProtocol, certificate: null, renew: () => undefined };
  const begun = new JoinTokenFile(join.file, nodeName).look();
  const protocol = tlsProtocol(begun?.ok === true ? begun : join.token);
  const tokenFile = new JoinTokenFile(join.file, nodeName);
  let found: ReadToken | null = null;
  const look = (): ReadToken | null => {
    found = tokenFile.look();
    return found;
  };
  const renewed = (): void => {
    if (found?.ok === true) protocol.replaceToken(found);
  };
  const renew = (): void => {
    look();
    renewed();
  };
  return { protocol, certificate: { look, renewed }, renew };
}
