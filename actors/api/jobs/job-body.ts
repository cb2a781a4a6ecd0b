import { isJsonObject, type JsonObject } from '../../../src/encoding/json-object.ts';
import { decodeJob, explain } from '../../../src/state/jobs/definition/job-json.ts';
import { onOneNode } from '../../../src/state/jobs/spelling/implied-tags.ts';
import { withZonedTimes } from '../../../src/state/jobs/spelling/local-times.ts';
import { readJob } from '../../../src/state/jobs/spelling/read-job.ts';
import { inShortSpelling } from '../../../src/state/jobs/spelling/short-keys.ts';
import { usualSchedule } from '../../../src/state/jobs/spelling/usual-forms.ts';
import { zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { Services } from '../server/services.ts';

export type DecodedBody = ReturnType<typeof decodeJob> & {
  /** Warnings about the short spelling. */
  readonly warnings?: readonly string[];
  readonly isShort?: true;
};

/** The facts of the cluster that complete the short spelling. */
export type Reading = Pick<Services, 'rules' | 'node'>;

const actionKeys = ['command', 'script', 'url', 'image'];

/**
 * Decodes a job in Dkron's spelling, or in that of job files. A job without `executor` could never run in Dkron, so its
 * short keys change the meaning of no request that has worked.
 */
export function decodeEitherSpelling(body: Uint8Array, { rules, node }: Reading): DecodedBody {
  const long = decodeJob(body);
  const given = long.ok && long.value.executor !== '' ? null : findShortJob(body);
  if (given === null) return long;
  const { job: read, problems, warnings, localTimeKeys } = readJob(given);
  if (problems.length > 0) return { ok: false, error: problems.join('; ') };
  const job = withZonedTimes(onOneNode(read, node.region), localTimeKeys, (timing) => zoneOfJob(rules, timing));
  const short = decodeJob(new TextEncoder().encode(JSON.stringify(job)));
  if (short.ok) return { ...short, warnings, isShort: true };
  return { ...short, error: inShortSpelling(explain(short)), explanation: undefined };
}

/** A heartbeat has no executor in either spelling. So it only counts as short if the long one would refuse its schedule. */
const isShortHeartbeat = ({ heartbeat, schedule }: JsonObject): boolean =>
  heartbeat !== undefined && typeof schedule === 'string' && usualSchedule(schedule) !== schedule;

function findShortJob(body: Uint8Array): JsonObject | null {
  try {
    const given: unknown = JSON.parse(new TextDecoder().decode(body));
    if (!isJsonObject(given)) return null;
    const keys = Object.keys(given).map((key) => key.toLowerCase());
    const isShort = actionKeys.some((key) => keys.includes(key)) || isShortHeartbeat(given);
    return isShort && !keys.includes('executor') ? given : null;
  } catch {
    // Dkron's decoder describes the error.
    return null;
  }
}
