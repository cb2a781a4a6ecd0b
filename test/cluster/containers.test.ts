import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { createContainerExecutor, limits } from '../../src/executors/container/executor.ts';
import { systemTimers, type Timers } from '../../src/platform/timers.ts';
import type { AttemptHandle, Executor, ExecutorResult } from '../../src/state/jobs/executors.ts';
import { HeldTimers } from '../support/fakes/held-timers.ts';
import { places } from '../support/processes/kept-executor.ts';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { scriptConfig } from '../support/processes/shell-jobs.ts';
import { onlyInFull, sampleOf } from '../support/sample.ts';
import { image, Podman, podmanPrograms, registryLogin } from '../support/services/podman.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';

const started = await Podman.start();
const why = typeof started === 'string' ? started : '';
// If Podman isn't available, the suite is skipped, so this value isn't used.
const podman = started as Podman;

afterAll(() => (why === '' ? podman.dispose() : undefined));

describe.skipIf(why !== '').each(sampleOf(places))(
  `container jobs in %s on Podman${why === '' ? '' : ` (skipped: ${why})`}`,
  { ...needs(...podmanPrograms), timeout: 120_000 },
  (_place, place) => {
    const executors: Executor[] = [];
    const open = (nodeKey = 'bells', timers: Timers = systemTimers): Executor => {
      const executor = place(createContainerExecutor({ socket: podman.socket, nodeKey, stopGraceMs: 10_000, timers }));
      executors.push(executor);
      return executor;
    };
    afterEach(async () => {
      await Promise.all(executors.splice(0).map((executor) => new Promise<void>((done) => executor.close(done))));
      // The engine may remove the last container after a delay.
      await waitUntil(() => podman.containers().length === 0, { what: 'no container is left' });
    });

    interface Running {
      readonly handle: AttemptHandle;
      readonly result: Promise<ExecutorResult & { readonly text: string }>;
      /** Resolves when the output contains this text. */
      readonly wrote: (text: string) => Promise<void>;
    }

    let count = 0;
    function begin(config: Readonly<Record<string, string>>, executor = open()): Running {
      count += 1;
      const request = {
        executionId: `${count}-n0`,
        jobName: 'bell',
        scheduledAtMs: 0,
        attempt: 1,
        outputLimitBytes: 1_000,
      };
      let written = '';
      const awaited = new Map<string, () => void>();
      let handle: AttemptHandle | null = null;
      const result = new Promise<ExecutorResult & { readonly text: string }>((resolve) => {
        const ended = (one: ExecutorResult): void => resolve({ ...one, text: Buffer.from(one.output).toString() });
        const output = (chunk: Uint8Array): void => {
          written += Buffer.from(chunk).toString();
          for (const [text, done] of awaited) if (written.includes(text)) done();
        };
        handle = executor.start({ ...request, config: { image, ...config } }, { output, ended });
      });
      const wrote = (text: string): Promise<void> => new Promise((done) => void awaited.set(text, done));
      return { handle: handle!, result, wrote };
    }

    it('container jobs run a command with the configured variables, mounts, directory, user and limits', async () => {
      const memory = 'cat /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory.max 2>/dev/null';
      const command = `echo "$BELL $CARILLON_JOB_NAME"; pwd; id -u; ls /bells >&2; touch /bells/x || ${memory} || exit 3`;
      const places = { cwd: '/tmp', user: '7', mounts: `${import.meta.dirname}/support/fleet:/bells:ro` };
      const config = { ...places, env: 'BELL=ding', mem_limit: '64mb', cpus: '0.5' };
      const { success, error, text } = await begin({ ...config, command, success_codes: '3' }).result;
      expect({ success, error }).toEqual({ success: true, error: '' });
      const files = readdirSync(`${import.meta.dirname}/support/fleet`);
      const lines = [
        'ding bell',
        '/tmp',
        '7',
        ...files,
        'touch: /bells/x: Read-only file system',
        String(64 << 20),
        '',
      ];
      // The engine reads stdout and stderr separately, so lines of one may overtake those of the other.
      expect(text.split('\n').sort()).toEqual(lines.sort());
    });

    it('container jobs run a long script with the interpreter of its #! line, and name one that is missing', async () => {
      const text = `#!/bin/ash -e\r\n${'# twenty characters\r\n'.repeat(10_000)}echo "$LIST"\r\nfalse\r\necho done\r\n`;
      const [stopped, ofAwk, missing] = await Promise.all([
        begin({ ...scriptConfig(text), user: '7', env_json: '{"LIST":"a,b"}' }).result,
        begin(scriptConfig('#!/bin/awk -f\nBEGIN { print 6 * 7 }')).result,
        begin(scriptConfig('#!/usr/bin/ruby\nputs 1')).result,
      ]);
      expect(stopped).toMatchObject({ error: 'exit status 1', text: 'a,b\n' });
      expect(ofAwk).toMatchObject({ success: true, text: '42\n' });
      expect(missing).toMatchObject({ success: false, error: expect.stringContaining('/usr/bin/ruby') });
    });

    it('container jobs fail on a non-zero exit code, if they run out of memory, and on an error of the container engine', async () => {
      const eat = 'x=aaaaaaaaaaaaaaaa; while true; do x=$x$x; done';
      const cases = [
        [{ command: 'sh -c "exit 4"' }, /^exit status 4$/],
        [
          { command: eat, mem_limit: '20mb' },
          /^exit status 137: (?:killed, probably )?out of memory \(mem_limit 20mb\)$/,
        ],
        [{ command: 'no-such-program' }, /^container: .*no-such-program.*not found/],
        [{ command: 'true', cpus: 'many' }, /^container: cpus must be a number/],
      ] as const;
      const results = await Promise.all(cases.map(([config]) => begin(config).result));
      for (const [at, [, error]] of cases.entries())
        expect(results[at]).toMatchObject({ success: false, error: expect.stringMatching(error) });
    });

    it('container jobs pull their image from a registry, with a login, according to the pull policy', async () => {
      const theirs = { image: `${podman.registry}/busybox:1`, command: 'echo pulled' };
      const login = { registry_user: registryLogin.user, registry_password: registryLogin.password };
      // The other variant of this suite may have pulled it.
      podman.run('rmi', '--ignore', theirs.image);
      const never = await begin({ ...theirs, ...login, pull: 'never' }).result;
      expect(never.error).toMatch(/^container: .*no such image/i);
      const stranger = await begin({ ...theirs, ...login, registry_password: 'sec-ret' }).result;
      expect(stranger.error).toMatch(
        /^container: can't pull 127\.0\.0\.1:\d+\/busybox:1: .*(?:unauthorized|authentication|password)/i,
      );
      expect(stranger.error).not.toContain('sec-ret');
      expect(await begin({ ...theirs, ...login }).result).toMatchObject({ success: true, text: 'pulled\n' });
      // The image is already stored locally, so the registry isn't contacted.
      expect(await begin(theirs).result).toMatchObject({ success: true, text: 'pulled\n' });
      expect((await begin({ ...theirs, pull: 'always' }).result).error).toMatch(/^container: can't pull/);
    });

    it('containers get SIGTERM when their job is stopped or times out, and are killed if they ignore it', async () => {
      const polite = "trap 'echo bye; exit 0' TERM; echo on; while true; do sleep 0.1; done";
      const stopped = begin({ command: polite });
      const stubborn = begin({ command: "trap '' TERM; echo on; while true; do sleep 0.1; done" });
      const timers = new HeldTimers([123_000]);
      const late = begin({ command: polite, timeout: '123s' }, open('bells', timers));
      await Promise.all([stopped, stubborn, late].map(({ wrote }) => wrote('on')));
      timers.fire(123_000);
      stopped.handle.stop(60_000);
      stubborn.handle.stop(100);
      expect(await stopped.result).toMatchObject({ success: true, text: 'on\nbye\n' });
      expect(await stubborn.result).toMatchObject({ success: false, error: 'exit status 137' });
      expect(await late.result).toMatchObject({ success: false, error: 'exit status 0: its timeout of 2m3s expired' });
    });

    it('if the container engine crashes, a container job succeeds only if its exit code can still be read', async () => {
      const folder = path.dirname(podman.socket);
      rmSync(path.join(folder, 'end'), { force: true });
      const command = 'sh -c "echo on; until [ -e /flags/end ]; do sleep 0.1; done"';
      const runs = [0, 1].map(() => {
        const timers = new HeldTimers([limits.engineRetryMs]);
        return { timers, ...begin({ command, mounts: `${folder}:/flags` }, open('bells', timers)) };
      });
      await Promise.all(runs.map(({ wrote }) => wrote('on')));
      // If Podman is killed, it forgets containers whose start it hasn't recorded yet.
      const containerStates = (): string => podman.run('ps', '--all', '--format', '{{.Status}}');
      await waitUntil(() => /^Up .*\nUp /.test(containerStates()), {
        what: 'podman has recorded that both containers are running',
        seen: containerStates,
      });
      await podman.killService();
      const isRetrying = ({ timers }: { readonly timers: HeldTimers }): boolean =>
        timers.count(limits.engineRetryMs) === 1;
      await waitUntil(() => runs.every(isRetrying), { what: 'both executions are about to contact the engine again' });
      writeFileSync(path.join(folder, 'end'), '');
      const [abandoned, recovered] = runs;
      // The container exits with code 0, but the engine isn't there to report it.
      let isOver = false;
      void abandoned!.result.then(() => {
        isOver = true;
      });
      await waitUntil(
        () => {
          abandoned!.timers.fire(limits.engineRetryMs);
          return isOver;
        },
        { what: 'the execution fails', intervalMs: 1 },
      );
      expect(await abandoned!.result).toMatchObject({
        success: false,
        error: expect.stringMatching(/^container: .*podman\.sock/),
      });
      await podman.startService();
      recovered!.timers.fire(limits.engineRetryMs);
      const { error, text } = await recovered!.result;
      expect({ error, text }).toEqual({
        error: '',
        text: 'on\n\n[carillon: the container engine was unavailable: some output may be missing]\n',
      });
      // The container of the failed attempt is removed when the engine is available again.
      await waitUntil(
        () => {
          abandoned!.timers.fire(limits.engineRetryMs);
          return podman.containers().length === 0;
        },
        { what: 'no container is left' },
      );
    });

    it('containers of a killed node are removed when the node restarts, but other containers are not', async () => {
      const command = 'sh -c "echo on; exec sleep 1000"';
      const other = begin({ command });
      await other.wrote('on');
      await withNode({ flags: [fewThreads, `--container-socket=${podman.socket}`] }, async (node) => {
        const dkron = new DkronClient(node);
        await dkron.create({ name: 'bell', executor: 'container', executor_config: { image, command } });
        await dkron.run('bell');
        const up = (): number => podman.run('ps', '--format', '{{.Status}}').split('\n').length;
        await waitUntil(() => up() === 2, { what: 'the job runs' });
        await node.kill();
        expect(up()).toBe(2);
        await node.boot();
        // The attempt must not be recorded as lost before its container was removed.
        await waitUntil(async () => (await dkron.executions('bell')).every((one) => !isRunning(one)), {
          what: 'the execution is recorded as lost',
        });
        expect(podman.containers()).toHaveLength(1);
      });
      other.handle.stop(0);
      expect(await other.result).toMatchObject({ success: false, error: 'exit status 137' });
    });
  },
);

it.skipIf(why !== '')(
  'a container in a keeper survives a killed node, and reports its result',
  { ...onlyInFull, timeout: 120_000 },
  async () => {
    await withNode({ flags: [fewThreads, '--keep-jobs', `--container-socket=${podman.socket}`] }, async (node) => {
      const dkron = new DkronClient(node);
      const command = `sh -c "trap 'echo off; exit 7' USR1; echo on; sleep 1000 & wait"`;
      await dkron.create({ name: 'bell', executor: 'container', executor_config: { image, command } });
      await dkron.create({ name: 'later', executor: 'container', executor_config: { image, command: 'sh -c :' } });
      await dkron.run('bell');
      const container = await waitUntil(() => podman.run('ps', '--quiet').trim() || false, { what: 'the job runs' });
      await node.kill();
      await node.boot();
      await dkron.run('later', '?wait');
      podman.run('kill', '--signal=USR1', container);
      expect(await dkron.untilEnded('bell', 1)).toMatchObject([{ output: 'exit status 7\non\noff\n' }]);
    });
  },
);
