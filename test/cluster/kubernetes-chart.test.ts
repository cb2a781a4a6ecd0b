import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { needs } from '../support/processes/programs.ts';
import { allValues, kubernetesFolder, renderChart } from '../support/services/helm-chart.ts';
import { KubernetesCluster, type KubernetesObject, kubernetesPrograms } from '../support/services/kubernetes.ts';

/** The part of the API that contains the objects of each kind. */
const groups: Readonly<Record<string, string>> = {
  DaemonSet: '/apis/apps/v1',
  Deployment: '/apis/apps/v1',
  PodDisruptionBudget: '/apis/policy/v1',
  Role: '/apis/rbac.authorization.k8s.io/v1',
  RoleBinding: '/apis/rbac.authorization.k8s.io/v1',
  Secret: '/api/v1',
  Service: '/api/v1',
  ServiceAccount: '/api/v1',
  StatefulSet: '/apis/apps/v1',
};

describe('the manifests for Carillon', needs(...kubernetesPrograms), () => {
  let cluster: KubernetesCluster;
  beforeAll(async () => {
    cluster = await KubernetesCluster.start();
    await cluster.createNamespace('shop');
  }, 120_000);
  afterAll(() => cluster?.stop());

  /** Creates all objects. The API server rejects unknown fields, and everything that `kubectl apply` rejects. */
  const createAll = async (manifests: string, namespace: string): Promise<readonly string[]> => {
    await cluster.createNamespace(namespace);
    const kinds: string[] = [];
    for (const document of parseAllDocuments(manifests, { merge: true })) {
      const object: KubernetesObject | null = document.toJS();
      if (object === null) continue;
      const { kind = '', metadata } = object;
      const plural = `${kind.toLowerCase()}s`;
      const folder = `${groups[kind]}/namespaces/${metadata.namespace ?? namespace}/${plural}`;
      await cluster.request('POST', `${folder}?fieldValidation=Strict`, object);
      kinds.push(kind);
    }
    return kinds;
  };

  it('in carillon.yaml are accepted by a real API server', async () => {
    const kinds = await createAll(readFileSync(path.join(kubernetesFolder, 'carillon.yaml'), 'utf8'), 'plain');
    expect(kinds).toContain('StatefulSet');
  });

  it('from the Helm chart with all settings are accepted by a real API server', needs('helm'), async () => {
    const kinds = await createAll(renderChart(allValues, 'full'), 'full');
    expect(new Set(kinds)).toEqual(new Set(Object.keys(groups)));
  });

  it('let only separate pods create Kubernetes Jobs', needs('helm'), async () => {
    const values = 'encrypt: a\nkubernetesJobs: { enabled: true, namespaces: [shop] }';
    await createAll(renderChart(values, 'jobs'), 'jobs');
    const isAllowed = async (account: string, verb: string, resource: string, namespace = 'shop') => {
      const group = resource === 'jobs' ? 'batch' : '';
      const spec = {
        user: `system:serviceaccount:jobs:${account}`,
        resourceAttributes: { namespace, verb, group, resource },
      };
      const review = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec };
      return (await cluster.request('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', review)).status
        .allowed;
    };
    expect(await isAllowed('carillon-jobs', 'create', 'jobs')).toBe(true);
    expect(await isAllowed('carillon-jobs', 'create', 'jobs', 'default')).toBe(false);
    expect(await isAllowed('carillon-jobs', 'get', 'secrets')).toBe(false);
    expect(await isAllowed('carillon', 'create', 'jobs')).toBe(false);
  });
});
