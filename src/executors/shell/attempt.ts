import { assert } from '../../common/assert.ts';
import { TailBuffer } from '../../common/tail-buffer.ts';
import { formatGoDuration } from '../../encoding/go-text.ts';
import type { Launch, Launcher, ProcessEnd } from '../../platform/processes/launcher.ts';
import type { CachedProcessTable, ProcessTable } from '../../platform/processes/process-table.ts';
import type { Timers } from '../../platform/timers.ts';
import type { AttemptEvents, AttemptRequest, ExecutorResult, ProcessIdentity } from '../../state/jobs/executors.ts';
import type { Measurements } from '../../state/runs/attempts/attempt-result.ts';
import type { WayOfEnding } from '../../state/runs/attempts/endings.ts';
import { timeLimitOf } from '../../state/runs/attempts/endings.ts';
import { attemptLimits } from '../limits.ts';
import { ATTEMPT_ID_VARIABLE, NODE_KEY_VARIABLE } from './environment.ts';
import { endText, launchErrorText, type ShellJob, shellCodeOf, signalText } from './job.ts';
import { ProcessTree } from './process-tree.ts';
import { describeRedirectedErrors } from './redirected-errors.ts';
import type { Usage, UsageWatch } from './usage-watch.ts';

export const limits = {
  /**
   * If background processes of a job still write output after its main process has ended, the job ends when they have
   * written nothing for `maxOutputPauseMs`, or after `maxOutputWaitMs` at the latest. This is checked every
   * `outputPollMs`.
   */
  outputPollMs: 500,
  maxOutputPauseMs: 10_000,
  maxOutputWaitMs: 60_000,
  /** Shortest and longest interval between checks whether killed processes are gone. */
  minKillPollIntervalMs: 2,
  maxKillPollIntervalMs: 250,
  /**
   * Delay before a process's identity is looked up. Most end earlier. Children that they leave behind are found by
   * their environment.
   */
  processIdentityMs: 10,
  /** Interval at which a job's memory usage is checked, as in Dkron. */
  memoryPollMs: 1_000,
} as const;

/** Tools that all attempts share. */
export interface AttemptTools {
  readonly launcher: Launcher;
  readonly table: CachedProcessTable;
  readonly timers: Timers;
  readonly killer: TreeKiller;
  readonly memory: MemoryWatch;
  readonly usage: UsageWatch;
  /** Time between SIGTERM and SIGKILL for a job that exceeds its `timeout` or `mem_limit`. */
  readonly stopGraceMs: number;
  /** Distinguishes this node from other nodes on the same machine. Empty if that isn't needed. */
  readonly nodeKey: string;
}

/** Returns the environment variable that all processes of an attempt have in common, as `NAME=value`. */
const markOf = (attemptId: string): string => `${ATTEMPT_ID_VARIABLE}=${attemptId}`;

const ownerOf = (nodeKey: string): string | undefined =>
  nodeKey === '' ? undefined : `${NODE_KEY_VARIABLE}=${nodeKey}`;

/**
 * Returns the processes of an attempt that another process of this node has started. `main` is its main process, if
 * that is known. Returns null after a reboot: no process of the attempt can still exist, and its PID may now belong to
 * an unrelated process.
 */
export function findOrphan(
  table: ProcessTable,
  nodeKey: string,
  attemptId: string,
  main: ProcessIdentity | null,
): ProcessTree | null {
  if (main !== null && main.bootId !== table.identify(main.pid).bootId) return null;
  const owner = ownerOf(nodeKey);
  return new ProcessTree(table, { mark: markOf(attemptId), owner, root: main, groupOutlivesRoot: false });
}

const NEWLINE = 10;

/** How far stopping the processes of the attempt has progressed. */
type Ending = 'none' | 'terminating' | 'killing' | 'gone';

/**
 * One attempt of a shell job. It ends when the main process has exited and its output is closed. If background
 * processes of the job still write output, it waits a while longer (see `OutputWait`). But it doesn't wait for daemons
 * that keep the output open. A stopped attempt ends when all of its processes have exited.
 */
export class ShellAttempt {
  readonly #request: AttemptRequest;
  readonly #job: ShellJob;
  readonly #events: AttemptEvents;
  readonly #tools: AttemptTools;
  readonly #launch: Launch;
  readonly #output: TailBuffer;
  /** PID of the main process. Null if it hasn't been started. */
  #pid: number | null = null;
  /** The processes of this attempt. Null until they are first needed. */
  #tree: ProcessTree | null = null;
  /** Exit status of the main process. Undefined while it is running. Null if the status is unknown. */
  #end: ProcessEnd | null | undefined;
  #outputEnded = false;
  #ending: Ending = 'none';
  /**
   * The time between SIGTERM and SIGKILL in ms, if the attempt was stopped before its process existed. Otherwise
   * null.
   */
  #stopAtStart: number | null = null;
  #cancelGrace: () => void = () => undefined;
  /** If the job exceeded a limit: the message that Dkron adds to its output in this case. Otherwise empty. */
  #excessText = '';
  #exceededLimit: WayOfEnding | null = null;
  /**
   * True if the job exceeded a limit, but some of its processes could not be killed, because they belong to another
   * user.
   */
  #isProtected = false;
  /** Whether a signal has found a process. If this thread was busy or frozen, they may all have ended before. */
  #wasSignalled = false;
  #isOver = false;
  readonly #wait = new OutputWait();
  /**
   * Ends the measurement of the processes, and returns their usage. The measurement only begins some time after the
   * start, and most jobs end earlier. Null until then.
   */
  #stopMeasuring: (() => Usage | null) | null = null;
  #measured: Measurements = {};
  readonly #cancels: (() => void)[] = [];

  constructor(request: AttemptRequest, job: ShellJob, events: AttemptEvents, tools: AttemptTools) {
    this.#request = request;
    this.#job = job;
    this.#events = events;
    this.#tools = tools;
    this.#output = new TailBuffer(request.outputLimitBytes);
    this.#launch = tools.launcher.launch(job.plan, {
      started: (pid) => this.#started(pid),
      output: (chunk) => {
        this.#output.add(chunk);
        this.#wait.wrote();
        events.output(chunk);
      },
      ended: (end, cpuMs) => this.#ended(end, cpuMs),
      outputEnded: () => {
        this.#outputEnded = true;
        this.#finishIfOver();
      },
      failed: (code) => this.#finish(launchErrorText(job, code), shellCodeOf(code)),
    });
  }

  /**
   * Sends SIGTERM to all processes, and SIGKILL to the remaining ones after `graceMs`. Further calls can only shorten
   * this time.
   */
  stop(graceMs: number): void {
    if (this.#isOver || this.#ending === 'killing' || this.#ending === 'gone') return;
    if (this.#ending === 'terminating') this.#killAfter(graceMs);
    else if (this.#stopAtStart !== null) this.#stopAtStart = Math.min(this.#stopAtStart, graceMs);
    else if (this.#pid !== null) this.#terminate(graceMs);
    else if (this.#launch.withdraw())
      setImmediate(() =>
        this.#finish(endText({ type: 'signalled', signal: 15, coreDumped: false }, this.#job.successCodes)),
      );
    else this.#stopAtStart = graceMs;
  }

  written(): Pick<ExecutorResult, 'output' | 'droppedBytes'> {
    return { output: this.#output.bytes(), droppedBytes: this.#output.droppedBytes };
  }

  /** Sends SIGKILL to the whole process tree. */
  kill(): void {
    if (this.#pid === null) this.stop(0);
    else this.#kill();
  }

  get #isStopping(): boolean {
    return this.#ending === 'terminating' || this.#ending === 'killing';
  }

  #started(pid: number): void {
    assert(this.#pid === null, 'a process must only be started once');
    this.#pid = pid;
    this.#events.started?.(null);
    const { timers, memory, usage } = this.#tools;
    const { timeoutNs, memoryLimitBytes } = this.#job;
    // The process is only looked up after a delay, because most jobs end earlier.
    const identify = (): void => {
      this.#withTree(() => undefined);
      this.#stopMeasuring = usage.add(pid);
    };
    this.#cancels.push(timers.after(limits.processIdentityMs, identify));
    if (timeoutNs !== null) {
      const delayMs = Math.ceil(Number(timeoutNs) / 1e6);
      this.#cancels.push(timers.after(delayMs, () => this.#timedOut(timeoutNs)));
    }
    if (memoryLimitBytes !== null) {
      const exceeded = (bytes: number): void => this.#exceeded(bytes, memoryLimitBytes);
      this.#withTree((tree) => {
        if (this.#end === undefined) this.#cancels.push(memory.add({ tree, limitBytes: memoryLimitBytes, exceeded }));
      });
    }
    if (this.#stopAtStart !== null) this.#terminate(this.#stopAtStart);
  }

  /** Calls `use` with the processes of the attempt when the process table is up to date, unless it is over by then. */
  #withTree(use: (tree: ProcessTree) => void): void {
    this.#tools.table.whenCurrent(() => {
      if (!this.#isOver) use(this.#tree ?? this.#findTree());
    });
  }

  #findTree(): ProcessTree {
    const { table, nodeKey } = this.#tools;
    const root = this.#pid === null ? null : table.identify(this.#pid);
    if (root === null) table.lookAgain();
    const mark = markOf(this.#request.executionId);
    this.#tree = new ProcessTree(table, { mark, owner: ownerOf(nodeKey), root, groupOutlivesRoot: true });
    this.#events.started?.(root);
    return this.#tree;
  }

  #timedOut(timeoutNs: bigint): void {
    this.#stopFor(`execution time exceeding defined timeout ${formatGoDuration(timeoutNs)}`, timeLimitOf(timeoutNs));
  }

  #exceeded(bytes: number, limit: bigint): void {
    this.#stopFor(`memory usage (${bytes} bytes) exceeding defined limit (${limit} bytes)`, {
      code: 'memory_limit',
      value: '',
    });
  }

  /**
   * Stops the attempt because it exceeded a limit. As after any stop request, the job gets time to clean up, for
   * example to delete a lock file.
   */
  #stopFor(excess: string, way: WayOfEnding): void {
    this.#withTree((tree) => {
      if (this.#excessText !== '') return;
      this.#isProtected = tree.hasProtected();
      this.#exceededLimit = way;
      // Dkron's message also includes the command. It is left out here, because it may contain secrets.
      const outcome = this.#isProtected ? 'SIGKILL returned error. Job may not have been killed' : 'Job was killed';
      this.#excessText = `shell: Job '${this.#request.jobName}' ${excess}. ${outcome}`;
      this.stop(this.#tools.stopGraceMs);
    });
  }

  #ended(end: ProcessEnd | null, cpuMs: number | null): void {
    assert(this.#pid !== null || end === null, 'a process must not end before its start');
    this.#end = end;
    this.#measured = measurementsOf(cpuMs, this.#stopMeasuring?.() ?? null);
    this.#cancelAll();
    // If the exit status is unknown, the pre-forked shell that had started the job has died. The job may still be
    // running, so it is killed.
    if (end === null && this.#ending !== 'killing') this.#kill();
    this.#awaitOutput();
    if (this.#ending === 'terminating') this.#awaitGone();
    this.#finishIfOver();
  }

  #awaitOutput(): void {
    if (this.#outputEnded) return;
    this.#cancels.push(this.#tools.timers.after(attemptLimits.outputDrainMs, () => this.#checkOutput()));
  }

  /**
   * Called when the main process has exited. Stops reading the output, unless background processes may still write
   * some. Does nothing while the attempt is being stopped, because this method is called again when all processes
   * have exited.
   */
  #checkOutput(): void {
    if (this.#outputEnded || this.#isStopping) return;
    this.#withTree((tree) => {
      if (this.#ending === 'none' && this.#wait.isWorthwhile() && tree.hasBackgroundProcesses())
        this.#cancels.push(this.#tools.timers.after(limits.outputPollMs, () => this.#checkOutput()));
      // If this thread was busy, the timer fires before the event loop has read the output that is already in the pipe.
      else setImmediate(() => this.#abandonOutput());
    });
  }

  #abandonOutput(): void {
    if (this.#outputEnded || this.#isStopping) return;
    this.#outputEnded = true;
    this.#launch.abandonOutput();
    this.#finishIfOver();
  }

  #terminate(graceMs: number): void {
    this.#ending = 'terminating';
    this.#signal((tree) => this.#tools.killer.terminate(tree));
    this.#killAfter(graceMs);
    if (this.#end !== undefined) this.#awaitGone();
  }

  /** Kills the process tree after `graceMs`. If this is called several times, the earliest deadline applies. */
  #killAfter(graceMs: number): void {
    const cancelOthers = this.#cancelGrace;
    const cancel = this.#tools.timers.after(graceMs, () => this.#kill());
    this.#cancelGrace = () => {
      cancelOthers();
      cancel();
    };
  }

  #awaitGone(): void {
    this.#withTree((tree) => this.#cancels.push(this.#tools.killer.awaitGone(tree, () => this.#treeGone())));
  }

  #kill(): void {
    if (this.#isOver || this.#ending === 'killing' || this.#ending === 'gone') return;
    this.#cancelGrace();
    this.#ending = 'killing';
    this.#signal((tree) => this.#tools.killer.kill(tree, () => this.#treeGone()));
  }

  #signal(send: (tree: ProcessTree) => void): void {
    this.#withTree((tree) => {
      this.#wasSignalled ||= tree.members().length > 0;
      send(tree);
    });
  }

  #treeGone(): void {
    if (this.#isOver) return;
    this.#cancelGrace();
    this.#ending = 'gone';
    if (this.#end !== undefined) {
      this.#cancelAll();
      this.#awaitOutput();
    }
    this.#finishIfOver();
  }

  #finishIfOver(): void {
    if (this.#end === undefined || !this.#outputEnded || this.#isStopping) return;
    this.#finish(this.#errorOf(this.#end));
  }

  /** Returns the error message of the attempt. Empty if the job succeeded. */
  #errorOf(end: ProcessEnd | null): string {
    if (end === null) return 'shell: the process that monitored the job has died, so the job was killed';
    const error = endText(end, this.#job.successCodes);
    if (this.#isProtected) return error === '' ? 'shell: the job exceeded a limit and could not be killed' : error;
    // The exit status doesn't show that the job was stopped: a job that handles the signal may exit with 0.
    return this.#excessText === '' ? error : 'signal: killed';
  }

  /** Says how the job has ended, unless its exit code and its output show that. */
  #way(): Pick<ExecutorResult, 'way' | 'shellCode' | 'remark'> {
    if (this.#exceededLimit !== null) return { way: this.#exceededLimit, remark: this.#excessText };
    const hasFailedSilently = this.#end?.type === 'exited' && this.#end.code !== 0 && this.#output.totalBytes === 0;
    if (hasFailedSilently) return { remark: describeRedirectedErrors(this.#job.shellText) };
    if (this.#end?.type !== 'signalled') return {};
    return { way: { code: 'signal', value: signalText(this.#end) }, shellCode: 128 + this.#end.signal };
  }

  #finish(error: string, shellCode?: number): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelGrace();
    this.#cancelAll();
    this.#launch.release?.();
    if (this.#excessText !== '') {
      const isNewLine = this.#output.totalBytes === 0 || this.#output.bytes().at(-1) === NEWLINE;
      this.#output.add(Buffer.from(`${isNewLine ? '' : '\n'}${this.#excessText}`));
    }
    this.#events.ended({
      success: error === '',
      error,
      exitCode: this.#end?.type === 'exited' && this.#excessText === '' ? this.#end.code : undefined,
      ...(shellCode === undefined ? this.#way() : { shellCode }),
      output: this.#output.bytes(),
      droppedBytes: this.#output.droppedBytes,
      ...(Object.keys(this.#measured).length === 0 ? {} : { measured: this.#measured }),
      ...(this.#ending === 'none' || this.#wasSignalled ? {} : { hadEndedBeforeStop: true }),
    });
  }

  #cancelAll(): void {
    for (const cancel of this.#cancels.splice(0)) cancel();
  }
}

/**
 * Combines the measurements of a job. `cpuMs` is the processor time that the parent of the main process has measured.
 * This value is exact, but doesn't include daemons.
 */
function measurementsOf(cpuMs: number | null, usage: Usage | null): Measurements {
  const sampledMs = usage?.cpuMs ?? null;
  const usedMs = sampledMs === null ? cpuMs : Math.max(cpuMs ?? 0, sampledMs);
  return {
    ...(usedMs === null ? {} : { cpuMs: Math.round(usedMs) }),
    ...(usage === null || usage.memoryBytes === 0 ? {} : { memoryBytes: usage.memoryBytes }),
  };
}

/**
 * Decides how long to wait for output of background processes when the main process has exited. A filter (`exec >
 * >(…)`) needs a moment to process the remaining data. But a server that was started with `&` may never end.
 */
class OutputWait {
  #polls = 0;
  #quietPolls = 0;

  wrote(): void {
    this.#quietPolls = 0;
  }

  /** Returns whether to wait longer for output of background processes. Called every `outputPollMs`. */
  isWorthwhile(): boolean {
    this.#polls += 1;
    this.#quietPolls += 1;
    const isQuiet = this.#quietPolls * limits.outputPollMs > limits.maxOutputPauseMs;
    return !isQuiet && this.#polls * limits.outputPollMs <= limits.maxOutputWaitMs;
  }
}

/** An attempt with a memory limit. */
interface LimitedTree {
  readonly tree: ProcessTree;
  readonly limitBytes: bigint;
  /** Called once, when the memory usage exceeds the limit. `bytes` is the measured usage. */
  exceeded(bytes: number): void;
}

/** Checks the memory usage of all attempts with a limit once per second. If there are none, no timer is running. */
export class MemoryWatch {
  readonly #table: CachedProcessTable;
  readonly #timers: Timers;
  readonly #watched = new Set<LimitedTree>();
  #cancel: (() => void) | null = null;

  constructor(table: CachedProcessTable, timers: Timers) {
    this.#table = table;
    this.#timers = timers;
  }

  /** Begins to monitor an attempt. Returns a function that stops the monitoring. */
  add(limited: LimitedTree): () => void {
    this.#watched.add(limited);
    this.#arm();
    return () => {
      this.#watched.delete(limited);
      if (this.#watched.size === 0) this.#disarm();
    };
  }

  #arm(): void {
    if (this.#cancel !== null || this.#watched.size === 0) return;
    this.#cancel = this.#timers.after(limits.memoryPollMs, () => {
      this.#cancel = null;
      this.#table.whenCurrent(() => {
        for (const limited of [...this.#watched]) this.#look(limited);
        this.#arm();
      });
    });
  }

  #disarm(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #look(limited: LimitedTree): void {
    const pids = limited.tree.members();
    const bytes = pids.reduce((sum, pid) => sum + this.#table.residentBytes(pid), 0);
    if (BigInt(bytes) <= limited.limitBytes) return;
    this.#watched.delete(limited);
    limited.exceeded(bytes);
  }
}

/** Ends all processes of an attempt, including those that have left its process group or session. */
export class TreeKiller {
  readonly #table: CachedProcessTable;
  readonly #timers: Timers;

  constructor(table: CachedProcessTable, timers: Timers) {
    this.#table = table;
    this.#timers = timers;
  }

  /**
   * Requests all processes to exit. SIGCONT is sent too, because processes that were suspended with SIGSTOP couldn't
   * react otherwise.
   */
  terminate(tree: ProcessTree): void {
    this.#table.whenCurrent(() => tree.signal(['SIGTERM', 'SIGCONT']));
  }

  /**
   * Sends SIGKILL repeatedly until no process is left, because processes may fork in the meantime. Then calls `done`,
   * but never during this call. This can take long if the kernel can't end a process, for example because the process
   * waits for a broken disk.
   */
  kill(tree: ProcessTree, done: () => void): void {
    this.#whenGone(() => tree.signal(['SIGKILL']), done);
  }

  /** Calls `done` when no process is left. Returns a function that stops waiting. */
  awaitGone(tree: ProcessTree, done: () => void): () => void {
    return this.#whenGone(() => tree.members().length, done);
  }

  /**
   * Calls `look` repeatedly until it returns 0, which means that no process is left. Then calls `done`. Returns a
   * function that stops waiting.
   */
  #whenGone(look: () => number, done: () => void): () => void {
    let pauseMs: number = limits.minKillPollIntervalMs;
    let stop: () => void = () => undefined;
    let isWanted = true;
    const lookAgain = (): void =>
      this.#table.whenCurrent(() => {
        if (!isWanted) return;
        const left = look();
        stop = this.#timers.after(left === 0 ? 0 : pauseMs, left === 0 ? done : lookAgain);
        pauseMs = Math.min(pauseMs * 2, limits.maxKillPollIntervalMs);
      });
    lookAgain();
    return () => {
      isWanted = false;
      stop();
    };
  }
}
