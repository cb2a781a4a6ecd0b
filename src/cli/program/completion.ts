import type { Command } from 'commander';
import { textOf } from '../../encoding/json-object.ts';
import { objectsIn, withApi } from '../client/api-client.ts';
import { allCommands, type CommandEntry, commandTable, type OptionEntry } from './command-table.ts';
import type { CliHost } from './types.ts';

/** Returns the completion script for one shell. */
type ScriptWriter = (root: CommandEntry, descriptions: boolean) => string;

const shells: readonly (readonly [name: string, write: ScriptWriter, use: string])[] = [
  ['bash', bashCompletion, 'source <(carillon completion bash)'],
  ['zsh', zshCompletion, 'source <(carillon completion zsh)'],
  ['fish', fishCompletion, 'carillon completion fish | source'],
  ['powershell', powershellCompletion, 'carillon completion powershell | Out-String | Invoke-Expression'],
];

export function addCompletionCommand(program: Command, host: CliHost): void {
  const completion = program.command('completion').description('Generate the autocompletion script for a shell');
  for (const [name, write, use] of shells) {
    completion
      .command(name)
      .description(`Generate the autocompletion script for ${name}: ${use}`)
      .option('--no-descriptions', 'Omit descriptions from the completions')
      .action(({ descriptions }: { readonly descriptions: boolean }) => {
        host.output.out(write(commandTable(program), descriptions));
      });
  }
  completion
    .command('names <kind> [prefix]', { hidden: true })
    .action((kind: string, prefix: string | undefined) => printNames(kind, prefix ?? '', host));
}

const mostNames = 1_000;
/** The shell waits for the response. */
const namesTimeoutMs = 2_000;

/** Prints the names of the jobs or nodes that begin with `prefix`, for the completion scripts. */
async function printNames(kind: string, prefix: string, host: CliHost): Promise<void> {
  await withApi(undefined, host, async (client) => {
    const request = { method: 'GET', about: 'the names', timeoutMs: namesTimeoutMs } as const;
    const query = new URLSearchParams({ search: prefix, _start: '0', _end: String(mostNames) });
    const names =
      kind === 'nodes'
        ? objectsIn(await client.ask({ ...request, path: 'v1/members' })).map((node) => textOf(node, 'Name'))
        : objectsIn(await client.ask({ ...request, path: `v1/jobs?${query}` })).map((job) => textOf(job, 'name'));
    // The shell puts a name into the command line as it is, so it must not have a meaning there.
    const offered = names.filter((name) => name.startsWith(prefix) && /^[\p{L}\p{N}_.:@-]+$/u.test(name));
    host.output.out(offered.map((name) => `${name}\n`).join(''));
  });
}

const namesCommand = ({ path, names }: CommandEntry): string => `${path[0]} completion names ${names}`;

/**
 * Returns the completion script for bash, which can't show descriptions. Bash splits words at `=`, so the script
 * receives `--profile=w` as three words. If the script finds no candidates, bash suggests file names.
 */
function bashCompletion(root: CommandEntry): string {
  const commands = allCommands(root);
  const name = root.path.join('_');
  return `# bash completion for ${name}
_${name}() {
  local current="\${COMP_WORDS[COMP_CWORD]}" previous="\${COMP_WORDS[COMP_CWORD-1]}" command="${name}" words="" i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "$command \${COMP_WORDS[i]}" in
      ${commands
        .slice(1)
        .map(({ path }) => quoted(path))
        .join('|')})
        command="$command \${COMP_WORDS[i]}" ;;
    esac
  done
  if [[ "$current" == "=" ]]; then
    current=""
  elif [[ "$previous" == "=" ]]; then
    previous="\${COMP_WORDS[COMP_CWORD-2]}"
  fi
  case "$command $previous" in
${commands.flatMap((entry) => entry.options.flatMap((option) => valueCase(entry, option))).join('\n')}
    *)
      case "$command" in
${commands.map(commandCase).join('\n')}
      esac ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _${name} ${name}
`;
}

function valueCase({ path }: CommandEntry, { long, short, value, choices }: OptionEntry): readonly string[] {
  const names = short === null ? [long] : [long, short];
  const pattern = `    ${names.map((name) => quoted([...path, name])).join('|')})`;
  if (value === 'choice') return [`${pattern} words="${choices.join(' ')}" ;;`];
  return value === 'none' ? [] : [`${pattern} COMPREPLY=(); return ;;`];
}

function commandCase(entry: CommandEntry): string {
  const { path, options, children, names } = entry;
  const stored = names === null ? [] : [`$([[ "$current" == -* ]] || ${namesCommand(entry)} "$current" 2>/dev/null)`];
  const words = [...children.map((child) => child.path.at(-1)), ...stored, ...options.map(({ long }) => long)];
  return `        ${quoted(path)}) words="${words.join(' ')}" ;;`;
}

const quoted = (words: readonly string[]): string => `"${words.join(' ')}"`;

/**
 * Returns the completion script for zsh, with one function per command. The script can be sourced, or stored as
 * `_carillon` in a folder of `fpath`.
 */
function zshCompletion(root: CommandEntry, descriptions: boolean): string {
  const main = functionName(root);
  return `#compdef ${root.path.join(' ')}
${allCommands(root)
  .map((entry) => commandFunction(entry, descriptions))
  .join('\n')}
if [ "$funcstack[1]" = "${main}" ]; then
  ${main} "$@"
else
  compdef ${main} ${root.path.join(' ')}
fi
`;
}

function commandFunction(entry: CommandEntry, descriptions: boolean): string {
  const specifications = entry.options.flatMap((option) => optionSpecifications(option, descriptions));
  const stored = `compadd -- $(${namesCommand(entry)} "$PREFIX" 2>/dev/null)`;
  if (entry.children.length === 0) {
    if (entry.takesPath) specifications.push(quoteForZsh('*:path:_files'));
    else if (entry.names !== null) specifications.push(quoteForZsh(`*:name:{${stored}}`));
    return `${functionName(entry)}() {\n  _arguments \\\n    ${specifications.join(' \\\n    ')}\n}\n`;
  }
  const names = entry.children.map(({ path, description }) => {
    const name = path.at(-1) ?? '';
    return quoteForZsh(descriptions ? `${name}:${description.replaceAll(':', '\\:')}` : name);
  });
  const cases = entry.children.map((child) => `        ${child.path.at(-1)}) ${functionName(child)} ;;`);
  return `${functionName(entry)}() {
  local context state line
  typeset -A opt_args
  _arguments -C \\
    ${[...specifications, "'1:command:->command'", "'*::argument:->argument'"].join(' \\\n    ')}
  case $state in
    command)
      local -a commands=(
        ${names.join('\n        ')}
      )
      ${entry.names === null ? '' : `${stored}; `}_describe command commands ;;
    argument)
      case $words[1] in
${cases.join('\n')}
      esac ;;
  esac
}
`;
}

/**
 * Returns two specifications, for the long and the short name of the option. They differ, because a value can be joined
 * with `=` after a long name, but not after a short one.
 */
function optionSpecifications(option: OptionEntry, descriptions: boolean): readonly string[] {
  const { long, short, description, value, choices } = option;
  const text = descriptions ? `[${description.replace(/[\\[\]:]/g, '\\$&')}]` : '';
  const [repeat, joined] = value === 'none' ? ['', ''] : ['*', '='];
  const rest = `${text}${action(value, choices)}`;
  const longSpecification = quoteForZsh(`${repeat}${long}${joined}${rest}`);
  return short === null ? [longSpecification] : [longSpecification, quoteForZsh(`${repeat}${short}${rest}`)];
}

function action(value: OptionEntry['value'], choices: readonly string[]): string {
  switch (value) {
    case 'none':
      return '';
    case 'choice':
      return `:value:(${choices.join(' ')})`;
    case 'file':
      return ':path:_files';
    case 'directory':
      return ':path:_files -/';
    case 'text':
      return ':value: ';
  }
}

const functionName = ({ path }: CommandEntry): string => `_${path.join('_').replaceAll('-', '_')}`;

const quoteForZsh = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

function fishCompletion(root: CommandEntry, descriptions: boolean): string {
  const name = root.path.join(' ');
  const lines = allCommands(root).flatMap((entry) => {
    const condition = conditionOf(entry);
    const stored = quoteForFish(`(${namesCommand(entry)} (commandline -ct) 2>/dev/null)`);
    return [
      ...(entry.takesPath ? [`complete -c ${name} -n ${quoteForFish(condition)} -F`] : []),
      ...(entry.names === null ? [] : [`complete -c ${name} -n ${quoteForFish(condition)} -a ${stored}`]),
      ...entry.children.map(
        (child) =>
          `complete -c ${name} -n ${quoteForFish(condition)} -a ${child.path.at(-1)}${say(child.description, descriptions)}`,
      ),
      ...entry.options.map(
        (option) =>
          `complete -c ${name} -n ${quoteForFish(condition)} -l ${option.long.slice(2)}${shortName(option)}${valueHint(option)}${say(option.description, descriptions)}`,
      ),
    ];
  });
  return `# fish completion for ${name}\ncomplete -c ${name} -f\n${lines.join('\n')}\n`;
}

/** Returns a condition that is true if the typed words match this command, but none of its subcommands. */
function conditionOf({ path, children }: CommandEntry): string {
  const seen = path.slice(1).map((word) => `__fish_seen_subcommand_from ${word}`);
  const below = children.map((child) => child.path.at(-1)).join(' ');
  return [...seen, ...(below === '' ? [] : [`not __fish_seen_subcommand_from ${below}`])].join('; and ');
}

const shortName = ({ short }: OptionEntry): string => (short === null ? '' : ` -s ${short.slice(1)}`);

function valueHint({ value, choices }: OptionEntry): string {
  switch (value) {
    case 'none':
      return '';
    case 'choice':
      return ` -x -a ${quoteForFish(choices.join(' '))}`;
    case 'file':
      return ' -r -F';
    case 'directory':
      return " -x -a '(__fish_complete_directories)'";
    case 'text':
      return ' -x';
  }
}

const say = (description: string, descriptions: boolean): string =>
  descriptions ? ` -d ${quoteForFish(description)}` : '';

const quoteForFish = (text: string): string => `'${text.replace(/['\\]/g, '\\$&')}'`;

/**
 * Creates a table with the subcommands and options of each command, and the values of each option. The completion
 * script searches it for the words that were typed so far.
 */
function powershellCompletion(root: CommandEntry, descriptions: boolean): string {
  const name = root.path.join(' ');
  const commands = allCommands(root);
  const values = commands.flatMap((entry) => entry.options.flatMap((option) => valueLine(entry, option)));
  return `# powershell completion for ${name}
Register-ArgumentCompleter -Native -CommandName ${quoteForPowershell(name)} -ScriptBlock {
  param($wordToComplete, $commandAst, $cursorPosition)
  $candidates = @{
${commands.map((entry) => candidateLines(entry, descriptions)).join('\n')}
  }
  $values = @{
${values.join('\n')}
  }
  $names = @{
${commands.flatMap(({ path, names }) => (names === null ? [] : [`    ${quoteForPowershell(path.join(' '))} = '${names}'`])).join('\n')}
  }
  $typed = @($commandAst.CommandElements | Where-Object { $_.Extent.EndOffset -lt $cursorPosition } | ForEach-Object { $_.ToString() })
  $command = ${quoteForPowershell(name)}
  foreach ($word in ($typed | Select-Object -Skip 1)) {
    if ($candidates.ContainsKey("$command $word")) { $command = "$command $word" }
  }
  $flag = if ($typed.Count -gt 1) { "$command $($typed[-1])" } else { '' }
  $joined = ''
  if ($wordToComplete -match '^(--[^=]+)=') {
    $joined = $Matches[0]
    $flag = "$command $($Matches[1])"
  }
  if ($values.ContainsKey($flag)) {
    $values[$flag] | ForEach-Object { "$joined$_" } | Where-Object { $_ -like "$wordToComplete*" } | ForEach-Object {
      [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
    }
  } else {
    if ($names.ContainsKey($command) -and $wordToComplete -notlike '-*') {
      ${name} completion names $names[$command] $wordToComplete 2>$null | ForEach-Object {
        [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
      }
    }
    $candidates[$command] | Where-Object { $_[0] -like "$wordToComplete*" } | ForEach-Object {
      [System.Management.Automation.CompletionResult]::new($_[0], $_[0], 'ParameterValue', $_[1])
    }
  }
}
`;
}

function candidateLines({ path, children, options }: CommandEntry, descriptions: boolean): string {
  const pairs = [
    ...children.map((child) => [child.path.at(-1) ?? '', child.description] as const),
    ...options.map(({ long, description }) => [long, description] as const),
  ];
  const lines = pairs.map(
    ([word, text]) =>
      `      ,@(${quoteForPowershell(word)}, ${quoteForPowershell(descriptions && text !== '' ? text : word)})`,
  );
  return `    ${quoteForPowershell(path.join(' '))} = @(\n${lines.join('\n')}\n    )`;
}

function valueLine({ path }: CommandEntry, { long, value, choices }: OptionEntry): readonly string[] {
  return value === 'choice'
    ? [`    ${quoteForPowershell([...path, long].join(' '))} = @(${choices.map(quoteForPowershell).join(', ')})`]
    : [];
}

const quoteForPowershell = (text: string): string => `'${text.replaceAll("'", "''")}'`;
