import { request as httpRequest } from 'node:http';
import { Agent, type AgentOptions, request as httpsRequest, type RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect } from 'node:tls';
import { SocksClient, type SocksRemoteHost } from 'socks';
import { kubernetesLimits } from './limits.ts';

/** Connects to HTTPS servers through a SOCKS5 proxy, or through an HTTP proxy with the method CONNECT. */
export class TunnelAgent extends Agent {
  readonly #proxy: URL;

  constructor(proxy: URL, options: AgentOptions) {
    super(options);
    this.#proxy = proxy;
  }

  override createConnection(options: RequestOptions, done?: (error: Error | null, socket: Duplex) => void): undefined {
    const { protocol, username, password, origin } = this.#proxy;
    const host = options.host ?? '';
    // Node.js expects no socket together with an error, although its types do.
    const fail = done as ((error: Error) => void) | undefined;
    const failWith = ({ message }: Error): void =>
      fail?.(new Error(`the proxy ${protocol}//${this.#proxy.host}: ${message}`));
    const secure = (socket: Duplex): void => done?.(null, connect({ ...(options as ConnectionOptions), socket }));
    if (protocol === 'socks5:') {
      connectThroughSocks(this.#proxy, { host, port: Number(options.port) })
        .then(secure)
        .catch(failWith);
      return;
    }
    const target = `${isIP(host) === 6 ? `[${host}]` : host}:${options.port}`;
    const user = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
    const request = (protocol === 'https:' ? httpsRequest : httpRequest)(origin, {
      method: 'CONNECT',
      path: target,
      agent: false,
      headers: { Host: target, ...(username === '' ? {} : { 'Proxy-Authorization': `Basic ${user}` }) },
      timeout: kubernetesLimits.kubernetesCallMs,
    });
    request.on('timeout', () => request.destroy(new Error('it did not respond in time')));
    request.on('error', failWith);
    request.on('connect', ({ statusCode }, socket) => {
      socket.setTimeout(0);
      if (statusCode === 200) secure(socket);
      else {
        socket.destroy();
        fail?.(new Error(`the proxy ${origin} has responded with status ${statusCode}`));
      }
    });
    request.end();
  }
}

/** As in kubectl, the proxy resolves the name. */
async function connectThroughSocks(
  { hostname, port, username, password }: URL,
  destination: SocksRemoteHost,
): Promise<Duplex> {
  const address = { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 1080) };
  const login = { userId: decodeURIComponent(username), password: decodeURIComponent(password) };
  const { socket } = await SocksClient.createConnection({
    command: 'connect',
    proxy: { type: 5, ...address, ...login },
    destination,
    timeout: kubernetesLimits.kubernetesCallMs,
  });
  return socket;
}
