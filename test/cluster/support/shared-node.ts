import { afterAll, beforeAll, beforeEach } from 'vitest';
import type { HttpAnswer, HttpRequest } from '../../support/api/http-client.ts';
import { type NodeOptions, NodeProcess } from '../../support/processes/node-process.ts';

/** A node that all tests of a suite share. Each test uses its own jobs. If a test fails, the node's log is printed. */
export class SharedNode {
  #process: NodeProcess | null = null;

  /** Must be called directly within `describe`, because it registers hooks for all tests of the suite. */
  constructor(options: NodeOptions = {}) {
    beforeAll(async () => {
      this.#process = await NodeProcess.start(options);
    });
    beforeEach(({ onTestFailed }) =>
      onTestFailed(() => console.error(`--- log of the node\n${this.process.log}--- end of log`)),
    );
    afterAll(async () => this.#process?.dispose());
  }

  get process(): NodeProcess {
    if (this.#process === null) throw new Error('the shared node has not started');
    return this.#process;
  }

  get dataDir(): string {
    return this.process.dataDir;
  }

  request(request: HttpRequest): Promise<HttpAnswer> {
    return this.process.request(request);
  }

  async killAndBoot(): Promise<void> {
    await this.process.kill();
    await this.process.boot();
  }
}
