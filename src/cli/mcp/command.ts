import type { Command } from 'commander';
import { withApi } from '../client/api-client.ts';
import { addServerOptions } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';

interface McpOptions {
  readonly api?: string;
  readonly allowChanges?: true;
}

export function addMcpCommand(program: Command, host: CliHost): void {
  const mcp = program
    .command('mcp')
    .description(
      'Let an AI assistant use this cluster, through the Model Context Protocol on standard input and output',
    )
    .option('--allow-changes', 'Also let it run, pause and change jobs, as far as the role of the token allows');
  addServerOptions(mcp).action(async ({ api, allowChanges }: McpOptions) => {
    // The library for the protocol takes a while to load, so it is only loaded for this command.
    const { serveAssistant } = await import('./server.ts');
    await withApi(api, host, (client) => serveAssistant(client, { allowsChanges: allowChanges === true }));
  });
}
