import { createRequire } from 'node:module';
import { binaryTarget } from '../platform/system.ts';

/** The makers' package is not in the npm registry, so it is only present if the user has installed it. */
const MAKERS_PACKAGE = 'uWebSockets.js';

/** The repackaged binary for this platform and release of Node.js. package.json lists those that are installed. */
export const repackagedUws = `@uwsjs/${binaryTarget}-${process.versions.node.split('.')[0]}`;

export type LoadedUws<Uws> =
  | { readonly ok: true; readonly uws: Uws; readonly packageName: string }
  | {
      readonly ok: false;
      readonly error: string;
      /** True if Carillon comes without a binary that runs on this system, which is no reason for a warning. */
      readonly isExpected: boolean;
    };

/**
 * Loads uWebSockets.js as the module at `from` would. If the makers' package is installed, the repackaged one is never
 * loaded, even if the makers' one fails, because the user has chosen whose binary to run.
 */
export function loadUwsPackage<Uws>(from: string = import.meta.url): LoadedUws<Uws> {
  const load = createRequire(from);
  const packageName = [MAKERS_PACKAGE, repackagedUws].find((name) => isInstalled(load, name));
  if (packageName === undefined)
    return { ok: false, error: `neither ${MAKERS_PACKAGE} nor ${repackagedUws} is installed`, isExpected: true };
  try {
    return { ok: true, uws: load(packageName) as Uws, packageName };
  } catch (thrown) {
    // The package's own message comes first. The actual reason is in the last line that begins with `Error:`.
    const reasons = String(thrown)
      .split('\n')
      .filter((line) => line.startsWith('Error: '));
    const error = `${packageName}: ${reasons.at(-1)?.slice('Error: '.length) ?? String(thrown)}`;
    return { ok: false, error, isExpected: packageName === repackagedUws && /\bGLIBC_/.test(error) };
  }
}

/** Names the HTTP server that a node of this installation uses by default, and the reason if it is the slower one. */
export const describeHttpServer = (loaded: LoadedUws<unknown>): string =>
  loaded.ok
    ? `uWebSockets.js (from the package ${loaded.packageName})`
    : `node:http (uWebSockets.js can't be loaded: ${loaded.error})`;

function isInstalled(load: NodeJS.Require, name: string): boolean {
  try {
    load.resolve(name);
    return true;
  } catch (error) {
    // A damaged package counts as installed, so that its error is reported.
    const { code, path } = error as NodeJS.ErrnoException;
    return code !== 'MODULE_NOT_FOUND' || path !== undefined;
  }
}
