import type { Pool } from 'undici';
import { limits } from '../../actors/api/jobs/job-index/job-index.ts';
import { assert } from '../../src/common/assert.ts';
import { jobSortFields } from '../../src/state/machine/reads.ts';
import type { Effort } from '../frame/effort.ts';
import { atMost, type Findings } from '../frame/reading.ts';
import { median } from '../frame/statistics.ts';
import type { Case, Experiment, Suite } from '../frame/suite.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { type Answer, type Ask, ask, openPool } from '../support/http.ts';
import { clientConnections, createJobs, type JobBody, storedJob, storedName } from '../support/jobs.ts';
import { NodeProcess } from '../support/node-process.ts';
import { Prng } from '../support/prng.ts';
import { requestCases, type Subject } from '../support/requests.ts';

const pageSize = 25;
const teams = 100;
/** Share of disabled jobs. These are the last ones, and never run. */
const disabledShare = 0.1;
const sortKeys = ['id', ...jobSortFields] as const;

/**
 * Texts that all job names contain. There are more of them than cached filter results, so no request is answered from
 * the cache.
 */
const commonTexts = 'stor tore ored red- ed-0 store tored ored- red-0 stored tored- stored- tored-0'.split(' ');
assert(
  commonTexts.length > limits.keptSelections,
  'each result is removed from the cache before its text is used again',
);
const common = (drawn: number): string => commonTexts[drawn % commonTexts.length] ?? '';
const digits = 4;
const digitsOf = (drawn: number): string => String((drawn * 7_919) % 10 ** digits).padStart(digits, '0');

/** The stored jobs, and how many a search should find. */
interface Stored {
  readonly jobs: number;
  /** Number of jobs that have run, and of disabled jobs. No job is both. */
  readonly runs: number;
  readonly disabled: number;
  /** Number of jobs with these digits in their name or displayname. */
  readonly withDigits: ReadonlyMap<string, number>;
}

interface Filter {
  readonly name: string;
  readonly query: (drawn: number) => string;
  /** Returns the number of jobs that the filter must find. */
  readonly total: (stored: Stored, drawn: number) => number;
}

/**
 * Each request uses a different number, because a node caches the results of the last few filters. There are too few
 * job states for this, so they are combined with a search.
 */
const filters: readonly Filter[] = [
  { name: 'q, in all names', query: (drawn) => `q=${common(drawn)}`, total: ({ jobs }) => jobs },
  {
    name: 'q, in few names',
    query: (drawn) => `q=${digitsOf(drawn)}`,
    total: ({ withDigits }, drawn) => withDigits.get(digitsOf(drawn)) ?? 0,
  },
  { name: 'q, in no name', query: (drawn) => `q=nowhere-${drawn}`, total: () => 0 },
  { name: 'metadata', query: (drawn) => `metadata[team]=team-${drawn % teams}`, total: ({ jobs }) => jobs / teams },
  {
    name: 'metadata, two keys',
    query: (drawn) => `metadata[team]=team-${drawn % teams}&metadata[purpose]=measuring`,
    total: ({ jobs }) => jobs / teams,
  },
  {
    name: 'status of few jobs, and q',
    query: (drawn) => `status=success&q=${common(drawn)}`,
    total: ({ runs }) => runs,
  },
  {
    name: 'status of most jobs, and q',
    query: (drawn) => `status=untriggered&q=${common(drawn)}`,
    total: ({ jobs, runs }) => jobs - runs,
  },
  {
    name: 'disabled, and q',
    query: (drawn) => `disabled=true&q=${common(drawn)}`,
    total: ({ disabled }) => disabled,
  },
  {
    name: 'all filters',
    query: (drawn) =>
      `q=${common(drawn)}&metadata[purpose]=measuring&status=untriggered&disabled=false&_sort=next&_order=DESC`,
    total: ({ jobs, runs, disabled }) => jobs - runs - disabled,
  },
  { name: 'the same q each time', query: () => 'q=ored-0', total: ({ jobs }) => jobs },
];

export const listsSuite: Suite = {
  name: 'lists',
  about:
    'pages of 25 jobs over one connection, compared with a bare uWebSockets.js server that sends the same responses',
  async open(scope, effort) {
    const node = await NodeProcess.start(scope);
    const { url } = node;
    const jobs = effort.amount(100_000, 200);
    const stored = await fill(openPool(scope, url, clientConnections), jobs, effort.amount(500, 10));
    const prng = new Prng(effort.seed);
    const cases = await requestCases(scope, node, [
      ...sortKeys.map((sort) => sorted(sort, jobs, prng, effort)),
      ...filters.map((filter) => filtered(filter, stored, prng, effort)),
    ]);
    return [...cases, afterStart(node, openPool(scope, url, 1), jobs, effort)];
  },
};

/** Measures the first request after a start. The node is restarted for each request. */
function afterStart(node: NodeProcess, pool: Pool, jobs: number, effort: Effort): Experiment {
  const firstPageMs = async (query: string): Promise<number> => {
    const times: number[] = [];
    for (let round = 0; round < effort.repetitions; round += 1) {
      await node.stop();
      node.spawn();
      await node.untilAnswers('/health/ready');
      const begunMs = performance.now();
      const answer = await ask(pool, { method: 'GET', path: `/v1/jobs?${query}&_end=${pageSize}`, status: 200 });
      times.push(performance.now() - begunMs);
      assert(totalOf(answer) === jobs, 'all jobs are counted');
    }
    return median(times);
  };
  return {
    type: 'experiment',
    name: `first page after a start, with ${jobs} jobs`,
    async run(): Promise<Findings> {
      const reading = { unit: 'ms', baseline: null, target: null } as const;
      return {
        readings: [
          { ...reading, what: 'sorted by name', ours: await firstPageMs('_sort=name') },
          { ...reading, what: 'with a search, sorted by next run', ours: await firstPageMs('q=stored&_sort=next') },
        ],
        curves: [],
      };
    },
  };
}

/**
 * Creates jobs with different values for all fields by which lists are sorted and filtered. `runs` of them have run.
 */
async function fill(pool: Pool, count: number, runs: number): Promise<Stored> {
  const jobs = Array.from({ length: count }, (_, index) => variedJob(index, index >= count * (1 - disabledShare)));
  await createJobs(pool, jobs);
  await closedLoop(clientConnections, runs, async (index) => {
    await ask(pool, { method: 'POST', path: `/v1/jobs/${storedName(index)}?wait=true`, status: 200 });
  });
  const disabled = jobs.filter((job) => job.disabled).length;
  return { jobs: count, runs, disabled, withDigits: countDigits(jobs) };
}

function countDigits(jobs: readonly VariedJob[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { name, displayname } of jobs) {
    const found = new Set<string>();
    for (const text of [name, displayname]) {
      for (let end = digits; end <= text.length; end += 1) found.add(text.slice(end - digits, end));
    }
    for (const text of found) counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return counts;
}

interface VariedJob extends JobBody {
  readonly displayname: string;
  readonly disabled: boolean;
}

const variedJob = (index: number, disabled: boolean): VariedJob => ({
  ...storedJob(storedName(index)),
  displayname: `Job ${(index * 7_919) % 100_003}`,
  schedule: `@every ${87_600 + (index % 1_000)}h`,
  disabled,
  metadata: { team: `team-${index % teams}`, purpose: 'measuring' },
});

const totalOf = ({ headers }: Answer): number => Number(headers['x-total-count'] ?? Number.NaN);

function subject(name: string, effort: Effort, boundMs: number): Omit<Subject, 'next' | 'isRight'> {
  const judge: Case['judge'] = ({ p99Ms }, [bare]) => {
    const baseline = { contender: bare?.contender ?? '', value: bare?.p99Ms ?? 0 };
    return [{ what: 'p99', unit: 'ms', ours: p99Ms ?? 0, baseline, target: atMost(boundMs, '') }];
  };
  return { name, unit: 'GETs', connections: 1, count: effort.amount(200, 4), judge };
}

function sorted(sort: string, jobs: number, prng: Prng, effort: Effort): Subject {
  return {
    ...subject(`by ${sort}`, effort, 5),
    next: (): Ask => {
      const start = prng.below(jobs - pageSize);
      const order = prng.below(2) === 0 ? 'ASC' : 'DESC';
      const page = `_start=${start}&_end=${start + pageSize}`;
      return { method: 'GET', path: `/v1/jobs?_sort=${sort}&_order=${order}&${page}`, status: 200 };
    },
    isRight: (answer) => totalOf(answer) === jobs && answer.body.includes('"metadata":{'),
  };
}

function filtered({ name, query, total }: Filter, stored: Stored, prng: Prng, effort: Effort): Subject {
  let drawn = prng.below(10_000);
  return {
    ...subject(name, effort, 15),
    next: (): Ask => {
      const start = prng.below(4) * pageSize;
      drawn += 1;
      return { method: 'GET', path: `/v1/jobs?${query(drawn)}&_start=${start}&_end=${start + pageSize}`, status: 200 };
    },
    // There is only one connection, so the response belongs to the last request.
    isRight: (answer) => totalOf(answer) === total(stored, drawn),
  };
}
