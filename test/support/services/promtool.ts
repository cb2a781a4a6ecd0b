import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { repository } from '../repository/source-tree.ts';
import { TemporaryFolder } from '../temporary-folder.ts';

/** Whether an alert whose name matches this pattern fires if a server reports these metrics for ten minutes. Needs `promtool`. */
export function firesAlert(name: string, metrics: string): boolean {
  const samples = [...metrics.matchAll(/^(carillon_.+) (\S+)$/gm)];
  const series = samples.map(([, series, value]) => ({ series, values: `${value}+0x10` }));
  const expr = `count(ALERTS{alertname=~"${name}",alertstate="firing"}) > bool 0`;
  const check = { expr, eval_time: '10m', exp_samples: [{ labels: '{}', value: 1 }] };
  const folder = new TemporaryFolder();
  folder.write('test.json', {
    rule_files: [path.join(repository, 'src/packaging/observability/alerts.yml')],
    tests: [{ interval: '1m', input_series: series, promql_expr_test: [check] }],
  });
  const args = ['test', 'rules', path.join(folder.path, 'test.json')];
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
  folder.remove();
  if (status !== 0 && !/got: *nil/.test(stdout + stderr)) throw new Error(`promtool has failed: ${stdout}${stderr}`);
  return status === 0;
}
