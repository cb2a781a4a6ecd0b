import type { StringMap } from '../../../src/common/string-map.ts';
import type { JobName } from '../../../src/common/units.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { fillHost, hasHostPlaceholder } from '../../../src/state/runs/hosts.ts';
import { defaultInput } from '../../../src/state/runs/launch-rules.ts';
import { keyOfRun, type RunRef } from '../../../src/state/runs/records.ts';
import type { StoredRuns } from './types.ts';

/** A run that has begun, or a new one with the parameters that a user has given. */
type Caller = RunRef | { readonly job: JobName; readonly params?: StringMap | undefined };

/** Returns the host that a run will call. `host`: the result of `hostOf`, which may contain placeholders. */
export function calledHost(stored: StoredRuns, host: string | undefined, caller: Caller): string | undefined {
  if (host === undefined || !hasHostPlaceholder(host)) return host;
  return fillHost(host, (kind, name) => {
    if (kind === 'job' && name === 'name') return caller.job;
    if (kind === 'var') return isJobName(name) ? stored.get('variables', name)?.value : undefined;
    const params = kind === 'param' ? paramsOf(stored, caller) : {};
    return Object.hasOwn(params, name) ? params[name] : undefined;
  });
}

function paramsOf(stored: StoredRuns, caller: Caller): StringMap {
  if ('runStamp' in caller) return stored.get('runs', keyOfRun(caller.job, caller.runStamp))?.input?.params ?? {};
  const job = stored.job(caller.job);
  return { ...(job && defaultInput(job).input?.params), ...caller.params };
}
