import type { JobName } from '../../../../src/common/units.ts';
import { actionsOfJob, actionsOfListed } from '../../access/actions.ts';
import type { Caller } from '../../access/authentication.ts';
import { lacksRunFor } from '../../reruns/backfill.ts';
import { WorkUnderWay } from '../../reruns/under-way.ts';
import type { Services } from '../../server/services.ts';
import type { Situation, Verdict } from './situation.ts';

export const whyActions = ['rerun', 'dismiss', 'backfill', 'stop', 'change_overlap'] as const;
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
  const { notDone, waiting, atMs } = situation;
  const ofListed = notDone === null ? [] : actionsOfListed(caller, job, notDone, new WorkUnderWay(services.state));
  const hasNotStarted = outcome === 'skipped' || outcome === 'missed';
  const isLeftOut = hasNotStarted && notDone === null && waiting.length === 0;
  const ofJob = actionsOfJob(caller, job);
  const applies: Readonly<Record<WhyAction, boolean>> = {
    rerun: ofListed.includes('rerun') && situation.repetition?.result !== null,
    dismiss: ofListed.includes('dismiss'),
    backfill: ofJob.includes('backfill') && isLeftOut && lacksRunFor(services, job, atMs),
    stop: ofJob.includes('stop') && waiting.length > 0,
    change_overlap: ofJob.includes('edit') && hasNotStarted && decidedBy === 'overlap',
  };
  return whyActions.filter((action) => applies[action]);
}
