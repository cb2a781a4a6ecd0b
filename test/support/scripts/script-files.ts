import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

/**
 * With `REWRITE=1`, the results in the files are updated. Review the diff before you commit it, because these results
 * are what the tests expect.
 */
const rewrites = process.env.REWRITE === '1';

/**
 * Runs the commands of one file, from the first line to the last. `play` returns the result of a command, which is
 * below it in the file.
 */
export interface Script {
  play(command: string): readonly string[];
}

/** Runs one line of a script: the name of a command, and its arguments. */
export function runLine<Target, Result>(
  commands: Readonly<Record<string, (target: Target, words: readonly string[]) => Result>>,
  target: Target,
  line: string,
): Result {
  const [name = '', ...words] = line.split(/\s+/);
  const command = commands[name];
  if (command === undefined) throw new Error(`unknown command ${name}`);
  return command(target, words);
}

/** Returns the text with the current result below each command (`> ...`). Comments and empty lines are preserved. */
function replay(text: string, script: Script): string {
  const lines = text.split('\n').filter((line) => line.startsWith('> ') || line.startsWith('#') || line === '');
  const played: string[] = [];
  for (const line of lines) {
    played.push(line);
    try {
      if (line.startsWith('> ')) played.push(...script.play(line.slice(2)).map((said) => `  ${said}`));
    } catch (cause) {
      throw new Error(`the script has failed after:\n${played.slice(-20).join('\n')}`, { cause });
    }
  }
  return played.join('\n');
}

/** Defines a test for each text file in a folder. The files contain commands and their expected results. */
export function describeScripts(title: string, folder: URL, makeScript: () => Script): void {
  describe(title, () => {
    for (const name of readdirSync(folder).filter((file) => file.endsWith('.txt'))) {
      it(name, () => {
        const file = new URL(name, folder);
        const expected = readFileSync(file, 'utf8');
        const actual = replay(expected, makeScript());
        if (rewrites) writeFileSync(file, actual);
        else expect(actual).toBe(expected);
      });
    }
  });
}
