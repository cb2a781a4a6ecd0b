import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { nodeName } from '../../../../src/common/units.ts';
import { problemKinds } from '../../../../src/state/problems/cause-rows.ts';
import { ApiHarness, testMember, textOf } from '../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../support/api/why-world.ts';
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

  it.each(problemKinds)('fire for a problem of the kind %s, and for no other reason', (kind) => {
    const metricsWith = (open: number) =>
      problemKinds.map((one) => `carillon_problems_open{kind="${one}"} ${one === kind ? open : 0}\n`).join('');
    expect([firesAlert('.+', metricsWith(1)), firesAlert('.+', metricsWith(0))]).toEqual([true, false]);
  });

  it("can use a job's owner and last duration", () => {
    const world = new WhyWorld('2027-03-22T00:00:00Z');
    world.set('report', { schedule: '@hourly', owner: 'R&D "north"\t\\\n' });
    world.run('report', '2027-03-22T01:00:00Z', { tookMs: 2_500 });
    const input = textOf(world.api.send('GET', '/metrics'));
    expect(input).toContain('carillon_job_last_duration_seconds{job_name="report"} 2.5\n');
    expect(input).toContain('carillon_job_info{job_name="report",owner="R&D \\"north\\"\t\\\\\\n"} 1\n');
    expect(spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' }).stderr).not.toMatch(/parsing/);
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
