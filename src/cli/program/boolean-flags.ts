import { type FlagDefinition, flags } from '../../config/flag-table.ts';

const kinds: ReadonlyMap<string, FlagDefinition['kind']> = new Map(flags.map(({ name, kind }) => [`--${name}`, kind]));

/**
 * Adds `=true` to boolean flags without a value. As in Go, a value must be joined with `=` (`--ui=false`). Without this
 * change, Commander would use the next argument as the value.
 */
export function bindBooleans(args: readonly string[]): readonly string[] {
  if (args[0] !== 'agent') return args;
  const bound: string[] = [];
  let isValue = false;
  for (const arg of args) {
    const kind: FlagDefinition['kind'] | undefined = isValue ? undefined : kinds.get(arg);
    bound.push(kind === 'bool' ? `${arg}=true` : arg);
    isValue = kind !== undefined && kind !== 'bool';
  }
  return bound;
}
