import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { describeNames } from '../../../encoding/name-ranges.ts';
import { type NodeSelector, selectorOf } from '../../../state/nodes/node-selector.ts';
import { neededTags, nodeTag } from '../../../state/nodes/targets.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { quantity } from '../../show/words.ts';
import { expectedNodes, readSubmitted } from '../job-notes.ts';
import type { Plan, PlannedWrite, Rehearsals } from './plan.ts';

const MAX_RANGES = 10;

const changesNodes = ({ changes }: PlannedWrite): boolean =>
  changes?.some(({ key }) => /^(?:tags|executor)(?:\.|$)/.test(key)) ?? false;

/** Null if the tags of the job don't decide where it runs. */
export function selectorIn(json: JsonObject): NodeSelector | null {
  const [job] = readSubmitted([json]);
  return job === undefined || job.heartbeat !== null || job.placement === 'parent' ? null : selectorOf(neededTags(job));
}

/** Adds the nodes that each changed job gains and loses to the effects of a plan. */
export async function withNodeChanges(
  rehearsals: Rehearsals,
  { writes, formerNames }: Plan,
  stored: readonly JsonObject[],
  client: ApiClient,
): Promise<Rehearsals> {
  const changed = writes.flat().filter(changesNodes);
  const nodes = changed.length === 0 ? null : await expectedNodes(client);
  if (nodes === null) return rehearsals;
  const byName = new Map(stored.map((job) => [textOf(job, 'name'), job]));
  const all = new Map(rehearsals);
  for (const { name, body } of changed) {
    const before = selectorIn(byName.get(formerNames.get(name) ?? name) ?? {});
    const after = selectorIn(JSON.parse(body));
    if (before === null || after === null) continue;
    const describe = (verb: string, has: NodeSelector, lacks: NodeSelector): readonly string[] => {
      const names = nodes.filter((own) => has.matches(own) && !lacks.matches(own)).map((own) => own[nodeTag] ?? '');
      return names.length === 0
        ? []
        : [`${verb} ${quantity(names.length, 'node')}: ${describeNames(names, MAX_RANGES)}`];
    };
    const known = all.get(name) ?? { effects: [], needsConfirmation: false };
    const ofNodes = [...describe('gains', after, before), ...describe('loses', before, after)];
    all.set(name, { ...known, effects: [...known.effects, ...ofNodes] });
  }
  return all;
}
