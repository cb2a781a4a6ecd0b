import type { TimeSliced } from '../../../common/time-slices.ts';
import { startOfMinute } from '../../../common/units.ts';
import { paceOf, rateError } from '../../pools/rates.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { timingText } from '../listed-job.ts';
import type { JobSet } from './job-set.ts';

const DAY_MINUTES = 1_440;
const DAY_US = DAY_MINUTES * 60_000_000;
/** Computing this many due times takes a few milliseconds. */
const DUE_TIMES_PER_SLICE = 5_000;

/** Names the pools in which the jobs of the set are due more often than attempts can start. */
export function* rateNotes({ entries, context }: JobSet): TimeSliced<readonly Remark[]> {
  const { rules, nowMs, rateOf = () => '' } = context;
  const dueByPool = new Map<string, Float64Array>();
  let computed = 0;
  for (const { job } of entries) {
    if (job.pool === null || job.disabled || rateError(rateOf(job.pool)) !== null) continue;
    const counts = dueByPool.get(job.pool) ?? new Float64Array(DAY_MINUTES);
    dueByPool.set(job.pool, counts);
    const timing = timingText({ ...job, anchorMs: nowMs });
    if (timing !== '')
      computed += rules.addDueMinutes(counts, { timing, name: job.name, count: 1 }, startOfMinute(nowMs));
    if (computed < DUE_TIMES_PER_SLICE) continue;
    computed = 0;
    yield;
  }
  const texts = [...dueByPool].flatMap(([pool, counts]) => {
    const due = counts.reduce((sum, count) => sum + count, 0);
    const allowed = Math.floor(DAY_US / paceOf(rateOf(pool)).intervalUs);
    if (due <= allowed + 1) return [];
    return `pool ${pool}: its jobs are due ${due} times in the next 24 hours, but with its safety margin, the rate ${rateOf(pool)} only starts ${allowed}, so runs will be late. Raise the rate, or run the jobs less often`;
  });
  return remarks('slowRate', 'pool', texts);
}
