import type { StringMap } from '../../common/string-map.ts';
import type { JobName } from '../../common/units.ts';
import { findPlaceholderNames } from '../jobs/params.ts';
import type { JobRecord } from '../jobs/records.ts';
import { JobReferenceIndex, type Overlay, type OverlayTable } from '../machine/overlay.ts';
import { secretKeysTag } from '../nodes/targets.ts';
import { findUsedVariables, variableKey } from '../variables/variables.ts';
import type { SecretRecord } from './records.ts';

export const hasSecretKey = (tags: StringMap, id: string): boolean =>
  (tags[secretKeysTag] ?? '').split(',').includes(id);

/** The fields of a job that can refer to secrets. */
export type SecretUser = Pick<JobRecord, 'executor' | 'executorConfig'> & {
  readonly envSecrets?: StringMap | null;
  readonly trigger?: { readonly secret: string | null } | null;
};

/** Returns the name of the secret with which the job signs its calls. Null if it doesn't. */
export const signingSecretOf = ({ executor, executorConfig }: SecretUser): string | null =>
  (executor === 'http' && executorConfig?.sign) || null;

/**
 * Returns the names of all secrets that a job uses: in `env_secrets`, `trigger` and `sign`, and as `${secret.NAME}` in
 * the settings of its executor. For `shell` jobs, `${…}` is shell syntax, so it isn't treated as a secret.
 */
export function findReferencedSecrets(job: SecretUser): readonly string[] {
  const { envSecrets, executor, executorConfig, trigger } = job;
  const forSignatures = [signingSecretOf(job), trigger?.secret].flatMap((name) => name || []);
  const inSettings = executor === 'shell' ? [] : findPlaceholderNames(executorConfig ?? {}, 'secret');
  return [...new Set([...Object.values(envSecrets ?? {}), ...inSettings, ...forSignatures])];
}

/** Stores the secrets, and an index of the jobs that use each secret and each variable. */
export class SecretLedger {
  readonly #secrets: OverlayTable<SecretRecord>;
  readonly #users: JobReferenceIndex;

  constructor(overlay: Overlay) {
    this.#secrets = overlay.table('secrets');
    this.#users = new JobReferenceIndex(overlay, 'secretUsers');
  }

  get(name: string): SecretRecord | undefined {
    return this.#secrets.get(name);
  }

  put(secret: SecretRecord): void {
    this.#secrets.put(secret.name, secret);
  }

  delete(name: string): void {
    this.#secrets.delete(name);
  }

  usersOf(secret: string): readonly JobName[] {
    return this.#users.of(secret);
  }

  /**
   * Updates the index after a job was created, changed or deleted. `before` is undefined for a new job, `after` for a
   * deleted one.
   */
  jobChanged(before: JobRecord | undefined, after: JobRecord | undefined): void {
    const job = after ?? before;
    // Most changes only affect the job's counters, so this returns early.
    if (
      job === undefined ||
      (before?.executorConfig === after?.executorConfig &&
        before?.envSecrets === after?.envSecrets &&
        before?.trigger === after?.trigger &&
        before?.params === after?.params &&
        before?.executor === after?.executor)
    )
      return;
    const [named, names] = [before, after].map((user) => (user === undefined ? [] : this.#findReferences(user)));
    this.#users.changed(job.name, named ?? [], names ?? []);
  }

  #findReferences(job: JobRecord): readonly string[] {
    return [...findReferencedSecrets(job), ...findUsedVariables(job).map(variableKey)];
  }
}
