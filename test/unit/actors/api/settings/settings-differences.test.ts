import { expect, it } from 'vitest';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { settingsDifferences } from '../../../../../actors/api/settings/settings-differences.ts';
import { nodeName } from '../../../../../src/common/units.ts';

const member = (name: string, tags: Record<string, string>, status: ClusterMember['status'] = 'alive') => ({
  name: nodeName(name),
  address: '10.0.0.1',
  port: 8946,
  status,
  tags: { server: 'true', ...tags },
});
const server = (name: string, settings: string, status: ClusterMember['status'] = 'alive') =>
  member(name, { carillon_settings: settings }, status);
const texts = (...members: readonly ClusterMember[]) => settingsDifferences(members).map(({ text }) => text);

it('names the servers that lack a setting', () => {
  expect(texts(server('s2', ''), server('s1', 'mail-host:1a'), server('s3', ''))).toEqual([
    'mail-host and the other mail-… settings: set on s1, but not on s2, s3',
  ]);
});

it('names the servers with different values', () => {
  expect(texts(server('s1', 'output-limit:5'), server('s2', 'output-limit:6'), server('s3', 'output-limit:5'))).toEqual(
    ['output-limit: different on s1, s3 / s2'],
  );
});

it('compares the keys for secrets', () => {
  const keys = (name: string, ids: string) => member(name, { carillon_settings: '', secrets_keys: ids });
  expect(texts(keys('s1', 'a,b'), keys('s2', 'b,a'))).toEqual([]);
  expect(texts(keys('s1', 'a'), keys('s2', ''))).toEqual([
    'the keys for secrets (secrets-key-file): set on s1, but not on s2',
  ]);
});

it('ignores agents, servers that are down, and servers of older releases', () => {
  const others = [server('s2', '', 'failed'), member('s3', {}), member('a1', { server: 'false' })];
  expect(texts(server('s1', 'mail-host:1a'), ...others)).toEqual([]);
});
