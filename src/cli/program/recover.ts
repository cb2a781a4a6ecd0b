import type { Command } from 'commander';
import type { CliHost, RecoverOptions } from './types.ts';

export function addRecoverCommand(program: Command, host: CliHost): void {
  program
    .command('recover')
    .description('Diagnose and repair the log or state of a node that does not start')
    .option('--data-dir <path>', 'Data directory of the node, which must be stopped', 'carillon.data')
    .option('--skip-index <n>', 'Skip this log entry, so that its change is lost; only for clusters with one server')
    .option('--rebuild-state', 'Rebuild the state from the log at the next start')
    .option(
      '--rebuild-log',
      'Replace a lost log with a new one that continues from the current state; only for clusters with one server',
    )
    .option(
      '--accept-state',
      'Accept the current state as correct, and recompute its hash; only for clusters with one server',
    )
    .option(
      '--rejoin',
      'Move log and state to a separate folder, so that the server rejoins its cluster as a new server',
    )
    .option('--alone', 'Make this server the only one of its cluster, if most other servers are lost')
    .option('--yes', 'Do not ask for confirmation')
    .action((options: RecoverOptions) => host.recover(options, host));
}
