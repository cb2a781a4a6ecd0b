import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { FIRST_RELEASE_FILE, NODE_NAME_FILE, STARTED_FILES } from '../common/servers.ts';
import { oldestCompatibleRelease, version } from '../common/version.ts';
import { readBootId } from '../platform/boot-id.ts';
import { lockFiles, openToLock } from '../platform/file-lock.ts';
import { flushDirectory } from '../platform/flush-directory.ts';
import { restoreCheckpoint } from './lmdb-checkpoint.ts';
import { StoreFull } from './port.ts';

/** Thrown if the data directory can't be used. The message contains the reason and a solution. */
export class DataDirectoryError extends Error {
  override readonly name = 'DataDirectoryError';
}

/** File system types of tmpfs and ramfs (see `statfs(2)`), which only exist in memory. */
const IN_MEMORY: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]);

/** Whether the directory is lost when the machine restarts. */
export const isInMemory = (directory: string): boolean => IN_MEMORY.has(statfsSync(directory).type);

/** Returns a string that identifies a directory on this machine. A copy of the directory has a different string. */
export function dataDirectoryKey(directory: string): string {
  const { dev, ino } = statSync(directory);
  return `${dev}-${ino}`;
}

/** Dkron's default data directory. */
const DKRON_DEFAULT = 'dkron.data';

/**
 * Finds Dkron data that can be imported before the first start, in this node's directory or in Dkron's default
 * directory. Null if there is none, or if the node has started before.
 */
export function findUnimportedDkronData(directory: string): string | null {
  if (['log', 'state'].some((store) => existsSync(join(directory, store, 'data.mdb')))) return null;
  const candidates = [directory, resolve(DKRON_DEFAULT)];
  return candidates.find((candidate) => existsSync(join(candidate, 'raft', 'raft.db'))) ?? null;
}

/**
 * Stores the node's name in its data directory. Attempts are assigned to a node by name, so the name must stay the
 * same even if the node's container is created again and gets a new host name.
 */
export const storeNodeName = (directory: string, name: string): void => note(directory, NODE_NAME_FILE, name);

export const wasUsedBefore = (directory: string): boolean =>
  STARTED_FILES.some((name) => existsSync(join(directory, name)));

/** Must be called before anything else is stored in the directory. */
export function storeFirstRelease(directory: string): void {
  if (!wasUsedBefore(directory)) note(directory, FIRST_RELEASE_FILE, version);
}

/** Name of a file that exists if the node last ran as an agent. Its log, if there is one, is then out of date. */
const AGENT_FILE = 'ran-as-agent';

export const hasRunAsAgent = (directory: string): boolean => existsSync(join(directory, AGENT_FILE));

/** Records whether the node now runs as a server or as an agent. */
export function storeRole(directory: string, role: 'server' | 'agent'): void {
  if (role === 'agent') note(directory, AGENT_FILE, 'The last node that used this directory was an agent');
  else rmSync(join(directory, AGENT_FILE), { force: true });
}

/**
 * Name of the file that contains the oldest release that can open the directory. Directories from releases before 0.2.0
 * don't have this file.
 */
const RELEASE_FILE = 'oldest-release';

/**
 * Stores the oldest release that can open the directory. Must be called before a node starts to write. If the file
 * already contains a newer release, it isn't changed.
 */
export function storeOldestRelease(directory: string, release: string = oldestCompatibleRelease): void {
  const kept = oldestReleaseOf(directory);
  if (kept === null || compareReleases(kept, release) < 0) note(directory, RELEASE_FILE, release);
}

/**
 * Refuses a state of an earlier release if the disk lacks the space to convert it. Must be called before
 * `storeOldestRelease`, so that the earlier release can still use the directory.
 */
export function checkRoomForConversion(directory: string, freeBytes = freeBytesOf(directory)): void {
  const stored = oldestReleaseOf(directory);
  if (stored !== null && compareReleases(stored, oldestCompatibleRelease) >= 0) return;
  // The new records mostly reuse the space of the old ones, but a follower then receives a copy of the leader's state.
  const neededBytes = statSync(join(directory, 'state', 'data.mdb'), { throwIfNoEntry: false })?.size ?? 0;
  if (freeBytes >= neededBytes) return;
  const mib = (bytes: number): number => Math.ceil(bytes / 2 ** 20);
  throw new DataDirectoryError(
    `converting the data in ${directory} needs ${mib(neededBytes)} MiB of free disk space, but only ${mib(freeBytes)} MiB are free: free disk space, or start the previous release again. The data is unchanged`,
  );
}

function freeBytesOf(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

/**
 * Ensures that older releases refuse the directory, even after a power failure. Must be called before data is converted.
 * Throws `StoreFull`.
 */
export async function flushOldestRelease(directory: string): Promise<void> {
  storeOldestRelease(directory);
  const stored = oldestReleaseOf(directory);
  if (stored === null || compareReleases(stored, oldestCompatibleRelease) < 0) throw new StoreFull('the disk is full');
  await flushDirectory(directory);
}

/**
 * Returns the release in `RELEASE_FILE`, or null if the file doesn't exist or is damaged. A damaged file is ignored,
 * because the installed release can nearly always read the data.
 */
function oldestReleaseOf(directory: string): string | null {
  const path = join(directory, RELEASE_FILE);
  const release = existsSync(path) ? readFileSync(path, 'utf8').trim() : '';
  return /^\d+\.\d+\.\d+$/.test(release) ? release : null;
}

/**
 * Checks that this release can read the data, before anything is written. Without this check, an older release would
 * fail at the first unknown record, or misinterpret it.
 */
function refuseLaterData(directory: string): void {
  const oldest = oldestReleaseOf(directory);
  if (oldest === null || compareReleases(oldest, version) <= 0) return;
  throw new DataDirectoryError(
    `the data in ${directory} requires Carillon ${oldest} or newer, but this is ${version}: install a newer version, or restore a backup into an empty directory`,
  );
}

/** Compares the parts of the version numerically, so 1.10.0 is greater than 1.9.2. */
function compareReleases(one: string, other: string): number {
  const [first, second] = [one, other].map((release) => release.split('.').map((part) => Number.parseInt(part, 10)));
  for (const at of [0, 1, 2]) {
    const difference = (first?.[at] ?? 0) - (second?.[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

function note(directory: string, file: string, text: string): void {
  const path = join(directory, file);
  const unfinished = `${path}.part`;
  try {
    if (existsSync(path) && readFileSync(path, 'utf8') === `${text}\n`) return;
    writeFileSync(unfinished, `${text}\n`, { mode: 0o640, flush: true });
    renameSync(unfinished, path);
  } catch (error) {
    if (!isLackOfSpace(error)) throw new DataDirectoryError(`${path} can't be written: ${reasonOf(error)}`);
  }
}

const LOCK_FILE = 'carillon.lock';
/** Name of a file that is locked while a node is running. The file itself is never deleted. */
const LOCKED_FILE = 'carillon.held';

/** The process that uses a directory. Its start time distinguishes it from a later process with the same PID. */
interface Holder {
  readonly pid: number;
  readonly startTicks: string;
  /** The host name, which is different in each container. Not set by earlier releases. */
  readonly host?: string;
}

/** Name of a file that is created after a crash and deleted once all stores have been checked. */
const UNCHECKED_FILE = 'unchecked-stores';

/**
 * Whether the last process that used the directory crashed or was killed, possibly because of a damaged store. Must be
 * called before `takeDataDirectory`. The result remains true until `markStoresChecked` is called.
 */
export function hasUncheckedStores(directory: string): boolean {
  if (existsSync(join(directory, UNCHECKED_FILE))) return true;
  const path = join(directory, LOCK_FILE);
  const holder = read(path);
  if (!existsSync(path) || (holder !== null && isAlive(holder))) return false;
  note(directory, UNCHECKED_FILE, 'The stores have to be read before they are used');
  return true;
}

/** Records that the stores are readable. */
export const markStoresChecked = (directory: string): void => rmSync(join(directory, UNCHECKED_FILE), { force: true });

/**
 * Creates the data directory and locks it, because two nodes would destroy each other's data. The lock of a dead
 * process is taken over. If necessary, restores the state to its last checkpoint, which must be done before the store
 * is opened. Returns a function that releases the lock.
 */
export function takeDataDirectory(directory: string): () => void {
  refuseLaterData(directory);
  const path = join(directory, LOCK_FILE);
  const descriptor = openDirectory(directory);
  const file = openLocked(directory);
  if (file === 'held') {
    closeAll(descriptor);
    throw inUse(directory, read(path));
  }
  try {
    // The kernel's lock also works between containers. Without it, only the lock file protects the directory.
    const lock = lockFiles(descriptor, file);
    if (lock === 'held') throw inUse(directory, read(path));
    takeLockFile(directory, path, lock === 'taken');
    restoreCheckpoint(join(directory, 'state'), readBootId());
  } catch (error) {
    closeAll(descriptor, file);
    throw error;
  }
  return () => {
    try {
      rmSync(path, { force: true });
    } catch {
      // The lock file remains if the disk is missing or read-only. The next start detects that the process named in the
      // file has ended.
    }
    closeAll(descriptor, file);
  };
}

const closeAll = (...descriptors: readonly (number | null)[]): void => {
  for (const descriptor of descriptors) if (descriptor !== null) closeSync(descriptor);
};

/** Returns null if the disk is full. */
function openLocked(directory: string): number | 'held' | null {
  const path = join(directory, LOCKED_FILE);
  try {
    return openToLock(path, 0o640);
  } catch (error) {
    if (isLackOfSpace(error)) return null;
    throw new DataDirectoryError(`${path} can't be written: ${reasonOf(error)}; check --data-dir`);
  }
}

function openDirectory(directory: string): number {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o750 });
    return openSync(directory, 'r');
  } catch (error) {
    throw new DataDirectoryError(
      `the data directory ${directory} can't be created: ${reasonOf(error)}; check --data-dir`,
    );
  }
}

/**
 * Writes the lock file with the PID of this process. If `isLocked` is true, the kernel's lock already protects the
 * directory, and the lock file only tells users which process uses the directory.
 */
function takeLockFile(directory: string, path: string, isLocked: boolean): void {
  const self: Holder = { pid: process.pid, startTicks: startTicksOf(process.pid) ?? '', host: hostname() };
  if (create(path, self, isLocked)) return;
  const holder = read(path);
  // Without a start time, the PID may belong to any later process, so it only counts if there is no other lock.
  const isStale = holder === null || (isLocked && holder.startTicks === '') || !isAlive(holder);
  if (!isStale) throw inUse(directory, holder);
  rmSync(path, { force: true });
  if (!create(path, self, isLocked)) throw inUse(directory, read(path));
}

function inUse(directory: string, holder: Holder | null): DataDirectoryError {
  const host = holder?.host === undefined ? '' : ` on ${holder.host}`;
  const who = holder === null ? 'another process' : `process ${holder.pid}${host}`;
  return new DataDirectoryError(
    `the data directory ${directory} is in use by ${who}: stop that process, or set another --data-dir`,
  );
}

function create(path: string, holder: Holder, isLocked: boolean): boolean {
  try {
    writeFileSync(path, JSON.stringify(holder), { flag: 'wx', mode: 0o640 });
    return true;
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : null;
    if (code === 'EEXIST') return false;
    // A node must be able to start even if the disk is full, so that users can delete jobs and attempts.
    if (isLocked && isLackOfSpace(error)) return true;
    throw new DataDirectoryError(`${path} can't be written: ${reasonOf(error)}; check --data-dir`);
  }
}

const isLackOfSpace = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && (error.code === 'ENOSPC' || error.code === 'EDQUOT');

/** Reads the lock file. Returns null if it is incomplete or has an unexpected format. */
function read(path: string): Holder | null {
  try {
    const { pid, startTicks, host } = JSON.parse(readFileSync(path, 'utf8')) as Partial<Holder>;
    if (typeof pid !== 'number' || typeof startTicks !== 'string') return null;
    return typeof host === 'string' ? { pid, startTicks, host } : { pid, startTicks };
  } catch {
    return null;
  }
}

function isAlive(holder: Holder): boolean {
  if (holder.startTicks !== '') return startTicksOf(holder.pid) === holder.startTicks;
  try {
    process.kill(holder.pid, 0);
    return holder.pid !== process.pid;
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'EPERM';
  }
}

/**
 * Returns the start time of a process (field 22 of /proc/PID/stat). Null if there is no such process, or no /proc. A
 * zombie process counts as ended: it no longer uses the directory, but in a container it may remain forever.
 */
function startTicksOf(pid: number): string | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const [state, ...others] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return state === 'Z' || state === 'X' ? null : (others[18] ?? null);
  } catch {
    return null;
  }
}

const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
