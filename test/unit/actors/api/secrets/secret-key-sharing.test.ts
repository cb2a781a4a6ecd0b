import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { ClusterMember, ClusterView } from '../../../../../actors/api/nodes/cluster-view.ts';
import type { ShareSecretKeys } from '../../../../../actors/api/protocol.ts';
import { SecretKeySharing } from '../../../../../actors/api/secrets/secret-key-sharing.ts';
import { type NodeName, nodeName } from '../../../../../src/common/units.ts';
import { type SecretKeySource, SecretKeys } from '../../../../../src/security/secret-keys.ts';
import { secretKeysTag } from '../../../../../src/state/nodes/targets.ts';
import { hasSecretKey } from '../../../../../src/state/secrets/stored-secrets.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

/** Servers whose messages and gossip arrive immediately. `provide` runs their timers. */
class Servers {
  readonly #folder = new TemporaryFolder();
  readonly #timers: (() => void)[] = [];
  readonly #down = new Set<string>();
  readonly #all = new Map<string, { readonly keys: SecretKeys; readonly sharing: SecretKeySharing }>();
  leader: NodeName | null = nodeName('s1');

  constructor(names: readonly string[], { encrypted = true, source = {} as Partial<SecretKeySource> } = {}) {
    for (const name of names) {
      const keys = new SecretKeys({ file: '', keys: '', ownFile: this.fileOf(name), ...source });
      const sharing = new SecretKeySharing(this.#world(), { nodeName: nodeName(name), encrypted }, keys, {
        cluster: this.#clusterOf(name),
        timers: {
          after: (_, turn) => {
            this.#timers.push(turn);
            return () => undefined;
          },
        },
        announce: () => undefined,
      });
      this.#all.set(name, { keys, sharing });
    }
  }

  fileOf = (name: string): string => path.join(this.#folder.path, name);
  keysOf = (name: string): readonly string[] => this.#all.get(name)?.keys.ids ?? [];
  look = (name: string): void => this.#all.get(name)?.sharing.look();
  setDown = (name: string, isDown: boolean): unknown => (isDown ? this.#down.add(name) : this.#down.delete(name));
  remove = (): void => this.#folder.remove();

  /** Requests a key for a server. Returns how many times the server waited for it. */
  provide(name: string): number {
    let isDone = false;
    this.#all.get(name)?.sharing.provideKey(() => {
      isDone = true;
    });
    let waits = 0;
    for (; !isDone; waits++) {
      for (const other of this.#all.keys()) if (!this.#down.has(other)) this.look(other);
      for (const turn of this.#timers.splice(0)) turn();
    }
    return waits;
  }

  #world(): ConstructorParameters<typeof SecretKeySharing>[0] {
    return {
      log: {
        debug: () => undefined,
        info: () => undefined,
        warn: () => undefined,
        error: () => undefined,
        fatal: () => undefined,
      },
      ask: (to, message, _, done) => {
        const asked = this.#down.has(to.node ?? '') ? undefined : this.#all.get(to.node ?? '');
        if (asked === undefined) done({ ok: false, reason: 'dead' });
        else done({ ok: true, reply: asked.sharing.share(message as unknown as ShareSecretKeys) as never });
      },
    } as ConstructorParameters<typeof SecretKeySharing>[0];
  }

  #clusterOf(own: string): ClusterView {
    const members = (): readonly ClusterMember[] =>
      [...this.#all].map(([name, { keys }]) => ({
        ...testMember,
        name: nodeName(name),
        status: this.#down.has(name) ? 'failed' : 'alive',
        tags: { server: 'true', [secretKeysTag]: keys.ids.join() },
      }));
    const hasKeyMajority = (id: string): boolean =>
      members().filter(({ status, tags }) => status === 'alive' && hasSecretKey(tags, id)).length > this.#all.size / 2;
    const view: Partial<ClusterView> = {
      members,
      hasKeyMajority,
      leader: () => this.leader,
      isLeader: () => this.leader === own,
    };
    return view as ClusterView;
  }
}

let servers: Servers;
beforeEach(() => {
  servers = new Servers(['s1', 's2', 's3']);
});
afterEach(() => servers.remove());

it('the leader creates an encryption key for secrets when another server needs one', () => {
  servers.provide('s2');
  const [key = ''] = servers.keysOf('s1');
  expect(key).not.toBe('');
  servers.look('s3');
  expect([servers.keysOf('s2'), servers.keysOf('s3')]).toEqual([[key], [key]]);
  expect(statSync(servers.fileOf('s3')).mode & 0o777).toBe(0o600);
});

it('a server that was down fetches the encryption key for secrets later', () => {
  servers.setDown('s3', true);
  servers.provide('s1');
  expect([servers.keysOf('s2').length, servers.keysOf('s3').length]).toEqual([1, 0]);
  servers.setDown('s3', false);
  servers.look('s3');
  expect(servers.keysOf('s3')).toEqual(servers.keysOf('s1'));
});

it('a request stops waiting for an encryption key for secrets after some time if most servers are down', () => {
  for (const name of ['s2', 's3']) servers.setDown(name, true);
  expect(servers.provide('s1')).toBe(100);
});

it('if two leaders have each created an encryption key for secrets, all servers receive both keys', () => {
  for (const name of ['s2', 's3']) servers.setDown(name, true);
  servers.provide('s1');
  servers.setDown('s1', true);
  for (const name of ['s2', 's3']) servers.setDown(name, false);
  servers.leader = nodeName('s2');
  servers.provide('s3');
  servers.setDown('s1', false);
  for (const name of ['s1', 's2', 's3', 's1']) servers.look(name);
  const all = ['s1', 's2', 's3'].map((name) => [...servers.keysOf(name)].sort());
  expect(all[0]).toHaveLength(2);
  expect([all[1], all[2]]).toEqual([all[0], all[0]]);
});

it.each([
  ['connections between nodes are not encrypted', { encrypted: false }],
  ['a key is configured', { source: { keys: Buffer.alloc(16, 1).toString('base64') } }],
  ['the log is in etcd', { source: { ownFile: '' } }],
])('no encryption key for secrets is created when %s', (_, options) => {
  const others = new Servers(['s1', 's2'], options);
  expect(others.provide('s1')).toBe(0);
  expect(existsSync(others.fileOf('s1'))).toBe(false);
  others.remove();
});

it('a single server creates an encryption key for secrets even if cluster connections are not encrypted', () => {
  const single = new Servers(['s1'], { encrypted: false });
  single.provide('s1');
  expect(single.keysOf('s1')).toHaveLength(1);
  single.remove();
});
