import {
  count,
  integer,
  listOf,
  named,
  nullable,
  objectOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { poolNameError } from '../../../src/state/jobs/definition/job-rules.ts';
import { rateError } from '../../../src/state/pools/rates.ts';
import type { PoolRecord } from '../../../src/state/pools/records.ts';
import { actionsQuery, rowActions } from '../access/actions.ts';
import { mayUse } from '../access/authentication.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import {
  checkVersion,
  entryChanged,
  entryVersion,
  versionJson,
  versionQuery,
  versionsQuery,
} from '../settings/entry-versions.ts';

const limits = {
  /** Largest size of a pool. No cluster runs this many attempts concurrently. */
  maxPoolSize: 1_000_000,
  /** Maximum number of pools in a list, sorted by name. */
  listedPools: 10_000,
} as const;

const pool = named(
  'Pool',
  objectOf({
    name: text,
    size: {
      ...nullable(integer()),
      description: 'Maximum number of concurrent attempts; null: no limit.',
    },
    rate: optional({ ...text, description: 'Maximum number of attempts that start in a period, such as `100/m`.' }),
    version: entryVersion,
    actions: rowActions('remove', 'Set if the caller can remove its limit.'),
    jobs: { ...count, description: 'Number of jobs in the pool.' },
    running: count,
    waiting: { ...count, description: 'Number of attempts that wait for capacity in the pool or on their node.' },
  }),
);

const poolJson = ({ name, size, rate, jobs, running, waitingForNode, waiting }: PoolRecord): ValueOf<typeof pool> => ({
  name,
  size,
  rate,
  jobs,
  running,
  waiting: waiting + waitingForNode,
});

/** Undefined if the pool only exists because jobs name it. */
const limitsOf = (one: PoolRecord | undefined) =>
  one === undefined || one.size === null ? undefined : [one.size, one.rate];

const listPools = route('GET /v1/pools', {
  id: 'getPools',
  tag: 'settings',
  summary: 'List pools that have a size or are used by a job.',
  access: 'viewer',
  query: { ...versionsQuery, ...actionsQuery },
  answers: { 200: ['The pools, by name.', listOf(pool)] },
  handle: ({ query, caller }, { state }: Pick<Services, 'state'>) =>
    state.list('pools', '', limits.listedPools).map((one) => {
      const mayRemove = one.size !== null && mayUse(caller, 'admin');
      const actions = query.actions && mayRemove ? (['remove'] as const) : undefined;
      return { ...poolJson(one), ...versionJson(query, limitsOf(one)), actions };
    }),
});

const givenRate = {
  ...text,
  description: 'Such as `5/s`, `100/m`, `1000/d` or `40/10s`. An empty text removes the rate. Default: unchanged.',
};

const setPool = route('PUT /v1/pools/:pool', {
  id: 'setPool',
  tag: 'settings',
  summary: 'Set the maximum number of concurrent attempts in a pool, and their rate.',
  access: 'admin',
  query: versionQuery,
  body: {
    ...objectOf({ size: integer(1, limits.maxPoolSize), rate: optional(givenRate) }),
    example: '{"size":5}',
  },
  invalid: 'pool_invalid',
  answers: { 200: ['The pool.', pool] },
  errors: [entryChanged, 'servers_too_old', ...writeCodes],
  handle({ path, query, body }, services: Changing) {
    const problem = poolNameError(path.pool);
    if (problem !== null) reject('name', problem);
    const invalidRate = body.rate ? rateError(body.rate) : null;
    if (invalidRate !== null) reject('rate', invalidRate);
    checkVersion(query, 'pool', limitsOf(services.state.get('pools', path.pool)));
    return changeLimits(services, path.pool, body.size, body.rate);
  },
});

const removePool = route('DELETE /v1/pools/:pool', {
  id: 'deletePool',
  tag: 'settings',
  summary: 'Remove the limit of a pool.',
  access: 'admin',
  answers: { 200: ['The pool.', pool] },
  errors: ['pool_not_found', 'servers_too_old', ...writeCodes],
  handle({ path }, services: Changing) {
    const isThere = poolNameError(path.pool) === null && services.state.get('pools', path.pool) !== undefined;
    return isThere ? changeLimits(services, path.pool, null) : refuse('pool_not_found');
  },
});

export const poolRoutes = [listPools, setPool, removePool];

type Changing = Pick<Services, 'state' | 'writes'>;

const empty = { size: null, jobs: 0, running: 0, waitingForNode: 0, waiting: 0 };

const changeLimits = ({ state, writes }: Changing, name: string, size: number | null, rate?: string) =>
  propose(writes, { type: 'setPool', name, size, ...(rate !== undefined && { rate }) }, () =>
    poolJson(state.get('pools', name) ?? { ...empty, name }),
  );
