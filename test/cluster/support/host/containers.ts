import { readText } from '../../../support/repository/source-tree.ts';
import { quoted } from './packaged-node.ts';
import type { SystemdHost } from './systemd-host.ts';

export interface Container {
  readonly name: string;
  readonly args: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** Further names under which other containers find it. */
  readonly aliases?: readonly string[];
}

const variablesOfImage = Object.fromEntries(
  [...readText('Dockerfile').matchAll(/^ENV (\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]),
);

/** As with an engine, only root can enter the folder that has the root folders of containers. */
export const imageRoot = '/var/lib/engine/image';

export const addressOf = (index: number): string => `198.18.0.${index + 2}`;

/**
 * Does what the last stage of the Dockerfile does, with the files of the archive. The image itself can't be built without
 * its base image.
 */
export async function fillImage(host: SystemdHost): Promise<void> {
  await host.sh(`install -d -m 710 /var/lib/engine
    mkdir -p ${imageRoot}/carillon
    cd ${imageRoot}/carillon
    tar -xzf /opt/packages/carillon-*-linux-*.tar.gz --strip-components=1
    cp /opt/repository/bin/container.sh /opt/repository/bin/container-health.sh bin
    ln -s /data carillon.data
    install -d -m 1777 ../jobs`);
}

/** Returns a script that runs the image's entry point with the network and the volume of a container. */
export const inContainer = (name: string, args: readonly string[]): string =>
  `ip netns exec ${name} unshare --mount sh /opt/repository/test/cluster/support/image-root.sh ${imageRoot} /srv/${name} ${args.map(quoted).join(' ')}`;

/** An engine also hides volumes from other users. Here it doesn't, as if each one was a folder of the host. */
export async function startContainers(host: SystemdHost, containers: readonly Container[]): Promise<void> {
  await host.sh('ip link add engine up type bridge');
  for (const [index, { name, aliases = [] }] of containers.entries()) {
    await host.sh(`ip netns add ${name}
      ip link add veth${index} up master engine type veth peer name eth0 netns ${name}
      ip -n ${name} address add ${addressOf(index)}/24 dev eth0
      ip -n ${name} link set eth0 up
      ip -n ${name} link set lo up
      ip -n ${name} route add default dev eth0
      echo ${addressOf(index)} ${name} ${aliases.join(' ')} >>/etc/hosts
      install -d -o 1000 -g 1000 /srv/${name}`);
  }
  await host.sh('echo multi on >/etc/host.conf');
  for (const { name, args, variables } of containers)
    host.start(`exec ${inContainer(name, args)}`, { ...variablesOfImage, ...variables });
}
