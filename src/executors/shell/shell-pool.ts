import { existsSync } from 'node:fs';
import type { Launch, LaunchEvents, Launcher, LaunchPlan, ProcessEnd } from '../../platform/processes/launcher.ts';
import type { Timers } from '../../platform/timers.ts';
import { type NamedPipes, type OutputPipes, TooManyFiles } from './job-output.ts';
import { type EnvironmentChanges, isPlainVariable, launchFrame, PooledShell } from './pooled-shell.ts';

export const limits = {
  /** Time limit for the test that a pre-forked shell must pass before it is used. Jobs wait for the first test. */
  shellTrialMs: 5_000,
  /**
   * Delay before a failed test is repeated, since the machine may only have been busy at startup. Jobs don't wait for
   * it.
   */
  shellTrialRetryDelayMs: 30_000,
  /**
   * Maximum number of jobs in pre-forked shells. Each shell takes about 1 MiB, so further jobs are spawned normally.
   */
  maxPooledShells: 64,
  /** If a job occupies its pre-forked shell for longer than this, another shell is started for short jobs. */
  shellReplacementDelayMs: 50,
  /** Maximum number of jobs that wait for a pre-forked shell. Further jobs are spawned normally. */
  maxQueuedShellJobs: 4_096,
  /**
   * Longer commands (with their environment) don't run in a pre-forked shell, so that the system's own limits and
   * errors apply.
   */
  pooledCommandBytes: 32 << 10,
  /** A pre-forked shell is replaced after this many jobs, in case it leaks memory. */
  maxRunsPerPooledShell: 20_000,
} as const;

/** A test job. It checks whether pre-forked shells work as expected on this machine. */
interface ShellTrial {
  readonly plan: LaunchPlan;
  passed(end: ProcessEnd | null): boolean;
}

const planOf = (script: string): LaunchPlan => ({
  program: '/bin/sh',
  argumentZero: 'sh',
  args: ['-c', script],
  environment: new Map(),
  workingDirectory: null,
  account: null,
  input: null,
});

/**
 * The first test job checks whether each job gets its own process group. Together, both check whether `exit 137` can be
 * distinguished from SIGKILL.
 */
const shellTrials: readonly ShellTrial[] = [
  {
    plan: planOf('read -r pid name state parent group rest </proc/$$/stat; test "$group" = "$$" && exit 137'),
    passed: (end) => end?.type === 'exited' && end.code === 137,
  },
  {
    plan: planOf('kill -KILL $$'),
    passed: (end) => end?.type === 'signalled' && end.signal === 9,
  },
];

interface ShellPoolOptions {
  readonly pipes: NamedPipes;
  readonly outputs: OutputPipes;
  readonly timers: Timers;
  /** Starts jobs that can't run in a pre-forked shell. */
  readonly fallback: Launcher;
  /** Variables that all jobs inherit. */
  readonly environment: ReadonlyMap<string, string>;
  /** Names of the variables that have different values for each job. */
  readonly jobVariables: readonly string[];
  /** Identifies the node, so that it can find its old shells after a restart. */
  readonly owner: string;
  readonly niceness: number;
  /** Maximum number of files that a job may open. Null for the same limit as this process. */
  readonly openFiles: number | null;
  /** Maximum number of shells for short jobs. */
  readonly size: number;
}

export const bashPaths = ['/bin/bash', '/usr/bin/bash'];

/**
 * Runs jobs in pre-forked shells, which are started before there are jobs for them. This is two to three times as fast
 * as `spawn` and doesn't block the thread. If a job runs for a long time, it keeps its shell, and another shell is
 * started for short jobs, up to a limit. If a job needs a different user, standard input, unusual variables or a long
 * command, it is started with `spawn`. If the shells fail their tests, all jobs are started with `spawn`.
 */
export class ShellPool implements Launcher {
  readonly #options: ShellPoolOptions;
  readonly #bash: string | null;
  /** Variables that jobs inherit from the shells. */
  readonly #inherited: ReadonlyMap<string, string>;
  readonly #shells = new Set<PooledShell>();
  readonly #idle: PooledShell[] = [];
  /** Shells that are occupied by long-running jobs. They don't count towards `size`. */
  readonly #longHeld = new Set<PooledShell>();
  readonly #queue: PooledLaunch[] = [];
  #state: 'trial' | 'open' | 'unfit' | 'closed' = 'trial';
  /** How many times the pre-forked shells were tested so far. */
  #trials = 0;
  #cancelTrial: () => void = () => undefined;
  #stopWaiting: (() => void) | null = null;

  constructor(options: ShellPoolOptions) {
    this.#options = options;
    this.#bash = bashPaths.find((path) => existsSync(path)) ?? null;
    // The shells have their own value for LC_ALL, so jobs can't inherit this variable from them. It is set for each job
    // instead.
    const inherited = [...options.environment].filter(([name]) => name !== 'LC_ALL' && isPlainVariable(name));
    this.#inherited = new Map(inherited);
    this.#beginTrial();
  }

  launch(plan: LaunchPlan, events: LaunchEvents): Launch {
    const isOpen = this.#state === 'open' || (this.#state === 'trial' && this.#trials === 1);
    const environment = isOpen && this.#queue.length < limits.maxQueuedShellJobs ? this.#changesFor(plan) : null;
    if (environment === null) return this.#options.fallback.launch(plan, events);
    const launch = new PooledLaunch(plan, events, environment);
    this.#queue.push(launch);
    this.#startQueued();
    return launch;
  }

  close(): void {
    this.#state = 'closed';
    this.#cancelTrial();
    this.#stopWaiting?.();
    for (const shell of [...this.#shells]) this.#retire(shell);
  }

  /**
   * Returns how the job's environment differs from that of the shells. Null if the job can't run in a pre-forked shell.
   */
  #changesFor(plan: LaunchPlan): EnvironmentChanges | null {
    if (plan.account !== null || plan.input !== null) return null;
    // Bash would convert a relative path to an absolute one, and the program could see that.
    if (!plan.program.startsWith('/')) return null;
    let length = plan.args.reduce((sum, argument) => sum + argument.length, plan.program.length);
    const { jobVariables } = this.#options;
    const usual: string[] = [];
    const further: string[] = [];
    for (const [name, value] of plan.environment) {
      length += name.length + value.length;
      if (this.#inherited.get(name) === value) continue;
      if (!isPlainVariable(name)) return null;
      (jobVariables.includes(name) ? usual : further).push(`${name}=${value}`);
    }
    if (length > limits.pooledCommandBytes) return null;
    const missing = jobVariables.filter((name) => !plan.environment.has(name));
    return { usual, missing, further };
  }

  #startQueued(): void {
    if (this.#state === 'trial') return;
    while (this.#queue.length > 0) {
      const shell = this.#state === 'open' ? this.#takeShell() : 'none';
      if (shell === 'soon') break;
      const launch = this.#queue.shift();
      const output = shell === 'none' || launch === undefined || launch.isWithdrawn ? null : this.#openOutput(launch);
      if (shell !== 'none' && output === null) this.#idle.push(shell);
      if (launch === undefined || launch.isWithdrawn) continue;
      if (shell === 'none' || output === null) launch.handTo(this.#options.fallback);
      else launch.runIn(shell, output);
    }
    this.#replaceHeldShells();
  }

  /**
   * Opens a pipe for the output of a job. Returns null if this fails. In that case, the fallback launcher starts the
   * job or reports the error.
   */
  #openOutput(launch: PooledLaunch): ReturnType<OutputPipes['open']> {
    try {
      return this.#options.outputs.open(launch.events);
    } catch (error) {
      if (error instanceof TooManyFiles) return null;
      throw error;
    }
  }

  /**
   * Returns an idle shell, or starts one if possible. Otherwise, returns `soon` if some shells run short jobs, because
   * one of them will be idle soon. Returns `none` if all shells run long jobs.
   */
  #takeShell(): PooledShell | 'soon' | 'none' {
    const idle = this.#idle.pop();
    if (idle !== undefined) return idle;
    const forShortJobs = this.#shells.size - this.#longHeld.size;
    const mayFork = forShortJobs < this.#options.size && this.#shells.size < limits.maxPooledShells;
    if (mayFork && this.#fork()) return this.#idle.pop() ?? 'none';
    return forShortJobs > 0 ? 'soon' : 'none';
  }

  /**
   * Called while jobs wait for a shell. If a shell is still running the same job after
   * `limits.shellReplacementDelayMs`, it no longer counts towards `size`, so another shell can be started.
   */
  #replaceHeldShells(): void {
    if (this.#queue.length === 0 || this.#stopWaiting !== null) return;
    const watched = [...this.#shells].filter((shell) => shell.isBusy).map((shell) => [shell, shell.runs] as const);
    this.#stopWaiting = this.#options.timers.after(limits.shellReplacementDelayMs, () => {
      this.#stopWaiting = null;
      for (const [shell, runs] of watched) if (shell.isBusy && shell.runs === runs) this.#longHeld.add(shell);
      this.#startQueued();
    });
  }

  /** Starts another shell. Returns false if there is no bash, no pipe or no free file descriptor. */
  #fork(): boolean {
    const messagesPath = this.#bash === null ? null : this.#options.pipes.borrow();
    if (this.#bash === null || messagesPath === null) return false;
    const shell: PooledShell | null = PooledShell.fork(
      { ...this.#options, shell: this.#bash, messagesPath, environment: this.#inherited },
      { free: (freed) => this.#reclaim(freed), died: (dead) => this.#forget(dead) },
    );
    if (shell === null) {
      this.#options.pipes.giveBack(messagesPath);
      return false;
    }
    this.#shells.add(shell);
    this.#idle.push(shell);
    return true;
  }

  #reclaim(shell: PooledShell): void {
    this.#longHeld.delete(shell);
    const isWanted = this.#state === 'open' || this.#state === 'trial';
    if (!isWanted || this.#idle.length >= this.#options.size || shell.runs >= limits.maxRunsPerPooledShell)
      this.#retire(shell);
    else this.#idle.push(shell);
    this.#startQueued();
  }

  #retire(shell: PooledShell): void {
    shell.close();
    this.#forget(shell);
  }

  #forget(shell: PooledShell): void {
    if (!this.#shells.delete(shell)) return;
    this.#longHeld.delete(shell);
    const index = this.#idle.indexOf(shell);
    if (index >= 0) this.#idle.splice(index, 1);
    this.#options.pipes.forget(shell.messagesPath);
    if (this.#state === 'trial') this.#failTrial(this.#trials);
    else if (this.#state === 'open') this.#startQueued();
  }

  #beginTrial(): void {
    const { timers, size } = this.#options;
    this.#state = 'trial';
    this.#trials += 1;
    this.#cancelTrial = timers.after(limits.shellTrialMs, () => this.#failTrial(this.#trials));
    while (this.#shells.size < size && this.#fork());
    this.#runTrial(0, this.#trials);
  }

  #runTrial(step: number, ofTrial: number): void {
    if (this.#state !== 'trial' || this.#trials !== ofTrial) return;
    const trial = shellTrials[step];
    if (trial === undefined) {
      this.#concludeTrial(true);
      return;
    }
    const shell = this.#idle.pop();
    let hasPassed = false;
    let awaited = 2;
    const oneCame = (): void => {
      awaited -= 1;
      if (awaited > 0) return;
      // The next test begins in the next turn of the event loop, because the shell can't run another job earlier.
      setImmediate(() => (hasPassed ? this.#runTrial(step + 1, ofTrial) : this.#failTrial(ofTrial)));
    };
    const events: LaunchEvents = {
      started: () => undefined,
      output: () => undefined,
      failed: () => this.#failTrial(ofTrial),
      ended: (end) => {
        hasPassed = trial.passed(end);
        oneCame();
      },
      outputEnded: oneCame,
    };
    const launch = new PooledLaunch(trial.plan, events, { usual: [], missing: [], further: [] });
    const output = shell === undefined ? null : this.#openOutput(launch);
    if (this.#bash === null) this.#concludeTrial(false);
    else if (shell === undefined || output === null) this.#failTrial(ofTrial);
    else launch.runIn(shell, output);
  }

  /** Called when a test has failed. The tests are repeated later, because the machine may just have been too busy. */
  #failTrial(ofTrial: number): void {
    if (this.#state !== 'trial' || this.#trials !== ofTrial) return;
    this.#concludeTrial(false);
    this.#cancelTrial = this.#options.timers.after(limits.shellTrialRetryDelayMs, () => this.#beginTrial());
  }

  #concludeTrial(fit: boolean): void {
    if (this.#state !== 'trial') return;
    this.#cancelTrial();
    this.#state = fit ? 'open' : 'unfit';
    if (!fit) for (const shell of [...this.#shells]) if (!shell.isBusy) this.#retire(shell);
    this.#startQueued();
  }
}

/** A job that may have to wait for a shell. */
class PooledLaunch implements Launch {
  readonly plan: LaunchPlan;
  readonly events: LaunchEvents;
  readonly #environment: EnvironmentChanges;
  /** Set when the job was passed to a shell or to the fallback launcher. Null while it is waiting. */
  #launch: Launch | null = null;
  #withdrawn = false;

  constructor(plan: LaunchPlan, events: LaunchEvents, environment: EnvironmentChanges) {
    this.plan = plan;
    this.events = events;
    this.#environment = environment;
  }

  get isWithdrawn(): boolean {
    return this.#withdrawn;
  }

  runIn(shell: PooledShell, output: NonNullable<ReturnType<OutputPipes['open']>>): void {
    this.#launch = { withdraw: () => false, abandonOutput: () => output.abandon() };
    shell.run({ frame: launchFrame(this.plan, output.path, this.#environment), output, events: this.events });
  }

  handTo(launcher: Launcher): void {
    this.#launch = launcher.launch(this.plan, this.events);
  }

  withdraw(): boolean {
    if (this.#launch !== null) return this.#launch.withdraw();
    this.#withdrawn = true;
    return true;
  }

  abandonOutput(): void {
    this.#launch?.abandonOutput();
  }
}
