import type { TransportConfig, TransportPorts } from './actor.ts';
import { createTicket } from './moved-sockets.ts';
import { openSecurity, randomBytes } from './node-security.ts';
import { socketsOf } from './sockets.ts';

export { definition } from './actor.ts';

export function openPorts(config: TransportConfig): TransportPorts {
  const { protocol, certificate } = openSecurity(config);
  const ticket = config.hasDirectLinks === true ? createTicket() : null;
  return { sockets: socketsOf(protocol), certificate, ticket, randomBytes };
}
