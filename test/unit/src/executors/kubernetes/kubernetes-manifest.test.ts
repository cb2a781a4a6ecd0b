import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import type { StringMap } from '../../../../../src/common/string-map.ts';
import { createManifests } from '../../../../../src/executors/kubernetes/job-manifest.ts';
import { readKubernetesConfig } from '../../../../../src/state/jobs/definition/kubernetes-config.ts';
import { readJob } from '../../../../../src/state/jobs/spelling/read-job.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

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

function podOf(spec: string, more: Readonly<Record<string, string>> = {}): unknown {
  const config = { template: `spec: { containers: [{ name: a, image: b }], ${spec} }`, ...more };
  const read = readKubernetesConfig(config);
  if (!read.ok) throw new Error(read.error);
  const request = { executionId: '1-a', jobName: 'a', scheduledAtMs: 0, attempt: 1, config, outputLimitBytes: 1_000 };
  return (createManifests(read.config, request, 1_000).job.spec as { template: { spec: unknown } }).template.spec;
}

it.each(['1h', '30s'])(
  'with the timeout %s, a pod keeps its own deadline, so that the earlier one applies',
  (timeout) => {
    expect(podOf('activeDeadlineSeconds: 60', { timeout })).toMatchObject({ activeDeadlineSeconds: 60 });
  },
);

it('reads octal numbers and booleans in a template as kubectl does, and leaves texts as they are', () => {
  const spec = 'volumes: [{ name: no, secret: { defaultMode: 0755, optional: yes } }], nodeSelector: { tty: on }';
  expect(podOf(spec)).toMatchObject({
    volumes: [{ name: 'no', secret: { defaultMode: 0o755, optional: true } }],
    nodeSelector: { tty: 'on' },
  });
});

it.each([
  ['#!/bin/bash -e\r\n[[ $$ ]] && echo "$(echo 100%s)"\r\nfalse\r\necho done', 1, '100%s\n'],
  ['#!/bin/sh\n[ "$1" ] || exec "$0" again\necho "${0##*/}" $1', 0, 'report.job again\n'],
])('the command of a pod runs %j like a file', (script, code, output) => {
  const { job } = readJob({ executor: 'kubernetes', image: 'bash', script });
  const read = readKubernetesConfig(job.executor_config as StringMap, 'report.job');
  if (!read.ok) throw new Error(read.error);
  const words = read.config.template.spec.containers[0]?.command as readonly string[];
  const [program = '', ...args] = words.map((word) => word.replaceAll('$$', '$'));
  const folder = new TemporaryFolder();
  const { status, stdout } = spawnSync(program, args, {
    encoding: 'utf8',
    env: { ...process.env, TMPDIR: folder.path },
  });
  folder.remove();
  expect([status, stdout]).toEqual([code, output]);
});
