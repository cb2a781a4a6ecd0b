import { startOfMinute } from '../../common/units.ts';
import { textOf } from '../../encoding/json-object.ts';
import type { WarningContext } from '../../state/jobs/definition/job-warnings.ts';
import { remarks } from '../../state/jobs/definition/remarks.ts';
import { timingText } from '../../state/jobs/listed-job.ts';
import type { SubmittedJob } from '../../state/jobs/records.ts';
import { paceOf, rateError } from '../../state/pools/rates.ts';
import { type ApiClient, objectsIn } from '../client/api-client.ts';
import type { Setting } from './apply/file-settings.ts';
import { remarkLines } from './remark-lines.ts';

const DAY_MINUTES = 1_440;
const DAY_US = DAY_MINUTES * 60_000_000;

/** Names the pools in which these jobs are due more often than attempts can start. `planned`: the settings in the files. */
export async function rateNotes(
  client: ApiClient,
  jobs: readonly SubmittedJob[],
  planned: readonly Setting[],
  context: WarningContext,
): Promise<string> {
  const pooled = jobs.filter(({ pool, disabled }) => pool !== null && !disabled);
  if (pooled.length === 0) return '';
  const answer = await client.send({ method: 'GET', path: 'v1/pools', about: 'the pools' });
  const stored = answer.status === 200 ? [...objectsIn(answer)] : [];
  const rates = new Map(stored.map((pool) => [textOf(pool, 'name'), textOf(pool, 'rate')]));
  for (const { section, name, values } of planned) if (section === 'pools') rates.set(name, textOf(values, 'rate'));
  const lines = [...rates].flatMap(([name, rate]) => {
    if (rateError(rate) !== null) return [];
    const due = countDue(
      pooled.filter(({ pool }) => pool === name),
      context,
    );
    const allowed = Math.floor(DAY_US / paceOf(rate).intervalUs);
    if (due <= allowed + 1) return [];
    return `pool ${name}: its jobs are due ${due} times in the next 24 hours, but with its safety margin, the rate ${rate} only starts ${allowed}, so runs will be late. Raise the rate, or run the jobs less often`;
  });
  return remarkLines(remarks('slowRate', 'pool', lines));
}

function countDue(jobs: readonly SubmittedJob[], { rules, nowMs }: WarningContext): number {
  const counts = new Float64Array(DAY_MINUTES);
  for (const job of jobs) {
    const timing = timingText({ ...job, anchorMs: nowMs });
    if (timing !== '') rules.addDueMinutes(counts, { timing, name: job.name, count: 1 }, startOfMinute(nowMs));
  }
  return counts.reduce((sum, count) => sum + count, 0);
}
