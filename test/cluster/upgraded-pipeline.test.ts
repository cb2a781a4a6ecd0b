import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cli } from '../support/cli/cli.ts';
import { checksTokens, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { readText } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { current, earlier, install, runProgram } from './support/installations.ts';

/** The commands of the pipeline in the manual, each as its arguments. */
const [, block = ''] = /## A pipeline\n.*?```sh\n(.*?)\n```/s.exec(readText('docs/guide/jobs-in-git.md')) ?? [];
const [check = [], diff = [], apply = []] = block.split('\n').map((line) => line.split(' ').slice(1));

describe.runIf(earlier !== '')("the manual's pipeline, with the token of an operator", () => {
  it.each([1, 3])(
    'goes on after the upgrade of %i servers, or names one command',
    { timeout: 600_000 },
    async (servers) => {
      const folder = new TemporaryFolder();
      const nodes = await NodeProcess.startCluster({
        servers,
        flags: [fewThreads, checksTokens],
        servesWithinMs: 180_000,
        ownOptions: (name) => ({ program: install(folder, name, earlier) }),
      });
      onTestFinished(() => Promise.all(nodes.map((node) => node.dispose())).then(() => folder.remove()));
      const [server = expect.fail('there is no server')] = nodes;
      const createToken = async (name: string, role: string): Promise<string> =>
        (
          await runProgram(earlier, server, 'tokens', 'create', name, '--role', role, '--jobs', 'billing-')
        ).stdout.trim();
      const viewer = await createToken('jobs-diff', 'viewer');
      const operator = await createToken('jobs-apply', 'operator');
      const environmentOf = (token: string) => ({ CARILLON_API: server.url, CARILLON_TOKEN: token });
      const carillon = (token: string, args: readonly string[]) =>
        cli(args, { environment: environmentOf(token), workingDirectory: folder.path, nowMs: Date.now() });
      const writeJob = (word: string): void => {
        const job = { name: 'billing-report', schedule: '@yearly', node: 's1', command: `echo ${word}` };
        folder.write('jobs/report.json', { ...job, env: { API_TOKEN: 'sesame' } });
      };
      writeJob('first');
      await promisify(execFile)(process.execPath, [earlier, ...apply], {
        cwd: folder.path,
        env: environmentOf(operator),
      });

      for (const node of nodes) {
        await node.stop();
        install(folder, node.name, current);
        await node.boot();
      }
      const admin = await server.ownToken();
      const problems = async (): Promise<string> => (await carillon(admin, ['problems'])).out;
      await expect.poll(problems, { timeout: 120_000, interval: 1_000 }).toContain('The operator jobs-apply');
      expect((await carillon(operator, ['run', 'billing-report'])).out).toBe('first\n');
      expect(await carillon('', check)).toMatchObject({ exitCode: 0 });
      expect(await carillon(viewer, [...diff, '--exit-code'])).toMatchObject({ exitCode: 0 });
      expect(await carillon(operator, apply)).toMatchObject({
        exitCode: 0,
        out: expect.stringContaining('1 unchanged'),
      });

      writeJob('second');
      const refused = await carillon(operator, apply);
      const commands = refused.error.match(/(?<=run: carillon ).*/g) ?? [];
      expect([refused.exitCode === 0, commands]).toEqual([false, ['nodes allow s1 billing-']]);
      expect((await carillon(operator, ['run', 'billing-report'])).out).toBe('first\n');
      expect(await carillon(admin, commands.join().split(' '))).toMatchObject({ exitCode: 0 });
      await expect.poll(problems, { timeout: 60_000, interval: 1_000 }).not.toContain('The operator');
      expect(await carillon(operator, apply)).toMatchObject({ exitCode: 0 });
      expect((await carillon(operator, ['run', 'billing-report'])).out).toBe('second\n');
    },
  );
});
