import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { NodeOptions, NodeProcess } from '../../support/processes/node-process.ts';
import { waitUntil } from '../../support/wait-until.ts';

export type Fault = 'throw' | 'exit' | 'memory' | 'loop';

/**
 * Time after which a thread counts as hung. It is long enough for a working thread on a busy machine, and short enough
 * for a test.
 */
const hangMs = 3_000;
/** Heap limit of each thread. It is enough for normal work, but is exhausted quickly by the fault `memory`. */
const heapMiB = 96;

/** Injects faults into the threads of a node (see src/runtime/threads/test-faults.ts). */
export class ThreadFaults {
  readonly #folder = mkdtempSync(path.join(tmpdir(), 'carillon-faults-'));

  /**
   * Returns the options for a node into which faults will be injected. `fault` must be `memory` if that is one of them.
   * The threads then have a low heap limit. With such a limit, each start takes longer, because Node.js has to compile
   * all code again.
   */
  nodeOptions(flags: readonly string[] = [], { fault }: { readonly fault?: Fault } = {}): NodeOptions {
    const memory = fault === 'memory' ? { NODE_OPTIONS: `--max-old-space-size=${heapMiB}` } : {};
    return {
      env: { CARILLON_TEST_FAULTS: this.#folder, ...memory },
      flags: ['--log-level=debug', ...flags],
    };
  }

  /**
   * Shortens the time after which a thread counts as hung, for all threads that start from now on. Don't use this with
   * the fault `memory`: on a busy machine, such a thread doesn't respond for seconds before its memory is exhausted,
   * and would be considered hung.
   */
  endHangsSoon(): void {
    writeFileSync(path.join(this.#folder, 'hang-ms'), String(hangMs));
  }

  /**
   * Injects a fault into several actors at the same time. Waits until these actors and all that are restarted with them
   * are ready again, or until the process has ended. Returns `restarted`, or the exit code and signal of the process.
   */
  async strike(node: NodeProcess, actors: readonly string[], fault: Fault): Promise<string> {
    const before = node.log;
    for (const actor of actors) {
      const half = path.join(this.#folder, '.half');
      writeFileSync(half, fault);
      renameSync(half, path.join(this.#folder, actor));
    }
    const awaited = new Set(actors.flatMap(dependants));
    const isRestarted = (): boolean => [...awaited].every((name) => isReadySince(before, node, name));
    await waitUntil(() => !node.running || isRestarted(), {
      what: `${actors.join(' and ')} restarted after ${fault}, or the process ends`,
      // A thread with an endless loop only counts as hung after it has used enough CPU time, which takes long on a busy
      // machine.
      deadlineMs: 180_000,
      seen: () => node.log.slice(-3_000),
    });
    return node.running ? 'restarted' : ([...node.log.matchAll(/^process \d+ ended: (.*)$/gm)].at(-1)?.[1] ?? 'ended');
  }

  close(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

const restForOne = [
  ['membership', 'log', 'state'],
  ['scheduler', 'dispatcher'],
];

/** Returns the actor and those that are restarted with it. */
function dependants(actor: string): readonly string[] {
  const group = restForOne.find((members) => members.includes(actor)) ?? [actor];
  const restarted = group.slice(group.indexOf(actor));
  // These two actors share a thread.
  return restarted.includes('state') || actor === 'dispatcher' ? [...restarted, 'state', 'dispatcher'] : restarted;
}

/**
 * Returns whether the actor has become ready since the log was `before`. The position is found by the last JSON line,
 * because the beginning of a long log is removed. Lines of job output can't be used for this, since many of them are
 * equal.
 */
function isReadySince(before: string, node: NodeProcess, actor: string): boolean {
  const isWhole = (line: string): boolean => line.startsWith('{') && line.endsWith('}');
  const lastLine = before.split('\n').findLast(isWhole) ?? '';
  const at = node.log.lastIndexOf(lastLine);
  const since = at === -1 ? node.log : node.log.slice(at + lastLine.length);
  return since.split('\n').some((line) => line.includes(`"actor":"${actor}"`) && line.includes('"msg":"actorReady"'));
}
