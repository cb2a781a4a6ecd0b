import type { StringMap } from '../../../common/string-map.ts';
import { parseGoDuration } from '../../../encoding/go-text.ts';
import { scriptOf } from './script-config.ts';
import { parseMemoryLimit, parseSuccessCodes, shellWordsOf, splitCommand } from './shell-config.ts';
import { withShellFallback } from './shell-fallbacks.ts';

const pullPolicies = ['missing', 'always', 'never'] as const;

/** Parsed `executor_config` of a `container` job, without `env`. */
export interface ContainerConfig {
  readonly image: string;
  readonly pull: (typeof pullPolicies)[number];
  /** Credentials for the image registry. Null if none are needed. */
  readonly login: { readonly user: string; readonly password: string } | null;
  /** The container's entrypoint. Null to use that of the image. */
  readonly entrypoint: readonly string[] | null;
  readonly command: readonly string[] | null;
  /** The text of a file, whose path must be added to `command`. Null if the command needs no file. */
  readonly script: string | null;
  /** The working directory. Empty to use that of the image. */
  readonly workingDirectory: string;
  readonly user: string;
  /** `SOURCE:TARGET` or `SOURCE:TARGET:OPTIONS`, as accepted by the container engine. */
  readonly mounts: readonly string[];
  /** The container's network. Empty to use the engine's default. */
  readonly network: string;
  /** Maximum memory, CPU and run time. Null if there is no limit. */
  readonly memoryBytes: number | null;
  readonly nanoCpus: number | null;
  readonly timeoutNs: bigint | null;
  readonly successCodes: ReadonlySet<number>;
}

type ReadConfig =
  | { readonly ok: true; readonly config: ContainerConfig }
  /** `error` starts with the name of the invalid key. */
  | { readonly ok: false; readonly error: string };

class BadValue extends Error {
  override readonly name = 'BadValue';
}

export function readContainerConfig(written: StringMap): ReadConfig {
  try {
    return { ok: true, config: read(written) };
  } catch (error) {
    if (error instanceof BadValue) return { ok: false, error: error.message };
    throw error;
  }
}

function read(written: StringMap): ContainerConfig {
  const { image = '', registry_user: user = '', registry_password: password = '' } = written;
  if (image.trim() === '') throw new BadValue('image is missing: set it to the name of an image, such as alpine:3');
  if (/\s/.test(image.trim())) throw new BadValue('image must not contain spaces');
  if ((user === '') !== (password === ''))
    throw new BadValue('registry_user and registry_password must be set together');
  return {
    image: image.trim(),
    pull: pullOf(written.pull ?? ''),
    login: user === '' ? null : { user, password },
    entrypoint: written.entrypoint === undefined ? null : wordsOf('entrypoint', written.entrypoint),
    ...commandOf(written),
    workingDirectory: written.cwd ?? '',
    user: written.user ?? '',
    mounts: mountsOf(written.mounts ?? ''),
    network: written.network ?? '',
    memoryBytes: memoryOf(written.mem_limit ?? ''),
    nanoCpus: cpusOf(written.cpus ?? ''),
    timeoutNs: timeoutOf(written.timeout ?? ''),
    successCodes: successCodesOf(written.success_codes ?? ''),
  };
}

function pullOf(text: string): ContainerConfig['pull'] {
  const policy = text === '' ? 'missing' : pullPolicies.find((known) => known === text);
  if (policy === undefined) throw new BadValue(`pull must be one of ${pullPolicies.join(', ')}`);
  return policy;
}

/** Handles `command` and `shell` like the `shell` executor. */
function commandOf(written: StringMap): Pick<ContainerConfig, 'command' | 'script'> {
  const { command = '' } = written;
  if (command.trim() === '') return { command: null, script: null };
  const script = scriptOf(written);
  if (script !== null) return { command: withShellFallback(script.words, command), script: script.text };
  const shell = shellWordsOf(written);
  if (shell === null) return { command: wordsOf('command', command), script: null };
  return { command: [...withShellFallback(shell, command), command], script: null };
}

function wordsOf(key: string, text: string): readonly string[] {
  const split = splitCommand(text);
  if (!split.ok) throw new BadValue(`${key} can't be split into words: a quote or bracket is not closed`);
  return split.words;
}

function mountsOf(text: string): readonly string[] {
  // Mounts are separated by commas, but the options of a mount can also contain commas, as in `ro,z`. So only a part
  // with a colon begins a new mount.
  const mounts = text
    .split(/,(?=[^,]*:)/)
    .map((mount) => mount.trim())
    .filter((mount) => mount !== '');
  const bad = mounts.find((mount) => !/^[^:]+:\/[^:]*(?::[^:]+)?$/.test(mount));
  if (bad !== undefined)
    throw new BadValue(`mounts must have the form FROM:TO, as in "/srv/data:/data:ro", but contains ${bad}`);
  return mounts;
}

function memoryOf(text: string): number | null {
  const limit = parseMemoryLimit(text);
  if (!limit.ok) throw new BadValue(`mem_limit: ${limit.error}`);
  return limit.bytes === null ? null : Number(limit.bytes);
}

function cpusOf(text: string): number | null {
  if (text === '') return null;
  const cpus = /^[0-9]{0,6}(?:\.[0-9]{1,9})?$/.test(text) ? Number(text) : 0;
  if (!(cpus > 0)) throw new BadValue('cpus must be a number of CPUs greater than 0, such as 0.5');
  return Math.round(cpus * 1e9);
}

function timeoutOf(text: string): bigint | null {
  if (text === '') return null;
  const parsed = parseGoDuration(text);
  if (!parsed.ok || parsed.nanoseconds < 0n) throw new BadValue('timeout must be a duration, such as 90s or 1h30m');
  return parsed.nanoseconds === 0n ? null : parsed.nanoseconds;
}

function successCodesOf(text: string): ReadonlySet<number> {
  const parsed = parseSuccessCodes(text);
  if (!parsed.ok) throw new BadValue(`success_codes ${parsed.error}`);
  return parsed.codes;
}
