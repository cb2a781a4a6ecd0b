import { describe, expect, it } from 'vitest';
import { judgeEnd } from '../../../../actors/executor/core/interruption.ts';
import { createWorkEnd } from '../../../../actors/executor/core/tracked-attempts.ts';
import type { EndedInput } from '../../../../actors/executor/core/types.ts';
import { type AttemptId, wallNs } from '../../../../src/common/units.ts';

const exited = { success: true, error: '', output: new Uint8Array(0), droppedBytes: 0, exitCode: 0 };
const tooLate = { ...exited, hadEndedBeforeStop: true };
const untouched = { stop: null, isRevoked: false, isLapsed: false } as const;
const ofOldKeeper = { finishedAtNs: wallNs(1n), isRevoked: false };

type Row = readonly [title: string, Partial<EndedInput>, Partial<Parameters<typeof judgeEnd>[1]>];

function endOf(input: Row[1], node: Row[2]) {
  const ended = { type: 'ended', id: '1-n0' as AttemptId, result: exited, ...input } as const;
  const { result, stop } = judgeEnd(ended, { ...untouched, ...node });
  return createWorkEnd('backup', result, stop, 1_000);
}

describe('an attempt that exits with 0', () => {
  it.each<Row>([
    ['the guard has stopped it', { isStoppedByGuard: true, result: tooLate }, { isLapsed: true }],
    ['a keeper of release 0.10 has revoked it', { kept: { ...ofOldKeeper, isRevoked: true } }, {}],
    ['its node has stopped it in a keeper of release 0.10', { kept: ofOldKeeper }, { stop: 'node' }],
    ['an earlier process of its node has stopped it', { kept: { ...ofOldKeeper, stoppedBy: 'node' } }, {}],
    ['its code means that there was nothing to do', { result: { ...exited, hadNothingToDo: true } }, { stop: 'node' }],
  ])('has failed if %s', (_, input, node) => {
    const { success, hadNothingToDo, isFinal } = endOf(input, node);
    expect([success, hadNothingToDo, isFinal]).toEqual([false, undefined, undefined]);
  });

  it.each<Row>([
    ['the signal of a shutdown found no process', { result: tooLate }, { stop: 'node' }],
    ['the signal of a request found no process', { result: tooLate }, { stop: 'request' }],
    ['it ended while its node was frozen', { result: tooLate }, { stop: 'node', isRevoked: true, isLapsed: true }],
    ['the stop reached its keeper too late', { kept: { ...ofOldKeeper, stoppedBy: 'nobody' } }, { stop: 'node' }],
  ])('has succeeded if %s', (_, input, node) => {
    expect(endOf(input, node)).toMatchObject({ success: true, output: new Uint8Array(0) });
  });
});
