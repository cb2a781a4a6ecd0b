import { cpSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Connections, limits } from '../../../../../src/executors/brokers/connections.ts';
import { createClientExecutors } from '../../../../../src/executors/brokers/executor.ts';
import { withFiles } from '../../../../../src/executors/brokers/runner.ts';
import {
  type ClientKind,
  clientKinds,
  type Executor,
  type ExecutorResult,
} from '../../../../../src/state/jobs/executors.ts';
import { errorsWithoutSettings, record } from '../../../../support/api/client-calls.ts';
import { GrpcTower } from '../../../../support/services/grpc-tower.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const dist = path.resolve(import.meta.dirname, '../../../../../dist');

interface Run {
  readonly ended: Promise<ExecutorResult>;
  stop(): void;
}

function run(executors: Readonly<Record<ClientKind, Executor>>, kind: ClientKind, config: Record<string, string>): Run {
  let handle = { stop: (_graceMs: number): void => undefined };
  const ended = new Promise<ExecutorResult>((resolve) => {
    const request = { executionId: '1-n0', jobName: 'bell', scheduledAtMs: 0, attempt: 1, outputLimitBytes: 1_000 };
    handle = executors[kind].start({ ...request, config }, { output: () => undefined, ended: resolve });
  });
  return { ended, stop: () => handle.stop(60_000) };
}

const closeAll = (executors: Readonly<Record<ClientKind, Executor>>): Promise<unknown> =>
  Promise.all(Object.values(executors).map((executor) => new Promise<void>((closed) => executor.close(closed))));

describe('the executors for brokers and services', () => {
  it('run in a separate process, and can be stopped', async () => {
    const tower = await GrpcTower.start({ reflects: true });
    const program = pathToFileURL(path.join(dist, 'bundle/src/executors/brokers/runner.js'));
    const executors = createClientExecutors(program);
    const url = `${tower.address}/bells.v1.Tower/Ring`;
    const { success, output } = await run(executors, 'grpc', { url, body: '{"bell_name":"tenor"}' }).ended;
    expect([success, JSON.parse(Buffer.from(output).toString())]).toMatchObject([true, { bellName: 'tenor' }]);
    const silent = run(executors, 'grpc', { url, body: '{"bell_name":"silent"}', headers: '["bell-key: last"]' });
    await tower.rung('last');
    silent.stop();
    expect(await silent.ended).toMatchObject({ success: false, error: 'context canceled' });
    await closeAll(executors);
    tower.stop();
  });

  it('load their clients from the bundle, without installed packages', async () => {
    const folder = new TemporaryFolder();
    for (const part of ['clients', 'src/executors', 'package.json'])
      cpSync(path.join(dist, 'bundle', part), path.join(folder.path, part), { recursive: true });
    const executors = createClientExecutors(pathToFileURL(path.join(folder.path, 'src/executors/brokers/runner.js')));
    const errors: Record<string, string> = {};
    for (const kind of clientKinds) errors[kind] = (await run(executors, kind, {}).ended).error;
    await closeAll(executors);
    folder.remove();
    expect(errors).toEqual(errorsWithoutSettings);
  });

  it('executors can read secrets from files, and never reveal them', async () => {
    const folder = new TemporaryFolder();
    folder.write('password', 's3cret\n');
    const config = { 'password.file': `${folder.path}/password`, url: 'nats://ann:s3cret@127.0.0.1:1', subject: 'a' };
    const text = await record('nats', { ...config, saslPassword: 's3cret', debug: 'yes' });
    expect(text).toMatch(
      /^failed: error connecting to NATS\nConfig: .*"url":"nats:\/\/\*\*\*@127.0.0.1:1".*\n.*REFUSED/is,
    );
    expect(text).not.toContain('s3cret');
    expect(withFiles(config)).toMatchObject({ password: 's3cret' });
    expect(await record('nats', { 'password.file': '/none' })).toMatch(/^failed: password.file: ENOENT/);
    folder.remove();
  });
});

describe('pooled connections of executors', () => {
  const never = new AbortController().signal;
  const opened: string[] = [];
  const closed: string[] = [];
  const losses = new Map<string, () => void>();
  const connections = new Connections<string, string>({
    open: async (name, lost) => {
      opened.push(name);
      losses.set(name, lost);
      return name;
    },
    close: async (name) => {
      closed.push(name);
    },
  });
  const use = (name: string): Promise<string> => connections.use(name, never, async (connection) => connection);

  it('connections are reused until an attempt fails or the connection is lost', async () => {
    expect([await use('a'), await use('a')]).toEqual(['a', 'a']);
    expect(opened).toEqual(['a']);
    await expect(connections.use('a', never, () => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
    await use('a');
    losses.get('a')?.();
    await use('a');
    expect(opened).toEqual(['a', 'a', 'a']);
    expect(closed).toEqual(['a', 'a']);
  });

  it('the number of connections is limited: idle ones are closed, and further attempts wait', async () => {
    let finish: () => void = () => undefined;
    const finished = new Promise<void>((resolve) => {
      finish = resolve;
    });
    const names = Array.from({ length: limits.maxConnectionsPerClientKind }, (_, index) => `b${index}`);
    const users = names.map((name) => connections.use(name, never, () => finished));
    const late = use('late');
    await new Promise((turn) => setImmediate(turn));
    expect(closed).toHaveLength(3);
    expect(opened).not.toContain('late');
    finish();
    await Promise.all([...users, late]);
    expect(opened).toContain('late');
    expect(opened.length - closed.length).toBe(limits.maxConnectionsPerClientKind);
  });

  it('a connection is closed after an idle minute, before a load balancer forgets it', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    await use('idle');
    await vi.advanceTimersByTimeAsync(59_000);
    expect(closed).not.toContain('idle');
    await vi.advanceTimersByTimeAsync(1_000);
    expect(closed).toContain('idle');
  });

  it('an attempt can be stopped while it waits for a response', async () => {
    const stopping = new AbortController();
    const stuck = connections.use('stuck', stopping.signal, () => new Promise(() => undefined));
    stopping.abort(new Error('stopped'));
    await expect(stuck).rejects.toThrow('stopped');
  });
});
