import { accessSync, closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { type FileWork, UnresponsivePathError } from '../../platform/file-work.ts';
import type { LaunchPlan } from '../../platform/processes/launcher.ts';
import { readEnvironment } from '../../state/jobs/definition/environment-config.ts';
import { scriptOf } from '../../state/jobs/definition/script-config.ts';
import { SHELL, shellWordsOf, splitCommand } from '../../state/jobs/definition/shell-config.ts';

const limits = {
  /** How long a successful check of a job's working directory is cached, and the maximum number of cached checks. */
  pathCheckCacheMs: 1_000,
  maxCachedPathChecks: 1_024,
} as const;

/**
 * How long the result of a check is cached, in ms. This helps if hundreds of jobs start the same program at the same
 * time.
 */
const KNOWN_MS = 1_000;
const KNOWN_MOST = 256;
const executableUntilMs = new Map<string, number>();
const foundInPath = new Map<string, { readonly path: string; readonly untilMs: number }>();

/** The kernel reads at most 256 bytes of a `#!` line. */
const HEADER_BYTES = 256;

/** Searches for a program in the directories of `searchPath`. Returns null if it isn't found. */
export function findInPath(name: string, searchPath: string): string | null {
  if (searchPath === '') return null;
  const nowMs = performance.now();
  const asked = `${name}\0${searchPath}`;
  const before = foundInPath.get(asked);
  if (before !== undefined && nowMs < before.untilMs) return before.path;
  for (const directory of searchPath.split(':')) {
    const path = directory === '' ? name : join(directory, name);
    if (!isExecutableFile(path)) continue;
    if (foundInPath.size >= KNOWN_MOST) foundInPath.clear();
    foundInPath.set(asked, { path, untilMs: nowMs + KNOWN_MS });
    return path;
  }
  return null;
}

/**
 * Returns a plan that first starts `setter`, such as `prlimit`. This changes a setting of the process, and then
 * executes the actual program.
 */
export function wrapLaunchPlan(setter: string, flags: readonly string[], plan: LaunchPlan): LaunchPlan {
  const args = [...flags, '--', nameOfProgram(plan), ...plan.args];
  return { ...plan, program: setter, argumentZero: basename(setter), args };
}

/**
 * A wrapper searches for the program by the name that it gets, and passes this name to the program as argv[0]. So it gets
 * the short name from the job's command, if that name leads to the same program.
 */
export function nameOfProgram({ program, argumentZero, environment }: LaunchPlan): string {
  const isFound = !argumentZero.includes('/') && findInPath(argumentZero, environment.get('PATH') ?? '') === program;
  return isFound ? argumentZero : program;
}

function isExecutableFile(path: string): boolean {
  try {
    // Most directories don't contain the program. `throwIfNoEntry` avoids an exception for each of them, because
    // exceptions are slow.
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false;
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns the error code with which the kernel would refuse to execute a program. Returns null if it would execute the
 * program. For a script without `#!`, the code is `ENOEXEC`, although some C libraries would execute such a script with
 * a shell.
 */
export function findAttemptError(program: string, workingDirectory: string | null): string | null {
  if (program.includes('\0')) return 'EINVAL';
  const path = isAbsolute(program) ? program : resolve(workingDirectory ?? '.', program);
  const nowMs = performance.now();
  const known = `${workingDirectory ?? ''}\0${path}`;
  if (nowMs < (executableUntilMs.get(known) ?? 0)) return null;
  const why = check(path, workingDirectory);
  if (why !== null) return why;
  if (executableUntilMs.size >= KNOWN_MOST) executableUntilMs.clear();
  executableUntilMs.set(known, nowMs + KNOWN_MS);
  return null;
}

function check(path: string, workingDirectory: string | null): string | null {
  try {
    if (!statSync(path).isFile()) return 'EACCES';
    accessSync(path, constants.X_OK);
    const header = readHeader(path);
    const interpreter = interpreterIn(header, workingDirectory);
    if (interpreter !== null) statSync(interpreter);
    else if (!header.includes('\0')) return 'ENOEXEC';
    return null;
  } catch (error) {
    return codeOf(error);
  }
}

/** Returns the absolute path of a script's interpreter. Null if the file isn't a script or can't be read. */
function interpreterOf(path: string, workingDirectory: string | null): string | null {
  try {
    return statSync(path).isFile() ? interpreterIn(readHeader(path), workingDirectory) : null;
  } catch {
    return null;
  }
}

function interpreterIn(header: string, workingDirectory: string | null): string | null {
  const interpreter = /^#![ \t]*([^ \t\n]+)/.exec(header)?.[1];
  return interpreter === undefined ? null : resolve(workingDirectory ?? '.', interpreter);
}

function readHeader(path: string): string {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch {
    // Some programs are executable, but not readable. They are treated as binary files.
    return '\0';
  }
  try {
    const header = Buffer.alloc(HEADER_BYTES);
    return header.toString('latin1', 0, readSync(file, header, 0, HEADER_BYTES, 0));
  } finally {
    closeSync(file);
  }
}

/** Returns why a path can't be used as a working directory, or null if it can. */
export function findDirectoryError(path: string): string | null {
  try {
    if (!statSync(path).isDirectory()) return 'ENOTDIR';
    accessSync(path, constants.X_OK);
    return null;
  } catch (error) {
    return codeOf(error);
  }
}

/**
 * Returns the code of a system error. If Node.js itself has thrown the error, returns `EINVAL`, because the cause is an
 * invalid argument, such as a path with a NUL character.
 */
const codeOf = (error: unknown): string => {
  const code = error instanceof Error && 'code' in error ? error.code : null;
  return typeof code === 'string' && !code.startsWith('ERR_') ? code : 'EINVAL';
};

/** A path that this thread will access when it starts a job. */
interface PathToCheck {
  readonly path: string;
  /** The folder of the path. If several paths are in the same folder, only one of them is checked. */
  readonly folder: string;
}

/** The settings of a job that determine where to search for its program. */
interface ProgramSearch {
  /** The working directory of the job. Empty for the agent's working directory. */
  readonly directory: string;
  /** The program as written in the command. Empty if a shell will search for it. */
  readonly program: string;
  /** Absolute folders in the job's own `PATH`. */
  readonly folders: readonly string[];
}

/**
 * Checks that the paths of a job are accessible before the job is started. If a network mount is unavailable, any
 * access to it blocks forever. On this thread, that would block all jobs of the node. So a separate thread accesses the
 * paths first.
 */
export class PathChecks {
  readonly #work: FileWork;
  readonly #searchPath: string;
  /** The folders in the agent's own `PATH`. They aren't checked, because the node can't work without them anyway. */
  readonly #ownFolders: ReadonlySet<string>;
  readonly #knownUntilMs = new Map<string, number>();
  readonly #underWay = new Map<string, Promise<string | null>>();
  /** Cached interpreters of scripts. If the program isn't a script, `path` is null. */
  readonly #interpreters = new Map<string, { readonly path: string | null; readonly untilMs: number }>();

  /** `searchPath`: the agent's `PATH`. */
  constructor(searchPath: string, work: FileWork) {
    this.#searchPath = searchPath;
    this.#ownFolders = new Set(searchPath.split(':'));
    this.#work = work;
  }

  /**
   * Checks the paths that a job needs. Returns null if a recent check has shown that all of them are accessible.
   * Otherwise, returns a promise. It resolves to null if the job can be started, or to the reason why it can't.
   */
  check(config: Readonly<Record<string, string>>): Promise<string | null> | null {
    const searched = programSearchOf(config);
    const answer = this.#checkAll(pathsToCheck(searched));
    if (answer === null) return this.#checkInterpreter(searched);
    return answer.then((reason) => reason ?? this.#checkInterpreter(searched));
  }

  #checkAll(looked: readonly PathToCheck[]): Promise<string | null> | null {
    const nowMs = performance.now();
    const unknown = looked.filter(
      ({ folder }) => !this.#ownFolders.has(folder) && nowMs >= (this.#knownUntilMs.get(folder) ?? 0),
    );
    if (unknown.length === 0) return null;
    return Promise.all(unknown.map((one) => this.#check(one))).then(
      (reasons) => reasons.find((reason) => reason !== null) ?? null,
    );
  }

  /**
   * If the program is a script, checks its interpreter, which may be in a different folder. This reads the script, so
   * it may only be called when the script's folder is known to be accessible. Otherwise, reading the script could block
   * this thread forever.
   */
  #checkInterpreter(searched: ProgramSearch): Promise<string | null> | null {
    const path = searched.program === '' ? null : this.#interpreterOf(searched);
    return path === null ? null : this.#checkAll([{ path, folder: dirname(path) }]);
  }

  #interpreterOf({ directory, program, folders }: ProgramSearch): string | null {
    const key = [directory, program, ...folders].join('\0');
    const nowMs = performance.now();
    const known = this.#interpreters.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known.path;
    const found = program.includes('/')
      ? resolve(directory, program)
      : (findInPath(program, folders.join(':')) ?? findInPath(program, this.#searchPath));
    const path = found === null ? null : interpreterOf(found, directory === '' ? null : directory);
    if (this.#interpreters.size >= limits.maxCachedPathChecks) this.#interpreters.clear();
    this.#interpreters.set(key, { path, untilMs: nowMs + limits.pathCheckCacheMs });
    return path;
  }

  /**
   * Checks whether a path is accessible. If several attempts need the same folder at the same time, they share one
   * check.
   */
  #check({ path, folder }: PathToCheck): Promise<string | null> {
    const asked = this.#underWay.get(folder);
    if (asked !== undefined) return asked;
    const answer = this.#work
      .run(folder, () => touch(path))
      .then(
        () => {
          if (this.#knownUntilMs.size >= limits.maxCachedPathChecks) this.#knownUntilMs.clear();
          this.#knownUntilMs.set(folder, performance.now() + limits.pathCheckCacheMs);
          return null;
        },
        (error: unknown) => {
          if (error instanceof UnresponsivePathError) return error.message;
          throw error;
        },
      );
    this.#underWay.set(folder, answer);
    void answer.finally(() => this.#underWay.delete(folder));
    return answer;
  }
}

function programSearchOf(config: Readonly<Record<string, string>>): ProgramSearch {
  const { command = '', cwd = '' } = config;
  const directory = cwd === '' ? '' : resolve(cwd);
  const [shell] = scriptOf(config)?.words ?? shellWordsOf(config) ?? [];
  const split = shell === undefined ? splitCommand(command) : null;
  const named = split?.ok === true ? (split.words[0] ?? '') : (shell ?? '');
  const program = named === SHELL ? '' : named;
  if (program === '' || program.includes('/')) return { directory, program, folders: [] };
  const folders = readEnvironment(config).get('PATH')?.split(':') ?? [];
  return { directory, program, folders: folders.filter((folder) => isAbsolute(folder)) };
}

/**
 * Returns the paths of the working directory and of the program. If the program is searched for, there is a path for
 * each folder where it could be.
 */
function pathsToCheck({ directory, program, folders }: ProgramSearch): readonly PathToCheck[] {
  const looked = folders.map((folder) => ({ path: resolve(folder, program), folder }));
  if (directory !== '') looked.push({ path: directory, folder: directory });
  if (!program.includes('/')) return looked;
  const path = resolve(directory, program);
  return [...looked, { path, folder: dirname(path) }];
}

/** Resolves when the path is accessible. The file is also opened, because its metadata alone may come from a cache. */
async function touch(path: string): Promise<void> {
  try {
    const found = await stat(path);
    if (!found.isFile() && !found.isDirectory()) return;
    const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    await file.close();
  } catch {
    // Errors can be ignored, because any response shows that the file system isn't blocked.
  }
}
