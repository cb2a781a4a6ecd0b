import { createHash } from 'node:crypto';
import {
  escapeReferences,
  type KubernetesConfig,
  type PodContainer,
} from '../../state/jobs/definition/kubernetes-config.ts';
import type { AttemptRequest } from '../../state/jobs/executors.ts';
import { jobEnvironment } from '../shell/environment.ts';

const limits = {
  /**
   * After this time, Kubernetes deletes an ended Job itself. Until then, an agent can read its result after an outage.
   */
  kubernetesJobTtlSeconds: 86_400,
} as const;

/** Annotations with the full names, and labels with the same names for searches, which may be shortened. */
export const keyOfAttempt = 'carillon.execution';
const jobKey = 'carillon.job';

/** Longest name of a Kubernetes Job. The names of its pods are a little longer. */
const maxNameLength = 63;

const hashOf = (text: string, length: number): string =>
  createHash('sha256').update(text).digest('hex').slice(0, length);

/**
 * The name of the Kubernetes Job for an attempt. It begins with the name of the Carillon job. Every agent derives the
 * same name, so that an attempt never has two Jobs.
 */
export function kubernetesJobName({
  executionId: attemptId,
  jobName,
}: Pick<AttemptRequest, 'executionId' | 'jobName'>): string {
  const readable = jobName
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^-|-$/g, '')
    .slice(0, maxNameLength - 20);
  return `${readable === '' || /^\d/.test(readable) ? 'job-' : ''}${readable}-${hashOf(attemptId, 12)}`.replace(
    /-+/g,
    '-',
  );
}

/** The value of a label may have 63 characters, of which only some are allowed, and must begin with a letter or digit. */
function labelOf(text: string): string {
  if (/^[a-z0-9](?:[\w.-]{0,61}[a-z0-9])?$/i.test(text)) return text;
  const readable = text
    .replace(/[^\w.-]/g, '-')
    .replace(/^[^a-z0-9]+/i, '')
    .slice(0, 50);
  return `${readable}${readable === '' ? '' : '-'}${hashOf(text, 12)}`;
}

export interface Manifests {
  readonly job: Readonly<Record<string, unknown>>;
  /** The secrets of the run. Null if it has none. */
  readonly secret: ((jobUid: string) => Readonly<Record<string, unknown>>) | null;
}

/** What the Pod Security level `restricted` requires. Images that run as root don't work with it. */
const restrictedContext = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

/**
 * Creates the Kubernetes Job for an attempt, and the Secret that its pod reads. With `isRestricted`, its containers
 * meet the Pod Security level `restricted`.
 */
export function createManifests(
  config: KubernetesConfig,
  request: AttemptRequest,
  stopGraceMs: number,
  isRestricted = false,
): Manifests {
  const name = kubernetesJobName(request);
  const { variables = {}, executionId: attemptId, jobName } = request;
  const hasSecrets = Object.keys(variables).length > 0;
  const metadata = {
    name,
    labels: {
      'app.kubernetes.io/managed-by': 'carillon',
      [jobKey]: labelOf(jobName),
      [keyOfAttempt]: labelOf(attemptId),
    },
    annotations: { [jobKey]: jobName, [keyOfAttempt]: attemptId },
  };
  // These variables come first, so that the variables in the template can refer to them.
  const environment = [
    ...[...jobEnvironment(new Map(), { ...request, variables: {} }, '')].map(([key, value]) => ({
      name: key,
      value: escapeReferences(value),
    })),
    ...Object.keys(variables).map((key) => ({ name: key, valueFrom: { secretKeyRef: { name, key } } })),
  ];
  const { template, timeoutSeconds } = config;
  const completed = (container: PodContainer): PodContainer => ({
    ...container,
    ...(isRestricted ? { securityContext: restrictedContext } : {}),
    env: [...environment, ...(container.env ?? [])],
  });
  const [main, ...others] = template.spec.containers;
  const pod = {
    terminationGracePeriodSeconds: Math.ceil(stopGraceMs / 1_000),
    ...template.spec,
    containers: [...(main === undefined ? [] : [limited(main, config)]), ...others].map(completed),
    ...(template.spec.initContainers === undefined
      ? {}
      : { initContainers: template.spec.initContainers.map(completed) }),
    // Carillon itself repeats failed runs, so that each attempt has its own result and output.
    restartPolicy: 'Never',
  };
  const job = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata,
    spec: {
      parallelism: 1,
      completions: 1,
      backoffLimit: 0,
      // Unlike the deadline of a pod, this one includes the time in which the pod can't start.
      ...(timeoutSeconds === null ? {} : { activeDeadlineSeconds: timeoutSeconds }),
      // Only matters if no agent is left that could delete the Job.
      ttlSecondsAfterFinished: limits.kubernetesJobTtlSeconds,
      // The pod must not start before its Secret exists.
      ...(hasSecrets ? { suspend: true } : {}),
      template: {
        metadata: {
          ...template.metadata,
          labels: { ...template.metadata?.labels, ...metadata.labels },
          annotations: { ...template.metadata?.annotations, ...metadata.annotations },
        },
        spec: pod,
      },
    },
  };
  if (!hasSecrets) return { job, secret: null };
  const data = Object.entries(variables).map(([key, value]) => [key, Buffer.from(value).toString('base64')]);
  const secret = (jobUid: string) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    immutable: true,
    data: Object.fromEntries(data),
    // Kubernetes deletes the Secret together with the Job.
    metadata: { ...metadata, ownerReferences: [{ apiVersion: 'batch/v1', kind: 'Job', name, uid: jobUid }] },
  });
  return { job, secret };
}

function limited(container: PodContainer, { memory, cpus }: KubernetesConfig): PodContainer {
  if (memory === '' && cpus === '') return container;
  const own = { ...(memory === '' ? {} : { memory }), ...(cpus === '' ? {} : { cpu: cpus }) };
  const { resources } = container;
  // A request above the limit would be invalid, so the container requests as much as it may use.
  const requests = resources?.requests === undefined ? {} : { requests: { ...resources.requests, ...own } };
  return { ...container, resources: { ...resources, limits: { ...resources?.limits, ...own }, ...requests } };
}
