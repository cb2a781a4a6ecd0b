import { statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { StringMap } from '../../common/string-map.ts';
import { decodeBase64 } from '../../encoding/bytes.ts';
import { type EnvFile, parseEnvFile } from '../../encoding/env-file.ts';
import { parseGoDuration, quoteAsGo } from '../../encoding/go-text.ts';
import { Accounts } from '../../platform/processes/accounts.ts';
import { jobSystem } from '../../platform/processes/job-system.ts';
import type { Account, LaunchPlan, ProcessEnd } from '../../platform/processes/launcher.ts';
import { interpreterOf, type Script, scriptOf } from '../../state/jobs/definition/script-config.ts';
import {
  isInHome,
  largestExitCodes,
  parseMemoryLimit,
  parseSuccessCodes,
  SHELL,
  shellWordsOf,
  splitCommand,
} from '../../state/jobs/definition/shell-config.ts';
import { isStrictBash, withShellFallback } from '../../state/jobs/definition/shell-fallbacks.ts';
import type { AttemptRequest } from '../../state/jobs/executors.ts';
import { unsetVariableText } from './env-file-details.ts';
import { jobEnvironment, variablesOf } from './environment.ts';
import { findAttemptError, findDirectoryError, findInPath } from './programs.ts';

/** Go's messages for system errors, which Dkron shows. */
const errorTexts: ReadonlyMap<string, string> = new Map([
  ['E2BIG', 'argument list too long'],
  ['EACCES', 'permission denied'],
  ['EAGAIN', 'resource temporarily unavailable'],
  ['EINVAL', 'invalid argument'],
  ['EIO', 'input/output error'],
  ['EISDIR', 'is a directory'],
  ['ELOOP', 'too many levels of symbolic links'],
  ['EMFILE', 'too many open files'],
  ['ENAMETOOLONG', 'file name too long'],
  ['ENFILE', 'too many open files in system'],
  ['ENOENT', 'no such file or directory'],
  ['ENOEXEC', 'exec format error'],
  ['ENOMEM', 'cannot allocate memory'],
  ['ENOSPC', 'no space left on device'],
  ['ENOTDIR', 'not a directory'],
  ['EPERM', 'operation not permitted'],
  ['ETXTBSY', 'text file busy'],
]);

const errorText = (code: string): string => errorTexts.get(code) ?? code;

/** Go's names of signals. The index is the signal's number on Linux. */
const signalTexts: readonly string[] = [
  '',
  'hangup',
  'interrupt',
  'quit',
  'illegal instruction',
  'trace/breakpoint trap',
  'aborted',
  'bus error',
  'floating point exception',
  'killed',
  'user defined signal 1',
  'segmentation fault',
  'user defined signal 2',
  'broken pipe',
  'alarm clock',
  'terminated',
  'stack fault',
  'child exited',
  'continued',
  'stopped (signal)',
  'stopped',
  'stopped (tty input)',
  'stopped (tty output)',
  'urgent I/O condition',
  'CPU time limit exceeded',
  'file size limit exceeded',
  'virtual timer expired',
  'profiling timer expired',
  'window changed',
  'I/O possible',
  'power failure',
  'bad system call',
];

/** Returns Go's error message for the exit status of a process. Empty if it succeeded. */
export function endText(end: ProcessEnd, successCodes: ReadonlySet<number>): string {
  if (end.type === 'exited') return successCodes.has(end.code) ? '' : `exit status ${end.code}`;
  return `signal: ${signalText(end)}`;
}

export const signalText = ({ signal, coreDumped }: Extract<ProcessEnd, { type: 'signalled' }>): string =>
  `${signalTexts[signal] ?? `signal ${signal}`}${coreDumped ? ' (core dumped)' : ''}`;

/**
 * Whether the agent can't check the directory or the program, because it has no access to them. That can even happen to
 * root, for example with home directories on a network file system.
 */
function isHiddenFromAgent(program: string, workingDirectory: string | null): boolean {
  const whyNotEntered = workingDirectory === null ? null : findDirectoryError(workingDirectory);
  if (whyNotEntered !== null) return whyNotEntered === 'EACCES';
  const isRefused = findAttemptError(program, workingDirectory) === 'EACCES';
  return isRefused && !isForNobody(resolve(workingDirectory ?? '.', program));
}

/** True if the file isn't executable for any user. */
function isForNobody(program: string): boolean {
  try {
    const found = statSync(program);
    return !found.isFile() || (found.mode & 0o111) === 0;
  } catch {
    return false;
  }
}

/**
 * Starts the program through a shell. The shell runs as the job's user, and changes to the working directory. The agent
 * has no access to this directory, so it can't check in advance whether the directory is on an unavailable network
 * mount. In this case, `spawn` itself would block this thread when it changes to the directory.
 */
const startedByUser = (plan: LaunchPlan): LaunchPlan => ({
  ...plan,
  program: '/bin/sh',
  argumentZero: '/bin/sh',
  args: ['-c', script, 'carillon', plan.workingDirectory ?? '', plan.program, ...plan.args],
  workingDirectory: null,
});

const script = 'if [ -n "$1" ]; then cd -- "$1" || exit 126; fi; shift; exec "$@"';

/** Like cron, uses the root directory if there is no home. */
const homeScript = '{ [ -r . ] && [ -x . ]; } || cd -- "$1" 2>/dev/null || cd /; shift; exec "$@"';

/**
 * For a job without `cwd`: if its user can't read the node's directory for jobs, it starts in the user's home. Even
 * `find /tmp` would fail otherwise. A shell of this user decides that, because groups and ACLs count too.
 */
export function withReadableDirectory(plan: LaunchPlan): LaunchPlan {
  const { account, workingDirectory, program } = plan;
  if (account === null || !program.startsWith('/') || isSurelyReadable(workingDirectory ?? '.', account)) return plan;
  const args = ['-c', homeScript, 'carillon', account.home, program, ...plan.args];
  return { ...plan, program: '/bin/sh', argumentZero: '/bin/sh', args };
}

function isSurelyReadable(directory: string, { userId }: Account): boolean {
  try {
    const { uid, mode } = statSync(directory);
    const needed = uid === userId ? 0o500 : 0o055;
    return (mode & needed) === needed;
  } catch {
    return false;
  }
}

/** A shell job that is ready to be started. */
export interface ShellJob {
  readonly plan: LaunchPlan;
  /** If this isn't null, the path of a file with this text must be added to the arguments of the plan. */
  readonly script: string | null;
  /** The job's `interpreter`. Null if it has none. */
  readonly interpreter: string | null;
  /** Time limit in ns. Null if there is none. If it is negative, the job times out immediately, as in Dkron. */
  readonly timeoutNs: bigint | null;
  /** Memory limit in bytes. Null if there is none. */
  readonly memoryLimitBytes: bigint | null;
  readonly successCodes: ReadonlySet<number>;
  /** Empty if the job has no `env_file`. */
  readonly envFile: EnvFile;
  /** The text of the command, if a shell reads it. Otherwise empty. */
  readonly shellText: string;
}

/** Thrown if a job's config is invalid. The attempt fails with this message. */
class BadJob extends Error {
  override readonly name = 'BadJob';
  readonly shellCode: number | undefined;

  constructor(message: string, shellCode?: number) {
    super(message);
    this.shellCode = shellCode;
  }
}

type PreparedJob =
  | { readonly ok: true; readonly job: ShellJob }
  | { readonly ok: false; readonly error: string; readonly shellCode: number | undefined };

/**
 * Parses the config of a shell job. The settings are checked in the same order as in Dkron. So if there are several
 * errors, the same one is reported.
 */
export function prepareJob(
  request: AttemptRequest,
  inherited: ReadonlyMap<string, string>,
  nodeKey: string,
  envFileText = '',
): PreparedJob {
  try {
    return { ok: true, job: readJob(request, inherited, nodeKey, envFileText) };
  } catch (error) {
    if (error instanceof BadJob) return { ok: false, error: error.message, shellCode: error.shellCode };
    throw error;
  }
}

const shellTextOf = (config: StringMap): string => (shellWordsOf(config) === null ? '' : (config.command ?? ''));

function readJob(
  request: AttemptRequest,
  inherited: ReadonlyMap<string, string>,
  nodeKey: string,
  envFileText: string,
): ShellJob {
  const { config } = request;
  const interpreter = interpreterOf(config);
  const asFile = scriptOf(config);
  const native = jobSystem.readCommand(config, interpreter === null ? null : asFile, inherited);
  if (native?.ok === false) throw new BadJob(native.error);
  const searchPath = inherited.get('PATH') ?? '';
  const words = native === null ? wordsOf(config, asFile, searchPath) : [native.argumentZero, ...native.args];
  const script = (native === null ? asFile?.text : native.script) ?? null;
  const user = accountOf(config.su ?? '');
  const account = isAgentsOwn(user) ? null : user;
  const input = payloadOf(config.payload ?? '');
  const timeoutNs = timeoutOf(config.timeout ?? '');
  const memoryLimitBytes = memoryLimitOf(config.mem_limit ?? '');
  const successCodes = successCodesOf(config.success_codes ?? '');
  const ofUser = user === null ? [] : variablesOf(user.name, user.home);
  const envFile = envFileOf(envFileText, new Map([...inherited, ...ofUser]), request);
  const environment = jobEnvironment(new Map([...inherited, ...envFile.variables, ...ofUser]), request, nodeKey);
  const [name = '', ...args] = words;
  const directory = config.cwd ?? '';
  const workingDirectory = directory === '' ? null : resolve(directory);
  const program = native?.program ?? programOf(name, searchPath, environment.get('PATH') ?? '');
  if (program === null) throw notFound(name, interpreter);
  if ([...environment].some((entry) => entry.join('').includes('\0'))) {
    throw new BadJob('exec: environment variable contains NUL');
  }
  const plan = { program, argumentZero: name, args, environment, workingDirectory, account, input };
  const shellText = shellTextOf(config);
  const job = { plan, shellText, script, interpreter, timeoutNs, memoryLimitBytes, successCodes, envFile };
  const hasNul = args.some((word) => word.includes('\0'));
  if (account !== null && !hasNul && isHiddenFromAgent(program, workingDirectory)) {
    return { ...job, plan: startedByUser(plan) };
  }
  checkDirectory(directory);
  if (native !== null) return job;
  const why = hasNul ? 'EINVAL' : whyNotStarted(program, workingDirectory);
  if (why !== null) throw new BadJob(launchErrorText(job, why), shellCodeOf(why));
  return job;
}

/** Returns what a shell reports for a program that couldn't be started, if that isn't only temporary. */
export const shellCodeOf = (code: string): number | undefined => ({ ENOENT: 127, EACCES: 126, ENOEXEC: 126 })[code];

/** Returns Go's error message for a program that couldn't be started. `code` is a system error such as `ENOENT`. */
const startErrorText = (program: string, code: string): string => `fork/exec ${program}: ${errorText(code)}`;

/** Like `startErrorText`, but explains a missing interpreter, which Dkron doesn't know. */
export const launchErrorText = ({ plan, interpreter }: ShellJob, code: string): string =>
  interpreter !== null && code === 'ENOENT' ? missingInterpreterText(plan.program) : startErrorText(plan.program, code);

const missingInterpreterText = (program: string): string =>
  `the interpreter ${program} was not found on this node (install it, or change the #! line)`;

function notFound(name: string, interpreter: string | null): BadJob {
  const ofDkron = `exec: ${quoteAsGo(name)}: executable file not found in $PATH`;
  return new BadJob(interpreter === null ? ofDkron : missingInterpreterText(name), shellCodeOf('ENOENT'));
}

/**
 * Returns the config with a `cwd` that begins at the node's directory for jobs, if it has one, or after a leading `~` at
 * the home of the job's user. If that user is unknown, `prepareJob` reports it.
 */
export function withFullDirectory(
  config: StringMap,
  inherited: ReadonlyMap<string, string>,
  jobDirectory: string | null,
): StringMap {
  const { cwd = '', su = '' } = config;
  if (!isInHome(cwd)) return jobDirectory === null ? config : { ...config, cwd: resolve(jobDirectory, cwd) };
  const found = su === '' ? null : accounts.find(su.split(':')[0] ?? '', null);
  const home = found?.type === 'found' ? found.account.home : (inherited.get('HOME') ?? homedir());
  return { ...config, cwd: join(home, cwd.slice(1)) };
}

function wordsOf(config: StringMap, asFile: Script | null, searchPath: string): readonly string[] {
  const command = config.command ?? '';
  const shell = asFile?.words ?? shellWordsOf(config);
  if (shell !== null) {
    // The fallback would cost another start of a shell, which also drops variables with names such as `a.b`.
    const hasBash = isStrictBash(shell) && findInPath('bash', absoluteOnly(searchPath)) !== null;
    const words = hasBash ? shell : withShellFallback(shell, command);
    return asFile === null ? [...words, command] : words;
  }
  const split = splitCommand(command);
  if (!split.ok) throw new BadJob(split.error);
  if (split.words.length === 0) throw new BadJob('shell: Command missing');
  return split.words;
}

function envFileOf(text: string, inherited: ReadonlyMap<string, string>, request: AttemptRequest): EnvFile {
  const { config } = request;
  if (text === '') return { variables: new Map(), linesWithUnsetVariables: [] };
  // Compose is started in the folder of the file. Without this variable, `${PWD}/data` would be `/data`.
  const folder = dirname(envFilePathOf(config, inherited));
  const parsed = parseEnvFile(text, new Map([...inherited, ['PWD', folder]]));
  if (!parsed.ok) throw new BadJob(`env_file ${config.env_file}, line ${parsed.line}: ${parsed.error}`);
  const [line] = parsed.linesWithUnsetVariables;
  if (line !== undefined && !request.hasFormerDefaults)
    throw new BadJob(`env_file ${config.env_file}, line ${line}: ${unsetVariableText}`);
  return parsed;
}

/** Returns the account of a job, null if that is the agent's own, or why it can't be found. */
export function findOtherAccount({ su = '' }: StringMap): Account | null | string {
  try {
    const account = accountOf(su);
    return isAgentsOwn(account) ? null : account;
  } catch (error) {
    if (error instanceof BadJob) return error.message;
    throw error;
  }
}

/** Returns the absolute path of a job's `env_file`. `config` must have its full directory. */
export function envFilePathOf(config: StringMap, inherited: ReadonlyMap<string, string>): string {
  const { env_file: path = '', cwd = '.' } = config;
  return resolve(withFullDirectory({ ...config, cwd: path }, inherited, resolve(cwd)).cwd ?? '');
}

const accounts = new Accounts();

/** Whether the agent already runs as this user and group. Changing to them would fail, because it requires root. */
const isAgentsOwn = (account: Account | null): boolean =>
  account?.userId === process.geteuid?.() && account?.groupId === process.getegid?.();

/**
 * Looks up the account for a job's `su` setting: `user` or `user:group`. IDs are only accepted instead of names if they
 * are those of the agent's own user and group. In this case, null is returned, because this user may not have an
 * account.
 */
function accountOf(su: string): Account | null {
  if (su === '') return null;
  const [user = '', group = null] = su.split(':');
  const found = accounts.find(user, group);
  const isOwnGroup = group === null || group === String(process.getegid?.());
  if (found.type === 'unknownUser' && user === String(process.geteuid?.()) && isOwnGroup) return null;
  if (found.type === 'unknownUser') throw new BadJob(`user: unknown user ${user}`);
  if (found.type === 'unknownGroup') throw new BadJob(`group: unknown group ${group ?? ''}`);
  if (found.type === 'unanswered') throw new BadJob(`user: the directory service did not respond for ${su}`);
  return found.account;
}

function payloadOf(payload: string): Uint8Array | null {
  if (payload === '') return null;
  const decoded = decodeBase64(payload);
  if (!decoded.ok) throw new BadJob(decoded.error);
  return decoded.bytes;
}

function timeoutOf(timeout: string): bigint | null {
  if (timeout === '') return null;
  const parsed = parseGoDuration(timeout);
  if (!parsed.ok) throw new BadJob('shell: Error parsing job timeout');
  return parsed.nanoseconds === 0n ? null : parsed.nanoseconds;
}

function memoryLimitOf(limit: string): bigint | null {
  const parsed = parseMemoryLimit(limit);
  if (!parsed.ok) throw new BadJob(`shell: Error parsing job memory limit: ${parsed.error}`);
  return parsed.bytes;
}

function successCodesOf(text: string): ReadonlySet<number> {
  const parsed = parseSuccessCodes(text, largestExitCodes.windows);
  if (!parsed.ok) throw new BadJob(`shell: success_codes ${parsed.error}`);
  return parsed.codes;
}

/**
 * Finds a program. As in Dkron, a name without a slash is searched for in the job's `PATH`, and then in the agent's
 * `PATH`. So the program is found even if the job sets a `PATH` that doesn't contain its folder. Null if it isn't found.
 */
function programOf(name: string, agentPath: string, jobPath: string): string | null {
  if (name === '') throw new BadJob('exec: no command');
  if (name.includes('/')) return name;
  const inJobPath = jobPath === agentPath ? null : findInPath(name, absoluteOnly(jobPath));
  const found = inJobPath ?? findInPath(name, agentPath);
  if (found !== null && !found.startsWith('/')) {
    throw new BadJob(`exec: ${quoteAsGo(name)}: cannot run executable found relative to current directory`);
  }
  return found;
}

/** Removes relative folders from a job's `PATH`, because they would refer to the agent's working directory. */
const absoluteOnly = (searchPath: string): string => {
  return searchPath
    .split(':')
    .filter((directory) => directory.startsWith('/'))
    .join(':');
};

/** Throws if the working directory isn't usable. Go blames the program instead if the job has a `timeout` or `su`. */
function checkDirectory(directory: string): void {
  const why = directory === '' ? null : findDirectoryError(directory);
  if (why !== null) throw new BadJob(`chdir ${directory}: ${errorText(why)}`);
}

function whyNotStarted(program: string, workingDirectory: string | null): string | null {
  return program === SHELL ? null : findAttemptError(program, workingDirectory);
}
