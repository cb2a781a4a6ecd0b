import { expect } from 'vitest';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { JobHistory } from './mirror.ts';
import type { OneNode } from './one-node.ts';
import { lostLease } from './starts.ts';
import type { Tally } from './tally.ts';

export interface LossOptions {
  readonly under: OneNode;
  /** The latest time that the clock had shown before the last crash of the machine. */
  readonly diedAtMs: number;
  readonly tally: Tally;
}

/** The start was already in the journal when the node crashed, but the process hadn't been started yet. */
const interrupted = /was running when its node was restarted/;

/**
 * P2: an attempt is only recorded as lost if it ran or may have run. If it never began, there are only three possible
 * reasons: its start was already in the journal, its node was silent for the duration of its lease, or the machine
 * crashed after the launch was committed, which may have damaged the journal.
 */
export function checkLosses({ job, executions }: JobHistory, { under, diedAtMs, tally }: LossOptions): void {
  for (const attempt of executions) {
    const { state, stamp, node } = attempt;
    if (firstResultOf({ state }) !== 'lost' || Number(stamp / 1_000_000n) <= diedAtMs) continue;
    tally.count('P2: lost execution that may have run');
    if (under.machine.startsOf(`${stamp}-${node}`) > 0) continue;
    const output = Buffer.from(under.read()?.output(attempt) ?? new Uint8Array()).toString();
    if (lostLease.test(output) || interrupted.test(output)) continue;
    expect.fail(`P2: ${stamp}-${node} of ${job.name} never began, but is recorded as lost: ${output}`);
  }
}
