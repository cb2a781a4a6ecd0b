import { type ConnectionOptions, createSecureContext } from 'node:tls';
import type { Dispatcher } from 'undici';
import connect from 'undici/lib/api/api-connect.js';
import Pool from 'undici/lib/dispatcher/pool.js';
import ProxyAgent from 'undici/lib/dispatcher/proxy-agent.js';
import { systemRoots } from '../platform/system-roots.ts';
import { findProxy, proxyUserAgent } from './find-proxy.ts';
import { httpLimits } from './limits.ts';
import { poolOptions } from './pool-options.ts';

/** `requestTls`: the TLS settings for the servers behind the proxy, if they aren't the default ones. */
export function createProxyAgent(
  proxy: string,
  requestTls: Pick<ConnectionOptions, 'secureContext' | 'rejectUnauthorized'> = {},
): ProxyAgent {
  const secureContext = createSecureContext({ ca: systemRoots(), allowPartialTrustChain: true });
  const tls = { secureContext, timeout: httpLimits.httpConnectMs };
  return new ProxyAgent({
    uri: proxy,
    headers: { 'User-Agent': proxyUserAgent },
    // Only https requests use a tunnel, because many proxies don't allow tunnels to port 80.
    proxyTunnel: false,
    // undici's pools lack the `connect` method unless all of undici is imported, so it is added here.
    clientFactory: (origin, options) => Object.assign(new Pool(origin, options), { connect }),
    factory: (origin, options) => new Pool(origin, { ...options, ...poolOptions }),
    requestTls: { ...tls, ...requestTls },
    proxyTls: tls,
  });
}

const agents = new Map<string, ProxyAgent>();

function agentOf(proxy: string): ProxyAgent {
  const agent = agents.get(proxy) ?? createProxyAgent(proxy);
  agents.set(proxy, agent);
  return agent;
}

/** Sends requests through the proxy in the environment variables. If there is none for an origin, `direct` is used. */
export const throughProxy = (direct: Dispatcher): Pick<Dispatcher, 'dispatch'> => ({
  dispatch: (options, handler) => {
    const proxy = findProxy(String(options.origin), process.env);
    return (proxy === null ? direct : agentOf(proxy)).dispatch(options, handler);
  },
});
