import { expect, it } from 'vitest';
import { createManifests } from '../../../../../src/executors/kubernetes/job-manifest.ts';
import { readKubernetesConfig } from '../../../../../src/state/jobs/definition/kubernetes-config.ts';

/** The rules of Kubernetes for the names of Jobs and the values of labels. */
const validName = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
const validLabel = /^[a-z0-9]([-\w.]{0,61}[a-z0-9])?$/i;

it.each(['report', 'a_b-', '-', '__', 'жж', '7', 'é'.repeat(80), `_${'a'.repeat(90)}`])(
  'creates a Kubernetes Job with a valid name and labels for the job %s',
  (jobName) => {
    const config = { image: 'busybox', command: 'true' };
    const read = readKubernetesConfig(config);
    if (!read.ok) throw new Error(read.error);
    const executionId = '1704067200000000000-node';
    const request = { executionId, jobName, scheduledAtMs: 0, attempt: 1, config, outputLimitBytes: 1_000 };
    const { job } = createManifests(read.config, request, 1_000);
    const { name, labels } = job.metadata as { name: string; labels: Record<string, string> };
    expect(name).toMatch(validName);
    for (const label of Object.values(labels)) expect(label).toMatch(validLabel);
  },
);
