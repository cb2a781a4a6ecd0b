// `npm run campaign upgrade`: upgrades three servers from an earlier release to this one, one after the other, while
// jobs start every second. Also checks that both releases make the same decisions for the same commands.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readOptions, runTestsOnce } from './campaign.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const { from } = readOptions('npm run campaign upgrade -- [options]', {
  from: {
    default: '306a7a79e',
    pattern: /^[^,]+(,[^,]+)*$/,
    about:
      'commits of earlier releases, which are built first. The default is all releases that can belong to the cluster',
  },
});
const folder = mkdtempSync(join(tmpdir(), 'carillon-upgrade-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));

function run(cwd, command, ...args) {
  const { status } = spawnSync(command, args, { cwd, stdio: ['ignore', 2, 2] });
  if (status !== 0) process.exit(1);
}

for (const commit of from.split(',')) {
  const release = join(folder, commit.replaceAll('/', '-'));
  run(root, 'git', 'clone', '--quiet', '--no-checkout', root, release);
  run(release, 'git', 'checkout', '--quiet', '--detach', commit);
  run(release, 'npm', 'run', 'build');
  const program = join(release, 'dist/bundle/actors/main.js');
  const tests = [
    'test/simulation/previous-release.test.ts',
    'test/cluster/upgrade.test.ts',
    'test/cluster/absent-hosts.rotation.test.ts',
  ];
  const status = await runTestsOnce(tests, { UPGRADE_FROM: program });
  if (status !== 0) process.exit(status);
}
