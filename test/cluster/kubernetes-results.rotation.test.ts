import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { parse } from 'yaml';
import type { KubernetesExecutorOptions } from '../../src/executors/kubernetes/executor.ts';
import type { Executor } from '../../src/state/jobs/executors.ts';
import { needs } from '../support/processes/programs.ts';
import { KubernetesCluster, kubernetesPrograms } from '../support/services/kubernetes.ts';
import { type KubernetesRun, KubernetesRuns, resultOf } from '../support/services/kubernetes-runs.ts';
import { waitUntil } from '../support/wait-until.ts';

type Rule = Record<'apiGroups' | 'resources' | 'verbs', readonly string[]>;
const chartRules: readonly Rule[] = parse(readFileSync('src/packaging/kubernetes/chart/job-role.yaml', 'utf8')).rules;
const withoutResource = (name: string): readonly Rule[] => chartRules.filter(({ resources }) => resources[0] !== name);
const withoutVerbs = (names: readonly string[], resource?: string): readonly Rule[] =>
  chartRules.map((rule) =>
    (resource ?? rule.resources[0]) === rule.resources[0]
      ? { ...rule, verbs: rule.verbs.filter((verb) => !names.includes(verb)) }
      : rule,
  );

const shell = (name: string, command: string, more: object = {}) => ({
  name,
  image: 'busybox',
  command: ['sh', '-c', command],
  ...more,
});
const sidecar = (command: string) => shell('proxy', command, { restartPolicy: 'Always' });
const pod = (spec: object, metadata: object = {}) => ({ template: JSON.stringify({ metadata, spec }) });
const work = shell('main', 'echo work');
const endless = { image: 'busybox', command: 'echo work; exec sleep 600' };
const polite = { image: 'busybox', command: 'trap "exit 0" TERM; echo work; sleep 600 & wait' };
const never = 3_600_000;
/** The kubelet alternates between these reasons. */
const imageError = /^(?:ErrImagePull|ImagePullBackOff): /;

describe.concurrent('the result of a Kubernetes job', { ...needs(...kubernetesPrograms), timeout: 120_000 }, () => {
  let cluster: KubernetesCluster;
  let runs: KubernetesRuns;
  let executor: Executor;
  beforeAll(async () => {
    cluster = await KubernetesCluster.start();
    runs = new KubernetesRuns(cluster);
    executor = runs.open();
  }, 120_000);
  afterAll(async () => {
    runs?.close();
    await cluster?.stop();
  });

  const until = <Value>(what: string, check: Parameters<typeof waitUntil<Value>>[0]) =>
    waitUntil(check, { what, deadlineMs: 90_000, intervalMs: 200 });
  const working = (run: KubernetesRun) => until('the container has begun', () => run.output.includes('work\n'));
  const waiting = (run: KubernetesRun, why: string) =>
    until(`the run waits for ${why}`, () => run.progress.waitingFor.includes(why));
  const jobPath = ({ name }: KubernetesRun, namespace = 'default') =>
    `/apis/batch/v1/namespaces/${namespace}/jobs/${name}`;
  /** Waits until the Job has one of these conditions, and returns it. */
  const conditionOf = (run: KubernetesRun, ...types: readonly string[]) =>
    until(`the Job has the condition ${types.join(' or ')}`, async () => {
      const conditions: { type: string }[] = (await cluster.request('GET', jobPath(run))).status.conditions ?? [];
      return conditions.find(({ type }) => types.includes(type))?.type;
    });
  const podPath = async (run: KubernetesRun) => `/api/v1/namespaces/default/pods/${await runs.podOf(run)}`;
  const patch = (target: string, body: object) =>
    cluster.request('PATCH', target, body, 'application/merge-patch+json');
  const deleteJob = (run: KubernetesRun, propagationPolicy = 'Background') =>
    cluster.request('DELETE', jobPath(run), { propagationPolicy });
  /** A file that a test creates to let a container continue. */
  const gate = (name: string) => {
    const file = path.join(cluster.folder.path, name);
    return { command: `echo work; until [ -e ${file} ]; do sleep 0.2; done`, open: () => writeFileSync(file, '') };
  };
  const namespaceWith = async (name: string, labels: object): Promise<void> => {
    await cluster.createNamespace(name);
    await patch(`/api/v1/namespaces/${name}`, { metadata: { labels } });
  };
  /** An executor whose role in its own namespace has these rules. */
  async function agentIn(namespace: string, rules: readonly Rule[], options: Partial<KubernetesExecutorOptions> = {}) {
    await cluster.createNamespace(namespace);
    const token = await cluster.createServiceAccount(namespace, 'agent', rules);
    const spec = {
      user: `system:serviceaccount:${namespace}:agent`,
      resourceAttributes: { namespace, verb: 'list', resource: 'pods' },
    };
    await until(
      'the role applies',
      async () =>
        (await cluster.request('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec })).status.allowed,
    );
    cluster.folder.write(namespace, cluster.kubeconfigFor(token, namespace));
    return runs.open({ kubeconfig: path.join(cluster.folder.path, namespace), ...options });
  }

  interface PodCase {
    readonly config: Readonly<Record<string, string>>;
    /** Called when the main container has begun. */
    readonly act?: (run: KubernetesRun) => Promise<unknown>;
    readonly error: string | RegExp;
    readonly output?: string;
  }
  const cases: Readonly<Record<string, PodCase>> = {
    succeeds: { config: pod({ containers: [work] }), error: '', output: 'work\n' },
    fails: { config: { image: 'busybox', command: 'exit 3' }, error: 'exit status 3' },
    'has a sidecar that ends with SIGTERM': {
      config: pod({ initContainers: [sidecar('echo proxy; exec sleep 600')], containers: [work] }),
      error: '',
      output: 'work\n',
    },
    'has a sidecar that must be killed': {
      config: pod({ initContainers: [sidecar('trap "" TERM; sleep 600; true')], containers: [work] }),
      error: '',
    },
    'has a sidecar that crashes': {
      config: pod({ initContainers: [sidecar('exit 1')], containers: [work] }),
      error: '',
    },
    'fails next to a sidecar': {
      config: pod({ initContainers: [sidecar('exec sleep 600')], containers: [shell('main', 'exit 3')] }),
      error: 'exit status 3',
    },
    'has an init container that succeeds': {
      config: pod({ initContainers: [shell('prepare', 'echo ready')], containers: [work] }),
      error: '',
      output: 'work\n',
    },
    'has an init container that fails after a sidecar has started': {
      config: pod({
        initContainers: [sidecar('exec sleep 600'), shell('prepare', 'echo no table; exit 2')],
        containers: [work],
      }),
      error: 'container prepare: exit status 2',
      output: '[carillon: log of the container prepare]\nno table\n',
    },
    'has a second container that fails': {
      config: pod({ containers: [work, shell('upload', 'echo no bucket; exit 7')] }),
      error: 'container upload: exit status 7',
      output: 'work\n[carillon: log of the container upload]\nno bucket\n',
    },
    'names its default container': {
      config: pod(
        { containers: [shell('mesh', 'echo mesh'), work] },
        { annotations: { 'kubectl.kubernetes.io/default-container': 'main' } },
      ),
      error: '',
      output: 'work\n',
    },
    'has no program to run': {
      config: pod({ containers: [{ ...work, command: ['no-such-program'] }] }),
      error: /^exit status 128: StartError: /,
    },
    'runs out of memory': {
      config: { image: 'busybox', command: 'kill -9 $$', mem_limit: '64mb' },
      error: /OOMKilled/,
    },
    'exceeds its own deadline': {
      config: pod({ activeDeadlineSeconds: 1, containers: [shell('main', 'exec sleep 600')] }),
      error: /DeadlineExceeded: Pod was active/,
    },
    'exceeds the timeout, and exits with 0': {
      config: { ...polite, timeout: '2s' },
      error: /DeadlineExceeded: Job was active/,
    },
    'is evicted': {
      config: endless,
      act: async (run) => cluster.kubelet.evict(await runs.podOf(run)),
      error: /Evicted/,
    },
    'is deleted, and exits with 0': {
      config: polite,
      act: async (run) => cluster.request('DELETE', await podPath(run)),
      // The result depends on whether the Job controller notices the deletion before the end of the pod.
      error: /^(?:exit status 0: its pod was deleted)?$/,
    },
    'is deleted by force': {
      config: endless,
      act: async (run) => cluster.request('DELETE', await podPath(run), { gracePeriodSeconds: 0 }),
      error: /its pod was deleted$/,
    },
    'is removed together with its unreachable node': {
      config: endless,
      // This is what the garbage collector does with the pods of a deleted node.
      act: async (run) => {
        cluster.kubelet.abandon(await runs.podOf(run));
        await cluster.request('DELETE', await podPath(run), { gracePeriodSeconds: 0 });
      },
      error: /its pod was deleted$/,
    },
    'has a missing image': { config: { image: 'missing' }, error: imageError },
    'has a sidecar with a missing image': {
      config: pod({ initContainers: [{ ...sidecar('true'), image: 'missing' }], containers: [work] }),
      error: imageError,
    },
    'has a second container with a missing image': {
      config: pod({ containers: [work, { name: 'upload', image: 'missing' }] }),
      error: imageError,
    },
    'has a variable from a missing Secret': {
      config: pod({ containers: [{ ...work, envFrom: [{ secretRef: { name: 'none' } }] }] }),
      error: 'CreateContainerConfigError: secret "none" not found',
    },
    'has a volume with a missing Secret': {
      config: pod({ volumes: [{ name: 'keys', secret: { secretName: 'none' } }], containers: [work] }),
      error: 'FailedMount: MountVolume.SetUp failed for volume "keys" : secret "none" not found',
    },
    'has an optional volume with a missing Secret': {
      config: pod({ volumes: [{ name: 'keys', secret: { secretName: 'none', optional: true } }], containers: [work] }),
      error: '',
    },
    'matches no node until the timeout': {
      config: { ...pod({ nodeSelector: { disk: 'none' }, containers: [work] }), timeout: '3s' },
      error: /^DeadlineExceeded: Job was active/,
    },
  };

  it.for(Object.entries(cases))('is that of the Job controller if the pod %s', async ([, one], { expect }) => {
    const run = runs.start(executor, one.config);
    if (one.act !== undefined) await working(run).then(() => one.act?.(run));
    const { success, error } = await run.ended;
    expect(success, error).toBe((await conditionOf(run, 'Complete', 'Failed')) === 'Complete');
    expect(error).toEqual(typeof one.error === 'string' ? one.error : expect.stringMatching(one.error));
    // On a busy machine, a run may report that it waits.
    if (one.output !== undefined) expect(run.output.replace(/^\[carillon: waiting.*\n/gm, '')).toBe(one.output);
  });

  it('applies success_codes to the main container only', async ({ expect }) => {
    const config = (other: string) => ({
      ...pod({
        initContainers: [sidecar('exec sleep 600')],
        containers: [shell('main', 'exit 3'), shell('upload', other)],
      }),
      success_codes: '0,3',
    });
    const [good, bad] = [runs.start(executor, config('true')), runs.start(executor, config('exit 3'))];
    expect([(await good.ended).error, (await bad.ended).error]).toEqual(['', 'container upload: exit status 3']);
  });

  it('names a full quota while it waits, and can time out, be stopped or continue', async ({ expect }) => {
    await cluster.createNamespace('full');
    const quotas = '/api/v1/namespaces/full/resourcequotas';
    await cluster.request('POST', quotas, { metadata: { name: 'none' }, spec: { hard: { pods: '0' } } });
    await until('the quota applies', async () => (await cluster.request('GET', `${quotas}/none`)).status?.used);
    const config = { image: 'busybox', command: 'echo work', namespace: 'full' };
    const [stopped, patient] = [runs.start(executor, config), runs.start(executor, config)];
    const timed = runs.start(executor, { ...config, timeout: '2s' });
    await waiting(stopped, 'FailedCreate: the pod is forbidden: exceeded quota');
    stopped.stop(0);
    expect((await stopped.ended).error).toBe('kubernetes: stopped before its start');
    expect((await timed.ended).error).toMatch(/^DeadlineExceeded: Job was active/);
    await waiting(patient, 'exceeded quota');
    await cluster.request('DELETE', `${quotas}/none`);
    expect((await patient.ended).error).toBe('');
  });

  it('is a failure if the service account is missing', async ({ expect }) => {
    const run = runs.start(executor, pod({ serviceAccountName: 'nobody', containers: [work] }));
    expect((await run.ended).error).toMatch(/^FailedCreate: .*serviceaccount "nobody" not found/);
  });

  it('is a success if a missing ConfigMap is created in time', async ({ expect }) => {
    const { command, open } = gate('mounted');
    const config = pod({ volumes: [{ name: 'v', configMap: { name: 'late' } }], containers: [shell('main', command)] });
    const run = runs.start(runs.open({ faultMs: never }), config);
    await waiting(run, 'configmap "late" not found');
    await cluster.request('POST', '/api/v1/namespaces/default/configmaps', { metadata: { name: 'late' } });
    await until('the run no longer waits', () => run.progress.waitingFor === '');
    open();
    expect((await run.ended).error).toBe('');
  });

  it('says how to find the reason if the agent may not list events', async ({ expect }) => {
    const agent = await agentIn('no-events', withoutResource('events'));
    const run = runs.start(agent, pod({ serviceAccountName: 'nobody', containers: [work] }));
    await waiting(run, `allow the agent to list events, or run kubectl describe job --namespace no-events ${run.name}`);
    run.stop(0);
    expect((await run.ended).error).toBe('kubernetes: stopped before its start');
    expect((await runs.start(agent, { image: 'busybox' }).ended).error).toBe('');
  });

  it('has all output after an error of the kubelet in the log', async ({ expect }) => {
    const { command, open } = gate('logged');
    const run = runs.start(executor, { image: 'busybox', command: `${command}; echo more` });
    await working(run);
    const message = 'failed to create fsnotify watcher: too many open files';
    const name = await runs.podOf(run);
    await until('the error is shown', () => {
      cluster.kubelet.failLogs(name, message);
      return run.output.includes(message);
    });
    open();
    expect((await resultOf(run)).output).toContain(`work\n${message}\nmore\n`);
  });

  it.for(['certain', 'possible'] as const)(
    'is unknown if the Job was deleted while no agent ran, and an earlier start is %s',
    async (earlierStart, { expect }) => {
      const before = runs.start(executor, endless);
      await working(before);
      executor.release?.(before.request.executionId);
      const events = `/api/v1/events?fieldSelector=involvedObject.name%3D${before.name}`;
      await until('the Job has an event', async () => (await cluster.list(events)).length > 0);
      await deleteJob(before);
      await until('the pod is removed', async () => (await runs.podOf(before)) === '');
      const after = runs.start(runs.open(), endless, { ...before.request, earlierStart });
      const error = 'its Kubernetes Job was deleted, so its result is unknown';
      expect(await after.ended).toMatchObject({ error, isFinal: true });
      expect([...cluster.kubelet.started.keys()].filter((name) => name.startsWith(before.name))).toHaveLength(1);
    },
  );

  it('is that of a new Job if an earlier agent has failed before it created one', async ({ expect }) => {
    const run = runs.start(executor, { image: 'busybox' }, { earlierStart: 'possible' });
    expect((await run.ended).error).toBe('');
  });

  it.for(['Background', 'Foreground'])(
    'is a final failure if the Job is deleted in the %s',
    async (how, { expect }) => {
      const run = runs.start(executor, endless);
      await working(run);
      await deleteJob(run, how);
      expect(await run.ended).toMatchObject({
        error: 'exit status 143: its Kubernetes Job was deleted',
        isFinal: true,
      });
    },
  );

  it('is a failure if the Job is suspended while it runs', async ({ expect }) => {
    const run = runs.start(executor, endless);
    await working(run);
    await patch(jobPath(run), { spec: { suspend: true } });
    expect((await run.ended).error).toMatch(/^exit status 143: its (Kubernetes Job was suspended|pod was deleted)$/);
  });

  it.for([
    ['pods', withoutVerbs(['delete'], 'pods')],
    ['anything', withoutVerbs(['delete'])],
  ] as const)('is that of a stopped pod if the agent may not delete %s', async ([name, rules], { expect }) => {
    const run = runs.start(await agentIn(`keeps-${name}`, rules), endless);
    await working(run);
    run.stop(30_000);
    expect((await run.ended).error).toBe('exit status 143');
  });

  it('is that of the Job if the agent has no way to stop it, and says so', async ({ expect }) => {
    const { command, open } = gate('unstoppable');
    const agent = await agentIn('no-stop', withoutVerbs(['delete', 'patch']));
    const run = runs.start(agent, { image: 'busybox', command });
    await working(run);
    run.stop(0);
    await waiting(run, "the run can't be stopped. Allow the agent to delete pods and Jobs");
    open();
    expect(await run.ended).toMatchObject({ success: true, isFinal: true });
    expect(run.progress.isStopRefused).toBe(true);
  });

  it.for(['is stopped', 'is deleted', 'exceeds the timeout'])(
    'is the failure that the Job controller has decided on if a pod on an unreachable node %s, and says that it may still run',
    async (how, { expect }) => {
      const config = how === 'exceeds the timeout' ? { ...endless, timeout: '20s' } : endless;
      const run = runs.start(runs.open({ confirmMs: 500 }), config);
      await working(run);
      cluster.kubelet.abandon(await runs.podOf(run));
      if (how === 'is stopped') run.stop(0);
      if (how === 'is deleted') await cluster.request('DELETE', await podPath(run));
      const { success, error } = await run.ended;
      expect(error).toMatch(/^kubernetes: its pod may still run: .* Check the Kubernetes node node1$/);
      // The controller only adds the condition `Failed` when the pod has ended.
      expect([success, await conditionOf(run, 'Complete', 'FailureTarget')]).toEqual([false, 'FailureTarget']);
    },
  );

  it.for([0, 3])(
    'is that of the Job controller if the pod exits with %i while its node is unreachable',
    async (code, { expect }) => {
      const { command, open } = gate(`unreachable-${code}`);
      const run = runs.start(executor, { image: 'busybox', command: `${command}; echo done; exit ${code}` });
      await working(run);
      const name = await runs.podOf(run);
      cluster.kubelet.abandon(name);
      open();
      await until('the work is done', () => run.output.includes('done\n'));
      await cluster.kubelet.resume(name);
      const outcome = [(await run.ended).success, await conditionOf(run, 'Complete', 'Failed')];
      expect(outcome).toEqual(code === 0 ? [true, 'Complete'] : [false, 'Failed']);
    },
  );

  it('is a success for an image in a restricted namespace, and other namespaces get no restrictions', async ({
    expect,
  }) => {
    await namespaceWith('strict', { 'pod-security.kubernetes.io/enforce': 'restricted' });
    await namespaceWith('warned', {
      'pod-security.kubernetes.io/enforce': 'baseline',
      'pod-security.kubernetes.io/warn': 'restricted',
    });
    const contexts: unknown[] = [];
    for (const namespace of ['strict', 'warned']) {
      const run = runs.start(await agentIn(namespace, chartRules), { image: 'busybox' });
      expect((await run.ended).error).toBe('');
      contexts.push(
        (await cluster.request('GET', jobPath(run, namespace))).spec.template.spec.containers[0].securityContext,
      );
    }
    expect(contexts).toEqual([expect.objectContaining({ runAsNonRoot: true }), undefined]);
    const template = runs.start(executor, { ...pod({ containers: [work] }), namespace: 'strict' });
    expect((await template.ended).error).toMatch(
      /^FailedCreate: the pod is forbidden: violates PodSecurity "restricted/,
    );
  });

  it('names the missing permission if the agent may not read that its namespace is restricted', async ({ expect }) => {
    await namespaceWith('unread', { 'pod-security.kubernetes.io/enforce': 'restricted' });
    const run = runs.start(await agentIn('unread', withoutResource('namespaces')), { image: 'busybox' });
    expect((await run.ended).error).toMatch(/violates PodSecurity .* Allow the agent to get this namespace/);
  });
});
