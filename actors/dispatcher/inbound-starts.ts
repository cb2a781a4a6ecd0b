import type { NodeName } from '../../src/common/units.ts';
import { resultToken } from '../../src/security/result-tokens.ts';
import { describeInvalidKey, readSigningKeys } from '../../src/security/standard-webhooks.ts';
import { findPlaceholders } from '../../src/state/jobs/params.ts';
import type { ExecutionStart } from '../../src/state/machine/changes.ts';
import { release08Level } from '../../src/state/machine/command-levels.ts';
import { signingSecretOf } from '../../src/state/secrets/stored-secrets.ts';
import type { Member } from '../membership/protocol.ts';

const failed = (start: ExecutionStart, problem: string): ExecutionStart => ({
  ...start,
  secrets: { values: {}, problem },
});

/** Adds what a node needs to sign a call, or to run a command for a webhook. If it can't, the execution fails with the reason. */
export class InboundStarts {
  readonly #baseUrl: string;
  readonly #findBody: (delivery: string) => Uint8Array | undefined;
  #upgraded: ReadonlySet<NodeName> = new Set();

  /** `baseUrl`: where applications reach the servers. */
  constructor(baseUrl: string, findBody: (delivery: string) => Uint8Array | undefined) {
    this.#baseUrl = baseUrl;
    this.#findBody = findBody;
  }

  setMembers(members: readonly Pick<Member, 'name' | 'commandLevel'>[]): void {
    this.#upgraded = new Set(members.flatMap(({ name, commandLevel }) => (commandLevel >= release08Level ? name : [])));
  }

  /** `start` must already contain its secrets. */
  complete(start: ExecutionStart): ExecutionStart {
    if (start.secrets?.problem) return start;
    const feature = this.#upgraded.has(start.node) ? null : findNewFeature(start);
    if (feature !== null)
      return failed(start, `${feature} requires Carillon 0.8 or newer: upgrade the node ${start.node}`);
    const secret = signingSecretOf(start);
    if (secret !== null) return this.#withSigning(start, secret);
    if (start.delivery === undefined || start.executor !== 'shell') return start;
    const webhookBody = this.#findBody(start.delivery);
    return webhookBody === undefined
      ? failed(start, 'the body of its webhook is no longer stored: send the webhook again, or run the job manually')
      : { ...start, webhookBody };
  }

  #withSigning(start: ExecutionStart, secret: string): ExecutionStart {
    const keys = readSigningKeys(start.secrets?.values[secret] ?? '');
    const [first] = keys ?? [];
    if (keys === null || first === undefined) return failed(start, describeInvalidKey(secret));
    if (!start.executorConfig?.result_within) return { ...start, signing: { keys } };
    if (this.#baseUrl === '') return failed(start, 'the URL for the result is not known: set --inbound-url');
    const token = resultToken(first, { job: start.job, execution: start.id });
    return { ...start, signing: { keys, resultUrl: `${this.#baseUrl}ping/${token}` } };
  }
}

/** Returns something that release 0.7 would silently ignore. It would send a call unsigned, for example. */
function findNewFeature(start: ExecutionStart): string | null {
  const { executor, executorConfig, clusterValues, delivery } = start;
  if (signingSecretOf(start) !== null) return 'sign';
  if (executor === 'http' && executorConfig?.proxy) return 'proxy';
  if (executor === 'shell' && delivery !== undefined) return 'the body of a webhook';
  if (clusterValues?.['job.name'] === undefined) return null;
  return findPlaceholders(executorConfig ?? {}).find(({ kind }) => kind === 'job')?.text ?? null;
}
