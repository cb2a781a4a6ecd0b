import type { StringMap } from '../../../src/common/string-map.ts';
import type { JobName } from '../../../src/common/units.ts';
import { dateOfWork, fillRunDates } from '../../../src/state/runs/placeholders/fill-run-dates.ts';
import { hasRunDates } from '../../../src/state/runs/placeholders/run-dates.ts';
import type { RunPurpose } from '../../../src/state/runs/records.ts';
import type { Services } from '../server/services.ts';

export type DateSources = Pick<Services, 'state' | 'rules'>;

/** Returns the parameters with the dates that a run gets if it repeats this work. */
export const repeatedParams = (
  { state, rules }: DateSources,
  job: JobName,
  work: Pick<RunPurpose, 'origin' | 'forMs' | 'previousMs'>,
  params: StringMap = {},
): StringMap => (hasRunDates(params) ? fillRunDates(params, rules, dateOfWork(state, work, state.job(job))) : params);
