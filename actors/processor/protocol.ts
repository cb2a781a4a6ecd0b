import type { StringMap } from '../../src/common/string-map.ts';
import type { ExecutionId, JobName, NodeName, Stamp, WallMs, WallNs } from '../../src/common/units.ts';
import type { Ref } from '../../src/runtime/types.ts';

/** Messages that `processor` accepts. Each contains the output of a finished attempt. */
export type ProcessorCommand = {
  readonly type: 'process';
  readonly id: ExecutionId;
  readonly job: JobName;
  readonly node: NodeName;
  readonly success: boolean;
  readonly runStamp: Stamp;
  readonly attempt: number;
  readonly scheduledAtMs: WallMs;
  readonly startedAtNs: WallNs;
  readonly finishedAtNs: WallNs;
  readonly output: Uint8Array;
  /** Number of bytes that are missing at the beginning of the output, because it was too long. */
  readonly droppedBytes?: number;
  readonly processors: Readonly<Record<string, StringMap>>;
  readonly answerTo: Ref<ProcessorEvent>;
};

/**
 * The response to `process`, which is sent exactly once. `output` is the output to store. Processors that have failed
 * leave it unchanged.
 */
export type ProcessorEvent = {
  readonly type: 'processed';
  readonly id: ExecutionId;
  readonly output: Uint8Array;
};
