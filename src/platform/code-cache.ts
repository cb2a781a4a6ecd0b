import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';

/** The path of the folder `bundle`, derived from the location of this file within it. */
const bundle = fileURLToPath(new URL('../..', import.meta.url));

/**
 * Returns where the compiled code of a script is cached. This includes scripts of packages, which are outside of the
 * bundle.
 */
export const cachePath = (filename: string): string =>
  join(bundle, 'code', relative(bundle, filename).split(sep).join('+'));

function readCache(filename: string): Buffer | undefined {
  try {
    return readFileSync(cachePath(filename));
  } catch {
    return undefined;
  }
}

/**
 * Makes `require` use code that `src/packaging/build/compile-code.mjs` has compiled in advance. If it was compiled for a different
 * version of Node.js or with other flags, V8 ignores it and compiles the script again.
 */
function useCompiledCode(extensions: NodeJS.RequireExtensions): void {
  extensions['.js'] = (module, filename) => {
    const cachedData = readCache(filename);
    const source = `(function (exports, require, module, __filename, __dirname) {${readFileSync(filename, 'utf8')}\n})`;
    const script = new Script(source, { filename, ...(cachedData === undefined ? {} : { cachedData }) });
    const run: (this: unknown, ...given: readonly unknown[]) => void = script.runInThisContext();
    run.call(module.exports, module.exports, createRequire(filename), module, filename, dirname(filename));
  };
}

useCompiledCode(createRequire(import.meta.url).extensions);
