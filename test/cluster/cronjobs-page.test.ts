import { execFile } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { examplesIn } from '../support/repository/document-examples.ts';
import { KubernetesCluster, kubernetesPrograms } from '../support/services/kubernetes.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());
const repository = path.resolve(import.meta.dirname, '../..');
const container = {
  name: 'main',
  image: 'busybox',
  command: ['sh', '-c', 'echo saved $SHOP'],
  env: [{ name: 'SHOP', value: 'x' }],
};
const backup = {
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name: 'backup', namespace: 'shop' },
  spec: {
    schedule: '0 0 1 1 *',
    jobTemplate: { spec: { template: { spec: { restartPolicy: 'OnFailure', containers: [container] } } } },
  },
};

/**
 * The first two steps need a registry and a cluster that runs containers. Here, a node replaces the installation, and
 * `kubernetes-chart.test.ts` creates the manifests of the chart in a real API server.
 */
it('the commands on the page about CronJobs import a CronJob, run it, and switch to Carillon', {
  ...needs(...kubernetesPrograms, 'kubectl'),
  timeout: 300_000,
}, async () => {
  const cluster = await KubernetesCluster.start();
  let node: NodeProcess | null = null;
  try {
    await cluster.createNamespace('shop');
    const cronJobs = '/apis/batch/v1/namespaces/shop/cronjobs';
    await cluster.request('POST', cronJobs, backup);
    const flags = ['--kubernetes=on', `--kubernetes-config=${cluster.kubeconfig}`, fewThreads];
    node = await NodeProcess.start({ flags });
    symlinkSync(path.join(repository, 'bin'), path.join(folder.path, 'bin'));
    const env = { ...process.env, KUBECONFIG: cluster.kubeconfig, CARILLON_API: node.url };
    const page = readFileSync(path.join(repository, 'docs/migrate/from-cronjobs.md'), 'utf8');
    const steps = examplesIn(page).flatMap((one) => (one.type === 'commands' ? [one.text] : []));
    const [imported = '', tested = '', switched = ''] = steps.slice(2, 5);
    const run = async (commands: string): Promise<string> => {
      const { stdout } = await promisify(execFile)('sh', ['-ec', commands], { cwd: folder.path, env });
      return stdout;
    };
    expect(await run(imported)).toContain('+ shop-backup');
    expect(await run(tested)).toContain('saved x');
    // Without a terminal, the command can't ask for confirmation.
    expect(await run(`${switched.trim()} --yes`)).toContain('Switched to Carillon');
    expect((await cluster.request('GET', `${cronJobs}/backup`)).spec.suspend).toBe(true);
    expect(await run(`${switched.trim()} --undo --yes`)).toContain('Returned to Kubernetes');
    expect((await cluster.request('GET', `${cronJobs}/backup`)).spec.suspend).toBe(false);
  } finally {
    await node?.dispose();
    await cluster.stop();
  }
});
