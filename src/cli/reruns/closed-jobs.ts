import { visible } from '../../encoding/visible-text.ts';
import type { Answer } from '../client/answer-types.ts';
import { objectsOf } from '../client/api-client.ts';
import { someNames } from '../show/groups.ts';
import { shownTime } from '../show/table.ts';
import type { RepeatOptions } from './repeat-run.ts';

/** Names the jobs whose steps of a rerun would wait for their hours. Empty if there are none. */
export function describeClosedJobs(plan: Answer<'POST /v1/reruns/plan'>, { json, anyway }: RepeatOptions): string {
  const closed = objectsOf(plan, 'jobs').flatMap(({ job, opens_at: at }) => (at === undefined ? [] : { job, at }));
  const [first] = closed.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));
  if (first === undefined || json || anyway) return '';
  const names = visible(someNames(closed.map(({ job }) => job)));
  const wait = closed.length === 1 ? 'waits for its hours, until' : 'wait for their hours, at least until';
  return `${names} ${wait} ${first.at}. With --anyway, a rerun starts at once\n`;
}

export const describeEnd = (job: string, endsAt: string | undefined): string =>
  endsAt === undefined ? '' : `Because of hours, the cycles of ${visible(job)} last until about ${shownTime(endsAt)}\n`;

/** Names the chain that ends last, if hours stretch the rerun. */
export function describeStretchedPlan(plan: Answer<'POST /v1/reruns/plan'>, { json, anyway }: RepeatOptions): string {
  const stretched = objectsOf(plan, 'jobs').flatMap(({ job, ends_at: at }) => (at === undefined ? [] : { job, at }));
  const [last] = stretched.toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at));
  return last === undefined || json || anyway ? '' : describeEnd(last.job, last.at);
}
