import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { version } from '../../common/version.ts';
import { allCommands, type CommandEntry, commandTable, tablesOfDkron } from './command-table.ts';
import { CliError, type CliHost, messageOf } from './types.ts';

const defaultDirectory = '/tmp/carillondoc/';

export function addDocCommand(program: Command, host: CliHost): void {
  program
    .command('doc')
    .description('Generate Markdown pages for all commands')
    .option('--dir <directory>', 'Directory to write the pages into', defaultDirectory)
    .option('--man', 'Print a man page instead')
    .action(({ dir, man }: { readonly dir: string; readonly man?: true }) => {
      if (man === true) {
        host.output.out(manualPage(commandTable(program)));
        return;
      }
      try {
        writePages(program, dir, host);
      } catch (error) {
        throw new CliError(`can't write into ${dir}: ${messageOf(error)}`);
      }
    });
}

function writePages(program: Command, directory: string, host: CliHost): void {
  if (!existsSync(directory)) {
    host.output.out(`Directory ${directory} does not exist, creating...\n`);
    mkdirSync(directory, { recursive: true });
  }
  host.output.out(`Generating Carillon command-line documentation in ${directory} ...\n`);
  const date = new Date().toISOString();
  // Dkron's `doc` has these pages, too. The pages of the taught commands don't link to them.
  const entries = [commandTable(program), ...tablesOfDkron(program)].flatMap(allCommands);
  for (const entry of entries) {
    writeFileSync(join(directory, `${slug(entry)}.md`), renderPage(entry, entries, date));
  }
  host.output.out('Done.\n');
}

/** Returns one page: front matter for site generators, description, usage, options and related commands. */
function renderPage(entry: CommandEntry, entries: readonly CommandEntry[], date: string): string {
  const title = entry.path.join(' ');
  const parent = entries.find(({ path }) => [...path, entry.path.at(-1)].join(' ') === title);
  const neighbours = [...(parent === undefined ? [] : [parent]), ...entry.children];
  const lines = [
    '---',
    `date: ${date}`,
    `title: "${title}"`,
    `slug: ${slug(entry)}`,
    `url: ${url(entry)}`,
    '---',
    `## ${title}`,
    '',
    entry.description,
    '',
    ...fenced([entry.usage]),
    '### Options',
    '',
    ...fenced(entry.options.map(({ term, description }) => `${term}\n      ${description}`)),
  ];
  if (neighbours.length > 0) {
    lines.push('### See also', '');
    lines.push(...neighbours.map((other) => `* [${other.path.join(' ')}](${url(other)}) - ${other.description}`), '');
  }
  return lines.join('\n');
}

/** Returns a troff manual page with all commands. */
function manualPage(root: CommandEntry): string {
  const commands = allCommands(root).flatMap((entry) => [
    `.SS ${troff(entry.path.join(' '))}`,
    troff(entry.description),
    '.PP',
    troff(entry.usage),
    ...entry.options.flatMap(({ term, description }) => ['.TP', troff(term), troff(description)]),
  ]);
  const title = `.TH CARILLON 1 "" "Carillon ${version}"`;
  return `${[title, '.SH NAME', `carillon \\- ${troff(root.description)}`, '.SH COMMANDS', ...commands].join('\n')}\n`;
}

/**
 * Escapes a line of text for troff. Otherwise, hyphens in flags would be printed as dashes, and a line that starts with
 * a dot would be a troff command.
 */
const troff = (text: string): string =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll(/^(?=[.'])/gm, '\\&');

const slug = ({ path }: CommandEntry): string => path.join('_');

const url = (entry: CommandEntry): string => `/docs/cli/${slug(entry)}/`;

const fenced = (lines: readonly string[]): readonly string[] => ['```', ...lines, '```', ''];
