import { hasOneNode, type Job, type Jobs } from './history.ts';

/** One way to write and operate the jobs of a history. */
export interface Twin {
  /** The names of its jobs begin with this word. */
  readonly name: string;
  readonly rewrite?: (jobs: Jobs) => Jobs;
  readonly appliesTwice?: boolean;
  readonly isRestored?: boolean;
}

export interface Pair {
  readonly twins: readonly [Twin, Twin];
  /** Whether both twins can have these jobs. By default, they can. */
  readonly fits?: (jobs: Jobs) => boolean;
}

/** The role of the harmless child. What this job does isn't compared. */
export const BYSTANDER = 'x';

const eachJob =
  (rewrite: (job: Job) => Job) =>
  (jobs: Jobs): Jobs =>
    Object.fromEntries(Object.entries(jobs).map(([role, job]) => [role, rewrite(job)]));

/** A twin whose jobs have these keys, unless the history sets them. */
const withKeys = (name: string, keys: Job): Twin => ({ name, rewrite: eachJob((job) => ({ ...keys, ...job })) });

/** The defaults from the list of keys in docs/api/jobs.md. `disabled: false` is no default for `apply`: it enables a job. */
const writeDefaults = (job: Job): Job => ({
  retries: 0,
  concurrency: 'allow',
  on_lost: 'record',
  priority: 'normal',
  per_node: false,
  ephemeral: false,
  retention: { count: 100 },
  success_codes: '0',
  ...job,
  catchup: { policy: 'all', window: 'default', cap: 100, ...job.catchup },
  ...(job.schedule !== undefined && { timezone: 'UTC', clock_change: 'once' }),
  ...(job.concurrency === 'queue' && { queue_limit: 1 }),
  ...(job.retry && { retry: { backoff: 1, max_interval: '1h', elsewhere: false, ...job.retry } }),
  ...(job.rollout && { rollout: { at_once: 1, ...job.rollout } }),
  ...(job.after && { after: { when: 'all', on: 'success', ...job.after } }),
});

const reverseParents = (job: Job): Job =>
  job.after === undefined ? job : { ...job, after: { ...job.after, jobs: job.after.jobs.toReversed() } };

function addChild(jobs: Jobs): Jobs {
  const place = jobs.w?.per_node === true ? { per_node: true, placement: 'parent' } : { tags: { node: 's1' } };
  return { ...jobs, [BYSTANDER]: { after: { jobs: ['c' in jobs ? '$c' : '$w'] }, ...place } };
}

/** Selects the same nodes in another way: the server is one of the alternatives, and is then excluded. */
function combineTags(job: Job): Job {
  const { kind, node } = job.tags ?? {};
  if (kind !== undefined) return { ...job, tags: { kind: `server or ${kind}`, node: 'except s1 or a9' } };
  return node === undefined ? job : { ...job, tags: { node, kind: 'except spare' } };
}

/** No history reaches a Wednesday. So both are always open, but the second has an end that each attempt must carry. */
const addOpenHours = (job: Job): Job => ({
  hours: job.schedule === undefined ? 'MON-SUN' : 'except WED 02:00-04:00',
  ...job,
});

const plain: Twin = { name: 'plain' };
const defaultsOfInstances = { latest_only: true, notify: { after_failures: 3 }, retention: { count: 10 } };

export const pairs = {
  per_node: {
    twins: [withKeys('single', defaultsOfInstances), withKeys('instance', { ...defaultsOfInstances, per_node: true })],
    fits: (jobs) => hasOneNode(jobs) && jobs.w?.trigger === undefined,
  },
  retention: {
    twins: [withKeys('many', { retention: { count: 1_000 } }), withKeys('few', { retention: { count: 1 } })],
  },
  child: { twins: [plain, { name: 'parent', rewrite: addChild }] },
  defaults: { twins: [plain, { name: 'explicit', rewrite: eachJob(writeDefaults) }] },
  order: { twins: [plain, { name: 'reversed', rewrite: eachJob(reverseParents) }], fits: (jobs) => 'p' in jobs },
  apply: { twins: [plain, { name: 'twice', appliesTwice: true }] },
  hours: { twins: [plain, { name: 'open', rewrite: eachJob(addOpenHours) }] },
  selector: { twins: [plain, { name: 'combined', rewrite: eachJob(combineTags) }] },
  restore: {
    twins: [plain, { name: 'restored', isRestored: true }],
    // A rollout takes the nodes in the order in which they have reached the leader, which differs in the new cluster.
    fits: ({ w }) => w?.rollout === undefined,
  },
} as const satisfies Record<string, Pair>;

export type PairName = keyof typeof pairs;

export function pairsFor(jobs: Jobs): readonly PairName[] {
  const fits = (pair: Pair): boolean => pair.fits?.(jobs) ?? true;
  return (Object.keys(pairs) as PairName[]).filter((name) => fits(pairs[name]));
}
