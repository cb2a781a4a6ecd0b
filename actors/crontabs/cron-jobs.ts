import type { KubernetesSettings } from '../../src/config/agent-config.ts';
import { fieldOf, textIn } from '../../src/encoding/json-object.ts';
import { readAccess } from '../../src/executors/kubernetes/access.ts';
import { ApiRefusal, KubernetesClient } from '../../src/executors/kubernetes/client.ts';

const LIST_MS = 10_000;

/**
 * Returns the CronJobs of the Kubernetes cluster to which this node belongs, as `NAMESPACE/NAME`. If the node may only
 * list those in its own namespace, returns these. Returns none if the cluster can't be reached.
 */
export async function listCronJobs({ mode, ...options }: KubernetesSettings): Promise<readonly string[]> {
  if (mode === 'off') return [];
  const signal = AbortSignal.timeout(LIST_MS);
  try {
    const client = new KubernetesClient(await readAccess(options, ''));
    try {
      const list = (place: string): Promise<unknown> =>
        client.call({ path: `/apis/batch/v1/${place}cronjobs`, query: { limit: '500' } }, signal);
      const found = await list('').catch((error: unknown) => {
        if (!(error instanceof ApiRefusal)) throw error;
        return list(`namespaces/${encodeURIComponent(client.access.namespace)}/`);
      });
      const items = fieldOf(found, 'items');
      return (Array.isArray(items) ? items : []).map((item: unknown) => {
        const metadata = fieldOf(item, 'metadata');
        return `${textIn(metadata, 'namespace')}/${textIn(metadata, 'name')}`;
      });
    } finally {
      client.close();
    }
  } catch {
    return [];
  }
}
