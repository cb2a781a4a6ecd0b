import type { Member } from '../../../dist/api-types.d.ts';
import { selectableTags, titleOfStatus } from '../../state/nodes/shown-nodes.ts';

export const tagsOf = ({ Tags }: Member): readonly string[] => selectableTags(Tags);

export const isServer = ({ Tags }: Member): boolean => Tags.server === 'true';

export const isOutbound = ({ Tags }: Pick<Member, 'Tags'>): boolean => Tags.carillon_outbound !== undefined;

/** Dkron's states have no word for a handover. */
export const statusOf = (node: Member): string => (node.is_restarting === true ? 'restarting' : node.statusText);

export const isLive = ({ statusText }: Member): boolean => statusText === 'alive';

/** Whether the node has failed. False if it was shut down properly and has left the cluster. */
export const isDead = (node: Member): boolean => statusOf(node) === 'failed';

type Look = 'succeeded' | 'paused' | 'disabled' | 'lost';

const looks: Readonly<Record<string, Look>> = { alive: 'succeeded', failed: 'lost' };

/** Returns the text for the state of a node, and the name of its icon and CSS class. */
export function memberState(node: Member, isRefusing: boolean): readonly [word: string, look: Look] {
  if (isRefusing) return ['In another cluster', 'lost'];
  if (isLive(node) && node.cordon !== undefined) return ['Cordoned', 'paused'];
  return [titleOfStatus(statusOf(node)), looks[statusOf(node)] ?? 'disabled'];
}

/** Returns the maximum number of concurrent attempts on the node. Null if there is no limit. */
export function capacityOf({ Tags }: Member): number | null {
  const most = Number(Tags.max_executions ?? '');
  return most > 0 ? most : null;
}

/** Parses tags such as `kind=web, zone=a`. Throws an error for the user if one is invalid. */
export function parseTagList(text: string): Readonly<Record<string, string>> {
  const tags = new Map<string, string>();
  for (const pair of text.match(/[^\s,]+/g) ?? []) {
    const [, key, value] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
    if (key === undefined || value === undefined)
      throw new Error(`"${pair}" is not a tag. Write tags as kind=web, zone=a`);
    if (tags.has(key)) throw new Error(`The tag ${key} can only have one value`);
    tags.set(key, value);
  }
  return Object.fromEntries(tags);
}

interface JoinOptions {
  readonly address: string;
  readonly port: number;
  /** Whether the nodes use TLS certificates, which they receive in join tokens. Otherwise, they use `--encrypt`. */
  readonly hasCertificates: boolean;
}

const defaultPort = 8_946;

/** Returns the flags with which a new node can join this cluster. */
export function joinFlags({ address, port, hasCertificates }: JoinOptions): string {
  const at = port === defaultPort ? address : `${address.includes(':') ? `[${address}]` : address}:${port}`;
  const key = hasCertificates ? '--join-token-file NAME.join' : '--encrypt KEY';
  return `${key} --bind-addr NODE-ADDRESS --retry-join ${at}`;
}

/** Describes how many more servers can fail without preventing jobs from starting. */
export function toleranceOf(servers: number, live: number): string {
  const majority = Math.floor(servers / 2) + 1;
  const spare = live - majority;
  if (spare < 0) return `No majority: ${live} of ${servers} up, so no jobs start`;
  if (servers === 1) return "Single server: no jobs run while it's down";
  if (spare === 0) return 'If one more fails, no jobs start';
  return `${spare} of ${live} can fail without missed runs`;
}

export const nodePath = (name: string): string => `/nodes/${encodeURIComponent(name)}`;
