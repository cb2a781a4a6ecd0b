import { visible } from '../../encoding/visible-text.ts';
import { findStepWithoutRange } from './cron-times.ts';
import { type Crontab, opensSession, tooManyFields } from './crontab.ts';
import { anacrontab, type MachineFiles } from './crontab-files.ts';
import { bytesOf, readable } from './foreign-bytes.ts';
import type { MachineSource } from './machine-crontabs.ts';

/** Debian's cron rejects commands with this number of bytes or more. */
const longestCommandBytes = 999;

/** Lines that are in a crontab, but that cron doesn't run. */
export interface IgnoredLines {
  readonly path: string;
  /** Only the lines of this user are ignored. Null if it is the whole file. */
  readonly user: string | null;
  /** Continues a sentence such as `cron ignores the line, because`. */
  readonly reason: string;
  /** A warning for users who switch to a job of the line. */
  readonly warning: string;
}

/**
 * Returns the crontabs that cron ignores, and the lines of expired accounts. For Debian's cron, a single error in a line
 * is enough to ignore the whole file. So these lines don't run now, but imported jobs would run after `--switch`.
 */
export function findLinesIgnoredByCron(
  sources: readonly MachineSource[],
  files: MachineFiles,
  nowMs: number,
): readonly IgnoredLines[] {
  const consequence = "cron doesn't run any of its lines, but Carillon will run the imported jobs after --switch";
  const expired = findExpiredUsers(readShadow(files), Math.floor(nowMs / 86_400_000));
  return sources.flatMap(({ of, origin, ...source }): readonly IgnoredLines[] => {
    const { installed: kind } = origin.cron;
    const entries = source.crontab.entries.filter(({ isSwitched }) => !isSwitched);
    if (kind === 'busybox' || of.path === anacrontab || entries.length === 0) return [];
    const crontab = { ...source.crontab, entries };
    const reason =
      files.findPermissionProblem(of, kind) ?? (kind === 'debian' ? findSyntaxProblem(of.text, crontab) : null);
    const ofFile = { path: of.path, user: null };
    if (reason !== null) {
      const warning = `Warning: cron ignores ${of.path}, because ${reason}: ${consequence}. Correct the file, or delete it`;
      return [{ ...ofFile, reason, warning }];
    }
    // If a system crontab names an unknown user, cronie only ignores this line.
    const users = [of.user, ...(kind === 'debian' ? entries.map(({ user }) => user) : [])];
    const unknown = users.find((user) => user !== null && !origin.homes.has(user));
    if (unknown !== undefined) {
      const warning = `Warning: ${of.path} needs the user ${unknown}, who wasn't found. Check whether a directory service such as LDAP has this user, and is running. Otherwise, ${consequence}`;
      return [{ ...ofFile, reason: `the user ${unknown} wasn't found`, warning }];
    }
    const checked = entries.filter(({ user }) => opensSession(user, kind)).map(({ user }) => user ?? origin.user);
    return [...new Set(checked)]
      .filter((user) => expired.has(user))
      .map((user) => ({
        path: of.path,
        user,
        reason: `the account of ${user} or its password has expired`,
        warning: `Warning: cron doesn't run the lines of ${user} in ${of.path}, because this account or its password has expired, but Carillon will run the imported jobs after --switch. Delete the lines, or disable the jobs after the switch`,
      }));
  });
}

/** Returns why cron doesn't run the lines of a user in a file. Undefined if it does. */
export const whyIgnored = (ignored: readonly IgnoredLines[], path: string, user: string): string | undefined =>
  ignored.find((one) => one.path === path && (one.user === null || one.user === user))?.reason;

/** Returns why Debian's cron rejects a whole crontab. Null if it accepts it. */
function findSyntaxProblem(text: string, { entries, unread }: Crontab): string | null {
  const lines = text.split('\n');
  if (!/^\s*(?:#|$)/.test(lines.at(-1) ?? '')) return 'its last line does not end with a newline';
  const blank = lines.findIndex((line) => /^[ \t]*\r$/.test(line));
  if (blank >= 0) return `the empty line ${blank + 1} ends with CR LF, as on Windows`;
  const wrong = unread.find(({ reason }) => reason !== tooManyFields);
  if (wrong !== undefined) return `of line ${wrong.line} (${wrong.reason})`;
  for (const { line, schedule, command } of entries) {
    const item = findStepWithoutRange(schedule);
    if (item !== undefined) return `of line ${line} (${item} has a step, but no range such as 0-59)`;
    if (bytesOf(command).length >= longestCommandBytes)
      return `the command in line ${line} has ${longestCommandBytes} or more bytes`;
  }
  const empty = lines.findIndex((line) => /^\s*[^#\s=]+\s*=\s*$/.test(line));
  if (empty >= 0)
    return `line ${empty + 1} has no value (to set an empty value, write ${visible(readable(lines[empty] ?? '').trim())}"")`;
  const quoted = lines.findIndex((line) =>
    /^\s*(?:"[^"]*"|'[^']*'|[^#\s="']+)\s*=\s*(?:"[^"]*(?:$|"\s*\S)|'[^']*(?:$|'\s*\S))/.test(line),
  );
  return quoted < 0 ? null : `line ${quoted + 1} has a value with an unclosed quote, or with text after the quote`;
}

/** Returns the content of /etc/shadow. Empty if it doesn't exist or can't be read. */
function readShadow(files: MachineFiles): string {
  try {
    return files.read('/etc/shadow') ?? '';
  } catch {
    // In a copy of another machine's files, it may belong to root.
    return '';
  }
}

/**
 * Returns the users in /etc/shadow whose account or password has expired, or who must change their password. PAM
 * refuses to run their cron jobs. `today`: the number of days since 1970.
 */
export function findExpiredUsers(shadow: string, today: number): ReadonlySet<string> {
  const expired = shadow.split('\n').filter((line) => {
    const [, , changed = '', , longest = '', , , expires = ''] = line.split(':');
    if (expires !== '' && today >= Number(expires)) return true;
    if (changed === '' || Number(changed) > today) return false;
    return Number(changed) === 0 || (/^\d+$/.test(longest) && today - Number(changed) > Number(longest));
  });
  return new Set(expired.map((line) => line.replace(/:.*/, '')));
}
