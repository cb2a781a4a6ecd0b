import { Command } from 'commander';
import { version } from '../../common/version.ts';
import { addAgentCommand } from './agent.ts';
import { helpConfiguration } from './help.ts';
import type { ServerOptions } from './shared.ts';
import type { CliHost } from './types.ts';

export type GivenHost = Omit<CliHost, keyof ServerOptions>;

/** Builds a command line whose only command is `agent`. Also returns the host for further commands. */
export function buildAgentProgram(given: GivenHost): { readonly program: Command; readonly host: CliHost } {
  let server: ServerOptions = {};
  const host: CliHost = {
    ...given,
    caFile: () => server.caFile ?? null,
    cluster: () => server.cluster ?? null,
  };
  const program = new Command('carillon')
    .description('Carillon, a distributed job scheduler')
    .exitOverride()
    .version(version, '--version', 'Print only the version')
    .configureOutput({
      writeOut: (text) => host.output.out(text),
      writeErr: (text) => host.output.error(text),
      outputError: (text, write) => write(text.replace(/^error: /, 'Error: ')),
    })
    .configureHelp(helpConfiguration)
    .hook('preAction', (_, command) => {
      server = command.optsWithGlobals<ServerOptions>();
    });
  addAgentCommand(program, host);
  return { program, host };
}
