import { existsSync, readlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ConfigHost } from '../../config/host.ts';
import { Accounts } from '../../platform/processes/accounts.ts';
import { findServerZone, type ServerZone, zoneNameIn } from '../../schedule/time-zones.ts';
import {
  type Account,
  type CronKind,
  findCronKind,
  findCronPath,
  findDaemonZone,
  limitsOf,
  type ReadFile,
  readAccounts,
  readPamEnvironment,
  readPamRules,
} from './cron-environment.ts';
import { findUmasks } from './cron-umask.ts';
import { type Crontab, parseCrontab } from './crontab.ts';
import type { MachineCrontab, MachineFiles } from './crontab-files.ts';
import type { OwnerRule } from './job-owners.ts';
import type { CronSettings, CrontabOrigin, Homes } from './line-job.ts';

/** A crontab, and where it comes from. */
export interface CrontabSource {
  readonly crontab: Crontab;
  readonly origin: CrontabOrigin;
}

export type MachineSource = CrontabSource & { readonly of: MachineCrontab };

/** Settings that replace what was found on the machine. */
interface CronOptions {
  readonly timezone?: string;
  readonly cron?: CronKind;
  /** Rules for the owners of the jobs. */
  readonly ownerRules?: readonly OwnerRule[];
}

/** Returns the same name for all names of a time zone, such as `UTC` for `Etc/UTC`. */
const canonicalZone = (timeZone: string): string =>
  new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;

/** Whether this machine was started without systemd, as most containers. */
export const isContainer = (host: ConfigHost): boolean => !exists('/run/systemd/system', host);

interface CronZone {
  readonly name: string;
  /** Notes for the user, in case cron uses a different time zone. */
  readonly notes: readonly string[];
}

/** The machine that the crontab belongs to. */
export interface CronMachine {
  readonly read: ReadFile;
  /** Returns the paths of the files in a folder. */
  readonly list: (folder: string) => readonly string[];
  readonly isContainer: boolean;
  /** The folder in which the file system of another machine is mounted. Null for this machine. */
  readonly otherRoot: string | null;
}

/**
 * Returns the time zone of cron. Usually, this is that of the machine, and TZ only applies to the user's shell. But in
 * a container, TZ applies to all processes. Cron can also have a time zone of its own.
 */
function findCronZone(host: ConfigHost, machine: CronMachine): CronZone {
  const { TZ } = host.environment;
  const ofOther = machine.otherRoot === null ? null : findZoneBelow(machine.otherRoot);
  const ofMachine = ofOther ?? findServerZone(exists('/etc/localtime', host) ? undefined : '');
  const localTime = { source: '/etc/localtime', zone: ofMachine };
  const variable = TZ === undefined || ofOther !== null ? [] : [{ source: 'TZ', zone: findServerZone(TZ) }];
  const daemon = findDaemonZone(machine.read, machine.list, machine.isContainer);
  const ofDaemon = daemon === null ? [] : [{ source: daemon.path, zone: findServerZone(daemon.value) }];
  const ofProcesses = ofOther === null && isContainer(host) ? [...variable, localTime] : [localTime, ...variable];
  const [used = localTime, ...others] = [...ofDaemon, ...ofProcesses];
  const { name, unread } = used.zone;
  const notes: string[] = [];
  if (unread !== null)
    notes.push(
      `The time zone in ${unread} is unknown, so the schedules are imported in UTC. If this is wrong, use --timezone`,
    );
  if (machine.otherRoot !== null && ofOther === null && daemon === null)
    notes.push(
      `${machine.otherRoot} contains no etc/localtime, so the schedules are imported in ${name}, the time zone of this machine. If this is wrong, use --timezone`,
    );
  const other = others.find(({ zone }) => canonicalZone(name) !== canonicalZone(zone.name));
  if (other !== undefined) {
    notes.push(
      `The schedules are imported in ${name}, the time zone in ${used.source}. If cron uses the time zone in ${other.source}, add --timezone ${other.zone.name}`,
    );
  }
  return { name, notes };
}

/** Returns the time zone of another machine whose file system is mounted in a folder. Null if it is unknown. */
function findZoneBelow(root: string): ServerZone | null {
  const localTime = resolve(root, 'etc/localtime');
  const files = { localTime, nameOfLocalTime: resolve(root, 'etc/timezone'), zones: '/usr/share/zoneinfo' };
  try {
    // If only some folders were copied from the machine, the target of the link doesn't exist here.
    const name = zoneNameIn(readlinkSync(localTime));
    if (name !== null) return findServerZone(name);
  } catch {
    // It is a normal file, or doesn't exist.
  }
  return existsSync(localTime) ? findServerZone(undefined, files) : null;
}

export function cronSettings(
  { timezone, cron }: CronOptions,
  accounts: ReadonlyMap<string, Account>,
  machine: CronMachine,
  host: ConfigHost,
): CronSettings {
  const { read, list } = machine;
  const paths = ['/etc/security/limits.conf', ...list('/etc/security/limits.d').filter((path) => /\.conf$/.test(path))];
  const files = paths.map((path) => read(path) ?? '');
  const environment = readPamEnvironment(read);
  const installed = findCronKind(read);
  const zone = findCronZone(host, machine);
  const umaskOf = findUmasks(read, installed);
  const system = parseCrontab(read('/etc/crontab') ?? '', true);
  return {
    kind: cron ?? installed,
    installed,
    timezone: timezone ?? zone.name,
    environment,
    path: findCronPath(read, environment, { kind: installed, isContainer: machine.isContainer }),
    computedVariables: readPamRules(read).flatMap(([name]) => (environment.has(name) ? [] : [name])),
    notes: timezone === undefined ? zone.notes : [],
    limitsOf: (user) => limitsOf(user, accounts.get(user), files),
    umaskOf: (user) => umaskOf(accounts.get(user)),
    replacesAnacron: (folder) =>
      system.entries.some(({ command }) => command.includes('/usr/sbin/anacron') && command.includes(folder)),
  };
}

/**
 * Returns the accounts of this machine, including those of the given users that are only in a directory service such as
 * LDAP. If a user isn't found, this may be because the service is stopped or doesn't respond.
 */
export function findAccounts(users: readonly string[], read: ReadFile): ReadonlyMap<string, Account> {
  const local = readAccounts(read);
  const directory = new Accounts();
  const userLines: string[] = [];
  const groupLines: string[] = [];
  for (const user of new Set(users)) {
    if (local.has(user)) continue;
    const found = directory.find(user, null);
    if (found.type !== 'found') continue;
    const { userId, groupId, home } = found.account;
    userLines.push([user, '', userId, groupId, '', home].join(':'));
    // Many directory services create a group with the same name for each user.
    const group = directory.find(user, user);
    if (group.type === 'found') groupLines.push([user, '', group.account.groupId, ''].join(':'));
  }
  return readAccounts(read, { users: userLines, groups: groupLines });
}

export const homesOf = (accounts: ReadonlyMap<string, Account>): Homes =>
  new Map([...accounts].map(([name, { home }]) => [name, home]));

/** Returns the users whose lines are in a crontab. `owner`: the user for lines without a user. */
export const usersIn = ({ entries }: Crontab, owner: string): readonly string[] =>
  entries.map(({ user }) => user ?? owner);

/** Reads all crontabs of a machine. `node`: the node that will run the jobs. */
export function sourcesOfMachine(
  files: MachineFiles,
  node: string,
  options: CronOptions,
  host: ConfigHost,
): readonly MachineSource[] {
  const found = files.crontabs(findCronKind(files.read));
  const crontabs = found.map((of) => ({ of, crontab: parseCrontab(of.text, of.user === null) }));
  const users = crontabs.flatMap(({ of, crontab }) => [of.user ?? 'root', ...usersIn(crontab, of.user ?? 'root')]);
  const isOwn = files.root === '/';
  // If `--root` contains the files of another machine, the directory service of that machine can't be queried.
  const accounts = isOwn ? findAccounts(users, files.read) : readAccounts(files.read);
  const machine = {
    read: files.read,
    list: files.list,
    isContainer: isOwn && isContainer(host),
    otherRoot: isOwn ? null : files.root,
  };
  const cron = cronSettings(options, accounts, machine, host);
  const { ownerRules = [] } = options;
  return crontabs.map(({ of, crontab }) => ({
    of,
    crontab,
    origin: {
      host: node,
      source: of.user ?? of.path,
      user: of.user ?? 'root',
      homes: homesOf(accounts),
      ownerRules,
      isMissing: files.isMissing,
      isInstalled: true,
      cron,
    },
  }));
}

/** Whether a file or folder of this machine exists. */
export function exists(path: string, host: Pick<ConfigHost, 'readFile'>): boolean {
  try {
    return host.readFile(path) !== undefined;
  } catch {
    // Reading fails if the path is a folder, or if this user may not read the file.
    return true;
  }
}
