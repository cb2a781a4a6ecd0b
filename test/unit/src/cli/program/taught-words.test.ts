import { describe, expect, it } from 'vitest';
import { allCommands, commandTable, tablesOfDkron } from '../../../../../src/cli/program/command-table.ts';
import { cli } from '../../../../support/cli/cli.ts';
import { documentedProgram } from '../../../../support/repository/references.ts';
import { listFiles, readSources, readText } from '../../../../support/repository/source-tree.ts';

interface Text {
  readonly path: string;
  readonly text: string;
}

const program = documentedProgram();

const help: readonly Text[] = [
  { path: 'help --all', text: (await cli(['help', '--all'])).out },
  ...allCommands(commandTable(program)).map(({ path, usage, description, options }) => ({
    path: path.join(' '),
    text: [usage, description, ...options.map((one) => `\`${path.join(' ')} ${one.long}\` ${one.description}`)].join(
      '\n',
    ),
  })),
];

const tableOfOtherNames = /^## Other names of commands\n[\s\S]*?(?=^## )/m;

const manual: readonly Text[] = ['README.md', ...listFiles('docs', '.md')]
  .filter((path) => !path.startsWith('docs/internals/'))
  .map((path) => ({ path, text: readText(path).replace(tableOfOtherNames, '') }));

const matchesIn = (texts: readonly Text[], pattern: RegExp): readonly string[] =>
  texts.flatMap(({ path, text }) => (text.match(pattern) ?? []).map((found) => `${path}: ${found}`));

describe('former spellings of commands', () => {
  const names = [
    ...tablesOfDkron(program).map(({ path }) => path.slice(1).join(' ')),
    ...['members', 'cordon', 'uncordon', 'drain', 'undrain', 'launches', 'executions', 'jobs rerun'],
  ].join('|');
  const options = [
    /(?:jobs )?run [^`'\n]*--(?:again|failed-nodes)/.source,
    /nodes --(?:remove|timezone|untagged-jobs|clock-change|catchup-window)/.source,
  ].join('|');
  const withProgram = new RegExp(`carillon (?:${names}|${options})\\b`, 'g');
  // Alone, a word such as `members` can also be a key or a file.
  const withoutProgram = new RegExp(`\`(?:(?:${names}) [\\w-]|jobs rerun|${options})`, 'g');

  it('are not in the help or the manual, except for the table that maps them', () => {
    expect(matchesIn([...help, ...manual], withProgram)).toEqual([]);
    expect(matchesIn([...help, ...manual], withoutProgram)).toEqual([]);
  });

  it('are not in any hint', () => {
    expect(matchesIn(readSources('src', 'actors'), withProgram)).toEqual([]);
  });
});

it('the help and the manual use one word for nodes, runs, alerts, owners and work that is not done', () => {
  // "Host", "message" and "team" also have proper meanings, so only some phrases with them can be found.
  const avoided =
    /\b(?:members?|launch(?:es|ed)?|executions?|alarms?|notifications?|owe[ds]?|unsettled|(?:chat|test) messages?|of this team)\b/gi;
  const codeAndLinks = /^```[\s\S]*?^```|`[^`\n]*`|\]\([^)]*\)|<!--.*?-->/gm;
  const prose = [...help, ...manual].map(({ path, text }) => ({ path, text: text.replace(codeAndLinks, '') }));
  // This is the term of etcd for a full database.
  const found = matchesIn(prose, avoided).filter((one) => one !== 'docs/operate/etcd.md: alarm');
  expect(found).toEqual([]);
});
