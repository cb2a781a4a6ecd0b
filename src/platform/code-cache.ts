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
 * `lmdb` loads these packages in each thread, where they take more than half a megabyte. It only uses them to encode
 * and cache values, which our stores don't ask for.
 */
const unusedByLmdb: ReadonlySet<string> = new Set(['msgpackr', 'weak-lru-cache']);

function requireOf(filename: string): (id: string) => unknown {
  const load = createRequire(filename);
  if (!filename.endsWith(join('lmdb', 'dist', 'index.cjs'))) return load;
  return (id) => (unusedByLmdb.has(id) ? {} : load(id));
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
    run.call(module.exports, module.exports, requireOf(filename), module, filename, dirname(filename));
  };
}

useCompiledCode(createRequire(import.meta.url).extensions);
