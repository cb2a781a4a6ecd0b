import { type CronKind, findCronPath } from './cron-environment.ts';
import { serviceUmask } from './cron-umask.ts';
import { parseCrontab } from './crontab.ts';
import { isSystemCrontab } from './crontab-users.ts';
import type { CronSettings } from './line-job.ts';
import type { CrontabSource } from './machine-crontabs.ts';

/** What a user says about a crontab whose machine can't be read. */
interface Upload {
  readonly text: string;
  /** Identifies a crontab with a column for users, as the name of its file does in `jobs import`. */
  readonly name: string;
  readonly node: string;
  readonly user: string;
  /** Undefined to detect whether the sixth column is a user. */
  readonly hasUsers: boolean | undefined;
  readonly kind: CronKind;
  readonly timezone: string;
}

/**
 * Returns the crontab with the defaults of its cron. The files of the server are not read: they describe another machine,
 * and the user may not be allowed to see them.
 */
export function sourceOfUpload(upload: Upload): CrontabSource & { readonly hasUsers: boolean } {
  const { text, name, node, user, kind, timezone } = upload;
  // If somebody has said whose crontab it is, `backup /srv` is a command.
  const hasUsers = upload.hasUsers ?? isSystemCrontab(text, { users: new Set(), isProgram: () => user !== '' });
  const environment = new Map<string, string>();
  const cron: CronSettings = {
    kind,
    installed: kind,
    timezone,
    environment,
    computedVariables: [],
    path: findCronPath(() => undefined, environment, { kind, isContainer: false }),
    notes: [],
    limitsOf: () => new Map(),
    umaskOf: () => serviceUmask,
    replacesAnacron: () => false,
  };
  const source = hasUsers ? name : user;
  const origin = { cron, host: node, source, user, homes: new Map(), isMissing: () => false, isInstalled: false };
  return { crontab: parseCrontab(text, hasUsers), origin, hasUsers };
}
