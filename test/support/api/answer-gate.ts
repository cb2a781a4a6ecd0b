import http from 'node:http';
import type { AddressInfo } from 'node:net';

/**
 * A proxy for a server. It forwards all requests, but only the first `maxResponses` responses to saves of jobs.
 * Clients never receive the others. It refuses batches, so that each job has its own response.
 */
export class AnswerGate {
  #forwarded = 0;
  readonly #maxResponses: number;
  readonly #port: number;
  readonly #agent = new http.Agent({ keepAlive: true });
  readonly #server = http.createServer((request, response) => void this.#pass(request, response));

  private constructor(port: number, maxResponses: number) {
    this.#port = port;
    this.#maxResponses = maxResponses;
  }

  static async open(port: number, maxResponses: number): Promise<AnswerGate> {
    const gate = new AnswerGate(port, maxResponses);
    await new Promise<void>((resume) => gate.#server.listen(0, '127.0.0.1', resume));
    return gate;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
    this.#agent.destroy();
  }

  #pass(request: http.IncomingMessage, response: http.ServerResponse): void {
    const { method, url, headers } = request;
    if (url === '/v1/job-batches') {
      request.resume().on('end', () => response.writeHead(404).end());
      return;
    }
    const onward = http.request({
      host: '127.0.0.1',
      port: this.#port,
      agent: this.#agent,
      method,
      path: url,
      headers,
    });
    onward.on('response', (answer) => {
      if (method === 'POST' && url?.split('?')[0] === '/v1/jobs') {
        this.#forwarded += 1;
        if (this.#forwarded > this.#maxResponses) {
          answer.resume();
          return;
        }
      }
      response.writeHead(answer.statusCode ?? 500, answer.headers);
      answer.pipe(response);
    });
    onward.on('error', () => response.destroy());
    response.on('error', () => undefined);
    request.on('error', () => onward.destroy());
    request.pipe(onward);
  }
}
