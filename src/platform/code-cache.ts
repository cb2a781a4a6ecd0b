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
export function cachePath(filename: string): string {
  const inBundle = filename.startsWith(bundle) ? filename.slice(bundle.length) : relative(bundle, filename);
  return `${bundle}code${sep}${inBundle.replaceAll(sep, '+')}`;
}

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

interface Loaded {
  exports: unknown;
}

const commandsFolder = join(bundle, 'commands') + sep;
const commandScripts = new Map<string, Loaded>();

/** A command needs dozens of small scripts, and Node.js takes longer to find each of them than to run it. */
function loadCommandScript(filename: string): unknown {
  const known = commandScripts.get(filename);
  if (known !== undefined) return known.exports;
  const module = { exports: {} };
  commandScripts.set(filename, module);
  runScript(module, filename);
  return module.exports;
}

function requireOf(filename: string): (id: string) => unknown {
  let ofNode: NodeJS.Require | undefined;
  const load = (id: string): unknown => {
    const path = id.startsWith('.') ? join(dirname(filename), id) : '';
    if (path.startsWith(commandsFolder)) return loadCommandScript(path);
    // Requiring it would evaluate all its properties, such as the standard input.
    if (id === 'node:process') return process;
    ofNode ??= createRequire(filename);
    return ofNode(id);
  };
  if (filename.endsWith(join('detect-libc', 'lib', 'detect-libc.js')))
    // It only starts a program if no file shows which C library the system has.
    return (id) =>
      id === 'child_process' ? new Proxy({}, { get: (_, name) => Reflect.get(Object(load(id)), name) }) : load(id);
  if (!filename.endsWith(join('lmdb', 'dist', 'index.cjs'))) return load;
  return (id) => (unusedByLmdb.has(id) ? {} : load(id));
}

/**
 * Uses the code that `src/packaging/build/compile-code.mjs` has compiled in advance. If it was compiled for a different
 * version of Node.js or with other flags, V8 ignores it and compiles the script again.
 */
function runScript(module: Loaded, filename: string): void {
  const cachedData = readCache(filename);
  const source = `(function (exports, require, module, __filename, __dirname) {${readFileSync(filename, 'utf8')}\n})`;
  const script = new Script(source, { filename, ...(cachedData === undefined ? {} : { cachedData }) });
  const run: (this: unknown, ...given: readonly unknown[]) => void = script.runInThisContext();
  run.call(module.exports, module.exports, requireOf(filename), module, filename, dirname(filename));
}

createRequire(import.meta.url).extensions['.js'] = runScript;
