import { win32 } from 'node:path';
import { languageFlagOf } from '../../common/language-flags.ts';
import { defaultShell, shellWithPipefail } from '../../common/shells.ts';
import type { StringMap } from '../../common/string-map.ts';
import { parseGoBool } from '../../encoding/go-text.ts';
import type { JobCommand, JobScript } from '../processes/launcher.ts';

/** The settings of the `shell` executor that need features of Unix, and what to do instead. */
const unsupported: Readonly<Record<string, string>> = {
  su: 'Remove it, and run the agent as that user',
  mem_limit: 'Remove it, or run the job on Linux',
};

const refuse = (reason: string): JobCommand => ({ ok: false, error: `shell: ${reason}` });

export interface WindowsFolders {
  /** The folder of Windows. */
  readonly system: string;
  /** The working directory of the agent. */
  readonly agent: string;
}

/**
 * Returns the command line of a job. A program on Windows gets a single line and splits it itself, so the text of the
 * user is passed on unchanged.
 */
export function windowsCommand(
  config: StringMap,
  folders: WindowsFolders,
  script: JobScript | null = null,
): JobCommand {
  const command = commandOf(config, folders.system, script);
  const directory = win32.resolve(folders.agent, config.cwd ?? '');
  // cmd only prints a warning, and then runs the command in the folder of Windows, where it may delete the wrong files.
  if (command.ok && nameOf(command.program) === 'cmd' && directory.startsWith('\\'))
    return refuse(
      `cmd can't start in ${directory}, because it needs a folder with a drive letter. Set "shell": "powershell", or set cwd to a local folder and use full paths in the command`,
    );
  return command;
}

const nameOf = (program: string): string =>
  win32
    .basename(program)
    .toLowerCase()
    .replace(/\.exe$/, '');

function commandOf(config: StringMap, systemRoot: string, script: JobScript | null): JobCommand {
  for (const [key, advice] of Object.entries(unsupported))
    if ((config[key] ?? '') !== '') return refuse(`${key} is not supported on Windows. ${advice}`);
  const command = (config.command ?? '').trim();
  const shell = (config.shell ?? '').trim();
  if (command === '') return refuse('Command missing');
  if (`${shell}${command}`.includes('\0')) return refuse('the command contains a zero byte');
  if (script !== null) return withInterpreter(script, systemRoot);
  const isWanted = parseGoBool(['', defaultShell, shellWithPipefail].includes(shell) ? 'true' : shell);
  if (isWanted.ok && !isWanted.value) return withoutShell(command);
  const { program, rest } = splitProgram(isWanted.ok ? 'cmd' : shell);
  const name = nameOf(program);
  // Windows would search the job's working directory first, so its own shells are started by their paths.
  const inSystem = (path: string): string =>
    win32.basename(program) === program ? win32.join(systemRoot, 'System32', path) : program;
  if (name === 'cmd') return inCmd(inSystem('cmd.exe'), rest, command);
  if (name === 'powershell') return inPowerShell(inSystem('WindowsPowerShell/v1.0/powershell.exe'), rest, command);
  if (name === 'pwsh') return inPowerShell(program, rest, command);
  const flag = languageFlagOf(name) ?? '-c';
  const hasFlag = /(?:^|\s)-[a-z]*c[a-z]*$/.test(rest) || rest.split(' ').at(-1) === flag;
  return started(program, rest, hasFlag ? '' : flag, quoteArgument(command));
}

/** Windows has neither `/usr/bin` nor `env`, so the interpreter is found by its name, as Git and Python's launcher do. */
function withInterpreter({ words, text }: JobScript, systemRoot: string): JobCommand {
  const line = words.join(' ').replace(/^(?:\S*\/)?env (?:-S ?)?/, '');
  const shell = line.replace(/^\/\S*\//, '');
  const { program, rest } = splitProgram(shell);
  // PowerShell reads the `#!` line as a comment, and its attempt policy may forbid files.
  if (['powershell', 'pwsh'].includes(nameOf(program))) return commandOf({ shell, command: text }, systemRoot, null);
  if (nameOf(program) === 'cmd')
    return refuse("cmd can't run a script with a #! line. Use a batch file, or PowerShell");
  return { ...started(program, rest), script: text };
}

function withoutShell(command: string): JobCommand {
  const { program, rest } = splitProgram(command);
  return /\.(?:bat|cmd)$/i.test(program)
    ? refuse(`${program} is a batch file, which needs cmd. Remove "shell": "false"`)
    : started(program, rest);
}

/**
 * With `/s`, cmd removes the outer quotes and keeps all others. It doesn't understand escaped quotes. `/d` skips the
 * AutoRun commands of the registry. Everything after a line break would be dropped without an error.
 */
const inCmd = (program: string, options: string, command: string): JobCommand =>
  /[\r\n]/.test(command)
    ? refuse('cmd only runs one line. Join the lines with &&, use a batch file, or set "shell": "powershell"')
    : started(program, '/d', options, '/s', '/c', `"${command}"`);

/**
 * `-Command` must be the last option (about_PowerShell_exe). `-EncodedCommand` would need no quoting, but with it,
 * PowerShell writes errors as XML. With `-NonInteractive`, a prompt fails instead of waiting forever.
 */
const inPowerShell = (program: string, options: string, command: string): JobCommand =>
  started(program, '-NoProfile', '-NonInteractive', options, '-Command', quoteArgument(strictScript(command)));

/** Statements that PowerShell only accepts at the beginning of a script, and comments between them. */
const usingStatements =
  /^(?:(?:\s|#[^\n]*\n|<#(?:(?!#>)[\s\S])*#>)*using\s+(?:namespace|module|assembly)\s[^;\n]*[;\n])*/i;

/**
 * As in GitHub Actions, the script fails at the first error of a cmdlet, or with the exit code of its last program. It
 * also prints UTF-8, because the code page lacks most characters. (The constrained language mode forbids this setting.)
 * The script is a block, so that it may begin with `param`. Its line numbers stay the same.
 */
function strictScript(script: string): string {
  const [usings = ''] = usingStatements.exec(script) ?? [];
  const inUtf8 = 'try { [Console]::OutputEncoding = [Text.UTF8Encoding]::new() } catch { $Error.Clear() }';
  // `exit` would discard a table whose columns PowerShell is still measuring.
  const exit = 'if (Test-Path variable:LASTEXITCODE) { $Host.SetShouldExit($LASTEXITCODE) }';
  return `${usings}$ErrorActionPreference = 'Stop'; ${inUtf8}; . {${script.slice(usings.length)}\n}; ${exit}`;
}

const started = (program: string, ...parts: readonly string[]): Extract<JobCommand, { ok: true }> => ({
  ok: true,
  program,
  argumentZero: `"${program}"`,
  args: parts.filter((part) => part !== ''),
});

/** As in `CreateProcess`, the program ends at its closing quote or at the first space. Backslashes are plain text. */
function splitProgram(line: string): { readonly program: string; readonly rest: string } {
  const [whole = '', quoted, bare = ''] = /^"([^"]*)"?|^(\S*)/.exec(line) ?? [];
  return { program: quoted ?? bare, rest: line.slice(whole.length).trim() };
}

/** Quotes a text so that the C runtime reads it as one argument. There, backslashes are only special before a quote. */
function quoteArgument(text: string): string {
  const escaped = text.replace(/\\+"?|"/g, (found: string, at: number) => {
    if (found.endsWith('"')) return `${found.slice(0, -1).repeat(2)}\\"`;
    return at + found.length === text.length ? found.repeat(2) : found;
  });
  return `"${escaped}"`;
}
