/**
 * Implementations of cron. They differ in which crontabs they read, in how they handle `%`, backslashes and `CRON_TZ`,
 * and in the environment of their jobs.
 */
export const cronKinds = ['debian', 'cronie', 'busybox'] as const;
export type CronKind = (typeof cronKinds)[number];

/** Reads a file on the machine that the crontab belongs to. Returns undefined if the file doesn't exist. */
export type ReadFile = (path: string) => string | undefined;

/** The lists of installed packages on Alpine, in new and in earlier releases. */
const alpinePackages = ['/usr/lib/apk/db/installed', '/lib/apk/db/installed'];

/**
 * Returns which cron the machine uses. Red Hat, SUSE, Arch and Gentoo use cronie, and Alpine uses BusyBox. On Debian and
 * Alpine, cronie can be installed instead.
 */
export function findCronKind(read: ReadFile): CronKind {
  if (read('/var/lib/dpkg/info/cronie.list') !== undefined) return 'cronie';
  if (alpinePackages.some((path) => /^P:cronie$/m.test(read(path) ?? ''))) return 'cronie';
  if (read('/etc/debian_version') !== undefined) return 'debian';
  const system = read('/etc/os-release') ?? '';
  if (/^ID(?:_LIKE)?=.*\balpine\b/m.test(system)) return 'busybox';
  return /^ID(?:_LIKE)?=.*\b(?:rhel|fedora|centos|suse|opensuse|arch|gentoo|amzn)\b/m.test(system)
    ? 'cronie'
    : 'debian';
}

/** Returns the variables in pam_env.conf(5). The value is null if PAM computes it for each session. */
export const readPamRules = (read: ReadFile): readonly (readonly [name: string, value: string | null])[] =>
  [...(read('/etc/security/pam_env.conf') ?? '').matchAll(/^[ \t]*(\w+)([^#\n]*)/gm)].map(
    ([, name = '', rule = '']) => {
      const [, quoted, plain] = /^DEFAULT=(?:"([^"$@\\]*)"|([^\s"$@\\]*))$/.exec(rule.trim()) ?? [];
      return [name, quoted ?? plain ?? null];
    },
  );

/**
 * Returns the environment variables that PAM sets for cron jobs. As in pam_env(8), variables in a value aren't
 * expanded, and one pair of quotes around the value is removed.
 */
export function readPamEnvironment(read: ReadFile): ReadonlyMap<string, string> {
  const variables = new Map(
    readPamRules(read).flatMap(([name, value]) => (value === null ? [] : [[name, value] as const])),
  );
  for (const path of ['/etc/environment', '/etc/default/locale']) {
    for (const line of (read(path) ?? '').split('\n')) {
      const text = line
        .replace(/#.*/, '')
        .replace(/\r$/, '')
        .trimStart()
        .replace(/^export\s+/, '');
      const [, name = '', value = ''] = /^([A-Za-z_]\w*)=(.*)$/.exec(text) ?? [];
      if (name !== '') variables.set(name, value.replace(/^["']/, '').replace(/["']$/, ''));
    }
  }
  return variables;
}

/** The PATH of services that systemd starts, such as anacron. Containers have the same PATH. */
export const servicePath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const unitFolders = ['/etc/systemd/system', '/usr/lib/systemd/system', '/lib/systemd/system'];
const unitNames = ['cron.service', 'crond.service', 'cronie.service'];
/** Files with variables for the cron daemon, such as TZ and its options. They don't apply to its jobs. */
const daemonFiles = ['/etc/default/cron', '/etc/default/cronie', '/etc/sysconfig/crond', '/etc/sysconfig/cron'];

/** The PATH of jobs if the crontab doesn't set it. Cronie added the last two folders in version 1.7.0. */
const defaultPaths: Readonly<Record<CronKind, string>> = {
  debian: '/usr/bin:/bin',
  cronie: '/usr/bin:/bin:/usr/sbin:/sbin',
  busybox: servicePath,
};

interface CronDaemon {
  readonly kind: CronKind;
  /** Whether cron was started without systemd, and therefore without the options in its unit file. */
  readonly isContainer: boolean;
}

/**
 * Returns the PATH of cron's jobs if the crontab doesn't set it. Ubuntu starts cron with -P. Jobs then get the PATH of
 * /etc/environment, or else that of cron itself. With cronie, -P always means the PATH of cron itself.
 */
export function findCronPath(
  read: ReadFile,
  environment: ReadonlyMap<string, string>,
  { kind, isContainer }: CronDaemon,
): string {
  const paths = unitNames.map((name) => unitFolders.map((folder) => `${folder}/${name}`));
  const units = paths.map((files) => files.map(read).find((text) => text !== undefined) ?? '');
  const settings = [...units, ...daemonFiles.map((path) => read(path) ?? '')].join('\n');
  const hasOption = /^(?:ExecStart|EXTRA_OPTS|CRONDARGS|DAEMON_ARGS)=(?:.*[\s"'])?-\w*P\b/m.test(settings);
  if (isContainer || !hasOption) return defaultPaths[kind];
  return (kind === 'debian' ? environment.get('PATH') : undefined) ?? servicePath;
}

/** A value of TZ that only applies to the cron daemon, and the file that sets it. */
export interface DaemonZone {
  readonly value: string;
  readonly path: string;
}

/**
 * Returns the time zone that was set only for cron. Null if cron uses that of the machine. `list` returns the paths of
 * the files in a folder.
 */
export function findDaemonZone(
  read: ReadFile,
  list: (folder: string) => readonly string[],
  isContainer: boolean,
): DaemonZone | null {
  // Without systemd, a shell script reads the variables.
  const variable = isContainer ? /^[ \t]*(?:export[ \t]+)?TZ=(.*)$/gm : /^[ \t]*TZ=(.*)$/gm;
  // `systemctl edit cron` creates these files. The variables in `daemonFiles` take precedence over them.
  const changes = unitNames.flatMap((name) => list(`/etc/systemd/system/${name}.d`));
  const units = isContainer ? [] : [...unitNames.map((name) => `/etc/systemd/system/${name}`), ...changes];
  const settings = [
    ...daemonFiles.map((path) => ({ path, setting: variable })),
    ...units.reverse().map((path) => ({ path, setting: /^Environment=(?:.*\s)?["']?TZ=([^\s"']*)/gm })),
  ];
  for (const { path, setting } of settings) {
    const value = [...(read(path) ?? '').matchAll(setting)].at(-1)?.[1];
    if (value !== undefined) return { value: value.trim().replace(/^(["'])(.*?)\1.*$/, '$2'), path };
  }
  return null;
}

/** An account, with its groups from /etc/group. */
export interface Account {
  readonly userId: number;
  /** The ID of the user's primary group. */
  readonly groupId: number;
  readonly comment: string;
  readonly home: string;
  /** Whether the user's primary group has the same name as the user. */
  readonly hasOwnGroup: boolean;
  readonly groups: ReadonlySet<string>;
  readonly groupIds: ReadonlySet<number>;
}

/** Additional lines in the formats of /etc/passwd and /etc/group, for example for accounts from LDAP. */
interface OtherAccounts {
  readonly users: readonly string[];
  readonly groups: readonly string[];
}

/** Returns the accounts in /etc/passwd by their names. */
export function readAccounts(
  read: ReadFile,
  others: OtherAccounts = { users: [], groups: [] },
): ReadonlyMap<string, Account> {
  const groups = [...(read('/etc/group') ?? '').split('\n'), ...others.groups].map((line) => line.split(':'));
  const accounts = new Map<string, Account>();
  for (const line of [...(read('/etc/passwd') ?? '').split('\n'), ...others.users]) {
    const [name = '', , userId = '', groupId = '', comment = '', home = ''] = line.split(':');
    if (name === '') continue;
    const own = groups.filter(([, , id, members = '']) => id === groupId || members.trim().split(',').includes(name));
    accounts.set(name, {
      userId: Number(userId),
      groupId: Number(groupId),
      comment,
      home,
      hasOwnGroup: own.some(([group, , id]) => group === name && id === groupId),
      groups: new Set(own.map(([group = '']) => group)),
      groupIds: new Set([Number(groupId), ...own.map(([, , id]) => Number(id))]),
    });
  }
  return accounts;
}

/**
 * The resource limits of limits.conf(5), which have the same names in prlimit(1). The number is the factor that
 * converts a value from limits.conf to the smaller unit of prlimit.
 */
const limitUnits: ReadonlyMap<string, number> = new Map([
  ['core', 1024],
  ['data', 1024],
  ['fsize', 1024],
  ['memlock', 1024],
  ['rss', 1024],
  ['stack', 1024],
  ['as', 1024],
  ['cpu', 60],
  ['nofile', 1],
  ['nproc', 1],
  ['locks', 1],
  ['sigpending', 1],
  ['msgqueue', 1],
  ['rtprio', 1],
]);

export interface Limit {
  /** The new soft limit. Empty if it isn't changed. */
  readonly soft: string;
  readonly hard: string;
}

/**
 * Returns the resource limits that pam_limits(8) sets for a user, by their name in prlimit(1). An entry for the user
 * takes precedence over one for a group, which takes precedence over `*`. A line that only consists of a user or group
 * and `-` exempts them from all limits.
 */
export function limitsOf(
  user: string,
  account: Account | undefined,
  files: readonly string[],
): ReadonlyMap<string, Limit> {
  const found = new Map<string, Limit>();
  const ranks = new Map<string, number>();
  for (const line of files.flatMap((text) => text.split('\n'))) {
    const [domain = '', type = '', item = '', value = ''] = line.replace(/#.*/, '').trim().split(/\s+/);
    const rank = rankOf(domain, user, account);
    if (type === '-' && item === '' && rank > 1) return new Map();
    const unit = limitUnits.get(item);
    const amount = /^(?:unlimited|infinity|-1)$/.test(value) ? 'unlimited' : String(Number(value) * (unit ?? 1));
    if (rank === 0 || unit === undefined || value === '' || amount === 'NaN') continue;
    for (const side of ['soft', 'hard'] as const) {
      if (type !== side && type !== '-') continue;
      if (rank < (ranks.get(`${item} ${side}`) ?? 0)) continue;
      ranks.set(`${item} ${side}`, rank);
      found.set(item, { ...(found.get(item) ?? { soft: '', hard: '' }), [side]: amount });
    }
  }
  return found;
}

/**
 * Returns how specific an entry of limits.conf(5) is for this user. If several entries match, the one with the highest
 * number applies. Returns 0 if the entry doesn't apply to the user. Root is only affected by entries that contain its
 * own name.
 */
function rankOf(domain: string, user: string, account: Account | undefined): number {
  if (domain === user) return 3;
  if (user === 'root' || domain === '') return 0;
  if (domain === '*') return 1;
  if (account === undefined) return 0;
  const { userId, groupId, groups, groupIds } = account;
  if (!domain.startsWith('@')) return isInRange(domain, userId, new Set([userId])) ? 3 : 0;
  const group = domain.slice(1);
  return groups.has(group) || isInRange(group, groupId, groupIds) ? 2 : 0;
}

/**
 * Whether an ID is in a range of limits.conf(5). `MIN:MAX` and `MIN:` are compared with `id`. `:ID` matches exactly one
 * ID, which can be any of `all`: for groups, these also include the supplementary ones.
 */
function isInRange(range: string, id: number, all: ReadonlySet<number>): boolean {
  const [, from = '', to = ''] = /^(\d*):(\d*)$/.exec(range) ?? [];
  if (from === '') return to !== '' && all.has(Number(to));
  return id >= Number(from) && (to === '' || id <= Number(to));
}

/**
 * The default soft limits of Linux. If limits.conf(5) only sets a hard limit, and it is lower than the default soft
 * limit, the soft limit is lowered too.
 */
const defaultSoftLimits: ReadonlyMap<string, number> = new Map([
  ['core', 0],
  ['nofile', 1024],
  ['stack', 8 << 20],
  ['memlock', 8 << 20],
]);

function withSoft(name: string, { soft, hard }: Limit): string {
  if (hard === '' || soft !== '') return `${soft}:${hard}`;
  const usual = defaultSoftLimits.get(name) ?? Number.POSITIVE_INFINITY;
  return `${hard === 'unlimited' || Number(hard) > usual ? (Number.isFinite(usual) ? usual : hard) : hard}:${hard}`;
}

/** The hard limit of open files that systemd and Carillon's unit give a service. Only root can exceed it. */
const SERVICE_OPEN_FILES = 524_288;

/** If a job may not get as many open files as in cron, it gets as many as possible, instead of the default of 1,024. */
function fallbackOf(name: string, { soft, hard }: Limit): string {
  const isHigh = [soft, hard].some((value) => value === 'unlimited' || Number(value) > SERVICE_OPEN_FILES);
  if (name !== 'nofile' || soft === '' || !isHigh) return '';
  return ` || ulimit -Sn ${soft} 2>/dev/null || ulimit -Sn "$(ulimit -Hn)"`;
}

/**
 * Returns shell commands that set the limits for the shell and its children. If a limit is above that of the agent, the
 * command fails, and the agent's limit stays in effect.
 */
export const limitCommands = (limits: ReadonlyMap<string, Limit>): string =>
  [...limits]
    .map(
      ([name, limit]) => `prlimit --pid=$$ --${name}=${withSoft(name, limit)} 2>/dev/null${fallbackOf(name, limit)}; `,
    )
    .join('');
