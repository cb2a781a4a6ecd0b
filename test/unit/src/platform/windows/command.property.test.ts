import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { windowsCommand } from '../../../../../src/platform/windows/command.ts';

function lineOf(config: Readonly<Record<string, string>>, agent = 'C:\\Carillon'): string {
  const command = windowsCommand(config, { system: 'C:\\Windows', agent });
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
      '"C:\\Windows\\System32\\WindowsPowerShell\\v1.0\\powershell.exe" -NoProfile -NonInteractive -ExecutionPolicy Bypass -Command "…echo \\"a\\"…"',
    ],
    ['"C:\\P 7\\pwsh.exe"', 'ls', '"C:\\P 7\\pwsh.exe" -NoProfile -NonInteractive -Command "…ls…"'],
    ['bash', 'ls', '"bash" -c "ls"'],
    ['node', '1', '"node" -e "1"'],
    ['python3 -u', '1', '"python3" -u -c "1"'],
    ['bash -lc', 'ls', '"bash" -lc "ls"'],
  ])('with the shell %j and the command %j', (shell, command, line) => {
    expect(lineOf({ shell, command }).replace(/\$ErrorAction.*?\. \{(.*)\n.*\}/, '…$1…')).toBe(line);
  });

  it.each([
    ['/usr/bin/env python3', { program: 'python3', args: [], script: 'text' }],
    ['/usr/bin/env -S bash -e', { program: 'bash', args: ['-e'], script: 'text' }],
    ['/bin/sh -e', { program: 'sh', args: ['-e'], script: 'text' }],
    ['C:\\Python\\python.exe -u', { program: 'C:\\Python\\python.exe', args: ['-u'], script: 'text' }],
    ['/usr/bin/env pwsh', { program: 'pwsh', args: expect.arrayContaining([expect.stringContaining('{text')]) }],
    ['cmd', { error: expect.stringContaining("cmd can't run a script") }],
  ])('finds the interpreter of #!%s', (line, expected) => {
    const script = { words: line.split(' '), text: 'text' };
    expect(windowsCommand({ command: 'text' }, { system: 'C:\\Windows', agent: 'C:\\' }, script)).toMatchObject(
      expected,
    );
  });

  it.each([
    [{ command: 'echo a\necho b' }, 'cmd only runs one line'],
    [{ command: 'run.bat a', shell: 'false' }, 'run.bat is a batch file'],
    [{ command: ' ' }, 'Command missing'],
    [{ command: 'a\0b' }, 'zero byte'],
  ])('is refused for %j', (config, error) => {
    expect(lineOf(config)).toContain(error);
  });

  it.each([
    [{ cwd: '\\\\files\\exports' }, 'C:\\Carillon'],
    [{ cwd: '//files/exports', shell: 'cmd /v:on' }, 'C:\\Carillon'],
    [{ cwd: '\\\\?\\D:\\exports' }, 'C:\\Carillon'],
    [{ cwd: '\\\\files\\exports', shell: 'false', command: 'CMD.exe /c del /q *.log' }, 'C:\\Carillon'],
    [{ cwd: 'exports' }, '\\\\files\\carillon'],
    [{}, '\\\\files\\carillon'],
  ])('is refused if cmd would leave the folder: %j with an agent in %s', (config, agent) => {
    expect(lineOf({ command: 'del /q *.log', ...config }, agent)).toMatch(/^shell: cmd can't start in \\\\/);
  });

  it.each([{ cwd: 'D:\\exports' }, { shell: 'pwsh' }, { shell: 'false' }])(
    'is accepted for %j, even if the agent is in a network folder',
    (config) => expect(lineOf({ command: 'job', ...config }, '\\\\files\\carillon')).toMatch(/^"/),
  );

  it('passes each script to PowerShell unchanged, within one argument', () => {
    const script = fc.string({ unit: fc.constantFrom(...'a \n"\'\\$%&ü') }).filter((text) => text.trim() !== '');
    fc.assert(
      fc.property(script, (command) => {
        const [, argument = ''] = lineOf({ shell: 'pwsh', command }).split(' -Command ');
        expect(readArgument(argument)).toContain(`. {${command.trim()}\n}`);
      }),
    );
  });
});
