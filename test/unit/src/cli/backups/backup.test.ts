import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  lstatSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { jobName, nodeName } from '../../../../../src/common/units.ts';
import { FrameParser } from '../../../../../src/state/backups/backup.ts';
import type { JobRecord } from '../../../../../src/state/jobs/records.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { backupBytes } from '../../../../support/state/backups.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const terminal = { ...noTerminal, isOutputTty: true, isErrorTty: true };

describe('carillon backup and restore', () => {
  let source: HttpApi;
  let target: HttpApi;
  let folder: TemporaryFolder;

  beforeEach(async () => {
    folder = new TemporaryFolder();
    source = await HttpApi.start();
    target = await HttpApi.start();
    for (const name of ['a', 'b', 'c']) source.create({ name, executor_config: { command: 'echo out' } });
    source.create({ name: 'child', parent_job: 'c' });
    source.harness.state.run('a');
    source.harness.runToEnd();
  });

  afterEach(() => {
    source.close();
    target.close();
    folder.remove();
  });

  const backup = (...args: string[]) => source.cli(['backup', ...args], terminal, folder.path);
  const restore = (...args: string[]) => target.cli(['restore', ...args], terminal, folder.path);

  it('carillon restore restores all jobs and attempts of a backup, with a progress bar on a terminal', async () => {
    const made = await backup('-o', 'x.backup');
    expect(made).toMatchObject({
      exitCode: 0,
      out: expect.stringMatching(/^Wrote 4 jobs .* x\.backup \(\d+ bytes\)\n$/),
    });
    expect(made.error).toContain('Backing up [##############################] 100% 4/4');
    const restored = await restore('x.backup');
    expect(restored).toMatchObject({
      exitCode: 0,
      out: 'Restored 4 jobs, 1 attempts, and 0 records of missed or skipped runs\n',
    });
    expect(restored.error).toContain('100% 1/1');
    expect(target.names()).toEqual(['a', 'b', 'c', 'child']);
    expect(target.harness.state.attemptsOfJob('a')).toEqual(source.harness.state.attemptsOfJob('a'));
  });

  it('carillon restore warns if the end of a pause can repeat a run', async () => {
    await backup('-o', 'x.backup');
    expect((await restore('x.backup')).error).not.toContain('pause');
    await source.cli(['pause', '--jobs', 'a', '--until', '2h']);
    await backup('-o', 'y.backup');
    expect((await restore('y.backup')).error).toContain('even if the original cluster has resumed them');
  });

  it('carillon restore --disabled restores everything, and one command enables the jobs that were enabled', async () => {
    source.create({ name: 'off', disabled: true });
    await backup('-o', 'x.backup');
    target.harness.servers = { ...target.harness.servers, clusterId: 'new' };
    const restored = await restore('--disabled', 'x.backup');
    expect(restored).toMatchObject({
      exitCode: 0,
      out: 'Restored 5 jobs, 1 attempts, and 0 records of missed or skipped runs\n',
      error: expect.stringContaining('carillon jobs enable --backup x.backup\n'),
    });
    expect(restored.error).toContain('carillon restore --take-over --disabled x.backup\n');
    const jobs = (api: HttpApi) => api.names().map((name) => api.harness.state.job(jobName(name)));
    expect(jobs(target).map((job) => job?.disabled)).toEqual([true, true, true, true, true]);
    expect(target.harness.state.attemptsOfJob('a')).toEqual(source.harness.state.attemptsOfJob('a'));

    target.create({ name: 'own', disabled: true });
    const enabled = await target.cli(['jobs', 'enable', '--backup', 'x.backup'], terminal, folder.path);
    expect(enabled).toMatchObject({ exitCode: 0, out: expect.stringMatching(/^Enabled 4 jobs\n/) });
    const ofBackup = (job: JobRecord | undefined) => [job?.name, job?.disabled, job?.successCount, job?.attemptsKept];
    expect(
      jobs(target)
        .filter((job) => job?.name !== 'own')
        .map(ofBackup),
    ).toEqual(jobs(source).map(ofBackup));
    expect(target.harness.state.job(jobName('own'))?.disabled).toBe(true);
  });

  it('carillon restore --disabled also works with a list of jobs from Dkron, and warns about ignored keys', async () => {
    const old = { schedule: '@every 1h', shell: true, command: 'date' };
    const list = [
      { name: 'a', ...old, disabled: false },
      { name: 'b', schedule: '@daily', executor: 'shell', executor_config: { command: 'date' }, disabled: true },
    ];
    writeFileSync(join(folder.path, 'jobs.json'), JSON.stringify(list));
    const { exitCode, error } = await restore('--disabled', 'jobs.json');
    expect(exitCode).toBe(0);
    expect(error).toContain(
      'Warning: job a: unknown key "command" is ignored: did you mean executor_config.command?\n',
    );
    expect(error).toContain('Warning: job a: the job has no executor, so every run will fail');
    expect(['a', 'b'].map((name) => target.harness.state.job(jobName(name))?.disabled)).toEqual([true, true]);
    await target.cli(['jobs', 'enable', '--backup', 'jobs.json'], terminal, folder.path);
    expect(['a', 'b'].map((name) => target.harness.state.job(jobName(name))?.disabled)).toEqual([false, true]);
  });

  it('carillon restore reports agents that remain in the old cluster, and moves them with --take-over', async () => {
    await backup('-o', 'x.backup');
    // If the cluster is the same one, it still has its agents.
    expect((await restore('x.backup')).error).not.toContain('--take-over');
    target.harness.servers = { ...target.harness.servers, clusterId: 'new' };
    expect((await restore('x.backup')).error).toContain(
      'move its agents to this one: carillon restore --take-over x.backup\n',
    );
    target.harness.takeOver = { taken: [], refused: [{ node: nodeName('a3'), reason: 'has_leader' }] };
    expect(await restore('x.backup', '--take-over', '--from-cluster', 'c7')).toMatchObject({
      exitCode: 3,
      error: expect.stringContaining('Error: a3 was not moved: its old cluster still has a leader'),
    });
    expect(target.harness.takenOver).toEqual(['c7']);
    writeFileSync(join(folder.path, 'jobs.json'), '[]');
    expect((await restore('--take-over', 'jobs.json')).error).toContain('Pass the id with --from-cluster');
  });

  describe('with --take-over', () => {
    const [a1, a2] = [nodeName('a1'), nodeName('a2')];
    const agentOf = (name: typeof a1) =>
      ({ name, address: '10.0.0.9', port: 8946, status: 'alive', tags: {} }) as const;

    it('restore --take-over waits for all agents that the backup lists', async () => {
      source.harness.members = [agentOf(a1), agentOf(a2)];
      await backup('-o', 'x.backup');
      target.harness.firstTakeOvers.push(
        { taken: [], refused: [] },
        { taken: [a2], refused: [] },
        { taken: [], refused: [{ node: a1, reason: 'no_answer' }], working: [a2] },
        { taken: [a1], refused: [], working: [a2] },
      );
      expect(await restore('--take-over', 'x.backup')).toMatchObject({
        exitCode: 0,
        out: expect.stringContaining('Moved 2 nodes to this cluster: a1 a2\n'),
      });
      expect(target.harness.takenOver).toEqual(['c1', 'c1', 'c1', 'c1']);
      target.harness.takeOver = { taken: [], refused: [], working: [a1, a2] };
      expect(await restore('--take-over', 'x.backup'), 'again').toMatchObject({ exitCode: 0 });
    });

    it('restore --take-over fails if an agent has not joined within a minute', async () => {
      source.harness.members = [agentOf(a1), agentOf(a2)];
      await backup('-o', 'x.backup');
      target.harness.takeOver = { taken: [a2], refused: [] };
      const { exitCode, out, error } = await restore('--take-over', 'x.backup');
      expect([exitCode, out]).toEqual([3, expect.stringContaining('Moved 1 node to this cluster: a2\n')]);
      expect(error).toContain('Error: a1 has not joined this cluster within 60 seconds');
    });

    it('restore --take-over lists both the rejected jobs and the agents that were not moved', async () => {
      source.harness.members = [agentOf(a1)];
      source.harness.state.setJob('c', { schedule: 'now and then' });
      await backup('-o', 'x.backup');
      target.harness.takeOver = { taken: [], refused: [{ node: a1, reason: 'has_leader' }] };
      const { exitCode, error } = await restore('--take-over', 'x.backup');
      expect(exitCode).toBe(3);
      expect(error).toMatch(/Error: job c: .*\nError: job child: .*\nError: a1 was not moved/);
    });

    it('restore --take-over waits for any agent if the file lists none, and fails if no agent joins', async () => {
      writeFileSync(join(folder.path, 'jobs.json'), '[]');
      const takeOver = () => restore('--take-over', '--from-cluster', 'c7', 'jobs.json');
      target.harness.firstTakeOvers.push({ taken: [], refused: [] }, { taken: [a1], refused: [] });
      target.harness.firstTakeOvers.push({ taken: [a2], refused: [] });
      expect((await takeOver()).out).toContain('Moved 2 nodes to this cluster: a1 a2\n');
      expect(await takeOver()).toMatchObject({
        exitCode: 3,
        error: expect.stringContaining('Error: no agent of another cluster has joined this one within 60 seconds'),
      });
    });
  });

  it('carillon backup names the file after the node and the time, leaves no temporary files, and prints JSON with --json', async () => {
    const made = await backup('--json');
    const { file, ...rest } = JSON.parse(made.out);
    expect(file).toMatch(/^carillon-n0-\d{8}T\d{6}Z\.backup$/);
    expect(rest).toMatchObject({ jobs: 4, node: 'n0', bytes: readFileSync(join(folder.path, file)).length });
    expect(readdirSync(folder.path)).toEqual([file]);
    expect(statSync(join(folder.path, file)).mode & 0o077).toBe(0);
    expect(JSON.parse((await restore(file, '--json')).out)).toEqual({
      jobs: 4,
      executions: 1,
      notes: 0,
      failed: [],
      cluster: 'c1',
    });
  });

  it('carillon backup -o - writes the backup to stdout, and the summary to stderr', async () => {
    const made = await source.cli(['backup', '-o', '-'], noTerminal, folder.path);
    expect([made.exitCode, made.error]).toEqual([
      0,
      expect.stringMatching(/^Wrote 4 jobs .* standard output \(\d+ bytes\)\n$/),
    ]);
    expect(made.out).toBe(Buffer.from(backupBytes(source.harness.state)).toString('utf8'));
    const told = await source.cli(['backup', '-o', '-', '--json'], noTerminal, folder.path);
    expect([told.out, JSON.parse(told.error)]).toEqual([made.out, expect.objectContaining({ jobs: 4 })]);
    expect(readdirSync(folder.path)).toEqual([]);
  });

  it('carillon backup writes to a named pipe or through a symlink without replacing it', async () => {
    const [pipe, link] = [join(folder.path, 'pipe'), join(folder.path, 'link')];
    execFileSync('mkfifo', [pipe]);
    const [read, made] = await Promise.all([readFile(pipe), backup('-o', 'pipe')]);
    expect([made.exitCode, made.out]).toEqual([0, '']);
    expect(read.equals(backupBytes(source.harness.state))).toBe(true);
    writeFileSync(join(folder.path, 'file'), 'an old one');
    symlinkSync('file', link);
    expect((await backup('-o', 'link')).exitCode).toBe(0);
    expect(lstatSync(link).isSymbolicLink()).toBe(true);
    expect(readFileSync(join(folder.path, 'file')).equals(read)).toBe(true);
    expect(readdirSync(folder.path)).toEqual(['file', 'link', 'pipe']);
  });

  /** A restore compresses long outputs. */
  const attemptsIn = ({ harness: { state } }: HttpApi, job: string) =>
    state
      .attemptsOfJob(job)
      .map((one) => ({ ...one, compressedBytes: undefined, output: Buffer.from(state.reader.output(one)).toString() }));

  it('carillon restore sends a large backup in chunks', async () => {
    for (let at = 0; at < 12; at += 1) {
      source.harness.state.run('b');
      for (const record of source.harness.state.running('b')) {
        source.harness.state.finish(record, 'success', 'x'.repeat(200_000));
      }
    }
    await backup('-o', 'x.backup');
    expect((await restore('x.backup')).exitCode).toBe(0);
    expect(target.requests.filter((request) => request === 'POST /v1/restore')).toHaveLength(2);
    expect(attemptsIn(target, 'b')).toEqual(attemptsIn(source, 'b'));
    expect(target.harness.state.job('b').attemptsKept).toBe(12);
  });

  it('carillon restore shows its progress within the records of one job', async () => {
    const { state } = source.harness;
    for (let at = 0; at < 24; at += 1) {
      state.run('child');
      for (const record of state.running('child')) state.finish(record, 'success', 'x'.repeat(200_000));
    }
    await backup('-o', 'x.backup');
    target.intercept = () => target.requests.length === 2;
    const { error } = await restore('x.backup');
    expect(error.match(/\d+% \d+\/\d+/g)?.at(-1)).toBe('60% 3/5');
  });

  it('an interrupted carillon restore can be repeated, and then restores everything', async () => {
    for (let at = 0; at < 12; at += 1) {
      source.harness.state.run('a');
      for (const record of source.harness.state.running('a')) {
        source.harness.state.finish(record, 'success', 'x'.repeat(200_000));
      }
    }
    await backup('-o', 'x.backup');
    target.intercept = () => target.requests.length === 2;
    const broken = await restore('x.backup');
    expect(broken.exitCode).toBe(4);
    expect(broken.error).toContain('1 of 4 jobs were restored. Repeat the command to restore the rest');
    await target.reopen();
    expect((await restore('x.backup')).exitCode).toBe(0);
    expect(attemptsIn(target, 'a')).toEqual(attemptsIn(source, 'a'));
    expect(target.names()).toEqual(['a', 'b', 'c', 'child']);
  });

  it('carillon restore sends nothing if the file is truncated or damaged', async () => {
    await backup('-o', 'x.backup');
    const path = join(folder.path, 'x.backup');
    appendFileSync(path, 'x');
    expect(await restore('x.backup')).toMatchObject({ exitCode: 1, error: expect.stringContaining('is damaged') });
    truncateSync(path, 500);
    expect(await restore('x.backup')).toMatchObject({ exitCode: 1, error: expect.stringContaining('is incomplete') });
    expect(await restore('none')).toMatchObject({ exitCode: 1, error: expect.stringContaining("can't be read") });
    expect(target.requests).toEqual([]);
  });

  it('carillon restore accepts a list of jobs, such as an export from Dkron', async () => {
    writeFileSync(
      join(folder.path, 'jobs.json'),
      JSON.stringify([
        { name: 'child', schedule: '@daily', parent_job: 'root' },
        { name: 'root', schedule: '@daily' },
      ]),
    );
    expect(await restore('jobs.json')).toMatchObject({ exitCode: 0, out: expect.stringContaining('Restored 2 jobs') });
    expect(target.names()).toEqual(['child', 'root']);
    writeFileSync(join(folder.path, 'jobs.json'), '[{"name":"UP"}]');
    expect(await restore('jobs.json')).toMatchObject({
      exitCode: 3,
      error: expect.stringContaining('illegal character'),
    });
  });

  it('carillon restore accepts a list from Dkron with @after, even if the grace period of a job has passed', async () => {
    folder.write('jobs.json', [
      { name: 'future', schedule: '@after 2099-01-01T00:00:00Z <PT2H' },
      { name: 'past', schedule: '@after 2001-01-01T00:00:00Z <PT2H' },
    ]);
    expect([(await restore('jobs.json')).exitCode, target.names()]).toEqual([0, ['future', 'past']]);
  });

  it('carillon restore lists the jobs with an unknown executor', async () => {
    const jobs = [
      { name: 'k1', schedule: '@daily', executor: 'docker', processors: { pigeon: {}, log: {} } },
      { name: 'k2', schedule: '@daily', executor: 'docker' },
      {
        name: 'fine',
        schedule: '@daily',
        executor: 'http',
        executor_config: { url: 'http://a/', method: 'GET', expectCode: '2xx' },
        processors: { files: {}, syslog: {} },
      },
    ];
    writeFileSync(join(folder.path, 'jobs.json'), JSON.stringify(jobs));
    const notes =
      'Note: Carillon has no built-in executor docker. These jobs fail on nodes without a plugin for it: k1, k2\n';
    const restoreUnseen = (file: string) => target.cli(['restore', file], noTerminal, folder.path);
    expect(await restoreUnseen('jobs.json')).toMatchObject({ exitCode: 0, error: notes });
    for (const job of jobs) source.create(job);
    await backup('-o', 'x.backup');
    expect(await restoreUnseen('x.backup')).toMatchObject({ exitCode: 0, error: notes });
  });

  it('carillon restore reports jobs that the server rejects', async () => {
    source.harness.state.setJob('c', { schedule: 'now and then' });
    await backup('-o', 'x.backup');
    const restored = await restore('x.backup');
    expect(restored.exitCode).toBe(3);
    expect(restored.out).toContain('Restored 2 jobs');
    expect(restored.error).toMatch(/Error: job c: .*\nError: job child: specified parent job not found/);
  });

  it('carillon backup explains what to save instead if the server has no backup API, such as Dkron', async () => {
    source.intercept = ({ answer }) => {
      answer({ status: 404, headers: [], body: '404 page not found' });
      return false;
    };
    expect(await source.cli(['backup'], noTerminal, folder.path)).toMatchObject({
      exitCode: 2,
      error:
        `Error: the server at ${source.url}/ doesn't support backups: check --api. For a Dkron server, save the response of GET ${source.url}/v1/jobs to a file, ` +
        "and pass that file to 'carillon restore'\n",
    });
    expect(readdirSync(folder.path)).toEqual([]);
  });

  it('carillon backup leaves no file if the backup is incomplete or the server is unreachable', async () => {
    source.intercept = ({ answer }) => {
      answer({ status: 200, headers: [], body: backupBytes(source.harness.state).subarray(0, -3) });
      return false;
    };
    const made = await backup('-o', 'x.backup');
    expect(made).toMatchObject({ exitCode: 4, error: expect.stringContaining('backup was not received completely') });
    source.close();
    expect((await backup('-o', 'x.backup')).exitCode).toBe(4);
    expect(await backup('-o', 'no/folder')).toMatchObject({
      exitCode: 1,
      error: expect.stringContaining("can't be written"),
    });
    expect(readdirSync(folder.path)).toEqual([]);
    expect(() => [...new FrameParser().push(Buffer.from('no backup, but long enough'))]).toThrow('not a backup');
  });
});
