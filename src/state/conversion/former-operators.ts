import type { JobName } from '../../common/units.ts';
import { type Grant, grantsOf, hasRole } from '../access/sessions.ts';
import type { JobDefinition } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Overlay } from '../machine/overlay.ts';
import { kindOfJob, usesServersDisk } from '../nodes/allow-lists.ts';

/** Before 0.14, operators could run commands on servers. Their jobs go on, so a problem asks an admin to look at them. */
export function recordFormerOperators(ledger: Ledger): void {
  const { overlay } = ledger;
  const grants = grantsByOperator(overlay);
  if (grants.size === 0) return;
  const savers = auditedSavers(overlay);
  const found = new Map<string, { name: string; prefix: string; jobs: JobName[] }>();
  ledger.visitJobsAfter('', (job) => {
    const name = mayUseDisk(job) ? (savers.get(job.name) ?? ledger.changes.latest(job.name)?.by.who) : undefined;
    const grant = grants.get(name ?? '')?.find(({ jobs }) => job.name.startsWith(jobs));
    if (name === undefined || grant === undefined) return true;
    const key = `${name}\0${grant.jobs}`;
    const operator = found.get(key) ?? { name, prefix: grant.jobs, jobs: [] };
    operator.jobs.push(job.name);
    found.set(key, operator);
    return true;
  });
  if (found.size > 0) overlay.setSingle('operatorsAtUpgrade', { atMs: ledger.nowMs, operators: [...found.values()] });
}

const mayUseDisk = (job: JobDefinition): boolean =>
  kindOfJob(job) === 'program' || Object.keys(job.processors ?? {}).some(usesServersDisk);

/** Returns the tokens and the people who are operators, but no admins. */
function grantsByOperator(overlay: Overlay): ReadonlyMap<string, readonly Grant[]> {
  const operators = new Map<string, readonly Grant[]>();
  const add = (name: string, grants: readonly Grant[]): true => {
    const saving = grants.filter((grant) => hasRole(grant, 'operator'));
    if (saving.length > 0 && saving.every(({ role }) => role !== 'admin')) operators.set(name, saving);
    return true;
  };
  const groups = overlay.single('loginGroups') ?? [];
  overlay.table('tokens').visit('', (_, token) => add(token.name, [token]));
  overlay.table('sessions').visit('', (_, session) => add(session.name, grantsOf(session.groups, groups)));
  return operators;
}

/** Returns who has last saved each job. Only the audit log knows who has created one. */
function auditedSavers(overlay: Overlay): ReadonlyMap<string, string> {
  const savers = new Map<string, string>();
  overlay.table('audit').visit('', (_, { action, about, who }) => {
    if (action === 'job_set') savers.set(about, who);
    return true;
  });
  return savers;
}
