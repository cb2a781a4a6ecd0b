import { assert } from '../../../src/common/assert.ts';
import type { JobName, NodeName, Stamp } from '../../../src/common/units.ts';
import type { WaitCause } from '../../../src/state/runs/records.ts';
import type { Queues } from './node-capacity.ts';
import { type StartKind, startKindOf } from './node-load.ts';
import type { WaitingWorkInput } from './types.ts';
import { insertByDueTime, type LineOrder, placeAfter, WorkLine } from './work-line.ts';

/** What work waits for on its node: a connection, its `--max-executions`, or until it has started others. */
export type NodeLimit =
  | { readonly type: 'connection'; readonly host: string }
  | { readonly type: 'slot' }
  | { readonly type: 'start'; readonly kind: StartKind };

export interface NodeLine {
  readonly limit: NodeLimit;
  readonly line: WorkLine;
}

/** No host contains a slash. */
function keyOf(limit: NodeLimit): string {
  if (limit.type === 'connection') return limit.host;
  return limit.type === 'slot' ? '/slot' : startKeys[limit.kind];
}

const startKeys = { call: '/call', other: '/other' } as const;

/**
 * Work that waits for capacity, with one queue for each job, each pool, and each limit of a node. An item is removed from
 * its queue when it is tried again. If the state finds that it must wait longer, the item returns to its old position.
 * Cancelled work stays in the queue until it is tried.
 */
export class QueuedWork implements Queues {
  readonly #jobs = new Map<JobName, WaitingWorkInput[]>();
  /** The items in `#jobs`. */
  readonly #byStamp = new Map<Stamp, WaitingWorkInput>();
  readonly #pools = new Map<string, WorkLine>();
  readonly #nodes = new Map<NodeName, Map<string, NodeLine>>();

  /** Adds work that waits for its job or its pool. */
  enqueue(input: WaitingWorkInput): void {
    const { job, stamp, waits } = input.work;
    assert(waits !== null, 'work in a queue must have a reason to wait');
    this.#removeOfJob(stamp);
    if (waits.for === 'pool' && input.pool !== undefined) {
      const line = this.#pools.get(input.pool) ?? new WorkLine('due_time');
      this.#pools.set(input.pool, line);
      line.add(input);
      return;
    }
    const queue = this.#jobs.get(job) ?? [];
    this.#jobs.set(job, queue);
    this.#byStamp.set(stamp, input);
    insertByDueTime(queue, input);
  }

  enqueueOn(node: NodeName, limit: NodeLimit, input: WaitingWorkInput): void {
    this.#removeOfJob(input.work.stamp);
    const lines = this.#nodes.get(node) ?? new Map<string, NodeLine>();
    this.#nodes.set(node, lines);
    const order: LineOrder = limit.type === 'slot' ? 'due_time' : 'turns';
    const ofLimit = lines.get(keyOf(limit)) ?? { limit, line: new WorkLine(order) };
    lines.set(keyOf(limit), ofLimit);
    ofLimit.line.add(input);
  }

  /** Removes and returns the first item in the job's queue that waits for the first of these reasons, or else for the next. */
  takeOfJob(job: JobName, causes: readonly WaitCause[]): WaitingWorkInput | undefined {
    const queue = this.#jobs.get(job);
    if (queue === undefined) return undefined;
    const [first] = causes.flatMap((cause) => queue.find(({ work }) => work.waits?.for === cause) ?? []);
    if (first !== undefined) this.#removeOfJob(first.work.stamp);
    return first;
  }

  takeOfPool(pool: string): WaitingWorkInput | undefined {
    const line = this.#pools.get(pool);
    const first = line?.take();
    if (line?.size === 0) this.#pools.delete(pool);
    return first;
  }

  takeOfNode(node: NodeName, ofLimit: NodeLine): WaitingWorkInput | undefined {
    const first = ofLimit.line.take();
    this.#dropIfEmpty(node, ofLimit);
    return first;
  }

  /** Returns the work that waits for a host, in one list for each node and job. */
  ofHost(host: string): readonly (readonly WaitingWorkInput[])[] {
    return this.nodes().flatMap((node) => [...(this.lineOf(node, { type: 'connection', host })?.byJob ?? [])]);
  }

  removeOfHost(host: string, input: WaitingWorkInput): void {
    const { node } = input.work;
    const ofLimit = node === null ? undefined : this.#nodes.get(node)?.get(keyOf({ type: 'connection', host }));
    if (node === null || ofLimit === undefined) return;
    ofLimit.line.remove(input);
    this.#dropIfEmpty(node, ofLimit);
  }

  /** Removes and returns all items of a job, from all queues. */
  takeAllOfJob(job: JobName): readonly WaitingWorkInput[] {
    const taken = [...(this.#jobs.get(job) ?? [])];
    this.#jobs.delete(job);
    for (const { work } of taken) this.#byStamp.delete(work.stamp);
    for (const [pool, line] of this.#pools) {
      taken.push(...line.takeAllOf(job));
      if (line.size === 0) this.#pools.delete(pool);
    }
    for (const [node, lines] of this.#nodes)
      for (const ofLimit of lines.values()) {
        taken.push(...ofLimit.line.takeAllOf(job));
        this.#dropIfEmpty(node, ofLimit);
      }
    return taken;
  }

  pools(): readonly string[] {
    return [...this.#pools.keys()];
  }

  nodes(): readonly NodeName[] {
    return [...this.#nodes.keys()];
  }

  linesOf(node: NodeName): readonly NodeLine[] {
    return [...(this.#nodes.get(node)?.values() ?? [])];
  }

  lineOf(node: NodeName, limit: NodeLimit): WorkLine | undefined {
    return this.#nodes.get(node)?.get(keyOf(limit))?.line;
  }

  hasJobQueue(job: JobName): boolean {
    return this.#jobs.has(job);
  }

  hasHostQueue(node: NodeName, host: string): boolean {
    return this.lineOf(node, { type: 'connection', host }) !== undefined;
  }

  hasNodeQueue(node: NodeName, host: string | undefined): boolean {
    const line = this.lineOf(node, { type: 'slot' }) ?? this.lineOf(node, { type: 'start', kind: startKindOf(host) });
    return line !== undefined;
  }

  clear(): void {
    this.#jobs.clear();
    this.#byStamp.clear();
    this.#pools.clear();
    this.#nodes.clear();
  }

  #dropIfEmpty(node: NodeName, { limit, line }: NodeLine): void {
    const lines = this.#nodes.get(node);
    if (line.size === 0) lines?.delete(keyOf(limit));
    if (lines?.size === 0) this.#nodes.delete(node);
  }

  #removeOfJob(stamp: Stamp): void {
    const input = this.#byStamp.get(stamp);
    if (input === undefined) return;
    this.#byStamp.delete(stamp);
    const queue = this.#jobs.get(input.work.job) ?? [];
    const [removed] = queue.splice(placeAfter(queue, input) - 1, 1);
    assert(removed === input, 'the queue of a job must be sorted');
    if (queue.length === 0) this.#jobs.delete(input.work.job);
  }
}
