import type { Command, Option } from 'commander';
import { CliError } from './types.ts';

/**
 * Options that select nothing. Their last value wins, so that a default in an alias or a script can be overridden. An
 * option that isn't listed can't lose a value.
 */
const lastOneWins: ReadonlySet<string> = new Set(
  [
    ['--api', '--cluster', '--ca-file', '--rpc-addr', '--context', '--data-dir', '--dir', '--output'],
    ['--at', '--before', '--from', '--to', '--since', '--until', '--expires', '--days', '--by', '--spread'],
    [
      '--at-once',
      '--count',
      '--sort',
      '--timezone',
      '--clock-change',
      '--catchup-window',
      '--untagged-jobs',
      '--on-resume',
      '--cron',
    ],
    ['--command', '--name', '--note', '--role', '--uuid', '--kubernetes-cluster', 'pause --reason', 'import --host'],
  ].flat(),
);

/** Options whose value is a list with commas. */
const lists: ReadonlySet<string> = new Set(['runs --status', 'rerun --state', '--topics', '--env']);

const isIn = (options: ReadonlySet<string>, command: Command, { long = '' }: Option): boolean =>
  options.has(long) || options.has(`${command.name()} ${long}`);

/** Commander only keeps the last value of a repeated option. Afterwards, the values add up, or are refused. */
export function keepRepeatedOptions(command: Command): void {
  // The flags of a node follow the rules of Dkron.
  if (command.name() === 'agent') return;
  for (const option of command.options) {
    const addsUp = option.variadic || option.description.includes('can be repeated');
    if (!option.required || addsUp || isIn(lastOneWins, command, option)) continue;
    if (isIn(lists, command, option)) option.argParser(joined);
    else refuseSecondValue(command, option);
  }
  for (const child of command.commands) keepRepeatedOptions(child);
}

const joined = (text: string, before: string | undefined): string => (before ? `${before},${text}` : text);

function refuseSecondValue(command: Command, option: Option): void {
  let first: string | undefined;
  command.on(`option:${option.name()}`, (value: string) => {
    first ??= value;
    if (value === first) return;
    const values = `${JSON.stringify(first)} and ${JSON.stringify(value)}`;
    throw new CliError(`${option.long} accepts one value, but got ${values}: run the command once for each`);
  });
}
