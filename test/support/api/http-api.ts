import type { Exchange, HttpHandler, HttpServer, HttpServerFactory } from '../../../actors/api/server/http.ts';
import { NodeServer } from '../../../actors/api/server/node-server.ts';
import { type CliResult, cli, noTerminal } from '../cli/cli.ts';
import { ApiHarness } from './api-harness.ts';

/** The API with the real state machine in memory, on a real socket. It is used to test the command line. */
export class HttpApi {
  readonly harness: ApiHarness;
  /** `METHOD /target` of each request. */
  readonly requests: string[] = [];
  /**
   * Called before each request is handled. If it returns true, the request isn't handled, and the server closes with
   * all of its connections.
   */
  intercept: (exchange: Exchange) => boolean = () => false;
  #makeServer: HttpServerFactory = (handler) => new NodeServer(handler);
  #server: HttpServer | null = null;
  url = '';

  constructor(harness = new ApiHarness()) {
    this.harness = harness;
  }

  static async serve(harness: ApiHarness): Promise<HttpApi> {
    const api = new HttpApi(harness);
    await api.#listen();
    return api;
  }

  static async start(makeServer?: HttpServerFactory): Promise<HttpApi> {
    const api = new HttpApi();
    if (makeServer !== undefined) api.#makeServer = makeServer;
    await api.#listen();
    return api;
  }

  /** Restarts the server at another address, with the same state and without `intercept`. */
  async reopen(): Promise<void> {
    this.close();
    this.intercept = () => false;
    await this.#listen();
  }

  close(): void {
    this.#server?.close();
  }

  async #listen(): Promise<void> {
    const server = this.#makeServer(this.#handler());
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      server.listen('127.0.0.1', 0, (outcome) => {
        if (!outcome.ok) reject(new Error(outcome.error));
        else {
          this.url = `http://127.0.0.1:${outcome.port}`;
          resolve();
        }
      });
    });
  }

  /** Runs a command line against this API. */
  cli(
    args: readonly string[],
    terminal = noTerminal,
    workingDirectory = '/work',
    input: string | Uint8Array = '',
  ): Promise<CliResult> {
    return cli(args, { environment: { CARILLON_API: this.url }, workingDirectory }, 0, terminal, input);
  }

  /** Saves a job as `apply` does, so that `--prune` may delete it. */
  createApplied(job: Readonly<Record<string, unknown>>): void {
    this.create(job, '?applied');
  }

  create(job: Readonly<Record<string, unknown>>, query = ''): void {
    const body = JSON.stringify({ schedule: '@manually', executor: 'shell', ...job });
    const answer = this.harness.send('POST', `/v1/jobs${query}`, { body });
    if (answer.status !== 201) throw new Error(`the job was rejected: ${String(answer.body)}`);
  }

  /** The requests that may have changed something. */
  writes(): readonly string[] {
    return this.requests.filter((request) => !request.startsWith('GET ') && request !== 'POST /v1/job-checks');
  }

  names(): string[] {
    const names: string[] = [];
    this.harness.state.reader.eachJob((job) => names.push(job.name));
    return names.sort();
  }

  #handler(): HttpHandler {
    const { api } = this.harness;
    return {
      bodyLimit: (method, target) => api.bodyLimit(method, target),
      refuseBody: (reason, limit, line) => api.refuseBody(reason, limit, line),
      failed: (error) => api.failed(error),
      handle: (exchange) => {
        this.harness.clearCaches();
        this.requests.push(`${exchange.request.method} ${exchange.request.target}`);
        if (this.intercept(exchange)) this.#server?.close();
        else api.handle(exchange);
      },
    };
  }
}
