/** What the operating system provides. Code outside of this folder asks for a feature, never for a system's name. */
export interface System {
  /** Whether /proc, bash and named pipes work as pre-forked shells and the guard of a node need them. */
  readonly hasHelperShells: boolean;
  /** Whether jobs can run in a keeper, which is found and reached through /proc. */
  readonly hasKeepers: boolean;
  readonly hasNamedPipes: boolean;
  /** Whether the event loop reports that the last writer has closed a named pipe. */
  readonly reportsEndOfPipes: boolean;
  /** Whether a detached child leads a process group, which can be signalled as a whole. */
  readonly hasProcessGroups: boolean;
  /** Whether a socket has a file descriptor, which a child process can inherit. */
  readonly hasSocketDescriptors: boolean;
  /** Whether the kernel tells which user is at the other end of a TCP connection on this machine. */
  readonly tellsSocketOwners: boolean;
  /** Whether the mode of a file shows who may read it. */
  readonly hasFileModes: boolean;
  readonly canFlushDirectories: boolean;
  /** The signals, other than SIGINT, that request a process to stop. */
  readonly stopSignals: readonly NodeJS.Signals[];
  /** The socket of the system log. Null if it is unknown. */
  readonly logSocket: string | null;
  /** Whether /etc exists, and only administrators can create files in it. */
  readonly hasEtc: boolean;
  /** The data directory of the service that Carillon's service file for this system starts. */
  readonly serviceData: string;
  /** Whether programs print in a code page, and replace or drop the characters that it lacks. */
  readonly hasCodePages: boolean;
}

const linux: System = {
  hasHelperShells: true,
  hasKeepers: true,
  hasNamedPipes: true,
  reportsEndOfPipes: true,
  hasProcessGroups: true,
  hasSocketDescriptors: true,
  tellsSocketOwners: true,
  hasFileModes: true,
  canFlushDirectories: true,
  stopSignals: ['SIGTERM'],
  logSocket: '/dev/log',
  hasEtc: true,
  serviceData: '/var/lib/carillon',
  hasCodePages: false,
};

const otherUnix: System = {
  ...linux,
  hasHelperShells: false,
  hasKeepers: false,
  tellsSocketOwners: false,
  logSocket: null,
};

/** On macOS, kqueue reports no event when the last writer closes a named pipe. Go doesn't poll them for this reason. */
const macOs: System = { ...otherUnix, reportsEndOfPipes: false, serviceData: '/var/db/carillon' };

const windows: System = {
  hasHelperShells: false,
  hasKeepers: false,
  hasNamedPipes: false,
  reportsEndOfPipes: true,
  hasProcessGroups: false,
  hasSocketDescriptors: false,
  tellsSocketOwners: false,
  // Node.js reports each file as readable by all users, whatever its access control list says.
  hasFileModes: false,
  // The attempt fails with EPERM. NTFS logs changes of directories in order, and writes this log when a file is flushed.
  canFlushDirectories: false,
  // Windows has no SIGTERM. Service wrappers send Ctrl-C, which is SIGINT, or Ctrl-Break.
  stopSignals: ['SIGBREAK'],
  logSocket: null,
  // The path would mean C:\etc, which each user may create.
  hasEtc: false,
  serviceData: 'C:\\Program Files\\Carillon\\carillon.data',
  hasCodePages: true,
};

export const systems: Partial<Record<NodeJS.Platform, System>> = { linux, darwin: macOs, win32: windows };

export const system: System = systems[process.platform] ?? otherUnix;

/** The system and the processor, as in the names of packages with binaries: `linux-x64`. */
export const binaryTarget = `${process.platform}-${process.arch}`;

/** Returns the paths of files or folders in /etc. Empty if the system has no such folder. */
export const inEtc = (...names: readonly string[]): readonly string[] =>
  system.hasEtc ? names.map((name) => `/etc/${name}`) : [];
