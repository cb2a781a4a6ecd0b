import { isLive } from './member-table.ts';
import type { KnownNode } from './types.ts';

/** The member list that a server has stored for its next start. The ages of its entries refer to `savedAtMs`. */
export interface SavedMembers {
  readonly savedAtMs: number;
  readonly nodes: readonly KnownNode[];
}

/**
 * Returns the agents that a restarted server knew before, and of which no other node has told it. After a power failure,
 * the servers may start first. Without these entries, a job for all agents would only run on those that have already
 * returned, and a host that never returns wouldn't be noticed.
 */
export function findFormerAgents(
  saved: SavedMembers,
  known: readonly KnownNode[],
  nowMs: number,
): readonly KnownNode[] {
  const byName = new Map(known.map((node) => [node.announcement.name, node]));
  const hasKeptRunning = ({ announcement: { name, generation } }: KnownNode): boolean => {
    const current = byName.get(name);
    return current !== undefined && isLive(current) && current.announcement.generation === generation;
  };
  // Such a node has the whole list. An agent that it lacks was removed in the meantime.
  if (saved.nodes.some(hasKeptRunning)) return [];
  const missing = saved.nodes.filter((node) => isExpectedAgent(node) && !byName.has(node.announcement.name));
  const elapsedMs = Math.max(0, nowMs - saved.savedAtMs);
  return missing.map((node) => (isLive(node) ? asFailed(node) : { ...node, ageMs: node.ageMs + elapsedMs }));
}

const isExpectedAgent = ({ announcement: { stage, details } }: KnownNode): boolean =>
  details.tags.server !== 'true' && (stage === 'alive' || stage === 'stopped');

/** The agent may only be slow to respond. With the lower generation, any word from it replaces this entry. */
const asFailed = ({ announcement }: KnownNode): KnownNode => ({
  announcement: { ...announcement, generation: announcement.generation - 1 },
  health: 'failed',
  ageMs: 0,
});
