import { describeNames } from '../../../encoding/name-ranges.ts';

/* What keeps a manual run from starting now, as the command line and the web interface show it. */

interface Overlap {
  readonly run: string;
  readonly node: string;
  readonly started_at: string;
}

/** The response of `GET /v1/jobs/:job/obstacles`. */
interface JobObstacles {
  readonly opens_at?: string | undefined;
  readonly overlaps: readonly Overlap[];
  readonly away_nodes: readonly string[];
  readonly all_nodes_away: boolean;
}

export interface Obstacles {
  readonly opensAt: string | undefined;
  readonly overlaps: readonly Overlap[];
  /** Empty if any node can take the run. */
  readonly awayNodes: readonly string[];
}

/** `nodes`: those that the user has chosen. With `per_node`, only runs on the same node overlap. */
export function obstaclesOf(found: JobObstacles, isPerNode: boolean, nodes?: readonly string[]): Obstacles {
  const away = new Set(found.away_nodes);
  const isAway = nodes?.every((node) => away.has(node)) ?? found.all_nodes_away;
  return {
    opensAt: found.opens_at,
    overlaps: found.overlaps.filter(({ node }) => !isPerNode || (nodes?.includes(node) ?? true)),
    awayNodes: isAway ? (nodes ?? found.away_nodes) : [],
  };
}

export const hasObstacles = ({ opensAt, overlaps, awayNodes }: Obstacles): boolean =>
  opensAt !== undefined || overlaps.length + awayNodes.length > 0;

type TimeFormat = (time: string) => string;

export const describeClosedHours = ({ opensAt }: Obstacles, timeOf: TimeFormat): string | null =>
  opensAt === undefined ? null : `the job is outside its hours until ${timeOf(opensAt)}`;

export function describeOverlap({ overlaps }: Obstacles, timeOf: TimeFormat): string | null {
  const [first] = overlaps;
  if (first === undefined) return null;
  const nodes = describeNames([...new Set(overlaps.map(({ node }) => node))]);
  return overlaps.every(({ run }) => run === first.run)
    ? `run ${first.run} has been active on ${nodes} since ${timeOf(first.started_at)}`
    : `the job is running on ${nodes}`;
}

export function describeAwayNodes({ awayNodes }: Obstacles): string | null {
  if (awayNodes.length === 0) return null;
  const names = describeNames(awayNodes);
  return `${awayNodes.length === 1 ? `the node ${names} is` : `the nodes ${names} are`} offline or cordoned`;
}

export const describeObstacles = (obstacles: Obstacles, timeOf: TimeFormat): readonly string[] =>
  [describeClosedHours(obstacles, timeOf), describeOverlap(obstacles, timeOf), describeAwayNodes(obstacles)].filter(
    (text) => text !== null,
  );

/** Completes "Run …" for a queued run. */
export function describeQueuedStart({ opensAt, awayNodes }: Obstacles, timeOf: TimeFormat): string {
  if (opensAt !== undefined) return `at ${timeOf(opensAt)}`;
  if (awayNodes.length === 0) return 'afterwards';
  return `when ${awayNodes.length === 1 ? 'the node is' : 'the nodes are'} back`;
}
