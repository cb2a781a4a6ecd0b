import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';

const directory = mkdtempSync(join(tmpdir(), 'carillon-test-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Preloaded into each thread. Prints for each script whether V8 has rejected its cached code. */
const reporter = join(directory, 'reporter.cjs');
writeFileSync(
  reporter,
  `const { writeSync } = require('node:fs');
  const vm = require('node:vm');
  vm.Script = class extends vm.Script {
    constructor(source, options) {
      super(source, options);
      writeSync(2, 'refused=' + this.cachedDataRejected + ' ' + options.filename + '\\n');
    }
  };`,
);

/** Starts and stops a node. Returns the scripts whose cached code V8 has used (`taken`) or rejected (`refused`). */
async function scriptsOf(flags: string): Promise<{ readonly taken: string[]; readonly refused: string[] }> {
  let log = '';
  await withNode({ env: { NODE_OPTIONS: `--require=${reporter} ${flags}` } }, async (node) => {
    expect((await node.stop()).code).toBe(0);
    log = node.log;
  });
  const scriptsWith = (refused: boolean): string[] =>
    [...log.matchAll(new RegExp(`^refused=${refused} (.*)$`, 'gm'))].map(([, file = '']) => file);
  return { taken: scriptsWith(false), refused: scriptsWith(true) };
}

describe('the V8 code cache made by the build', { timeout: 90_000 }, () => {
  it('the V8 code cache made by the build is accepted by all threads', async () => {
    const { taken, refused } = await scriptsOf('');
    // Only scripts of the bundle are checked, not those of packages.
    expect(refused.filter((file) => file.includes('/dist/bundle/'))).toEqual([]);
    for (const script of [
      'actors/node-main.js',
      'actors/log/ports.js',
      'actors/executor/ports.js',
      'actors/api/ports.js',
    ])
      expect(taken.some((file) => file.endsWith(script))).toBe(true);
  });

  it('the V8 code cache is ignored if V8 runs with different settings', async () => {
    const { taken, refused } = await scriptsOf('--stack-trace-limit=20');
    expect(taken).toEqual([]);
    expect(refused.length).toBeGreaterThan(0);
  });
});
