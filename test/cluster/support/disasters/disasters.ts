import path from 'node:path';
import type { StrickenCluster } from './cluster.ts';

/**
 * A disaster from which a cluster must recover. `strike` also does what an operator would do without any advice, such
 * as starting new servers.
 */
export interface Disaster {
  readonly name: string;
  readonly strike: (cluster: StrickenCluster, backup: string) => Promise<void>;
  /** Lines that the nodes must log. */
  readonly says?: readonly RegExp[];
}

const all = ['s1', 's2', 's3'];

/**
 * Resets the data directories or disks of some servers to an earlier state. The cluster has elected new leaders since
 * then.
 */
const putBack =
  (what: 'files' | 'disks', names: readonly string[]): Disaster['strike'] =>
  async (cluster) => {
    await cluster.save();
    await cluster.raiseTerm(3);
    await cluster.killServers(names);
    for (const name of names) {
      if (what === 'files') cluster.putBackFiles(name);
      else cluster.server(name).disk.putBack();
    }
  };

/** All disasters. They strike the same cluster, in this order. */
export const disasters: readonly Disaster[] = [
  { name: 'an old copy of the files of one server', strike: putBack('files', ['s2']) },
  { name: 'old copies of the files of two servers', strike: putBack('files', ['s1', 's3']) },
  { name: 'old copies of the files of all servers', strike: putBack('files', all) },
  { name: 'the old disk of one server', strike: putBack('disks', ['s3']) },
  { name: 'the old disks of all servers', strike: putBack('disks', all) },
  {
    name: 'an empty disk on one server',
    strike: async (cluster) => {
      await cluster.killServers(['s1']);
      cluster.server('s1').disk.format();
    },
  },
  {
    name: 'another cluster with the same key and a later term',
    strike: async (cluster) => {
      await cluster.startOther(async (other) => {
        await cluster.createProbe(other, 'not-ours');
        for (let at = 0; at < 8; at += 1) await other.restart();
      });
    },
    says: [
      /these servers belong to another cluster: x1\. .*recover --rejoin/,
      /ANOTHER CLUSTER TRIES TO USE THIS NODE/,
    ],
  },
  {
    name: 'a test cluster with a backup of this one',
    strike: async (cluster, backup) => {
      const other = await cluster.startOther(async (alone) => {
        await cluster.cli(['restore', backup], alone);
      });
      await cluster.cli(['restore', '--take-over', backup], other);
    },
    says: [/ANOTHER LEADER TRIES TO USE THIS NODE/],
  },
  {
    name: 'a new cluster with a backup of the old one',
    strike: async (cluster, backup) => {
      await cluster.killServers();
      for (const name of all) cluster.server(name).disk.format();
      await Promise.all(cluster.nodes.map((node) => node.boot()));
      cluster.expectDone(await cluster.cli(['restore', backup]));
    },
    says: [/A NODE REFUSES JOBS FROM THIS CLUSTER.* restore --take-over/, /ANOTHER CLUSTER TRIES TO USE THIS NODE/],
  },
  {
    name: 'a downgrade to the previous release, and back',
    strike: async (cluster) => {
      const { DISASTERS_RELEASED: program = '' } = process.env;
      const backup = path.join(cluster.network.folder, 'backup for the previous release');
      cluster.expectDone(await cluster.cli(['backup', '--previous-format', '-o', backup]));
      await cluster.changeRelease({ program }, 'none');
      cluster.expectDone(await cluster.cli(['restore', backup]));
      const { runsAfterMs } = await cluster.recover(backup);
      console.log(`previous release: all agents run jobs after ${runsAfterMs} ms`);
      await cluster.changeRelease({}, 'kept');
    },
  },
];
