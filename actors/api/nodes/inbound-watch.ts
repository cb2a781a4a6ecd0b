import type { Logger } from '../../../src/runtime/types.ts';
import type { Services } from '../server/services.ts';
import { connectUrls } from './registration-tokens.ts';

/** After its start, a server needs some seconds to read its state, and to learn the addresses of the other servers. */
const CHECKS_BEFORE_WARNING = 3;

/** Warns once if outbound agents are registered, but can't connect. They would otherwise just seem to be down. */
export class InboundWatch {
  readonly #sources: Pick<Services, 'cluster' | 'node' | 'state'>;
  readonly #log: Logger;
  #checks = 0;

  constructor(sources: Pick<Services, 'cluster' | 'node' | 'state'>, log: Logger) {
    this.#sources = sources;
    this.#log = log;
  }

  /** Must be called every second. */
  check(): void {
    if (this.#checks === CHECKS_BEFORE_WARNING || !this.#sources.cluster.isReady()) return;
    this.#checks += 1;
    if (this.#checks < CHECKS_BEFORE_WARNING || connectUrls(this.#sources).length > 0) return;
    const agents = this.#sources.state.list('outboundAgents').length;
    if (agents > 0)
      this.#log.warn(
        'OUTBOUND AGENTS CANNOT CONNECT, because this server only listens on loopback: add inbound-addr to its configuration file (in a clone: config/carillon.yaml), and restart it',
        { agents },
      );
  }
}
