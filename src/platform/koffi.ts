import { createRequire } from 'node:module';
import { binaryTarget } from './system.ts';

/** Only the binary of Koffi is used, because its main package has an install script and is installed on all systems. */
export const koffiPackage = `@koromix/koffi-${binaryTarget}`;

interface Koffi {
  load(library: string | null): { func(declaration: string): unknown };
}

/** The result and the parameters of each function, in C. */
export type Declarations<Functions> = Readonly<Record<keyof Functions, readonly [result: string, parameters: string]>>;

/** Returns functions of a library, or of the process itself if `name` is null. Throws if Koffi isn't installed. */
export function loadFunctions<Functions>(name: string | null, declarations: Declarations<Functions>): Functions {
  const library = (createRequire(import.meta.url)(koffiPackage) as Koffi).load(name);
  const functions = Object.entries<readonly [string, string]>(declarations).map(([called, [result, parameters]]) => [
    called,
    library.func(`${result} ${called}(${parameters})`),
  ]);
  return Object.fromEntries(functions) as Functions;
}
