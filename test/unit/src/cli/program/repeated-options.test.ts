import { inspect } from 'node:util';
import type { Command, Option } from 'commander';
import { expect, it } from 'vitest';
import { findCommand } from '../../../../../src/cli/program/other-names.ts';
import type { CliHost } from '../../../../../src/cli/program/types.ts';
import { cli } from '../../../../support/cli/cli.ts';
import { buildProgram } from '../../../../support/cli/program.ts';

/** Options are only parsed, so nothing uses the host. */
const newProgram = (): Command => buildProgram({} as CliHost);

const optionsBelow = (command: Command, path: readonly string[]): (readonly [readonly string[], Option])[] => [
  ...command.options.filter(({ required }) => required).map((option) => [path, option] as const),
  ...command.commands.flatMap((child) => optionsBelow(child, [...path, child.name()])),
];

/** Options that say how, when or where a command works, and not on what. */
const setting =
  /<(time|duration|number|rule|zone|url|role|uuid|kind|field)>|--(cluster|ca-file|rpc-addr|context|data-dir|dir|output|timezone|command|name|note|kubernetes-cluster) |^pause --reason|^events --from|^agent /;

it('each option that selects something keeps both of two values, or refuses them', () => {
  const program = newProgram();
  const selecting = optionsBelow(program, [])
    .filter(([path, { flags }]) => !setting.test(`${path[0]} ${flags}`))
    .filter(([path, { long }]) => `${path.at(-1)} ${long}` !== 'import --host');
  expect(selecting.length).toBeGreaterThan(80);
  for (const [path, option] of selecting) {
    const [command] = findCommand(program, path);
    const made = ['a', 'b'].map((letter) => letter.repeat(12));
    const values = option.argChoices?.slice(0, 2) ?? made;
    const suffix = option.flags.includes('=') ? '=1' : '';
    let result: string;
    try {
      command.parseOptions(values.map((value) => `${option.long}=${value}${suffix}`));
      result = inspect(command.getOptionValue(option.attributeName()));
    } catch (error) {
      result = String(error);
    }
    for (const value of values) expect(result, `${path.join(' ')} ${option.long}`).toContain(value);
  }
});

it.each([
  ['pause --owner a --owner b', '--owner accepts one value, but got "a" and "b": run the command once for each'],
  ['pause --tag zone=a --tag zone=b', '--tag: zone can only have one value, but got "a" and "b"'],
])('refuses %s', async (line, message) => {
  expect(await cli(line.split(' '))).toMatchObject({ exitCode: 1, error: expect.stringContaining(message) });
});

it('uses the last value of other options, and accepts the same value twice', () => {
  const [runs] = findCommand(newProgram(), ['runs']);
  runs.parseOptions('--since 1h --since 2h --owner a --owner a'.split(' '));
  expect(runs.opts()).toMatchObject({ since: '2h', owner: 'a' });
});
