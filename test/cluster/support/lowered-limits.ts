import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { TemporaryFolder } from '../../support/temporary-folder.ts';

/** Returns the environment for a node that has other values for these limits. They are replaced while its code is loaded. */
export function withLimits(limits: Readonly<Record<string, number>>): Readonly<Record<string, string>> {
  const folder = new TemporaryFolder();
  onTestFinished(() => folder.remove());
  const preload = String.raw`const vm = require('node:vm');
    const limits = ${JSON.stringify(limits)};
    const declarations = /\b(${Object.keys(limits).join('|')}): ?\d[^,}\n]*/g;
    vm.Script = class extends vm.Script {
      constructor(source, options) {
        const changed = source.replace(declarations, (_, name) => name + ': ' + limits[name]);
        super(changed, changed === source ? options : { filename: options.filename });
      }
    };`;
  folder.write('limits.cjs', preload);
  return { NODE_OPTIONS: `--require=${join(folder.path, 'limits.cjs')}` };
}
