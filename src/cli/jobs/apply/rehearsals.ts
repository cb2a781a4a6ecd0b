import { visible } from '../../../encoding/visible-text.ts';
import { type ApiClient, listOf, objectIn } from '../../client/api-client.ts';
import type { Plan, PlannedWrite, Rehearsal, Rehearsals } from './plan.ts';

/**
 * If one of these keys changes, the server is asked for the effects in advance, because the keys determine how often a
 * job runs, or what happens if runs overlap.
 */
const rehearsedKeys =
  /^(?:schedule|timezone|hours|disabled|concurrency|queue_limit|pool|clock_change|calendars|params|notify\.done_by)\b/;

/** Maximum number of jobs whose effects are requested, because the server needs up to a second for each. */
const maxRehearsals = 200;

const isRehearsed = ({ changes }: PlannedWrite): boolean =>
  changes?.some(({ key }) => rehearsedKeys.test(key)) ?? false;

const changesParams = ({ changes }: PlannedWrite): boolean =>
  changes?.some(({ key }) => /^params\b/.test(key)) ?? false;

/**
 * Requests the effects of the changed schedules from the server. Empty if the server can't compute them, for example
 * because it has an older release.
 */
export async function rehearsePlan(plan: Plan, client: ApiClient): Promise<Rehearsals> {
  const rehearsals = new Map<string, Rehearsal>();
  const rehearsed = plan.writes.flat().filter(isRehearsed);
  // Only new parameters cause warnings, so the limit must not leave them out in favour of other changes.
  const writes = rehearsed.toSorted((a, b) => Number(changesParams(b)) - Number(changesParams(a)));
  for (const { name, body: given } of writes.slice(0, maxRehearsals)) {
    // The server doesn't know the new names of renamed jobs yet, so it would describe them as new jobs.
    const former = plan.formerNames.get(name);
    const body = former === undefined ? given : JSON.stringify({ ...JSON.parse(given), name: former });
    const answer = await client.send({ method: 'POST', path: 'v1/rehearsals', body, about: `job ${name}` });
    if (answer.status !== 200) break;
    const rehearsal = objectIn(answer);
    const { effects, needs_confirmation: needsConfirmation } = rehearsal;
    rehearsals.set(name, {
      effects: Array.isArray(effects) ? effects.map(String) : [],
      needsConfirmation: needsConfirmation === true,
      warnings: listOf(rehearsal, 'warnings'),
    });
  }
  return rehearsals;
}

export const rehearsalWarnings = (rehearsals: Rehearsals): string =>
  [...rehearsals]
    .flatMap(([name, { warnings = [] }]) => warnings.map((text) => `Warning: job ${visible(`${name}: ${text}`)}\n`))
    .join('');
