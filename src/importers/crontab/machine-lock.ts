import { createHash } from 'node:crypto';

const start = 'flock -n 9; [ $? -ne 1 ] || exit 0; ( ';
const waitingStart = 'flock 9; ( ';
const end = '\n) 9>&-; exit';

/**
 * Lets a shell command do nothing while an earlier run of it is still active on the same machine. The processes of the
 * command don't inherit the lock. Otherwise, a daemon that the command starts would keep it.
 */
export function withLock(command: string, user: string, lineId: string): string {
  const name = createHash('sha256').update(`${user}\0${lineId}`).digest('hex').slice(0, 16);
  // In /tmp, other users could create the file first, and so prevent root's jobs from running.
  const folder = user === 'root' ? '/run' : '/tmp';
  return `exec 9>>${folder}/carillon-${name}.lock; ${start}${command}${end}`;
}

/** Lets a command wait for all others from the anacrontab of its machine, because `anacron -s` runs one at a time. */
export const withAnacronLock = (command: string): string =>
  `exec 9>>/run/carillon-anacron.lock; ${waitingStart}${command}${end}`;

/** Undoes `withLock` and `withAnacronLock`. Returns other commands unchanged. */
export function withoutLock(command: string): string {
  const [opening = ''] = /^exec 9>>\S+; /.exec(command) ?? [];
  const rest = command.slice(opening.length);
  const locking = [start, waitingStart].find((one) => rest.startsWith(one));
  return opening !== '' && locking !== undefined && rest.endsWith(end)
    ? rest.slice(locking.length, -end.length)
    : command;
}
