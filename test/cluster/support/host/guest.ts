import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** The only address outside of itself that the guest can reach. */
export const serverAddress = '10.0.2.100:8090';

/** The guest is emulated, so everything takes about thirty times as long, and each look costs it CPU time. */
export const patience = { deadlineMs: 1_800_000, intervalMs: 3_000 } as const;

/** A virtual machine with a fresh copy of the disk that `test/campaigns/host-image.sh` has built. */
export class Guest {
  readonly #folder = new TemporaryFolder();
  readonly #image: string;
  #qemu: ChildProcess | null = null;
  #sshPort = 0;

  constructor(image: string) {
    this.#image = image;
  }

  /** `serverPort`: the port of this machine to which `serverAddress` leads. */
  async boot(serverPort: number | null): Promise<void> {
    [this.#sshPort = 0] = await freePorts(1);
    const disk = path.join(this.#folder.path, 'disk');
    execFileSync('qemu-img', ['create', '-q', '-f', 'qcow2', '-F', 'raw', '-b', `${this.#image}/base.img`, disk]);
    const network = ['user,id=net,restrict=on,ipv6=off', `hostfwd=tcp:127.0.0.1:${this.#sshPort}-10.0.2.15:22`];
    if (serverPort !== null)
      network.push(`guestfwd=tcp:${serverAddress}-cmd:socat -lf /dev/null - TCP:127.0.0.1:${serverPort}`);
    const options = [
      '-accel tcg -cpu Nehalem -m 2048 -nodefaults -display none'.split(' '),
      '-device virtio-net-pci,netdev=net,romfile= -device virtio-rng-pci'.split(' '),
      ['-kernel', `${this.#image}/kernel`, '-initrd', `${this.#image}/initrd`],
      ['-append', 'root=/dev/vda rw quiet mitigations=off systemd.default_timeout_start_sec=600'],
      ['-drive', `file=${disk},if=virtio,cache=unsafe`, '-netdev', network.join()],
    ];
    this.#qemu = spawn('qemu-system-x86_64', options.flat(), { stdio: ['ignore', 2, 2] });
    await this.until('true');
  }

  /** Runs a script as root, and returns its output. Throws if one of its commands fails. */
  async sh(script: string): Promise<string> {
    const { code, output } = await this.#ssh(script);
    if (code !== 0) throw new Error(`exit code ${code} in the guest:\n${script}\n${output}`);
    return output;
  }

  /** Repeats a script until it succeeds. */
  async until(script: string): Promise<void> {
    await waitUntil(async () => (await this.#ssh(script)).code === 0, { what: script, ...patience });
  }

  async #ssh(script: string): Promise<{ readonly code: number | null; readonly output: string }> {
    if (this.#qemu?.exitCode !== null) throw new Error('QEMU is not running');
    const settings = [
      'IdentitiesOnly=yes BatchMode=yes LogLevel=ERROR StrictHostKeyChecking=no UserKnownHostsFile=/dev/null',
      'KexAlgorithms=curve25519-sha256 ConnectTimeout=30 ServerAliveInterval=10 ServerAliveCountMax=12',
      `ControlMaster=auto ControlPersist=600 ControlPath=${this.#folder.path}/ssh Port=${this.#sshPort}`,
    ].flatMap((line) => line.split(' ').map((setting) => `-o${setting}`));
    const args = ['-F', '/dev/null', '-i', `${this.#image}/key`, ...settings, 'root@127.0.0.1'];
    const child = spawn('ssh', [...args, `exec 2>&1; set -e; cd /srv/case\n${script}`], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
    return { code, output: output.trim() };
  }

  async dispose(): Promise<void> {
    if (this.#qemu?.kill('SIGKILL')) await once(this.#qemu, 'exit');
    this.#folder.remove();
  }
}
