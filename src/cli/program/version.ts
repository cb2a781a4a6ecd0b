import type { Command } from 'commander';
import { agentProtocol, codename, commit, oldestCompatibleRelease, version } from '../../common/version.ts';
import { describeHttpServer, loadUwsPackage } from '../../http/uws-package.ts';
import { commandLevel } from '../../state/machine/command-levels.ts';
import type { CliHost } from './types.ts';

export function addVersionCommand(program: Command, host: CliHost): void {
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
