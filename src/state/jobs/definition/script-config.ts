import type { StringMap } from '../../../common/string-map.ts';
import { parseGoBool } from '../../../encoding/go-text.ts';
import { SHELL } from './shell-config.ts';

const firstLine = /^\uFEFF?#!(?<rest>[^\n]*)/;

/**
 * Returns the value of `interpreter` for a script: the rest of its `#!` line. Null if it needs none, because it has no
 * such line, or because `/bin/sh -c` runs it correctly, which every agent can do.
 */
export function interpreterFor(script: string): string | null {
  const rest = firstLine.exec(script)?.groups?.rest ?? '';
  const interpreter = rest.trim();
  if (interpreter === '') return null;
  const isCleanText = script.startsWith('#') && !rest.endsWith('\r');
  return interpreter === SHELL && isCleanText ? null : interpreter;
}

/** Returns the job's `interpreter`. Null if it has none, or if `shell` overrides it. */
export function interpreterOf({ interpreter = '', shell = '' }: StringMap): string | null {
  if (interpreter.trim() === '') return null;
  const isWanted = parseGoBool(shell === '' ? 'true' : shell);
  return isWanted.ok && isWanted.value ? interpreter.trim() : null;
}
