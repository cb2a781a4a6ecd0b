import type { Member } from '../../../dist/api-types.d.ts';

/**
 * Tags that nodes set automatically (`ownTags` in src/state/nodes/targets.ts). They are hidden, because they aren't used to
 * select nodes for jobs.
 */
export const ownTags: ReadonlySet<string> = new Set([
  'carillon_crontabs',
  'carillon_kubernetes',
  'carillon_only',
  'carillon_settings',
  'carillon_started',
  'carillon_stopping',
  'carillon_upload_error',
  'cert_until',
  'dc',
  'expect',
  'max_executions',
  'port',
  'region',
  'rpc_addr',
  'secrets_keys',
  'server',
  'version',
]);

/** Returns the tags with which jobs can select the node, as `key=value`. */
export const tagsOf = ({ Tags }: Member): readonly string[] =>
  Object.entries(Tags)
    .filter(([key, value]) => !ownTags.has(key) && !(key === 'role' && value === 'dkron'))
    .map(([key, value]) => `${key}=${value}`)
    .sort();

export const isServer = ({ Tags }: Member): boolean => Tags.server === 'true';

export const isLive = ({ statusText }: Member): boolean => statusText === 'alive';

/** Whether the node has failed. False if it was shut down properly and has left the cluster. */
export const isDead = ({ statusText }: Member): boolean => statusText === 'failed';

type Look = 'succeeded' | 'disabled' | 'failed';

/** Text, icon and CSS class for each state of a node. */
const memberStates: Readonly<Record<string, readonly [word: string, icon: Look, look: Look]>> = {
  alive: ['Up', 'succeeded', 'succeeded'],
  leaving: ['Draining', 'disabled', 'disabled'],
  left: ['Left the cluster', 'disabled', 'disabled'],
  failed: ['Down', 'failed', 'failed'],
};

export const memberState = ({ statusText }: Member): readonly [word: string, icon: Look, look: Look] =>
  memberStates[statusText] ?? [statusText, 'disabled', 'disabled'];

/** Returns the maximum number of concurrent executions on the node. Null if there is no limit. */
export function capacityOf({ Tags }: Member): number | null {
  const most = Number(Tags.max_executions ?? '');
  return most > 0 ? most : null;
}

interface JoinOptions {
  readonly address: string;
  readonly port: number;
  /** Whether the nodes use a shared encryption key (`--encrypt`). */
  readonly isEncrypted: boolean;
  /** Whether the nodes use TLS certificates, which they receive in join tokens. */
  readonly hasCertificates: boolean;
}

const defaultPort = 8_946;

/** Returns the flags with which a new node can join this cluster. */
export function joinFlags({ address, port, isEncrypted, hasCertificates }: JoinOptions): string {
  const at = port === defaultPort ? address : `${address.includes(':') ? `[${address}]` : address}:${port}`;
  const key = hasCertificates ? '--join-token-file NAME.join' : isEncrypted ? '--encrypt KEY' : '--insecure-open';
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
