import type { StringMap } from '../../../common/string-map.ts';
import type { JobName } from '../../../common/units.ts';
import { isJobName } from '../../jobs/definition/job-rules.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { defaultInput } from '../launch/launch-rules.ts';
import { keyOfRun, type RunRef } from '../records.ts';
import { fillHost, hasHostPlaceholder } from './hosts.ts';

type HostReads = Pick<StateReads, 'job' | 'get'>;

/** A run that has begun, or a new one with the parameters that a user has given. */
type Caller = RunRef | { readonly job: JobName; readonly params?: StringMap | undefined };

/** Returns the host that a run will call. `host`: the result of `hostOf`, which may contain placeholders. */
export function calledHost(stored: HostReads, host: string | undefined, caller: Caller): string | undefined {
  if (host === undefined || !hasHostPlaceholder(host)) return host;
  return fillHost(host, (kind, name) => {
    if (kind === 'job' && name === 'name') return caller.job;
    if (kind === 'var') return isJobName(name) ? stored.get('variables', name)?.value : undefined;
    const params = kind === 'param' ? paramsOf(stored, caller) : {};
    return Object.hasOwn(params, name) ? params[name] : undefined;
  });
}

function paramsOf(stored: HostReads, caller: Caller): StringMap {
  if ('runStamp' in caller) return stored.get('runs', keyOfRun(caller.job, caller.runStamp))?.input?.params ?? {};
  const job = stored.job(caller.job);
  return { ...(job && defaultInput(job).input?.params), ...caller.params };
}
