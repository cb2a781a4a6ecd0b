import { accessSync, constants, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { goDurationMs } from '../encoding/go-text.ts';
import { pluginLimits } from '../executors/plugins/limits.ts';
import type { PluginSettings, PluginTable } from '../executors/plugins/types.ts';
import { inEtc } from '../platform/system.ts';
import { executorNames, processorNames } from '../state/jobs/executors.ts';
import { outputLimits } from '../state/outputs/limits.ts';
import type { AgentConfig } from './agent-config.ts';
import { type ConfigFile, textMap } from './file.ts';
import type { Notice } from './values.ts';

const limits = {
  /** Default time limit for a plugin call. After that, the plugin is considered hung. */
  pluginTimeoutMs: 3_600_000,
} as const;

type PluginKind = 'executors' | 'processors';

/**
 * Settings of plugin programs: the keys of the `shell` executor, except for those that affect its input and exit code.
 */
const programKeys = ['command', 'shell', 'env', 'cwd', 'timeout', 'mem_limit', 'su'];
/** A key that all types of plugins support. */
const SECRETS = 'secrets';
const keysOf = { command: programKeys, module: ['module', 'env', 'timeout'], dkron: ['dkron', 'timeout'] } as const;

class BadPlugin extends Error {
  override readonly name = 'BadPlugin';
}

/** Reads the plugins in the configuration file. Adds a message to `problems` for each invalid one. */
export function readPlugins(file: ConfigFile, kind: PluginKind, problems: string[]): PluginTable {
  const written = file.values.get(kind) ?? {};
  if (typeof written !== 'object' || written === null || Array.isArray(written)) {
    problems.push(`key ${kind} in ${file.path}: expected a map of names to settings, as in docs/reference/plugins.md`);
    return {};
  }
  const table = new Map<string, PluginSettings>();
  for (const [name, settings] of Object.entries(written)) {
    try {
      table.set(name, readPlugin(kind, name, settings, dirname(file.path ?? '')));
    } catch (error) {
      if (!(error instanceof BadPlugin)) throw error;
      problems.push(`${kind}.${name} in ${file.path}: ${error.message}`);
    }
  }
  return Object.fromEntries(table);
}

/** Returns the folders that are searched for Dkron's plugins. If several contain the same plugin, the first one is used. */
export const pluginDirectories = ({ path }: ConfigFile): readonly string[] => [
  ...new Set([
    ...(path === null ? [] : [resolve(dirname(path), 'plugins')]),
    ...inEtc('carillon/plugins', 'dkron/plugins'),
  ]),
];

function readPlugin(kind: PluginKind, name: string, written: unknown, folder: string): PluginSettings {
  // These two executors can't be replaced by plugins, as in Dkron.
  if (kind === 'executors' && (name === 'shell' || name === 'http')) {
    throw new BadPlugin(`${name} is built in and can't be replaced; use another name`);
  }
  const settings = textMap(written);
  if (settings === undefined) throw new BadPlugin('expected a map of strings');
  const types = (['command', 'module', 'dkron'] as const).filter((type) => (settings.get(type) ?? '') !== '');
  const [type] = types;
  if (type === undefined || types.length > 1) {
    throw new BadPlugin(
      'expected exactly one of `command` (a program), `module` (a JavaScript file) and `dkron` (a plugin for Dkron)',
    );
  }
  const keys: readonly string[] = [...keysOf[type], SECRETS];
  const unknown = [...settings.keys()].filter((key) => !keys.includes(key));
  if (unknown.length > 0)
    throw new BadPlugin(`unknown key ${unknown.join(', ')}; with ${type}, the keys ${keys.join(', ')} are supported`);
  const timeoutMs = timeoutOf(settings.get('timeout'), defaultTimeoutMs(kind, type));
  const path = resolve(folder, settings.get(type) ?? '');
  const secrets = secretsOf(settings.get(SECRETS));
  if (type === 'dkron') return { type, path, timeoutMs, ...secrets };
  if (type === 'module') {
    return { type, path, environment: environmentOf(settings.get('env') ?? ''), timeoutMs, ...secrets };
  }
  const config = Object.fromEntries([...settings].filter(([key]) => key !== SECRETS));
  return { type: 'program', config: { ...config, timeout: `${timeoutMs}ms` }, ...secrets };
}

const secretsOf = (written: string | undefined): Pick<PluginSettings, 'secrets'> =>
  written === undefined ? {} : { secrets: written.split(',').map((key) => key.trim()) };

/** Executors that were made for Dkron get the longest possible timeout, because Dkron doesn't limit their duration. */
function defaultTimeoutMs(kind: PluginKind, type: keyof typeof keysOf): number {
  if (kind === 'processors') return outputLimits.processorMs;
  return type === 'dkron' ? pluginLimits.maxPluginTimeoutMs : limits.pluginTimeoutMs;
}

function timeoutOf(written: string | undefined, defaultMs: number): number {
  const timeoutMs = written === undefined ? defaultMs : goDurationMs(written);
  // The timeout is limited, because timers in Node.js can't be longer than 24.8 days.
  if (timeoutMs !== null && timeoutMs > 0 && timeoutMs <= pluginLimits.maxPluginTimeoutMs) return timeoutMs;
  throw new BadPlugin(
    `timeout must be a duration such as 90s or 2h, up to ${pluginLimits.maxPluginTimeoutMs / 3_600_000}h, but is ${written}`,
  );
}

/** Parses environment variables like the `env` setting of shell jobs. */
function environmentOf(text: string): Readonly<Record<string, string>> {
  const entries = text.split(',').filter((entry) => entry.indexOf('=') > 0);
  return Object.fromEntries(
    entries.map((entry) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)]),
  );
}

interface FoundPlugins {
  readonly config: AgentConfig;
  readonly notices: readonly Notice[];
}

/**
 * The names of executors that were built into Carillon after the others. Users may already have plugins with these
 * names. Their plugins take precedence, so that existing jobs still work in the same way.
 */
const laterNames: readonly string[] = ['container', 'kubernetes'];

const kinds = [
  {
    kind: 'executor',
    key: 'executors',
    own: new Set<string>(executorNames.filter((name) => !laterNames.includes(name))),
  },
  { kind: 'processor', key: 'processors', own: new Set<string>(processorNames) },
] as const;

/** A new configuration file adds a folder for plugins, which seldom contains any. */
export const haveSamePlugins = (a: AgentConfig, b: AgentConfig): boolean =>
  a.pluginDirectories.flatMap(programsIn).join() === b.pluginDirectories.flatMap(programsIn).join();

/**
 * Adds plugins that are found in the plugin folders by their file names, `dkron-executor-NAME` and
 * `dkron-processor-NAME`. Configured plugins and built-in ones take precedence.
 */
export function withDkronPlugins(config: AgentConfig): FoundPlugins {
  const files = config.pluginDirectories.flatMap(programsIn);
  const notices: Notice[] = [];
  const tables = kinds.map(({ kind, key, own }) => {
    const named = config[key];
    const found: Record<string, PluginTable[string]> = {};
    for (const path of files) {
      const name = new RegExp(`dkron-${kind}-(.+?)(?:\\.exe)?$`).exec(path)?.[1];
      if (name === undefined || Object.hasOwn(named, name) || Object.hasOwn(found, name)) continue;
      const isOwn = own.has(name);
      if (!isOwn) found[name] = { type: 'dkron', path, timeoutMs: defaultTimeoutMs(key, 'dkron') };
      const message = isOwn
        ? `ignoring the plugin ${path}, because ${name} is built in (docs/reference/plugins.md explains how to replace it)`
        : `using ${path} as the ${kind} ${name}`;
      notices.push({ level: 'info', message });
    }
    return [key, { ...found, ...named }] as const;
  });
  return { config: { ...config, ...Object.fromEntries(tables) }, notices };
}

/** Returns the executable plugins in a folder. Empty if the folder doesn't exist. */
function programsIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder)
      .filter((name) => /^dkron-(?:executor|processor)-./.test(name))
      .sort()
      .map((name) => join(folder, name))
      .filter(isProgram);
  } catch {
    return [];
  }
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
