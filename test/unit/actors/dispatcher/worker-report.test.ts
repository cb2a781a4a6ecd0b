import { describe, expect, it } from 'vitest';
import { judgeReport } from '../../../../actors/dispatcher/core/open-attempts.ts';
import type { OpenAttempt } from '../../../../actors/dispatcher/core/types.ts';
import { attemptIdOf, epoch, nodeName, stamp, wallNs } from '../../../../src/common/units.ts';
import type { WorkerReport } from '../../../../src/state/runs/attempts/node-messages.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';

const node = nodeName('n0');
const id = attemptIdOf(stamp(1n), node);

const attempt = (life: number, fields: Partial<OpenAttempt> = {}): OpenAttempt => ({
  start: attemptStart(1n, { epoch: epoch(life) }),
  host: undefined,
  phase: 'starting',
  isPossiblySent: true,
  reassignedEpoch: null,
  firstSentAtMs: null,
  sentAtMs: null,
  leasedAtMs: 0,
  stopSentAtMs: null,
  startedAtNs: wallNs(7n),
  latestOutput: new Uint8Array(),
  ended: null,
  begunAtNs: null,
  isInterrupted: false,
  isRecordedLost: false,
  isUnheard: false,
  isHeld: false,
  ...fields,
});

const report = (fields: Partial<WorkerReport> = {}): WorkerReport => ({
  node,
  epoch: epoch(9),
  sameBoot: true,
  journalSince: epoch(5),
  running: [],
  finished: [],
  interrupted: [],
  ...fields,
});

const verdict = (of: OpenAttempt, by: WorkerReport) => judgeReport(by, () => false)(of);

describe('judgeReport for an attempt of an earlier epoch (P2)', () => {
  it("repeats the start request if the node's journal doesn't contain the attempt, because it never started", () => {
    expect(verdict(attempt(8), report())).toEqual({ type: 'again' });
    expect(verdict(attempt(5), report())).toEqual({ type: 'again' });
  });

  it('reports an attempt as lost if it was assigned before the current journal of its node was created', () => {
    const lost = { type: 'lost', startedAtNs: 7n, why: "may have been running before its node's journal begins" };
    expect(verdict(attempt(4), report())).toEqual(lost);
    expect(verdict(attempt(4), report({ epoch: epoch(12) }))).toEqual(lost);
    expect(verdict(attempt(4), report({ sameBoot: false }))).toMatchObject({ type: 'lost' });
  });

  it('reports an attempt as lost if its epoch is higher than that of its node, because the clock was set back', () => {
    expect(verdict(attempt(10), report())).toMatchObject({ type: 'lost' });
  });

  it("reports an attempt as lost if the state is an older copy and the node doesn't know the attempt", () => {
    const judge = judgeReport(report({ running: [id] }), () => true);
    expect(judge(attempt(9))).toEqual({ type: 'runs' });
    const why = 'may have run before the cluster came back from an older copy of its data';
    expect(judgeReport(report(), () => true)(attempt(9))).toEqual({ type: 'lost', startedAtNs: 7n, why });
  });

  it('reports an attempt as lost if its machine was rebooted in the meantime', () => {
    const why = 'may have been running when its machine was restarted';
    expect(verdict(attempt(8), report({ sameBoot: false }))).toEqual({ type: 'lost', startedAtNs: 7n, why });
  });

  it('names a damaged journal as the reason for a lost attempt, whether or not its start is still recorded', () => {
    const damaged = { sameBoot: false, isJournalDamaged: true };
    const lost = { type: 'lost', why: expect.stringContaining("its node's journal, which was damaged") };
    expect(verdict(attempt(8), report(damaged))).toMatchObject(lost);
    expect(verdict(attempt(8), report({ ...damaged, interrupted: [{ id, startedAtNs: wallNs(9n) }] }))).toMatchObject(
      lost,
    );
    expect(verdict(attempt(8), report({ ...damaged, finished: [id] }))).toEqual({ type: 'settled' });
  });

  it('repeats the start request if it was never sent, even after a reboot or with a new journal', () => {
    const unsent = attempt(4, { isPossiblySent: false });
    expect(verdict(unsent, report({ sameBoot: false }))).toEqual({ type: 'again' });
  });

  it('ignores an attempt that is already being reassigned to the current process of the node', () => {
    expect(verdict(attempt(8, { reassignedEpoch: epoch(9) }), report())).toEqual({ type: 'settled' });
    expect(verdict(attempt(7, { reassignedEpoch: epoch(8) }), report({ sameBoot: false }))).toEqual({
      type: 'again',
    });
  });
});

describe('judgeReport for an attempt of the current epoch', () => {
  it.each([
    ['the node has not received the start yet', attempt(9), {}, 'send'],
    ['the execution is running', attempt(9), { running: [id] }, 'runs'],
    ['the execution has ended', attempt(9), { finished: [id] }, 'settled'],
    ['the end of the execution is being committed', attempt(9, { phase: 'ending' }), {}, 'settled'],
    [
      'the node no longer knows the execution, because its end is committed',
      attempt(9, { phase: 'running' }),
      {},
      'settled',
    ],
  ])('returns the correct verdict if %s', (_, of, fields, type) => {
    expect(verdict(of, report(fields))).toEqual({ type });
  });
});
