import { fork } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { InputOptions, OutputOptions, rolldown } from 'rolldown';
import type { Scope } from '../frame/scope.ts';

const repository = fileURLToPath(new URL('../../..', import.meta.url));
const compiled = (path: string): string => join(repository, 'dist', path);
const loadedServer = compiled('bench/baselines/loaded-server-process.js');
/** The module that bundles a node. It is a script without types, outside of the compiled sources. */
const bundling = join(repository, 'src/packaging/build/bundle.mjs');

interface Bundling {
  readonly loadRolldown: () => Promise<typeof rolldown | null>;
  readonly reading: Pick<InputOptions, 'platform' | 'external'>;
  readonly writing: Pick<OutputOptions, 'format' | 'exports' | 'dynamicImportInCjs' | 'comments' | 'minify'>;
}

/**
 * Bundles the bare server that loads a node's packages, in the same way as `src/packaging/build/ensure.mjs` bundles a node: as a script
 * with a code cache. Otherwise, the comparison of start times would be unfair. If Node.js is too old for this, nodes
 * aren't bundled either.
 */
export async function bundleLoadedServer(scope: Scope): Promise<string> {
  const { loadRolldown, reading, writing } = (await import(bundling)) as Bundling;
  const rolldown = await loadRolldown();
  if (rolldown === null) return loadedServer;
  const directory = scope.makeDirectory();
  const bundled = await rolldown({
    ...reading,
    input: { 'bench/server': loadedServer, 'src/platform/code-cache': compiled('src/platform/code-cache.js') },
    // The packages are loaded but not used, so tree shaking would remove all of them.
    treeshake: false,
  });
  await bundled.write({
    ...writing,
    dir: directory,
    entryFileNames: '[name].js',
  });
  await bundled.close();
  symlinkSync(join(repository, 'node_modules'), join(directory, 'node_modules'));
  writeFileSync(join(directory, 'package.json'), '{ "type": "commonjs" }\n');
  const program = join(directory, 'bench', 'start.js');
  writeFileSync(program, "require('../src/platform/code-cache.js');\nrequire('./server.js');\n");
  await keepCompiledCode(program);
  return program;
}

/** Runs the program once. At the end, V8's code cache is written to where later runs look for it. */
async function keepCompiledCode(program: string): Promise<void> {
  const recorder = join(repository, 'src/packaging/build/record-code.cjs');
  const child = fork(program, { execArgv: ['--require', recorder], stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  const ended = once(child, 'exit');
  child.send([]);
  await Promise.race([once(child, 'message'), ended]);
  if (child.connected) child.disconnect();
  const [code]: unknown[] = await ended;
  if (code !== 0) throw new Error(`the bare server ended with exit code ${code}`);
}
