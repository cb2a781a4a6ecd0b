// Builds the web interface from src/web, and compresses its files in advance.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isAbsolute, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';
import { listLibraries } from './notices.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const source = join(root, 'src', 'web');

/**
 * Returns the source files that the bundler has read, relative to the repository. Returns null if Node.js is older than
 * 20.19, which vite requires. The folder then remains empty.
 *
 * @param {string} target
 */
export async function buildWeb(target) {
  mkdirSync(target, { recursive: true });
  const vite = await loadVite();
  if (vite === null) return null;
  /** @type {Set<string>} */
  const inputs = new Set();
  const built = await vite.build({
    root: source,
    configFile: join(source, 'vite.config.mjs'),
    logLevel: 'error',
    plugins: [collectInputs(inputs)],
    build: { outDir: target, emptyOutDir: true },
  });
  const outputs = [built].flat().flatMap((one) => ('output' in one ? one.output : []));
  listLibraries(
    target,
    outputs.flatMap((one) => (one.type === 'chunk' ? one.moduleIds : one.originalFileNames)),
  );
  const files = readdirSync(target, { recursive: true }).filter((path) => /\.(?:js|css|svg)$/.test(path));
  await Promise.all(files.map((path) => compress(join(target, path))));
  return [...inputs].sort();
}

/**
 * Adds the files of all modules and of the configuration to `inputs`. This includes modules of which nothing remains in
 * the output, because their constants may have been inlined. The lock file stands for the installed packages.
 *
 * @param {Set<string>} inputs
 * @returns {import('vite').Plugin}
 */
function collectInputs(inputs) {
  /** @param {string} id */
  const add = (id) => {
    const [file = ''] = id.split('?');
    // Plugins generate modules that have no file.
    if (!isAbsolute(file)) return;
    const parts = relative(root, file).split(sep);
    if (!parts.includes('node_modules')) inputs.add(parts.join('/'));
  };
  return {
    name: 'carillon-inputs',
    configResolved({ configFileDependencies }) {
      configFileDependencies.forEach(add);
    },
    buildEnd() {
      for (const id of this.getModuleIds()) add(id);
    },
  };
}

async function loadVite() {
  try {
    return await import('vite');
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

async function compress(path) {
  const bytes = readFileSync(path);
  const [brotli, zipped] = await Promise.all([promisify(brotliCompress)(bytes), promisify(gzip)(bytes, { level: 9 })]);
  writeFileSync(`${path}.br`, brotli);
  writeFileSync(`${path}.gz`, zipped);
}
