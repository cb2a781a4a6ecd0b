import { mapInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName, NodeName } from '../../../src/common/units.ts';
import { flag, listOf, objectOf, oneOf, optional, text, time } from '../../../src/encoding/json-schema.ts';
import { readWithInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { liveTags, noNodeReason, type TaggedNode } from '../../../src/state/nodes/live-tags.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import { hasObstacles, obstaclesOf } from '../../../src/state/runs/explanations/run-obstacles.ts';
import { isExclusive } from '../../../src/state/runs/launch/launch-rules.ts';
import { readRowNodes } from '../../../src/state/runs/node-rows/row-reads.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { formatInZone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { actionsOfJob } from '../access/actions.ts';
import type { Caller } from '../access/authentication.ts';
import { openingTimeOf } from '../schedules/opening-time.ts';
import { replyInSlices, route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { notesOnNewRun } from './new-run-notes.ts';

/* Lets the command line and the web interface offer `queue` before they start a manual run. */

type Sources = Pick<Services, 'state' | 'cluster' | 'rules' | 'nowMs' | 'after'>;

const sharedFields = {
  opens_at: optional({ ...time, description: "Only outside the job's `hours`: when they open." }),
  overlaps: {
    ...listOf(objectOf({ run: text, node: text, started_at: time })),
    description: 'The running attempts, unless `concurrency` allows overlaps.',
  },
  notes: { ...listOf(text), description: 'What else to know before the start, such as that another run waits.' },
};

const getObstacles = route('GET /v1/jobs/:job/obstacles', {
  id: 'getRunObstacles',
  summary: 'Show what a manual run with `queue` would wait for.',
  access: 'viewer of the job',
  answers: {
    200: [
      'The obstacles at this moment.',
      objectOf({
        ...sharedFields,
        away_nodes: { ...listOf(text), description: 'The nodes of the job that are offline or cordoned.' },
        all_nodes_away: { ...flag, description: 'Whether no other node can run the job, so that a run is refused.' },
        all_nodes_ready: { ...flag, description: 'Whether the job has a node, and none of its nodes is away.' },
        can_queue: { ...flag, description: 'False if the job is disabled.' },
      }),
    ],
  },
  errors: ['job_not_found'],
  handle({ path, caller }, services: Sources) {
    const job = findJobOrInstance(services, path.job);
    return replyInSlices(services, readObstacles(services, caller, job));
  },
});

const planRun = route('POST /v1/jobs/:job/obstacles', {
  id: 'planManualRun',
  summary: 'Show how a manual run on these nodes can start. Nothing starts.',
  access: 'viewer of the job',
  body: objectOf({ nodes: optional(listOf(text)) }),
  invalid: 'run_invalid',
  answers: {
    200: [
      'The obstacles of this run.',
      objectOf({
        ...sharedFields,
        away_nodes: { ...listOf(text), description: 'Empty if a node can take the run.' },
        actions: {
          ...listOf(oneOf(['queue', 'anyway'])),
          description: 'The keys with which you can get the run past its obstacles.',
        },
      }),
    ],
  },
  errors: ['job_not_found'],
  handle({ path, body, caller }, services: Sources) {
    const job = findJobOrInstance(services, path.job);
    return replyInSlices(services, readPlan(services, caller, job, body.nodes));
  },
});

function* readPlan(sources: Sources, caller: Caller | null, job: JobRecord, nodes: readonly string[] | undefined) {
  const found = yield* readObstacles(sources, caller, job);
  const obstacles = obstaclesOf(found, job.perNode === true, nodes);
  const mayRun = actionsOfJob(caller, job).includes('run');
  const actions: ('queue' | 'anyway')[] = [];
  if (mayRun && hasObstacles(obstacles)) {
    actions.push('queue');
    if (obstacles.awayNodes.length === 0) actions.push('anyway');
  }
  const { opensAt, overlaps, awayNodes } = obstacles;
  return { opens_at: opensAt, overlaps, away_nodes: awayNodes, notes: mayRun ? found.notes : [], actions };
}

function* readObstacles(sources: Sources, caller: Caller | null, job: JobRecord) {
  const { away, hasOthers } = yield* findAwayNodes(sources, job);
  return {
    opens_at: openingTimeOf(sources.rules, job, sources.nowMs()),
    overlaps: yield* findOverlaps(sources, job),
    away_nodes: away,
    all_nodes_away: away.length > 0 && !hasOthers,
    all_nodes_ready: away.length === 0 && hasOthers,
    can_queue: !job.disabled,
    notes: notesOnNewRun(sources, caller, job.name),
  };
}

/** Number of instances whose running attempts are read in one slice. */
const INSTANCES_PER_SLICE = 200;

function* findOverlaps({ state, rules }: Sources, job: JobRecord) {
  if (!isExclusive(job)) return [];
  const zone = zoneOfJob(rules, job);
  const runningOf = (name: JobName) =>
    (state.get('progress', name)?.openRuns ?? 0) > 0 ? state.openAttempts(name) : [];
  const names = yield* readWithInstances(state, job.name);
  const running = yield* mapInSlices(names, INSTANCES_PER_SLICE, runningOf);
  return running.flat().map(({ runStamp, node, startedAtNs }) => ({
    run: runId(runStamp),
    node,
    started_at: formatInZone(zone, Number(startedAtNs / 1_000_000_000n) * 1_000),
  }));
}

const isAvailable = ({ status, cordon }: TaggedNode): boolean => status === 'alive' && cordon === undefined;

function* findAwayNodes(
  { state, cluster }: Sources,
  job: JobRecord,
): TimeSliced<{ away: readonly NodeName[]; hasOthers: boolean }> {
  const members = cluster.regionMembers();
  if (job.perNode === true) {
    const available = new Set(members.filter(isAvailable).map(({ name }) => name));
    const nodes = yield* readRowNodes(state, job.name);
    const away = nodes.filter((node) => !available.has(node));
    return { away, hasOthers: away.length < nodes.length };
  }
  if (followsParentNodes(job)) return { away: [], hasOthers: true };
  const matches = ({ name, tags }: TaggedNode): boolean =>
    noNodeReason(job, liveTags([{ name, tags, status: 'alive' }])) === null;
  const away = members.filter((member) => !isAvailable(member) && matches(member)).map(({ name }) => name);
  return { away, hasOthers: noNodeReason(job, liveTags(members)) === null };
}

export const obstacleRoutes = [getObstacles, planRun];
