import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { windowsCommand } from '../../../../../src/platform/windows/command.ts';

function lineOf(config: Readonly<Record<string, string>>): string {
  const command = windowsCommand(config, 'C:\\Windows');
  return command.ok ? [command.argumentZero, ...command.args].join(' ') : command.error;
}

/** Reads one argument by the rules in Microsoft's "Parsing C command-line arguments". Null if more arguments follow. */
function readArgument(line: string): string | null {
  let [text, isQuoted] = ['', false];
  for (const [part, slashes] of line.matchAll(/(\\*)"|[^"]/g)) {
    if (slashes === undefined && !isQuoted && /\s/.test(part)) return null;
    text += slashes === undefined ? part : slashes.slice(0, Math.floor(slashes.length / 2));
    if (slashes !== undefined && slashes.length % 2 === 1) text += '"';
    else if (slashes !== undefined) isQuoted = !isQuoted;
  }
  return text;
}

const cmd = '"C:\\Windows\\System32\\cmd.exe" /d';

describe('the command line of a job on Windows', () => {
  it.each([
    ['', '"C:\\a b\\x.exe" "c"\n', `${cmd} /s /c ""C:\\a b\\x.exe" "c""`],
    ['CMD.EXE /v:on', 'echo !A!', `${cmd} /v:on /s /c "echo !A!"`],
    ['false', '"C:\\a b\\x.exe"  "c d" \\e', '"C:\\a b\\x.exe" "c d" \\e'],
    [
      'powershell -ExecutionPolicy Bypass',
      'echo "a"',
      '"C:\\Windows\\System32\\WindowsPowerShell\\v1.0\\powershell.exe" -NoProfile -NonInteractive -ExecutionPolicy Bypass -Command "echo \\"a\\""',
    ],
    ['"C:\\P 7\\pwsh.exe"', 'ls', '"C:\\P 7\\pwsh.exe" -NoProfile -NonInteractive -Command "ls"'],
    ['bash', 'ls', '"bash" -c "ls"'],
    ['bash -lc', 'ls', '"bash" -lc "ls"'],
  ])('with the shell %j and the command %j', (shell, command, line) => {
    expect(lineOf({ shell, command })).toBe(line);
  });

  it.each([
    [{ command: 'echo a\necho b' }, 'cmd only runs one line'],
    [{ command: 'run.bat a', shell: 'false' }, 'run.bat is a batch file'],
    [{ command: ' ' }, 'Command missing'],
    [{ command: 'a\0b' }, 'zero byte'],
  ])('is refused for %j', (config, error) => {
    expect(lineOf(config)).toContain(error);
  });

  it('passes each script to PowerShell as one unchanged argument', () => {
    const script = fc.string({ unit: fc.constantFrom(...'a \n"\'\\$%&ü') }).filter((text) => text.trim() !== '');
    fc.assert(
      fc.property(script, (command) => {
        const [, argument = ''] = lineOf({ shell: 'pwsh', command }).split(' -Command ');
        expect(readArgument(argument)).toBe(command.trim());
      }),
    );
  });
});
