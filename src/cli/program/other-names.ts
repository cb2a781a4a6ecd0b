import { type Command, Option } from 'commander';
import { taughtCommands } from './command-table.ts';

/** Other names of commands, by their name. They work in every group that has no command with this name. */
const aliases: Readonly<Record<string, readonly string[]>> = {
  list: ['ls'],
  get: ['show', 'describe'],
  set: ['add', 'create'],
  create: ['add', 'new'],
  delete: ['rm', 'remove'],
  remove: ['rm', 'delete'],
  revoke: ['rm', 'remove', 'delete'],
};

/** Lets commands of the groups be called by their other names, too. */
export function addAliases(program: Command): void {
  for (const group of program.commands) {
    const names = new Set(group.commands.map((command) => command.name()));
    for (const command of group.commands) {
      const others = aliases[command.name()] ?? [];
      for (const other of others.filter((name) => !names.has(name))) {
        names.add(other);
        command.alias(other);
      }
    }
  }
}

/** Scripts pass `--yes` to every command that changes something, without knowing which of them ask for confirmation. */
export function acceptYes(command: Command): void {
  const has = (flag: string): boolean => command.options.some(({ long }) => long === flag);
  if (has('--api') && !has('--yes')) command.addOption(new Option('--yes').hideHelp());
  for (const child of command.commands) acceptYes(child);
}

/** What people type who know other tools, by the command that they need. */
const guesses: Readonly<Record<string, readonly string[]>> = {
  'run JOB': ['start', 'trigger', 'exec', 'execute', 'launch', 'fire', 'run-now', 'runjob', 'submit'],
  'stop JOB': ['kill', 'cancel', 'abort', 'terminate'],
  'logs JOB': ['log', 'output', 'tail', 'journal'],
  status: ['ps', 'info', 'health', 'state', 'dashboard'],
  runs: ['launches', 'report', 'summary', 'night'],
  'problems list': ['failed', 'failures', 'errors', 'incidents'],
  'alerts list': ['alert', 'notify', 'notifications', 'channels'],
  'runs --search TEXT': ['search', 'grep', 'find'],
  'jobs list': ['job', 'tasks', 'task', 'cronjobs', 'dags', 'timers', 'list-timers', 'list-jobs'],
  'jobs get JOB': ['get', 'show', 'describe', 'inspect', 'cat'],
  'apply -f FILE': ['create', 'add', 'new', 'edit', 'update', 'replace', 'deploy', 'install', 'load', 'schedule'],
  'apply -f FILE --dry-run': ['validate', 'lint', 'check', 'plan', 'test', 'verify'],
  'jobs delete JOB': ['delete', 'rm', 'remove', 'uninstall'],
  'jobs rename OLD NEW': ['rename', 'mv', 'move'],
  'rerun --from TIME': ['retry', 'repeat', 'clear', 'replay'],
  'pause JOB --until TIME': ['suspend', 'hold', 'freeze', 'mute', 'silence'],
  'resume JOB': ['unpause', 'unsuspend', 'continue', 'release', 'unfreeze'],
  'jobs import --machine': ['crontab', 'cron', 'migrate', 'convert'],
  'runs --attempts': ['executions', 'attempts'],
  nodes: ['members', 'node', 'agents', 'workers', 'cluster'],
  'nodes raft list-peers': ['leader', 'peers', 'servers'],
  'agent --server': ['server', 'serve', 'daemon', 'standalone', 'up', 'standalone-server'],
  'nodes cordon NODE': ['maintenance'],
  'nodes drain NODE': ['evict'],
  'tokens list': ['token', 'users', 'user', 'auth', 'roles'],
  'vars list': ['var', 'variables', 'variable', 'values', 'config'],
  'secrets list': ['secret', 'passwords', 'credentials'],
};

const byGuess: ReadonlyMap<string, string> = new Map(
  Object.entries(guesses).flatMap(([command, words]) => words.map((word) => [word, command])),
);

/** Words whose meaning is certain, and that change nothing without a further flag. They run their command instead of naming it. */
const synonyms: Readonly<Record<string, readonly string[]>> = {
  ls: ['jobs', 'list'],
  list: ['jobs', 'list'],
  hosts: ['nodes'],
  export: ['jobs', 'export'],
  import: ['jobs', 'import'],
};

/** Groups that print their list if no command follows, as `nodes` does. */
const listingGroups: readonly string[] = ['jobs', 'pools', 'tokens'];

export function withSynonym(args: readonly string[]): readonly string[] {
  const [first = '', ...rest] = args;
  const lacksCommand = (rest[0] ?? '--').startsWith('--') && !rest.includes('--help');
  if (listingGroups.includes(first) && lacksCommand) return [first, 'list', ...rest];
  return Object.hasOwn(synonyms, first) ? [...(synonyms[first] ?? []), ...rest] : args;
}

/** The command that a command line selects, and the first word that isn't one of its subcommands. */
export function findCommand(program: Command, args: readonly string[]): readonly [Command, string | undefined] {
  let command = program;
  for (const word of args) {
    const next = command.commands.find((one) => one.name() === word || one.aliases().includes(word));
    if (next === undefined) return [command, word];
    command = next;
  }
  return [command, undefined];
}

/** Whether a word that must be the name of a command isn't one. */
export function namesUnknownCommand(program: Command, args: readonly string[]): boolean {
  const [group, word] = findCommand(program, args);
  if (word === undefined || word.startsWith('-') || group.commands.length === 0) return false;
  return group.registeredArguments.length === 0 && word !== 'help';
}

/**
 * Returns the command that a user probably means, if the command line contains a name from another tool, or a name
 * without its group. Null if it isn't known.
 */
function adviseCommand(program: Command, args: readonly string[]): string | null {
  if (!namesUnknownCommand(program, args)) return null;
  const [group, word = ''] = findCommand(program, args);
  if (group.name() === 'alerts' && ['create', 'new'].includes(word)) return 'carillon alerts add SERVICE';
  if (group.name() === 'alerts' && ['set', 'remove', 'rm', 'delete'].includes(word))
    return 'carillon alerts default RECIPIENTS';
  // In a group, the same name means something else, such as `secrets update`.
  const isAboutJobs = group === program || group.name() === 'jobs';
  const known = isAboutJobs ? byGuess.get(word) : undefined;
  if (known !== undefined) return `carillon ${known}`;
  const groups = taughtCommands(program).filter((one) => one.commands.some((command) => command.name() === word));
  const [only, other] = program.commands.some((one) => one.name() === word) ? [program] : groups;
  if (only === undefined || other !== undefined) return null;
  return only === program ? `carillon ${word}` : `carillon ${only.name()} ${word}`;
}

/** The words of the web interface and of other tools, with the options that may be meant. */
const guessedOptions: ReadonlyMap<string, readonly string[]> = new Map([
  ['--team', ['--owner', '--jobs']],
  ['--node', ['--host']],
  ['--host', ['--node']],
  ['--label', ['--selector']],
  ['--limit', ['--count']],
  ['--grep', ['--search']],
  ['--from', ['--since']],
  ['--since', ['--from']],
]);

/** Says what to write instead of a command or option that doesn't exist. Null if nothing is known about it. */
export function adviseUsage(program: Command, args: readonly string[]): string | null {
  const meant = adviseCommand(program, args);
  if (meant !== null) return `there is no such command. Use '${meant}'`;
  const [{ options }] = findCommand(program, args);
  const optionOf = (flag = '') => options.find(({ long, short }) => flag === long || flag === short);
  for (const [at, word] of args.entries()) {
    if (word === '--') break;
    const [flag = ''] = word.split('=');
    const own = guessedOptions
      .get(flag)
      ?.map((one) => optionOf(one))
      .find((one) => one !== undefined);
    const isValue = optionOf(args[at - 1])?.required === true;
    if (own !== undefined && !isValue && optionOf(flag) === undefined)
      return `unknown option '${flag}'. Use '${own.flags}'`;
  }
  return null;
}
