import type { buildConnector, Dispatcher } from 'undici';
import { findProxy, proxyUserAgent } from './find-proxy.ts';

export type Fetch = (url: string, init?: RequestInit) => Promise<Response>;

/**
 * Returns a function like `fetch` that also uses the proxy in the environment variables. Node's own `fetch` ignores
 * them. `tls`: settings for connections to HTTPS servers behind the proxy. As with `fetch`, the default is to trust the
 * certificates that Node.js includes and those in `NODE_EXTRA_CA_CERTS`.
 */
export function fetchThroughProxy(
  environment: NodeJS.ProcessEnv = process.env,
  tls: buildConnector.BuildOptions = {},
): Fetch {
  const agents = new Map<string, Dispatcher>();
  return async (url, init) => {
    const proxy = findProxy(url, environment);
    if (proxy === null) return await fetch(url, init);
    // Node's `fetch` doesn't accept agents of another undici release. The whole package is only loaded if it is needed.
    const undici = await import('undici');
    const dispatcher =
      agents.get(proxy) ??
      new undici.ProxyAgent({
        uri: proxy,
        headers: { 'user-agent': proxyUserAgent },
        requestTls: tls,
        proxyTunnel: false,
      });
    agents.set(proxy, dispatcher);
    // The types of both releases differ, but their `fetch` functions are compatible.
    const send = undici.fetch as unknown as (url: string, init: object) => Promise<Response>;
    return await send(url, { ...init, dispatcher });
  };
}
