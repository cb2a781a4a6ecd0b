import type { WallMs } from '../../common/units.ts';
import { amount, listOf, record, type Static, tagged, text } from '../../encoding/shapes.ts';
import type { Overlay } from '../machine/overlay.ts';
import { type LoginGroup, loginSession, type Role, roles } from './records.ts';

export const sessionChange = tagged({
  /** `expired`: hashes of old sessions to remove. */
  start: ['start', record({ session: loginSession, expired: listOf(text()) })],
  /** Begins an attempt to refresh the session, unless another server has already begun one. */
  claim: ['claim', record({ hash: text(), refresh: text(), nowMs: amount<WallMs>(), endsMs: amount<WallMs>() })],
  /** Stores a refreshed session. Has no effect if the person has logged out in the meantime. */
  renew: ['renew', record({ session: loginSession })],
  end: ['end', record({ hash: text(), name: text() })],
});
export type SessionChange = Static<typeof sessionChange>;

export function applySessionChange(overlay: Overlay, change: SessionChange): void {
  const sessions = overlay.table('sessions');
  switch (change.type) {
    case 'start':
      for (const hash of change.expired) sessions.delete(hash);
      sessions.put(change.session.hash, change.session);
      return;
    case 'claim': {
      const session = sessions.get(change.hash);
      if (session === undefined || session.refreshEndsMs > change.nowMs) return;
      sessions.put(change.hash, { ...session, refresh: change.refresh, refreshEndsMs: change.endsMs });
      return;
    }
    case 'renew':
      if (sessions.get(change.session.hash) !== undefined) sessions.put(change.session.hash, change.session);
      return;
    default:
      sessions.delete(change.hash);
  }
}

/** A role, and the name prefix of the jobs for which it is valid. The prefix is empty for all jobs. */
export interface Grant {
  readonly role: Role;
  readonly jobs: string;
}

/** Matches all people who can log in, including those without groups. */
export const EVERYONE = '*';

/** Returns the permissions of a person with these groups, in the order of the table. */
export const grantsOf = (groups: readonly string[], table: readonly LoginGroup[]): readonly Grant[] =>
  table.filter(({ group }) => group === EVERYONE || groups.includes(group)).map(({ role, jobs }) => ({ role, jobs }));

/** The permissions of a caller. */
export interface Permissions extends Grant {
  /**
   * All permissions of a person who has logged in with single sign-on. `role` and `jobs` contain the permission that
   * applies to the current request.
   */
  readonly grants?: readonly Grant[];
}

const rankOf = ({ role }: Pick<Grant, 'role'>): number => roles.indexOf(role);

export const hasRole = (grant: Pick<Grant, 'role'>, role: Role): boolean => rankOf(grant) >= roles.indexOf(role);

/**
 * Whether the caller has at least this role for a job, or for all jobs with this name prefix. Use this instead of
 * `hasRole` if a request affects several jobs, because a person can have a different role for each of them.
 */
export const hasRoleFor = (caller: Permissions | null, role: Role, job: string): boolean =>
  caller !== null && (caller.grants ?? [caller]).some((grant) => job.startsWith(grant.jobs) && hasRole(grant, role));

/**
 * Returns the prefixes of job names for which the caller has at least this role. If one prefix begins with another one,
 * only the shorter one is returned, because it includes the longer one.
 */
export function prefixesFor(caller: Permissions | null, role: Role): readonly string[] {
  const grants = caller === null ? [] : (caller.grants ?? [caller]);
  const prefixes = [...new Set(grants.filter((grant) => hasRole(grant, role)).map(({ jobs }) => jobs))];
  return prefixes.filter((one) => !prefixes.some((other) => other !== one && one.startsWith(other)));
}

/**
 * Permissions for all jobs come first, then those for the chosen prefix, and then those for other prefixes, shortest
 * first.
 */
const orderOf = ({ jobs }: Grant, chosen: string): number => (jobs === '' ? 0 : jobs === chosen ? 1 : 1 + jobs.length);

/**
 * Selects the permission for a request that requires the role `needs`. For a request about a single job, this is the
 * permission with the highest role for that job. Otherwise, it is a permission for all jobs or, if there is none, the
 * one for the prefix that the person has chosen. `others` are the prefixes of further jobs for which the person has the
 * required role.
 */
export function selectGrant(
  grants: readonly [Grant, ...Grant[]],
  needs: Role,
  job: string,
  chosen = '',
): Grant & { readonly others: readonly string[] } {
  const sufficient = grants.filter((grant) => hasRole(grant, needs));
  const ofJob = job === '' ? [] : sufficient.filter(({ jobs }) => job.startsWith(jobs));
  const [best = grants[0]] =
    ofJob.length > 0
      ? ofJob.toSorted((a, b) => rankOf(b) - rankOf(a) || a.jobs.length - b.jobs.length)
      : sufficient.toSorted((a, b) => orderOf(a, chosen) - orderOf(b, chosen) || rankOf(b) - rankOf(a));
  return { ...best, others: sufficient.map(({ jobs }) => jobs).filter((jobs) => jobs !== best.jobs) };
}
