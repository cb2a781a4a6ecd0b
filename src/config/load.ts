import { join } from 'node:path';
import { isNodeName, limits, NODE_NAME_FILE } from '../common/servers.ts';
import type { StringMap } from '../common/string-map.ts';
import { nodeName } from '../common/units.ts';
import type { LogLevel } from '../runtime/types.ts';
import { clockChangeRules } from '../schedule/zone-table.ts';
import { isDotSegment } from '../state/jobs/params.ts';
import { nodeLimits } from '../state/nodes/limits.ts';
import { isReservedTag } from '../state/nodes/targets.ts';
import { outputLimits } from '../state/outputs/limits.ts';
import { catchupWindows, untaggedRules } from '../state/settings/records.ts';
import { AccountFiles, readNotifications } from './accounts.ts';
import {
  type Address,
  type AddressResult,
  defaultGossipPort,
  resolveAddress,
  resolveAdvertised,
  resolveBound,
} from './addresses.ts';
import type { AgentConfig } from './agent-config.ts';
import {
  gossipKeyOf,
  readClusterKey,
  readEtcd,
  readHttpTls,
  readJoin,
  readSecretKeySource,
  readToken,
  unreachableNotice,
  worldReadableNotices,
} from './cluster-settings.ts';
import { isSetAsServer, readConnect } from './connect.ts';
import { type ConfigFile, readConfigFile, resolvePath, textMap } from './file.ts';
import type { FlagNameOf } from './flag-table.ts';
import type { ConfigHost } from './host.ts';
import { readInbound } from './inbound.ts';
import { defaultJobFolders, homeNotice } from './job-directory.ts';
import { readJobEnv } from './job-env.ts';
import { readLogin } from './login.ts';
import { openPortsNotice } from './node-ports.ts';
import { pluginDirectories, readPlugins } from './plugins.ts';
import {
  configPath,
  type GivenFlags,
  mergeSettings,
  overriddenKeys,
  type Settings,
  unknownVariables,
} from './settings.ts';
import { readStatsd, readTracing } from './telemetry.ts';
import { ConfigError, type Notice } from './values.ts';

/** Returns an error for each setting that would have no effect. */
export function findIgnoredSettings(settings: Settings, file: ConfigFile, isServer: boolean): readonly string[] {
  const problems: string[] = [];
  if (!isServer && (['join', 'retry-join', 'connect'] as const).every((flag) => settings.list(flag).join('') === '')) {
    problems.push(
      'An agent needs a server: set --connect URL, or the address of one with --retry-join ADDRESS, or start this node as a server with --server (or npm start)',
    );
  }
  return [...problems, ...fileRefusals(file)];
}

/**
 * Checks the keys that Dkron only supports in the configuration file. `bootstrap` and `reconcileinterval` are ignored,
 * because Carillon always does what they are for.
 */
function fileRefusals(file: ConfigFile): readonly string[] {
  const problems: string[] = [];
  const devMode = file.values.get('devmode');
  if (devMode !== undefined && devMode !== false) {
    problems.push(
      `key devmode in ${file.path} is not supported, because all nodes store their state on disk: remove the key, and set data-dir`,
    );
  }
  return problems;
}

export type Tags = { readonly ok: true; readonly tags: StringMap } | { readonly ok: false; readonly problem: string };

/**
 * Returns a warning if the configuration contains tags that the node sets itself, such as `region`. Null if it contains
 * none.
 */
function ignoredTags(tags: StringMap): Notice | null {
  const names = Object.keys(tags).filter(isReservedTag);
  if (names.length === 0) return null;
  const message = `ignoring the tags ${names.join(', ')}, which the node sets itself. Use --datacenter to set dc, and --region to set region`;
  return { level: 'warn', message };
}

/** Returns a warning for each tag whose value a later one has replaced. */
function replacedTags(given: readonly string[], tags: StringMap): readonly Notice[] {
  return given.flatMap((tag) => {
    const [key = ''] = tag.split('=');
    const used = `${key}=${tags[key]}`;
    return tag === used
      ? []
      : { level: 'warn', message: `ignoring the tag ${tag}, because a tag has only one value: using ${used}` };
  });
}

/**
 * Returns the configured tags. If tags are given with `--tag`, its environment variable or the key `tag` in the file,
 * the `tags` map in the file is ignored. As in Dkron, only `--tag` preserves upper case in keys.
 */
function readTags(settings: Settings, file: ConfigFile): Tags {
  const given = settings.list('tag');
  if (given.length > 0) return parseTags(given);
  const written = file.values.get('tags');
  if (written === undefined) return { ok: true, tags: {} };
  const tags = textMap(written);
  if (tags !== undefined) return { ok: true, tags: Object.fromEntries(tags) };
  return { ok: false, problem: `key tags in ${file.path}: expected a map of strings` };
}

/** If a tag is given several times, the last one is used. The error message is Dkron's. */
function parseTags(given: readonly string[]): Tags {
  const tags = new Map<string, string>();
  for (const tag of given) {
    const equals = tag.indexOf('=');
    if (equals < 1) return { ok: false, problem: `config: Error unmarshalling cli tags: invalid tag: '${tag}'` };
    tags.set(tag.slice(0, equals), tag.slice(equals + 1));
  }
  return { ok: true, tags: Object.fromEntries(tags) };
}

const logLevels: ReadonlyMap<string, LogLevel> = new Map([
  ['trace', 'debug'],
  ['debug', 'debug'],
  ['info', 'info'],
  ['warn', 'warn'],
  ['warning', 'warn'],
  ['error', 'error'],
  ['fatal', 'fatal'],
  ['panic', 'fatal'],
]);

/**
 * Validates the settings and creates the configuration. It collects all problems, so that a user can fix them at once.
 */
class ConfigReader {
  readonly notices: Notice[] = [];
  readonly #problems: string[] = [];
  readonly #host: ConfigHost;
  readonly #settings: Settings;
  readonly #file: ConfigFile;

  constructor(host: ConfigHost, settings: Settings, file: ConfigFile) {
    this.#host = host;
    this.#settings = settings;
    this.#file = file;
  }

  async read(): Promise<AgentConfig> {
    const settings = this.#settings;
    const refuse = (flag: string, problem: string): void => this.#refuse(flag, problem);
    const given = readToken(this.#host, settings, refuse);
    const isServer = given === null ? isSetAsServer(settings) : given.token.identity.kind === 'server';
    this.#host.roleKnown?.(isServer);
    this.#problems.push(...findIgnoredSettings(settings, this.#file, isServer));
    const connect = readConnect(this.#host, settings, refuse);
    const join = readJoin(this.#host, settings, refuse);
    const clusterKey = given === null ? readClusterKey(settings, refuse) : gossipKeyOf(given.token);
    const needsOthers = clusterKey !== '' || join.targets.length > 0 || settings.integer('bootstrap-expect') > 1;
    const bindAddress =
      connect === null ? await resolveBound(this.#host, this.#bindAddress(needsOthers)) : { host: '', port: 0 };
    const rpcPort = this.#integer('rpc-port', 0, 65_535);
    const advertisedRpcPort = this.#integer('advertise-rpc-port', 0, 65_535);
    const accountFiles = new AccountFiles(this.#host, this.#file);
    const accounts = accountFiles.read();
    this.#problems.push(...accountFiles.problems);
    const keepsLogInEtcd = this.#choice('log', ['own', 'etcd']) === 'etcd';
    const api = {
      httpAddress: this.#httpAddress(),
      httpTls: readHttpTls(this.#host, settings, refuse),
      login: readLogin(this.#host, settings, refuse),
    };
    const dataDirectory = resolvePath(this.#host, this.#required('data-dir'));
    const config: AgentConfig = {
      nodeName: nodeName(this.#nodeName(connect?.name ?? given?.token.identity.name ?? null)),
      server: isServer,
      bindAddress,
      advertiseAddress: this.#address(
        'advertise-addr',
        await resolveAdvertised(this.#host, settings.text('advertise-addr'), bindAddress),
      ),
      ...api,
      ...readInbound(this.#host, settings, api, refuse),
      httpNames: settings.list('http-name').map((name) => name.toLowerCase()),
      httpServer: this.#choice('http-server', ['auto', 'node']),
      insecureOpen: settings.boolean('insecure-open'),
      rpcPort,
      advertiseRpcPort: advertisedRpcPort > 0 ? advertisedRpcPort : rpcPort,
      connect,
      join,
      joinToken: given?.token ?? null,
      joinTokenFile: given?.file ?? '',
      clusterKey,
      secretKeys: isServer ? readSecretKeySource(this.#host, settings, refuse) : null,
      profile: this.#choice('profile', ['lan', 'wan', 'local'], (value) => `unknown profile: ${value}`),
      forgetFailedMs: settings.durationMs('serf-reconnect-timeout'),
      raftMultiplier: this.#raftMultiplier(),
      bootstrapExpect: this.#bootstrapExpect(join.targets.length > 0),
      untaggedJobs: this.#choice('untagged-jobs', untaggedRules),
      clockChange: this.#choice('clock-change', clockChangeRules),
      catchupWindow: this.#choice('catchup-window', catchupWindows),
      etcd: readEtcd(this.#host, settings, { isWanted: keepsLogInEtcd, isServer }, refuse),
      dataDirectory,
      datacenter: settings.text('datacenter'),
      region: settings.text('region'),
      tags: this.#tags(),
      logLevel: this.#logLevel(),
      logFormat: this.#choice('log-format', ['auto', 'text', 'json']),
      ui: settings.boolean('ui'),
      threads: this.#choice('threads', ['actors', 'grouped', 'compact']),
      executorMode: this.#executorMode(isServer),
      ...(settings.text('job-dir') === ''
        ? defaultJobFolders(this.#host, dataDirectory)
        : { jobDirectory: resolvePath(this.#host, settings.text('job-dir')), riskyJobDirectory: null }),
      jobEnv: readJobEnv(settings.list('job-env'), this.#problems),
      containerSocket: settings.text('container-socket'),
      kubernetes: {
        mode: this.#choice('kubernetes', ['off', 'on', 'only']),
        kubeconfig: settings.text('kubernetes-config') && resolvePath(this.#host, settings.text('kubernetes-config')),
        namespace: settings.text('kubernetes-namespace'),
      },
      keepsJobs: settings.boolean('keep-jobs'),
      managesCrontabs: settings.boolean('manage-crontabs'),
      isShortLived: this.#isShortLived(isServer),
      outputLimitBytes: this.#integer('output-limit', 1, outputLimits.outputLimitBytes),
      wholeOutputBytes: this.#integer('whole-output-mib', 0, 1_000_000) * 2 ** 20,
      wholeOutputMs: this.#integer('whole-output-days', 1, 3_650) * 86_400_000,
      maxExecutions: this.#integer('max-executions', 0, nodeLimits.attemptsPerWorker),
      httpConnectionsPerHost: this.#integer('http-connections-per-host', 1, nodeLimits.attemptsPerWorker),
      stopGraceMs: settings.durationMs('stop-grace'),
      drainTimeoutMs: settings.durationMs('drain-timeout'),
      executors: readPlugins(this.#file, 'executors', this.#problems),
      processors: readPlugins(this.#file, 'processors', this.#problems),
      pluginDirectories: pluginDirectories(this.#file),
      statsd: readStatsd(settings, refuse),
      tracing: readTracing(this.#host, settings, refuse),
      notifications: readNotifications(settings, accounts, (flag, problem) => this.#refuse(flag, problem)),
      accounts,
    };
    for (const notice of [
      openPortsNotice(config),
      unreachableNotice(config.advertiseAddress, join.targets),
      homeNotice(this.#host, config),
    ]) {
      if (notice !== null) this.notices.push(notice);
    }
    if (connect !== null && Object.keys(config.tags).length > 0) {
      const message = `ignoring the configured tags, because admins set those of an outbound agent: carillon nodes tag ${config.nodeName} KEY=VALUE`;
      this.notices.push({ level: 'warn', message });
    }
    this.notices.push(...worldReadableNotices(this.#host, config));
    if (this.#problems.length > 0) throw new ConfigError(this.#problems);
    return config;
  }

  #isShortLived(isServer: boolean): boolean {
    const isShortLived = this.#settings.boolean('short-lived');
    if (isShortLived && isServer)
      this.#refuse('short-lived', 'only agents can be short-lived, because the cluster needs the vote of each server');
    return isShortLived;
  }

  #executorMode(isServer: boolean): AgentConfig['executorMode'] {
    const mode = this.#choice('executor-mode', ['auto', 'spawn', 'none']);
    if (mode === 'none' && !isServer)
      this.#refuse('executor-mode', 'only servers can use none, because agents must run jobs');
    return mode;
  }

  /** Determines the node's name. `certified` is the name that its token or registration requires, or null if there is none. */
  #nodeName(certified: string | null): string {
    const written = this.#settings.text('node-name');
    if (certified !== null && written !== '' && written !== certified)
      this.#refuse('node-name', `the join token is for the node ${certified}, so this node must have the same name`);
    const name = written || certified || this.#keptName() || this.#host.hostName;
    if (!isNodeName(name)) {
      this.#refuse('node-name', `a node name must have 1 to ${limits.nodeNameBytes} bytes, without spaces and slashes`);
    }
    if (isDotSegment(name) && name !== this.#keptName())
      this.#refuse('node-name', `a node name can't be "." or "..", because it becomes part of paths in the API`);
    return name;
  }

  /**
   * Returns the name under which this data directory was last used. The node keeps this name, because attempts are
   * assigned to nodes by name. Empty if there is no previous name.
   */
  #keptName(): string {
    const path = join(resolvePath(this.#host, this.#settings.text('data-dir')), NODE_NAME_FILE);
    let name = '';
    try {
      name = this.#host.readFile(path)?.trim() ?? '';
    } catch {
      // If the data directory isn't accessible, this is reported when the node opens it.
    }
    if (!isNodeName(name)) return '';
    const { hostName } = this.#host;
    if (name !== hostName) {
      const message = `this node keeps its previous name ${name}, although the host name is now ${hostName}. To rename the node, use --node-name`;
      this.notices.push({ level: 'info', message });
    }
    return name;
  }

  #bindAddress(needsOthers: boolean): Address {
    const unset = this.#settings.source('bind-addr') === null;
    // If no other nodes are expected, the node has a loopback address.
    if (unset && !needsOthers) return { host: '127.0.0.1', port: defaultGossipPort };
    const result = resolveAddress(this.#host, this.#settings.text('bind-addr'), defaultGossipPort);
    // If the machine has no private address, the node listens on all interfaces, as in Dkron.
    if (!result.ok && unset) return { host: '', port: defaultGossipPort };
    return this.#address('bind-addr', result);
  }

  #httpAddress(): Address {
    return this.#address('http-addr', resolveAddress(this.#host, this.#settings.text('http-addr'), null));
  }

  #address(flag: FlagNameOf<'string'>, result: AddressResult): Address {
    if (result.ok) return result.address;
    this.#refuse(flag, result.problem);
    return { host: '', port: 0 };
  }

  #required(flag: FlagNameOf<'string'>): string {
    const value = this.#settings.text(flag);
    if (value === '') this.#refuse(flag, 'it must not be empty');
    return value;
  }

  #integer(flag: FlagNameOf<'int'>, least: number, most: number): number {
    const value = this.#settings.integer(flag);
    if (value < least || value > most) this.#refuse(flag, `${value} is not between ${least} and ${most}`);
    return value;
  }

  #choice<Choice extends string>(
    flag: FlagNameOf<'string'>,
    choices: readonly [Choice, ...Choice[]],
    problem = (value: string): string => `unknown value ${value}`,
  ): Choice {
    const value = this.#settings.text(flag);
    const choice = choices.find((known) => known === value);
    if (choice === undefined) this.#refuse(flag, `${problem(value)}; expected one of ${choices.join(', ')}`);
    return choice ?? choices[0];
  }

  /** The error message is Dkron's. */
  #raftMultiplier(): number {
    const value = this.#settings.integer('raft-multiplier');
    if (value < 1 || value > 10) {
      this.#problems.push(`raft-multiplier cannot be ${value}. Must be between 1 and 10`);
    }
    return value;
  }

  /**
   * If the flag isn't set, a server that doesn't join others forms a new cluster. Dkron would wait for other servers.
   */
  #bootstrapExpect(joins: boolean): number {
    const value = this.#settings.integer('bootstrap-expect');
    if (value < 0) this.#refuse('bootstrap-expect', `expected the number of servers, but found ${value}`);
    return value > 0 || joins ? value : 1;
  }

  #tags(): AgentConfig['tags'] {
    const result = readTags(this.#settings, this.#file);
    if (result.ok) {
      const ignored = ignoredTags(result.tags);
      if (ignored !== null) this.notices.push(ignored);
      this.notices.push(...replacedTags(this.#settings.list('tag'), result.tags));
      return Object.fromEntries(Object.entries(result.tags).filter(([name]) => !isReservedTag(name)));
    }
    this.#problems.push(result.problem);
    return {};
  }

  #logLevel(): LogLevel {
    const written = this.#settings.text('log-level');
    const level = logLevels.get(written.toLowerCase());
    if (level === undefined) {
      this.notices.push({ level: 'warn', message: `unknown log level ${JSON.stringify(written)}; using info` });
    }
    return level ?? 'info';
  }

  #refuse(flag: string, problem: string): void {
    this.#problems.push(`${this.#settings.source(flag) ?? `--${flag}`}: ${problem}`);
  }
}

export interface LoadedConfig {
  readonly config: AgentConfig;
  readonly notices: readonly Notice[];
}

/** Reads and validates all settings of a node. Throws `ConfigError` with all problems. */
export async function loadConfig(given: GivenFlags, host: ConfigHost): Promise<LoadedConfig> {
  const file = readConfigFile(host, configPath(given, host));
  const settings = mergeSettings(given, host, file);
  const reader = new ConfigReader(host, settings, file);
  const config = await reader.read();
  return {
    config,
    notices: [...file.notices, ...unknownVariables(host), ...overriddenKeys(given, host, file), ...reader.notices],
  };
}
