// `npm run docs`: updates the parts of documents that are generated from tables in the code. It uses the test that
// detects outdated ones.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ensure } from '../../src/packaging/build/ensure.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));

await ensure();
const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');
const { status } = spawnSync(process.execPath, [vitest, 'run', 'test/unit/documents.test.ts'], {
  cwd: root,
  stdio: 'inherit',
  env: { ...process.env, UPDATE_DOCS: '1' },
});
process.exitCode = status ?? 1;
