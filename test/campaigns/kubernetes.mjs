// `npm run campaign kubernetes`: renders the Helm chart, checks its manifests, and starts the nodes that they define.
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { readOptions, runTests } from './campaign.mjs';

readOptions(
  `npm run campaign kubernetes
  Uses Helm from PATH, or compiles it once with Go. Installs kubernetes-validate once with pip, in a separate folder.`,
  {},
);

const tools = join(homedir(), '.cache', 'carillon');
const validator = join(tools, 'kubernetes-validate');
const path = [process.env.PATH, join(tools, 'bin')].join(delimiter);

function run(command, args, env = {}) {
  const { status } = spawnSync(command, args, { stdio: ['ignore', 2, 2], env: { ...process.env, ...env } });
  return status === 0;
}

if (spawnSync('helm', ['version'], { env: { ...process.env, PATH: path } }).status !== 0) {
  run('go', ['install', '-ldflags=-s -w', 'helm.sh/helm/v3/cmd/helm@v3.16.4'], { GOBIN: join(tools, 'bin') }) ||
    process.stderr.write('Helm was not found, and could not be compiled with Go: the chart is not rendered\n');
}
if (!existsSync(validator)) {
  const isInstalled =
    run('python3', ['-m', 'venv', validator]) &&
    run(join(validator, 'bin', 'pip'), ['install', '--quiet', 'kubernetes-validate==1.37.0']);
  if (!isInstalled) {
    rmSync(validator, { recursive: true, force: true });
    process.stderr.write('kubernetes-validate could not be installed: the manifests are not checked\n');
  }
}
const tests = ['unit/src/packaging/kubernetes', 'cluster/kubernetes', 'cluster/kubernetes-chart'];
await runTests(
  tests.map((name) => `test/${name}.test.ts`),
  { KUBERNETES: '1', PATH: path },
);
