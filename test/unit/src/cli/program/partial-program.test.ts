import { expect, it } from 'vitest';
import { allCommands, commandTable } from '../../../../../src/cli/program/command-table.ts';
import { findCommand } from '../../../../../src/cli/program/other-names.ts';
import { loadProgram } from '../../../../../src/cli/program/program.ts';
import type { CliHost } from '../../../../../src/cli/program/types.ts';
import { buildProgram } from '../../../../support/cli/program.ts';

const host = {} as CliHost;
const whole = buildProgram(host);
const paths = allCommands(commandTable(whole)).map(({ path }) => path.slice(1));
const isWhole = async (words: readonly string[]): Promise<boolean> =>
  (await loadProgram(words, host)).commands.length === whole.commands.length;

it('each command is the same whether it is loaded alone or with all others', async () => {
  for (const words of [...paths, ['leave'], ['raft'], ['keygen']]) {
    const [alone] = findCommand(await loadProgram(words, host), words);
    expect(commandTable(alone), words.join(' ')).toEqual(commandTable(findCommand(whole, words)[0]));
  }
});

it('only help, and commands that describe the others, load all commands', async () => {
  const loading: string[] = [];
  for (const words of [...paths, ['completion', 'names']]) if (await isWhole(words)) loading.push(words.join(' '));
  expect(loading.filter((line) => !/^completion(?! names)/.test(line)).sort()).toEqual(['', 'doc', 'jobs']);
});

it.each(['stat', 'jobs status', 'jobs ls', 'secrets why'])(
  'the word in "%s" is looked up among all commands',
  async (line) => {
    expect(await isWhole(line.split(' '))).toBe(true);
  },
);
