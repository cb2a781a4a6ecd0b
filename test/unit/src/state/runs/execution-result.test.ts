import { expect, it } from 'vitest';
import { createFinishItem } from '../../../../../actors/dispatcher/core/finish-items.ts';
import { createWorkEnd } from '../../../../../actors/executor/core/tracked-executions.ts';
import { decodeFrames, encodeFrame } from '../../../../../actors/executor/journal-format.ts';
import { messageCodec } from '../../../../../actors/transport/message-registry.ts';
import { monoMs, wallNs } from '../../../../../src/common/units.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { type ResultDetails, readableBy } from '../../../../../src/state/runs/attempts/execution-result.ts';
import type { FinishedWork } from '../../../../../src/state/runs/attempts/node-messages.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const details: ResultDetails = {
  values: { rows: '7' },
  outputTimes: Uint8Array.of(0, 5),
  droppedLines: 2,
  measured: { cpuMs: 5, exchange: 'GET /' },
  pod: { namespace: 'batch', name: 'a-1-x', node: 'node1', events: ['Pulled: done'] },
};

it('all details of a result reach the record of the execution unchanged', () => {
  const harness = new StateHarness();
  harness.setJob('a');
  harness.launch('a', 10_000);
  const [begun] = harness.changesOf('executionOpened');
  if (begun === undefined) throw new Error('no execution was started');
  const { start } = begun;
  const { id, job, executor, assignedAtNs: startedAtNs } = start;

  const output = Buffer.from('c\n');
  const ending = createWorkEnd('a', { success: true, error: '', output, droppedBytes: 4, ...details }, null, 100);
  const end = { ...ending, finishedAtNs: wallNs(startedAtNs + 5n) };
  const frame = encodeFrame([{ type: 'entry', entry: { id, job, executor, startedAtNs, process: null, end } }]);
  const write = decodeFrames(frame.bytes).writes[0]?.write;
  const entry = write?.type === 'entry' ? write.entry : undefined;
  const body = { type: 'executionFinished', id, job, startedAtNs, ...entry?.end };
  const message = messageCodec.encode({ to: 'dispatcher', from: 'executor', fromNode: null, body }, 'n0');
  const received = messageCodec.decode(message ?? new Uint8Array(), 'n0', 'n1').body as FinishedWork;
  const now = { wallNs: end.finishedAtNs, monoMs: monoMs(0) };
  const item = createFinishItem({ start }, received, received.output, now, { below: () => 0 }, 100);
  harness.apply({ type: 'finish', nowNs: now.wallNs, items: [item] });

  expect(harness.executions('a')).toMatchObject([{ state: { result: 'success' }, droppedBytes: 4, ...details }]);
});

it('removes exactly the details that the oldest server in the cluster cannot read', () => {
  const namesAt = (level: number): readonly string[] => Object.keys(readableBy(level, { job: 'a', ...details }));
  expect(namesAt(oldestLevel - 1)).toEqual(['job']);
  expect(namesAt(oldestLevel)).toEqual(['job', ...Object.keys(details)]);
});
