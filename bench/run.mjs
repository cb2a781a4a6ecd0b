// `npm run bench`: installs and compiles if necessary, and then runs the benchmarks in the same process.
import { ensure } from '../src/packaging/build/ensure.mjs';

try {
  await ensure();
} catch (error) {
  process.stderr.write(`carillon: ${error.message}\n`);
  process.exit(1);
}
await import('../dist/bench/main.js');
