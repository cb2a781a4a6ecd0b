import { httpLimits } from '../http/limits.ts';
import { dkronSubjectPrefix } from '../notifications/settings.ts';

/**
 * All settings of `carillon agent`, in the order in which they are documented. Each setting can be given as a flag
 * (`--name`), as one of two environment variables (`CARILLON_NAME`, `DKRON_NAME`) or in the configuration file. The
 * flags of Dkron have its types and, with the documented exceptions, its defaults.
 */
export type FlagKind = 'string' | 'bool' | 'int' | 'duration' | 'list';

export interface FlagDefinition {
  readonly name: string;
  readonly kind: FlagKind;
  /** The default as a user would write it. Lists are empty by default. */
  readonly default: string;
  /** Text that is shown after `--name` in the help. Empty for booleans. */
  readonly placeholder: string;
  readonly help: string;
  /** The allowed values, which are also used for shell completion. */
  readonly choices?: readonly string[];
}

const text = <Name extends string>(name: Name, value: string, placeholder: string, help: string) =>
  ({ name, kind: 'string', default: value, placeholder, help }) as const;
const choice = <Name extends string>(name: Name, value: string, choices: readonly string[], help: string) =>
  ({ name, kind: 'string', default: value, placeholder: choices.join('|'), help, choices }) as const;
const bool = <Name extends string>(name: Name, value: boolean, help: string) =>
  ({ name, kind: 'bool', default: String(value), placeholder: '', help }) as const;
const int = <Name extends string>(name: Name, value: number, help: string) =>
  ({ name, kind: 'int', default: String(value), placeholder: 'number', help }) as const;
const duration = <Name extends string>(name: Name, value: string, help: string) =>
  ({ name, kind: 'duration', default: value, placeholder: 'duration', help }) as const;
const list = <Name extends string>(name: Name, placeholder: string, help: string) =>
  ({ name, kind: 'list', default: '', placeholder, help }) as const;

const webhook = <Prefix extends string>(prefix: Prefix, time: 'before' | 'after') =>
  [
    text(`${prefix}-endpoint`, '', 'url', `URL that is called ${time} each run of a job.`),
    text(`${prefix}-payload`, '', 'template', `Template for the body of \`--${prefix}-endpoint\`. Default: JSON.`),
    list(`${prefix}-headers`, 'header', `Headers for \`--${prefix}-endpoint\`, as \`Name: value\`.`),
  ] as const;

export const flagTable = [
  text(
    'config',
    '',
    'path',
    'Configuration file (YAML, JSON, TOML or dotenv). Default: searched for in the standard directories.',
  ),
  bool('server', false, 'Run as a server: store the log and the state, schedule jobs, and serve the HTTP API.'),
  text(
    'node-name',
    '',
    'name',
    "Unique name of this node. Default: the node's previous name, or the host name at the first start.",
  ),
  text(
    'bind-addr',
    '{{ GetPrivateIP }}:8946',
    'address',
    'Address for gossip with other nodes; the default port is 8946. It is only opened with a key, a join token or --insecure-open.',
  ),
  text(
    'advertise-addr',
    '',
    'address',
    'Address at which other nodes can reach this one. Default: the address of `--bind-addr`.',
  ),
  text('http-addr', '127.0.0.1:8080', 'address', 'Address of the HTTP API; `:8080` listens on all interfaces.'),
  text(
    'inbound-addr',
    '',
    'address',
    'Additional address that [may be public](../operate/security.md#the-inbound-address), because it serves nothing of the API, such as `:8090`.',
  ),
  text(
    'inbound-url',
    '',
    'url',
    'URL at which other hosts reach `--inbound-addr`, if a proxy or NAT is in between. Default: the address of `--inbound-addr`, `--public-url`, or the address of `--http-addr`.',
  ),
  list(
    'http-name',
    'name',
    'Host name that a proxy sends in its requests to the API. Only needed behind a proxy, if the API listens on loopback without tokens.',
  ),
  choice(
    'http-server',
    'auto',
    ['auto', 'node'],
    'HTTP server of the API: `auto` uses [uWebSockets.js](dependencies.md#uwebsocketsjs) if it can be loaded, and `node` always uses the server of Node.js.',
  ),
  bool(
    'insecure-open',
    false,
    'Require no token or key: anyone who can connect to the ports can run commands on all machines of the cluster.',
  ),
  text('cert-file', '', 'path', 'Certificate in PEM format, which enables HTTPS for the HTTP API.'),
  text('key-file', '', 'path', 'Private key of `--cert-file`. Default: read from the same file.'),
  choice(
    'profile',
    'lan',
    ['lan', 'wan', 'local'],
    'Timing profile of the gossip protocol, which determines how soon an unresponsive node counts as failed.',
  ),
  list(
    'connect',
    'url',
    'URL of a server, or of a proxy in front of all. The node is then an [outbound agent](../guide/add-a-host.md), which opens no port.',
  ),
  text('register', '', 'token', 'Token from `carillon nodes add`, for the first start with `--connect`.'),
  list('join', 'address', 'Nodes to join at start, with a single attempt. A DNS name can resolve to several nodes.'),
  list(
    'retry-join',
    'address',
    'Nodes to join at start, retried until one responds. DNS names are resolved at each attempt.',
  ),
  int('retry-max', 0, 'Maximum number of attempts to join with `--retry-join`. `0` means no limit.'),
  duration('retry-interval', '30s', 'Pause between attempts to join with `--retry-join`.'),
  int(
    'raft-multiplier',
    1,
    'Multiplier for the time-outs of the replicated log, from 1 to 10. Has no effect with a single server.',
  ),
  list(
    'tag',
    'key=value',
    'Tag of this node, which jobs can use to select nodes. If it is set, `tags` in the configuration file is ignored.',
  ),
  text(
    'encrypt',
    '',
    'key',
    'Key that encrypts all traffic between nodes, from `carillon keys generate`. Must be the same on all nodes.',
  ),
  text('join-token-file', '', 'path', "This node's join token from `carillon certs`, which enables TLS between nodes."),
  text(
    'secrets-key-file',
    '',
    'path',
    'File with the keys that encrypt the [secrets](../guide/secrets.md) of jobs, from `carillon keys generate`, one per line. Must be the same on all servers.',
  ),
  text('secrets-key', '', 'key', 'The keys of `--secrets-key-file` as text.'),
  text(
    'oidc-issuer',
    '',
    'url',
    'OpenID provider at which people [log in](../operate/company-login.md), such as `https://login.example.com`.',
  ),
  text('oidc-client-id', '', 'id', 'ID of the client that is registered for Carillon at `--oidc-issuer`.'),
  text('oidc-client-secret-file', '', 'path', 'File with the secret of the client.'),
  text('oidc-client-secret', '', 'secret', 'The secret of the client as text.'),
  text(
    'oidc-scopes',
    '',
    'scopes',
    'Scopes to request, separated by spaces. Default: `openid profile email`, and `groups` and `offline_access` if the provider supports and permits them.',
  ),
  text('oidc-groups-claim', 'groups', 'name', 'Claim that contains the groups of a person.'),
  list(
    'oidc-required-claim',
    'claim=value',
    'Only people whose account has this claim can log in, such as `hd=example.com` for [Google](../operate/company-login.md#example-google). With several values of the same claim, one is sufficient.',
  ),
  text(
    'public-url',
    '',
    'url',
    'URL at which browsers reach this server. Alerts only contain links if it is set, and the login provider redirects to it. Required behind a proxy that changes the path or uses HTTPS.',
  ),
  list(
    'trusted-proxy',
    'address',
    'Address or network of a [proxy that authenticates people](../operate/company-login.md#with-a-proxy).',
  ),
  list(
    'trusted-proxy-headers',
    'name',
    'Headers in which the proxy sends the name and the groups of a person. Default: `X-Forwarded-User,X-Forwarded-Groups`.',
  ),
  choice(
    'log-level',
    'info',
    ['debug', 'info', 'warn', 'error', 'fatal', 'panic'],
    'Minimum level of log messages; an unknown level means info.',
  ),
  choice(
    'log-format',
    'auto',
    ['auto', 'text', 'json'],
    'Format of the log: `text`, `json`, or `auto` (`text` on a terminal, otherwise `json`).',
  ),
  int('rpc-port', 6868, 'Port for traffic between nodes.'),
  int(
    'advertise-rpc-port',
    0,
    'Port at which other nodes reach this one, if it differs from `--rpc-port`, for example behind NAT. `0`: it is the same.',
  ),
  int(
    'bootstrap-expect',
    0,
    'Number of servers that form a new cluster. With `0`, this server starts a cluster alone, unless it has nodes to join.',
  ),
  choice(
    'untagged-jobs',
    'all',
    ['all', 'one'],
    'In a new cluster, run jobs without tags on all nodes or on one. To change this later, use `carillon settings --untagged-jobs`.',
  ),
  choice(
    'clock-change',
    'once',
    ['once', 'wall_clock'],
    'In a new cluster, the `clock_change` of jobs that set none. To change this later, use `carillon settings --clock-change`.',
  ),
  choice(
    'catchup-window',
    'half_interval',
    ['minute', 'half_interval'],
    'In a new cluster, how late jobs without `catchup` may start. To change this later, use `carillon settings --catchup-window`.',
  ),
  choice(
    'log',
    'own',
    ['own', 'etcd'],
    'Where servers store the replicated log: on their own disks, or in an [existing etcd](../operate/etcd.md).',
  ),
  list('etcd-endpoints', 'url', 'Addresses of the etcd servers, such as `https://host:2379`.'),
  text('etcd-prefix', 'carillon/', 'text', 'Prefix of the keys in etcd. Must be different for each cluster.'),
  text('etcd-user', '', 'name', 'User name for etcd.'),
  text('etcd-password-file', '', 'path', 'File with the password for etcd.'),
  text('etcd-ca-file', '', 'path', "File with trusted CA certificates for etcd. Default: the system's certificates."),
  text('etcd-cert-file', '', 'path', 'Client certificate for etcd.'),
  text('etcd-key-file', '', 'path', 'Private key of `--etcd-cert-file`. Default: read from the same file.'),
  text(
    'data-dir',
    'carillon.data',
    'path',
    'Directory in which the node stores its data: the log, the state and the journal.',
  ),
  text('datacenter', 'dc1', 'name', 'Data center of this node, also set as its tag `dc`.'),
  text('region', 'global', 'name', 'Region of this node. Jobs only run in the region of their servers.'),
  duration(
    'serf-reconnect-timeout',
    '24h',
    'How long runs wait for a node that is away. After this time, an agent that was shut down is removed, unless it is outbound.',
  ),
  bool(
    'short-lived',
    false,
    'For agents that come and go, such as pods: runs [leave this node out](../operate/clusters.md#nodes-that-are-away) while it is away.',
  ),
  bool('ui', true, 'Serve the web UI.'),
  text('mail-host', '', 'host', 'Mail server. If set, the owners of jobs (`owner_email`) get an email after each run.'),
  int('mail-port', 0, 'Port of the mail server. `0` means 25.'),
  text('mail-username', '', 'name', 'User name for the mail server.'),
  text('mail-password', '', 'password', 'Password for the mail server.'),
  text(
    'mail-from',
    '',
    'address',
    'Sender of emails. Default: `carillon@` and the full host name, such as `carillon@web1.example.com`.',
  ),
  text(
    'mail-payload',
    '',
    'template',
    'Template for the text of emails to job owners. Their subject is then the same as in Dkron.',
  ),
  text(
    'mail-subject-prefix',
    dkronSubjectPrefix,
    'text',
    'Prefix for the subject of emails. The default is only used if `--mail-payload` is set.',
  ),
  ...webhook('pre-webhook', 'before'),
  ...webhook('webhook', 'after'),
  text('webhook-url', '', 'url', 'Old name of `--webhook-endpoint`. Dkron ignores this flag.'),
  text('cronitor-endpoint', '', 'url', "URL of Cronitor's API, to monitor each job."),
  text('dog-statsd-addr', '', 'address', 'DogStatsD server (`host:port`) that receives the metrics every second.'),
  list('dog-statsd-tags', 'tag', 'Tags for `--dog-statsd-addr`, as `key:value`.'),
  text('statsd-addr', '', 'address', 'StatsD server (`host:port`) that receives the metrics every second.'),
  bool('enable-prometheus', false, 'Accepted for compatibility with Dkron; `/metrics` is always served.'),
  text(
    'otel-endpoint',
    '',
    'address',
    'OpenTelemetry collector that receives traces of runs: `host:4317` (gRPC), or `http://host:4318`.',
  ),
  int(
    'agent-run-max-retries',
    3,
    'Accepted for compatibility with Dkron; Carillon repeats a start until the node confirms it or is lost.',
  ),
  duration('agent-run-retry-initial-interval', '1s', 'Accepted for compatibility with Dkron; has no effect.'),
  duration('agent-run-retry-max-interval', '30s', 'Accepted for compatibility with Dkron; has no effect.'),
  bool('disable-usage-stats', false, 'Accepted for compatibility with Dkron; Carillon never reports usage.'),
  choice(
    'threads',
    'actors',
    ['actors', 'grouped', 'compact'],
    'Number of threads: one per actor (`actors`), a few (`grouped`), or a single one (`compact`). Fewer threads need [less memory](../operate/requirements.md#run-with-fewer-threads).',
  ),
  int(
    'whole-output-mib',
    1024,
    'Disk space for outputs that exceed `--output-limit`, in MiB. With 0, the node keeps none.',
  ),
  int('whole-output-days', 14, 'Number of days for which the node keeps whole outputs.'),
  int(
    'output-limit',
    256_000,
    'Maximum size of the stored output per attempt, in bytes; only the end of a longer output is stored.',
  ),
  int(
    'max-executions',
    0,
    'Maximum number of concurrent attempts on this node; further ones wait. `0` means no limit.',
  ),
  int(
    'http-connections-per-host',
    httpLimits.httpConnectionsPerHost,
    'Maximum number of concurrent requests that HTTP jobs on this node send to one host; further ones wait.',
  ),
  text(
    'job-dir',
    '',
    'path',
    'Directory in which shell jobs start, and at which a relative `cwd` begins. It is created if necessary. Default: the working directory of the node or, if that contains the data directory, `carillon.jobs` beside the data.',
  ),
  list(
    'job-env',
    'name',
    'Variable of the node that each of its shell jobs gets, as `NAME` or `PREFIX*`. Outputs only mask its value if it looks like a password.',
  ),
  duration('stop-grace', '10s', 'Time between SIGTERM and SIGKILL when an attempt is stopped.'),
  duration(
    'drain-timeout',
    '3h',
    'How long a stopping node waits for its running jobs to end. With `0s`, it does not wait.',
  ),
  choice(
    'executor-mode',
    'auto',
    ['auto', 'spawn', 'none'],
    'How shell jobs are started: with a fast launcher where it is supported, or always with a plain spawn. `none`: this server runs no jobs, which is required without a persistent disk.',
  ),
  text(
    'container-socket',
    '',
    'path',
    'Socket of Docker or Podman, which runs `container` jobs. Default: `/var/run/docker.sock` if it exists, otherwise `/run/podman/podman.sock`.',
  ),
  choice(
    'kubernetes',
    'off',
    ['off', 'on', 'only'],
    'Whether this node runs [`kubernetes` jobs](executors.md#kubernetes). `only`: it runs no other jobs.',
  ),
  text(
    'kubernetes-config',
    '',
    'path',
    'The kubeconfig file with the clusters in which `kubernetes` jobs run. Default: the cluster in which this node runs.',
  ),
  text(
    'kubernetes-namespace',
    '',
    'name',
    "The namespace of `kubernetes` jobs that don't set one. Default: as in the kubeconfig file, or the namespace of this node.",
  ),
  bool(
    'keep-jobs',
    false,
    'Let shell and container jobs [continue while the node restarts](../operate/restarts-and-downtime.md#jobs-that-outlive-their-node). Only on Linux.',
  ),
  bool(
    'manage-crontabs',
    false,
    'Let admins list the crontabs of this host, and [switch their lines to Carillon](../migrate/from-cron-on-hosts.md#many-hosts) with `carillon fleet`. The node must run as root.',
  ),
] as const satisfies readonly FlagDefinition[];

/** Additional keys that are only allowed in the configuration file. */
export const fileOnlyKeys = ['tags', 'executors', 'processors', 'bootstrap', 'devmode', 'reconcileinterval'] as const;

type Flag = (typeof flagTable)[number];
export type FlagNameOf<Kind extends FlagKind> = Extract<Flag, { readonly kind: Kind }>['name'];

/** The same table with a simpler type, for code that doesn't need the exact names. */
export const flags: readonly FlagDefinition[] = flagTable;

const prefixes = ['CARILLON_', 'DKRON_'] as const;

/** Returns the environment variables for a flag. The first one that is set and not empty is used. */
export function environmentNames(flagName: string): readonly string[] {
  return prefixes.map((prefix) => prefix + flagName.toUpperCase().replaceAll('-', '_'));
}
