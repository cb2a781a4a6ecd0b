// `npm run test:watch`: runs tests on the sources, and again whenever a file that they import changes. It takes the same
// paths and names as `npm test`.
import { parseArgs } from 'node:util';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { selectTests } from './selection.mjs';
import { root } from './test-files.mjs';
import { usesRealProcesses } from './tiers.mjs';

async function watch() {
  const { positionals: names } = parseArgs({ allowPositionals: true });
  const { files, isSample } = selectTests(undefined, names);
  await ensure();
  process.env.TESTS = isSample ? 'sample' : 'all';
  // Real nodes run the last build, so their tests wouldn't see a change of the sources.
  const watched = names.length > 0 ? files : files.filter((file) => !usesRealProcesses(file));
  // `ensure` may have installed Vitest only after this process started.
  const { startVitest } = await import('vitest/node');
  await startVitest('test', watched, { root, watch: true });
}

try {
  await watch();
} catch (error) {
  console.error(`error: ${error.message}`);
  process.exit(1);
}
