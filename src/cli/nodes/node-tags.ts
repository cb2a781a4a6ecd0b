import { isJsonObject } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type NodeSelector, selectorOf } from '../../state/nodes/node-selector.ts';
import { tagsWithName } from '../../state/nodes/targets.ts';
import type { Listed } from '../client/answer-types.ts';
import { type ApiClient, objectsIn } from '../client/api-client.ts';
import { pairsOf } from '../program/shared.ts';
import { CliError, exitCodes } from '../program/types.ts';

type Member = Listed<'GET /v1/members'>;

export type NodeTags = ReadonlyMap<string, string>;

export interface NodeTagOptions {
  readonly nodeTag?: NodeTags;
}

export const nodeTagOption = (what: string) =>
  ['--node-tag <key=value>', `${what} the nodes with this tag; can be repeated`, pairsOf('--node-tag')] as const;

/** Whether a node has all tags of the selector, by the same rules as for a job. */
export function isSelected({ Name, Tags }: Member, selector: NodeSelector): boolean {
  const own = Object.entries(isJsonObject(Tags) ? Tags : {}).map(([key, value]) => [key, String(value)]);
  return selector.matches(tagsWithName(Name, Object.fromEntries(own)));
}

/** Returns the nodes that have these tags, and haven't left. There is at least one. */
export async function nodesWithTags(client: ApiClient, given: NodeTags): Promise<readonly Member[]> {
  const tags = Object.fromEntries(given);
  const selector = selectorOf(tags);
  const members = objectsIn(await client.ask({ method: 'GET', path: 'v1/members', about: 'the nodes' }));
  const chosen = members.filter((member) => member.statusText !== 'left' && isSelected(member, selector));
  if (chosen.length > 0) return chosen;
  const pairs = Object.entries(tags).map(([key, value]) => `${key}=${value}`);
  throw new CliError(
    `no node has the tag ${visible(pairs.join(' and '))}: 'carillon nodes' lists the tags`,
    exitCodes.notFound,
  );
}
