import type { JobName, NodeName, Stamp, WallMs } from '../../../src/common/units.ts';
import type { Target } from '../../../src/state/runs/records.ts';

interface LateRun {
  /** Null until the state has opened the run. */
  runStamp: Stamp | null;
  /** The command that launches it. Null once its outcome is known, or before it is proposed. */
  proposal: number | null;
  /** The nodes on which its first attempt waits or runs. */
  readonly nodes: Set<NodeName>;
}

/** A node on which the next late run of a job can have its turn. */
export type FreedTurn = readonly [job: JobName, node: NodeName];

/** Due times that catch-up releases together would have been apart. So they start in order, one at a time on each node. */
export class LateTurns {
  /** By job and due time. */
  readonly #runs = new Map<JobName, Map<WallMs, LateRun>>();
  /** The launches whose outcome isn't known yet. */
  #unconfirmed: { readonly job: JobName; readonly dueMs: WallMs; readonly run: LateRun }[] = [];

  has(job: JobName): boolean {
    return this.#runs.has(job);
  }

  isBehind(job: JobName, dueMs: WallMs, node: NodeName): boolean {
    for (const [otherMs, { nodes }] of this.#runs.get(job) ?? []) if (otherMs < dueMs && nodes.has(node)) return true;
    return false;
  }

  /** Lets a run take turns on these nodes. Returns them, with a mark on those where it has to wait. */
  join(job: JobName, dueMs: WallMs, runStamp: Stamp | null, targets: readonly Target[]): readonly Target[] {
    if (targets.length === 0) return targets;
    const ofJob = this.#runs.get(job) ?? new Map<WallMs, LateRun>();
    this.#runs.set(job, ofJob);
    const run = ofJob.get(dueMs) ?? { runStamp, proposal: null, nodes: new Set() };
    ofJob.set(dueMs, run);
    if (run.runStamp === null) this.#unconfirmed.push({ job, dueMs, run });
    for (const { node } of targets) run.nodes.add(node);
    return targets.map((target) => (this.isBehind(job, dueMs, target.node) ? { ...target, isBehind: true } : target));
  }

  proposed(proposal: number, launches: readonly { readonly name: JobName; readonly scheduledAtMs: WallMs }[]): void {
    for (const { name, scheduledAtMs } of this.#unconfirmed.length === 0 ? [] : launches) {
      const run = this.#runs.get(name)?.get(scheduledAtMs);
      if (run !== undefined) run.proposal = proposal;
    }
  }

  runBegan(job: JobName, dueMs: WallMs, runStamp: Stamp): void {
    const run = this.#runs.get(job)?.get(dueMs);
    if (run !== undefined) run.runStamp ??= runStamp;
  }

  /** A launch may have been refused, or skipped by the state. Nothing must wait for it then. */
  proposalEnded(proposal: number): readonly FreedTurn[] {
    const ended = this.#unconfirmed.filter(({ run }) => run.proposal === proposal);
    if (ended.length === 0) return [];
    this.#unconfirmed = this.#unconfirmed.filter(({ run }) => run.proposal !== proposal);
    return ended.flatMap(({ job, dueMs, run }) => (run.runStamp === null ? this.#remove(job, dueMs) : []));
  }

  /** Without `node`, the whole run has ended. */
  ended(job: JobName, runStamp: Stamp, node?: NodeName): readonly FreedTurn[] {
    for (const [dueMs, run] of this.#runs.get(job) ?? []) {
      if (run.runStamp !== runStamp) continue;
      if (node === undefined) return this.#remove(job, dueMs);
      return run.nodes.delete(node) ? [[job, node]] : [];
    }
    return [];
  }

  jobRenamed(from: JobName, to: JobName): void {
    const ofJob = this.#runs.get(from);
    this.#runs.delete(from);
    if (ofJob !== undefined) this.#runs.set(to, new Map([...ofJob].filter(([, { runStamp }]) => runStamp !== null)));
  }

  jobDeleted(job: JobName): void {
    this.#runs.delete(job);
  }

  clear(): void {
    this.#runs.clear();
    this.#unconfirmed = [];
  }

  #remove(job: JobName, dueMs: WallMs): readonly FreedTurn[] {
    const ofJob = this.#runs.get(job);
    const nodes = ofJob?.get(dueMs)?.nodes ?? [];
    ofJob?.delete(dueMs);
    if (ofJob?.size === 0) this.#runs.delete(job);
    return [...nodes].map((node) => [job, node]);
  }
}
