import { describeInvalidKey } from '../../src/common/signing-keys.ts';
import { resultToken } from '../../src/security/result-tokens.ts';
import { readSigningKeys } from '../../src/security/standard-webhooks.ts';
import type { AttemptStart } from '../../src/state/machine/changes.ts';
import { signingSecretOf } from '../../src/state/secrets/stored-secrets.ts';

const failed = (start: AttemptStart, problem: string): AttemptStart => ({
  ...start,
  secrets: { values: {}, problem },
});

/** Adds what a node needs to sign a call, or to run a command for a webhook. If it can't, the attempt fails with the reason. */
export class InboundStarts {
  #baseUrl: string;
  readonly #findBody: (delivery: string) => Uint8Array | undefined;

  /** `baseUrl`: where applications reach the servers. */
  constructor(baseUrl: string, findBody: (delivery: string) => Uint8Array | undefined) {
    this.#baseUrl = baseUrl;
    this.#findBody = findBody;
  }

  useBaseUrl(baseUrl: string): void {
    this.#baseUrl = baseUrl;
  }

  /** `start` must already contain its secrets. */
  complete(start: AttemptStart): AttemptStart {
    if (start.secrets?.problem) return start;
    const secret = signingSecretOf(start);
    if (secret !== null) return this.#withSigning(start, secret);
    if (start.delivery === undefined || start.executor !== 'shell') return start;
    const webhookBody = this.#findBody(start.delivery);
    return webhookBody === undefined
      ? failed(start, 'the body of its webhook is no longer stored: send the webhook again, or run the job manually')
      : { ...start, webhookBody };
  }

  #withSigning(start: AttemptStart, secret: string): AttemptStart {
    const keys = readSigningKeys(start.secrets?.values[secret] ?? '');
    const [first] = keys ?? [];
    if (keys === null || first === undefined) return failed(start, describeInvalidKey(secret));
    if (!start.executorConfig?.result_within) return { ...start, signing: { keys } };
    if (this.#baseUrl === '') return failed(start, 'the URL for the result is not known: set --inbound-url');
    const token = resultToken(first, { job: start.job, id: start.id });
    return { ...start, signing: { keys, resultUrl: `${this.#baseUrl}ping/${token}` } };
  }
}
