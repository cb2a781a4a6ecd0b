import { describeInvalidKey } from '../../common/signing-keys.ts';
import { type Remark, remarks } from '../jobs/definition/remarks.ts';
import type { JobDefinition, Trigger } from '../jobs/records.ts';
import { signingSecretOf } from '../secrets/stored-secrets.ts';
import { HEADER_PREFIX, isCredentialName, QUERY_PREFIX, readsQuery } from './paths.ts';

type SigningJob = Pick<JobDefinition, 'trigger' | 'executor' | 'executorConfig'>;

/** Returns the secrets of a job that must be keys of Standard Webhooks, with the key of the job that names each. */
export function findSigningSecrets(job: SigningJob): readonly (readonly [field: string, secret: string])[] {
  const forCalls = signingSecretOf(job);
  const forDeliveries = job.trigger?.from === 'standard' ? job.trigger.secret : null;
  return [
    ...(forCalls === null ? [] : [['executor_config', forCalls] as const]),
    ...(forDeliveries === null ? [] : [['trigger', forDeliveries] as const]),
  ];
}

/** `isUnusableKey`: whether a secret exists, but is not a key of Standard Webhooks. Undefined if that isn't known. */
export function inboundRemarks(
  job: SigningJob,
  isUnusableKey: ((secret: string) => boolean) | undefined,
): readonly Remark[] {
  const unusable = findSigningSecrets(job).filter(([, secret]) => isUnusableKey?.(secret) === true);
  return [
    ...unusable.flatMap(([field, secret]) => remarks('unusableKey', field, describeInvalidKey(secret))),
    ...(job.trigger === null ? [] : pathWarnings(job.trigger)),
  ];
}

function pathWarnings({ from, when, params }: Trigger): readonly Remark[] {
  const paths = new Set([...Object.keys(when ?? {}), ...Object.values(params ?? {})]);
  return [...paths].flatMap((path) => {
    if (path.startsWith(HEADER_PREFIX) && isCredentialName(path)) {
      const text = `the path ${path} never has a value, because headers with tokens or signatures can't be read. To check a token, use trigger.from and trigger.secret`;
      return remarks('unreadablePath', 'trigger', text);
    }
    if (!path.startsWith(QUERY_PREFIX) || readsQuery(from)) return [];
    const text = `the path ${path} only reads the body. The query of the URL is only read if trigger.from is url or token`;
    return remarks('bodyOnlyPath', 'trigger', text);
  });
}
