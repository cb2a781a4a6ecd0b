import { hasDueTimes } from '../../../schedule/kinds.ts';
import { keyOf } from '../../jobs/job-fields.ts';
import type { JobDefinition } from '../../jobs/records.ts';
import { type KeyedRule, keyedRules } from './keyed-rules.ts';
import type { OriginType } from './requests.ts';

type Checked = Pick<JobDefinition, 'schedule' | 'parentJob' | 'trigger'> & Partial<JobDefinition>;

/** How a job starts if nobody requests it. */
function originsOf({ schedule, parentJob, trigger }: Checked): readonly OriginType[] {
  const origins: OriginType[] = trigger === null ? [] : ['delivery'];
  if (parentJob !== '') origins.push('parents');
  else if (hasDueTimes(schedule)) origins.push('schedule');
  return origins;
}

const runsOf: Partial<Record<OriginType, string>> = {
  parents: 'runs after other jobs',
  delivery: 'runs that a webhook starts',
};

const rules: readonly KeyedRule[] = Object.values(keyedRules);

/** A key of a job that has no effect on some of its runs. `isHarmless`: it has one on others, or the job only runs by hand. */
export interface UnusedKey {
  readonly key: string;
  readonly text: string;
  readonly isHarmless: boolean;
}

export function findUnusedKeys(job: Checked): readonly UnusedKey[] {
  const origins = originsOf(job);
  const usedRules = rules.filter(({ keys }) => keys.some((property) => job[property] != null));
  return usedRules.flatMap((rule) => {
    const ignoring = origins.filter((origin) => !rule.origins.includes(origin));
    const isUsed = ignoring.length < origins.length;
    if (isUsed && ignoring.length === 0) return [];
    const runs = ignoring.map((origin) => runsOf[origin]).join(' or ') || 'manual runs';
    const keys = rule.keys.filter((property) => job[property] != null).map(keyOf);
    const isHarmless = isUsed || origins.length === 0;
    return keys.map((key) => ({ key, text: `${key} has no effect on ${runs}`, isHarmless }));
  });
}
