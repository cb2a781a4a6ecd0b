import type { StringMap } from '../common/string-map.ts';
import type { NodeName } from '../common/units.ts';
import type { PluginTable } from '../executors/plugins/types.ts';
import type { NotificationSettings } from '../notifications/settings.ts';
import type { LogLevel } from '../runtime/types.ts';
import type { ClockChangeRule } from '../schedule/zone-table.ts';
import type { JoinToken } from '../security/join-token.ts';
import type { SecretKeySource } from '../security/secret-keys.ts';
import type { KeyPairPaths } from '../security/tls-files.ts';
import type { CatchupWindow, UntaggedRule } from '../state/settings/records.ts';
import type { Accounts } from './accounts.ts';
import type { Address } from './addresses.ts';
import type { LoginConfig } from './login.ts';
import type { StatsdServer, TraceServer } from './telemetry.ts';

/**
 * How to connect to the etcd cluster that stores the log. Strings are empty if not configured. The files are read when
 * they are needed, because they may be renewed.
 */
export interface EtcdConfig {
  /** URLs of the etcd members: `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  /** Prefix of all keys in etcd. */
  readonly prefix: string;
  readonly user: string;
  readonly passwordFile: string;
  /** File with the CA certificates to trust. If it is empty, those of the system are trusted. */
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** How this node runs `kubernetes` jobs. */
export interface KubernetesSettings {
  /** With `only`, the node runs no other jobs. */
  readonly mode: 'off' | 'on' | 'only';
  /** The path of a kubeconfig file. Empty for the cluster in which this node runs. */
  readonly kubeconfig: string;
  /** The default namespace. Empty for that of the kubeconfig file or of this node. */
  readonly namespace: string;
}

/** How an outbound agent connects to its cluster. */
export interface ConnectConfig {
  /** Each ends in a slash. */
  readonly urls: readonly string[];
  /** The secret of the registration token. Null if none is given. */
  readonly secret: string | null;
  /** The fingerprint of the cluster's identity. */
  readonly cluster: string;
  readonly name: string;
}

/** `auto` selects uWebSockets.js if it can be loaded, and `node` always selects the HTTP server of Node.js. */
export type HttpServerChoice = 'auto' | 'node';

/** All settings of a node. They are validated, addresses are resolved, and paths are absolute. */
export interface AgentConfig {
  readonly nodeName: NodeName;
  /** Whether the node is a server. Otherwise it is an agent. */
  readonly server: boolean;
  /**
   * Address on which the node listens for gossip (UDP and TCP). It is a loopback address unless the node expects other
   * nodes.
   */
  readonly bindAddress: Address;
  /** The address under which other nodes can reach this one. */
  readonly advertiseAddress: Address;
  readonly httpAddress: Address;
  /** An additional address that only serves the inbound routes. Null if there is none. */
  readonly inboundAddress: Address | null;
  /** The URL at which other hosts reach the inbound routes, ending in a slash. Empty if they can't. */
  readonly inboundUrl: string;
  /** Whether the node has chosen one of its own addresses for `inboundUrl`, which is wrong in a container or behind NAT. */
  readonly isInboundUrlGuessed: boolean;
  /** Host names under which a proxy forwards requests to the API, in lower case. */
  readonly httpNames: readonly string[];
  readonly httpServer: HttpServerChoice;
  /** Whether the API needs no token, and other nodes need no key. */
  readonly insecureOpen: boolean;
  /** Certificate and key for the HTTP API. Null if the API doesn't use TLS. */
  readonly httpTls: KeyPairPaths | null;
  readonly login: LoginConfig;
  /** Port for connections between nodes, on the host of `bindAddress`. */
  readonly rpcPort: number;
  readonly advertiseRpcPort: number;
  readonly join: {
    /** Addresses of nodes that are contacted to join the cluster. Host names are resolved again for each attempt. */
    readonly targets: readonly Address[];
    /**
     * How often this node tries again if it can't join the cluster. Null if it only tries once. `most` is the maximum
     * number of attempts, or 0 for no limit.
     */
    readonly retry: { readonly everyMs: number; readonly most: number } | null;
  };
  /** Null unless the node is an outbound agent. */
  readonly connect: ConnectConfig | null;
  /** If there is a join token, connections between nodes use TLS, and `clusterKey` is the gossip key in this token. */
  readonly joinToken: JoinToken | null;
  /** Path of the join token. Empty if there is none. */
  readonly joinTokenFile: string;
  /** The key that encrypts traffic between nodes, in base64. Empty if there is none. */
  readonly clusterKey: string;
  /** Where the keys that encrypt secrets come from. Null on agents, and if no keys are configured. */
  readonly secretKeys: SecretKeySource | null;
  readonly profile: 'lan' | 'wan' | 'local';
  /** How long a failed node is remembered. */
  readonly forgetFailedMs: number;
  /** Multiplies the timeouts of Raft. Between 1 and 10. */
  readonly raftMultiplier: number;
  /** Number of servers that form a new cluster. 0 if the node joins an existing one. */
  readonly bootstrapExpect: number;
  /** Where jobs without tags run, if this server forms a new cluster. */
  readonly untaggedJobs: UntaggedRule;
  /** The default rule for clock changes in a new cluster. */
  readonly clockChange: ClockChangeRule;
  readonly catchupWindow: CatchupWindow;
  /** Settings for a server that stores the log in etcd. Null if it is stored on disk. */
  readonly etcd: EtcdConfig | null;
  readonly dataDirectory: string;
  readonly datacenter: string;
  readonly region: string;
  /** Tags from the configuration. The node itself adds further tags when it starts, such as its region. */
  readonly tags: StringMap;
  readonly logLevel: LogLevel;
  readonly logFormat: 'auto' | 'text' | 'json';
  readonly ui: boolean;
  readonly threads: 'actors' | 'grouped' | 'compact';
  /** How jobs are started. With `none`, this server runs no jobs. */
  readonly executorMode: 'auto' | 'spawn' | 'none';
  /** The directory in which shell jobs start. Null for the working directory of the node. */
  readonly jobDirectory: string | null;
  /** The directory in which shell jobs start, if it contains the data and nobody has chosen it. */
  readonly riskyJobDirectory: string | null;
  /** The variables of the node that shell jobs get besides the usual ones, as `NAME` or `PREFIX*`. */
  readonly jobEnv: readonly string[];
  /** Socket of Docker or Podman. Empty for the default locations. */
  readonly containerSocket: string;
  readonly kubernetes: KubernetesSettings;
  /** Whether admins may list the crontabs of this host, and turn their lines into comments. */
  readonly managesCrontabs: boolean;
  /** Whether this agent owes nothing while it is away. */
  readonly isShortLived: boolean;
  /** Whether shell and container jobs run in a keeper, if the system allows that. */
  readonly keepsJobs: boolean;
  readonly outputLimitBytes: number;
  /** Total size and maximum age of the outputs that the node keeps in files, because they exceed `outputLimitBytes`. */
  readonly wholeOutputBytes: number;
  readonly wholeOutputMs: number;
  /** Maximum number of concurrent attempts on this node. 0 for no limit. */
  readonly maxExecutions: number;
  readonly httpConnectionsPerHost: number;
  readonly stopGraceMs: number;
  readonly drainTimeoutMs: number;
  /** Plugins that are executors or processors, by name (docs/reference/plugins.md). */
  readonly executors: PluginTable;
  readonly processors: PluginTable;
  /** Folders with plugins that were made for Dkron. */
  readonly pluginDirectories: readonly string[];
  /** Servers to which metrics are sent. */
  readonly statsd: readonly StatsdServer[];
  /** The collector to which traces are sent. Null if there is none. */
  readonly tracing: TraceServer | null;
  readonly notifications: NotificationSettings;
  /** Accounts on other servers, such as mail or Slack accounts, by the names that jobs use. */
  readonly accounts: Accounts;
}

/** Returns the settings of a running node after it has reloaded them. All others only change after a restart. */
export function withReloadedSettings(running: AgentConfig, loaded: AgentConfig): AgentConfig {
  // The URL may follow from an address at which the node only listens after a restart.
  const { inboundUrl, isInboundUrlGuessed } =
    describeListeners(running) === describeListeners(loaded) ? loaded : running;
  return {
    ...running,
    tags: loaded.tags,
    notifications: loaded.notifications,
    joinToken: loaded.joinToken,
    login: { ...running.login, publicUrl: loaded.login.publicUrl },
    inboundUrl,
    isInboundUrlGuessed,
  };
}

const describeListeners = ({ httpAddress, inboundAddress, httpTls }: AgentConfig): string =>
  JSON.stringify([httpAddress, inboundAddress, httpTls !== null]);

/** Whether a server without a log immediately creates a cluster, because it expects no other servers and joins none. */
export const createsClusterAlone = ({
  bootstrapExpect,
  join,
}: Pick<AgentConfig, 'bootstrapExpect' | 'join'>): boolean => bootstrapExpect === 1 && join.targets.length === 0;
