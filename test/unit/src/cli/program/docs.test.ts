import { describe, expect, it } from 'vitest';
import { allCommands, commandTable } from '../../../../../src/cli/program/command-table.ts';
import { exitCodes } from '../../../../../src/cli/program/types.ts';
import { documentedProgram } from '../../../../support/repository/references.ts';
import { listFiles, readText } from '../../../../support/repository/source-tree.ts';

const commands = allCommands(commandTable(documentedProgram()));

describe('the documentation', () => {
  it.each(listFiles('docs', '.md'))('%s mentions only existing carillon flags', (path) => {
    const known = new Set(commands.flatMap(({ options }) => options.map(({ long }) => long)));
    const named = readText(path)
      .replaceAll('\\\n', ' ')
      .split('\n')
      .filter((line) => /\bcarillon\b/.test(line) && !/npm|docker|systemctl|npx|curl|helm|kubectl|\btar -/.test(line))
      .flatMap((line) => line.match(/(?<![\w-])--[a-z][a-z-]+/g) ?? []);
    expect([...new Set(named)].filter((flag) => !known.has(flag))).toEqual([]);
  });

  it('docs/reference/exit-codes.md lists all exit codes', () => {
    const documented = [
      ...readText('docs/reference/exit-codes.md')
        .replace(/## Nodes[\s\S]*/, '')
        .matchAll(/^\| (\d+) \| /gm),
    ].map(([, code]) => Number(code));
    expect(documented).toEqual(Object.values(exitCodes));
  });
});
