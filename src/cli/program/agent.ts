import { type Command, Option } from 'commander';
import { type FlagDefinition, flags } from '../../config/flag-table.ts';
import { loadConfig } from '../../config/load.ts';
import { reloadConfig } from '../../config/reload.ts';
import type { Notice } from '../../config/values.ts';
import type { CliHost } from './types.ts';

export function addAgentCommand(program: Command, host: CliHost): void {
  const given = new Map<string, readonly string[]>();
  const command = program
    .command('agent')
    .description('Start a Carillon agent')
    .allowExcessArguments()
    .addHelpText(
      'after',
      '\nEach flag can also be set by an environment variable (such as CARILLON_NODE_NAME) or by a key of the configuration file.',
    );
  for (const flag of flags) {
    command.addOption(
      agentOption(flag).argParser((text: string) => {
        given.set(flag.name, [...(given.get(flag.name) ?? []), text]);
        return text;
      }),
    );
  }
  command.action(async () => {
    const { config, notices: ofSettings } = await loadConfig(given, host.config);
    const notices = [...ofSettings, ...extraWords(command.args)];
    await host.runAgent(config, { notices, reloadConfig: () => reloadConfig(config, given, host.config) });
  });
}

/**
 * Returns a warning about additional arguments. They aren't an error, because Dkron ignores them, and existing systemd
 * units must still work.
 */
function extraWords(words: readonly string[]): readonly Notice[] {
  if (words.length === 0) return [];
  const advice = /^(?:true|false)$/i.test(words.at(-1) ?? '')
    ? ': write the value of a flag after =, as in --server=true'
    : '';
  return [{ level: 'warn', message: `unexpected arguments on the command line: ${words.join(' ')}${advice}` }];
}

function agentOption(flag: FlagDefinition): Option {
  const value = flag.kind === 'bool' ? ' [boolean]' : ` <${flag.placeholder}>`;
  const standard = flag.default === '' ? '' : ` (default ${flag.default})`;
  // The help texts are also part of docs/reference/configuration.md, and contain links to other pages.
  const help = flag.help.replace(/\[([^\]]+)\]\([^)]*\)/g, '$1');
  return new Option(`--${flag.name}${value}`, `${help}${standard}`);
}
