import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
  for (const name of ['load', 'other']) {
    api.create({ name, schedule: '@every 1h', executor_config: { command: 'false' } });
    api.harness.state.launch(name, 60_000);
    api.harness.runToEnd();
  }
});
afterEach(() => api.close());

const cli = (line: string) => api.cli(line.split(' '));

it.each([
  ['nodes', 'members'],
  ['nodes raft list-peers', 'raft list-peers'],
  ['nodes cordon n0', 'cordon n0'],
  ['nodes uncordon n0', 'uncordon n0'],
  ['rerun load', 'jobs rerun --not-done --job load'],
  ['rerun load --from 07:00', 'jobs rerun --from 07:00 --job load'],
  ['runs load --attempts', 'executions list load'],
  ['runs --attempts --since 1h', 'executions list --since 1h'],
  ['runs --starts late', 'launches --state late'],
])('`%s` does the same as `%s`', async (taught, former) => {
  for (const flag of ['', ' --json']) {
    const result = await cli(taught + flag);
    expect(result.exitCode, result.error).toBe(0);
    expect(result).toEqual(await cli(former + flag));
  }
});

it('a subcommand of `nodes` gets the options that `nodes` has too', async () => {
  expect((await cli('nodes cordon --node-tag rack=9')).error).toContain('no node has the tag rack=9');
});

it('`runs --id` shows one run', async () => {
  const [{ run }] = JSON.parse((await cli('runs load --attempts --json')).out);
  expect(await cli(`runs --id ${run}`)).toEqual({ ...(await cli(`executions show ${run}`)), exitCode: 0 });
});

it('`rerun JOB` only starts its plan with --run, and only repeats this job', async () => {
  const { reader } = api.harness.state;
  await cli('rerun load');
  expect(reader.list('reruns')).toEqual([]);
  await cli('rerun load --run');
  expect(JSON.parse((await cli('rerun 1 --json')).out).steps).toMatchObject([{ job: 'load' }]);
});

it('`settings` shows and changes the defaults, and changes none if a value is invalid', async () => {
  const { out } = await cli('settings --timezone Europe/Berlin --untagged-jobs one');
  expect(out).toMatch(/--timezone +Europe\/Berlin .*\n--untagged-jobs +one /);
  for (const flags of ['--timezone UTC --clock-change never', '--untagged-jobs all --timezone Nowhere/Town']) {
    expect((await cli(`settings ${flags}`)).exitCode).not.toBe(0);
    expect((await cli('settings')).out).toBe(out);
  }
});
