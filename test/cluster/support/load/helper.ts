import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setPriority } from 'node:os';
import path from 'node:path';
import { waitUntil } from '../../../support/wait-until.ts';

const HELPER_NICE = 10;

/** A program from this folder that runs in a separate process, until the test stops it and reads its results. */
export class Helper {
  readonly #child: ChildProcess;
  #output = '';

  constructor(program: 'open-loop' | 'listeners', plan: object) {
    const file = path.join(import.meta.dirname, `${program}.mjs`);
    this.#child = spawn(process.execPath, [file, JSON.stringify(plan)], { stdio: ['pipe', 'pipe', 'inherit'] });
    // The program gets a lower priority than the node, because real clients would run on other machines.
    if (this.#child.pid !== undefined) setPriority(this.#child.pid, HELPER_NICE);
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.#output += text;
    });
  }

  async untilReady(): Promise<void> {
    await waitUntil(() => this.#output.startsWith('ready\n'), { what: 'the clients are ready', deadlineMs: 120_000 });
  }

  /** Asks the clients, because an overloaded node may need minutes to accept another connection. */
  async untilRefused(): Promise<void> {
    await waitUntil(() => this.#output.includes('refused\n'), {
      what: 'the node rejects some requests',
      deadlineMs: 120_000,
    });
  }

  /** Stops the program, and returns the results that it prints. */
  async end<Result>(): Promise<Result> {
    const closed = once(this.#child, 'close');
    this.#child.kill('SIGTERM');
    await closed;
    return JSON.parse(this.#output.slice(this.#output.indexOf('{'))) as Result;
  }

  dispose(): void {
    this.#child.kill('SIGKILL');
  }
}
