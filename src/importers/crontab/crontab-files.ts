import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { decodeLeniently } from '../../encoding/input-text.ts';
import type { CronKind } from './cron-environment.ts';
import { parseCrontab, switchMark, switchMarkOf } from './crontab.ts';

/** A crontab of a machine. */
export interface MachineCrontab {
  /**
   * Path of the file on its own machine, such as /etc/crontab. If the file system of that machine is mounted in a
   * folder here, the path doesn't contain this folder.
   */
  readonly path: string;
  readonly bytes: Buffer;
  readonly text: string;
  /** The user of the crontab. Null if the crontab has a column for the user. */
  readonly user: string | null;
}

export const anacrontab = '/etc/anacrontab';
/** The folders in which Debian, SUSE and Red Hat store the crontabs of users. Each file has the name of its user. */
const userFolders = ['/var/spool/cron/crontabs', '/var/spool/cron/tabs', '/var/spool/cron'];
/** The folder in which Alpine stores the crontabs of users. /var/spool/cron/crontabs is a link to it. */
const alpineFolder = '/etc/crontabs';
/**
 * Whether cron reads a file with this name in /etc/cron.d. It ignores other names, such as those of backups made by a
 * package manager.
 */
const isSystemName = (name: string, kind: CronKind): boolean =>
  kind === 'debian' ? /^[A-Za-z0-9_-]+$/.test(name) : !/^[.#]|~$|\.rpm(?:save|orig|new)$/.test(name);
/**
 * Whether a file with this name in a folder for the crontabs of users is a crontab, and not a backup or a temporary
 * file. User names may contain a dot, but BusyBox ignores their crontabs.
 */
const isUserName = (name: string, kind: CronKind): boolean =>
  kind === 'busybox' ? !name.includes('.') : !/^\.|^tmp\.|~$/.test(name);

/** Reads and writes the files of a machine. `root` is its root directory, which may be mounted from another machine. */
export class MachineFiles {
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  /** Reads a file. Returns undefined if it doesn't exist. */
  readonly read = (path: string): string | undefined => {
    const bytes = this.readBytes(path);
    return bytes === null ? undefined : decodeLeniently(bytes);
  };

  readBytes(path: string): Buffer | null {
    try {
      return readFileSync(join(this.root, path));
    } catch (error) {
      if (isMissing(error)) return null;
      throw error;
    }
  }

  /** Returns the paths of the files in a folder, including symbolic links to files. */
  readonly list = (folder: string): readonly string[] => {
    try {
      const names = readdirSync(join(this.root, folder)).sort();
      return names.map((name) => `${folder}/${name}`).filter((path) => this.#isFile(path));
    } catch (error) {
      if (isMissing(error)) return [];
      throw error;
    }
  };

  #isFile(path: string): boolean {
    return statSync(join(this.root, path), { throwIfNoEntry: false })?.isFile() === true;
  }

  /** Returns all crontabs that cron and anacron use on the machine. */
  crontabs(kind: CronKind): readonly MachineCrontab[] {
    const isBusybox = kind === 'busybox';
    const ofAnacron = this.hasUnusedAnacrontab() ? [] : [anacrontab];
    const ofPackages = this.#named('/etc/cron.d', (name) => isSystemName(name, kind));
    const system = isBusybox ? [] : ['/etc/crontab', ...ofAnacron, ...ofPackages];
    const folders = isBusybox && this.list(alpineFolder).length > 0 ? [alpineFolder] : userFolders;
    const own = folders.flatMap((folder) => this.#named(folder, (name) => isUserName(name, kind)));
    const all = [
      ...system.map((path) => ({ path, user: null })),
      ...own.map((path) => ({ path, user: basename(path) })),
    ];
    return all.flatMap(({ path, user }) => {
      const bytes = this.readBytes(path);
      return bytes === null ? [] : [{ path, user, bytes, text: decodeLeniently(bytes) }];
    });
  }

  /** Returns the files in /etc/cron.d that cron ignores because of their names, except for obvious backups. */
  misnamedCrontabs(kind: CronKind): readonly string[] {
    const isBackup = (name: string): boolean => !isSystemName(name, 'cronie') || /\.(?:dpkg|ucf)-\w+$/.test(name);
    return this.#named('/etc/cron.d', (name) => !isSystemName(name, kind) && !isBackup(name));
  }

  /**
   * Whether anacron was removed, but its crontab still exists. Then cron itself runs the scripts in folders such as
   * /etc/cron.daily, as specified in /etc/crontab.
   */
  hasUnusedAnacrontab(): boolean {
    const text = this.isMissing('/usr/sbin/anacron') ? this.read(anacrontab) : undefined;
    // `--undo` must still restore lines that were commented out before anacron was removed.
    return text !== undefined && !parseCrontab(text, true).entries.some(({ isSwitched }) => isSwitched);
  }

  /**
   * Whether it is certain that this file or folder doesn't exist on the machine. If `root` is a copy of only some
   * folders, such as /etc and /var, a file in another folder may exist although it wasn't copied.
   */
  readonly isMissing = (path: string): boolean => this.#exists('/usr/sbin') && !this.#exists(path);

  #exists(path: string): boolean {
    try {
      statSync(join(this.root, path));
      return true;
    } catch (error) {
      // The directory may exist, although even root has no access to it, for example a home directory on NFS or FUSE.
      return !isMissing(error);
    }
  }

  #named(folder: string, isTaken: (name: string) => boolean): readonly string[] {
    return this.list(folder).filter((path) => isTaken(basename(path)));
  }

  /** Returns why cron rejects a crontab because of its owner or mode. Null if both are right. */
  findPermissionProblem({ path, user }: MachineCrontab, kind: CronKind): string | null {
    const { uid, mode } = statSync(join(this.root, path));
    if (kind === 'cronie' && (mode & 0o7533) !== 0o400)
      return 'it is executable, or its group or other users can write to it';
    if (user !== null) return kind === 'cronie' || (mode & 0o7777) === 0o600 ? null : 'its mode is not 0600';
    // If `root` is a copy, all files may belong to the user who copied them.
    if (uid !== statSync(join(this.root, 'etc')).uid) return "it doesn't belong to root";
    return (mode & 0o022) === 0 ? null : 'its group or other users can write to it';
  }

  /** Whether the crontab file still has the content that was read. */
  isUnchanged({ path, bytes }: MachineCrontab): boolean {
    return this.readBytes(path)?.equals(bytes) === true;
  }

  /**
   * Writes a new version of a crontab. Cron loads it within a minute. If `copies` is a folder, the previous version is
   * saved there.
   */
  replace({ path }: Pick<MachineCrontab, 'path'>, bytes: Uint8Array, copies: string | null): void {
    try {
      this.#replace(path, bytes, copies);
    } catch (error) {
      throw new Error(`${path} can't be replaced (${error instanceof Error ? error.message : String(error)})`);
    }
  }

  #replace(path: string, bytes: Uint8Array, copies: string | null): void {
    const file = join(this.root, path);
    if (copies !== null) {
      const copy = join(copies, path);
      mkdirSync(dirname(copy), { recursive: true, mode: 0o700 });
      copyFileSync(file, copy);
    }
    // The file is overwritten, not replaced with a new file, to preserve its owner and mode. If they changed, cron
    // would ignore the file. The flag `r+` never creates a file. With other flags, Linux doesn't let root open the files
    // of other users in the folder of users' crontabs, because this folder has the sticky bit (`fs.protected_regular`).
    truncateSync(file);
    writeFileSync(file, bytes, { flag: 'r+' });
    // Debian's cron only looks for changed files if the modification time of their folder has changed.
    const now = new Date();
    utimesSync(dirname(file), now, now);
  }
}

const isMissing = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && (error.code === 'ENOENT' || error.code === 'ENOTDIR');

const newLine = 0x0a;

/** Replaces each line with the result of `change`. Lines include their line break, and are numbered from 1. */
function changeLines(bytes: Buffer, change: (line: Buffer, number: number) => Buffer): Buffer {
  const parts: Buffer[] = [];
  for (let start = 0, number = 1; start < bytes.length; number += 1) {
    const end = bytes.indexOf(newLine, start);
    const next = end < 0 ? bytes.length : end + 1;
    parts.push(change(bytes.subarray(start, next), number));
    start = next;
  }
  return Buffer.concat(parts);
}

/**
 * Comments out some lines of a crontab. `lines` contains the number and the ID of each line. The ID becomes part of the
 * comment.
 */
export const commentOut = (bytes: Buffer, lines: ReadonlyMap<number, string>): Buffer =>
  changeLines(bytes, (line, number) => {
    const id = lines.get(number);
    return id === undefined ? line : Buffer.concat([Buffer.from(switchMarkOf(id)), line]);
  });

/** Undoes `commentOut`. */
export const uncomment = (bytes: Buffer, lines: ReadonlySet<number>): Buffer =>
  changeLines(bytes, (line, number) => {
    const [mark = ''] = lines.has(number) ? (switchMark.exec(line.toString('latin1')) ?? []) : [];
    return line.subarray(mark.length);
  });
