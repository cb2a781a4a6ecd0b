import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { nodeName } from '../../../../src/common/units.ts';
import { ApiHarness, testMember, textOf } from '../../../support/api/api-harness.ts';
import { needs } from '../../../support/processes/programs.ts';
import { firesAlert } from '../../../support/services/promtool.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const rules = path.resolve(import.meta.dirname, '../../../../src/packaging/observability/alerts.yml');

/** `promtool` evaluates the alert rules with artificial time series. */
describe('alert rules', needs('promtool'), () => {
  let folder: TemporaryFolder;
  beforeAll(() => {
    folder = new TemporaryFolder();
  });
  afterAll(() => folder.remove());

  it('fire while an agent is down', () => {
    const api = new ApiHarness();
    const agent = { ...testMember, name: nodeName('web-1'), tags: {} };
    const fires = (status: 'alive' | 'failed'): boolean => {
      api.members = [testMember, { ...agent, status }];
      api.watchProblems();
      return firesAlert('CarillonNodeProblem', textOf(api.send('GET', '/metrics')));
    };
    expect([fires('alive'), fires('failed'), fires('alive')]).toEqual([false, true, false]);
  });

  it('fire for a job whose first metric is a recent failure, but not for jobs that failed long ago', () => {
    const job = (name: string, values: string): string =>
      `      - series: 'carillon_job_last_failure_timestamp_seconds{job_name="${name}"}'\n        values: '${values}'\n`;
    folder.write(
      'test.yml',
      `rule_files: ['${rules}']
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
${job('backup', '_ _ _ _ 240 240')}${job('old', '-300x5')}
      - series: 'carillon_raft_is_leader{instance="a"}'
        values: '1x5'
      - series: 'carillon_raft_is_leader{instance="b"}'
        values: '0x5'
    alert_rule_test:
      - eval_time: 5m
        alertname: CarillonJobFailed
        exp_alerts:
          - exp_labels: { severity: warning, job_name: backup }
            exp_annotations:
              summary: backup failed
              description: carillon why backup shows why.
      - eval_time: 5m
        alertname: CarillonNoLeader
        exp_alerts: []
`,
    );
    const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', path.join(folder.path, 'test.yml')], {
      encoding: 'utf8',
    });
    expect(`${stdout}${stderr}`).toContain('SUCCESS');
    expect(status).toBe(0);
  });
});
