import { expect, it } from 'vitest';
import { createFinishItem } from '../../../../../actors/dispatcher/core/finish-items.ts';
import { createWorkEnd } from '../../../../../actors/executor/core/tracked-attempts.ts';
import { decodeFrames, encodeFrame } from '../../../../../actors/executor/journal-format.ts';
import { messageCodec } from '../../../../../actors/transport/message-registry.ts';
import { monoMs, wallNs } from '../../../../../src/common/units.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import { locatePasswords, quotableOutput } from '../../../../../src/state/outputs/printed-passwords.ts';
import { type ResultDetails, readableBy } from '../../../../../src/state/runs/attempts/attempt-result.ts';
import type { FinishedWork } from '../../../../../src/state/runs/attempts/node-messages.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const details: ResultDetails = {
  values: { rows: '7' },
  outputTimes: Uint8Array.of(0, 5),
  droppedLines: 2,
  measured: { cpuMs: 5, exchange: 'GET /' },
  pod: { namespace: 'batch', name: 'a-1-x', node: 'node1', events: ['Pulled: done'] },
};

it('all details of a result reach the record of the attempt unchanged', () => {
  const harness = new StateHarness();
  harness.setJob('a');
  harness.launch('a', 10_000);
  const [begun] = harness.changesOf('attemptOpened');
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

  expect(harness.attemptsOfJob('a')).toMatchObject([{ state: { result: 'success' }, droppedBytes: 4, ...details }]);
});

it.each([
  ['a stop adds a line', 'request', 100, ''],
  ['the output is shortened', null, 20, ''],
  ['a processor adds a line', null, 100, 'checked\n'],
] as const)('a printed password is not quoted if %s', (_, stop, limitBytes, added) => {
  const harness = new StateHarness();
  harness.setJob('a');
  harness.launch('a', 10_000);
  const { start } = harness.changesOf('attemptOpened')[0] ?? expect.fail('no execution was started');
  const output = Buffer.from('trying sesame\nERROR: bad sesame\n');
  const printedPasswords = locatePasswords(output, [Buffer.from('sesame')]) ?? [];
  const result = { success: false, error: 'exit status 1', exitCode: 1, output, droppedBytes: 0, printedPasswords };
  const { id, job, assignedAtNs: atNs } = start;
  const finished = { ...createWorkEnd(job, result, stop, limitBytes), id, job, startedAtNs: atNs, finishedAtNs: atNs };
  const processed = Buffer.concat([finished.output, Buffer.from(added)]);
  const item = createFinishItem(
    { start },
    finished,
    processed,
    { wallNs: atNs, monoMs: monoMs(0) },
    { below: () => 0 },
    100,
  );

  const stored = Buffer.from(item.output).toString();
  expect(stored).toContain('bad sesame');
  expect(Buffer.from(quotableOutput(item.output, item.printedPasswords)).toString()).toBe(
    stored.replaceAll('sesame', '***'),
  );
  expect(JSON.stringify(item.ending)).not.toContain('sesame');
});

it('removes exactly the details that the oldest server in the cluster cannot read', () => {
  const namesAt = (level: number): readonly string[] => Object.keys(readableBy(level, { job: 'a', ...details }));
  expect(namesAt(oldestLevel - 1)).toEqual(['job']);
  expect(namesAt(oldestLevel)).toEqual(['job', ...Object.keys(details)]);
});
