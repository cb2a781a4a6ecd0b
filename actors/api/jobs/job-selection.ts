import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import type { Role } from '../../../src/state/access/records.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import type { JobSelector, selectorSchema } from '../../../src/state/jobs/job-selector.ts';
import type { Caller } from '../access/authentication.ts';
import { reject } from '../server/refusals.ts';

/**
 * Limits a selector to the jobs for which the caller has the role. A caller can have the role for several prefixes of
 * job names. In that case, the selector must only match jobs with one of these prefixes, or contain the names of the
 * jobs. Otherwise, the request is rejected.
 */
export function limitSelector(selector: JobSelector, caller: Caller | null, role: Role): JobSelector {
  const prefixes = prefixesFor(caller, role);
  const [prefix, other] = prefixes.filter((one) => canSelect(selector, one));
  if (prefix !== undefined && other === undefined)
    return selector.jobs.startsWith(prefix) ? selector : { ...selector, jobs: prefix };
  if (prefix !== undefined && maySelect(caller, role, selector)) return selector;
  const limit = `${caller?.name} has the role ${role} only for jobs whose names start with ${prefixes.join(' or ')}`;
  const advice = prefix === undefined ? '' : `: select one of these prefixes, such as with --jobs ${prefix}`;
  return reject('selector.jobs', `${limit}${advice}`);
}

/** Whether the selector can match jobs whose names start with the prefix. */
export const canSelect = ({ jobs, names }: JobSelector, prefix: string): boolean =>
  (jobs.startsWith(prefix) || prefix.startsWith(jobs)) &&
  (names.length === 0 || names.some((name) => name.startsWith(prefix)));

/** Whether the caller has the role for all jobs that can match the selector. */
export const maySelect = (caller: Caller | null, role: Role, { jobs, names }: JobSelector): boolean =>
  hasRoleFor(caller, role, jobs) || (names.length > 0 && names.every((name) => hasRoleFor(caller, role, name)));

/** Removes the names of jobs that the caller may not see. */
export const withVisibleNames = (selector: JobSelector, isVisible: (job: string) => boolean): JobSelector => ({
  ...selector,
  names: selector.names.filter(isVisible),
});

/** The selector without empty conditions, as clients send it. */
export const selectorJson = ({ jobs, owner, tags, metadata, names }: JobSelector): ValueOf<typeof selectorSchema> => ({
  ...(jobs === '' ? {} : { jobs }),
  ...(owner === '' ? {} : { owner }),
  ...(Object.keys(tags).length === 0 ? {} : { tags }),
  ...(Object.keys(metadata).length === 0 ? {} : { metadata }),
  ...(names.length === 0 ? {} : { names }),
});
