import { execFile, spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { needs, needsFeature, needsRoot } from '../support/processes/programs.ts';
import { readText, repository } from '../support/repository/source-tree.ts';
import { containerOf, filled, renderChart } from '../support/services/helm-chart.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { addressOf, fillImage, imageRoot, inContainer, startContainers } from './support/host/containers.ts';
import { hasControlGroups, hostPrograms, SystemdHost } from './support/host/systemd-host.ts';
import { npmIn } from './support/npm.ts';
import { expectLockedOut, STRANGER } from './support/stranger.ts';

const key = Buffer.from('marked-key-16byt').toString('base64');
const password = 'marked-password';
const timeout = 900_000;

const shallowness = spawnSync('git', ['rev-parse', '--is-shallow-repository'], { cwd: repository, encoding: 'utf8' });
const hasHistory = shallowness.stdout === 'false\n';

const asStranger = `setpriv --reuid=${STRANGER} --regid=${STRANGER} --clear-groups env -C / HOME=/`;

/** The program, its manual, its units, and the records of the system about them. */
const publicFiles = [
  /^\/usr\//,
  /^\/etc\/(?:carillon$|systemd\/|(?:passwd|group|hosts|host\.conf)-?$)/,
  /^\/run\/(?:netns|systemd|lock)\b/,
  /^\/var\/(?:cache|lib|log)$/,
  /^\/var\/(?:cache|lib|log)\/(?:apt|dpkg|debconf|man|faillog|lastlog)\b/,
];

/** The ports that the stranger has found, for each node. */
type Ports = readonly (readonly string[])[];
const ofCluster = ['tcp 6868', 'tcp 8946', 'udp 8946'];
const ofServerInCluster = ['tcp 6868', 'tcp 8080', 'tcp 8946', 'udp 8946'];

describe('another user of the host can neither read nor start anything after an installation', {
  ...needs(...hostPrograms, 'curl', 'useradd'),
  ...needsFeature('control groups of version 2', hasControlGroups),
  ...needsFeature('the Git history', hasHistory),
  ...needsRoot,
  timeout,
}, () => {
  let folder: TemporaryFolder;
  let packages: string;
  let host: SystemdHost;
  let filesBefore: ReadonlySet<string>;

  // `PACKAGES` names a folder with packages that are already built.
  beforeAll(async () => {
    folder = new TemporaryFolder();
    packages = path.resolve(process.env.PACKAGES ?? path.join(folder.path, 'packages'));
    const build = [path.join(repository, 'src/packaging/package.mjs'), '--for-tests', folder.path];
    if (process.env.PACKAGES === undefined) await promisify(execFile)(process.execPath, build);
  }, timeout);
  afterAll(() => folder.remove(), timeout);
  beforeEach(async () => {
    host = new SystemdHost(packages);
    await host.untilBooted();
    await host.sh(`useradd --uid ${STRANGER} stranger`);
    filesBefore = new Set(await host.ownFiles());
  }, timeout);
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error((await host.attempt('journalctl --lines=30')).out);
    await host.dispose();
  }, timeout);

  /** Leaves a job running that has put a secret into its environment, its output and a file. */
  async function startJob(carillon: string): Promise<void> {
    const command = 'echo "$P" | tee notes; exec sleep 6000';
    const job = { name: 'mine', schedule: '@manually', env_secrets: { P: 'db' }, command };
    await host.until(`printf ${password} | ${carillon} secrets set db`);
    writeFileSync(host.pathOf('/root/job.json'), JSON.stringify(job));
    await host.until(`${carillon} apply --yes --file - <job.json`);
    await host.until(`${carillon} run mine --detach`);
    await host.until('grep -lsx sleep /proc/[0-9]*/comm | grep .');
  }

  /** `alsoPublic`: the files that this way to install adds for everybody. */
  async function tryAsStranger(carillon: string, alsoPublic: readonly RegExp[] = []): Promise<Ports> {
    await startJob(carillon);
    const added = (await host.ownFiles()).filter((file) => !filesBefore.has(file));
    writeFileSync(host.pathOf('/root/added'), added.join('\0'));
    const find = async (condition: string): Promise<readonly string[]> => {
      const script = `${asStranger} find -files0-from - -maxdepth 0 ! -type l ${condition} <added 2>/dev/null`;
      return (await host.attempt(script)).out.split('\n').filter((file) => file !== '');
    };
    const readable = await find('-readable');
    expect(readable.length).toBeGreaterThan(0);
    expect(readable.filter((file) => ![...publicFiles, ...alsoPublic].some((one) => one.test(file)))).toEqual([]);
    expect(await find('-writable')).toEqual([]);
    expect(await find(`-type f -exec grep -lF -e ${password} -e ${key} {} +`)).toEqual([]);
    expect((await host.attempt(`${asStranger} journalctl --quiet --unit=carillon 2>/dev/null`)).out).toBe('');

    const ports: string[][] = [];
    for (const pids of host.processesByNetwork()) {
      const { tcp, udp } = await expectLockedOut({ pids, secrets: [key, password], apiPort: 8080, inboundPort: 8090 });
      ports.push([...tcp.map((port) => `tcp ${port}`), ...udp.map((port) => `udp ${port}`)].sort());
    }
    expect(await host.sh(`${carillon} jobs list --json`)).not.toContain('theirs');
    return ports.sort();
  }

  /** The stranger also has the installed command. Root needs no token, neither for the command nor for `curl`. */
  async function tryService(alsoPublic: readonly RegExp[] = []): Promise<Ports> {
    const ports = await tryAsStranger('carillon', alsoPublic);
    expect(await host.sh('stat -c %U /proc/$(systemctl show --property=MainPID --value carillon)')).toBe('carillon');
    for (const words of ['jobs list', 'run mine', 'tokens create theirs --role admin']) {
      const { code, out } = await host.attempt(`${asStranger} carillon ${words}`);
      expect([code !== 0, out], words).toEqual([true, expect.stringContaining('token')]);
    }
    expect(await host.sh('curl --silent --fail localhost:8080/v1/jobs')).toContain('"mine"');
    return ports;
  }

  /** The steps of the manual for packages without a service. */
  const addService = `useradd --system --user-group --home-dir /var/lib/carillon-jobs carillon
    cd /opt/repository/src/packaging/debian
    sed "s,/usr/bin/carillon,$(command -v carillon)," carillon.service >/etc/systemd/system/carillon.service
    cp carillon-keepers.service /etc/systemd/system
    install -D -m 644 job-directory.conf /etc/systemd/system/carillon.service.d/job-directory.conf
    install -D -m 640 -g carillon carillon.yml /etc/carillon/carillon.yml
    systemctl enable --now carillon`;

  it('of the Debian package', needs('apt-get', 'dpkg-deb'), async () => {
    await host.sh('apt-get install --yes /opt/packages/carillon_*.deb; systemctl enable --now carillon');
    expect(await tryService()).toEqual([['tcp 8080']]);
  });

  it('of the RPM package', needs('rpm', 'rpmbuild'), async () => {
    // On other systems than those for which it is meant, rpm doesn't know the installed libraries.
    await host.sh('rpm --install --nodeps /opt/packages/*.rpm; systemctl enable --now carillon');
    expect(await tryService([/^\/var\/lib\/rpm\b/])).toEqual([['tcp 8080']]);
  });

  const unpackArchive = `mkdir /usr/local/carillon
    tar -xzf /opt/packages/carillon-*-linux-*.tar.gz -C /usr/local/carillon --strip-components=1`;

  it('of the archive', async () => {
    await host.sh(`${unpackArchive}; ln -s /usr/local/carillon/bin/carillon /usr/local/bin; ${addService}`);
    expect(await tryService()).toEqual([['tcp 8080']]);
  });

  it('of the npm package', async () => {
    // The host has no network, so npm runs outside of it.
    const archive = readdirSync(packages).find((name) => name.endsWith('.tgz')) ?? '';
    const prefix = path.join(folder.path, 'global');
    await npmIn(folder)('.', 'install', '--global', `--prefix=${prefix}`, path.join(packages, archive));
    await promisify(execFile)('cp', ['--archive', `${prefix}/.`, host.pathOf('/usr/local')]);
    // The Node.js of the test may need files that only its owner can read.
    await host.sh(`${unpackArchive}; ln -sf /usr/local/carillon/bin/node /usr/local/bin; ${addService}`);
    expect(await tryService()).toEqual([['tcp 8080']]);
  });

  it(
    'with the Ansible role',
    needs('/usr/bin/ansible-playbook', '/usr/lib/python3/dist-packages/apt', 'openssl'),
    async () => {
      // The host is its own control node, so the stranger also tries the certificate authority.
      await host.sh(`${unpackArchive}
      ip address add 198.18.0.1/32 dev lo
      cp -r /opt/repository/src/packaging/ansible /srv/cluster
      cd /srv/cluster
      ln -s /opt/packages packages
      printf '[carillon_servers]\\ns1 carillon_address=198.18.0.1 ansible_connection=local\\n' >hosts
      ansible-playbook -i hosts playbook.yml -e carillon_command=/usr/local/carillon/bin/carillon >/root/log 2>&1 ||
        { cat /root/log; exit 1; }`);
      const ofRole = [/^\/srv\/cluster(?:$|\/(?:hosts|playbook\.yml|roles)\b)/, /^\/var\/cache\/carillon\.deb$/];
      expect(await tryService(ofRole)).toEqual([ofServerInCluster]);
    },
  );

  /** The folder of a volume is the engine's. */
  const volumes = [/^\/srv\/[\w-]+$/];

  it('of the image', async () => {
    await fillImage(host);
    await startContainers(host, [{ name: 'carillon', args: [], variables: {} }]);
    expect(await tryAsStranger(inContainer('carillon', []), volumes)).toEqual([['tcp 8080']]);
  });

  it("with the Compose file of a team's server", async () => {
    const text = readText('src/packaging/team/compose.yaml').replace(/\$\{\w+:-([^}]*)\}/g, '$1');
    const { carillon: server, 'carillon-apply': apply } = parse(text, { merge: true }).services;
    await fillImage(host);
    await host.sh(`mkdir ${imageRoot}/definitions; echo DB_PASSWORD=${password} >${imageRoot}/jobs/.env`);
    writeFileSync(
      host.pathOf(`${imageRoot}/definitions/report.yaml`),
      'name: report\nschedule: "@daily"\nenv_file: .env\ncommand: env',
    );
    await startContainers(host, [{ name: 'carillon', args: server.command ?? [], variables: server.environment }]);
    await host.until(inContainer('carillon', apply.command));
    await host.sh(inContainer('carillon', ['run', 'report']));
    expect(await tryAsStranger(inContainer('carillon', []), volumes)).toEqual([['tcp 8080', 'tcp 8090']]);
  });

  it('of the Helm chart', needs('helm'), async () => {
    const manifests = renderChart(`encrypt: ${key}`);
    const pods = ['carillon-server-0', 'carillon-server-1', 'carillon-server-2', 'machine1'].map((name, index) => {
      const isServer = name !== 'machine1';
      const fields = { 'metadata.name': name, 'spec.nodeName': name, 'status.podIP': addressOf(index) };
      const container = containerOf(manifests, isServer ? 'StatefulSet' : 'DaemonSet');
      return { name, ...filled(container, fields, { encrypt: key }), aliases: isServer ? ['carillon-servers'] : [] };
    });
    await fillImage(host);
    await startContainers(host, pods);
    const carillon = inContainer('carillon-server-0', []);
    await host.until(`${carillon} nodes | grep machine1`);
    expect(await tryAsStranger(carillon, volumes)).toEqual([
      ofServerInCluster,
      ofServerInCluster,
      ofServerInCluster,
      ofCluster,
    ]);
  });
});
