import type { TimeSliced } from '../../../src/common/time-slices.ts';
import type { NodeName } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { causeOf, namedValuesOf } from '../../../src/state/problems/causes.ts';
import type { ProblemCause } from '../../../src/state/problems/records.ts';
import { jobsText, measureOutputs, sizeText } from './disk-watch.ts';

const limits = {
  /** A problem opens when the state has this share of the size that a snapshot in etcd may have. */
  largeStateShare: 0.8,
  /** The problem lasts until the state is below this share, so that it doesn't come and go. */
  recoveredStateShare: 0.75,
} as const;

/** Distinguishes this problem from that about the leader's own disk. */
export const ETCD_KEY = 'etcd';

/**
 * Finds out whether the state outgrows etcd, or its snapshots fail. Without snapshots, the log grows until etcd is full.
 * `known` is the cause of the open problem. Returns null if there is no problem.
 */
export function* findEtcdCause(
  state: StateReads,
  gauges: ReadonlyMap<string, number>,
  node: NodeName,
  known: ProblemCause | undefined,
): TimeSliced<ProblemCause | null> {
  const limitBytes = gauges.get('etcd_state_limit_bytes');
  const stateBytes = gauges.get('etcd_state_bytes');
  if (limitBytes === undefined) return null;
  // A new leader hasn't measured the state yet.
  if (stateBytes === undefined) return known ?? null;
  const share = stateBytes / limitBytes;
  const hasFailed = share <= 1 && (gauges.get('etcd_snapshot_failures') ?? 0) > 0;
  const isLarge = share >= (known === undefined ? limits.largeStateShare : limits.recoveredStateShare);
  if (!hasFailed && !isLarge) return null;
  const etcdSnapshot = hasFailed ? 'failed' : String(Math.ceil(100 * share));
  if (known !== undefined && namedValuesOf(known).etcdSnapshot === etcdSnapshot) return known;
  const outputs = yield* measureOutputs(state);
  const sizes = { free: sizeText(Math.max(0, limitBytes - stateBytes)), outputs: sizeText(outputs.bytes) };
  return causeOf('disk_filling', { ...sizes, node, largestJobs: jobsText(outputs), etcdSnapshot }, ETCD_KEY);
}
