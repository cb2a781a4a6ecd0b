import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import path from 'node:path';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LogFrames } from '../../../../../src/executors/container/engine.ts';
import { createContainerExecutor } from '../../../../../src/executors/container/executor.ts';
import { attemptLimits } from '../../../../../src/executors/limits.ts';
import type { Executor, ExecutorResult } from '../../../../../src/state/jobs/executors.ts';
import { HeldTimers } from '../../../../support/fakes/held-timers.ts';
import { places } from '../../../../support/processes/kept-executor.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const frame = (stream: number, text: Uint8Array): Buffer => {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(text.length, 4);
  return Buffer.concat([header, text]);
};

describe('log frames of a container engine', () => {
  it('the output of a container is decoded correctly, no matter how the stream is split into chunks', () => {
    const frames = fc.array(fc.tuple(fc.constantFrom(1, 2), fc.uint8Array({ maxLength: 300 })), { maxLength: 8 });
    fc.assert(
      fc.property(frames, fc.infiniteStream(fc.integer({ min: 1, max: 40 })), (written, sizes) => {
        const sent = Buffer.concat(written.map(([stream, text]) => frame(stream, text)));
        const reader = new LogFrames();
        const read: Uint8Array[] = [];
        for (let at = 0; at < sent.length; ) {
          const size = sizes.next().value ?? 1;
          read.push(...reader.read(sent.subarray(at, at + size)));
          at += size;
        }
        expect(Buffer.concat(read)).toEqual(Buffer.concat(written.map(([, text]) => text)));
      }),
    );
  });
});

/**
 * Runs a job on a fake container engine, whose container prints `ding`. If `silentAt` is given, the engine doesn't
 * respond to this call, and the job is stopped during the call. `lateOutput` arrives after the end of the container,
 * while the executor is busy until its time for the rest of the output is over.
 */
async function runOnEngine(
  place: (executor: Executor) => Executor,
  state: Readonly<Record<string, unknown>>,
  silentAt: string | null = null,
  lateOutput: string | null = null,
): Promise<ExecutorResult> {
  const folder = new TemporaryFolder();
  const socket = path.join(folder.path, 'engine.sock');
  const asked: string[] = [];
  const { engineCallTimeoutMs, outputDrainMs } = attemptLimits;
  const timers = new HeldTimers([engineCallTimeoutMs, outputDrainMs]);
  async function writeOutput(response: ServerResponse): Promise<void> {
    response.write(frame(1, Buffer.from('ding')));
    if (lateOutput === null) return void response.end();
    // Like a real timer, this one must not fire while the event loop reads.
    do await new Promise(setImmediate);
    while (timers.count(outputDrainMs) === 0);
    response.end(frame(1, Buffer.from(lateOutput)));
    timers.fire(outputDrainMs);
  }
  const server = createServer((request, response) => {
    const { url = '' } = request;
    const call = url.startsWith('/images/') ? 'pull' : (/([a-z]+)(?:\?.*)?$/.exec(url)?.[1] ?? '');
    asked.push(call);
    if (call === silentAt) return;
    if (call === 'create') response.writeHead(201).end('{"Id":"c1"}');
    else if (call === 'attach') void writeOutput(response);
    else if (call === 'json') response.end(url.includes('c1') ? JSON.stringify({ State: state }) : '[]');
    else response.writeHead(204).end();
  });
  server.listen(socket);
  await once(server, 'listening');
  const executor = place(createContainerExecutor({ socket, nodeKey: 'bells', stopGraceMs: 10_000, timers }));
  const request = { executionId: '1-n0', jobName: 'bell', scheduledAtMs: 0, attempt: 1, outputLimitBytes: 1_000 };
  const result = await new Promise<ExecutorResult>((ended) => {
    const handle = executor.start(
      { ...request, config: { image: 'bells', pull: 'always' } },
      { output: () => undefined, ended },
    );
    if (silentAt === null) return;
    void waitUntil(() => asked.includes(silentAt), { what: 'the engine receives the call' }).then(() => {
      handle.stop(0);
      setTimeout(() => timers.fire(attemptLimits.engineCallTimeoutMs), 1);
    });
  });
  await new Promise<void>((closed) => executor.close(closed));
  server.closeAllConnections();
  server.close();
  folder.remove();
  return result;
}

describe.each(places)('a container job in %s', (_place, place) => {
  const ended = { Status: 'exited', ExitCode: 0 };

  it.each([
    ['a short rest', 4],
    ['a rest that needs many reads', 8 << 20],
  ])('loses no output if the executor is busy when the container ends: %s', async (_, bytes) => {
    const { output, droppedBytes } = await runOnEngine(place, ended, null, 'x'.repeat(bytes));
    expect(output.length + droppedBytes).toBe('ding'.length + bytes);
  });

  it.each([
    ['a container with exit code 0 succeeds', ended, ''],
    [
      'a container that ran out of memory fails with this reason',
      { ...ended, ExitCode: 1, OOMKilled: true },
      'exit status 1: out of memory',
    ],
    ['a container without an exit code fails', { Status: 'exited' }, expect.stringMatching(/no exit code.*exited/)],
    [
      'a container that never started fails',
      { ...ended, Status: 'created' },
      expect.stringMatching(/no exit code.*created/),
    ],
  ])('%s', async (_, state, error) => {
    const result = await runOnEngine(place, state);
    expect(result).toMatchObject({ success: error === '', error });
    expect(Buffer.from(result.output).toString()).toBe('ding');
  });

  it.each([
    ['pull', 'stopped while its image was being pulled'],
    ['wait', 'the engine does not report that the killed container has ended'],
  ])('a container job can be stopped while the engine does not respond to its %s', async (call, error) => {
    const result = await runOnEngine(place, { Status: 'running' }, call);
    expect(result).toMatchObject({ success: false, error: `container: ${error}` });
  });
});
