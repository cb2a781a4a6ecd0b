import type { JobName } from '../../../src/common/units.ts';

/** Returns a function that calls `read` only once for each job. It never forgets a result, so use it for one request. */
export function oncePerJob<Value extends NonNullable<unknown> | null>(
  read: (job: JobName) => Value,
): (job: JobName) => Value {
  const known = new Map<JobName, Value>();
  return (job) => {
    let value = known.get(job);
    if (value === undefined) {
      value = read(job);
      known.set(job, value);
    }
    return value;
  };
}
