import { existsSync } from 'node:fs';
import type { StringMap } from '../../common/string-map.ts';
import { windowsCommand } from '../windows/command.ts';
import { WindowsLauncher } from '../windows/launcher.ts';
import { fromConsoleCodePage, OutputDecoder } from '../windows/output-decoder.ts';
import { WindowsProcessTable } from '../windows/process-table.ts';
import type { JobCommand, Launcher } from './launcher.ts';
import { LinuxProcessTable, PortableProcessTable, type ProcessTable } from './process-table.ts';

/** How this operating system runs the programs of jobs. */
export interface JobSystem {
  /** The names of the agent's environment variables that jobs inherit. They are documented in docs/reference/executors.md. */
  readonly inheritedNames: RegExp;
  /** The variables that describe the user, and that jobs get even if the agent doesn't have them. */
  readonly userVariables: readonly string[];
  openProcessTable(): ProcessTable;
  /** Returns the launcher that this system needs. Null if it starts processes as Unix does. */
  openLauncher(table: ProcessTable): Launcher | null;
  /** Reads the command of a job. Null if this system splits commands into words as Unix does. */
  readCommand(config: StringMap, inherited: ReadonlyMap<string, string>): JobCommand | null;
  /** Converts a text file that a job has written. */
  toUtf8(file: Uint8Array): Uint8Array;
}

const unixNames = 'PATH HOME LANG LANGUAGE LC_[A-Z]+ TZ USER LOGNAME SHELL TMPDIR TEMP TMP USERNAME';
const windowsNames = `SystemRoot SystemDrive WINDIR ComSpec PATHEXT PSModulePath OS COMPUTERNAME NUMBER_OF_PROCESSORS
  PROCESSOR_ARCHITECTURE USERDOMAIN USERPROFILE HOMEDRIVE HOMEPATH APPDATA LOCALAPPDATA PUBLIC ALLUSERSPROFILE ProgramData
  (?:Common)?Program(?:Files|Files\\(x86\\)|W6432)`;

const anyOf = (names: string): RegExp => new RegExp(`^(?:${names.split(/\s+/).join('|')})$`, 'i');

const unix: JobSystem = {
  inheritedNames: anyOf(unixNames),
  userVariables: ['HOME', 'LOGNAME', 'USER'],
  openProcessTable: () => (existsSync('/proc/self/stat') ? new LinuxProcessTable() : new PortableProcessTable()),
  openLauncher: () => null,
  readCommand: () => null,
  toUtf8: (file) => file,
};

const windows: JobSystem = {
  inheritedNames: anyOf(`${unixNames} ${windowsNames}`),
  userVariables: [],
  openProcessTable: () => new WindowsProcessTable(),
  openLauncher: (table) => (table instanceof WindowsProcessTable ? new WindowsLauncher(table) : null),
  readCommand(config, inherited) {
    const [, systemRoot = 'C:\\Windows'] = [...inherited].find(([name]) => /^SystemRoot$/i.test(name)) ?? [];
    return windowsCommand(config, systemRoot);
  },
  // The redirections of Windows PowerShell write UTF-16, and those of cmd the code page.
  toUtf8(file) {
    const decoder = new OutputDecoder(fromConsoleCodePage);
    return Buffer.concat([decoder.add(file), decoder.end()]);
  },
};

export const jobSystem: JobSystem = process.platform === 'win32' ? windows : unix;
