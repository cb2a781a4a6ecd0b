import type { LeadershipEvent } from '../log/protocol.ts';

/** Messages that `monitor` accepts. It reports what it finds in the log of the node and in a gauge. */
export type MonitorCommand = LeadershipEvent;
