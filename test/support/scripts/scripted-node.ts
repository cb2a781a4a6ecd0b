import type { JournalContents, JournalEntry, WorkerEffect, WorkerInput } from '../../../actors/executor/core/types.ts';
import { Worker } from '../../../actors/executor/core/worker.ts';
import type { ExecutorCommand, ExecutorEvent } from '../../../actors/executor/protocol.ts';
import type { Member } from '../../../actors/membership/protocol.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { type AttemptId, epoch, type JobName, type Now, nodeName, type Term, term } from '../../../src/common/units.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import { memberOf } from '../cluster/members.ts';

/** What the nodes need from the script. */
export interface NodeSurroundings {
  readonly now: Now;
  after(delayMs: number, fire: () => void): { cancel(): void };
  /** Sends a message to the dispatcher of this term. */
  send(term: Term, event: ExecutorEvent): void;
  /** Shows what happens to a job on a node. */
  show(job: JobName, what: string, node: string, details?: string): void;
  /** Runs that a node has started as Kubernetes Jobs. They survive their node. */
  readonly pods: Set<AttemptId>;
}

const HOUR_MS = 3_600_000;

/**
 * A node that makes the same decisions as a real one. Its journal is in memory, and its jobs run until the script ends
 * them.
 */
export class ScriptedNode {
  readonly name: string;
  readonly running = new Map<AttemptId, AttemptStart>();
  tags: StringMap = {};
  /** Messages between the leader and a node without a link are lost. */
  hasLink = true;
  /** True if somebody has drained the node, so that it isn't expected to return. */
  hasLeft = false;
  readonly #surroundings: NodeSurroundings;
  #worker: Worker | null = null;
  #journal: Omit<JournalContents, 'entries'> = {
    epoch: epoch(0),
    bootId: '',
    since: epoch(0),
    term: term(0),
    clusterId: null,
  };
  readonly #entries = new Map<AttemptId, JournalEntry>();
  #boots = 1;
  /** True if the process has ended after `shutDown`. */
  #hasStopped = false;
  #timer: { cancel(): void } | null = null;
  /** Messages that wait until the node is no longer frozen. Null if it isn't. */
  #frozen: ExecutorCommand[] | null = null;

  constructor(name: string, surroundings: NodeSurroundings) {
    this.name = name;
    this.#surroundings = surroundings;
  }

  get isRunning(): boolean {
    return this.#worker !== null;
  }

  get member(): Member {
    const status = this.#worker !== null ? 'alive' : this.#hasStopped ? 'left' : 'failed';
    const tags = { region: 'global', ...this.tags };
    return memberOf(this.name, {
      tags,
      status,
      epoch: this.#journal.epoch,
      ...(this.hasLeft ? { hasLeft: true } : {}),
    });
  }

  start(): void {
    this.kill(false);
    const bootId = String(this.#boots);
    const before = { ...this.#journal, entries: [...this.#entries.values()] };
    const isSameBoot = before.bootId === bootId;
    const own = epoch(before.epoch + 1);
    const since = isSameBoot ? before.since : own;
    this.#journal = { ...this.#journal, epoch: own, bootId, since };
    this.hasLeft = false;
    this.#hasStopped = false;
    this.#worker = new Worker(
      {
        node: nodeName(this.name),
        epoch: own,
        sameBoot: isSameBoot,
        journalSince: since,
        executors: new Set(['shell', 'http', 'kubernetes']),
        processExecutors: new Set(),
        outsideExecutors: new Set(['kubernetes']),
        outputLimitBytes: 1_000,
        stopGraceMs: 1_000,
        drainMs: HOUR_MS,
        maxExecutions: Number(this.tags.max_executions ?? 0),
      },
      before,
    );
    this.tick();
  }

  /** Kills the node's process and its jobs. `isMachine`: also reboots the machine. */
  kill(isMachine: boolean): void {
    this.#worker = null;
    this.#frozen = null;
    this.running.clear();
    if (isMachine) this.#boots += 1;
  }

  freeze(): void {
    this.#frozen ??= [];
  }

  thaw(): void {
    const messages = this.#frozen ?? [];
    this.#frozen = null;
    for (const message of messages) this.receive(message);
    this.tick();
  }

  shutDown(): void {
    this.#step({ type: 'stop' });
    this.tick();
  }

  receive(message: ExecutorCommand): void {
    if (message.type === 'readOutput' || message.type === 'dropOutputs') return;
    if (this.#worker === null || !this.hasLink) return;
    if (this.#frozen !== null) this.#frozen.push(message);
    else if (message.type === 'attach') this.#claimed(this.#worker, message);
    else if (message.type === 'watchOutput') this.#step({ ...message, written: null });
    else if (message.type !== 'windDown' && message.type !== 'countRunning') this.#step(message);
    this.tick();
  }

  /** Ends an attempt. The job writes nothing. */
  end(id: AttemptId, error: string): void {
    if (!this.running.delete(id)) return;
    this.#surroundings.pods.delete(id);
    const output = new Uint8Array();
    this.#step({ type: 'ended', id, result: { success: error === '', error, output, droppedBytes: 0 } });
    this.tick();
  }

  /** Does everything that is due, and sets the timer for what is due next. */
  tick(): void {
    this.#timer?.cancel();
    if (this.#frozen !== null) return;
    for (;;) {
      this.#step({ type: 'tick' });
      const waitMs = (this.#worker?.nextDeadline() ?? Number.POSITIVE_INFINITY) - this.#surroundings.now.monoMs;
      if (waitMs <= 0) continue;
      if (waitMs < Number.POSITIVE_INFINITY) this.#timer = this.#surroundings.after(waitMs, () => this.tick());
      return;
    }
  }

  /** Decides whether to follow a new leader. */
  #claimed(worker: Worker, claim: Extract<ExecutorCommand, { type: 'attach' }>): void {
    const out: WorkerEffect[] = [];
    const verdict = worker.judge(claim, this.#surroundings.now, out);
    if (verdict === 'follow') this.#step(claim);
    else this.#send(claim.term, { type: 'attachRefused', ...verdict });
    for (const effect of out) this.#perform(effect);
  }

  #step(input: WorkerInput): void {
    const out: WorkerEffect[] = [];
    this.#worker?.step(input, this.#surroundings.now, out);
    for (const effect of out) this.#perform(effect);
  }

  #send(to: Term, event: ExecutorEvent): void {
    if (this.hasLink) this.#surroundings.send(to, event);
  }

  #perform(effect: WorkerEffect): void {
    if (effect.type === 'send') this.#send(effect.term, effect.event);
    else if (effect.type === 'begin') this.#begin(effect.start);
    else if (effect.type === 'release') {
      const job = this.running.get(effect.id)?.job;
      this.running.delete(effect.id);
      if (job !== undefined) this.#surroundings.show(job, 'is no longer watched by', this.name);
    } else if (effect.type === 'stopped') {
      this.#worker = null;
      this.#hasStopped = true;
    } else if (effect.type === 'halt') {
      const job = this.running.get(effect.id)?.job;
      if (job !== undefined) this.#surroundings.show(job, 'is stopped on', this.name);
      this.end(effect.id, 'signal: terminated');
    } else if (effect.type === 'journal') {
      for (const write of effect.writes) {
        if (write.type === 'entry') this.#entries.set(write.entry.id, write.entry);
        else if (write.type === 'forget') this.#entries.delete(write.id);
        else if (write.type === 'term') this.#journal = { ...this.#journal, ...write };
      }
      this.#step({ type: 'journalled' });
    }
  }

  #begin(start: AttemptStart): void {
    const { id, job, attempt, executor, cause, scheduledAtMs } = start;
    this.running.set(id, start);
    const { pods, now, show } = this.#surroundings;
    if (pods.has(id)) {
      show(job, 'is watched by', this.name);
      return;
    }
    if (executor === 'kubernetes') pods.add(id);
    const lateMs = cause === 'schedule' && attempt === 1 ? Number(now.wallNs / 1_000_000n) - scheduledAtMs : 0;
    const late = lateMs < 1_000 ? '' : `, ${durationText(lateMs)} late`;
    show(job, 'starts on', this.name, `${attempt === 1 ? '' : `, attempt ${attempt}`}${late}`);
  }
}

/** For example `1h5m` or `2.5s`. Tenths of seconds are only shown for less than a minute. */
export function durationText(durationMs: number): string {
  const tenths = Math.round(durationMs / 100);
  const seconds = tenths < 600 ? tenths / 10 : Math.round(tenths / 10);
  const parts = [
    [Math.floor(seconds / 3_600), 'h'],
    [Math.floor(seconds / 60) % 60, 'm'],
    [seconds % 60, 's'],
  ] as const;
  return parts.flatMap(([count, unit]) => (count === 0 ? [] : [`${count}${unit}`])).join('') || '0s';
}
