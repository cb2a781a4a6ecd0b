import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { quantity } from '../../show/words.ts';
import type { FiledJob } from './job-files.ts';
import type { Plan } from './plan.ts';
import { importKeysOf, metadataOf, originOf } from './scopes.ts';

/**
 * Imported jobs are disabled while their former scheduler still runs them. Returns a line with the command that enables
 * those of the files, except for the ones that were disabled there too. Empty if there are none.
 */
export function describeDisabledImports(plan: Plan, filed: readonly FiledJob[], stored: readonly JsonObject[]): string {
  const origins = new Set(filed.flatMap(({ origin }) => origin ?? []));
  const written: readonly JsonObject[] = plan.writes.flat().map(({ body }) => JSON.parse(body));
  const jobs = new Map([...stored, ...written].map((job) => [textOf(job, 'name'), job]));
  const isWaiting = (job: JsonObject): boolean =>
    job.disabled === true && origins.has(originOf(job) ?? '') && metadataOf(job, importKeysOf(job).disabled) === '';
  const names = [...jobs].flatMap(([name, job]) => (isWaiting(job) ? name : []));
  if (names.length === 0) return '';
  const [are, them] = names.length === 1 ? ['is', 'it'] : ['are', 'them'];
  return `${quantity(names.length, 'imported job')} ${are} disabled. When the former scheduler no longer runs ${them}: carillon jobs enable ${names.join(' ')}\n`;
}
