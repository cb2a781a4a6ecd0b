import { existsSync, readdirSync, statSync, truncateSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { OutputFiles } from '../../../../actors/executor/output-files.ts';
import { type AttemptId, jobName } from '../../../../src/common/units.ts';
import { recordOutput } from '../../../../src/executors/output-recorder.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import type { ExecutorResult } from '../../../../src/state/jobs/executors.ts';
import { outputLimits } from '../../../../src/state/outputs/limits.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
beforeEach(() => {
  folder = new TemporaryFolder();
});
afterEach(() => folder.remove());

const dayMs = 86_400_000;
const pathOf = (name = ''): string => join(folder.path, 'outputs', name);
const succeeded: ExecutorResult = { success: true, error: '', output: new Uint8Array(0), droppedBytes: 1 };
const ignored = { output: () => undefined, ended: () => undefined };
const startOf = (id: string, processors = {}, job = 'a') => ({ id: id as AttemptId, job: jobName(job), processors });
const long = 'x'.repeat(30_000);

function open(maxBytes = 130_000, running: readonly string[] = []): OutputFiles {
  const uploads = {
    folder: join(folder.path, 'uploads'),
    accounts: {},
    send: () => Promise.reject(new Error('there is no storage')),
    timers: systemTimers,
    nowMs: Date.now,
    errorChanged: () => undefined,
  };
  const options = { uploads, quota: { folder: pathOf(), maxBytes }, maxAgeMs: dayMs, storedBytes: 2_000 };
  const files = new OutputFiles(options, new ActorHarness<never>().context.log);
  files.resume(running);
  return files;
}

function run(files: OutputFiles, id: string, chunks: readonly string[], result = succeeded, job = 'a'): void {
  const events = files.follow(startOf(id, {}, job), false, ignored);
  for (const chunk of chunks) events.output(Buffer.from(chunk));
  events.ended(result);
}

async function read(files: OutputFiles, id: string, offset = 0, maxBytes = 100_000): Promise<string | null> {
  const piece = await files.read(id, offset, maxBytes);
  return piece && Buffer.from(piece.bytes).toString();
}

it('a short output never touches the disk', () => {
  run(open(), '1-n', ['one\n']);
  expect(existsSync(pathOf())).toBe(false);
});

it('a long output is kept from its first byte, with its error, and only for the user of the node', async () => {
  const files = open();
  run(files, '1-n/..', ['first\n', long, '\n'], { ...succeeded, success: false, error: 'exit status 3' });
  expect(await read(files, '1-n/..')).toBe(`first\n${long}\n[carillon: exit status 3]\n`);
  expect(await read(files, '1-n/..', 2, 3)).toBe('rst');
  expect(statSync(pathOf('1-n%2F...log')).mode & 0o777).toBe(0o600);
});

it('the oldest outputs give way to a new one', () => {
  const files = open();
  for (const second of [1, 2, 3, 4, 5]) {
    run(files, `${second}-n`, [long]);
    utimesSync(pathOf(`${second}-n.log`), second, second);
  }
  expect(readdirSync(pathOf()).filter((name) => name.endsWith('.log'))).toEqual([
    '2-n.log',
    '3-n.log',
    '4-n.log',
    '5-n.log',
  ]);
});

const flood = Array.from({ length: 20 }, (_, at) => String(at % 10).repeat(10_000));

it('an output that exceeds the limit keeps its beginning, and leaves the other outputs alone', async () => {
  const files = open();
  for (const id of ['1-n', '2-n', '3-n']) run(files, id, [long]);
  run(files, '4-n', flood);
  for (const id of ['1-n', '2-n', '3-n']) expect(await read(files, id)).toBe(long);
  const note = '[carillon: the rest is missing, because the node had no more space for this output]';
  expect(await read(files, '4-n')).toBe(`${flood.join('').slice(0, 32_500)}\n${note}\n`);
  expect((await files.read('4-n', 0, 0))?.isPartial).toBe(true);
  expect((await files.read('1-n', 0, 0))?.isPartial).toBeUndefined();
});

it('a job that exceeds the limit in each run only replaces its own outputs', async () => {
  const files = open();
  run(files, '1-n', [long], succeeded, 'other');
  utimesSync(pathOf('1-n.log'), 1, 1);
  for (let at = 2; at <= 9; at += 1) run(files, `${at}-n`, flood);
  expect(await read(files, '1-n')).toBe(long);
  expect(await read(files, '9-n', 0, 3)).toBe('000');
});

it('if running attempts have taken all the space, a further one keeps what it has written', async () => {
  const files = open();
  const [late, ...others] = [1, 2, 3, 4, 5].map((at) => files.follow(startOf(`${at}-n`), false, ignored));
  late?.output(Buffer.from('y'.repeat(5_000)));
  for (const events of others) events.output(Buffer.from(long));
  late?.output(Buffer.from('y'.repeat(20_000)));
  late?.ended(succeeded);
  expect(await read(files, '1-n')).toMatch(/^y{5000}\n\[carillon: the rest is missing/);
});

it('nothing is kept of an output that its executor has cut', () => {
  const files = open();
  run(files, '2-n', [], { ...succeeded, output: Buffer.from(long) });
  expect(readdirSync(pathOf())).toEqual([]);
});

it('nothing is kept with the limit 0, or if a plugin may remove passwords from the output', () => {
  expect(open(0).begin(startOf('1-n')).whole).toBeNull();
  expect(open().begin(startOf('1-n', { redact: {} })).whole).toBeNull();
  expect(open().begin(startOf('1-n', { syslog: {} })).whole).not.toBeNull();
});

it('a file that a power cut has shortened is not served', async () => {
  const files = open();
  run(files, '1-n', [long]);
  truncateSync(pathOf('1-n.log'), 4_096);
  expect(await read(files, '1-n')).toBeNull();
});

it('outputs are deleted when they are too old, or when a server no longer stores their attempts', () => {
  const files = open();
  for (const id of ['1-n', '2-n']) run(files, id, [long]);
  files.drop(['1-n']);
  expect(files.cleanUp(Date.now())).toEqual([{ id: '2-n', job: 'a' }]);
  expect(files.cleanUp(Date.now() + 2 * dayMs)).toEqual([]);
  expect(readdirSync(pathOf())).toEqual([]);
});

it('many outputs are checked in turns', () => {
  const files = open(1 << 30);
  for (let at = 0; at <= outputLimits.checkedOutputs; at += 1) run(files, `${at}-n`, [long.slice(0, 2_001)]);
  const turns = [1, 2, 3].map(() => files.cleanUp(Date.now()).length);
  expect(turns).toEqual([outputLimits.checkedOutputs, 1, outputLimits.checkedOutputs]);
});

it('after a restart, the output of a continued attempt is completed, and that of a lost one is deleted', async () => {
  const continued = recordOutput(open().begin(startOf('1-n')), ignored);
  continued.output(Buffer.from(long));
  folder.write('outputs/2-n.log', long);
  const restarted = open(undefined, ['1-n']);
  restarted.cleanUp(Date.now());
  expect(readdirSync(pathOf())).toEqual(['1-n.log']);
  expect(await read(restarted, '1-n')).toBeNull();
  continued.output(Buffer.from('end'));
  continued.ended(succeeded);
  expect(await read(restarted, '1-n')).toBe(`${long}end`);
});
