import type { NodeName, WallMs } from '../../../src/common/units.ts';
import type { MetricsSource } from '../../../src/runtime/counters.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { TaggedNode } from '../../../src/state/nodes/live-tags.ts';
import { diskFullTag } from '../../../src/state/nodes/targets.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import { problemKeys } from '../../../src/state/problems/problem-reads.ts';
import type { ReportFinding } from '../../../src/state/problems/records.ts';
import type { MembershipCommand } from '../../membership/protocol.ts';

interface Sources {
  readonly state: Pick<StateReads, 'get' | 'single'>;
  readonly metrics: Pick<MetricsSource, 'readGauges'>;
  readonly node: { readonly name: NodeName };
  readonly nowMs: () => WallMs;
}

/** Returns the message with which this server corrects what it announces about its disk. Null if that is still true. */
export function findDiskAnnouncement(
  { metrics, node, nowMs }: Sources,
  members: readonly TaggedNode[],
): MembershipCommand | null {
  const own = members.find(({ name }) => name === node.name);
  const isFull = isDiskFull(metrics);
  if (own === undefined || isFull === (own.tags[diskFullTag] !== undefined)) return null;
  return { type: 'announceFullDisk', sinceMs: isFull ? Math.trunc(nowMs()) : null };
}

const isDiskFull = (metrics: Sources['metrics']): boolean => metrics.readGauges().get('log_disk_full') === 1;

/**
 * A leader whose disk is full can store neither starts nor the reason. The runs that it records afterwards look like
 * those of an outage, so it remembers when its disk was full, and then corrects the cause of their problem.
 */
export class FullDisk {
  readonly #sources: Sources;
  #period: { readonly fromMs: WallMs; readonly toMs: WallMs } | null = null;
  #isFull = false;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Must be called every second. */
  observe(isLeader: boolean): void {
    const { metrics, nowMs } = this.#sources;
    const earlier = this.#isFull ? this.#period : null;
    this.#isFull = isLeader && isDiskFull(metrics);
    if (this.#isFull) this.#period = { fromMs: earlier?.fromMs ?? nowMs(), toMs: nowMs() };
  }

  /** Returns why a run with this due time hasn't started. Undefined unless the disk has been full since then. */
  explainDelay(dueAtMs: WallMs): string | undefined {
    const isHeld = this.#isFull || dueAtMs <= (this.#period?.toMs ?? 0);
    return isHeld ? `the leader ${this.#sources.node.name} has run out of disk space` : undefined;
  }

  /** Returns the true cause of the latest outage, if the disk was full during it, and this isn't stored yet. */
  findCorrection(): ReportFinding | null {
    const { state, node } = this.#sources;
    if (this.#period === null) return null;
    const id = state.get('problemIndex', problemKeys.cause(causeOf('no_server')));
    const outage = id === undefined ? undefined : state.get('problems', id);
    if (outage?.cause.code !== 'no_server') return null;
    const overlaps = outage.openedMs <= this.#period.toMs && outage.lastMs >= this.#period.fromMs;
    return overlaps ? { cause: causeOf('disk_full', { server: node.name }, ''), isReported: false } : null;
  }
}
