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

  it('define pods that the Pod Security level restricted admits', needs('helm'), async () => {
    await cluster.createNamespace('strict');
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await cluster.request(
      'PATCH',
      '/api/v1/namespaces/strict',
      { metadata: { labels } },
      'application/merge-patch+json',
    );
    /** For each kind of pod: `admitted`, or the error of the API server. */
    const admit = (values: string, namespace = 'strict') =>
      Promise.all(
        parseAllDocuments(renderChart(`encrypt: a\nkubernetesJobs: { enabled: true }\n${values}`))
          .flatMap((document) => document.toJS()?.spec?.template?.spec ?? [])
          .map((template) => {
            // The StatefulSet adds the volume of a server.
            const spec = { volumes: [{ name: 'data', emptyDir: {} }], ...template, serviceAccountName: 'default' };
            const target = `/api/v1/namespaces/${namespace}/pods?dryRun=All`;
            return cluster.request('POST', target, { metadata: { name: 'one' }, spec }).then(() => 'admitted', String);
          }),
      );
    const all = ['admitted', 'admitted', 'admitted'];
    expect(await admit('')).toEqual(all);
    expect(await admit('server: { securityContext: { readOnlyRootFilesystem: true } }')).toEqual(all);
    const privileged = 'agent: { securityContext: { privileged: true } }';
    expect(await admit(privileged, 'shop')).toEqual(all);
    expect(await admit(privileged)).toContainEqual(expect.stringContaining('violates PodSecurity'));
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
