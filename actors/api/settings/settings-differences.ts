import { secretKeysTag, sharedSettingsTag } from '../../../src/state/nodes/targets.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';

/** A setting that must be the same on all servers, but isn't. */
export interface SettingsDifference {
  readonly setting: string;
  /** The name of the setting, and on which servers it is different. */
  readonly text: string;
}

/** How a difference is described if the setting has another name, or is compared together with others. */
const labels: Readonly<Record<string, string>> = {
  'mail-host': 'mail-host and the other mail-… settings',
  'webhook-endpoint': 'webhook-endpoint and webhook-headers',
  'pre-webhook-endpoint': 'pre-webhook-endpoint and pre-webhook-headers',
  'oidc-issuer': 'oidc-issuer and the other oidc-… settings',
  slack: 'carillon-processor-slack.yml',
  email: 'carillon-processor-email.yml',
  elasticsearch: 'carillon-processor-elasticsearch.yml',
  s3: 'carillon-processor-s3.yml',
  secrets_keys: 'the keys for secrets (secrets-key-file)',
};

interface Server {
  readonly name: string;
  readonly settings: ReadonlyMap<string, string>;
}

/**
 * Compares the settings of all live servers. They are only used by the leader, so without this comparison, emails or
 * logins would stop working when another server becomes the leader.
 */
export function settingsDifferences(members: readonly ClusterMember[]): readonly SettingsDifference[] {
  const servers = members
    .filter(({ status, tags }) => status === 'alive' && tags.server === 'true' && tags[sharedSettingsTag] !== undefined)
    .map(({ name, tags }): Server => ({ name, settings: settingsIn(tags) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const names = new Set(servers.flatMap(({ settings }) => [...settings.keys()]));
  return [...names].flatMap((setting) => {
    const values = [...new Set(servers.map(({ settings }) => settings.get(setting)))];
    if (values.length === 1) return [];
    const namesWith = (value: string | undefined): string =>
      servers.flatMap((server) => (server.settings.get(setting) === value ? [server.name] : [])).join(', ');
    const having = servers.flatMap(({ name, settings }) => (settings.has(setting) ? [name] : [])).join(', ');
    const where = values.includes(undefined)
      ? `set on ${having}, but not on ${namesWith(undefined)}`
      : `different on ${values.map(namesWith).join(' / ')}`;
    return [{ setting, text: `${labels[setting] ?? setting}: ${where}` }];
  });
}

/** Returns the announced settings by name. The values can only be compared, because most of them are hashes. */
function settingsIn(tags: ClusterMember['tags']): Server['settings'] {
  const pairs = (tags[sharedSettingsTag] ?? '').split(',').filter((pair) => pair !== '');
  const settings = new Map(pairs.map((pair): [string, string] => [pair.replace(/:.*/s, ''), pair]));
  const keys = (tags[secretKeysTag] ?? '').split(',').filter((id) => id !== '');
  if (keys.length > 0) settings.set(secretKeysTag, keys.toSorted().join());
  return settings;
}
