import { parseSuccessCodes } from '../../../src/state/jobs/definition/shell-config.ts';
import type {
  AttemptEvents,
  AttemptHandle,
  AttemptRequest,
  Executor,
  ExecutorResult,
  ProcessIdentity,
} from '../../../src/state/jobs/executors.ts';

/** Calls `fire` after `delayMs` of virtual time, unless it is cancelled before. */
export type VirtualTimer = (delayMs: number, fire: () => void) => { cancel(): void };

/** One start of a process. */
export interface Begun {
  readonly executionId: string;
  readonly jobName: string;
  readonly attempt: number;
  /** Time of the machine's own clock, which is never changed. */
  readonly atMs: number;
  /** Attempts of the same job that were running at that moment. */
  readonly beside: readonly string[];
  /** Number of running processes on the machine, including this one. */
  readonly atOnce: number;
}

interface Running {
  readonly jobName: string;
  /** When the process ends if nobody stops it. */
  readonly endsAtMs: number;
  readonly timer: { cancel(): void };
  readonly ended: Behaviour['ended'] | undefined;
}

/** What one process does, instead of what its job says. */
interface Behaviour {
  readonly config: AttemptRequest['config'];
  readonly ended: (how: 'exit' | 'signal' | 'crash') => void;
  /** Replaces these parts of its result. */
  readonly result?: Partial<ExecutorResult>;
}

/**
 * The processes of a simulated machine. Like real ones, they survive the executor that has started them, so that a
 * restarted node has to find and kill them. `begun` contains all starts, for checks.
 */
export class SimulatedMachine {
  bootId: string;
  readonly begun: Begun[] = [];
  readonly #begunOf = new Map<string, Begun[]>();
  readonly #starts = new Map<string, number>();
  /** Attempts that were ended by a signal, or by a crash of the machine. */
  readonly cutShort = new Set<string>();
  /** When each process ended, according to the same clock as `atMs`. */
  readonly endedAtMs = new Map<string, number>();
  readonly nowMs: () => number;
  /** Called when a process starts, before anything else can happen. */
  onBegin: (request: AttemptRequest) => void = () => undefined;
  behave: (request: AttemptRequest) => Behaviour | undefined = () => undefined;
  readonly #running = new Map<string, Running>();
  #lastPid = 100;

  constructor(bootId: string, nowMs: () => number = () => 0) {
    this.bootId = bootId;
    this.nowMs = nowMs;
  }

  /** Crashes and restarts the machine. No process survives this. */
  reboot(bootId: string): void {
    for (const executionId of this.running) this.end(executionId);
    this.bootId = bootId;
  }

  get running(): readonly string[] {
    return [...this.#running.keys()];
  }

  isRunning(executionId: string): boolean {
    return this.#running.has(executionId);
  }

  begunOf(jobName: string): readonly Begun[] {
    return this.#begunOf.get(jobName) ?? [];
  }

  /** How often the attempt was started. */
  startsOf(executionId: string): number {
    return this.#starts.get(executionId) ?? 0;
  }

  /** Returns the attempts that end within this time if nobody stops them. */
  endingWithin(withinMs: number): string[] {
    const untilMs = this.nowMs() + withinMs;
    return [...this.#running].filter(([, { endsAtMs }]) => endsAtMs <= untilMs).map(([id]) => id);
  }

  begin(
    request: AttemptRequest,
    runMs: number,
    timer: { cancel(): void },
    ended?: Behaviour['ended'],
  ): ProcessIdentity {
    const { executionId, jobName, attempt } = request;
    const beside = [...this.#running].filter(([, other]) => other.jobName === jobName).map(([id]) => id);
    const begun = { executionId, jobName, attempt, atMs: this.nowMs(), beside, atOnce: this.#running.size + 1 };
    this.begun.push(begun);
    const ofJob = this.#begunOf.get(jobName);
    if (ofJob === undefined) this.#begunOf.set(jobName, [begun]);
    else ofJob.push(begun);
    this.#starts.set(executionId, this.startsOf(executionId) + 1);
    this.onBegin(request);
    this.#running.set(executionId, { jobName, endsAtMs: this.nowMs() + runMs, timer, ended });
    this.#lastPid += 1;
    return { pid: this.#lastPid, startTicks: this.#lastPid * 10, bootId: this.bootId };
  }

  end(executionId: string, how: Parameters<Behaviour['ended']>[0] = 'crash'): void {
    const running = this.#running.get(executionId);
    if (running === undefined) return;
    const nowMs = this.nowMs();
    this.endedAtMs.set(executionId, nowMs);
    if (nowMs < running.endsAtMs - 1) this.cutShort.add(executionId);
    running.ended?.(how);
    running.timer.cancel();
    this.#running.delete(executionId);
  }
}

/**
 * An executor for simulations, which uses virtual time instead of processes. Keys in the configuration of a job:
 * - `run_ms`: how long it runs. Default: 0
 * - `output`: what it writes at its end
 * - `fail`: its error. If absent or empty, it succeeds
 * - `exit_code`: its exit code. As in the shell executor, the job's `success_codes` decide whether this is a success
 * - `result_within_ms`: its success only means that an application has accepted the work
 * - `recovers`: if `true`, only its first attempt fails
 * - `polite`: if `true`, it succeeds when it gets the signal TERM
 * - `deaf`: if `true`, it ignores TERM, and only KILL ends it
 *
 * Processes from before a restart of the node take up to `slowestDeathMs` to die.
 */
export function createSimulatedExecutor(machine: SimulatedMachine, timer: VirtualTimer, slowestDeathMs = 0): Executor {
  return {
    start: (request, events) => startSimulated(machine, timer, request, events),
    killOrphan: (executionId, process, done) => {
      timer(((process?.pid ?? 0) * 37) % (slowestDeathMs + 1), () => {
        machine.end(executionId);
        done();
      });
    },
    close: (done) => {
      for (const executionId of machine.running) machine.end(executionId);
      timer(0, done);
    },
  };
}

function startSimulated(
  machine: SimulatedMachine,
  timer: VirtualTimer,
  request: AttemptRequest,
  events: AttemptEvents,
): AttemptHandle {
  const { executionId, attempt, outputLimitBytes } = request;
  const behaviour = machine.behave(request);
  const config = behaviour?.config ?? request.config;
  let ended = false;
  const end = (error: string, how: 'exit' | 'signal'): void => {
    if (ended) return;
    ended = true;
    machine.end(executionId, how);
    const written = new TextEncoder().encode(config.output ?? '');
    if (written.length > 0) events.output(written);
    const exitCode = how === 'exit' && config.exit_code !== undefined ? Number(config.exit_code) : undefined;
    const accepted = error === '' &&
      config.result_within_ms !== undefined && { resultWithinMs: Number(config.result_within_ms) };
    events.ended({ ...resultOf(error, written, outputLimitBytes), exitCode, ...accepted, ...behaviour?.result });
  };
  const runMs = Number(config.run_ms ?? '0');
  const failure = config.recovers === 'true' && attempt > 1 ? '' : (config.fail ?? exitError(config));
  const process = machine.begin(
    request,
    runMs,
    timer(runMs, () => end(failure, 'exit')),
    behaviour?.ended,
  );
  timer(0, () => {
    if (!ended) events.started?.(process);
  });
  let killer: { cancel(): void } | null = null;
  let killAtMs = Number.POSITIVE_INFINITY;
  return {
    // As in the real executor, the grace period that ends first counts.
    stop: (graceMs) => {
      const wouldEndAtMs = machine.nowMs() + (config.deaf === 'true' ? graceMs : 0);
      if (ended || wouldEndAtMs >= killAtMs) return;
      killAtMs = wouldEndAtMs;
      killer?.cancel();
      const error = config.deaf === 'true' ? 'signal: killed' : 'signal: terminated';
      killer = timer(killAtMs - machine.nowMs(), () => end(config.polite === 'true' ? '' : error, 'signal'));
    },
  };
}

function exitError({ exit_code: code = '0', success_codes: accepted = '' }: AttemptRequest['config']): string {
  const read = parseSuccessCodes(accepted);
  return read.ok && read.codes.has(Number(code)) ? '' : `exit status ${code}`;
}

function resultOf(error: string, written: Uint8Array, limitBytes: number): ExecutorResult {
  const droppedBytes = Math.max(0, written.length - limitBytes);
  return { success: error === '', error, output: written.slice(droppedBytes), droppedBytes };
}
