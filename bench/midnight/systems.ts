import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { readyPath } from '../beside/contenders.ts';
import type { ComparisonOptions, SystemKey } from '../frame/options.ts';
import type { Scope } from '../frame/scope.ts';
import type { NodeProgram } from '../support/node-process.ts';
import { buildPreviousRelease, previousRelease, repository } from '../support/previous-release.ts';

/** A scheduler that is measured. */
export interface System {
  readonly key: SystemKey;
  readonly name: string;
  readonly program: NodeProgram;
  /** The program for the command line, to which a command is appended. */
  readonly command: readonly string[];
}

/** Returns the selected systems. Without a selection, Dkron is left out if it isn't installed. */
export function systemsOf(scope: Scope, options: ComparisonOptions): readonly System[] {
  const isSelected = (key: SystemKey): boolean => options.systems.length === 0 || options.systems.includes(key);
  const systems: System[] = [];
  if (isSelected('carillon')) systems.push(build('carillon', 'Carillon', repository));
  if (isSelected('previous')) {
    systems.push(build('previous', previousRelease.name, options.previous ?? buildPreviousRelease(scope)));
  }
  const dkron = isSelected('dkron') ? findDkron(options, options.systems.includes('dkron')) : null;
  return dkron === null ? systems : [...systems, system('dkron', 'Dkron', [dkron])];
}

/** Returns the path of Dkron's program, or null if it isn't installed. */
export function findDkron(options: ComparisonOptions, isRequired: boolean): string | null {
  const dkron = options.dkron ?? programInPath('dkron');
  if (dkron !== null) return dkron;
  const advice = 'there is no dkron in PATH: name the program with --dkron';
  if (isRequired) throw new Error(advice);
  process.stderr.write(`bench: Dkron is left out, because ${advice}\n`);
  return null;
}

const build = (key: SystemKey, name: string, folder: string): System =>
  system(key, name, ['/bin/sh', join(folder, 'bin/carillon.cjs')]);

const system = (key: SystemKey, name: string, command: readonly string[]): System => ({
  key,
  name,
  command,
  program: { command, readyPath },
});

export function programInPath(name: string): string | null {
  const candidates = (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, name));
  return candidates.find((path) => existsSync(path)) ?? null;
}
