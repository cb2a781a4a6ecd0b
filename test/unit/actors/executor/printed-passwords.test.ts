import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { startWork } from '../../../../actors/executor/keeper/work.ts';
import type { StringMap } from '../../../../src/common/string-map.ts';
import { createHttpExecutor } from '../../../../src/executors/http/executor.ts';
import type { Executor, ExecutorResult } from '../../../../src/state/jobs/executors.ts';
import { ShellJobs } from '../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
let jobs: ShellJobs;
beforeEach(() => {
  folder = new TemporaryFolder();
  jobs = new ShellJobs({ mode: 'pool' });
});
afterEach(async () => {
  await jobs.close();
  folder.remove();
});

/** Returns the result, after checking that whoever follows the attempt has seen the same output. */
async function run(name: string, executor: Executor, config: StringMap) {
  const request = {
    executionId: jobs.idOf(1),
    jobName: 'a',
    scheduledAtMs: 0,
    attempt: 1,
    config,
    outputLimitBytes: 9_000,
  };
  const chunks: Uint8Array[] = [];
  const work = { executor: name, request, secrets: [], recording: null };
  const result = await new Promise<ExecutorResult>((ended) =>
    startWork(new Map([[name, executor]]), work, { output: (chunk) => chunks.push(chunk), ended }),
  );
  const output = Buffer.from(result.output).toString();
  if (name === 'shell') expect(Buffer.concat(chunks).toString()).toBe(output);
  return { ...result, output };
}

it.each([
  ['DB_PASSWORD=sesame\nDB_USER=shop', 'shop:sesame, ä sesame', 'shop:***, ä ***'],
  ['URL=postgres://shop:se%40me@db/x', 'postgres://shop:se%40me@db/x se@me', 'postgres://shop:***@db/x ***'],
  ['TOKEN=a/b c', '?t=a%2Fb+c', '?t=***'],
  [`OPTIONS=--password='open sesame'`, 'open sesame!', '***!'],
  ['PRIVATE_KEY="first\\nsecond"', '> second', '> ***'],
  ['PW=abcdef\nTOKEN=defghi', 'abcdefghi.', '***.'],
  ['AUTH=true\nPW=1\nPASSWORD_FILE=/etc/pw\nSORT_KEY=name', 'true 1 /etc/pw name', 'true 1 /etc/pw name'],
])('with the env_file %j, the output %j becomes %j', async (file, printed, masked) => {
  folder.write('.env', file);
  folder.write('printed', printed);
  const { output } = await run('shell', jobs.executor, { command: 'cat printed', cwd: folder.path, env_file: '.env' });
  expect(output).toBe(masked);
});

it('the passwords in a command and in its variables are masked in the output, but reach later jobs as they are', async () => {
  const command = 'echo --password=sesame1 $PW $LIST_TOKEN; echo "pw=$PW" > $CARILLON_VALUES';
  const config = { command, env: 'PW=sesame2', env_json: '{"LIST_TOKEN":"sesame,3"}' };
  expect(await run('shell', jobs.executor, config)).toMatchObject({
    output: '--password=*** *** ***\n',
    values: { pw: 'sesame2' },
  });
});

it('a password that jobs get from the node with --job-env is masked', async () => {
  const environment = { PATH: process.env.PATH, DATABASE_URL: 'postgres://app:sesame5@db/shop' };
  const own = new ShellJobs({ mode: 'spawn', environment, jobEnv: ['DATABASE_URL'] });
  onTestFinished(() => own.close());
  const { output } = await run('shell', own.executor, { command: 'printenv DATABASE_URL' });
  expect(output).toBe('postgres://app:***@db/shop\n');
});

it('an application that repeats a typed header, or its token, does not reveal it', async () => {
  const application = createServer(({ headers: { authorization = '' } }, response) =>
    response.end(`got ${authorization}, which is ${authorization.split(' ')[1]}.`),
  );
  await once(application.listen(0, '127.0.0.1'), 'listening');
  const executor = createHttpExecutor({ version: 'test' });
  onTestFinished(async () => {
    await new Promise<void>((done) => executor.close(done));
    application.close();
  });
  const url = `http://127.0.0.1:${(application.address() as AddressInfo).port}/`;
  const { output } = await run('http', executor, { method: 'GET', url, headers: '["Authorization: Bearer sesame4"]' });
  expect(output).toBe('got ***, which is ***.');
});
