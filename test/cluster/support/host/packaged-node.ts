import { afterAll, afterEach, beforeAll } from 'vitest';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { isRunning, type ShownAttempt } from '../dkron-client.ts';
import { call, createToken } from '../outbound.ts';
import { Guest, patience, serverAddress } from './guest.ts';

export const settingsFile = '/etc/carillon/carillon.yml';
export const asRoot = `systemctl stop carillon; printf '[Service]\\nUser=root\\n' >/etc/systemd/system/carillon.service.d/root.conf; systemctl daemon-reload`;
/** Prints the log of the latest start of the service. */
export const latestLog = 'journalctl -q -o cat "_SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID carillon)"';

export const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** The service of the package in a guest. The server of an agent runs outside, which is much faster. */
export class PackagedNode {
  readonly guest = new Guest(process.env.HOST_IMAGE ?? '');
  server: NodeProcess | null = null;

  /** Gives the tests of the current `describe` a new guest. `preparation` runs there before the first start. */
  static forSuite(role: 'agent' | 'server', preparation = ':'): () => PackagedNode {
    let node: PackagedNode;
    beforeAll(async () => {
      node = new PackagedNode();
      await (role === 'agent' ? node.#bootAgent() : node.guest.boot(null));
      await node.guest.sh(`${preparation}\nsystemctl enable --now carillon`);
      await node.untilReady();
    }, 2 * patience.deadlineMs);
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail')
        process.stderr.write(`${await node.guest.sh('journalctl -u carillon -n 40')}\n`);
    }, patience.deadlineMs);
    afterAll(async () => {
      await node.guest.dispose();
      await node.server?.dispose();
    });
    return () => node;
  }

  async #bootAgent(): Promise<void> {
    const [port = 0] = await freePorts(1);
    const flags = [fewThreads, `--inbound-addr=127.0.0.1:${port}`];
    this.server = await NodeProcess.start({ flags, servesWithinMs: patience.deadlineMs });
    const token = await createToken(this.server, { name: 'web1' });
    await this.guest.boot(port);
    const keys = `server: false\\nconnect: http://${serverAddress}\\nregister: ${token}`;
    await this.guest.sh(`sed -i 's,^server: true,${keys},' ${settingsFile}`);
  }

  pid(): Promise<string> {
    return this.guest.sh('systemctl show -P MainPID carillon');
  }

  /** Waits until a process other than `formerPid` can run jobs. */
  async untilReady(formerPid = '0'): Promise<void> {
    await this.guest.until(`[ ! -d /proc/${formerPid} ]`);
    await waitUntil(async () => (await this.pid()) !== '0', { what: 'the service is started', ...patience });
    const pattern = this.server === null ? '^ready: ' : 'connected to the server';
    // Following the journal costs the guest less than repeated questions. The command ends with the first match.
    const logged = (line: string): string => `grep -q '${line}' <(timeout 60 ${latestLog} -f --no-tail 2>&1)`;
    await this.guest.until(`${logged('nodeStarted')}; ${logged(pattern)}`);
  }

  async restart(): Promise<void> {
    await this.guest.sh('systemctl restart carillon');
    await this.untilReady();
  }

  async api<Body>(method: string, path: string, body?: object): Promise<Body> {
    if (this.server !== null) return call(this.server, method, path, body);
    const token = '-H "Authorization: Bearer $(cat /var/lib/carillon/admin-token 2>/dev/null)"';
    const data = body === undefined ? '' : `--json ${quoted(JSON.stringify(body))}`;
    return JSON.parse(
      await this.guest.sh(`curl -sS --fail-with-body -X ${method} ${token} ${data} '127.0.0.1:8080${path}'`),
    );
  }

  async define(name: string, command: string, keys = {}, config = {}): Promise<void> {
    const job = { name, schedule: '@manually', tags: { node: 'web1' }, executor: 'shell', ...keys };
    await this.api('POST', '/v1/jobs', { ...job, executor_config: { shell: 'true', command, ...config } });
  }

  /** Starts a job, and waits until it has noted its start in the file `NAME.starts`. */
  async start(name: string, command: string, keys = {}, config = {}): Promise<void> {
    await this.define(name, `echo $$ >>/srv/case/${name}.starts; ${command}`, keys, config);
    await this.api('POST', `/v1/jobs/${name}/run`);
    await this.guest.until(`[ -e ${name}.starts ]`);
  }

  /** Waits until all attempts of a job have ended, and returns them. */
  results(name: string): Promise<readonly ShownAttempt[]> {
    const probe = async () => {
      const attempts = await this.api<ShownAttempt[]>('GET', `/v1/jobs/${name}/executions`);
      return attempts.length > 0 && !attempts.some(isRunning) && attempts;
    };
    return waitUntil(probe, { what: `${name} has ended`, ...patience });
  }
}
