import { join } from 'node:path';
import { MEMBERS_FILE } from '../common/servers.ts';
import { isLoopback } from '../platform/loopback.ts';
import { formatAddress } from './addresses.ts';
import type { AgentConfig } from './agent-config.ts';
import type { ConfigHost } from './host.ts';
import type { Notice } from './values.ts';

/** Whoever can use these ports can join as a server. So even on loopback, they only open if they are protected. */
export const hasNodePorts = ({ connect, clusterKey, insecureOpen }: AgentConfig): boolean =>
  connect === null && (clusterKey !== '' || insecureOpen);

const protections =
  'start each node with its own --join-token-file, from `carillon certs`, or all with the same --encrypt KEY, from `carillon keys generate`';

/** Returns a warning if `--insecure-open` has opened the ports. */
export function openPortsNotice(config: AgentConfig): Notice | null {
  if (!hasNodePorts(config) || config.clusterKey !== '') return null;
  const { bindAddress, rpcPort } = config;
  const ports = [bindAddress, { ...bindAddress, port: rpcPort }].map(formatAddress);
  return {
    level: 'warn',
    message: `THE CLUSTER PORTS ${ports.join(' AND ')} ARE NOT PROTECTED: anyone who can connect to them can run any command on all machines of the cluster. To protect them, ${protections}.`,
  };
}

/** Returns why the node must not start, if it needs ports that it may not open. Null if it may start. */
export function closedPortsRefusal(config: AgentConfig, host: Pick<ConfigHost, 'readFile'>): string | null {
  if (hasNodePorts(config) || config.connect !== null) return null;
  const need = describeNeed(config, host);
  if (need === null) return null;
  return `${need}, but without a key, it opens no port for other nodes, because anyone who could connect to it could run commands on all of them. To connect the nodes, ${protections}. To leave the ports and the API unprotected, use --insecure-open (DKRON_INSECURE_OPEN=true)`;
}

function describeNeed(config: AgentConfig, host: Pick<ConfigHost, 'readFile'>): string | null {
  if (config.join.targets.length > 0) return 'this node has addresses to join';
  if (config.bootstrapExpect > 1) return `this node expects ${config.bootstrapExpect} servers`;
  const [peer = ''] = readPeers(config, host).split('\n');
  if (peer !== '') return `this node belongs to a cluster with the node at ${peer}`;
  return isLoopback(config.bindAddress.host) ? null : 'this node has a --bind-addr for other machines';
}

function readPeers({ dataDirectory }: AgentConfig, host: Pick<ConfigHost, 'readFile'>): string {
  try {
    return host.readFile(join(dataDirectory, MEMBERS_FILE)) ?? '';
  } catch {
    // If the data directory isn't accessible, this is reported when the node opens it.
    return '';
  }
}
