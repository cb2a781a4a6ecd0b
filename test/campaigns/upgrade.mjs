// `npm run campaign upgrade`: upgrades three servers from an earlier release to this one, one after the other, while
// jobs start every second. Also checks that both releases make the same decisions for the same commands, and
// upgrades the npm package.
import { join } from 'node:path';
import { readOptions, runTestsOnce } from './campaign.mjs';
import { buildRelease, previousRelease } from './earlier-releases.mjs';

const { from } = readOptions('npm run campaign upgrade -- [options]', {
  from: {
    default: previousRelease,
    pattern: /^[^,]+(,[^,]+)*$/,
    about:
      'commits of earlier releases, which are built first. The default is all releases that can belong to the cluster',
  },
});

for (const commit of from.split(',')) {
  const program = join(buildRelease(commit), 'dist/bundle/actors/main.js');
  const tests = [
    'test/simulation/previous-release.test.ts',
    'test/cluster/upgrade.test.ts',
    'test/cluster/upgraded-defaults.test.ts',
    'test/cluster/upgraded-pipeline.test.ts',
    'test/cluster/absent-hosts.rotation.test.ts',
    'test/cluster/npm-installations.rotation.test.ts',
  ];
  const status = await runTestsOnce(tests, { UPGRADE_FROM: program });
  if (status !== 0) process.exit(status);
}
