import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { parseAllDocuments } from 'yaml';

/** The folder with the manifests and the Helm chart. */
export const kubernetesFolder = path.resolve(import.meta.dirname, '../../../src/packaging/kubernetes');

/** Returns all manifests that the Helm chart renders with these values. `namespace`: that of the release. */
export function renderChart(values: string, namespace = 'default'): string {
  // If Helm was compiled with `go install`, it assumes a very old version of Kubernetes by default.
  const args = ['template', '--kube-version', '1.34.0', '--namespace', namespace, 'carillon'];
  const chart = path.join(kubernetesFolder, 'chart');
  return execFileSync('helm', [...args, chart, '--values', '-'], { encoding: 'utf8', stdio: 'pipe', input: values });
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: { readonly key: string };
  };
}

export interface Container {
  readonly args: readonly string[];
  readonly env: readonly Variable[];
}

/** Returns the container of the pods that a StatefulSet or DaemonSet creates. */
export function containerOf(manifests: string, kind: string): Container {
  const all = parseAllDocuments(manifests).map((document) => document.toJS());
  return all.find((one) => one?.kind === kind).spec.template.spec.containers[0];
}

/**
 * Returns the arguments and environment variables of a container. References are replaced as Kubernetes does it for a
 * pod with these fields, and a Secret with these keys.
 */
export function filled(
  { args, env }: Container,
  fields: Readonly<Record<string, string>>,
  secret: Readonly<Record<string, string>>,
) {
  const variables: Record<string, string> = {};
  for (const { name, value, valueFrom } of env) {
    const given = value ?? fields[valueFrom?.fieldRef?.fieldPath ?? ''] ?? secret[valueFrom?.secretKeyRef?.key ?? ''];
    if (given !== undefined) variables[name] = given;
  }
  return { args: args.map((arg) => arg.replace(/\$\((\w+)\)/g, (_, name) => variables[name] ?? '')), variables };
}

/** A value for each setting, as in the values of users who migrate from Dkron's chart. */
export const allValues = `
image: { repository: registry.example.com/bells, tag: "7", pullPolicy: Always }
imagePullSecrets: [{ name: registry }]
fullnameOverride: bells
encrypt: AAECAwQFBgcICQoLDA0ODw==
envs: { CARILLON_MAIL_HOST: mail, CARILLON_MAIL_PORT: 25 }
serviceAccount: { create: true, annotations: { a: b }, name: ringer }
server: &role
  replicaCount: 5
  log: { level: debug }
  service: { type: LoadBalancer, port: 8080 }
  inbound: { url: "https://in.example.com", type: LoadBalancer, port: 80 }
  podAnnotations: { a: b }
  podSecurityContext: { fsGroup: 2000 }
  securityContext: { readOnlyRootFilesystem: true }
  resources: { limits: { memory: 512Mi } }
  nodeSelector: { disk: ssd }
  tolerations: [{ key: a, operator: Exists }]
  affinity: { nodeAffinity: {} }
  persistence: { storageClass: standard, size: 1Gi }
  etcd: { endpoints: ["https://etcd-0:2379", "https://etcd-1:2379"], existingSecret: etcd }
  autoscaling: { enabled: false }
agent: *role
kubernetesJobs: { <<: *role, enabled: true, replicaCount: 3, namespaces: [default, shop], envs: { TZ: UTC } }
`;
