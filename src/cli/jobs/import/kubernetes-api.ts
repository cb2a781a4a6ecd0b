import { join } from 'node:path';
import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { readAccess } from '../../../executors/kubernetes/access.ts';
import { ApiRefusal, type Call, KubernetesClient } from '../../../executors/kubernetes/client.ts';
import { CliError, type CliHost, exitCodes, messageOf } from '../../program/types.ts';

/** The Kubernetes API can't be used from here. The message doesn't say what to do instead. */
export class NoKubernetesAccess extends CliError {
  /** Whether the API server knows the user, who lacks a permission. */
  readonly isForbidden: boolean;

  constructor(message: string, isForbidden = false) {
    super(message, exitCodes.unreachable);
    this.isForbidden = isForbidden;
  }
}

/** How long a request is repeated if the API server is overloaded. */
const maxOverloadMs = 60_000;

/** The API of a Kubernetes cluster, with errors for users. */
export class KubernetesApi {
  readonly #client: KubernetesClient;

  private constructor(client: KubernetesClient) {
    this.#client = client;
  }

  /** Runs `work` with the cluster of a context in the kubeconfig file. Undefined for the current context. */
  static async use<Result>(
    context: string | undefined,
    { config }: CliHost,
    work: (api: KubernetesApi) => Promise<Result>,
  ): Promise<Result> {
    const kubeconfig = config.environment.KUBECONFIG || join(config.homeDirectory ?? '/', '.kube/config');
    const fail = (error: Error): never => {
      throw new NoKubernetesAccess(error.message);
    };
    const access = await readAccess({ kubeconfig, namespace: '', hasUser: true }, context ?? '').catch(fail);
    // A login may take longer than the time limit of a request.
    await access.credentials(null).catch(fail);
    const client = new KubernetesClient(access);
    try {
      return await work(new KubernetesApi(client));
    } finally {
      client.close();
    }
  }

  /**
   * Returns the object in the response, or null if it doesn't exist. Throws if the request fails. `about` is what the
   * request is about, such as `CronJob shop/backup`.
   */
  async send(call: Call, about: string): Promise<JsonObject | null> {
    try {
      const value = await this.#client.call(call, AbortSignal.timeout(maxOverloadMs), failUnlessOverloaded);
      return isJsonObject(value) ? value : {};
    } catch (error) {
      if (error instanceof ApiRefusal && error.status === 404) return null;
      throw errorOf(error, about);
    }
  }

  /** Returns the current time of the API server, in the format of Kubernetes objects. */
  async time(): Promise<string> {
    try {
      const response = await this.#client.open({ path: '/version' }, AbortSignal.timeout(maxOverloadMs));
      response.resume();
      return new Date(response.headers.date ?? '').toISOString().replace(/\.\d+/, '');
    } catch (error) {
      throw errorOf(error, 'the version of Kubernetes');
    }
  }
}

/** Without this, the client would repeat each request until the API server responds. */
function failUnlessOverloaded(why: Error): void {
  if (!(why instanceof ApiRefusal)) throw why;
}

function errorOf(error: unknown, about: string): CliError {
  const message = `${about}: ${visible(messageOf(error))}`;
  if (!(error instanceof ApiRefusal) || error.status === 401) return new NoKubernetesAccess(message);
  return error.status === 403 ? new NoKubernetesAccess(message, true) : new CliError(message, exitCodes.refused);
}
