// Builds the web interface from src/web, and compresses its files in advance.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { brotliCompress, gzip } from 'node:zlib';

const source = join(fileURLToPath(new URL('../../..', import.meta.url)), 'src', 'web');

/** Returns false if Node.js is older than 20.19, which vite requires. The folder then remains empty. */
export async function buildWeb(target) {
  mkdirSync(target, { recursive: true });
  const vite = await loadVite();
  if (vite === null) return false;
  await vite.build({
    root: source,
    configFile: join(source, 'vite.config.mjs'),
    logLevel: 'error',
    build: { outDir: target, emptyOutDir: true },
  });
  const files = readdirSync(target, { recursive: true }).filter((path) => /\.(?:js|css|svg)$/.test(path));
  await Promise.all(files.map((path) => compress(join(target, path))));
  return true;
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
