import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { clientKinds, processorNames } from '../../src/state/jobs/executors.ts';
import { cli } from '../support/cli/cli.ts';
import { checksTokens, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';

const configFolder = new TemporaryFolder();
let nodes: readonly NodeProcess[] = [];
let server: NodeProcess;
let admin = '';
let operator = '';

async function send(token: string, method: string, path: string, body?: object) {
  const headers = { authorization: `Bearer ${token}` };
  const { status, text } = await server.request({ method, path, headers, ...(body && { body: JSON.stringify(body) }) });
  return { status, text };
}

const carillon = (token: string, ...args: string[]) =>
  cli(args, { environment: { CARILLON_API: server.url, CARILLON_TOKEN: token } });

const shell = (name: string, node: string, more: object = {}) => ({
  name,
  schedule: '@manually',
  executor: 'shell',
  executor_config: { command: 'true' },
  tags: { node },
  ...more,
});

const save = (token: string, job: object) => send(token, 'POST', '/v1/jobs', job);
const stored = async (name: string) => JSON.parse((await send(admin, 'GET', `/v1/jobs/${name}`)).text);

async function attempts(name: string): Promise<readonly string[]> {
  const list: { node_name: string; success: boolean; finished_at: string }[] = JSON.parse(
    (await send(admin, 'GET', `/v1/jobs/${name}/executions`)).text,
  );
  return list
    .filter(({ finished_at: end }) => !end.startsWith('0001'))
    .map(({ node_name: node, success }) => `${node} ${success ? 'succeeded' : 'failed'}`);
}

beforeAll(async () => {
  // Only nodes with a Kubernetes cluster are candidates for its jobs. None of them is run.
  configFolder.write('kubeconfig.json', {
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server: 'https://127.0.0.1:9' } }],
    users: [{ name: 'test', user: { token: 'unused' } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  });
  const kubernetes = ['--kubernetes=on', `--kubernetes-config=${join(configFolder.path, 'kubeconfig.json')}`];
  nodes = await NodeProcess.startCluster({ servers: 1, agents: 2, flags: [fewThreads, checksTokens, ...kubernetes] });
  const [first] = nodes;
  if (first === undefined) throw new Error('there is no node');
  server = first;
  await server.request({ method: 'PUT', path: '/v1/settings', body: '{"tokens":"everywhere"}' });
  admin = await server.ownToken();
  const created = await carillon(
    admin,
    'tokens',
    'create',
    'team',
    '--role',
    'operator',
    '--jobs',
    'team-',
    '--expires',
    'never',
  );
  expect(created.error).toContain('carillon nodes allow SERVER team-');
  operator = created.out.trim();
  const members = async () => JSON.parse((await send(admin, 'GET', '/v1/members')).text).length;
  await waitUntil(async () => (await members()) === 3, { what: 'all nodes have joined' });
  expect((await carillon(admin, 'nodes', 'allow', 'a2', 'data-')).exitCode).toBe(0);
}, 240_000);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.dispose()));
  configFolder.remove();
});

describe('an operator with a prefix', { timeout: 60_000 }, () => {
  const request = { executor: 'http', executor_config: { method: 'GET', url: 'http://127.0.0.1:9/' } };
  const messages = {
    gcppubsub: { project: 'shop', topic: 'orders' },
    grpc: { url: '127.0.0.1:9/shop.Orders/Close' },
    kafka: { brokerAddress: '127.0.0.1:9', topic: 'orders' },
    nats: { url: 'nats://127.0.0.1:9', subject: 'orders' },
    rabbitmq: { url: 'amqp://127.0.0.1:9', 'queue.name': 'orders' },
  };
  const payloadKeys = { gcppubsub: 'data', grpc: 'body', kafka: 'message', nats: 'message', rabbitmq: 'message.body' };

  it.each<readonly [string, object]>([
    ['a command', {}],
    ['a Kubernetes job', { executor: 'kubernetes', executor_config: { image: 'alpine' } }],
    ...clientKinds.map((executor): [string, object] => [
      `a file as a message of ${executor}`,
      { executor, executor_config: { ...messages[executor], [`${payloadKeys[executor]}.file`]: '/x' } },
    ]),
    ['a container', { executor: 'container', executor_config: { image: 'alpine' } }],
    ['an executor plugin', { executor: 'mine' }],
    ['a processor plugin', { tags: { node: 'a1' }, processors: { mine: {} } }],
    ['a job that a webhook starts', { trigger: { from: 'url' } }],
    ['a job with an instance for each node', { tags: { server: 'true' }, per_node: true }],
    ['a rollout', { tags: { server: 'true' }, rollout: { at_once: 1 } }],
    ['a request with a file', { ...request, executor_config: { ...request.executor_config, tlsRootCAsFile: '/x' } }],
    ['the processor files', { tags: { node: 'a1' }, processors: { files: { log_dir: '/tmp' } } }],
  ])("can't save %s for a server, and learns both ways out", async (_, more) => {
    const { status, text } = await save(operator, shell('team-refused', 's1', more));
    expect(status).toBe(403);
    expect(text).toContain('only select nodes such as a1');
    expect(text).toContain('carillon nodes allow s1 team-');
  });

  it('can save a request for a server, and a command for an agent', async () => {
    expect((await save(operator, shell('team-request', 's1', request))).status).toBe(201);
    expect((await save(operator, shell('team-command', 'a1'))).status).toBe(201);
    expect(await stored('team-command')).toMatchObject({ saved_by_operator: true });
    expect((await carillon(operator, 'run', 'team-command')).exitCode).toBe(0);
  });

  it.each(clientKinds)('can save a message of %s for a server, but not for a reserved node', async (executor) => {
    const message = { executor, executor_config: messages[executor] };
    expect((await save(operator, shell('team-message', 'a2', message))).status).toBe(403);
    expect((await save(operator, shell('team-message', 's1', message))).status).toBe(201);
  });

  it("can use all built-in processors but the one that writes to the server's disk", async () => {
    const settings: Readonly<Record<string, object>> = {
      email: { emails: 'ann@example.com' },
      webhook: { url: 'http://127.0.0.1:9/' },
    };
    const refused: string[] = [];
    for (const name of processorNames) {
      const processors = { [name]: settings[name] ?? {} };
      const { status } = await save(operator, shell('team-processed', 'a1', { processors }));
      if (status !== 201) refused.push(`${name} ${status}`);
    }
    expect(refused).toEqual(['files 403']);
  });

  it("can't reach a reserved node, whose list the nodes show", async () => {
    const { status, text } = await save(operator, shell('team-reserved', 'a2'));
    expect([status, text]).toEqual([403, expect.stringContaining('carillon nodes allow a2 data- team-')]);
    expect((await carillon(operator, 'nodes')).out).toContain('a2 accepts only jobs that begin with data-');
    expect((await carillon(operator, 'nodes', 'allow', 'a2', '--all')).exitCode).not.toBe(0);
  });

  it('gets the nodes that allow a job for any one node', async () => {
    expect((await save(operator, shell('team-any', '', { tags: { region: 'global:1' } }))).status).toBe(201);
    for (let run = 0; run < 6; run += 1) await send(operator, 'POST', '/v1/jobs/team-any/run?wait=true');
    expect(await attempts('team-any')).toEqual(Array(6).fill('a1 succeeded'));
  });

  it("can run and disable an admin's job on a server, but not change it or override it", async () => {
    expect((await save(admin, shell('team-admins', 's1'))).status).toBe(201);
    const run = (body: object) => send(operator, 'POST', '/v1/jobs/team-admins/run?wait=true', body);
    expect((await run({ command: 'id' })).status).toBe(403);
    expect((await run({ env: 'BASH_ENV=/x' })).status).toBe(403);
    expect((await run({ node: 'a2' })).status).toBe(403);
    expect((await run({ node: 's1', command: 'id' })).status).toBe(403);
    expect((await run({ node: 'a1', command: 'id' })).status).toBe(200);
    expect((await run({})).status).toBe(200);
    expect((await attempts('team-admins')).toSorted()).toEqual(['a1 succeeded', 's1 succeeded']);

    expect((await save(operator, shell('team-admins', 's1', { executor_config: { command: 'id' } }))).status).toBe(403);
    const edit = { action: 'change', names: ['team-admins'], settings: { executor_config: { command: 'id' } } };
    expect((await send(operator, 'POST', '/v1/bulk-changes', edit)).status).toBe(403);
    expect((await save(operator, shell('team-admins', 's1', { disabled: true }))).status).toBe(201);
    expect(await stored('team-admins')).not.toHaveProperty('saved_by_operator');
  });

  it("can't add a step that follows an admin's job onto a server", async () => {
    expect((await save(admin, shell('team-parent', 's1'))).status).toBe(201);
    const step = shell('team-step', '', { schedule: '', tags: {}, parent_job: 'team-parent', placement: 'parent' });
    expect((await save(operator, step)).status).toBe(403);

    // The parent moves after the step was saved.
    expect((await save(admin, shell('team-parent', 'a1'))).status).toBe(201);
    expect((await save(operator, step)).status).toBe(201);
    expect((await save(admin, shell('team-parent', 's1'))).status).toBe(201);
    await send(operator, 'POST', '/v1/jobs/team-parent/run?wait=true');
    await expect.poll(() => attempts('team-step'), { timeout: 30_000 }).toEqual(['s1 failed']);
  });

  it("can't call the API as somebody else with a request from the server", async () => {
    const url = `${server.url}/v1/tokens`;
    await save(operator, shell('team-call', 's1', { ...request, executor_config: { method: 'GET', url } }));
    const { out, error } = await carillon(operator, 'run', 'team-call');
    expect(out + error).toContain('401');
  });

  it("can't read a file of the server with a URL", async () => {
    const url = `file://${server.dataDir}/data/admin-token`;
    await save(operator, shell('team-file', 's1', { ...request, executor_config: { method: 'GET', url } }));
    const { exitCode, out, error } = await carillon(operator, 'run', 'team-file');
    expect(await attempts('team-file')).toEqual(['s1 failed']);
    expect([exitCode === 0, (out + error).includes(admin)]).toEqual([false, false]);
  });

  it('starts nothing with a webhook, a rerun or a backfill on a node that no longer accepts the job', async () => {
    await carillon(admin, 'nodes', 'allow', 's1', 'team-');
    const failing = { executor_config: { command: 'false' } };
    expect((await save(operator, shell('team-hook', 's1', { ...failing, trigger: { from: 'url' } }))).status).toBe(201);
    expect((await save(operator, shell('team-daily', 's1', { ...failing, schedule: '@yearly' }))).status).toBe(201);
    for (const name of ['team-hook', 'team-daily']) await send(operator, 'POST', `/v1/jobs/${name}/run?wait=true`);
    await carillon(admin, 'nodes', 'allow', 's1', '--reset');

    const hook = new URL((await carillon(operator, 'jobs', 'url', 'team-hook')).out.trim());
    await server.request({ method: 'POST', path: hook.pathname, body: '{}' });
    await carillon(operator, 'rerun', 'team-daily', '--not-done', '--run');
    await send(operator, 'POST', '/v1/jobs/team-daily/backfill', { due_times: [{ time: '2020-01-01T00:00:00Z' }] });
    for (const name of ['team-hook', 'team-daily']) {
      expect((await carillon(operator, 'why', name)).out).toContain('s1 accepts only HTTP and broker jobs');
      expect(await attempts(name)).toEqual(['s1 failed']);
      await send(admin, 'DELETE', `/v1/jobs/${name}`);
    }
  });

  it('has a job disabled in a backup for the previous release only if it would run on further nodes there', async () => {
    const folder = new TemporaryFolder();
    onTestFinished(() => folder.remove());
    const { error } = await carillon(admin, 'backup', '--previous-format', '-o', join(folder.path, 'backup'));
    expect(error.match(/\S+(?= \(saved_by_operator: true\))/g)?.toSorted()).toEqual(['team-any', 'team-step']);
  });

  it('applies nothing until the one command that apply names has been run', async () => {
    const folder = new TemporaryFolder();
    onTestFinished(() => folder.remove());
    const file = join(folder.path, 'jobs.json');
    folder.write('jobs.json', [shell('team-first', 'a1'), shell('team-second', 's1')]);
    const refused = await carillon(operator, 'apply', file, '--yes');
    expect(refused.error).toContain('carillon nodes allow s1 team-');
    expect((await send(admin, 'GET', '/v1/jobs/team-first')).status).toBe(404);

    expect((await carillon(admin, 'nodes', 'allow', 's1', 'team-')).exitCode).toBe(0);
    expect((await carillon(operator, 'apply', file, '--yes')).exitCode).toBe(0);
    expect((await carillon(operator, 'run', 'team-second')).exitCode).toBe(0);

    const reset = await carillon(admin, 'nodes', 'allow', 's1', '--reset');
    expect(reset.error).toBe('These jobs no longer run on s1: team-any, team-second\n');
    expect((await carillon(operator, 'run', 'team-second')).error).toContain('s1 accepts only HTTP and broker jobs');
    expect((await carillon(operator, 'why', 'team-second')).out).toContain('s1 accepts only HTTP and broker jobs');
  });

  it('reaches no server that joins later, and no reserved node that gets the tags of the job', async () => {
    const [, first, reserved] = nodes;
    if (first === undefined || reserved === undefined) throw new Error('there are no agents');
    const tagged = async (node: NodeProcess): Promise<void> => {
      const members = async (): Promise<readonly { Name: string; Status: number; Tags: object }[]> =>
        JSON.parse((await send(admin, 'GET', '/v1/members')).text);
      const expected = { Name: node.name, Status: 1, Tags: expect.objectContaining({ fleet: 'db' }) };
      await expect.poll(members, { timeout: 60_000 }).toContainEqual(expect.objectContaining(expected));
    };
    const retag = async (node: NodeProcess): Promise<void> => {
      await node.stop();
      await node.boot(['--tag=fleet=db']);
      await tagged(node);
    };
    await retag(first);
    const kinds = { 'team-all': {}, 'team-each': { per_node: true }, 'team-rollout': { rollout: { at_once: 1 } } };
    for (const [name, more] of Object.entries(kinds))
      expect((await save(operator, shell(name, '', { tags: { fleet: 'db' }, ...more }))).status).toBe(201);

    const flags = [
      fewThreads,
      checksTokens,
      '--tag=fleet=db',
      `--retry-join=${server.gossipAddress}`,
      '--bootstrap-expect=0',
    ];
    const later = await NodeProcess.start({ name: 's2', flags });
    nodes = [...nodes, later];
    await Promise.all([tagged(later), retag(reserved)]);
    for (const name of Object.keys(kinds)) {
      expect((await carillon(operator, 'run', name)).exitCode, name).toBe(0);
      expect(await attempts(name), name).toEqual(['a1 succeeded']);
    }
    // An admin's job shows that these nodes would have run it.
    await save(admin, shell('admins-all', '', { tags: { fleet: 'db' } }));
    await carillon(admin, 'run', 'admins-all');
    expect((await attempts('admins-all')).toSorted()).toEqual(['a1 succeeded', 'a2 succeeded', 's2 succeeded']);
  }, 240_000);
});
