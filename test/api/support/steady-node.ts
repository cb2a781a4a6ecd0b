import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFailed } from 'vitest';
import type { HttpAnswer, HttpRequest, SendOptions } from '../../support/api/http-client.ts';
import { RawSocket } from '../../support/api/raw-socket.ts';
import { NodeProcess } from '../../support/processes/node-process.ts';

/** A node that all tests of a file share. No test may crash it or damage its jobs. */
export interface SteadyNode {
  readonly port: number;
  /** Sends a request. Fails if the response has a 5xx status. */
  ask(request: HttpRequest, options?: SendOptions): Promise<HttpAnswer>;
  /** Creates a job. Strings and bytes are sent unchanged, and other values as JSON. */
  create(definition: unknown): Promise<HttpAnswer>;
  /** Opens a connection, which is closed at the end of the test. */
  connect(): Promise<RawSocket>;
}

const keepers = [
  { name: 'keeper', schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } },
  { name: 'keeper-2', schedule: '@at 2090-01-01T00:00:00Z', displayname: 'Ünïcode <&>', metadata: { a: '1' } },
];

/**
 * Starts one node for all tests of a file. After each test, checks that the same process is still running and responds,
 * and that the jobs in `keepers` are unchanged.
 */
export function useSteadyNode(): SteadyNode {
  let node: NodeProcess | undefined;
  let pid = 0;
  const sockets: RawSocket[] = [];
  const before = new Map<string, string>();

  const running = (): NodeProcess => {
    if (node === undefined) throw new Error('the node is not started');
    return node;
  };
  const ask = async (request: HttpRequest, options?: SendOptions): Promise<HttpAnswer> => {
    const answer = await running().request(request, options);
    expect(answer.status, `${request.method} ${request.path.slice(0, 100)}: ${answer.text}`).toBeLessThan(500);
    return answer;
  };
  const create = (definition: unknown): Promise<HttpAnswer> => {
    const asIs = typeof definition === 'string' || definition instanceof Uint8Array;
    return ask({ method: 'POST', path: '/v1/jobs', body: asIs ? definition : JSON.stringify(definition) });
  };

  beforeAll(async () => {
    node = await NodeProcess.start();
    pid = node.pid;
    for (const keeper of keepers) {
      expect((await create(keeper)).status).toBe(201);
      before.set(keeper.name, (await ask({ method: 'GET', path: `/v1/jobs/${keeper.name}` })).text);
    }
  });
  beforeEach(() => onTestFailed(() => console.error(`--- log of the node\n${node?.log}--- end of log`)));
  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    expect(running().running, `the node exited:\n${running().log}`).toBe(true);
    expect(running().pid).toBe(pid);
    expect((await ask({ method: 'GET', path: '/health' })).status).toBe(200);
    for (const [name, text] of before) {
      const answer = await ask({ method: 'GET', path: `/v1/jobs/${name}` });
      expect(answer.text, `job ${name} after the test`).toBe(text);
    }
  });
  afterAll(async () => node?.dispose());

  return {
    get port() {
      return running().httpPort;
    },
    ask,
    create,
    connect: async () => {
      const socket = await RawSocket.open(running().httpPort);
      sockets.push(socket);
      return socket;
    },
  };
}

/** Returns a valid job definition, in which `fields` are replaced or added. */
export const definition = (fields: Readonly<Record<string, unknown>>): Record<string, unknown> => ({
  name: 'candidate',
  schedule: '@manually',
  executor: 'shell',
  executor_config: { command: 'true' },
  ...fields,
});
