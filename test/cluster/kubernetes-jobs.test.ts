import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { KubernetesCluster, kubernetesPrograms } from '../support/services/kubernetes.ts';
import { KubernetesRuns, resultOf } from '../support/services/kubernetes-runs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';

describe('a Kubernetes job', needs(...kubernetesPrograms), () => {
  let cluster: KubernetesCluster;
  let runs: KubernetesRuns;
  beforeAll(async () => {
    cluster = await KubernetesCluster.start();
    runs = new KubernetesRuns(cluster);
  }, 120_000);
  afterEach(() => runs.settle());
  afterAll(async () => {
    runs?.close();
    await cluster?.stop();
  });

  const open: KubernetesRuns['open'] = (options) => runs.open(options);
  const start: KubernetesRuns['start'] = (executor, config, more) => runs.start(executor, config, more);
  const untilNothingIsLeft = () => {
    const paths = ['/apis/batch/v1/jobs', '/api/v1/pods', '/api/v1/secrets'];
    const left = async () => (await Promise.all(paths.map((one) => cluster.list(one)))).flat();
    return waitUntil(async () => (await left()).length === 0, { what: 'nothing is left behind' });
  };

  // The first pods of a new cluster take longest.
  it('its output and exit code are those of the container', { timeout: 120_000 }, async () => {
    const executor = open();
    const command = 'test $$ -gt 1 && echo "$CARILLON_JOB_NAME: $(echo 5)$"';
    const good = start(executor, { image: 'busybox', command });
    const bad = start(executor, { image: 'busybox', command: 'echo no >&2; exit 3' });
    const allowed = start(executor, { image: 'busybox', command: 'exit 3', success_codes: '0,3' });
    expect(await resultOf(good)).toEqual({ error: '', output: 'backup: 5$\n' });
    expect(await resultOf(bad)).toEqual({ error: 'exit status 3', output: 'no\n' });
    expect(await resultOf(allowed)).toEqual({ error: '', output: '' });
    runs.settle();
    await untilNothingIsLeft();
  });

  it('reports why Kubernetes has ended the container', async () => {
    const executor = open();
    const greedy = start(executor, { image: 'busybox', command: 'kill -9 $$', mem_limit: '64mb' });
    const slow = start(executor, { image: 'busybox', command: 'exec sleep 60', timeout: '1s' });
    const evicted = start(executor, { image: 'busybox', command: 'echo begun; exec sleep 60' });
    await waitUntil(() => evicted.output !== '', { what: 'the container has begun' });
    cluster.kubelet.evict(await runs.podOf(evicted));
    expect((await resultOf(greedy)).error).toBe('exit status 137: OOMKilled (mem_limit 64mb)');
    expect((await resultOf(slow)).error).toMatch(/DeadlineExceeded: Job was active longer than specified deadline/);
    expect((await resultOf(evicted)).error).toMatch(/: Evicted: The node was low on resource: memory\.$/);
  });

  it('waits for a node with enough resources, and fails if its image is missing', async () => {
    const executor = open();
    const large = start(executor, { image: 'busybox', mem_limit: '9gb' });
    const missing = start(executor, { image: 'registry.example.com/missing:1' });
    expect((await resultOf(missing)).error).toMatch(/^(?:ErrImagePull|ImagePullBackOff): .*missing:1/);
    await waitUntil(() => large.output.includes('Insufficient memory'), { what: 'the reason is shown' });
    expect(large.output).toMatch(
      /^\[carillon: waiting: Unschedulable: 0\/1 nodes are available: 1 Insufficient memory/,
    );
    large.stop(0);
    expect((await resultOf(large)).error).toBe('stopped before its start');
  });

  it('if it is stopped, its container gets SIGTERM, and SIGKILL after the grace period', async () => {
    const executor = open();
    const polite = start(executor, {
      image: 'busybox',
      command: 'trap "echo bye; exit 4" TERM; echo hi; sleep 60 & wait',
    });
    const stubborn = start(executor, { image: 'busybox', command: 'trap "" TERM; echo hi; sleep 60; sleep 60' });
    const early = start(executor, { image: 'busybox', command: 'echo begun' });
    early.stop(0);
    await waitUntil(() => polite.output !== '' && stubborn.output !== '', { what: 'the containers have begun' });
    polite.stop(30_000);
    stubborn.stop(30_000);
    stubborn.stop(1);
    expect(await resultOf(polite)).toEqual({ error: 'exit status 4', output: 'hi\nbye\n' });
    expect((await resultOf(stubborn)).error).toBe('exit status 137');
    expect((await resultOf(early)).error).toBe('kubernetes: stopped before its start');
  });

  it('if it is stopped, the grace period in its template takes precedence', async () => {
    const command = ['sh', '-c', 'trap "sleep 3; exit 4" TERM; echo hi; sleep 60 & wait'];
    const spec = { terminationGracePeriodSeconds: 120, containers: [{ name: 'main', image: 'busybox', command }] };
    const run = start(open(), { template: JSON.stringify({ spec }) });
    await waitUntil(() => run.output !== '', { what: 'the container has begun' });
    run.stop(1);
    expect((await resultOf(run)).error).toBe('exit status 4');
  });

  it('another agent can continue to watch it, and reads its complete output', async () => {
    const [first, second] = [open(), open()];
    const go = path.join(cluster.folder.path, 'go');
    const command = `echo 1; until [ -e ${go} ]; do sleep 0.1; done; echo 2; exit 5`;
    const before = start(first, { image: 'busybox', command });
    await waitUntil(() => before.output === '1\n', { what: 'the container has begun' });
    first.release?.(before.request.executionId);
    const after = start(second, before.request.config, before.request);
    await waitUntil(() => after.output === '1\n', { what: 'the other agent reads the log' });
    writeFileSync(go, '');
    expect(await resultOf(after)).toEqual({ error: 'exit status 5', output: '1\n2\n' });
    // The result isn't committed yet, so a third agent may need it, too.
    const again = start(first, before.request.config, before.request);
    expect(await resultOf(again)).toEqual({ error: 'exit status 5', output: '1\n2\n' });
    expect(before.output).toBe('1\n');
  });

  it('reads each line once if the connection to the log breaks', async () => {
    const command = 'for i in $(seq 300); do echo $i; done; sleep 0.3; for i in $(seq 301 600); do echo $i; done';
    const run = start(open(), { image: 'busybox', command }, { outputLimitBytes: 100_000 });
    await waitUntil(() => run.output.length > 0, { what: 'the container has begun' });
    cluster.kubelet.breakLogs();
    const lines = Array.from({ length: 600 }, (_, at) => `${at + 1}\n`);
    expect(await resultOf(run)).toEqual({ error: '', output: lines.join('') });
  });

  it('gets its secrets in variables, and its pod does not contain them', async () => {
    const config = { image: 'busybox', command: 'echo "$PASSWORD" | rev; exec sleep 60', env: 'A=$(B)' };
    const run = start(open(), config, { variables: { PASSWORD: 'f0und3r$$' } });
    await waitUntil(() => run.output !== '', { what: 'the container has begun' });
    expect(run.output).toBe('$$r3dnu0f\n');
    const name = await runs.podOf(run);
    const objects = [await cluster.list('/api/v1/pods'), await cluster.list('/apis/batch/v1/jobs')];
    expect(JSON.stringify(objects)).toContain(name);
    expect(JSON.stringify(objects)).not.toContain('f0und3r');
    run.stop(0);
    await run.ended;
  });

  it('runs a pod template with several containers, and names the one that has failed', async () => {
    const template = `
      metadata: { labels: { team: data } }
      spec:
        restartPolicy: OnFailure
        initContainers: [{ name: prepare, image: busybox, command: ["true"] }]
        containers:
          - { name: main, image: busybox, command: [echo, "$(PARAM_DAY)"] }
          - { name: upload, image: busybox, command: [sh, -c, exit 7] }`;
    const run = start(open(), { template }, { params: { day: 'monday' } });
    expect(await resultOf(run)).toEqual({ error: 'container upload: exit status 7', output: 'monday\n' });
  });

  it('uses the service account of its agent, which needs only a few permissions', async () => {
    await cluster.createNamespace('batch');
    const rules = parse(readFileSync('src/packaging/kubernetes/chart/job-role.yaml', 'utf8')).rules;
    const token = await cluster.createServiceAccount('batch', 'agent', rules);
    cluster.folder.write('account/token', token);
    cluster.folder.write('account/ca.crt', cluster.authority);
    cluster.folder.write('account/namespace', 'batch');
    const executor = open({
      kubeconfig: '',
      environment: { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(cluster.port) },
      serviceAccount: path.join(cluster.folder.path, 'account'),
    });
    const run = start(executor, { image: 'busybox', command: 'echo "$S"' }, { variables: { S: 'x' } });
    expect(await resultOf(run)).toEqual({ error: '', output: 'x\n' });
    const elsewhere = start(executor, { image: 'busybox', namespace: 'default' });
    expect((await resultOf(elsewhere)).error).toMatch(/^kubernetes: .*cannot create resource "jobs"/);
    runs.settle();
    const left = () => cluster.list('/api/v1/namespaces/batch/secrets');
    await waitUntil(async () => (await left()).length === 0, { what: 'the secret is deleted' });
  });

  it('continues while the API server is restarted', async () => {
    const run = start(open(), { image: 'busybox', command: 'echo 1; sleep 1; echo 2' });
    await waitUntil(() => run.output !== '', { what: 'the container has begun' });
    await cluster.killProgram('kube-apiserver');
    const late = start(open(), { image: 'busybox', command: 'echo late' });
    await waitUntil(() => late.output.includes('API server at 127.0.0.1'), { what: 'the run waits' });
    await cluster.startProgram('kube-apiserver');
    expect(await resultOf(run)).toEqual({ error: '', output: '1\n2\n' });
    expect((await resultOf(late)).output).toMatch(/\nlate\n$/);
  });

  describe('on the nodes of a cluster', { timeout: 120_000 }, () => {
    let nodes: readonly NodeProcess[] = [];
    let dkron: DkronClient;
    beforeAll(async () => {
      const common = [fewThreads, acceptsNodes, '--profile=local'];
      const server = await NodeProcess.start({ name: 's1', flags: common });
      const flags = [
        ...[...common, `--retry-join=${server.gossipAddress}`],
        ...['--kubernetes=only', `--kubernetes-config=${cluster.kubeconfig}`],
      ];
      const agents = ['a1', 'a2'].map((name) => NodeProcess.start({ name, isAgent: true, flags }));
      nodes = [server, ...(await Promise.all(agents))];
      dkron = new DkronClient(server);
      const executor_config = { image: 'busybox', command: 'true' };
      await dkron.create({ name: 'first', executor: 'kubernetes', executor_config });
      const starts = async (): Promise<boolean> =>
        (await server.request({ method: 'POST', path: '/v1/jobs/first/run?wait' })).status === 200;
      await waitUntil(starts, { what: 'the server knows that its agents run these jobs' });
    }, 120_000);
    afterAll(() => Promise.all(nodes.map((node) => node.dispose())));

    const finished = (name: string) =>
      waitUntil(async () => (await dkron.executions(name)).find((one) => !isRunning(one)), {
        what: `${name} has ended`,
        deadlineMs: 60_000,
        seen: () => nodes.map(({ log }) => log.slice(-3_000)).join('\n'),
      });
    const logOf = async (job: string): Promise<string> => {
      const pods = await cluster.list('/api/v1/namespaces/default/pods');
      const pod = pods.find(({ metadata }) => metadata.annotations?.['carillon.job'] === job);
      return pod === undefined ? '' : cluster.log('default', pod.metadata.name).catch(() => '');
    };

    it('one agent runs it, and these agents run no other jobs', async () => {
      await dkron.create({
        name: 'pod',
        executor: 'kubernetes',
        executor_config: { image: 'busybox', command: 'echo hi' },
      });
      await dkron.create({ name: 'shell', executor_config: { command: 'echo ho' } });
      await dkron.run('pod');
      await dkron.run('shell');
      expect(await finished('pod')).toMatchObject({ success: true, output: 'hi\n' });
      expect((await finished('pod')).id).toMatch(/-a[12]$/);
      expect((await finished('shell')).id).toMatch(/-s1$/);
      expect([await dkron.executions('pod'), await dkron.executions('shell')].map(({ length }) => length)).toEqual([
        1, 1,
      ]);
      await untilNothingIsLeft();
    });

    it('a failed run is repeated in a new pod, and a newer run replaces the pod of the previous one', async () => {
      const executor = { executor: 'kubernetes', retries: 1, retry: { interval: '1s' } };
      await dkron.create({ name: 'flaky', ...executor, executor_config: { image: 'busybox', command: 'exit 3' } });
      await dkron.run('flaky');
      await waitUntil(async () => (await dkron.executions('flaky')).filter((one) => !isRunning(one)).length === 2, {
        what: 'both attempts have ended',
        deadlineMs: 60_000,
      });
      const config = { image: 'busybox', command: 'trap "exit 0" TERM; sleep 60 & wait' };
      const concurrency = 'replace';
      const schedule = '*/4 * * * * *';
      await dkron.create({ name: 'newest', executor: 'kubernetes', schedule, concurrency, executor_config: config });
      expect(await finished('newest')).toMatchObject({ success: false });
      expect((await dkron.executions('newest')).filter(isRunning).length).toBeLessThan(2);
      await nodes[0]?.request({ method: 'DELETE', path: '/v1/jobs/newest?stop=true' });
      await untilNothingIsLeft();
    });

    it('all lists say why it waits, and it can be stopped', async () => {
      const executor_config = { image: 'busybox', mem_limit: '9gb' };
      await dkron.create({ name: 'large', executor: 'kubernetes', executor_config });
      await dkron.run('large');
      const get = async (target: string) => (await nodes[0]!.request({ method: 'GET', path: target })).text;
      const reason = '"waiting_for":"Unschedulable: 0/1 nodes are available: 1 Insufficient memory';
      await waitUntil(async () => (await get('/v1/jobs/large/executions')).includes(reason), { what: 'the run waits' });
      const [{ id, run }] = JSON.parse(await get('/v1/executions?state=running'));
      for (const target of ['/v1/executions', '/v1/busy', `/v1/runs/${run}`, `/v1/jobs/large/executions/${id}`])
        expect(await get(target), target).toContain(reason);
      expect(JSON.parse(await get(`/v1/runs/${run}`)).answer).toContain('It is waiting: Unschedulable');
      await nodes[0]?.request({ method: 'POST', path: `/v1/jobs/large/executions/${id}/stop` });
      expect(await finished('large')).toMatchObject({ success: false, stop: 'request' });
      expect(await get('/v1/jobs/large/executions')).not.toContain('waiting_for');
      await untilNothingIsLeft();
    });

    it('if its Job is deleted while no agent runs, the work is not started again', async () => {
      const executor_config = { image: 'busybox', command: 'echo 1; exec sleep 600' };
      await dkron.create({ name: 'once', executor: 'kubernetes', retries: 2, executor_config });
      await dkron.run('once');
      await waitUntil(async () => (await logOf('once')) === '1\n', { what: 'the pod runs' });
      const agents = nodes.filter(({ isAgent }) => isAgent);
      for (const agent of agents) await agent.kill();
      await cluster.request('DELETE', '/apis/batch/v1/namespaces/default/jobs', { propagationPolicy: 'Background' });
      await untilNothingIsLeft();
      // Kubernetes only retains events for an hour.
      await cluster.request('DELETE', '/api/v1/namespaces/default/events');
      await Promise.all(agents.map((agent) => agent.boot()));
      expect((await finished('once')).output).toBe('its Kubernetes Job was deleted, so its result is unknown\n');
      expect([...cluster.kubelet.started.keys()].filter((name) => name.startsWith('once-'))).toHaveLength(1);
      expect(await dkron.executions('once')).toHaveLength(1);
    });

    it('if its agent is killed, another one continues to watch it, also after a restart of the server', async () => {
      const go = path.join(cluster.folder.path, 'go2');
      const command = `echo 1; until [ -e ${go} ]; do sleep 0.1; done; echo 2`;
      await dkron.create({ name: 'long', executor: 'kubernetes', executor_config: { image: 'busybox', command } });
      await dkron.run('long');
      await waitUntil(async () => (await logOf('long')) === '1\n', { what: 'the pod runs' });
      const [attempt] = await dkron.executions('long');
      const own = nodes.find(({ name }) => attempt?.id.endsWith(`-${name}`))!;
      await own.kill();
      await nodes[0]!.kill();
      await nodes[0]!.boot();
      writeFileSync(go, '');
      const end = await finished('long');
      expect(end).toMatchObject({
        id: attempt?.id,
        success: true,
        output: '1\n2\n',
        started_at: attempt?.started_at,
      });
      expect(await dkron.executions('long')).toHaveLength(1);
      await untilNothingIsLeft();
      await own.boot();
    });
  });
});
