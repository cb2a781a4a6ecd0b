import { type NodeName, type WallMs, wallMs } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  named,
  nullable,
  objectOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { isNodeWait } from '../../../src/state/runs/launch/launch-rules.ts';
import { endStates, hasSucceeded } from '../../../src/state/runs/results/run-results.ts';
import type { Running } from '../../../src/state/runs/storage/active-runs.ts';
import { isListed } from '../access/authentication.ts';
import { findEndedLast } from '../runs/ended-last.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { ClusterMember } from './cluster-view.ts';

export const limits = {
  /** The failure rates of the nodes are computed from this many of the latest attempts in the cluster. */
  countedRuns: 500,
} as const;

export const nodeLoadSchema = named(
  'Load',
  objectOf({
    node: text,
    running: count,
    waiting: { ...count, description: 'Number of attempts that wait for capacity on this node.' },
    jobs: { ...listOf(text), description: 'Names of some of the jobs that are running on this node.' },
    status_since: {
      ...nullable(time),
      description: 'When this server last saw the status of the node change.',
    },
    started_at: {
      ...nullable(time),
      description: 'Start time of the process. Null if it is not known.',
    },
    recent: optional({
      ...objectOf({ ended: count, failed: count }),
      description:
        'With `recent`: how many of the latest attempts of all nodes ended on this node, and how many of these failed or were lost.',
    }),
  }),
);

interface RecentRuns {
  ended: number;
  failed: number;
}

/** For each node, the number of recent attempts, and how many of them have failed. */
function recentRuns(services: EndReads, done: (runs: ReadonlyMap<NodeName, RecentRuns>) => void): void {
  findEndedLast(services, { count: limits.countedRuns, results: endStates }, (attempts) => {
    const runs = new Map<NodeName, RecentRuns>();
    for (const attempt of attempts) {
      const { node } = attempt;
      const of = runs.get(node) ?? { ended: 0, failed: 0 };
      runs.set(node, of);
      of.ended += 1;
      if (!hasSucceeded(attempt) && attempt.stop === null) of.failed += 1;
    }
    done(runs);
  });
}

type EndReads = Parameters<typeof findEndedLast>[0];

export type LoadSources = EndReads & Pick<Services, 'activeWork' | 'cluster'>;

export const recentParameter = { ...flag, description: 'Include the results of the latest attempts on each node.' };

interface Loads {
  /** The nodes with running or waiting attempts. They may no longer be members. */
  readonly busyNodes: readonly NodeName[];
  readonly running: number;
  readonly waiting: number;
  ofNode(node: NodeName, member: ClusterMember | undefined): ValueOf<typeof nodeLoadSchema>;
}

export function readLoads(
  sources: LoadSources,
  caller: Parameters<typeof isListed>[0],
  withRecent: boolean,
  done: (loads: Loads) => void,
): void {
  const { activeWork, cluster } = sources;
  const loadsOf = (
    { loads }: Running,
    waiting: ReadonlyMap<NodeName, number>,
    recent: ReadonlyMap<NodeName, RecentRuns> | null,
  ): Loads => ({
    busyNodes: [...loads.keys(), ...waiting.keys()],
    running: [...loads.values()].reduce((sum, { running }) => sum + running, 0),
    waiting: [...waiting.values()].reduce((sum, attempts) => sum + attempts, 0),
    ofNode(node, member) {
      const { running, jobs } = loads.get(node) ?? { running: 0, jobs: [] };
      const sinceMs = cluster.statusSince(node);
      const startedAtMs = startOf(member);
      return {
        node,
        running,
        waiting: waiting.get(node) ?? 0,
        jobs: jobs.filter((job) => isListed(caller, job)),
        status_since: sinceMs === null ? null : timeOf(sinceMs),
        started_at: startedAtMs === null ? null : timeOf(startedAtMs),
        ...(recent === null ? {} : { recent: recent.get(node) ?? { ended: 0, failed: 0 } }),
      };
    },
  });
  activeWork.running((running) => {
    activeWork.waiting(null, (work) => {
      const waiting = new Map<NodeName, number>();
      for (const { node, waits } of work) {
        if (node !== null && isNodeWait(waits?.for)) waiting.set(node, (waiting.get(node) ?? 0) + 1);
      }
      if (withRecent) recentRuns(sources, (recent) => done(loadsOf(running, waiting, recent)));
      else done(loadsOf(running, waiting, null));
    });
  });
}

const getLoad = route('GET /v1/load', {
  id: 'getLoad',
  tag: 'members',
  summary: 'List all nodes with their running jobs, and the number of attempts that wait for each node.',
  access: 'viewer of their jobs',
  query: { recent: recentParameter },
  answers: { 200: ['The nodes.', listOf(nodeLoadSchema)] },
  handle({ query, caller }, services: LoadSources) {
    return ({ answer }) =>
      readLoads(services, caller, query.recent === true, (loads) => {
        const members = new Map(services.cluster.members().map((member) => [member.name, member]));
        const nodes = [...new Set([...members.keys(), ...loads.busyNodes])].sort();
        answer(nodes.map((node) => loads.ofNode(node, members.get(node))));
      });
  },
});

/** When the node's process started. Null if it isn't a member. */
function startOf(member: ClusterMember | undefined): WallMs | null {
  const seconds = Number(member?.tags.carillon_started ?? '');
  return seconds > 0 ? wallMs(seconds * 1_000) : null;
}

export const nodeLoadRoutes = [getLoad];
