import { type Cluster, MEMBERS_SETTLE_MS } from '../actions/harness/cluster.ts';
import { HOUR_MS, MINUTE_MS } from '../actions/harness/starts.ts';

/*
 * Twins must not differ by chance, so no two things may happen at nearly the same time. Jobs are due at the beginning of
 * a round, and its steps follow later. Each duration is a little longer than a number of rounds.
 */

export interface Pace {
  readonly roundMs: number;
  /** When the steps of a round are taken. */
  readonly stepsAtMs: number;
  /** Whether the agents are outbound. Only these stay members while time is skipped. */
  readonly isOutbound: boolean;
  /** Called when the jobs have been created. */
  begin(cluster: Cluster): Promise<void>;
  /** Lets the time pass from the steps of a round, over the next due time, until `untilMs`. */
  pass(cluster: Cluster, dueMs: number, untilMs: number): Promise<void>;
}

/** Short jobs and their chains have ended after this time. */
const SETTLING_MS = 8_000;
/** A short job starts within this time after the one before it. */
const NEXT_START_MS = 500;
/** The timers of the skipped time fire this long before anything else happens. */
const WAKING_MS = 3_000;

/** Hours open an hour before a due time. If the time were skipped between their cycles, the rest would race with that due time. */
async function finishCycles(cluster: Cluster): Promise<void> {
  const isBusy = (): boolean => (cluster.starts.at(-1)?.startMs ?? 0) > cluster.nowMs - NEXT_START_MS;
  while (isBusy()) await cluster.runFor(NEXT_START_MS);
}

export const paces = {
  minutes: {
    roundMs: 30_000,
    stepsAtMs: 10_000,
    isOutbound: false,
    begin: async () => undefined,
    pass: (cluster, _, untilMs) => cluster.runTo(untilMs),
  },
  days: {
    roundMs: 6 * HOUR_MS,
    // By then, children no longer wait for absent hosts, but these can still catch up.
    stepsAtMs: 20 * MINUTE_MS + 10_000,
    isOutbound: true,
    async begin(cluster) {
      await cluster.runFor(MEMBERS_SETTLE_MS);
      cluster.skipTo(20 * MINUTE_MS);
    },
    async pass(cluster, dueMs, untilMs) {
      await cluster.runFor(SETTLING_MS);
      cluster.skipTo(dueMs - HOUR_MS);
      await cluster.runFor(WAKING_MS);
      await finishCycles(cluster);
      cluster.skipTo(dueMs - WAKING_MS);
      await cluster.runTo(dueMs + WAKING_MS);
      cluster.skipTo(untilMs - SETTLING_MS);
      await cluster.runTo(untilMs);
    },
  },
} as const satisfies Record<string, Pace>;

export type PaceName = keyof typeof paces;
