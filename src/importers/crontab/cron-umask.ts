import type { Account, CronKind, ReadFile } from './cron-environment.ts';

/** The umask of services that systemd starts, such as cron and Carillon. */
export const serviceUmask = 0o022;

/**
 * The files in /etc/pam.d that configure the jobs of cron. The last one is part of the others on Debian. It is only
 * used if the others are missing, for example because only some files of the machine were copied.
 */
const pamFiles: Readonly<Record<CronKind, readonly string[]>> = {
  debian: ['cron', 'common-session-noninteractive'],
  cronie: ['cronie', 'crond', 'common-session-noninteractive'],
  busybox: [],
};

/** Returns a function that returns the umask that PAM sets for the cron jobs of a user. */
export function findUmasks(read: ReadFile, kind: CronKind): (account: Account | undefined) => number {
  const file = pamFiles[kind].find((name) => read(`/etc/pam.d/${name}`) !== undefined);
  const options = file === undefined ? undefined : umaskOptions(read, file, new Set()).at(-1);
  if (options === undefined) return () => serviceUmask;
  const written = options.findLast((option) => /^umask=/i.test(option))?.slice('umask='.length);
  const general = octal(written ?? loginSetting(read, 'UMASK') ?? '') ?? serviceUmask;
  const option = options.findLast((text) => /^(?:no)?usergroups$/i.test(text));
  const hasUserGroups = option === undefined ? hasUserGroupsByDefault(read, kind, written) : /^u/i.test(option);
  return (account) => {
    if (account === undefined) return general;
    const isShared = hasUserGroups && account.userId !== 0 && account.hasOwnGroup;
    const [, own = ''] = /(?:^|,)umask=([0-7]+)/i.exec(account.comment) ?? [];
    // Other members of the user's own group get the same access as the user.
    return octal(own) ?? (isShared ? (general & ~0o070) | ((general >> 3) & 0o070) : general);
  };
}

const octal = (text: string): number | null => (/^[0-7]+/.test(text) ? Number.parseInt(text, 8) & 0o777 : null);

/** Returns the options of each use of pam_umask(8) in a file of /etc/pam.d, and in the files that it includes. */
function umaskOptions(read: ReadFile, file: string, seen: Set<string>): readonly (readonly string[])[] {
  if (seen.has(file)) return [];
  seen.add(file);
  return (read(`/etc/pam.d/${file}`) ?? '').split('\n').flatMap((line) => {
    const text = line.replace(/#.*/, '').trim();
    const [, included] = /^(?:@include|-?session\s+(?:include|substack))\s+(\S+)/i.exec(text) ?? [];
    if (included !== undefined) return umaskOptions(read, included, seen);
    const [, options] = /^-?session\s+(?:\[[^\]]*\]|\S+)\s+(?:\S*\/)?pam_umask\.so(.*)$/i.exec(text) ?? [];
    return options === undefined ? [] : [options.split(/\s+/)];
  });
}

function loginSetting(read: ReadFile, name: string): string | undefined {
  const setting = new RegExp(`^[ \\t]*${name}[ \\t=]+([^#\\s]+)`, 'im');
  const files = ['/etc/login.defs', '/etc/default/login'].map((path) => setting.exec(read(path) ?? '')?.[1]);
  return files.find((value) => value !== undefined);
}

/**
 * Whether pam_umask(8) also applies the umask of users to their own groups if no option says so. Since version 1.5.3,
 * it does so on Debian and Ubuntu. Earlier versions of Ubuntu use a setting in /etc/login.defs, but only together with
 * the umask from this file. `written`: the umask from the options.
 */
function hasUserGroupsByDefault(read: ReadFile, kind: CronKind, written: string | undefined): boolean {
  const release = read('/etc/debian_version');
  if (release === undefined) return kind === 'debian';
  if (/^(?:\d|1[0-2])(?:\D|$)/.test(release)) return false;
  const isOldUbuntu = /^(?:buster|bullseye|bookworm)\/sid/.test(release);
  return !isOldUbuntu || (written === undefined && /^yes$/i.test(loginSetting(read, 'USERGROUPS_ENAB') ?? ''));
}
