import { loadUws } from '../../actors/api/server/uws-package.ts';
import type { Scope } from '../frame/scope.ts';
import { RealClock } from '../support/real-clock.ts';
import type { SeenStart } from './protocol.ts';

/** Observes the starts of HTTP jobs. Each job requests a path with its own name. */
export class HttpObserver {
  readonly #clock = new RealClock();
  readonly #url: string;
  #starts: SeenStart[] = [];

  constructor(scope: Scope) {
    const loaded = loadUws();
    if (!loaded.ok) throw new Error(`uWebSockets.js is needed to observe HTTP jobs: ${loaded.error}`);
    const { uws } = loaded;
    const app = uws.App();
    scope.defer(() => void app.close());
    app.any('/*', (response, request) => {
      this.#starts.push({ job: request.getUrl().slice(1), dueMs: 0, atMs: this.#clock.nowMs() });
      response.end('done', false);
    });
    let port = 0;
    app.listen('127.0.0.1', 0, uws.LIBUS_LISTEN_EXCLUSIVE_PORT, (socket) => {
      if (socket === false) throw new Error('the observer could not listen on any port');
      port = uws.us_socket_local_port(socket);
    });
    this.#url = `http://127.0.0.1:${port}`;
  }

  urlOf(job: string): string {
    return `${this.#url}/${job}`;
  }

  /** Returns all starts since the last call. Their due time is unknown. */
  hear(): readonly SeenStart[] {
    const starts = this.#starts;
    this.#starts = [];
    return starts;
  }
}
