import { type ChildProcessWithoutNullStreams, execFileSync, spawn, spawnSync } from 'node:child_process';
import { beforeAll, beforeEach } from 'vitest';
import { type WaitOptions, waitUntil } from '../wait-until.ts';
import { type ScreenSize, TerminalScreen } from './terminal-screen.ts';

/** Whether `script` from util-linux is installed. Other versions of this program have different options. */
const hasScript = spawnSync('script', ['-qefc', 'exit 7', '/dev/null'], { stdio: 'ignore' }).status === 7;

const whyNoTerminal = 'no terminal is available: install `script` from util-linux (on Debian, the package bsdutils)';

/** Call this in `describe`. If no terminal is available, the tests are skipped, and the reason is printed. */
export function skipWithoutTerminal(): void {
  if (hasScript) return;
  beforeAll(() => console.warn(`skipped: ${whyNoTerminal}`));
  beforeEach(({ skip }) => skip(whyNoTerminal));
}

export interface TerminalOptions {
  readonly directory: string;
  readonly env?: Readonly<Record<string, string>>;
  /** 80 columns and 24 rows by default. */
  readonly size?: ScreenSize;
}

type Deadline = Pick<WaitOptions, 'deadlineMs'>;

/** `isRestored`: whether the program has restored the terminal settings. */
export interface TerminalEnd {
  readonly code: number | null;
  readonly isRestored: boolean;
}

/**
 * The shell script that runs on the terminal. It reports the name of the terminal and the PID of the program, and at
 * the end whether the program has restored the settings for input (line by line, with echo). Like an interactive shell,
 * it continues after Ctrl-C.
 */
const scene = `
trap : INT
stty rows "$1" cols "$2"
shift 2
before=$(stty -g)
printf '\\033]tty %s\\007' "$(tty)"
sh -c 'printf "\\033]pid %s\\007" $$; exec "$@"' sh "$@"
code=$?
test "$(stty -g)" = "$before" && printf '\\033]restored\\007'
exit $code
`;

/** A program on a separate terminal. Tests can type, read the screen and resize it. */
export class TerminalProcess {
  readonly screen: TerminalScreen;
  /**
   * Resolves when the program has ended. If a signal has ended it, the exit code is 128 plus the number of the signal.
   */
  readonly ended: Promise<TerminalEnd>;
  readonly #script: ChildProcessWithoutNullStreams;
  #written = '';
  #tty = '';
  #pid: number | null = null;
  #isRestored = false;
  #end: TerminalEnd | null = null;
  #failure: unknown = null;

  constructor(command: readonly string[], { directory, env = {}, size = { columns: 80, rows: 24 } }: TerminalOptions) {
    if (!hasScript) throw new Error(whyNoTerminal);
    this.screen = new TerminalScreen(size, (text) => this.#handleReport(text));
    const words = ['sh', '-c', scene, 'sh', String(size.rows), String(size.columns), ...command];
    this.#script = spawn('script', ['-qefc', `exec ${words.map(quoted).join(' ')}`, '/dev/null'], {
      cwd: directory,
      env: { PATH: process.env.PATH, HOME: directory, SHELL: '/bin/sh', TERM: 'xterm', ...env },
    });
    this.#script.stdout.setEncoding('utf8').on('data', (text: string) => this.#take(text));
    this.#script.stdin.on('error', () => undefined);
    this.ended = new Promise((resolve, reject) => {
      this.#script.once('error', reject);
      this.#script.once('close', (code) => {
        this.#end = { code, isRestored: this.#isRestored };
        resolve(this.#end);
      });
    });
  }

  /** The complete output, including escape sequences. */
  get written(): string {
    return this.#written;
  }

  async until(what: string, isTrue: (screen: TerminalScreen) => boolean, deadline: Deadline = {}): Promise<void> {
    await waitUntil(
      () => {
        if (this.#failure !== null) throw this.#failure;
        if (isTrue(this.screen)) return true;
        if (this.#end !== null)
          throw new Error(`the program exited with ${this.#end.code} before ${what}:\n${this.#written}`);
        return false;
      },
      { what, seen: () => `\n${this.screen.text}`, ...deadline },
    );
  }

  /** Waits until the screen shows the text. */
  async untilShown(text: string | RegExp, deadline?: Deadline): Promise<void> {
    const isShown = ({ text: shown }: TerminalScreen): boolean =>
      typeof text === 'string' ? shown.includes(text) : text.test(shown);
    await this.until(`it shows ${text}`, isShown, deadline);
  }

  /** Simulates that the user presses keys. */
  type(keys: string): void {
    this.#script.stdin.write(keys);
  }

  kill(signal: NodeJS.Signals): void {
    if (this.#pid === null) throw new Error('the program has not started');
    process.kill(this.#pid, signal);
  }

  /**
   * Simulates that the user closes the window: the program gets SIGHUP, and can't write any more. If it continues to
   * run, the caller must end it.
   */
  async close(): Promise<void> {
    this.#script.kill('SIGKILL');
    await this.ended;
  }

  /** Simulates that the user resizes the window. */
  resize(size: ScreenSize): void {
    this.screen.resize(size);
    execFileSync('stty', ['-F', this.#tty, 'rows', String(size.rows), 'cols', String(size.columns)]);
  }

  /** Kills the program if it is still running. Call this at the end of each test, even if the test has failed. */
  async dispose(): Promise<void> {
    if (this.#end !== null) return;
    try {
      if (this.#pid !== null) this.kill('SIGKILL');
      else this.#script.kill('SIGKILL');
    } catch {
      // The program has just ended by itself.
    }
    await this.ended;
  }

  #take(text: string): void {
    this.#written += text;
    try {
      this.screen.write(text);
    } catch (error) {
      this.#failure ??= error;
    }
  }

  #handleReport(text: string): void {
    const [what, value = ''] = text.split(' ');
    if (what === 'tty') this.#tty = value;
    else if (what === 'pid') this.#pid = Number(value);
    else if (what === 'restored') this.#isRestored = true;
  }
}

/** Runs `test` with a program on a terminal. Always ends the program after that. */
export async function onTerminal(
  command: readonly string[],
  options: TerminalOptions,
  test: (terminal: TerminalProcess) => Promise<void>,
): Promise<void> {
  const terminal = new TerminalProcess(command, options);
  try {
    await test(terminal);
  } finally {
    await terminal.dispose();
  }
}

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;
