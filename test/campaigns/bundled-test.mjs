// Bundles a test and the modules that it needs into one file. In vitest, every access to an import is a lookup, which
// makes a simulation much slower.
import { copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';

const config = `export default {
  test: { execArgv: ['--enable-source-maps'], server: { deps: { external: [/bundle[.]mjs$/] } } },
};`;

/** Vitest's stack traces only use the source maps of modules that it has transformed. */
const entry = "import './bundle.mjs'; Error.prepareStackTrace = undefined;";

/**
 * Calls `act` with a folder that contains the bundled test, the `files` that it reads from its own folder and a link to
 * the packages, and with the paths of the bundled modules. The folder is deleted afterwards.
 */
export async function withBundledTest(root, test, files, act) {
  const { rolldown } = await import('rolldown');
  const folder = mkdtempSync(join(tmpdir(), 'carillon-simulation-'));
  try {
    const isPackage = (id) => /^[^./]/.test(id);
    const bundled = await rolldown({ input: join(root, test), platform: 'node', external: isPackage });
    const file = join(folder, `${basename(test).replace(/(\.test)?\.ts$/, '')}.test.js`);
    const { output } = await bundled.write({ file: join(folder, 'bundle.mjs'), format: 'esm', sourcemap: true });
    // Node.js loads the bundle itself. Vitest would need ten seconds and 2 GB to transform it.
    writeFileSync(join(folder, 'vitest.config.mjs'), config);
    writeFileSync(file, entry);
    await bundled.close();
    for (const name of files) copyFileSync(join(root, name), join(folder, basename(name)));
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
    const modules = output.flatMap((chunk) => (chunk.type === 'chunk' ? chunk.moduleIds : []));
    return await act(
      folder,
      modules.map((path) => relative(root, path)),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}
