import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { isAlive, keepersFolderOf, keepersOf } from './support/keepers.ts';
import { endProcesses } from './support/marked-processes.ts';

const flags = [fewThreads, '--keep-jobs'];
const untilGo = 'until test -e go; do sleep 0.05; done';
/** `begin` lets this script exit with 0 after TERM. */
const polite = 'while :; do sleep 0.05; done';
const cleanExit = { code: 0, signal: null };

const fileOf = (node: NodeProcess, name: string): string => path.join(node.dataDir, name);
const go = (node: NodeProcess): void => writeFileSync(fileOf(node, 'go'), '');
const untilGone = (...pids: readonly number[]) =>
  waitUntil(() => !pids.some(isAlive), { what: 'the processes have ended', deadlineMs: 30_000 });

interface More {
  readonly job?: object;
  readonly config?: object;
  readonly server?: NodeProcess;
}

/** Runs a script in the folder of the node, and returns its PID. */
async function begin(node: NodeProcess, name: string, script: string, more: More = {}): Promise<number> {
  const dkron = new DkronClient(more.server ?? node);
  const executor_config = {
    shell: 'true',
    command: `${script === polite ? 'trap "exit 0" TERM; ' : ''}echo $$ >${name}.pid; ${script}`,
    ...more.config,
  };
  await dkron.create({ name, concurrency: 'forbid', executor_config, ...more.job });
  await dkron.run(name);
  const file = fileOf(node, `${name}.pid`);
  return waitUntil(() => (existsSync(file) && Number(readFileSync(file, 'utf8'))) || false, { what: `${name} runs` });
}

async function outputOf(node: NodeProcess, name: string): Promise<string> {
  const attempts = await new DkronClient(node).untilEnded(name, 1);
  expect(attempts).toHaveLength(1);
  return attempts[0]?.output ?? '';
}

/** True from the first lines of the program on, long before the actors start. Node.js itself doesn't catch this signal. */
function catchesPowerSignal(pid: number): boolean {
  const [, mask = '0'] = /^SigCgt:\s*(\w+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return ((BigInt(`0x${mask}`) >> BigInt(constants.signals.SIGPWR - 1)) & 1n) === 1n;
}

const problemsOf = async (node: NodeProcess): Promise<string> =>
  (await node.request({ method: 'GET', path: '/v1/problems' })).text;

describe('a node with a keeper', { ...needsProc, timeout: 120_000 }, () => {
  it('reports a job once, with its output and exit code, after a handover and a crash', () =>
    withNode({ flags }, async (node) => {
      await begin(node, 'backup', `echo before; ${untilGo}; echo after >/dev/stderr; exit 7`);
      const first = keepersOf(node);
      expect(statSync(keepersFolderOf(node)).mode & 0o777).toBe(0o700);
      expect(await node.stop('SIGUSR2')).toEqual(cleanExit);
      await node.boot();
      await node.kill();
      await node.boot();
      go(node);
      expect(await outputOf(node, 'backup')).toBe('exit status 7\nbefore\nafter\n');
      await untilGone(...first);
      expect(await node.stop()).toEqual(cleanExit);
      expect(readdirSync(keepersFolderOf(node))).toEqual([]);
    }));

  it('applies limits, masks the whole output and collects values while it is away', () =>
    withNode({ flags }, async (node) => {
      const dkron = new DkronClient(node);
      await node.request({ method: 'PUT', path: '/v1/secrets/word', body: '{"value": "open-sesame"}' });
      const script = `${untilGo}; echo $WORD; seq 100000; echo $WORD; echo rows=5 >>$CARILLON_VALUES`;
      const parent = await begin(node, 'parent', script, { job: { env_secrets: { WORD: 'word' } } });
      await dkron.create({ name: 'child', parent_job: 'parent', executor_config: { command: 'env' } });
      const hog = `${untilGo}; x=$(head -c 40000000 /dev/zero | tr '\\0' x); sleep 1000; :`;
      const large = await begin(node, 'large', hog, { config: { mem_limit: '20MB' } });
      const slow = await begin(node, 'slow', 'sleep 1000', { config: { timeout: '3s' } });
      await node.kill();
      go(node);
      await untilGone(parent, large, slow);
      const returnedAtMs = Date.now();
      await node.boot();
      expect(await outputOf(node, 'slow')).toContain('exceeding defined timeout');
      expect(await outputOf(node, 'large')).toContain('exceeding defined limit');
      expect(await outputOf(node, 'child')).toMatch(/ROWS=5$/im);
      const [ended] = await dkron.executions('parent');
      expect(Date.parse(ended?.finished_at ?? '')).toBeLessThan(returnedAtMs);
      const whole = await node.request({
        method: 'GET',
        path: `/v1/jobs/parent/executions/${ended?.id}/output?full=true`,
      });
      const lines = Array.from({ length: 100_000 }, (_, at) => `${at + 1}\n`).join('');
      expect(whole.text === `***\n${lines}***\n`, whole.text.slice(0, 200)).toBe(true);
    }));

  it('stops jobs of older keepers on request and after TERM, and names the shutdown', () =>
    withNode({ flags: [...flags, '--drain-timeout=100ms'] }, async (node) => {
      await begin(node, 'stopped', 'exec sleep 1000');
      const pid = await begin(node, 'drained', polite);
      await node.stop('SIGUSR2');
      await node.boot();
      const [running] = await new DkronClient(node).executions('stopped');
      await node.request({ method: 'POST', path: `/v1/jobs/stopped/executions/${running?.id}/stop` });
      expect(await outputOf(node, 'stopped')).toContain('stopped by request');
      expect(isAlive(pid)).toBe(true);
      const keepers = keepersOf(node);
      expect(await node.stop()).toEqual(cleanExit);
      await untilGone(pid, ...keepers);
      await node.boot();
      expect(await outputOf(node, 'drained')).toContain('its node shut down');
    }));

  it('kills a job whose keeper has died, records it as lost, and starts another keeper', () =>
    withNode({ flags }, async (node) => {
      const pid = await begin(node, 'first', 'sleep 1000');
      endProcesses([...keepersOf(node)]);
      expect(await outputOf(node, 'first')).toContain('was running when its keeper process died');
      expect(isAlive(pid)).toBe(false);
      const second = await begin(node, 'second', 'sleep 1000');
      await node.kill();
      expect(keepersOf(node)).toHaveLength(1);
      endProcesses([...keepersOf(node)]);
      await node.boot();
      expect(await outputOf(node, 'second')).toContain('was running when its node was restarted');
      expect(isAlive(second)).toBe(false);
    }));

  it.each(['its keeper', 'its keeper and its node'])('keeps the output so far if %s is killed', (killed) =>
    withNode({ flags }, async (node) => {
      const dkron = new DkronClient(node);
      await begin(node, 'short', 'echo begun; sleep 1000');
      await begin(node, 'long', 'seq 200000; sleep 1000');
      await begin(node, 'processed', 'seq 200000; sleep 1000', { job: { processors: { log: { forward: 'true' } } } });
      const lines = Array.from({ length: 200_000 }, (_, at) => `${at + 1}\n`).join('');
      const idOf = async (name: string) => (await dkron.executions(name))[0]?.id;
      for (const name of ['long', 'processed']) {
        const file = fileOf(node, `data/outputs/${await idOf(name)}.log`);
        await waitUntil(() => existsSync(file) && statSync(file).size === lines.length, {
          what: `${name} has printed`,
        });
      }
      if (killed !== 'its keeper') await node.kill();
      endProcesses([...keepersOf(node)]);
      if (!node.running) await node.boot();
      const wholeOutputOf = async (name: string) =>
        (
          await node.request({
            method: 'GET',
            path: `/v1/jobs/${name}/executions/${await idOf(name)}/output?full=true`,
          })
        ).text;
      expect(await outputOf(node, 'long')).toMatch(/\n200000\n\[carillon: attempt lost: .* is incomplete]\n$/);
      expect(await outputOf(node, 'processed')).toMatch(/^attempt lost: [^\n]*$/);
      const expected = `${lines}[carillon: this output is incomplete, because the attempt was lost]\n`;
      for (const name of ['long', 'processed']) expect((await wholeOutputOf(name)) === expected, name).toBe(true);
      expect(await outputOf(node, 'short')).toBe(await wholeOutputOf('short'));
      if (killed !== 'its keeper') return;
      expect(await outputOf(node, 'short')).toMatch(/^attempt lost: .*keeper process died\nbegun\n/);
      expect(await problemsOf(node)).toContain('The keeper process on n0 died');
      expect(await problemsOf(node)).not.toContain('went down');
    }),
  );

  it('gives new jobs to another keeper while one is frozen, and reports a problem', () =>
    withNode({ flags }, async (node) => {
      const dkron = new DkronClient(node);
      await begin(node, 'old', `${untilGo}; echo old`);
      await dkron.create({ name: 'new', executor_config: { shell: 'true', command: 'echo new >>starts; cat starts' } });
      const [frozen = expect.fail('there must be a keeper')] = keepersOf(node);
      process.kill(frozen, 'SIGSTOP');
      const isReported = async () => (await problemsOf(node)).includes(`Resume its process ${frozen}`);
      await waitUntil(isReported, { what: 'the problem is open', deadlineMs: 90_000 });
      await dkron.run('new');
      expect(await outputOf(node, 'new')).toBe('new\n');
      process.kill(frozen, 'SIGCONT');
      go(node);
      expect(await outputOf(node, 'old')).toBe('old\n');
      await waitUntil(async () => !(await isReported()), { what: 'the problem is resolved', deadlineMs: 90_000 });
      await untilGone(frozen);
    }));

  it('kills a kept job that its journal does not list', () =>
    withNode({ flags }, async (node) => {
      const pid = await begin(node, 'unknown', 'sleep 1000');
      await node.kill();
      rmSync(fileOf(node, 'data/work'), { recursive: true });
      await node.boot();
      expect(await outputOf(node, 'unknown')).toContain('may have been running');
      expect(isAlive(pid)).toBe(false);
    }));

  it.each(['nothing', 'the keeper', 'the journal'])(
    'ends kept jobs at a start without an executor, if %s is lost',
    (lost) =>
      withNode({ flags }, async (node) => {
        const pid = await begin(node, 'left', 'sleep 1000');
        const keepers = keepersOf(node);
        await node.kill();
        if (lost === 'the keeper') endProcesses([...keepers]);
        if (lost === 'the journal') rmSync(fileOf(node, 'data/work'), { recursive: true });
        await node.boot(['--executor-mode=none']);
        expect([pid, ...keepers].filter(isAlive)).toEqual([]);
        if (lost !== 'nothing') return;
        const isLost = async () =>
          (await new DkronClient(node).executions('left'))[0]?.output?.includes('may still run') === true;
        await waitUntil(isLost, { what: 'the attempt is lost', deadlineMs: 90_000, intervalMs: 500 });
      }),
  );

  it('reports what has ended, and fails what was cut off, if its keeper gets TERM while it is away', () =>
    withNode({ flags }, async (node) => {
      const done = await begin(node, 'done', `${untilGo}; echo all`, { job: { on_lost: 'rerun' } });
      const cut = await begin(node, 'cut', polite);
      await node.stop('SIGUSR2');
      go(node);
      await untilGone(done);
      const keepers = keepersOf(node);
      const hasResult = () => readdirSync(keepersFolderOf(node), { recursive: true }).join().includes('.result');
      await waitUntil(hasResult, { what: 'the keeper has written the result' });
      for (const keeper of keepers) process.kill(keeper, 'SIGTERM');
      await untilGone(cut, ...keepers);
      await node.boot();
      expect(await outputOf(node, 'done')).toBe('all\n');
      expect(await outputOf(node, 'cut')).toMatch(/^signal: terminated\n.*its keeper process was shut down/s);
      expect(await node.stop()).toEqual(cleanExit);
      expect(readdirSync(keepersFolderOf(node))).toEqual([]);
    }));

  it.each([
    ['waits for its kept job', '3h', 'done\n'],
    ['stops its kept job', '1ms', 'shut down'],
  ])('%s if it gets TERM early in its start, with a drain-timeout of %s', (_, timeout, expected) =>
    withNode({ flags }, async (node) => {
      const pid = await begin(node, 'kept', `${untilGo}; echo done`);
      const keepers = keepersOf(node);
      await node.stop('SIGUSR2');
      const booted = node.boot([`--drain-timeout=${timeout}`]).catch(() => undefined);
      await waitUntil(() => catchesPowerSignal(node.pid), { what: 'the program has begun', intervalMs: 1 });
      const exited = node.stop('SIGTERM', 90_000);
      if (timeout === '3h') {
        await waitUntil(() => node.log.includes('WAITS FOR ITS RUNNING JOBS'), {
          what: 'it waits',
          deadlineMs: 60_000,
        });
        go(node);
      }
      expect(await exited).toEqual(cleanExit);
      expect([pid, ...keepers].filter(isAlive)).toEqual([]);
      await booted;
      await node.boot();
      expect(await outputOf(node, 'kept')).toContain(expected);
    }),
  );

  it('lets a daemon write to its output after the keeper has exited', () =>
    withNode({ flags }, async (node) => {
      await begin(node, 'starter', `setsid sh -c '${untilGo}; seq 100000 && touch alive' &`);
      await outputOf(node, 'starter');
      const keepers = keepersOf(node);
      await node.stop('SIGUSR2');
      await untilGone(...keepers);
      go(node);
      await waitUntil(() => existsSync(fileOf(node, 'alive')), { what: 'the daemon has written its output' });
    }));

  it('runs a job itself if no keeper can be started, and waits for it in a handover', () =>
    withNode({ flags: [...flags, '--drain-timeout=100ms'] }, async (node) => {
      await node.stop();
      rmSync(keepersFolderOf(node), { recursive: true });
      writeFileSync(keepersFolderOf(node), '');
      await node.boot();
      const pid = await begin(node, 'own', 'exec sleep 1000');
      expect(await node.stop('SIGUSR2')).toEqual(cleanExit);
      expect(isAlive(pid)).toBe(false);
      expect(node.log).toContain("a keeper can't be started");
      expect(node.log).not.toContain('deadLetter');
    }));

  it('as an agent, gets the runs that were requested during its handover', async () => {
    const nodes = await NodeProcess.startCluster({ servers: 1, agents: 1, flags });
    const [server, agent] = nodes as [NodeProcess, NodeProcess];
    try {
      const dkron = new DkronClient(server);
      const job = { tags: { node: agent.name } };
      await dkron.create({ name: 'probe', schedule: '@every 1s', executor_config: { command: 'true' }, ...job });
      await dkron.untilEnded('probe', 1);
      await begin(agent, 'backup', `${untilGo}; echo done`, { server, job });
      expect(await agent.stop('SIGUSR2')).toEqual(cleanExit);
      expect((await run(server, server.dataDir, ['nodes'])).out).toMatch(/^a1 .* restarting /m);
      await dkron.create({ name: 'asked', executor_config: { command: 'echo late' }, ...job });
      await dkron.run('asked');
      await agent.boot();
      expect(await outputOf(server, 'asked')).toBe('late\n');
      go(agent);
      expect(await outputOf(server, 'backup')).toBe('done\n');
    } finally {
      await Promise.all(nodes.map((node) => node.dispose()));
    }
  });
});

it('three servers and an agent keep their jobs if all get USR2 together', {
  ...needsProc,
  timeout: 300_000,
}, async () => {
  const nodes = await NodeProcess.startCluster({ servers: 3, agents: 1, flags, servesWithinMs: 120_000 });
  const [server] = nodes as [NodeProcess];
  try {
    const dkron = new DkronClient(server);
    // Only a result shows that the leader, which may be any server, can reach a node.
    for (const { name } of nodes) {
      const probe = { name: `probe-${name}`, tags: { node: name }, executor_config: { command: 'true' } };
      await dkron.create({ ...probe, schedule: '@every 1s' });
      await dkron.untilEnded(probe.name, 1);
      await dkron.create(probe);
    }
    const pids: number[] = [];
    for (const node of nodes) {
      const job = { tags: { node: node.name } };
      pids.push(await begin(node, node.name, `echo before; echo $$ >>starts; ${untilGo}; echo after`, { server, job }));
      const executor_config = { command: 'echo child' };
      await dkron.create({ name: `${node.name}-child`, parent_job: node.name, executor_config, ...job });
    }
    // Like systemd, this starts each node again as soon as it has exited.
    const restart = async (node: NodeProcess): Promise<void> => {
      expect(await node.stop('SIGUSR2', 90_000)).toEqual(cleanExit);
      await node.boot();
    };
    await Promise.all(nodes.map(restart));
    expect(pids.filter(isAlive)).toEqual(pids);
    for (const node of nodes) go(node);
    for (const [at, node] of nodes.entries()) {
      expect(await outputOf(server, node.name)).toBe('before\nafter\n');
      expect(await outputOf(server, `${node.name}-child`)).toBe('child\n');
      expect(readFileSync(fileOf(node, 'starts'), 'utf8')).toBe(`${pids[at]}\n`);
      expect(node.log).not.toContain('have not recorded the absence');
    }
  } finally {
    await Promise.all(nodes.map((node) => node.dispose()));
  }
});

it('the check before a restart reads the configuration of the running node again', needsProc, async () => {
  const folder = new TemporaryFolder();
  folder.write('carillon.yml', 'log-level: info\n');
  try {
    await withNode({ flags: [...flags, `--config=${folder.path}/carillon.yml`] }, async (node) => {
      const check = () => run(node, node.dataDir, ['check-restart', String(node.pid)]);
      expect(await check()).toMatchObject({ code: 0, error: '' });
      folder.write('carillon.yml', 'log-level: [info\n');
      expect(await check()).toMatchObject({ code: 1, error: expect.stringContaining('carillon.yml') });
    });
  } finally {
    folder.remove();
  }
});

it('a node without a keeper treats USR2 like TERM', needsProc, () =>
  withNode({ flags: [fewThreads, '--drain-timeout=100ms'] }, async (node) => {
    const pid = await begin(node, 'own', 'exec sleep 1000');
    expect(await node.stop('SIGUSR2')).toEqual(cleanExit);
    expect(isAlive(pid)).toBe(false);
  }),
);
