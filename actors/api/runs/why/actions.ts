import type { JobName } from '../../../../src/common/units.ts';
import { hasRoleFor } from '../../../../src/state/access/sessions.ts';
import { isInstanceName } from '../../../../src/state/jobs/instances/names.ts';
import { actionsOfListed } from '../../../../src/state/runs/actions/actions.ts';
import type { Caller } from '../../access/authentication.ts';
import { lacksRunFor } from '../../reruns/backfill.ts';
import type { Services } from '../../server/services.ts';
import type { Situation, Verdict } from './situation.ts';

export const whyActions = ['rerun', 'dismiss', 'backfill', 'change_overlap'] as const;
type WhyAction = (typeof whyActions)[number];

/** Returns what the caller can do about the explained time. Work that is done or under way is never offered again. */
export function actionsAt(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  caller: Caller | null,
  name: JobName,
  { situation, outcome, decidedBy }: Pick<Verdict, 'outcome' | 'decidedBy'> & { readonly situation: Situation },
): readonly WhyAction[] {
  const job = services.state.job(name);
  if (job === undefined) return [];
  const { unrepeated, waiting, atMs } = situation;
  const ofListed = unrepeated === null ? [] : actionsOfListed(job, unrepeated);
  const hasNotStarted = outcome === 'skipped' || outcome === 'missed';
  const isLeftOut = hasNotStarted && unrepeated === null && waiting.length === 0;
  const isRunner = hasRoleFor(caller, 'runner', name);
  const isOperator = hasRoleFor(caller, 'operator', name);
  const applies: Readonly<Record<WhyAction, boolean>> = {
    rerun: isRunner && !job.disabled && ofListed.includes('rerun'),
    dismiss: isOperator && ofListed.includes('dismiss'),
    backfill: (isInstanceName(name) ? isOperator : isRunner) && isLeftOut && lacksRunFor(services, job, atMs),
    change_overlap: isOperator && hasNotStarted && decidedBy === 'overlap',
  };
  return whyActions.filter((action) => applies[action]);
}
