import { goDurationMs } from '../../encoding/go-text.ts';
import type { JobDraft } from '../jobs/definition/job-json.ts';
import { parseSuccessCodes } from '../jobs/definition/shell-config.ts';
import { keyOf } from '../jobs/job-fields.ts';
import { declarationError, findParameterWithoutValue, paramsOf } from '../jobs/params.ts';
import { listIn } from './conditions.ts';

/** The keys that only concern jobs that Carillon starts itself. */
export const notForHeartbeats = [
  ...['executor', 'executorConfig', 'tags', 'retries', 'retry', 'runTimeout', 'onLost', 'processors', 'envSecrets'],
  ...[
    'after',
    'parentJob',
    'trigger',
    'params',
    'catchup',
    'placement',
    'pool',
    'priority',
    'maxExecutions',
    'rollout',
  ],
  ...['ephemeral', 'pauseAfterFailures', 'hours'],
] as const satisfies readonly (keyof JobDraft)[];

const isSet = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value);

/** Returns the path of the invalid value and the message, for the keys with which a job runs elsewhere. */
export function findInboundError(job: JobDraft): { readonly field: string; readonly message: string } | null {
  const [field, message] = heartbeatError(job) ?? triggerError(job) ?? callError(job) ?? [];
  return field === undefined || message === undefined ? null : { field, message };
}

type KeyError = readonly [field: string, message: string] | null;

function heartbeatError(job: JobDraft): KeyError {
  if (job.heartbeat === null) return null;
  if (job.latestOnly === false)
    return [
      'latest_only',
      "Carillon can't repeat the runs of a heartbeat, so only the latest one counts: remove latest_only",
    ];
  const codes = parseSuccessCodes(job.heartbeat.successCodes?.join() ?? '');
  if (!codes.ok) return ['heartbeat.success_codes', `heartbeat.success_codes ${codes.error}`];
  const isLimited = job.concurrency !== '' && job.concurrency !== 'allow';
  const property = notForHeartbeats.find((one) => isSet(job[one])) ?? (isLimited ? 'concurrency' : undefined);
  if (property === undefined) return null;
  const key = keyOf(property);
  const what = key.startsWith('executor') ? 'a command, a URL or another executor' : key;
  return [key, `a heartbeat only watches a job that runs elsewhere, so it can't have ${what}: remove one of the two`];
}

function triggerError({ trigger, params }: JobDraft): KeyError {
  if (trigger === null) return null;
  const { from, secret } = trigger;
  if (from === 'url' && secret !== null)
    return ['trigger.from', 'trigger.secret requires trigger.from, which says how the sender uses the secret'];
  if (from !== 'url' && !/^[\p{Ll}0-9_-]+$/u.test(secret ?? ''))
    return ['trigger.secret', `trigger.from ${from} requires trigger.secret with the name of a secret`];
  const [emptyList] = Object.entries(trigger.when ?? {}).find(([, value]) => listIn(value)?.length === 0) ?? [];
  if (emptyList !== undefined)
    return ['trigger.when', `trigger.when: the list for ${emptyList} is empty, so no delivery could start the job`];
  const mapped = Object.keys(trigger.params ?? {});
  const invalid = declarationError(paramsOf({ params: null, trigger }));
  if (invalid !== null) return ['trigger.params', `trigger.params: ${invalid}`];
  const needed = findParameterWithoutValue((params ?? []).filter(({ name }) => !mapped.includes(name)));
  return needed === null
    ? null
    : ['trigger.params', `the parameter ${needed} is required: add it to trigger.params, or give it a default`];
}

function callError({ executor, executorConfig, processors }: JobDraft): KeyError {
  const { sign = '', result_within: within = '' } = executor === 'http' ? (executorConfig ?? {}) : {};
  if (within === '') return null;
  const field = 'executor_config.result_within';
  if ((goDurationMs(within) ?? 0) < 1_000)
    return [
      field,
      `result_within must be a duration such as 90s or 2h, and at least 1s, but is ${JSON.stringify(within)}`,
    ];
  if (sign === '')
    return [field, 'result_within requires sign, because the URL for the result is derived from its key'];
  return isSet(processors)
    ? [field, "processors can't be combined with result_within: they only get output from nodes"]
    : null;
}
