import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { DkronClient } from '../dkron-client.ts';

const program = path.resolve(import.meta.dirname, '../../../../dist/bundle/actors/main.js');
/** Damaged data may crash the node with these signals. The next start must then detect the damage. */
const crashes: ReadonlySet<unknown> = new Set(['SIGSEGV', 'SIGABRT', 'SIGBUS']);
const documentedCodes: ReadonlySet<unknown> = new Set([1, ...Object.values(exitCodes)]);
/** Maximum number of repairs. A single damaged part needs fewer. */
const maxSteps = 6;

export interface Ended {
  readonly code: number | null;
  readonly text: string;
}

/** Runs a command of `carillon` until it ends. */
export function runCarillon(...args: readonly string[]): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
    let text = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (piece: string) => {
        text += piece;
      });
    }
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ code, text: signal === null ? text : `${text}${signal}` }));
  });
}

/** What must be restored, regardless of which part was damaged. */
export interface Expected {
  /** The command of each job. */
  readonly commands: ReadonlyMap<string, string>;
  readonly backup: string;
}

/** The result for one damaged data directory. */
export interface Outcome {
  /** What happened, in this order: starts (`served`), exit codes (`76`) and repairs (`--rebuild-log`). */
  readonly steps: readonly string[];
  /** The violation that was found, or null if there is none. */
  readonly wrong: string | null;
}

/**
 * Starts a node with damaged data, and follows the advice of `carillon recover`, as an operator would, until the node
 * runs all jobs as they were defined.
 */
export class DamageJudge {
  readonly #node: NodeProcess;
  readonly #expected: Expected;
  readonly #steps: string[] = [];
  /** Whether the result of a run was missing. `carillon recover` must then report damage. */
  #lacksResult = false;

  constructor(node: NodeProcess, expected: Expected) {
    this.#node = node;
    this.#expected = expected;
  }

  async judge(): Promise<Outcome> {
    try {
      await this.#repair();
      return { steps: this.#steps, wrong: null };
    } catch (error) {
      return { steps: this.#steps, wrong: error instanceof Error ? error.message : String(error) };
    } finally {
      if (this.#node.running) await this.#node.kill();
    }
  }

  async #repair(): Promise<void> {
    for (let step = 0; step < maxSteps; step += 1) {
      const isServing = await this.#start();
      if (isServing && (await this.#runsJobs())) {
        const { code } = await this.#node.stop();
        if (code !== 0) throw new Error(`it exited with code ${code} after SIGTERM`);
        const found = await runCarillon('recover', '--data-dir', this.#directory);
        const isUndamaged = /No problems were found/.test(found.text);
        if (isUndamaged && this.#lacksResult) throw new Error('a result is missing, but recover finds no damage');
        if (isUndamaged) return;
        await this.#follow(found);
      } else {
        await this.#follow(await runCarillon('recover', '--data-dir', this.#directory));
      }
    }
    throw new Error(`it still has problems after ${maxSteps} repairs`);
  }

  get #directory(): string {
    return path.join(this.#node.dataDir, 'data');
  }

  /** Starts the node. Returns false if it exited with a documented code. */
  async #start(): Promise<boolean> {
    for (let crash = 0; crash < 2; crash += 1) {
      const end = await this.#node.boot().then(
        () => null,
        () => this.#lastEnd(),
      );
      if (end === null) {
        this.#steps.push('served');
        return true;
      }
      if (this.#node.running) throw new Error("it isn't ready, but didn't exit either");
      this.#steps.push(end);
      if (documentedCodes.has(Number(end))) return false;
      if (!crashes.has(end)) throw new Error(`it ended with the undocumented code or signal ${end}`);
    }
    throw new Error('it crashed twice in a row');
  }

  /** The exit code or signal of the process that ended last. */
  #lastEnd(): string {
    const [, code = 'null', signal = ''] =
      [...this.#node.log.matchAll(/ended: code (\w+), signal (\w+)/g)].at(-1) ?? [];
    return code === 'null' ? signal : code;
  }

  /**
   * Runs each job once. Returns false if the node found the damage and stopped. If the definition of a job was damaged,
   * the job must never run.
   */
  async #runsJobs(): Promise<boolean> {
    const dkron = new DkronClient(this.#node);
    this.#lacksResult = false;
    for (const [name, command] of this.#expected.commands) {
      const isRun = await dkron.run(name, '?wait').then(
        () => true,
        () => false,
      );
      if (!isRun) {
        await waitUntil(() => !this.#node.running, { what: `the node stops because it can't run ${name}` });
        this.#steps.push(this.#lastEnd());
        if (!documentedCodes.has(Number(this.#lastEnd())))
          throw new Error(`it ended with the undocumented code or signal ${this.#lastEnd()}`);
        return false;
      }
      // If a record of an attempt is damaged, the node responds with 500.
      const last = await dkron.executions(name).then(
        (attempts) => attempts.at(-1),
        () => undefined,
      );
      if (last?.output === undefined) {
        this.#steps.push('result missing');
        this.#lacksResult = true;
      } else if (last.output !== `${command}\n`) throw new Error(`job ${name} printed ${JSON.stringify(last?.output)}`);
    }
    const names = await dkron.jobNames();
    if (names.join() !== [...this.#expected.commands.keys()].join()) throw new Error(`its jobs are ${names.join()}`);
    return true;
  }

  /** Follows the advice of `carillon recover`. */
  async #follow({ text }: Ended): Promise<void> {
    const [, advice = ''] = /To repair it: (.*)/.exec(text) ?? [];
    const [, flag, index] = /carillon recover (--[\w-]+)(?: (\d+))?/.exec(advice) ?? [];
    const [, folder] = /delete the folder (\S+work)\b/.exec(advice) ?? [];
    const ways = [flag ?? '', folder ?? '', 'a backup'].filter((way) => way !== '');
    const first = ways.find((way) => advice.includes(way));
    if (first === undefined) throw new Error(`there is no advice that can be followed: ${text}`);
    this.#steps.push(first === folder ? 'work/ is deleted' : first);
    if (first === folder) rmSync(first, { recursive: true });
    else if (first === 'a backup') await this.#restore();
    else {
      const done = await runCarillon(
        'recover',
        '--data-dir',
        this.#directory,
        first,
        ...(index ? [index] : []),
        '--yes',
      );
      if (done.code !== 0) throw new Error(`carillon recover advised ${first}, but then refused it: ${done.text}`);
    }
  }

  async #restore(): Promise<void> {
    rmSync(this.#directory, { recursive: true });
    await this.#node.boot();
    const { code, text } = await runCarillon('restore', this.#expected.backup, '--api', this.#node.url);
    await this.#node.stop();
    if (code !== 0) throw new Error(`the backup can't be restored: ${text}`);
  }
}
