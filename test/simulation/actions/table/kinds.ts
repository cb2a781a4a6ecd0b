import type { Cluster, NotDone } from '../harness/cluster.ts';
import { msOfTime, type Start, timeText } from '../harness/starts.ts';
import { heartbeat } from './heartbeat.ts';
import { type Kind, nodes, type Stage, URL_SECRET } from './stage.ts';
import { times } from './terms.ts';

const DAY_MS = 86_400_000;
const onAllNodes = { tags: { kind: 'agent' } };
const withParameter = { schedule: '@manually', params: [{ name: 'order', default: 'none' }] };
const order = () => ({ order: 'A7' });

const byNode = {
  agents: nodes.length,
  parts: {
    names: nodes,
    ofStart: ({ node }: Start) => node,
    ofListed: ({ job, nodes: listed = nodes }: NotDone) => (job.includes('@') ? job.split('@').slice(1) : listed),
  },
};

const manually = {
  paramsOf: order,
  request: ({ cluster, job, hasHours }: Stage) =>
    cluster.cli(`run ${job} --param order=A7 --detach --yes${hasHours ? ' --queue' : ''}`),
};

const queued = {
  paramsOf: order,
  request: ({ cluster, job }: Stage) => cluster.cli(`run ${job} --param order=A7 --detach --yes --queue`),
};

async function cordonUntilRelease(stage: Stage): Promise<void> {
  const { cluster } = stage;
  await cluster.ask('POST', '/v1/members/a1/cordon');
  // A restore brings the cordon back.
  for (const atMs of [times.releaseMs, times.undoMs + 1_000])
    stage.at(atMs, () => cluster.request('DELETE', '/v1/members/a1/cordon'));
}

/** More than a page of a list, and more than the attempts that a job stores. */
const keys = Array.from({ length: 115 }, (_, at) => `customer-${at}`);

const plan = (cluster: Cluster, key: string, atMs: number) =>
  cluster.ask('PUT', `/v1/jobs/work/planned-runs/${key}?create`, { at: timeText(atMs), params: { order: key } });

const fewKeys = keys.slice(0, 5);

/** All keys have the same time. */
const plannedRuns = (names: readonly string[]) =>
  ({
    keys: withParameter,
    isPlanned: true,
    parts: { names, ofStart: ({ key }) => key, ofListed: ({ params }) => [params?.order ?? ''] },
    paramsOf: (key) => ({ order: key }),
    prepare: async ({ cluster, dueMs, nextMs }) => {
      for (const key of names) await plan(cluster, key, dueMs);
      await plan(cluster, 'next', nextMs);
    },
  }) satisfies Kind;

const pastNoons = [2.5, 1.5, 0.5].map((days) => timeText(-days * DAY_MS));

const columns = {
  'a due time': { keys: {} },
  'a due time that counts': { keys: { latest_only: false } },
  'a manual run': { ...manually, keys: withParameter },
  'a queued run': { ...queued, keys: { ...withParameter, concurrency: 'forbid' } },
  'a queued run without a node': {
    ...queued,
    keys: withParameter,
    lacksNode: true,
    phases: ['upcoming', 'waiting'],
    prepare: cordonUntilRelease,
  },
  'all nodes': { ...byNode, keys: onAllNodes, poolSize: nodes.length },
  'a rollout': {
    ...byNode,
    keys: { ...onAllNodes, rollout: { at_once: 1 } },
    // Then the rollout never reaches its last node. In other phases, this limit would do the work of a stop.
    keysIfFailing: { rollout: { at_once: 1, stop_after: 1 } },
    poolSize: nodes.length,
  },
  per_node: { ...byNode, keys: { ...onAllNodes, per_node: true } },
  'a manual run on all nodes': { ...byNode, ...manually, keys: { ...onAllNodes, ...withParameter } },
  'a manual run with per_node': { ...byNode, ...manually, keys: { ...onAllNodes, ...withParameter, per_node: true } },
  'a step of a chain': { keys: { schedule: undefined, after: 'parent' }, hasParent: true, inputs: ['rows'] },
  'a delivery': {
    keys: { ...withParameter, schedule: undefined, trigger: { from: 'url', params: { order: 'order' } } },
    paramsOf: order,
    inputs: [JSON.stringify(order())],
    prepare: ({ cluster }) => cluster.ask('POST', '/v1/jobs/work/url', { uuid: URL_SECRET }),
    request: ({ cluster }) =>
      cluster.request('POST', `/hooks/${URL_SECRET}`, order(), { 'idempotency-key': `push-${cluster.nowMs}` }),
  },
  'planned runs': { ...plannedRuns(keys), poolSize: 10 },
  'planned runs without a node': {
    ...plannedRuns(fewKeys),
    poolSize: fewKeys.length,
    lacksNode: true,
    phases: ['upcoming', 'waiting'],
    prepare: async (stage) => {
      await cordonUntilRelease(stage);
      await plannedRuns(fewKeys).prepare(stage);
    },
  },
  'repeated planned runs': {
    ...plannedRuns(fewKeys),
    poolSize: 2,
    isRepeated: true,
    phases: ['waiting', 'running', 'sleeping'],
    dateOf: () => 0,
    prepare: async (stage) => {
      const { cluster, dueMs, nextMs } = stage;
      await cluster.must('pause work --until 1h --hold-planned --on-resume skip');
      for (const key of fewKeys) await plan(cluster, key, 0);
      await cluster.must('resume work');
      await plan(cluster, 'next', nextMs);
      stage.at(dueMs, () => cluster.must(`rerun --not-done --at-once ${fewKeys.length} --run`));
    },
  },
  'a backfill': {
    keys: { ...withParameter, schedule: '0 12 * * *' },
    parts: {
      names: pastNoons,
      ofStart: ({ scheduledMs }) => timeText(scheduledMs),
      ofListed: ({ scheduled_at }) => [timeText(msOfTime(scheduled_at))],
    },
    paramsOf: order,
    hasSteps: true,
    dateOf: msOfTime,
    request: ({ cluster, job }) =>
      cluster.request('POST', `/v1/jobs/${job}/backfill`, { due_times: pastNoons, at_once: 1, params: order() }),
    requestNext: manually.request,
  },
  'a heartbeat': heartbeat,
} satisfies Record<string, Kind>;

export type KindName = keyof typeof columns;

/** The columns of the table. */
export const kinds: Readonly<Record<KindName, Kind>> = columns;
