import { describe, expect, it, onTestFinished } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';

const settings = {
  running: { concurrency: 'forbid' },
  closed: { hours: '22:00-05:00' },
  away: { tags: { role: 'db' } },
  free: {},
};

/** The job `a` at noon. `answer`: what the user types, if there is a terminal. */
async function start(situation: keyof typeof settings, more: object = {}) {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const { harness } = api;
  harness.state.nowMs = wallMs(Date.parse('2027-01-08T12:00:00Z'));
  harness.members = [testMember, { ...testMember, name: nodeName('db-1'), tags: { role: 'db' }, status: 'failed' }];
  api.create({ name: 'a', executor_config: { command: 'work' }, ...settings[situation], ...more });
  if (situation === 'running') harness.state.run('a', ['n0']);
  const run = async (words: readonly string[], answer?: string) => {
    const questions: string[] = [];
    const ask = async (question: string): Promise<string> => {
      questions.push(question);
      return answer ?? '';
    };
    const result = await api.cli(words, answer === undefined ? noTerminal : { ...noTerminal, ask });
    return { ...result, questions, requested: harness.runs.map(({ permission }) => permission ?? 'now') };
  };
  return { harness, run };
}

describe('in a terminal', () => {
  it.each([
    ['running', 'y', 'Run it afterwards?', ['queue']],
    ['running', 'a', 'Run it afterwards?', ['anyway']],
    ['running', '', 'Run it afterwards?', []],
    ['closed', 'y', 'Run it at 2027-01-08T22:00:00Z?', ['queue']],
    ['closed', 'a', 'Run it at 2027-01-08T22:00:00Z?', ['anyway']],
    ['away', 'y', 'Run it when the node is back?', ['queue']],
    ['away', 'a', 'Run it when the node is back?', []],
  ] as const)(
    'a job that is %s is offered to be queued, with the answer %j',
    async (situation, answer, question, sent) => {
      const { questions, requested } = await (await start(situation)).run(['run', 'a', '-d'], answer);
      expect(questions).toEqual([expect.stringContaining(question)]);
      expect(requested).toEqual(sent);
    },
  );

  it.each([
    ['free', '-d', 'now'],
    ['running', '--yes', 'queue'],
    ['running', '--queue', 'queue'],
    ['closed', '--anyway', 'anyway'],
  ] as const)('nothing is asked if the job is %s, with %s', async (situation, flag, sent) => {
    const result = await (await start(situation)).run(['jobs', 'run', 'a', ...(flag === '-d' ? [] : [flag])], '');
    expect(result).toMatchObject({ questions: [], requested: [sent] });
  });
});

it.each([
  ['running', /^The run waits, because run .* has been active/, 'queue'],
  ['away', /^Warning: .*use --queue$/m, 'now'],
] as const)('a script is told what happens if the job is %s', async (situation, text, sent) => {
  const { error, requested } = await (await start(situation)).run(['run', 'a', '-d']);
  expect(error).toMatch(text);
  expect(requested).toEqual([sent]);
});

it('a queued run says what it waits for', async () => {
  const { out, error } = await (await start('closed')).run(['run', 'a', '--queue', '-d']);
  expect(error).toBe('The run waits, because the job is outside its hours until 2027-01-08T22:00:00Z\n');
  expect(out).toMatch(/^Queued a\./);
});

it.each([
  [['run', 'a', '--anyway', '--at', '13:00'], "--anyway can't be combined with --at"],
  [['rerun', 'a', '--queue'], '--queue requires --again'],
])('%j is refused', async (words, message) => {
  const { error, requested } = await (await start('closed')).run(words);
  expect(error).toContain(message);
  expect(requested).toEqual([]);
});

it('a rerun says that it waits for the hours, unless it has --anyway', async () => {
  const { harness, run } = await start('closed');
  harness.state.run('a', ['n0']);
  for (const attempt of harness.state.running('a')) harness.state.finish(attempt, 'failed');
  expect((await run(['rerun', 'a'])).error).toContain('a waits for its hours, until 2027-01-08T22:00:00Z');
  expect((await run(['rerun', 'a', '--anyway', '--run'])).error).not.toContain('waits for');
  expect(harness.state.reader.list('reruns')).toMatchObject([{ permission: 'anyway' }]);
});

describe('with per_node', () => {
  const hosts = hostNames(3);
  async function startFleet(schedule: string) {
    const started = await start('away', { per_node: true, schedule });
    const { harness } = started;
    const statusOf = (at: number) => (at === 0 ? 'alive' : 'failed');
    harness.members = hosts.map((name, at) => ({
      ...testMember,
      name: nodeName(name),
      tags: { role: 'db' },
      status: statusOf(at),
    }));
    matchNodes(harness.state, 'a', { matched: hosts });
    return started;
  }

  it('a queued run names the nodes that are away', async () => {
    const { error } = await (await startFleet('@manually')).run(['run', 'a', '--queue', '-d']);
    expect(error).toContain('h-[0001–0002] are offline or cordoned, so the run waits there\na: queued on h-');
  });

  it.each([
    ['0 H H(2-5) * * *', /The last one starts at 2027-01-09T07:00:00Z/],
    ['0 0 2-5 * * *', /^(?!.*last one)/s],
  ])('the end of a pause says whether the instances of %j are spread', async (schedule, text) => {
    const { harness, run } = await startFleet(schedule);
    const { state } = harness;
    await run(['pause', 'a', '--until', '48h']);
    for (const [at, host] of hosts.entries()) {
      state.nowMs = wallMs(Date.parse(`2027-01-09T0${2 + at}:00:00Z`));
      runInstances(state, 'a', [host], 86_400_000, () => null);
    }
    state.nowMs = wallMs(Date.parse('2027-01-09T06:00:00Z'));
    const { error } = await run(['resume', 'a']);
    expect(error).toContain('now run once');
    expect(error).toMatch(text);
  });
});
