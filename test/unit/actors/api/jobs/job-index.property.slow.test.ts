import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Instant, jobName } from '../../../../../src/common/units.ts';
import { jobLimits } from '../../../../../src/state/jobs/limits.ts';
import { type JobQuery, jobSortFields } from '../../../../../src/state/machine/reads.ts';
import { everything, expectedPage, ListingWorld, type NamedPage, named } from '../../../../support/api/job-lists.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** A number of jobs that takes several turns to read. */
const many = 2 * jobLimits.jobsPerListingTurn;
const fewNames = Array.from({ length: 12 }, (_, index) => `job-${index}`);

const text = fc.oneof(
  fc.constantFrom('', 'a', 'A', 'ab', 'Ä', 'é', '\u{1f514}', 'x'.repeat(300), `${'x'.repeat(299)}y`),
  fc.string({ maxLength: 3 }).map((value) => value.replaceAll('\0', '')),
);
const instant: fc.Arbitrary<Instant | null> = fc.oneof(
  fc.constantFrom(null, [0, 0], [5, 0], [-5, 10], [1_800_000_000, 5], [1_800_000_000, 10], [9_999_999_999, 0]),
  fc.tuple(fc.integer({ min: 1_000_000_000, max: 1_000_000_003 }), fc.constantFrom(0, 1, 20, 100_000_000)),
) as fc.Arbitrary<Instant | null>;
const metadata = fc.constantFrom(null, { team: 'a' }, { team: 'b', tier: '1' }, { team: '' }, { note: '["team","a"]' });

const write = fc.record({
  name: fc.constantFrom(...fewNames),
  deletes: fc.boolean(),
  displayname: text,
  schedule: fc.constantFrom('@every 10s', '@Every 10s', '@hourly', '0 0 * * * *'),
  disabled: fc.boolean(),
  successCount: fc.constantFrom(0, 1, 2, 10, 255, 4_294_967_296, -1),
  errorCount: fc.constantFrom(0, 1, 3),
  lastSuccess: instant,
  lastError: instant,
  status: fc.constantFrom('', 'success', 'failed', 'odd'),
  next: instant,
  metadata,
  tags: fc.constantFrom(null, { role: 'web' }, { role: 'web:1', zone: 'a' }, { role: 'webs', zone: 'a:2' }),
  owner: fc.constantFrom('', 'ann', 'bob'),
});

const query: fc.Arbitrary<JobQuery> = fc.record({
  sort: fc.constantFrom(...jobSortFields),
  descending: fc.boolean(),
  search: fc.constantFrom('', 'job', 'job-1', 'a', 'é', 'nothing'),
  words: fc.constantFrom([], ['job'], ['ann', 'job'], ['a=b'], ['TRUE'.toLowerCase()]),
  prefix: fc.constantFrom('', 'job', 'filler-1', 'é'),
  metadata: fc.constantFrom(
    [],
    [['team', 'a'] as const],
    [['team', 'b'] as const, ['tier', '1'] as const],
    [['team', ''] as const],
  ),
  tags: fc.constantFrom([], [['role', 'web'] as const], [['role', 'web'] as const, ['zone', 'a'] as const]),
  owner: fc.constantFrom(null, 'ann', 'bob'),
  status: fc.constantFrom(null, '', 'success', 'odd'),
  disabled: fc.constantFrom(null, true, false),
  start: fc.constantFrom(0, 1, 5, many, many + 5),
  end: fc.constantFrom(null, 0, 3, 10, many + 10),
});

type Write = typeof write extends fc.Arbitrary<infer Value> ? Value : never;

/** A state with more jobs than can be read in one turn, and the index of these jobs. */
class World {
  readonly state = new StateHarness();
  readonly lists = new ListingWorld(this.state.reader);

  constructor() {
    for (let index = 0; index < many; index += 1) this.state.setJob(`filler-${index}`);
  }

  write({ name, deletes, next, ...fields }: Write): void {
    if (deletes) this.state.apply({ type: 'deleteJob', name: jobName(name) });
    else this.state.setJob(name, fields, next);
    this.lists.listing.changed([jobName(name)]);
  }
}

describe('the job index', () => {
  it('returns the same pages as filtering and sorting all jobs, after any changes', () => {
    const world = new World();
    fc.assert(
      fc.property(fc.array(write, { maxLength: 8 }), fc.array(query, { maxLength: 4 }), (writes, queries) => {
        const compare = (): void => {
          for (const asked of queries) expect(world.lists.page(asked)).toEqual(expectedPage(world.state.reader, asked));
        };
        // The first comparison builds the index, so that the writes have to update it.
        compare();
        for (const change of writes) world.write(change);
        compare();
      }),
      { numRuns: 12 },
    );
  });

  it('sorts names by their UTF-8 bytes instead of UTF-16 units', () => {
    const state = new StateHarness();
    const names = ['\ufb01', '\uff41', '\u{10428}'];
    for (const name of names) state.setJob(name);
    expect(new ListingWorld(state.reader).page({ disabled: false })).toEqual({ total: 3, names });
  });

  it('matches a metadata filter only within one key-value pair, not across two adjacent pairs', () => {
    const state = new StateHarness();
    state.setJob('job', { metadata: { 'x[': ',', ']z': '1' } });
    const lists = new ListingWorld(state.reader);
    expect(lists.page({ metadata: [[',', '][']] }).total).toBe(0);
    expect(lists.page({ metadata: [[']z', '1']] }).total).toBe(1);
  });

  it('responds to all waiting queries, even if it is rebuilt in the meantime', () => {
    const { lists } = new World();
    const answers: number[] = [];
    const ask = (): void => lists.listing.page({ ...everything, search: 'filler' }, ({ total }) => answers.push(total));
    for (let count = 0; count < 10; count += 1) ask();
    while (answers.length === 0 && lists.runTurn());
    expect(answers.length).toBeLessThan(10);
    lists.listing.changesMissed();
    lists.runTurns();
    expect(answers).toEqual(Array.from({ length: 10 }, () => many));
  });

  it('reads pages sorted by name from the store until the index is built', () => {
    const { state, lists } = new World();
    for (const descending of [false, true]) {
      for (const [start, end] of [
        [0, 25],
        [many - 5, many + 5],
        [many, null],
        [3, 3],
        [2 ** 32, 2 ** 32 + 10],
      ] as const) {
        const asked = { ...everything, descending, start, end };
        const answers: NamedPage[] = [];
        lists.listing.page(asked, (page) => answers.push(named(page)));
        expect(answers).toEqual([expectedPage(state.reader, asked)]);
      }
    }
    expect(lists.read).toBe(0);
  });

  it.each([{ hasNotDone: true }, { isBlocked: true }])('applies the filter %j while it is being built', (filter) => {
    expect(new World().lists.page(filter)).toEqual({ total: 0, names: [] });
  });

  it('knows the owner of a job before it is built, and right after a change', () => {
    const { state, lists } = new World();
    const name = jobName('job');
    state.setJob(name, { owner: 'ann' });
    expect(lists.listing.ownerOf(name)).toBe('ann');
    expect(lists.page({ owner: 'ann' }).names).toEqual([name]);
    const { read } = lists;
    expect([lists.listing.ownerOf(name), lists.read]).toEqual(['ann', read]);
    state.setJob(name, { owner: 'bob' });
    lists.listing.changed([name]);
    expect(lists.listing.ownerOf(name)).toBe('bob');
  });

  it('delays pages that are not sorted by name until it is built, even if the build starts again', () => {
    const { state, lists } = new World();
    const answers: number[] = [];
    const ask = (): void => lists.listing.page({ ...everything, sort: 'next' }, ({ total }) => answers.push(total));
    ask();
    ask();
    lists.runTurn();
    expect(answers).toEqual([]);
    lists.listing.changesMissed();
    state.setJob('job-unheard');
    expect(lists.page({ sort: 'next' }).total).toBe(many + 1);
    expect(answers).toEqual([many + 1, many + 1]);
  });

  it('is built and updated before it is needed, so that queries do not have to wait', () => {
    const { state, lists } = new World();
    /** Returns the number of jobs that were read for a query. The query must be answered immediately. */
    const readFor = (query: Partial<JobQuery>, total: number): number => {
      const before = lists.read;
      const answers: number[] = [];
      lists.listing.page({ ...everything, ...query }, (page) => answers.push(page.total));
      expect(answers).toEqual([total]);
      return lists.read - before;
    };
    lists.listing.changesMissed();
    lists.runTurns();
    expect(lists.read).toBe(many);
    expect(readFor({ search: 'filler' }, many)).toBe(0);

    const names = Array.from({ length: many }, (_, index) => jobName(`filler-${index}`));
    for (const name of names) state.setJob(name, { displayname: 'new' });
    lists.listing.changed(names);
    lists.runTurns();
    expect(readFor({ search: 'new' }, many)).toBeLessThanOrEqual(jobLimits.jobsPerListingTurn);

    // A few changed jobs are not read in advance, but when the next query arrives.
    lists.listing.changed(names.slice(0, 3));
    expect(lists.runTurn()).toBe(false);
    expect(readFor({ search: 'new' }, many)).toBe(3);
  });

  it('is rebuilt after most jobs were deleted, to free their memory', () => {
    const { state, lists } = new World();
    lists.page({ search: 'filler' });
    const left = many / 10;
    const gone = Array.from({ length: many - left }, (_, index) => jobName(`filler-${index}`));
    for (const name of gone) state.apply({ type: 'deleteJob', name });
    lists.listing.changed(gone);
    lists.read = 0;
    lists.runTurns();
    expect(lists.page({ search: 'filler' }).total).toBe(left);
    expect(lists.read).toBe(gone.length + left);
  });
});
