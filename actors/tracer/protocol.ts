import type { JobName, Stamp, WallNs } from '../../src/common/units.ts';
import type { LeadershipEvent } from '../log/protocol.ts';
import type { StateEvent } from '../state/protocol.ts';

/** An output processor has handled the output of an attempt. */
export interface ProcessorRun {
  readonly type: 'processorRan';
  readonly processor: string;
  readonly attemptId: string;
  readonly job: JobName;
  readonly runStamp: Stamp;
  readonly startedAtNs: WallNs;
  readonly finishedAtNs: WallNs;
  /** The error message. Null if the processor succeeded. */
  readonly failure: string | null;
}

/** Messages that `tracer` accepts. It sends spans to the collector. */
export type TracerCommand = LeadershipEvent | StateEvent | ProcessorRun;
