import type { Command } from 'commander';
import { agentProtocol, codename, commit, oldestCompatibleRelease, version } from '../../common/version.ts';
import { describeHttpServer, loadUwsPackage } from '../../http/uws-package.ts';
import { commandLevel } from '../../state/machine/command-levels.ts';
import { addAuditCommand } from '../access/audit.ts';
import { addLoginCommand, addLogoutCommand } from '../access/login.ts';
import { addTokensCommand } from '../access/tokens.ts';
import { addBackupCommands } from '../backups/backup.ts';
import { addCalendarsCommand } from '../calendars/calendars.ts';
import { addFleetCommand } from '../crontabs/fleet.ts';
import { addApplyCommand } from '../jobs/apply/command.ts';
import { addJobsCommand } from '../jobs/jobs.ts';
import { addMcpCommand } from '../mcp/command.ts';
import { addCertsCommand, addKeygenCommand, addKeysCommand } from '../nodes/keys.ts';
import { addCommandsOfDkron, addNodesCommand } from '../nodes/members.ts';
import { addRecoverCommand } from '../nodes/raft.ts';
import { addSettingsCommand } from '../nodes/settings.ts';
import { addAlertsCommand } from '../notifications/alerts.ts';
import { addSummariesCommand } from '../notifications/summaries.ts';
import { addLogsCommand } from '../outputs/logs.ts';
import { addPauseCommands } from '../pauses/pause.ts';
import { addPoolsCommand } from '../pools/pools.ts';
import { addProblemsCommand } from '../problems/problems.ts';
import { addRerunCommand } from '../reruns/rerun.ts';
import { addChainCommand } from '../runs/chain.ts';
import { addEventsCommand } from '../runs/events.ts';
import { addRunsCommand } from '../runs/runs.ts';
import { addRunCommand } from '../runs/start-run.ts';
import { addStatusCommand } from '../runs/status.ts';
import { addStopCommand } from '../runs/stop.ts';
import { addTopCommand } from '../runs/top.ts';
import { addWhyCommand } from '../runs/why.ts';
import { addLoadCommand } from '../schedules/load.ts';
import { addSecretsCommand } from '../secrets/secrets.ts';
import { addVarsCommand } from '../variables/variables.ts';
import { buildAgentProgram, type GivenHost } from './agent-program.ts';
import { addCompletionCommand } from './completion.ts';
import { addDocCommand } from './doc.ts';
import { groupCommands } from './help.ts';
import { acceptYes, addAliases } from './other-names.ts';
import { keepRepeatedOptions } from './repeated-options.ts';
import type { CliHost } from './types.ts';

/**
 * Builds the complete command line of `carillon`. It has all commands of Dkron, and additional ones. `host` provides
 * files, terminal, clock and output to the commands.
 */
export function buildProgram(given: GivenHost, listsAllCommands = false): Command {
  const { program, host } = buildAgentProgram(given);
  addAlertsCommand(program, host);
  addApplyCommand(program, host);
  addAuditCommand(program, host);
  addBackupCommands(program, host);
  addCalendarsCommand(program, host);
  addCertsCommand(program, host);
  addChainCommand(program, host);
  addCompletionCommand(program, host);
  addDocCommand(program, host);
  addEventsCommand(program, host);
  addFleetCommand(program, host);
  addJobsCommand(program, host);
  addKeygenCommand(program, host, 'keygen');
  addKeysCommand(program, host);
  addLoadCommand(program, host);
  addLoginCommand(program, host);
  addLogoutCommand(program, host);
  addLogsCommand(program, host);
  addMcpCommand(program, host);
  addCommandsOfDkron(program, host);
  addNodesCommand(program, host);
  addPauseCommands(program, host);
  addPoolsCommand(program, host);
  addProblemsCommand(program, host);
  addRecoverCommand(program, host);
  addRerunCommand(program, host);
  addRunCommand(program, host);
  addRunsCommand(program, host);
  addSecretsCommand(program, host);
  addSettingsCommand(program, host);
  addStatusCommand(program, host);
  addStopCommand(program, host);
  addSummariesCommand(program, host);
  addTokensCommand(program, host);
  addTopCommand(program, host);
  addVarsCommand(program, host);
  addVersionCommand(program, host);
  addWhyCommand(program, host);
  addAliases(program);
  acceptYes(program);
  keepRepeatedOptions(program);
  groupCommands(program, listsAllCommands);
  return program.helpCommand('help [command]', 'Help about any command');
}

function addVersionCommand(program: Command, host: CliHost): void {
  program
    .command('version')
    .description('Show the version')
    .action(() => {
      const { speaks, understandsBackTo } = agentProtocol;
      host.output.out(
        `Name: Carillon\nVersion: ${version}\nCodename: ${codename}\n` +
          `Agent Protocol: ${speaks} (compatible back to: ${understandsBackTo})\n` +
          `Commit: ${commit}\nData Format: ${commandLevel} (readable by: ${oldestCompatibleRelease} or newer)\n` +
          `HTTP Server: ${describeHttpServer(loadUwsPackage())}\n`,
      );
    });
}
