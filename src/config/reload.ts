import { isDeepStrictEqual } from 'node:util';
import { type AgentConfig, withReloadedSettings } from './agent-config.ts';
import type { FlagKind, FlagNameOf, fileOnlyKeys } from './flag-table.ts';
import type { ConfigHost } from './host.ts';
import { type LoadedConfig, loadConfig } from './load.ts';
import { haveSamePlugins } from './plugins.ts';
import type { GivenFlags } from './settings.ts';

export interface ReloadedConfig extends LoadedConfig {
  /** The names of the changed settings that only take effect after a restart, such as `http-addr`. */
  readonly needRestart: readonly string[];
}

/** Reads the settings again after SIGHUP, and returns which changes require a restart. */
export async function reloadConfig(running: AgentConfig, given: GivenFlags, host: ConfigHost): Promise<ReloadedConfig> {
  const loaded = await loadConfig(given, host);
  const { config } = loaded;
  const reloaded = withReloadedSettings(running, config);
  const isSame = (field: keyof AgentConfig): boolean =>
    field === 'pluginDirectories'
      ? haveSamePlugins(running, config)
      : isDeepStrictEqual(reloaded[field], config[field]);
  const fields = Object.keys(running) as (keyof AgentConfig)[];
  const names = fields.filter((field) => !isSame(field)).map((field) => settingNames[field]);
  return { ...loaded, needRestart: [...new Set(names)] };
}

/** A flag, a key of the configuration file, or a phrase for a group of them, such as "the settings for HTTPS". */
type SettingName = FlagNameOf<FlagKind> | (typeof fileOnlyKeys)[number] | `the ${string}`;

const settingNames: Readonly<Record<keyof AgentConfig, SettingName>> = {
  nodeName: 'node-name',
  server: 'server',
  bindAddress: 'bind-addr',
  advertiseAddress: 'advertise-addr',
  httpAddress: 'http-addr',
  inboundAddress: 'inbound-addr',
  inboundUrl: 'inbound-url',
  isInboundUrlGuessed: 'inbound-url',
  httpNames: 'http-name',
  httpServer: 'http-server',
  insecureOpen: 'insecure-open',
  httpTls: 'the settings for HTTPS',
  login: 'the settings for company login',
  rpcPort: 'rpc-port',
  advertiseRpcPort: 'advertise-rpc-port',
  join: 'the settings for joining a cluster',
  connect: 'connect',
  joinToken: 'join-token-file',
  joinTokenFile: 'join-token-file',
  clusterKey: 'the key of the cluster',
  secretKeys: 'the key for secrets',
  profile: 'profile',
  forgetFailedMs: 'serf-reconnect-timeout',
  raftMultiplier: 'raft-multiplier',
  bootstrapExpect: 'bootstrap-expect',
  untaggedJobs: 'untagged-jobs',
  clockChange: 'clock-change',
  catchupWindow: 'catchup-window',
  etcd: 'the settings for etcd',
  dataDirectory: 'data-dir',
  datacenter: 'datacenter',
  region: 'region',
  tags: 'tags',
  logLevel: 'log-level',
  logFormat: 'log-format',
  ui: 'ui',
  threads: 'threads',
  executorMode: 'executor-mode',
  jobDirectory: 'job-dir',
  riskyJobDirectory: 'job-dir',
  jobEnv: 'job-env',
  containerSocket: 'container-socket',
  kubernetes: 'the settings for Kubernetes',
  keepsJobs: 'keep-jobs',
  managesCrontabs: 'manage-crontabs',
  isShortLived: 'short-lived',
  outputLimitBytes: 'output-limit',
  wholeOutputBytes: 'whole-output-mib',
  wholeOutputMs: 'whole-output-days',
  maxExecutions: 'max-executions',
  httpConnectionsPerHost: 'http-connections-per-host',
  stopGraceMs: 'stop-grace',
  drainTimeoutMs: 'drain-timeout',
  executors: 'executors',
  processors: 'processors',
  pluginDirectories: 'the installed plugins',
  statsd: 'the settings for StatsD',
  tracing: 'the settings for tracing',
  notifications: 'the settings for notifications',
  accounts: 'the accounts of processors',
};
