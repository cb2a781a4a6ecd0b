import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { repository } from '../../../support/repository/source-tree.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

describe('the build of the web interface', { timeout: 120_000 }, () => {
  const clone = new TemporaryFolder();
  const at = (name: string): string => path.join(clone.path, name);
  const wordsFile = 'src/anywhere/words.ts';

  /** Returns whether the web interface was built. */
  function build(): boolean {
    const options = { env: { PATH: process.env.PATH }, encoding: 'utf8' } as const;
    const { status, stderr } = spawnSync(process.execPath, [at('src/packaging/build/ensure.mjs')], options);
    expect(status, stderr).toBe(0);
    return stderr.includes('building the web interface');
  }

  function bundledCode(): string {
    const scripts = readdirSync(at('dist/web/assets')).filter((name) => name.endsWith('.js'));
    return scripts.map((name) => readFileSync(at(`dist/web/assets/${name}`), 'utf8')).join('');
  }

  // A small project with the real bundler. The steps that compile the code of nodes do nothing.
  beforeAll(() => {
    for (const file of ['src/packaging/build/ensure.mjs', 'src/packaging/build/build-web.mjs'])
      clone.write(file, readFileSync(path.join(repository, file), 'utf8'));
    clone.write('node_modules/typescript/lib/tsc.js', "require('node:fs').mkdirSync(process.argv.at(-1));");
    symlinkSync(path.join(repository, 'node_modules/vite'), at('node_modules/vite'));
    clone.write('src/packaging/build/version.mjs', 'export function stamp() {}');
    clone.write('src/packaging/build/bundle.mjs', 'export function bundle() {}');
    clone.write('src/packaging/build/api-types.mjs', 'export function writeApiTypes() {}');
    clone.write(
      'src/packaging/build/notices.mjs',
      'export function writeNotices() {} export function listLibraries() {}',
    );
    clone.write('actors/main.ts', '');
    clone.write('src/web/vite.config.mjs', 'export default {};');
    clone.write('src/web/index.html', '<script type="module" src="./main.ts"></script>');
    clone.write('src/web/main.ts', "import { word } from '../anywhere/words.ts'; document.title = word;");
    clone.write(wordsFile, "export const word = 'first word';");
    build();
  }, 120_000);
  afterAll(() => clone.remove());

  it('is repeated when an imported file changes, in whichever folder it is', () => {
    clone.write(wordsFile, "export const word = 'second word';");
    build();
    expect(bundledCode()).toContain('second word');
  });

  it('is not repeated when a file changes that it does not import', () => {
    clone.write('src/anywhere/other.ts', 'export const other = 1;');
    expect(build()).toBe(false);
  });

  it('is repeated if an imported file has changed after the bundler read it', () => {
    const edit = `fs.writeFileSync('${wordsFile}', "export const word = 'saved meanwhile';")`;
    const editOnce = `if (fs.existsSync('edit')) { fs.rmSync('edit'); ${edit}; }`;
    const plugin = `{ name: 'editor', writeBundle() { process.chdir(${JSON.stringify(clone.path)}); ${editOnce} } }`;
    clone.write('src/web/vite.config.mjs', `import fs from 'node:fs'; export default { plugins: [${plugin}] };`);
    clone.write('edit', '');
    build();
    expect(bundledCode()).not.toContain('saved meanwhile');
    build();
    expect(bundledCode()).toContain('saved meanwhile');
  });
});
