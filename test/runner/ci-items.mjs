// What the last part of `.ci/run` runs.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, testFiles } from './test-files.mjs';
import { hasMark, tiers } from './tiers.mjs';

/** The tests of the guarantees with real processes, which always run. */
export const guarantees = () => testFiles().filter((file) => hasMark(file, 'guarantee'));

/** @param {string} file */
const skipsCases = (file) => /^import .*\/sample\.ts';$/m.test(readFileSync(join(root, file), 'utf8'));

/** The files that the first part leaves out completely or in part, except for the `guarantees`. */
export const filesInRotation = () =>
  testFiles().filter((file) => !hasMark(file, 'guarantee') && (!tiers.ci.includes(file) || skipsCases(file)));

const npmTest = ['npm', 'test', '--'];

const onMac = ['test/macos/run'];

/** The tests of the API, with the Node.js and the HTTP server of the packages. */
export const withShippedServer = [
  'test/shipped/run',
  'npx',
  'vitest',
  'run',
  'test/api/',
  'test/unit/actors/api/server/http',
  'test/unit/actors/api/server/web-sockets',
];

/** The scripts that run a command in a stand-in for another system: always, or as items of the rotation. */
export const inStandIn = {
  always: {
    'macOS: the quick start': [...onMac, 'node', 'test/campaigns/quick-start.mjs'],
    'macOS: processes and files': [
      ...onMac,
      ...npmTest,
      'test/unit/src/executors/shell/',
      'test/unit/src/platform/processes/',
      'test/unit/src/store/data-directory',
      'test/unit/src/store/lmdb-',
      'test/unit/src/schedule/server-zone',
    ],
  },
  inRotation: {
    'macOS: the guide': [...onMac, ...npmTest, 'test/cluster/guide.test.ts'],
    'the shipped HTTP server': withShippedServer,
  },
};
