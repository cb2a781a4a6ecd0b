import { type Command, Help, type Option } from 'commander';
import { flags } from '../../config/flag-table.ts';

/** Returns an option as it is shown in the help. As in Go, a value that is optional must be joined with `=`. */
export function optionTerm(option: Option): string {
  return option.optional ? `${option.long}[=true|false]` : Help.prototype.optionTerm(option);
}

/** Dkron's names for commands of `nodes` and `keys`. Help and completion leave them out. */
const namesOfDkron: readonly string[] = ['leave', 'raft', 'keygen'];

const hasNameOfDkron = (command: Command): boolean =>
  command.parent?.parent === null && namesOfDkron.includes(command.name());

export const taughtCommands = (parent: Command): Command[] =>
  new Help().visibleCommands(parent).filter((command) => !hasNameOfDkron(command));

/** A command, for documentation and shell completion. */
export interface CommandEntry {
  /** The words that select the command, starting with `carillon`, such as `carillon jobs list`. */
  readonly path: readonly string[];
  readonly description: string;
  readonly usage: string;
  readonly options: readonly OptionEntry[];
  /** Whose names its arguments are, for shell completion. Null if they are something else. */
  readonly names: 'jobs' | 'nodes' | null;
  /** Whether its argument is a file or a folder. */
  readonly takesPath: boolean;
  readonly children: readonly CommandEntry[];
}

export interface OptionEntry {
  readonly long: string;
  /** Short name of the option, such as `-f`. Null if there is none. */
  readonly short: string | null;
  /** Text in the help, such as `--node-name <name>`. */
  readonly term: string;
  readonly description: string;
  /** Type of the value, for shell completion: none, one of `choices`, a path, or a text that can't be completed. */
  readonly value: 'none' | 'choice' | 'file' | 'directory' | 'text';
  readonly choices: readonly string[];
}

const pathOptions: ReadonlyMap<string, 'file' | 'directory'> = new Map([
  ['--config', 'file'],
  ['--data-dir', 'directory'],
  ['--dir', 'directory'],
  ['--file', 'file'],
  ['--output', 'file'],
]);
const choicesByOption = new Map(
  flags.map(({ name, choices }): [string, readonly string[]] => [`--${name}`, choices ?? []]),
);

const helpOption: OptionEntry = {
  long: '--help',
  short: '-h',
  term: '-h, --help',
  description: 'display help for command',
  value: 'none',
  choices: [],
};

const pathOf = (command: Command | null): readonly string[] =>
  command === null ? [] : [...pathOf(command.parent), command.name()];

/** Describes a command and its taught subcommands. */
export function commandTable(command: Command): CommandEntry {
  const path = pathOf(command);
  return {
    path,
    description: command.description(),
    usage: `${path.join(' ')} ${command.usage()}`,
    options: [...command.options.filter(({ hidden }) => !hidden).map(describeOption), helpOption],
    names: namesOf(command),
    takesPath: command.registeredArguments.some((argument) => /^(?:path|file|folder)$/.test(argument.name())),
    children: taughtCommands(command)
      .filter((child) => command.commands.includes(child))
      .map(commandTable),
  };
}

/** Describes the commands that `commandTable` leaves out, each with its subcommands. */
export const tablesOfDkron = (program: Command): readonly CommandEntry[] =>
  program.commands.filter(hasNameOfDkron).map(commandTable);

function namesOf(command: Command): CommandEntry['names'] {
  const argument = command.registeredArguments[0]?.name() ?? '';
  const isAboutJobs = command.parent?.name() === 'jobs' || command.name() === 'run';
  if (argument === 'job' || command.name() === 'chain' || (isAboutJobs && /^names?$/.test(argument))) return 'jobs';
  return argument === 'node' ? 'nodes' : null;
}

/** Returns the command and all its subcommands, parents first. */
export function allCommands(entry: CommandEntry): readonly CommandEntry[] {
  return [entry, ...entry.children.flatMap(allCommands)];
}

function describeOption(option: Command['options'][number]): OptionEntry {
  const long = option.long ?? '';
  const choices = option.argChoices ?? choicesByOption.get(long) ?? [];
  const path = pathOptions.get(long);
  const text = choices.length > 0 ? 'choice' : 'text';
  return {
    long,
    short: option.short ?? null,
    term: optionTerm(option),
    description: option.description,
    value: option.required ? (path ?? text) : 'none',
    choices,
  };
}
