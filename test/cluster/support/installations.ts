import { execFile } from 'node:child_process';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { TemporaryFolder } from '../../support/temporary-folder.ts';

/** The program of the previous release, which was built by `npm run campaign upgrade`. Empty in other test runs. */
export const earlier = process.env.UPGRADE_FROM ?? '';
export const current = path.resolve(import.meta.dirname, '../../../dist/bundle/actors/main.js');

/** Returns the path at which a node with this name finds the program, also after another one is installed there. */
export function install(folder: TemporaryFolder, name: string, program: string): string {
  folder.write(`${name}.mjs`, `await import(${JSON.stringify(pathToFileURL(program).href)});\n`);
  return path.join(folder.path, `${name}.mjs`);
}

/** Runs the command line of a release. Throws if it fails. */
export const runProgram = (program: string, { url }: { readonly url: string }, ...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [program, ...args, '--api', url]);
