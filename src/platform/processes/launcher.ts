/** Everything that is needed to start a program. */
export interface LaunchPlan {
  /** Path of the executable file. It is absolute, or relative to the working directory. */
  readonly program: string;
  /** The name that is passed to the program as its first argument (argv[0]). */
  readonly argumentZero: string;
  readonly args: readonly string[];
  readonly environment: ReadonlyMap<string, string>;
  /** Working directory. Null for the working directory of this process. */
  readonly workingDirectory: string | null;
  /** User that runs the program. Null for the user and groups of this process. */
  readonly account: Account | null;
  /** Standard input. Null if it is empty. */
  readonly input: Uint8Array | null;
}

/** The program and the arguments for the command of a job, or why the job can't run. */
export type JobCommand =
  /** If there is a `script`, the path of a file with this text must be added to the arguments. */
  | ({ readonly ok: true; readonly script?: string } & Pick<LaunchPlan, 'program' | 'argumentZero' | 'args'>)
  | { readonly ok: false; readonly error: string };

/** The words of a `#!` line, and the text that they run. */
export interface JobScript {
  readonly words: readonly string[];
  readonly text: string;
}

export interface Account {
  readonly name: string;
  readonly userId: number;
  readonly groupId: number;
  readonly home: string;
}

/** The exit status of a process. */
export type ProcessEnd =
  | { readonly type: 'exited'; readonly code: number }
  /** `signal` is its number on Linux. `coreDumped` is also false if it is unknown whether there is a core dump. */
  | { readonly type: 'signalled'; readonly signal: number; readonly coreDumped: boolean };

/**
 * Events of a program. None of them is called before `launch` has returned. If the program can't be started, only
 * `failed` is called. Otherwise, `started` is called first, and then `ended` and `outputEnded` in any order. `output`
 * is only called before `outputEnded`. If `ended` is called with null, `started` may have been left out.
 */
export interface LaunchEvents {
  /** The program was started, and may already have exited. `pid` is also the ID of its process group. */
  started(pid: number): void;
  /** Output from stdout and stderr in the order in which it was written. The receiver may keep the chunk. */
  output(chunk: Uint8Array): void;
  /**
   * The main process has exited. `end` is null if its exit status is unknown, because its parent process has died.
   * `cpuMs` is the processor time of the process and of the descendants that it has waited for, or null if it isn't
   * known.
   */
  ended(end: ProcessEnd | null, cpuMs: number | null): void;
  outputEnded(): void;
  /** The program was not started. `code` is a system error such as `ENOENT`. */
  failed(code: string): void;
}

export interface Launch {
  /**
   * Cancels the launch if the program hasn't been started yet. If this returns true, the launch was cancelled, and no
   * events follow.
   */
  withdraw(): boolean;
  /** Stops reading the output. No `output` and `outputEnded` events follow. */
  abandonOutput(): void;
  /** Called when the attempt is over. Its remaining processes can no longer be stopped. */
  release?(): void;
}

/** Starts processes. */
export interface Launcher {
  launch(plan: LaunchPlan, events: LaunchEvents): Launch;
  /** Releases all resources. Must only be called when all started processes have ended. */
  close(): void;
}
