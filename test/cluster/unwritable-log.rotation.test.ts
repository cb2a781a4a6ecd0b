import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { type HttpRequest, send } from '../support/api/http-client.ts';
import { skipWithoutTerminal, TerminalProcess } from '../support/cli/terminal-process.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { endProcesses, processesWith } from './support/marked-processes.ts';

const builtProgram = path.resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');
/** This job fails, so that its processor also prints to stderr. */
const loud = {
  name: 'loud',
  executor_config: { command: 'echo hello; false', shell: 'true' },
  processors: { log: {} },
};

describe('a node that can no longer write its log', { ...needsProc, timeout: 60_000 }, () => {
  it("keeps running if the log's disk is full, and stops on request", async () => {
    await withNode({ stderrFile: '/dev/full', flags: ['--log-level=debug'] }, async (node) => {
      const dkron = new DkronClient(node);
      await dkron.create(loud);
      await dkron.run('loud', '?wait');
      await dkron.run('loud', '?wait');
      expect(await node.stop()).toEqual({ code: 0, signal: null });
    });
  });

  describe('because its terminal was closed', () => {
    skipWithoutTerminal();
    const mark = randomUUID();
    afterEach(() => endProcesses(processesWith(mark)));

    it('a node whose terminal was closed keeps running, and stops on request', async () => {
      const folder = new TemporaryFolder();
      const [http = 0, bind = 0, rpc = 0] = await freePorts(3);
      const node = { request: (request: HttpRequest) => send(http, request) };
      const flags = ['--server', '--bootstrap-expect=1', `--http-addr=127.0.0.1:${http}`, '--log-level=debug'];
      const addresses = [`--bind-addr=127.0.0.1:${bind}`, `--rpc-port=${rpc}`];
      const command = [process.execPath, builtProgram, 'agent', ...flags, ...addresses];
      const terminal = new TerminalProcess(command, { directory: folder.path, env: { MARK: mark } });
      const isReady = async () => (await node.request({ method: 'GET', path: '/health/ready' })).status === 200;
      await waitUntil(() => isReady().catch(() => false), { what: 'the node is ready', seen: () => terminal.written });

      await terminal.close();
      const dkron = new DkronClient(node);
      await dkron.create(loud);
      await dkron.run('loud', '?wait');
      terminal.kill('SIGHUP');
      await dkron.run('loud', '?wait');
      terminal.kill('SIGTERM');
      await waitUntil(() => processesWith(mark).length === 0, { what: 'the node ends' });
      folder.remove();
    });
  });
});
