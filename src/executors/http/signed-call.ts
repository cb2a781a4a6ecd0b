import { parseHeaders } from '../../http/request.ts';
import { signatureHeaders } from '../../security/standard-webhooks.ts';
import type { AttemptRequest, Signing } from '../../state/jobs/executors.ts';

type Config = AttemptRequest['config'];

/** The parts of a request that are added if the job has the setting `sign`. */
export class SignedCall {
  /** The job's settings, with the defaults for the method and the body. */
  readonly config: Config;
  readonly #signing: Signing;
  /** The same for all attempts of a run, so that the application can recognise a retry. */
  readonly #id: string;
  readonly #headers: readonly string[];

  constructor(request: AttemptRequest, signing: Signing) {
    const { config, run, executionId: attemptId } = request;
    const method = config.method || 'POST';
    const hasDefaultBody = (config.body ?? '') === '' && !/^(?:GET|HEAD)$/i.test(method);
    const own = parseHeaders(config.headers ?? '');
    const hasType = own.ok && own.headers.has('Content-Type');
    const { resultUrl } = signing;
    this.#signing = signing;
    this.#id = run?.id ?? attemptId;
    this.#headers = [
      ...(hasDefaultBody && !hasType ? ['Content-Type', 'application/json'] : []),
      ...(hasDefaultBody || resultUrl === undefined ? [] : ['Carillon-Result-Url', resultUrl]),
    ];
    const body = hasDefaultBody ? defaultBody(request, this.#id, resultUrl) : (config.body ?? '');
    this.config = { ...config, method, body };
  }

  /** Returns alternating names and values, with a signature for the current time. */
  headers(body: Uint8Array): readonly string[] {
    return [...this.#headers, ...signatureHeaders(this.#signing.keys, this.#id, body, Date.now()).flat()];
  }
}

/** Only the body is signed, so it contains everything that the application may rely on. */
const defaultBody = (request: AttemptRequest, run: string, resultUrl: string | undefined): string =>
  JSON.stringify({
    job: request.jobName,
    run,
    key: request.run?.key,
    scheduled_at: new Date(request.scheduledAtMs).toISOString(),
    attempt: request.attempt,
    params: request.params ?? {},
    result_url: resultUrl,
  });
