import { expect, it } from 'vitest';
import { changes, commandsWithoutRow, reads } from '../../../bench/features/rows.ts';
import { allCommands, commandTable } from '../../../src/cli/program/command-table.ts';
import { findCommand } from '../../../src/cli/program/other-names.ts';
import type { CliHost } from '../../../src/cli/program/types.ts';
import { buildProgram } from '../../support/cli/program.ts';

const program = buildProgram({} as CliHost);
const commands = allCommands(commandTable(program))
  .filter(({ children }) => children.length === 0)
  .map(({ path }) => path.slice(1).join(' '));
const timed = [...reads, ...changes]
  .filter(({ line }) => line.startsWith('carillon '))
  .map(({ line }) =>
    commandTable(findCommand(program, line.split(' ').slice(1))[0])
      .path.slice(1)
      .join(' '),
  );
const covers = (name: string, command: string): boolean => `${command} `.startsWith(`${name} `);

it('each command has a row in the suite `features`, or a reason why it has none', () => {
  const excused = [...commandsWithoutRow.keys()];
  const untimed = commands.filter((command) => !timed.includes(command));
  expect(untimed.filter((command) => !excused.some((name) => covers(name, command)))).toEqual([]);
  expect(excused.filter((name) => !untimed.some((command) => covers(name, command)))).toEqual([]);
});
