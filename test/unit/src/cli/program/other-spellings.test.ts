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
  ['nodes raft list-peers', 'raft list-peers'],
  ['rerun load', 'rerun --not-done --job load'],
  ['rerun load --from 07:00', 'rerun --from 07:00 --job load'],
])('`%s` does the same as `%s`', async (taught, former) => {
  for (const flag of ['', ' --json']) {
    const result = await cli(taught + flag);
    expect(result.exitCode, result.error).toBe(0);
    expect(result).toEqual(await cli(former + flag));
  }
});

it.each([
  ['members', 'carillon nodes'],
  ['cordon n0', 'carillon nodes cordon'],
  ['executions list', 'carillon runs --attempts'],
  ['launches', 'carillon runs'],
  ['jobs rerun', 'carillon rerun'],
])('`%s` names `%s`', async (typed, meant) => {
  expect(await cli(typed)).toMatchObject({ exitCode: 1, error: expect.stringContaining(`'${meant}'`) });
});

it('a subcommand of `nodes` gets the options that `nodes` has too', async () => {
  expect((await cli('nodes cordon --node-tag rack=9')).error).toContain('no node has the tag rack=9');
});

it('`runs --id` shows one run', async () => {
  const [{ run }] = JSON.parse((await cli('runs load --attempts --json')).out);
  expect(await cli(`runs --id ${run}`)).toMatchObject({
    exitCode: 0,
    out: expect.stringMatching(/^load, .*\nFailed on n0/),
  });
});

it('`rerun JOB` only starts its plan with --run, and only repeats this job', async () => {
  const { reader } = api.harness.state;
  await cli('rerun load');
  expect(reader.list('reruns')).toEqual([]);
  await cli('rerun load --run');
  expect(JSON.parse((await cli('rerun 1 --json')).out).steps).toMatchObject([{ job: 'load' }]);
});

it('`rerun --again` shows the input of the earlier run, and only starts it with --run', async () => {
  api.create({ name: 'report', params: [{ name: 'day' }, { name: 'note' }], schedule: '@manually' });
  const inputs = () => api.harness.state.attemptsOfJob('report').map(({ input }) => input);
  await cli('run report --detach --param day=monday --command true');
  const [{ run }] = JSON.parse((await cli('runs report --attempts --json')).out);
  const again = `rerun report --again ${run} --param note=2`;
  expect((await cli(again)).out).toBe('Will run report with day=monday note=2 and the command "true"\n');
  expect(inputs()).toHaveLength(1);
  await cli(`${again} --run`);
  expect(inputs().slice(1)).toEqual([{ params: { day: 'monday', note: '2' }, command: 'true' }]);
});

it('`rerun --again` accepts the ID of a run on several nodes, but only with its own job', async () => {
  api.create({ name: 'report', params: [{ name: 'day' }], schedule: '@manually' });
  api.harness.state.run('report', ['n0', 'n1'], { params: { day: 'monday' } });
  api.harness.runToEnd();
  const [{ run }] = JSON.parse((await cli('runs report --attempts --json')).out);
  expect(await cli(`rerun report --again ${run}`)).toMatchObject({ out: 'Will run report with day=monday\n' });
  expect(await cli(`rerun load --again ${run}`)).toMatchObject({ exitCode: 2 });
});

it.each([
  ['--failed-nodes --run', 'requires the name of one job'],
  ['load --job other --failed-nodes --run', 'requires the name of one job'],
  ['load --failed-nodes --tag rack=1 --run', "can't be combined with --tag"],
  ['load --failed-nodes --again 1 --run', "can't be combined with --failed-nodes"],
  ['load --failed-nodes --run abc', '--run accepts no value'],
  ['load --param day=1 --run', '--param requires --again'],
  ['load --follow --run', '--follow requires'],
])('`rerun %s` is refused', async (line, reason) => {
  expect(await cli(`rerun ${line}`)).toMatchObject({ exitCode: 1, error: expect.stringContaining(reason) });
  expect(api.harness.state.attemptsOfJob('load')).toHaveLength(1);
});

it('`settings` shows and changes the defaults, and changes none if a value is invalid', async () => {
  const { out } = await cli('settings --timezone Europe/Berlin --untagged-jobs one');
  expect(out).toMatch(/--timezone +Europe\/Berlin .*\n--untagged-jobs +one /);
  for (const flags of ['--timezone UTC --clock-change never', '--untagged-jobs all --timezone Nowhere/Town']) {
    expect((await cli(`settings ${flags}`)).exitCode).not.toBe(0);
    expect((await cli('settings')).out).toBe(out);
  }
});
