import type { AgentConfig } from '../../config/agent-config.ts';
import type { ConfigHost } from '../../config/host.ts';
import type { ReloadedConfig } from '../../config/reload.ts';
import type { Notice } from '../../config/values.ts';

/** Data that an agent needs when it starts, in addition to its configuration. */
export interface AgentSession {
  /** Notices that are logged as soon as the log is available. */
  readonly notices: readonly Notice[];
  /**
   * Reads flags, environment and configuration file again after SIGHUP. If this fails with `ConfigError`, the agent
   * continues with its current configuration.
   */
  reloadConfig(): Promise<ReloadedConfig>;
}

/** Runs the agent until it is stopped, and returns the exit code of the process. */
export type RunAgent = (config: AgentConfig, session: AgentSession) => Promise<number>;

export interface RecoverOptions {
  readonly dataDir: string;
  readonly skipIndex?: string;
  readonly rebuildState?: true;
  readonly rebuildLog?: true;
  readonly acceptState?: true;
  readonly rejoin?: true;
  readonly alone?: true;
  readonly yes?: true;
}

/** Repairs the log or the state of a stopped node, according to the options of `carillon recover`. */
export type Recover = (options: RecoverOptions, host: CliHost) => Promise<void>;

export interface CliOutput {
  out(text: string): void;
  /** Writes a job's output without changing it. Resolves when more can be written, and rejects if writing fails. */
  outBytes(bytes: Uint8Array): Promise<void>;
  error(text: string): void;
  /** If stdout is redirected to a file, makes the file readable only for its owner. */
  protectFile(): void;
}

export interface CliInput {
  /** Yields the standard input in pieces, as they arrive. */
  pieces(): AsyncIterable<Uint8Array>;
  /** Reads the standard input until its end. Null if it is larger than `mostBytes`. */
  readAll(mostBytes: number): Promise<Uint8Array | null>;
}

/** Properties of stdin, stdout and stderr, and the interaction with the user. */
export interface Terminal {
  readonly isOutputTty: boolean;
  /** The width of the terminal. Undefined if the output goes to a file or a pipe. */
  readonly columns?: number | undefined;
  readonly isErrorTty: boolean;
  /**
   * Shows a question on stderr and returns what the user types. With `hidden`, the typed characters aren't shown, and
   * the result may have several lines if they are pasted. Null if there is no terminal.
   */
  readonly ask: ((question: string, how?: 'hidden') => Promise<string>) | null;
  /** Calls `listener` on Ctrl-C instead of ending the process. Returns a function that restores the default. */
  onInterrupt(listener: () => void): () => void;
  /** Opens a full-screen display. Null if stdin or stdout isn't a terminal. */
  readonly openScreen: (() => Screen) | null;
}

export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

/** A full-screen display. When it is closed, the terminal is restored. */
export interface Screen {
  readonly size: () => ScreenSize;
  /**
   * Displays these lines, starting at the top of the screen. There must be one for each line of the screen, and none
   * may be wider than it.
   */
  draw(lines: readonly string[]): void;
  /** Receives keys as the terminal sends them, such as `q` or `\u001b[A`. */
  onKey(listener: (key: string) => void): void;
  onResize(listener: () => void): void;
  close(): void;
}

/** The environment of the commands: files, terminal, clock and output. Tests replace it. */
export interface CliHost {
  readonly config: ConfigHost;
  readonly input: CliInput;
  readonly output: CliOutput;
  readonly terminal: Terminal;
  readonly runAgent: RunAgent;
  readonly recover: Recover;
  readonly clock: CliClock;
  /** Value of `--ca-file`. Null if it isn't set. */
  readonly caFile: () => string | null;
  /** Value of `--cluster`. Null if it isn't set. */
  readonly cluster: () => string | null;
}

export interface CliClock {
  nowMs(): number;
  /** Resolves after this time, or earlier if the signal is aborted. */
  pause(durationMs: number, signal: AbortSignal): Promise<void>;
}

/** Exit codes of commands (docs/reference/exit-codes.md). `carillon agent` has its own. */
export const exitCodes = {
  ok: 0,
  /** The command line, a setting or a file is invalid. Nothing was sent. */
  usage: 1,
  notFound: 2,
  /** The server, or a check before the request, has rejected the command. */
  refused: 3,
  /** No server can be reached, or its response was lost. */
  unreachable: 4,
  /** The job has run and failed (`jobs run --wait`, `logs -f`). */
  jobFailed: 5,
  /** Files differ from the jobs on the server (`jobs diff --exit-code`). */
  differences: 6,
  /** Some of the selected hosts are offline, or their crontabs can't be used (`fleet`). */
  hostsMissing: 7,
  /** Crontab lines run twice, or not at all (`fleet status`). */
  crontabConflict: 8,
  /** Interrupted with Ctrl-C before the outcome was known. As in shells, this is 128 plus the number of the signal. */
  interrupted: 130,
} as const;

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

/** An error that the user can fix. It is shown as `Error: …`. */
export class CliError extends Error {
  override readonly name = 'CliError';
  readonly problems: readonly string[];
  readonly exitCode: ExitCode;

  constructor(problems: string | readonly string[], exitCode: ExitCode = exitCodes.usage) {
    const all = [problems].flat();
    super(all.join('\n'));
    this.problems = all;
    this.exitCode = exitCode;
  }
}

/** The command line is correct, but one of its files is invalid, so the usage isn't shown. */
export class InputFileError extends CliError {}

/** Runs `work` with a signal that is aborted by Ctrl-C. Meanwhile, Ctrl-C doesn't end the process. */
export async function untilInterrupted<Result>(
  { terminal }: CliHost,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const release = terminal.onInterrupt(() => controller.abort());
  try {
    return await work(controller.signal);
  } finally {
    release();
  }
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
