import { type CronEntry, parseCrontab } from './crontab.ts';

/**
 * Common first words of commands. A crontab may come from another machine, so its programs may not be installed here.
 */
const commonWords: ReadonlySet<string> = new Set(
  `. : [ [[ ! { ( alias awk aws az bash borg break bunzip2 busybox bzip2 case cat cd certbot chmod chown chronic command cp crontab curl dash
  date dd df dig dnf docker du duplicity echo env eval exec exit export false find flock for freshclam fstrim gcloud git go grep gunzip gzip
  head if ionice java journalctl kill killall kubectl ln logger logrotate ls mail mailx make mkdir mongodump mv mysql mysqlcheck mysqldump nice
  node nohup npm npx ntpdate openssl perl pg_dump pg_dumpall pgrep php ping pkill podman poweroff printf ps psql python python2 python3 rclone
  read reboot redis-cli reindexdb restic rm rmdir rsync ruby run-parts s3cmd scp sed sendmail service set sh shutdown sleep snap sort source
  ssh stat su sudo sync systemctl tail tar tee test time timeout touch trap true ulimit umask unset until unzip uptime vacuumdb wall wget which
  while xargs xz yum zcat zip zsh`.split(/\s+/),
);

export interface MachineNames {
  readonly users: ReadonlySet<string>;
  /** Whether a program with this name or path exists on this machine. */
  readonly isProgram: (word: string) => boolean;
}

const beginsCommand = (word: string, { isProgram }: MachineNames): boolean =>
  /^(?:[/~.$"'`({[!]|\w+=)/.test(word) || commonWords.has(word) || isProgram(word);

/**
 * Whether the sixth column of a line is probably a user, and not the program to run. A user is followed by a command,
 * but a program by its arguments.
 */
function hasUser({ command }: CronEntry, names: MachineNames): boolean {
  const [, first = '', second = ''] = /^(\S+)\s+(\S+)/.exec(command) ?? [];
  if (!/^[a-z_][\w.-]*\$?$/i.test(first) || /^[-<>|&;=]|^\d[<>]/.test(second)) return false;
  const isUser = first === 'root' || names.users.has(first);
  const isProgram = commonWords.has(first) || names.isProgram(first);
  if (isUser !== isProgram) return isUser;
  return beginsCommand(second, names) && !commonWords.has(first);
}

/**
 * Whether the lines of a crontab have a column for the user. If there are column titles, these decide. Otherwise, the
 * majority of the lines decides, because a single line may name a user that doesn't exist on this machine.
 */
export function isSystemCrontab(text: string, names: MachineNames): boolean {
  if (/^#.*\bdow\s+(?:user|who)\b/m.test(text)) return true;
  const entries = parseCrontab(text, false).entries.filter(({ anacron }) => anacron === undefined);
  return entries.filter((entry) => hasUser(entry, names)).length * 2 > entries.length;
}

/**
 * Returns true if the path belongs to a system crontab, and false if it belongs to the crontab of a user. Only the end
 * of the path counts, so copies such as `backup/etc/crontab` are recognized too. Returns null for all other paths.
 */
export function isSystemPath(path: string): boolean | null {
  if (/(?:^|\/)etc\/(?:crontab|anacrontab|cron\.d\/[^/]+)$/.test(path)) return true;
  return /(?:^|\/)(?:spool\/cron\/(?:crontabs\/|tabs\/)?|etc\/crontabs\/)[^/]+$/.test(path) ? false : null;
}
