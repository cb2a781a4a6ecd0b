import { Command } from 'commander';
import { version } from '../../common/version.ts';
import { helpConfiguration } from './help.ts';
import type { ServerOptions } from './shared.ts';
import type { CliHost } from './types.ts';

export type GivenHost = Omit<CliHost, keyof ServerOptions>;

/** `host` provides files, terminal, clock and output to the commands. */
export type BuildProgram = (host: GivenHost, listsAllCommands?: boolean) => Command;

/** Returns a command line that can run `args`. */
export type LoadProgram = (args: readonly string[], host: GivenHost) => Command | Promise<Command>;

/** Builds a command line without commands. Also returns the host for them. */
export function buildRoot(given: GivenHost): { readonly program: Command; readonly host: CliHost } {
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
  return { program, host };
}
