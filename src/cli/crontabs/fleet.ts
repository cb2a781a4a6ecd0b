import type { Command } from 'commander';
import { addApiOptions, addTag } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import type { MoveOptions } from './fleet-moves.ts';
import { showFleetPlan } from './fleet-plan.ts';
import { type FleetOptions, showFleetStatus } from './fleet-report.ts';
import { type SwitchOptions, switchFleet } from './fleet-switch.ts';
import { undoFleet } from './fleet-undo.ts';
import { ownersOption } from './owner-rules.ts';

const addHash = (hash: string, before: readonly string[] = []): readonly string[] => [...before, hash];

export function addFleetCommand(program: Command, host: CliHost): void {
  const fleet = program.command('fleet').description('Move the crontabs of many hosts to Carillon');
  const add = (name: string, description: string): Command =>
    addApiOptions(
      fleet
        .command(`${name} [host...]`)
        .description(description)
        .usage('[host...] [options]')
        .option('--tag <key=value>', 'Only hosts with this tag; can be repeated', addTag),
    );
  add('plan', 'Show which crontab lines can move to Carillon, and what prevents others from moving')
    .option('--full', 'List all lines, instead of the first ones of each kind')
    .action((names: readonly string[], options: FleetOptions) => showFleetPlan(names, options, host));
  add('status', 'Show for each host whether cron or Carillon runs its crontab lines').action(
    (names: readonly string[], options: FleetOptions) => showFleetStatus(names, options, host),
  );
  add('switch', 'Create jobs for the crontab lines, comment out the lines in cron, and enable the jobs')
    .option('--all', 'Select all hosts')
    .option('--yes', 'Do not ask for confirmation, and send no test email')
    .option(
      '--once <hash>',
      'Run this line only once in the fleet, on any host with the --tag; can be repeated',
      addHash,
    )
    .option(...ownersOption)
    .option('--without-email', 'Also switch lines whose output cron sends by email, if the servers have no mail server')
    .action((names: readonly string[], options: SwitchOptions) => switchFleet(names, options, host));
  add('undo', 'Disable the jobs, and let cron run the lines again')
    .option('--all', 'Select all hosts')
    .option('--yes', 'Do not ask for confirmation')
    .option('--full', 'List all jobs that were changed since the switch, instead of the first ones')
    .action((names: readonly string[], options: MoveOptions) => undoFleet(names, options, host));
}
