import type { Command } from 'commander';
import { asksForAllCommands, groupCommands } from './help.ts';
import { acceptYes, addAliases, namesUnknownCommand } from './other-names.ts';
import { keepRepeatedOptions } from './repeated-options.ts';
import { type BuildProgram, buildRoot, type LoadProgram } from './root.ts';
import type { CliHost } from './types.ts';

type AddCommands = (parent: Command, host: CliHost) => void;
/** Loads the function that adds some commands, by their names. */
type CommandLoaders = Readonly<Record<string, () => Promise<AddCommands>>>;

/** All commands of Dkron, and additional ones. */
const commands: CommandLoaders = {
  agent: async () => (await import('./agent.ts')).addAgentCommand,
  alerts: async () => (await import('../notifications/alerts.ts')).addAlertsCommand,
  apply: async () => (await import('../jobs/apply/command.ts')).addApplyCommand,
  audit: async () => (await import('../access/audit.ts')).addAuditCommand,
  'backup restore': async () => (await import('../backups/backup.ts')).addBackupCommands,
  calendars: async () => (await import('../calendars/calendars.ts')).addCalendarsCommand,
  certs: async () => (await import('../nodes/keys.ts')).addCertsCommand,
  chain: async () => (await import('../runs/chain.ts')).addChainCommand,
  completion: async () => (await import('./completion.ts')).addCompletionCommand,
  doc: async () => (await import('./doc.ts')).addDocCommand,
  events: async () => (await import('../runs/events.ts')).addEventsCommand,
  fleet: async () => (await import('../crontabs/fleet.ts')).addFleetCommand,
  keygen: async () => (await import('../nodes/keys.ts')).addKeygenCommand,
  keys: async () => (await import('../nodes/keys.ts')).addKeysCommand,
  load: async () => (await import('../schedules/load.ts')).addLoadCommand,
  login: async () => (await import('../access/login.ts')).addLoginCommand,
  logout: async () => (await import('../access/login.ts')).addLogoutCommand,
  logs: async () => (await import('../outputs/logs.ts')).addLogsCommand,
  mcp: async () => (await import('../mcp/command.ts')).addMcpCommand,
  'leave raft': async () => (await import('../nodes/members.ts')).addCommandsOfDkron,
  nodes: async () => (await import('../nodes/members.ts')).addNodesCommand,
  'pause resume': async () => (await import('../pauses/pause.ts')).addPauseCommands,
  pools: async () => (await import('../pools/pools.ts')).addPoolsCommand,
  problems: async () => (await import('../problems/problems.ts')).addProblemsCommand,
  recover: async () => (await import('./recover.ts')).addRecoverCommand,
  rerun: async () => (await import('../reruns/rerun.ts')).addRerunCommand,
  run: async () => (await import('../runs/start-run.ts')).addRunCommand,
  runs: async () => (await import('../runs/runs.ts')).addRunsCommand,
  secrets: async () => (await import('../secrets/secrets.ts')).addSecretsCommand,
  settings: async () => (await import('../nodes/settings.ts')).addSettingsCommand,
  status: async () => (await import('../runs/status.ts')).addStatusCommand,
  stop: async () => (await import('../runs/stop.ts')).addStopCommand,
  summaries: async () => (await import('../notifications/summaries.ts')).addSummariesCommand,
  tokens: async () => (await import('../access/tokens.ts')).addTokensCommand,
  top: async () => (await import('../runs/top.ts')).addTopCommand,
  vars: async () => (await import('../variables/variables.ts')).addVarsCommand,
  version: async () => (await import('./version.ts')).addVersionCommand,
  why: async () => (await import('../runs/why.ts')).addWhyCommand,
};

/** The commands of `jobs`, in the order of its help. Together, they need most of the code. */
const jobCommands: CommandLoaders = {
  list: async () => (await import('../jobs/list.ts')).addListCommand,
  get: async () => (await import('../jobs/get.ts')).addGetCommand,
  apply: async () => (await import('../jobs/apply/command.ts')).addApplyCommand,
  check: async () => (await import('../jobs/apply/command.ts')).addCheckCommand,
  diff: async () => (await import('../jobs/apply/command.ts')).addDiffCommand,
  export: async () => (await import('../jobs/export.ts')).addExportCommand,
  schema: async () => (await import('../jobs/schema.ts')).addSchemaCommand,
  import: async () => (await import('../jobs/import/command.ts')).addImportCommand,
  delete: async () => (await import('../jobs/delete.ts')).addDeleteCommand,
  run: async () => (await import('../runs/start-run.ts')).addRunCommand,
  planned: async () => (await import('../runs/planned-runs.ts')).addPlannedCommand,
  skip: async () => (await import('../pauses/skip.ts')).addSkipCommand,
  backfill: async () => (await import('../reruns/backfill.ts')).addBackfillCommand,
  done: async () => (await import('../reruns/done.ts')).addDoneCommand,
  dismiss: async () => (await import('../reruns/dismiss.ts')).addDismissCommand,
  toggle: async () => (await import('../jobs/toggle.ts')).addToggleCommand,
  rename: async () => (await import('../jobs/rename.ts')).addRenameCommand,
  url: async () => (await import('../inbound/url.ts')).addUrlCommand,
  'enable disable': async () => (await import('../jobs/bulk-changes.ts')).addBulkCommands,
  change: async () => (await import('../jobs/change.ts')).addChangeSettingsCommand,
  move: async () => (await import('../schedules/move.ts')).addMoveCommand,
  next: async () => (await import('../schedules/next.ts')).addNextCommand,
  'history restore undo': async () => (await import('../jobs/history.ts')).addHistoryCommands,
};

/** These describe all other commands. */
const needsAllCommands = ([first, second]: readonly string[]): boolean =>
  first === 'doc' || (first === 'completion' && second !== 'names');

/** Without `name`, loads all of them. */
const load = (loaders: CommandLoaders, name?: string): Promise<readonly AddCommands[]> =>
  Promise.all(
    Object.entries(loaders)
      .filter(([names]) => name === undefined || names.split(' ').includes(name))
      .map(([, loadOne]) => loadOne()),
  );

const builderOf =
  (ofProgram: readonly AddCommands[], ofJobs: readonly AddCommands[]): BuildProgram =>
  (given, listsAllCommands = false) => {
    const { program, host } = buildRoot(given);
    const jobs = program.command('jobs').description('List, change and run jobs');
    for (const add of ofProgram) add(program, host);
    for (const add of ofJobs) add(jobs, host);
    addAliases(program);
    acceptYes(program);
    keepRepeatedOptions(program);
    groupCommands(program, listsAllCommands);
    return program.helpCommand('help [command]', 'Help about any command');
  };

/** Loads the complete command line of `carillon`. */
export const loadAllCommands = async (): Promise<BuildProgram> =>
  builderOf(await load(commands), await load(jobCommands));

/**
 * Builds a command line with only the command that `args` selects, because loading all of them takes longer than most
 * commands. Help, and advice about an unknown command, get all of them.
 */
export const loadProgram: LoadProgram = async (args, host) => {
  const [first = '', second = ''] = args;
  const ofProgram = await load(commands, first);
  const ofJobs = first === 'jobs' ? await load(jobCommands, second) : [];
  const program = builderOf(ofProgram, ofJobs)(host);
  const isEnough =
    ofProgram.length + ofJobs.length > 0 && !needsAllCommands(args) && !namesUnknownCommand(program, args);
  return isEnough ? program : (await loadAllCommands())(host, asksForAllCommands(args));
};
