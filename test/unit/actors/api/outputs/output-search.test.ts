import { beforeEach, describe, expect, it } from 'vitest';
import { limits as outputSearchLimits } from '../../../../../actors/api/outputs/output-search.ts';
import { limits as searchLimits, searchOutputs } from '../../../../../actors/api/outputs/search.ts';
import { runToCompletion } from '../../../../../src/common/time-slices.ts';
import { jobName, stamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { textPattern } from '../../../../../src/state/outputs/output-lines.ts';
import { ApiHarness, firstSecret, textOf } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  for (const [name, owner] of Object.entries({ a: 'Data', b: 'Web', c: 'Data' })) api.state.setJob(name, { owner });
});

/** Runs a job a minute after the previous run. */
function run(name: string, output: string, outcome: 'success' | 'failed' = 'success', nodes = ['n0']): void {
  api.state.nowMs = wallMs(api.state.nowMs + 60_000);
  api.state.launch(name, 0, nodes);
  for (const record of api.state.running(name)) api.state.finish(record, outcome, output);
}

function search(query: string, headers = {}) {
  const answer = api.send('GET', `/v1/executions/matches?${query}`, { headers });
  expect(answer.status, textOf(answer)).toBe(200);
  return JSON.parse(textOf(answer));
}

const found = (query: string): readonly string[] =>
  search(query).matches.map(({ job, line, text }: Record<string, string>) => `${job} ${line}: ${text}`);

describe('GET /v1/executions/matches', () => {
  it('finds the latest runs first, whatever their job, with the first line that matches', () => {
    run('a', 'first deadlock\n');
    run('b', 'fine\n');
    run('a', 'exit status 1\nstart\n\x1b[31mDeadlock\x1b[0m found\nafter the deadlock\n', 'failed');
    run('c', 'a deadlock');
    run('a', 'fine');
    expect(found('text=deadlock')).toEqual(['c 1: a deadlock', 'a 2: Deadlock found', 'a 1: first deadlock']);
    expect(search('text=deadlock').matches[1]).toMatchObject({ owner: 'Data', state: 'failed', lines: 2 });
    expect(search('text=deadlock')).toMatchObject({ searched: 5, reached: null });
    expect(found('text=Deadlock&match_case')).toEqual(['a 2: Deadlock found']);
  });

  it('returns the runs of several jobs in the order of their launches', () => {
    const launched = [...'abcabccbaabacb'].map((name, at) => [name, `deadlock ${at}`] as const);
    for (const [name, output] of launched) run(name, output);
    expect(found('text=deadlock')).toEqual(launched.map(([name, output]) => `${name} 1: ${output}`).toReversed());
  });

  it('finds a run even if its job has run many times since', () => {
    run('a', 'deadlock 1');
    for (let count = 0; count < 70; count += 1) run('a', 'fine');
    run('b', 'deadlock 2');
    expect(found('text=deadlock')).toEqual(['b 1: deadlock 2', 'a 1: deadlock 1']);
  });

  it('names the jobs whose outputs of the period were deleted, even if an older failure is still stored', () => {
    api.state.adoptRules();
    run('a', 'deadlock', 'failed');
    run('b', 'fine');
    const afterFailure = new Date(api.state.nowMs).toISOString();
    for (let count = 0; count < 200; count += 1) run('a', 'fine');
    expect(search(`text=deadlock&from=${afterFailure}`).incomplete_jobs).toEqual(['a']);
    expect(search('text=deadlock&owner=Web').incomplete_jobs).toEqual([]);
    const lastHour = new Date(api.state.nowMs - 3_600_000).toISOString();
    expect(search(`text=deadlock&from=${lastHour}`).incomplete_jobs).toEqual([]);
  });

  it('only searches the requested period, and the jobs of the requested team', () => {
    const beginMs = api.state.nowMs;
    const at = (minutes: number): string => new Date(beginMs + minutes * 60_000).toISOString();
    for (const name of ['a', 'b', 'c', 'a']) run(name, 'deadlock');
    expect(found(`text=deadlock&from=${at(2)}&before=${at(4)}`)).toEqual(['c 1: deadlock', 'b 1: deadlock']);
    expect(found('text=deadlock&owner=Web')).toEqual(['b 1: deadlock']);
  });

  it('returns the position where the next page begins, and never splits the attempts of a run between pages', () => {
    for (const name of ['a', 'b']) run(name, `deadlock in ${name}`);
    run('c', 'deadlock', 'success', ['n0', 'n1']);
    const first = search('text=deadlock&limit=1');
    expect(first.matches.map(({ execution }: { execution: string }) => execution.slice(-2))).toEqual(['n1', 'n0']);
    const second = search(`text=deadlock&limit=1&before=${first.reached}`);
    expect(second.matches).toMatchObject([{ job: 'b' }]);
    expect(search(`text=deadlock&limit=1&before=${second.reached}`)).toMatchObject({
      matches: [{ job: 'a' }],
      reached: null,
    });
  });

  it('returns the matches found so far if the search takes several seconds', () => {
    for (const name of ['a', 'b', 'c']) run(name, 'deadlock');
    // The clock jumps ahead when the first output is read.
    const { output } = api.state.reader;
    api.state.reader.output = (attempt) => {
      api.state.nowMs = wallMs(api.state.nowMs + outputSearchLimits.outputSearchMs);
      return output.call(api.state.reader, attempt);
    };
    const { matches, searched, reached } = search('text=deadlock');
    expect([matches.length, searched]).toEqual([2, 2]);
    expect(reached).not.toBeNull();
  });

  it('only searches jobs that the caller may read', () => {
    for (const name of ['a', 'b']) run(name, 'deadlock');
    const token = JSON.stringify({ name: 'web', role: 'viewer', jobs: 'b' });
    expect(api.send('POST', '/v1/tokens', { body: token }).status).toBe(201);
    api.asksForTokens = true;
    const seen = search('text=deadlock', { authorization: `Bearer ${firstSecret}` });
    expect(seen).toMatchObject({ matches: [{ job: 'b' }], searched: 1 });
  });

  it('does not search for the jobs of a team among the attempts of all jobs', () => {
    for (const name of ['a', 'b', 'a']) run(name, 'deadlock');
    api.state.reader.latestEntries = () => expect.fail('the index contains the executions of all jobs');
    expect(found('text=deadlock&owner=Data')).toEqual(['a 1: deadlock', 'a 1: deadlock']);
  });

  it('ends in time if nearly all attempts belong to other jobs, and can then be continued', () => {
    const jobs = ['b', ...Array.from({ length: 2_000 }, (_, index) => `other${index}`)].map(jobName);
    run('b', 'deadlock');
    for (let count = 0; count < 1_100; count += 1) api.state.run('a');
    const [since, end] = [stamp(0n), stamp(wallNsOf(api.state.nowMs) * 2n)];
    const query = { pattern: textPattern('deadlock', false), since, jobs, most: 10, isCancelled: () => false };
    const first = runToCompletion(searchOutputs(api.state.reader, { ...query, before: end, isOver: () => true }));
    expect(first).toMatchObject({ found: [], searched: 0 });
    const before = first.reached ?? since;
    expect(before).toBeLessThan(end);
    const rest = runToCompletion(searchOutputs(api.state.reader, { ...query, before, isOver: () => false }));
    expect(rest).toMatchObject({ found: [{ execution: { job: 'b' } }], searched: 1, reached: null });
  });

  it('shortens long lines to the part with the match', () => {
    run('a', `${'x'.repeat(5_000)} deadlock ${'y'.repeat(5_000)}`);
    const [{ text }] = search('text=deadlock').matches;
    expect(text).toMatch(/^…x+ deadlock y+…$/);
    expect(text).toHaveLength(searchLimits.excerptCharacters + 2);
  });

  it.each([
    ['', '`text` is required'],
    ['text=a&from=yesterday', 'from must be a time such as 2026-12-24T06:00:00Z'],
    ['text=a&from=2026-01-02T00:00:00Z&before=2026-01-01T00:00:00Z', '`from` must be before `before`'],
    [`text=${'a'.repeat(501)}`, 'at most 500 characters'],
    ['text=a&limit=101', 'limit must be a whole number from 1 to 100'],
  ])('rejects ?%s', (query, message) => {
    const answer = api.send('GET', `/v1/executions/matches?${query}`);
    expect([answer.status, textOf(answer)]).toEqual([400, expect.stringContaining(message)]);
  });

  it('rejects further searches while two are in progress', () => {
    api.services.running.searches = outputSearchLimits.maxOutputSearches;
    const answer = api.send('GET', '/v1/executions/matches?text=a');
    expect([answer.status, textOf(answer)]).toEqual([503, expect.stringContaining('Too many searches')]);
  });
});
