import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { StringMap } from '../../common/string-map.ts';
import { windowsCommand } from '../windows/command.ts';
import { WindowsLauncher } from '../windows/launcher.ts';
import { withoutModulesOfPwsh } from '../windows/module-path.ts';
import { fromConsoleCodePage, OutputDecoder } from '../windows/output-decoder.ts';
import { WindowsProcessTable } from '../windows/process-table.ts';
import type { JobCommand, JobScript, Launcher } from './launcher.ts';
import { LinuxProcessTable, type ProcessTable } from './process-table.ts';
import { PsProcessTable } from './ps-process-table.ts';

/** How this operating system runs the programs of jobs. */
export interface JobSystem {
  /** The names of the agent's environment variables that jobs inherit. They are documented in docs/reference/executors.md. */
  readonly inheritedNames: RegExp;
  /** Returns the value that jobs get for an inherited variable. */
  inheritedValue(name: string, value: string): string;
  /** The variables that describe the user, and that jobs get even if the agent doesn't have them. */
  readonly userVariables: readonly string[];
  openProcessTable(): ProcessTable;
  /** Returns the launcher that this system needs. Null if it starts processes as Unix does. */
  openLauncher(table: ProcessTable): Launcher | null;
  /** Reads the command of a job. Null if this system splits commands into words as Unix does. */
  readCommand(config: StringMap, script: JobScript | null, inherited: ReadonlyMap<string, string>): JobCommand | null;
  /** Returns the argument of a launch plan with which a program gets this path. */
  pathArgument(path: string): string;
  /** Folders for temporary files, the preferred one first. */
  temporaryFolders(): readonly string[];
  /** Converts the file with values that a job has written. */
  decodeValues(file: Uint8Array): Uint8Array;
}

const unixNames = 'PATH HOME LANG LANGUAGE LC_[A-Z]+ TZ USER LOGNAME SHELL TMPDIR TEMP TMP USERNAME';
const windowsNames = `SystemRoot SystemDrive WINDIR ComSpec PATHEXT PSModulePath OS COMPUTERNAME NUMBER_OF_PROCESSORS
  PROCESSOR_ARCHITECTURE USERDOMAIN USERPROFILE HOMEDRIVE HOMEPATH APPDATA LOCALAPPDATA PUBLIC ALLUSERSPROFILE ProgramData
  (?:Common)?Program(?:Files|Files\\(x86\\)|W6432)`;

const anyOf = (names: string): RegExp => new RegExp(`^(?:${names.split(/\s+/).join('|')})$`, 'i');

const unix: JobSystem = {
  inheritedNames: anyOf(unixNames),
  inheritedValue: (_name, value) => value,
  userVariables: ['HOME', 'LOGNAME', 'USER'],
  openProcessTable: () => (existsSync('/proc/self/stat') ? new LinuxProcessTable() : new PsProcessTable()),
  openLauncher: () => null,
  readCommand: () => null,
  pathArgument: (path) => path,
  temporaryFolders: () => [tmpdir(), '/tmp'],
  decodeValues: (file) => file,
};

const windows: JobSystem = {
  inheritedNames: anyOf(`${unixNames} ${windowsNames}`),
  inheritedValue: (name, value) => (/^PSModulePath$/i.test(name) ? withoutModulesOfPwsh(value) : value),
  userVariables: [],
  openProcessTable: () => new WindowsProcessTable(),
  openLauncher: (table) => (table instanceof WindowsProcessTable ? new WindowsLauncher(table) : null),
  readCommand(config, script, inherited) {
    const [, systemRoot = 'C:\\Windows'] = [...inherited].find(([name]) => /^SystemRoot$/i.test(name)) ?? [];
    return windowsCommand(config, { system: systemRoot, agent: process.cwd() }, script);
  },
  pathArgument: (path) => `"${path}"`,
  temporaryFolders: () => [tmpdir(), `${process.env.SystemRoot ?? 'C:\\Windows'}\\Temp`],
  // The redirections of Windows PowerShell write UTF-16, and those of cmd the code page.
  decodeValues(file) {
    const decoder = new OutputDecoder(fromConsoleCodePage);
    const text = Buffer.concat([decoder.add(file), decoder.end()]).toString();
    // In cmd, `echo a=1 >> FILE` also writes the space before the redirection.
    return Buffer.from(text.replaceAll(' \r\n', '\r\n'));
  },
};

export const jobSystem: JobSystem = process.platform === 'win32' ? windows : unix;
