import { spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { fixesTimes, isAsShown } from '../../support/cli/shown-output.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';
import type { CommandsExample, Example } from '../../support/repository/document-examples.ts';
import type { TemporaryFolder } from '../../support/temporary-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';

const bin = path.resolve(import.meta.dirname, '../../../bin');
const defaultAddress = /(?:localhost|127\.0\.0\.1):8080/g;
/** The port of an application that an example starts. */
const applicationPort = /\b8123\b/g;
const showsRefusal = /^\{"code":"/m;
/**
 * Time limit for each example. It is longer than the slowest one takes on a busy machine. Examples that are repeated
 * only fail after this time.
 */
const deadlineMs = 40_000;
/**
 * Pause before a command is repeated. A CLI command takes 250 ms of CPU time, so repeating it immediately would slow
 * down the job that it waits for.
 */
const retryIntervalMs = 1_000;

export interface Ran {
  readonly example: CommandsExample;
  /**
   * The last output of the commands, from stdout and stderr. The node's address is replaced with the one in the
   * document.
   */
  readonly actual: string;
}

interface Ended {
  readonly code: number | null;
  readonly output: string;
}

/** Runs the examples of a document in order, as a reader would. All of them use the same folder and the same node. */
export class DocumentRunner {
  readonly #node: NodeProcess;
  readonly #folder: TemporaryFolder;
  readonly #deadlineMs: number;
  readonly #pids = new Set<number>();

  constructor(node: NodeProcess, folder: TemporaryFolder, deadline = deadlineMs) {
    this.#node = node;
    this.#folder = folder;
    this.#deadlineMs = deadline;
    // Hides curl's progress bar. An example fails if the API returns an error, unless the document shows this error.
    folder.write('.curlrc', 'silent\nshow-error\nfail-with-body\n');
    folder.write('refusals/.curlrc', 'silent\nshow-error\n');
    mkdirSync(path.join(folder.path, 'work'));
  }

  get #address(): string {
    return `127.0.0.1:${this.#node.httpPort}`;
  }

  /** Throws an error if the result of an example differs from the document. */
  async run(examples: readonly Example[]): Promise<readonly Ran[]> {
    const done: Ran[] = [];
    const [port] = await freePorts(1);
    for (const example of examples) {
      if (example.type === 'file') {
        const text = example.text.replaceAll(defaultAddress, this.#address).replaceAll(applicationPort, String(port));
        this.#folder.write(path.join('work', example.name), text);
      } else {
        const actual = await this.#untilAsShown(example);
        done.push({ example, actual });
        const [printed] = /^carillon agent --connect .*$/m.exec(actual) ?? [];
        if (printed !== undefined) await this.#startAgent({ ...example, text: `exec ${printed}` });
      }
    }
    return done;
  }

  /** Runs the command that an example has printed for another host. */
  async #startAgent(example: CommandsExample): Promise<void> {
    let log = '';
    void this.#start(example, (output) => {
      log = output;
    });
    await waitUntil(() => log.includes('connected to the server'), {
      what: 'the agent has connected',
      seen: () => log,
    });
  }

  /** Kills all processes that are still running, including their children. */
  end(): void {
    for (const pid of this.#pids) process.kill(-pid, 'SIGKILL');
  }

  /**
   * Runs an example. If its commands don't change anything, they are repeated until their output matches the document,
   * because jobs may take a while.
   */
  async #untilAsShown(example: CommandsExample): Promise<string> {
    let ended = await this.#start(example);
    if (isReadOnly(example.text)) {
      const isAsExpected = (): boolean => problemOf(example, ended.output, ended.code) === null;
      await waitUntil(
        async () => {
          if (isAsExpected()) return true;
          ended = await this.#start(example);
          return isAsExpected();
        },
        {
          what: `the output of the commands in line ${example.line} matches the document:\n${example.shown ?? ''}`,
          deadlineMs: this.#deadlineMs,
          intervalMs: retryIntervalMs,
          seen: () => `(exit code ${ended.code})\n${ended.output}`,
        },
      );
    }
    judge(example, ended.output, ended.code);
    return ended.output;
  }

  #start({ text, shown }: CommandsExample, onOutput?: (output: string) => void): Promise<Ended> {
    const address = this.#address;
    const child = spawn('/bin/sh', ['-e', '-c', `exec 2>&1\n${text.replaceAll(defaultAddress, address)}`], {
      cwd: path.join(this.#folder.path, 'work'),
      env: {
        PATH: [bin, path.dirname(process.execPath), process.env.PATH].join(path.delimiter),
        HOME: path.join(this.#folder.path, showsRefusal.test(shown ?? '') ? 'refusals' : ''),
        CARILLON_API: this.#node.url,
        TZ: 'UTC',
        LC_ALL: 'C',
      },
      stdio: ['ignore', 'pipe', 'ignore'],
      detached: true,
    });
    const { pid } = child;
    if (pid !== undefined) this.#pids.add(pid);
    // Kills commands that never end before the test itself times out, so that the error contains their output.
    const killer = setTimeout(() => pid !== undefined && process.kill(-pid, 'SIGKILL'), deadlineMs);
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (piece: string) => {
      output += piece;
      onOutput?.(output);
    });
    return new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code) => {
        clearTimeout(killer);
        if (pid !== undefined) this.#pids.delete(pid);
        resolve({ code, output: output.replaceAll(address, 'localhost:8080') });
      });
    });
  }
}

function judge(example: CommandsExample, output: string, code: number | null): void {
  const problem = problemOf(example, output, code);
  if (problem !== null) throw new Error(`line ${example.line}: ${problem}`);
}

/** Returns how the result differs from the document. Null if it doesn't. */
function problemOf({ text, shown }: CommandsExample, output: string, code: number | null): string | null {
  if (code !== 0) return `exit code ${code} of\n${text}\n${output}`;
  if (shown === null || isAsShown(shown, output, { exactTimes: fixesTimes(text) })) return null;
  return `${text}\nshows\n${output}\ninstead of\n${shown}`;
}

const readOnlyCommand =
  /^(?:#|$|curl (?:-G |(?!.* (?:-X|-d|-F|--data)))|carillon (?:jobs (?:list|get|next|diff)|executions (?:list|logs)|logs|pause list|launches|status|why)\b)/;

const isReadOnly = (text: string): boolean =>
  text
    .replace(/\\\n\s*/g, ' ')
    .split('\n')
    .every((line) => readOnlyCommand.test(line.trim()));
