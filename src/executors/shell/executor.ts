import { mkdirSync } from 'node:fs';
import { FileWork } from '../../platform/file-work.ts';
import { jobSystem } from '../../platform/processes/job-system.ts';
import type { Launcher } from '../../platform/processes/launcher.ts';
import { CachedProcessTable, type ProcessTable, peakBytesOf } from '../../platform/processes/process-table.ts';
import { system } from '../../platform/system.ts';
import { systemTimers, type Timers } from '../../platform/timers.ts';
import type {
  AttemptEvents,
  AttemptHandle,
  AttemptRequest,
  Executor,
  ExecutorResult,
  ProcessIdentity,
} from '../../state/jobs/executors.ts';
import { nodeLimits } from '../../state/nodes/limits.ts';
import type { ReadValues } from '../../state/runs/chains/after.ts';
import { StoreFiles } from '../../store/store-files.ts';
import { passwordsInVariables } from '../job-passwords.ts';
import { scriptFileName } from '../script-file.ts';
import { type AttemptTools, findOrphan, MemoryWatch, ShellAttempt, TreeKiller } from './attempt.ts';
import { type EnvFileText, readEnvFile } from './env-file.ts';
import { withEnvFileWarning } from './env-file-details.ts';
import { BODY_VARIABLE, inheritedEnvironment, jobVariables, VALUES_VARIABLE } from './environment.ts';
import { envFilePathOf, findOtherAccount, prepareJob, withFullDirectory, withReadableDirectory } from './job.ts';
import { jobOpenFiles, OpenFileLimiter } from './job-open-files.ts';
import { NamedPipes, OutputPipes, ValueFiles } from './job-output.ts';
import { SHELL_OWNER_VARIABLE } from './pooled-shell.ts';
import { PathChecks } from './programs.ts';
import { type FileContent, RunFiles, removeSharedRunFiles } from './run-files.ts';
import { ShellPool } from './shell-pool.ts';
import { SpawnLauncher } from './spawn-launcher.ts';
import { UsageWatch } from './usage-watch.ts';
import { UserChange } from './user-change.ts';

export const limits = {
  /** Number of pre-forked shells for short jobs. Four are enough to saturate two cores. */
  shellPoolSize: 4,
} as const;

/**
 * Kills pre-forked shells that a previous process of this node has left behind. Usually, such shells exit because their
 * input is closed. But if a shell was starting a job when its node was killed, it waits forever for a reader of its
 * pipe. Must be called before the first shell is started. `owner` identifies this node.
 */
function killLeftoverShells(table: ProcessTable, owner: string): void {
  const mark = `${SHELL_OWNER_VARIABLE}=${owner}`;
  for (const { pid, sessionId } of table.rows()) {
    // The shell itself is the session leader. The other processes of the session belong to jobs, which are killed
    // separately.
    if (pid === sessionId && pid !== process.pid && table.hasEnvironmentEntry(pid, mark)) table.signal(pid, 'SIGKILL');
  }
}

/** Removes the pre-forked shells and temporary files of an executor with this `owner`, whose process is gone. */
export function removeLeftovers(owner: string): void {
  killLeftoverShells(jobSystem.openProcessTable(), owner);
  removeSharedRunFiles(owner);
}

function createJobDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o750 });
  } catch {
    // Jobs that need the directory then fail with its name. Other jobs can run.
  }
}

const failedResult = (error: string): ExecutorResult => ({
  success: false,
  error,
  output: new Uint8Array(0),
  droppedBytes: 0,
});

/** An attempt that waits until the paths of its job have been checked, and then begins. */
class AwaitedAttempt implements AttemptHandle {
  readonly #events: AttemptEvents;
  readonly #begin: () => AttemptHandle;
  readonly #inTurn: (turn: () => void) => void;
  /** The actual attempt. Null until it has begun. */
  #begun: AttemptHandle | null = null;
  #isOver = false;

  /**
   * `checked` resolves to null if the attempt can start, and otherwise to the reason why it can't. `inTurn` calls a
   * function in a later turn of the event loop. Without it, all attempts that have waited for the same folder would
   * start at once.
   */
  constructor(
    checked: Promise<string | null>,
    events: AttemptEvents,
    begin: () => AttemptHandle,
    inTurn: (turn: () => void) => void,
  ) {
    this.#events = events;
    this.#begin = begin;
    this.#inTurn = inTurn;
    // The attempt is already reported as started. Otherwise, it would count towards the limit of concurrent starts
    // and could block other attempts.
    setImmediate(() => {
      if (!this.#isOver && this.#begun === null) events.started?.(null);
    });
    void checked.then((reason) => this.#answered(reason));
  }

  stop(graceMs: number): void {
    if (this.#begun === null) this.#end('signal: terminated');
    else this.#begun.stop(graceMs);
  }

  written(): Pick<ExecutorResult, 'output' | 'droppedBytes'> {
    return this.#begun?.written?.() ?? failedResult('');
  }

  #answered(reason: string | null): void {
    if (reason !== null) this.#end(reason);
    else
      this.#inTurn(() => {
        if (!this.#isOver) this.#begun = this.#begin();
      });
  }

  #end(error: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    setImmediate(() => this.#events.ended(failedResult(error)));
  }
}

const DEFAULT_STOP_GRACE_MS = 10_000;

export interface ShellExecutorOptions {
  /** How jobs are started. With `pool`, short jobs run in pre-forked shells, if the system supports this. */
  readonly mode: 'pool' | 'spawn';
  /** Added to the nice value of jobs (0 to 19). Defaults to 0. */
  readonly niceness?: number;
  /**
   * Time between SIGTERM and SIGKILL for a job that exceeds its `timeout` or `mem_limit`. Defaults to the value of
   * `--stop-grace`.
   */
  readonly stopGraceMs?: number;
  /**
   * A directory for named pipes, scripts and files with values. No other process may use it. Defaults to a temporary
   * directory.
   */
  readonly scratchDirectory?: string;
  /** The directory in which jobs start. Defaults to the working directory of this process. */
  readonly jobDirectory?: string | null;
  /** The environment variables of the agent. Jobs inherit some of them. Defaults to the environment of this process. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Further variables of the agent that jobs inherit, as `NAME` or `PREFIX*`. */
  readonly jobEnv?: readonly string[];
  /**
   * An ID that distinguishes this node from other nodes on the same machine. It must stay the same after a restart. By
   * default, nodes aren't distinguished.
   */
  readonly nodeKey?: string;
  /** Marks the pre-forked shells and temporary files of this executor, if its node has several. Defaults to `nodeKey`. */
  readonly owner?: string;
  /** How many files a job may open. Null for the limit of this process. Defaults to the limit with which it was started. */
  readonly openFiles?: number | null;
  /** Whether daemons that jobs have started can still write to their output after `close`. */
  readonly sparesDaemons?: boolean;
  /** The process table. Defaults to that of the operating system. */
  readonly processTable?: ProcessTable;
  /**
   * Accesses files without blocking this thread. Used to check paths. All code on this thread should share the same
   * object. By default, a new one is created.
   */
  readonly files?: FileWork;
  /** Used for timeouts and polling. Tests replace it. */
  readonly timers?: Timers;
}

/**
 * Creates the executor that runs jobs as processes. It supports Dkron's settings and returns the same results and
 * messages (docs/reference/executors.md).
 */
export function createShellExecutor(options: ShellExecutorOptions): Executor {
  return new ShellExecutor(options);
}

class ShellExecutor implements Executor {
  readonly passwords: readonly string[];
  readonly #inherited: ReadonlyMap<string, string>;
  readonly #jobDirectory: string | null;
  readonly #pipes: NamedPipes | null;
  readonly #outputs: OutputPipes | null;
  readonly #values: ValueFiles;
  readonly #files: RunFiles;
  readonly #storeFiles = new StoreFiles();
  readonly #table: CachedProcessTable;
  readonly #killer: TreeKiller;
  readonly #tools: AttemptTools;
  readonly #running = new Set<ShellAttempt>();
  readonly #fileWork: FileWork;
  readonly #pathChecks: PathChecks;
  /** Attempts whose paths are being checked. */
  readonly #waiting = new Set<AwaitedAttempt>();
  readonly #turns: (() => void)[] = [];
  #closed: (() => void) | null = null;

  constructor(options: ShellExecutorOptions) {
    const { timers = systemTimers, processTable = jobSystem.openProcessTable(), nodeKey = '' } = options;
    const { owner = nodeKey, sparesDaemons = false } = options;
    if (owner !== '' && system.hasHelperShells) killLeftoverShells(processTable, owner);
    this.#inherited = inheritedEnvironment(options.environment ?? process.env, options.jobEnv);
    this.passwords = passwordsInVariables(this.#inherited);
    this.#jobDirectory = options.jobDirectory ?? null;
    if (this.#jobDirectory !== null) createJobDirectory(this.#jobDirectory);
    this.#fileWork = options.files ?? new FileWork(timers);
    this.#pathChecks = new PathChecks(this.#inherited.get('PATH') ?? '', this.#fileWork);
    this.#pipes = NamedPipes.open(options.scratchDirectory ?? null);
    this.#outputs = this.#pipes === null ? null : new OutputPipes(this.#pipes, sparesDaemons);
    this.#values = new ValueFiles(options.scratchDirectory ?? null);
    this.#files = new RunFiles(options.scratchDirectory ?? null, owner);
    this.#table = new CachedProcessTable(processTable);
    this.#killer = new TreeKiller(this.#table, timers);
    this.#tools = {
      launcher: jobSystem.openLauncher(processTable) ?? this.#openLauncher(options, timers),
      table: this.#table,
      timers,
      killer: this.#killer,
      memory: new MemoryWatch(this.#table, timers),
      usage: new UsageWatch({ table: this.#table, peakBytes: peakBytesOf, timers, nowMs: () => performance.now() }),
      stopGraceMs: options.stopGraceMs ?? DEFAULT_STOP_GRACE_MS,
      nodeKey,
    };
  }

  start(given: AttemptRequest, events: AttemptEvents): AttemptHandle {
    const config = withFullDirectory(given.config, this.#inherited, this.#jobDirectory);
    const request = config === given.config ? given : { ...given, config };
    let envFileText = '';
    let checked = this.#pathChecks.check(request.config);
    if (config.env_file)
      checked = Promise.resolve(checked).then(async (reason) => {
        const read = reason === null ? await this.#readEnvFile(config) : { ok: false as const, error: reason };
        if (read.ok) envFileText = read.text;
        return read.ok ? null : read.error;
      });
    const begin = (): AttemptHandle => this.#start(request, events, Boolean(given.config.cwd), envFileText);
    if (checked === null) return begin();
    const inTurn = (turn: () => void): void =>
      this.#inTurn(() => {
        this.#waiting.delete(attempt);
        turn();
      });
    const attempt: AwaitedAttempt = new AwaitedAttempt(checked, events, begin, inTurn);
    this.#waiting.add(attempt);
    void checked.then((reason) => reason !== null && this.#waiting.delete(attempt));
    return attempt;
  }

  async #readEnvFile(config: AttemptRequest['config']): Promise<EnvFileText> {
    const account = findOtherAccount(config);
    if (typeof account === 'string') return { ok: false, error: account };
    const tools = { ...this.#tools, files: this.#fileWork, searchPath: this.#inherited.get('PATH') ?? '' };
    return readEnvFile(envFilePathOf(config, this.#inherited), account, tools);
  }

  /**
   * Calls `turn` in a later turn of the event loop. Only a few attempts are started per turn, because each of them
   * creates a process.
   */
  #inTurn(turn: () => void): void {
    this.#turns.push(turn);
    if (this.#turns.length === 1) setImmediate(() => this.#takeTurns());
  }

  #takeTurns(): void {
    for (const turn of this.#turns.slice(0, nodeLimits.startBatchSize)) turn();
    this.#turns.splice(0, nodeLimits.startBatchSize);
    if (this.#turns.length > 0) setImmediate(() => this.#takeTurns());
  }

  #start(request: AttemptRequest, events: AttemptEvents, hasOwnDirectory: boolean, envFileText: string): AttemptHandle {
    const prepared = prepareJob(request, this.#inherited, this.#tools.nodeKey, envFileText);
    if (!prepared.ok) return refuse(prepared.error, events, prepared.shellCode);
    const { plan, script: text, interpreter, envFile } = prepared.job;
    if (envFile.variables.size > 0) events.foundPasswords?.(passwordsInVariables(envFile.variables));
    const bytes = request.webhookBody;
    const body = bytes && this.#files.write([{ name: 'body', bytes, mode: 0o600 }], plan.account);
    if (typeof body === 'string') return refuse(`the body of the webhook can't be stored in a file: ${body}`, events);
    const script =
      text === null
        ? null
        : this.#files.write(scriptFiles(scriptFileName(request.jobName, interpreter), text), plan.account);
    if (typeof script === 'string') {
      body?.remove();
      return refuse(`the script can't be stored in a file: ${script}`, events);
    }
    const args = script === null ? plan.args : [...plan.args, jobSystem.pathArgument(script.path)];
    const values = this.#values.for(request.executionId, plan.account);
    const environment = new Map(plan.environment);
    if (values !== null) environment.set(VALUES_VARIABLE, values.path);
    if (body !== undefined) environment.set(BODY_VARIABLE, body.path);
    const complete = { ...plan, args, environment };
    const attempt: ShellAttempt = new ShellAttempt(
      request,
      { ...prepared.job, plan: hasOwnDirectory ? complete : withReadableDirectory(complete) },
      {
        started: (process) => events.started?.(process),
        output: (chunk) => events.output(chunk),
        ended: (result) => {
          this.#running.delete(attempt);
          body?.remove();
          script?.remove();
          const detailed = withEnvFileWarning(result, envFile);
          events.ended(withValues(detailed, values?.take() ?? null));
          this.#closeIfIdle();
        },
      },
      this.#tools,
    );
    this.#running.add(attempt);
    return { stop: (graceMs) => attempt.stop(graceMs), written: () => attempt.written() };
  }

  killOrphan(attemptId: string, process: ProcessIdentity | null, done: () => void): void {
    const tree = findOrphan(this.#table, this.#tools.nodeKey, attemptId, process);
    if (tree === null) setImmediate(done);
    else this.#killer.kill(tree, done);
  }

  close(done: () => void): void {
    this.#closed = done;
    for (const attempt of this.#waiting) attempt.stop(0);
    for (const attempt of this.#running) attempt.kill();
    setImmediate(() => this.#closeIfIdle());
  }

  #closeIfIdle(): void {
    const done = this.#closed;
    if (done === null || this.#running.size > 0) return;
    this.#closed = null;
    this.#tools.launcher.close();
    this.#outputs?.close();
    this.#storeFiles.close();
    this.#values.close();
    this.#pipes?.close();
    done();
  }

  #openLauncher(options: ShellExecutorOptions, timers: Timers): Launcher {
    const { niceness = 0, nodeKey = '', owner = nodeKey } = options;
    const { openFiles = jobOpenFiles(options.environment ?? process.env) } = options;
    const searchPath = this.#inherited.get('PATH') ?? '';
    const plain = new SpawnLauncher({
      outputs: this.#outputs,
      storeFiles: this.#storeFiles,
      niceness,
      fewerFiles: openFiles === null ? null : new OpenFileLimiter(openFiles, searchPath),
      userChange: new UserChange(searchPath),
    });
    if (options.mode === 'spawn' || !system.hasHelperShells) return plain;
    if (this.#pipes === null || this.#outputs === null) return plain;
    return new ShellPool({
      pipes: this.#pipes,
      outputs: this.#outputs,
      timers,
      fallback: plain,
      environment: this.#inherited,
      jobVariables,
      owner,
      niceness,
      openFiles,
      size: limits.shellPoolSize,
    });
  }
}

/**
 * The interpreter reads the script, so this also works on a file system with `noexec`. The `package.json` keeps Node.js
 * from using one in a folder above, whose `type` would decide whether the script can call `require`.
 */
const scriptFiles = (name: string, text: string): readonly [FileContent, FileContent] => [
  { name, bytes: Buffer.from(text), mode: 0o700 },
  { name: 'package.json', bytes: Buffer.from('{}'), mode: 0o600 },
];

/**
 * Adds the values that the job has set for the jobs that run after it. If these values are invalid, the attempt
 * fails, because the other jobs depend on them.
 */
function withValues(result: ExecutorResult, read: ReadValues | null): ExecutorResult {
  if (read === null) return result;
  if (read.ok) return Object.keys(read.values).length === 0 ? result : { ...result, values: read.values };
  if (!result.success) return result;
  return {
    ...result,
    success: false,
    error: `the file that ${VALUES_VARIABLE} points to ${read.error}`,
    isFinal: true,
    way: { code: 'error', value: '' },
  };
}

/**
 * Reports that the job can't be started. This is done in the next turn of the event loop, because `ended` must not be
 * called before `start` has returned.
 */
function refuse(error: string, events: AttemptEvents, shellCode?: number): AttemptHandle {
  setImmediate(() => events.ended({ ...failedResult(error), shellCode }));
  return { stop: () => undefined };
}
