import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import type { Readable, Writable } from 'node:stream';
import { assert } from '../../common/assert.ts';
import type { LaunchEvents, LaunchPlan, ProcessEnd } from '../../platform/processes/launcher.ts';
import { oomProtection } from '../../platform/processes/oom-protection.ts';
import { LinuxProcessTable } from '../../platform/processes/process-table.ts';
import type { Timers } from '../../platform/timers.ts';
import type { JobOutput } from './job-output.ts';

export const limits = {
  /** Delay before a job in a pre-forked shell is monitored (process and output). Most jobs have ended by then. */
  outputFollowMs: 10,
} as const;

/** Returns the PID of a process's only child, or null if it has none. */
function runningChildOf(pid: number): number | null {
  const listed = readChildren(pid);
  if (listed !== null) return listed === '' ? null : Number.parseInt(listed, 10);
  return new LinuxProcessTable().rows().find(({ parentPid }) => parentPid === pid)?.pid ?? null;
}

/**
 * Returns the PIDs of a process's children as text. Null if the process has ended, or if the kernel was built without
 * `CONFIG_PROC_CHILDREN`.
 */
function readChildren(pid: number): string | null {
  try {
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1');
  } catch {
    return null;
  }
}

/**
 * Environment variable of each pre-forked shell. It identifies the node, so that the node can find its old shells after
 * a restart. It isn't passed to jobs.
 */
export const SHELL_OWNER_VARIABLE = 'CARILLON_SHELL_OWNER';

/**
 * The script of a pre-forked bash (one that is started before there is a job for it). It runs one job after another,
 * each in its own process group (`set -m`).
 *
 * Protocol: the script reads frames from standard input. A frame consists of its length in eight digits and the
 * commands that start the job. When the job has ended, the script writes `ended PID STATUS KIND` to standard output,
 * where KIND is `exited`, `signalled` or `dumped` (with a core dump). Before that, it writes the output of `times`: the
 * processor time of the shell, and that of all its jobs so far. If the shell can't start the job, it writes `failed`
 * and exits.
 *
 * Exit status: `wait` returns the same status for `exit 137` and SIGKILL. To distinguish them, the script also reads
 * the message that bash prints to its standard error (`Exit 137` or `Killed`), which is a named pipe. On some systems,
 * this pipe can only hold 4 KiB, so it is closed and reopened regularly to empty it. If the node has died, the pipe no
 * longer exists, and the shell opens an empty file instead. The message from bash contains the command, but with the
 * names of variables instead of their values, so it is short. `LC_ALL=C` ensures that messages are in English, and that
 * frames are measured in bytes.
 *
 * Suspended jobs: `wait` also returns when a signal such as SIGSTOP suspends a job (status 147 to 150). It must then be
 * called again. `wait -f` would avoid this, but in bash 5.2 it can end up in an endless loop.
 *
 * Open files: the script first closes all files that it has inherited. Child processes inherit the files of LMDB, and
 * another thread may open such a file while the shell is being created.
 *
 * Performance: most of the time for starting a job is spent on page faults in the forked child process. So the child
 * does as little as possible. The script itself exports the variables that all jobs have, and each frame sets their
 * values before the fork. Only additional variables are exported in the child process (`begin`). Standard error is
 * redirected last, so that messages from bash don't appear in the output.
 */
export const pooledShellScript = `
for pool_file in /proc/$$/fd/*; do
  pool_file=\${pool_file##*/}
  if ((pool_file > 2)); then exec {pool_file}>&-; fi
done
set -m
export -n LC_ALL PWD
unset SHLVL OLDPWD ${SHELL_OWNER_VARIABLE}
pool_messages=$1
pool_unread=0
exec 2<>"$pool_messages"
export "\${@:2}"
begin() {
  if [[ -n $pool_directory ]]; then cd -- "$pool_directory" || exit 126; fi
  if ((\${#pool_unset[@]} > 0)); then unset -v "\${pool_unset[@]}"; fi
  if ((\${#pool_exported[@]} > 0)); then export "\${pool_exported[@]}"; fi
  exec "\${pool_job[@]}" 2>&1
}
trap 'if [[ -n $pool_starting ]]; then echo failed; fi' EXIT
while IFS= read -r -N 8 pool_size && IFS= read -r -N "$pool_size" pool_frame; do
  pool_starting=1
  eval "$pool_frame" || exit
  pool_starting=
  wait "$!"
  pool_status=$? pool_kind=exited
  while ((pool_status > 146 && pool_status < 151)) && kill -0 "$!" 2>/dev/null; do
    IFS= read -r -t 0.05 pool_message <&2
    wait "$!"
    pool_status=$?
  done
  if ((pool_status > 128)); then
    pool_message=
    while read -t 0 <&2 && IFS= read -r pool_message <&2; do :; done
    if [[ $pool_message != *' Exit '* ]]; then pool_kind=signalled; fi
    if [[ $pool_kind == signalled && $pool_message == *'(core dumped)'* ]]; then pool_kind=dumped; fi
    pool_unread=0
  elif ((++pool_unread >= 32)); then
    exec 2>&-
    exec 2<>"$pool_messages"
    pool_unread=0
  fi
  times
  printf 'ended %s %s %s\\n' "$!" "$pool_status" "$pool_kind"
done
`;

/** The differences between a job's environment variables and those of the shell. */
export interface EnvironmentChanges {
  /** Variables that every job has, but with a different value for each job, as `NAME=value`. */
  readonly usual: readonly string[];
  /** Names of variables that the job must not have, although the shell would pass them on. */
  readonly missing: readonly string[];
  /** Additional variables, as `NAME=value`. */
  readonly further: readonly string[];
}

const plainStart = `{ exec "\${pool_job[@]}" </dev/null 2>&1 & } >"$pool_out"`;
/** Like `plainStart`, but for a job that has a working directory, or more or fewer variables than usual. */
const fullStart = '{ begin </dev/null & } >"$pool_out"';

/** Returns the frame that starts a job. The job writes its output to the pipe at `outputPath`. */
export function launchFrame(plan: LaunchPlan, outputPath: string, environment: EnvironmentChanges): string {
  const { usual, missing, further } = environment;
  const isPlain = plan.workingDirectory === null && missing.length === 0 && further.length === 0;
  const name = plan.argumentZero === plan.program ? [] : ['-a', plan.argumentZero];
  const assignments = [
    ...usual.map(assignment),
    assignment(`pool_out=${outputPath}`),
    list('pool_job', [...name, plan.program, ...plan.args]),
  ];
  if (!isPlain) {
    assignments.push(assignment(`pool_directory=${plan.workingDirectory ?? ''}`));
    assignments.push(list('pool_unset', missing), list('pool_exported', further));
  }
  const command = `${assignments.join(' ')}\n${isPlain ? plainStart : fullStart}\n`;
  return String(Buffer.byteLength(command)).padStart(8, '0') + command;
}

function assignment(variable: string): string {
  const equals = variable.indexOf('=');
  return `${variable.slice(0, equals)}=${quote(variable.slice(equals + 1))}`;
}

const list = (name: string, words: readonly string[]): string => `${name}=(${words.map(quote).join(' ')})`;

/** Quotes a text so that the shell treats it as a single word. */
const quote = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

/** Variables that bash uses itself. A job that sets one of them can't run in a pre-forked shell. */
const bashOwnNames =
  /^(?:BASH.*|COMP_.*|DIRSTACK|E?UID|EPOCH.*|FUNCNAME|GLOBIGNORE|GROUPS|HIST.*|IFS|LINENO|MAIL.*|OLDPWD|OPT.*|PIPESTATUS|POSIXLY_CORRECT|PPID|PS[0-9]|PWD|RANDOM|READLINE_.*|REPLY|SECONDS|SHELLOPTS|SHLVL|SRANDOM|TMOUT|_|pool_.*)$/;

/** Whether bash passes a variable with this name to jobs without changing it. */
export const isPlainVariable = (name: string): boolean =>
  /^[A-Za-z_][A-Za-z0-9_]*$/.test(name) && !bashOwnNames.test(name);

/** A job in a pre-forked shell. */
interface PooledRun {
  readonly frame: string;
  readonly output: JobOutput;
  readonly events: LaunchEvents;
}

interface PooledShellOptions {
  /** Path of the bash executable. */
  readonly shell: string;
  /** Path of a named pipe to which bash writes its messages. It must not be used for anything else. */
  readonly messagesPath: string;
  readonly environment: ReadonlyMap<string, string>;
  /** Identifies the node that the shell belongs to. */
  readonly owner: string;
  /** Names of the environment variables that have a different value for each job. */
  readonly jobVariables: readonly string[];
  readonly niceness: number;
  /** Maximum number of files that a job may open. Null for the same limit as this process. */
  readonly openFiles: number | null;
  readonly timers: Timers;
}

interface PooledShellEvents {
  /** The job has ended, so the shell can run another one. */
  free(shell: PooledShell): void;
  /** The shell can't run any more jobs. */
  died(shell: PooledShell): void;
}

/** A pre-forked shell that runs one job after another, using `pooledShellScript`. */
export class PooledShell {
  readonly messagesPath: string;
  readonly #input: Writable;
  readonly #events: PooledShellEvents;
  readonly #timers: Timers;
  readonly #pid: number | undefined;
  #run: PooledRun | null = null;
  #hasStarted = false;
  /** Whether the shell failed to start the job. */
  #hasFailed = false;
  #stopLooking: () => void = () => undefined;
  /** The beginning of a line whose end has not arrived yet. */
  #partial = '';
  #alive = true;
  #runs = 0;
  /**
   * Processor time of all jobs that this shell has run. `#earlierCpuMs` is this value before the current job started.
   */
  #cpuMs = 0;
  #earlierCpuMs = 0;

  /** Starts a shell. Returns null if this isn't possible because of too many open files or lack of memory. */
  static fork(options: PooledShellOptions, events: PooledShellEvents): PooledShell | null {
    const child = forkShell(options);
    if (child === null) return null;
    const { stdin, stdout } = child;
    if (stdin && stdout) return new PooledShell(child, stdin, stdout, options, events);
    // If the process can't be created, `child` has no pipes, and Node.js emits an `error` event later.
    child.on('error', () => undefined);
    return null;
  }

  private constructor(
    child: ChildProcess,
    stdin: Writable,
    stdout: Readable,
    options: PooledShellOptions,
    events: PooledShellEvents,
  ) {
    this.messagesPath = options.messagesPath;
    this.#events = events;
    this.#timers = options.timers;
    child.once('error', () => this.#die());
    // `close` is used instead of `exit`, because some output may arrive only after `exit`.
    child.once('close', () => this.#die());
    this.#pid = child.pid;
    this.#input = stdin;
    stdin.on('error', () => undefined);
    stdout.on('error', () => undefined);
    this.#listen(stdout);
  }

  /** Number of jobs that this shell has run. */
  get runs(): number {
    return this.#runs;
  }

  get isBusy(): boolean {
    return this.#run !== null;
  }

  run(run: PooledRun): void {
    assert(this.#run === null && this.#alive, 'a shell must only run one job at a time');
    this.#run = run;
    this.#hasStarted = false;
    this.#runs += 1;
    this.#input.write(run.frame);
    this.#followLater(run);
  }

  /** Closes the shell's input. The shell exits after its current job. */
  close(): void {
    this.#alive = this.#run !== null;
    this.#input.end();
  }

  /**
   * After a delay, looks up the job's process and begins to read its output. Most jobs end earlier and need neither.
   */
  #followLater(run: PooledRun): void {
    this.#stopLooking = this.#timers.after(limits.outputFollowMs, () => this.#follow(run));
  }

  #follow(run: PooledRun): void {
    const pid = this.#pid === undefined ? null : runningChildOf(this.#pid);
    if (pid === null) {
      this.#followLater(run);
      return;
    }
    this.#hasStarted = true;
    run.events.started(pid);
    run.output.follow();
  }

  #listen(output: Readable): void {
    output.setEncoding('latin1');
    output.on('data', (text: string) => {
      const lines = (this.#partial + text).split('\n');
      this.#partial = lines.pop() ?? '';
      for (const line of lines) this.#answer(line);
    });
  }

  #answer(line: string): void {
    const cpuMs = cpuTimeOf(line);
    if (cpuMs !== null) {
      // `times` prints two lines: first the processor time of the shell, and then that of its jobs. Only the second
      // value is needed, so it may overwrite the first.
      this.#cpuMs = cpuMs;
      return;
    }
    const [verb, pid, status, kind] = line.split(' ');
    const run = this.#run;
    assert(run !== null, 'a shell sent a message without running a job');
    if (verb === 'failed') {
      this.#hasFailed = true;
      return;
    }
    assert(verb === 'ended', 'a shell must report how a job has ended, or that it could not be started');
    if (!this.#hasStarted) run.events.started(Number(pid));
    const usedMs = this.#cpuMs - this.#earlierCpuMs;
    this.#earlierCpuMs = this.#cpuMs;
    this.#finish(run, endOf(Number(status), kind), usedMs);
    this.#events.free(this);
  }

  #die(): void {
    if (!this.#alive) return;
    this.#alive = false;
    if (this.#run !== null) this.#finish(this.#run, null, null);
    this.#events.died(this);
  }

  #finish(run: PooledRun, end: ProcessEnd | null, cpuMs: number | null): void {
    this.#run = null;
    this.#stopLooking();
    if (this.#hasFailed || this.#pid === undefined) {
      run.output.discard();
      run.events.failed('EAGAIN');
      return;
    }
    run.output.drain();
    run.events.ended(end, cpuMs);
  }
}

/**
 * Creates the process of a shell. Returns null if this fails. Node.js throws some errors, and reports the remaining
 * ones with an event.
 */
function forkShell(options: PooledShellOptions): ChildProcess | null {
  const { messagesPath, jobVariables, openFiles } = options;
  const script = openFiles === null ? pooledShellScript : `ulimit -Sn ${openFiles}\n${pooledShellScript}`;
  const args = ['--norc', '--noprofile', '-c', script, 'carillon-shell', messagesPath, ...jobVariables];
  const env = { ...Object.fromEntries(options.environment), LC_ALL: 'C', [SHELL_OWNER_VARIABLE]: options.owner };
  let child: ChildProcess;
  try {
    // `detached` gives the shell its own session, so that signals from the node's terminal don't reach the jobs.
    child = oomProtection.without(() =>
      spawn(options.shell, args, { stdio: ['pipe', 'pipe', 'ignore'], env, detached: true }),
    );
  } catch (error) {
    if (error instanceof Error && 'errno' in error) return null;
    throw error;
  }
  if (child.pid !== undefined && options.niceness !== 0) setPriority(child.pid, options.niceness);
  return child;
}

/** Parses a line of `times`, such as `0m1.204s 0m0.031s`. Returns the sum in ms, or null for any other line. */
function cpuTimeOf(line: string): number | null {
  const fields = /^(\d+)m(\d+)\.(\d{3})s (\d+)m(\d+)\.(\d{3})s$/.exec(line)?.slice(1).map(Number);
  if (fields === undefined) return null;
  const [minutes = 0, seconds = 0, ms = 0, systemMinutes = 0, systemSeconds = 0, systemMs = 0] = fields;
  return (minutes + systemMinutes) * 60_000 + (seconds + systemSeconds) * 1_000 + ms + systemMs;
}

/** Parses the exit status in the shell's response. `kind` is its third word. */
function endOf(status: number, kind: string | undefined): ProcessEnd {
  if (kind === 'exited') return { type: 'exited', code: status };
  return { type: 'signalled', signal: status - 128, coreDumped: kind === 'dumped' };
}
