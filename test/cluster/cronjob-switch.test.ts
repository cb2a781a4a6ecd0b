import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { testMember } from '../support/api/api-harness.ts';
import { HttpApi } from '../support/api/http-api.ts';
import { cli, noTerminal } from '../support/cli/cli.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { KubernetesCluster, kubernetesPrograms } from '../support/services/kubernetes.ts';
import { waitUntil } from '../support/wait-until.ts';

const cronJobs = '/apis/batch/v1/namespaces/shop/cronjobs';

/** Returns a CronJob that is due once a day, twelve hours from now, so that it never starts during a test. */
const cronJob = (name: string, more: object = {}) => ({
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name, namespace: 'shop' },
  spec: {
    schedule: `0 ${(new Date().getUTCHours() + 12) % 24} * * *`,
    jobTemplate: {
      spec: {
        template: {
          spec: {
            restartPolicy: 'Never',
            containers: [
              { name: 'main', image: 'busybox', command: ['date'], resources: { limits: { cpu: '1000m' } } },
            ],
          },
        },
      },
    },
    ...more,
  },
});

// Each command sends requests to the control plane, which is slow on a busy machine.
const options = { ...needs(...kubernetesPrograms), timeout: 90_000 };

describe('carillon jobs import --switch, with Kubernetes CronJobs', options, () => {
  let cluster: KubernetesCluster;
  let api: HttpApi;
  let kubeconfig: string;
  beforeAll(async () => {
    cluster = await KubernetesCluster.start();
    await cluster.createNamespace('shop');
  }, 120_000);
  afterAll(() => cluster?.stop());
  beforeEach(async () => {
    api = await HttpApi.start();
    api.harness.members = [{ ...testMember, tags: { carillon_kubernetes: 'on' } }];
    api.harness.endsRuns = true;
    // In the harness, changes don't invalidate this cache.
    api.intercept = () => {
      api.harness.services.jobJsonCache.clear();
      return false;
    };
    kubeconfig = cluster.kubeconfigFor(cluster.token);
  });
  afterEach(async () => {
    api.close();
    await cluster.request('DELETE', cronJobs);
  });

  const run = (args: readonly string[], input: unknown, url = api.url) => {
    cluster.folder.write('own-kubeconfig', kubeconfig);
    const environment = { CARILLON_API: url, KUBECONFIG: path.join(cluster.folder.path, 'own-kubeconfig') };
    return cli(
      ['jobs', ...args],
      { environment },
      0,
      noTerminal,
      typeof input === 'string' ? input : JSON.stringify(input),
    );
  };
  const create = (...objects: readonly object[]) =>
    Promise.all(objects.map((object) => cluster.request('POST', cronJobs, object)));
  /** Imports CronJobs as they are written in files, without the values that Kubernetes adds. */
  const importAll = async (...objects: readonly object[]) => {
    const { out } = await run(['import', '-'], { apiVersion: 'v1', kind: 'List', items: objects });
    expect(await run(['apply', '-f', '-', '--yes'], out)).toMatchObject({ exitCode: 0 });
  };
  /** The output of `kubectl get cronjobs -o json`. */
  const stored = () => cluster.request('GET', cronJobs);
  const switchAll = async (...flags: readonly string[]) =>
    run(['import', '-', '--switch', '--yes', ...flags], await stored());
  const stateOf = async (name: string) => {
    const { spec, metadata } = await cluster.request('GET', `${cronJobs}/${name}`);
    const job = api.harness.state.reader.job(`shop-${name}`);
    return { suspended: spec.suspend, annotation: metadata.annotations?.['carillon/job'], disabled: job?.disabled };
  };
  const inKubernetes = { suspended: false, annotation: undefined, disabled: true };

  it('suspends the CronJobs and enables their jobs, and --undo reverts this', async () => {
    const objects = [cronJob('a'), cronJob('b'), cronJob('paused', { suspend: true })];
    await create(...objects);
    await importAll(...objects);
    const { exitCode, out, error } = await switchAll();
    expect([exitCode, error]).toEqual([0, '']);
    expect(out).toContain('Will suspend 2 CronJobs, and enable their jobs\n');
    expect(out).toContain('Will leave these CronJobs suspended, and their jobs as they are: shop/paused\n');
    expect(await stateOf('a')).toEqual({ suspended: true, annotation: 'shop-a', disabled: false });
    expect(await stateOf('b')).toEqual({ suspended: true, annotation: 'shop-b', disabled: false });
    expect(await stateOf('paused')).toEqual({ ...inKubernetes, suspended: true });

    // A job that a user has disabled isn't resumed in Kubernetes.
    await run(['disable', 'shop-b'], '');
    expect(await switchAll('--undo')).toMatchObject({
      exitCode: 0,
      out: expect.stringContaining('Will leave these CronJobs suspended, because their jobs are disabled: shop/b\n'),
    });
    expect(await stateOf('a')).toEqual(inKubernetes);
    expect(await stateOf('b')).toEqual({ ...inKubernetes, suspended: true });
    expect(await switchAll('--undo')).toMatchObject({ exitCode: 1, error: expect.stringContaining('--undo: none of') });
  });

  it('--undo prevents that Kubernetes repeats runs that were due while Carillon ran the job', async () => {
    const minutesAgo = new Date(Date.now() - 3 * 60_000);
    const schedule = `${minutesAgo.getUTCMinutes()} ${minutesAgo.getUTCHours()} * * *`;
    await create(cronJob('a', { schedule }), cronJob('other', { schedule, suspend: true }));
    await importAll(cronJob('a', { schedule }));
    expect(await switchAll()).toMatchObject({ exitCode: 0 });
    // As if Kubernetes had run the CronJobs yesterday for the last time.
    const status = { lastScheduleTime: new Date(minutesAgo.getTime() - 86_400_000).toISOString().replace(/\.\d+/, '') };
    for (const name of ['a', 'other'])
      await cluster.request('PATCH', `${cronJobs}/${name}/status`, { status }, 'application/merge-patch+json');
    expect(await switchAll('--undo')).toMatchObject({ exitCode: 0 });
    expect(await stateOf('a')).toEqual(inKubernetes);
    // Kubernetes starts the missed run of a CronJob that is resumed without `--undo`.
    const resumed = { spec: { suspend: false } };
    await cluster.request('PATCH', `${cronJobs}/other`, resumed, 'application/merge-patch+json');
    const jobs = () => cluster.list('/apis/batch/v1/namespaces/shop/jobs');
    await waitUntil(async () => (await jobs()).length > 0, { what: 'Kubernetes starts the missed run' });
    expect((await jobs()).map(({ metadata }) => metadata.name)).toEqual([expect.stringMatching(/^other-/)]);
  });

  it('changes nothing if a CronJob was edited after the import', async () => {
    await create(cronJob('a'));
    await importAll(cronJob('a'));
    await cluster.request(
      'PATCH',
      `${cronJobs}/a`,
      { spec: { schedule: '0 0 1 1 *' } },
      'application/merge-patch+json',
    );
    const { exitCode, error } = await switchAll();
    expect([exitCode, error]).toEqual([
      3,
      expect.stringContaining('these CronJobs were edited after the import: shop/a'),
    ]);
    expect(error).toMatch(/schedule: .* → "0 0 1 1 \*"/);
    expect(await stateOf('a')).toEqual(inKubernetes);
    expect(await switchAll('--keep-jobs')).toMatchObject({ exitCode: 0 });
  });

  it('changes nothing if no node can run the jobs, or a CronJob does not exist', async () => {
    await create(cronJob('a'));
    await importAll(cronJob('a'), cronJob('deleted'));
    const list = { apiVersion: 'v1', kind: 'List', items: [cronJob('a'), cronJob('deleted')] };
    const missing = await run(['import', '-', '--switch', '--yes'], list);
    expect([missing.exitCode, missing.error]).toEqual([3, expect.stringMatching(/does not have .*: shop\/deleted\./)]);
    api.harness.members = [testMember];
    expect(await switchAll()).toMatchObject({
      exitCode: 3,
      error: expect.stringMatching(/no running node runs kubernetes jobs/),
    });
    expect(await stateOf('a')).toEqual(inKubernetes);
  });

  it('restores the CronJobs if a job can not be enabled', async () => {
    await create(cronJob('a'), cronJob('b'));
    await importAll(cronJob('a'), cronJob('b'));
    api.intercept = ({ request }) => {
      api.harness.services.jobJsonCache.clear();
      if (request.target === '/v1/jobs/shop-b/toggle') api.harness.failNext = 'overloaded';
      return false;
    };
    expect(await switchAll()).toMatchObject({ exitCode: 3, error: expect.stringMatching(/; nothing was changed/) });
    expect([await stateOf('a'), await stateOf('b')]).toEqual([inKubernetes, inKubernetes]);
  });

  it('leaves the CronJobs in Kubernetes whose Jobs the agent can not create', async () => {
    await cluster.createNamespace('mail');
    const elsewhere = '/apis/batch/v1/namespaces/mail/cronjobs';
    const foreign = { ...cronJob('a'), metadata: { name: 'a', namespace: 'mail' } };
    await Promise.all([create(cronJob('a'), cronJob('invalid')), cluster.request('POST', elsewhere, foreign)]);
    const token = await cluster.createServiceAccount('shop', 'agent', [
      { apiGroups: ['batch'], resources: ['jobs'], verbs: ['create'] },
    ]);
    cluster.folder.write('agent-kubeconfig', cluster.kubeconfigFor(token));
    const config = `--kubernetes-config=${path.join(cluster.folder.path, 'agent-kubeconfig')}`;
    const node = await NodeProcess.start({ flags: ['--kubernetes=on', config, fewThreads] });
    try {
      const jobs = '/apis/batch/v1/namespaces/shop/jobs';
      const before = await cluster.list(jobs);
      const all = await cluster.request('GET', '/apis/batch/v1/cronjobs');
      const { out } = await run(['import', '-'], all);
      // A user has made a mistake in the template of one job.
      const edited = out.replace(/(name: shop-invalid.*?)name: main/s, '$1name: Not_Valid');
      await run(['apply', '-f', '-', '--yes'], edited, node.url);
      const { exitCode, error } = await run(['import', '-', '--switch', '--yes', '--keep-jobs'], all, node.url);
      expect([exitCode, error]).toEqual([3, expect.stringContaining('still runs them: mail/a, shop/invalid.')]);
      expect(error).toMatch(/can't create the Job of mail\/a: .*forbidden/);
      expect(error).toMatch(/can't create the Job of shop\/invalid: .*Not_Valid/);
      const after = await cluster.list('/apis/batch/v1/cronjobs');
      expect(after.map(({ spec }) => spec.suspend)).toEqual([false, true, false]);
      const listed: { name: string; disabled: boolean }[] = JSON.parse(
        (await run(['list', '--json'], '', node.url)).out,
      );
      expect(Object.fromEntries(listed.map(({ name, disabled }) => [name, disabled]))).toEqual({
        'mail-a': true,
        'shop-a': false,
        'shop-invalid': true,
      });
      expect((await cluster.list(jobs)).length).toBeLessThanOrEqual(before.length);
    } finally {
      await node.dispose();
      await cluster.request('DELETE', elsewhere);
    }
  });

  it('--undo works for a user who may not change the status, and --switch says what this means', async () => {
    await create(cronJob('a'));
    await importAll(cronJob('a'));
    const token = await cluster.createServiceAccount('shop', 'editor', [
      { apiGroups: ['batch'], resources: ['cronjobs'], verbs: ['get', 'create', 'patch'] },
    ]);
    kubeconfig = cluster.kubeconfigFor(token);
    const warned = { exitCode: 0, error: expect.stringContaining('you may not patch cronjobs/status') };
    expect(await switchAll()).toMatchObject(warned);
    expect(await switchAll('--undo')).toMatchObject(warned);
    expect(await stateOf('a')).toEqual(inKubernetes);
  });

  it('notices that a CronJob can no longer be imported, but still switches it back', async () => {
    await create(cronJob('a'));
    await importAll(cronJob('a'));
    const spec = { jobTemplate: { spec: { parallelism: 2 } } };
    await cluster.request('PATCH', `${cronJobs}/a`, { spec }, 'application/merge-patch+json');
    expect(await switchAll()).toMatchObject({ exitCode: 3, error: expect.stringContaining('several pods') });
    expect(await switchAll('--keep-jobs')).toMatchObject({ exitCode: 0 });
    expect(await switchAll('--undo')).toMatchObject({ exitCode: 0 });
    expect(await stateOf('a')).toEqual(inKubernetes);
  });

  it('prints the steps for kubectl if there is no access to the API server', async () => {
    await create(cronJob('a'));
    await importAll(cronJob('a'));
    const token = await cluster.createServiceAccount('shop', 'viewer', [
      { apiGroups: ['batch'], resources: ['cronjobs'], verbs: ['get'] },
    ]);
    const patch = '{"metadata":{"annotations":{"carillon/job":"shop-a"}},"spec":{"suspend":true}}';
    const steps = `kubectl patch cronjob a --namespace shop --type merge --patch '${patch}'\ncarillon jobs enable shop-a`;
    for (const [text, reason] of [
      [cluster.kubeconfigFor('wrong'), /Unauthorized/],
      ['{}', /has no context/],
      [cluster.kubeconfigFor(token), /forbidden/],
    ] as const) {
      kubeconfig = text;
      const { exitCode, out, error } = await switchAll();
      expect([exitCode, error]).toEqual([4, expect.stringMatching(reason)]);
      expect(out).toContain(steps);
      expect(await stateOf('a')).toEqual(inKubernetes);
    }
  });
});
