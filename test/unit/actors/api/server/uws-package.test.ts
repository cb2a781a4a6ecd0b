import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { loadUws } from '../../../../../actors/api/server/uws-package.ts';
import { describeHttpServer, repackagedUws } from '../../../../../src/http/uws-package.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

describe('the selection of the uWebSockets.js package', () => {
  let folder: TemporaryFolder;
  beforeEach(() => {
    folder = new TemporaryFolder();
  });
  afterEach(() => folder.remove());

  const install = (name: string, code: string) => folder.write(`node_modules/${name}/index.js`, code);
  const load = () => loadUws(`${folder.path}/main.js`);
  const oldGlibc = `throw new Error("libm.so.6: version GLIBC_2.38 not found");`;

  it("loads the repackaged binary if the makers' package is not installed", () => {
    install(repackagedUws, 'exports.from = "registry";');
    expect(load()).toEqual({ ok: true, uws: { from: 'registry' }, packageName: repackagedUws });
  });

  it("loads only the makers' package if both are installed", () => {
    install(repackagedUws, 'throw new Error("must not be loaded");');
    install('uWebSockets.js', 'exports.from = "makers";');
    expect(load()).toEqual({ ok: true, uws: { from: 'makers' }, packageName: 'uWebSockets.js' });
  });

  it("reports why the makers' package fails, and does not load the repackaged one instead", () => {
    install(repackagedUws, '');
    install('uWebSockets.js', oldGlibc);
    const error = 'uWebSockets.js: libm.so.6: version GLIBC_2.38 not found';
    expect(load()).toEqual({ ok: false, error, isExpected: false });
  });

  it("reports an error if the main file of the makers' package is missing", () => {
    install(repackagedUws, '');
    folder.write('node_modules/uWebSockets.js/package.json', { main: 'uws.js' });
    expect(load()).toMatchObject({ ok: false, error: expect.stringContaining('uws.js'), isExpected: false });
  });

  it('describes the server that is used, with the reason for node:http', () => {
    install(repackagedUws, oldGlibc);
    expect(describeHttpServer(load())).toBe(
      `node:http (uWebSockets.js can't be loaded: ${repackagedUws}: libm.so.6: version GLIBC_2.38 not found)`,
    );
    install('uWebSockets.js', '');
    expect(describeHttpServer(load())).toBe('uWebSockets.js (from the package uWebSockets.js)');
  });

  it.each([
    ['needs a newer glibc', oldGlibc, true],
    ['is damaged', 'throw new Error("invalid ELF header");', false],
  ])('expects the failure only on old systems: the repackaged binary %s', (_what, code, isExpected) => {
    install(repackagedUws, code);
    expect(load()).toMatchObject({ ok: false, isExpected });
  });
});
