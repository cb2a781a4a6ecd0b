import { request as httpRequest } from 'node:http';
import { Agent, type AgentOptions, request as httpsRequest, type RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect } from 'node:tls';
import { kubernetesLimits } from './limits.ts';

/** Connects to HTTPS servers through an HTTP proxy, with the method CONNECT. */
export class TunnelAgent extends Agent {
  readonly #proxy: URL;

  constructor(proxy: URL, options: AgentOptions) {
    super(options);
    this.#proxy = proxy;
  }

  override createConnection(options: RequestOptions, done?: (error: Error | null, socket: Duplex) => void): undefined {
    const { protocol, username, password, origin } = this.#proxy;
    const host = options.host ?? '';
    const target = `${isIP(host) === 6 ? `[${host}]` : host}:${options.port}`;
    const user = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
    const request = (protocol === 'https:' ? httpsRequest : httpRequest)(origin, {
      method: 'CONNECT',
      path: target,
      agent: false,
      headers: { Host: target, ...(username === '' ? {} : { 'Proxy-Authorization': `Basic ${user}` }) },
      timeout: kubernetesLimits.kubernetesCallMs,
    });
    // Node.js expects no socket together with an error, although its types do.
    const fail = done as ((error: Error) => void) | undefined;
    request.on('timeout', () => request.destroy(new Error('it did not respond in time')));
    request.on('error', ({ message }) => fail?.(new Error(`the proxy ${origin}: ${message}`)));
    request.on('connect', ({ statusCode }, socket) => {
      socket.setTimeout(0);
      if (statusCode === 200) done?.(null, connect({ ...(options as ConnectionOptions), socket }));
      else {
        socket.destroy();
        fail?.(new Error(`the proxy ${origin} has responded with status ${statusCode}`));
      }
    });
    request.end();
  }
}
