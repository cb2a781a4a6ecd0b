import { type Command, Help, type HelpConfiguration, Option } from 'commander';
import { optionTerm, taughtCommands } from './command-table.ts';

/** The commands by task, the everyday ones first, each with a summary that fits into one line. */
const groups: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Everyday: {
    apply: 'Create and change jobs from files',
    run: 'Run a job now, or once at a later time',
    logs: 'Show the output of a job',
    stop: 'Stop a running job',
    rerun: 'Repeat work that is not done',
    jobs: 'List, change and import jobs',
    pause: 'Pause schedules until a given time',
    resume: 'End a pause early',
  },
  'What happened?': {
    status: 'How is a job, or the cluster, doing now?',
    problems: 'What is broken, and who is working on it?',
    runs: 'What failed or did not run? Which run printed a text?',
    why: 'Why did a job run at some time, or not?',
    chain: 'Where did a chain of jobs wait or stop?',
    top: 'What is running and waiting? Updated live',
    events: 'What happens from now on? One line for each event',
  },
  'What jobs share': {
    settings: 'Show and set the time zone and other defaults',
    secrets: 'Manage passwords and keys',
    vars: 'Manage variables',
    calendars: 'Manage holidays and other named days',
    pools: 'Limit concurrent attempts across jobs',
    load: 'Show the expected load of the next 24 hours',
    alerts: 'Set who gets alerts, and test the channels',
    summaries: 'Send a daily summary of the runs',
  },
  Nodes: {
    agent: 'Start a node',
    nodes: 'List, add, cordon and remove nodes, and show their work',
    fleet: 'Move the crontabs of many hosts to Carillon',
  },
  Data: {
    backup: 'Write all jobs and settings to a file',
    restore: "Restore a backup, or Dkron's list of jobs",
    recover: 'Repair a node that does not start',
  },
  Access: {
    login: 'Save a token for a server',
    logout: 'Delete the saved token',
    tokens: 'Manage tokens for people and programs',
    audit: 'List who has changed or run what',
    certs: 'Create join tokens for nodes',
    keys: 'Generate keys, and rotate the one between nodes',
  },
  Other: {
    mcp: 'Let an AI assistant use the cluster',
    completion: 'Print the completion script for a shell',
    doc: 'Generate Markdown pages for all commands',
    version: 'Show the version',
    help: 'Help about any command',
  },
};

/** The commands that `--help` shows without `--all`. */
const mainCommands: ReadonlySet<string> = new Set(
  [
    ['apply', 'run', 'logs', 'stop', 'rerun', 'jobs', 'pause', 'resume', 'status', 'problems', 'runs', 'why'],
    ['secrets', 'alerts', 'agent', 'nodes', 'backup', 'restore', 'login', 'tokens'],
  ].flat(),
);

const examples = `
Examples:
  carillon apply backup.yaml     Create or change the jobs in a file
  carillon run backup            Run a job, and show its output
  carillon why backup 02:30      Explain what happened at 02:30
`;

const summaries: ReadonlyMap<string, string> = new Map(
  Object.values(groups).flatMap((commands) => Object.entries(commands)),
);

/** The commands of groups that also exist without the name of the group. */
const secondNames: ReadonlySet<string> = new Set(['jobs apply', 'jobs run']);

const isTopLevel = (command: Command): boolean => (command.parent?.parent ?? null) === null;

/** Shows each command once, under its shortest name. Its other names keep working. */
export const helpConfiguration: HelpConfiguration = {
  optionTerm,
  subcommandTerm(command) {
    const term = Help.prototype.subcommandTerm(command);
    return isTopLevel(command) ? command.name() : term.replace(/\|\S+| \[options\]/g, '');
  },
  visibleCommands: (parent) =>
    taughtCommands(parent).filter((command) => !secondNames.has(`${parent.name()} ${command.name()}`)),
};

/** Must be called when the program has all its commands. */
export function groupCommands(program: Command, showsAll: boolean): void {
  program.configureHelp({
    ...helpConfiguration,
    groupItems<Item extends Command | Option>(all: Item[], visible: Item[], groupOf: (item: Item) => string) {
      if (visible.some((item) => item instanceof Option)) return new Help().groupItems(all, visible, groupOf);
      const commandsOf = (names: readonly string[]): Item[] =>
        names.flatMap((name) => visible.filter((command) => command.name() === name));
      const shown = Object.entries(groups).map(([group, commands]) => {
        const names = Object.keys(commands).filter((name) => showsAll || mainCommands.has(name));
        return [group, commandsOf(names)] as const;
      });
      return new Map(shown);
    },
    subcommandDescription: (command) => summaries.get(command.name()) ?? '',
  });
  program.addHelpText('after', showsAll ? examples : `${examples}\nTo list all commands: carillon help --all\n`);
}

/** `--all` can't be an option of the program, which would take it away from commands such as `runs`. */
export const asksForAllCommands = (args: readonly string[]): boolean =>
  args.includes('--all') && args.every((word) => ['help', '--help', '-h', '--all'].includes(word));
