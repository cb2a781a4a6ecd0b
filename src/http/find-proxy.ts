import { BlockList, isIP } from 'node:net';
import { version } from '../common/version.ts';
import { isLoopback } from '../platform/loopback.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the URL of the proxy for requests to this origin, or null if there is none. The environment variables have
 * the same effect as in Go, so that Dkron's settings continue to work. The only exceptions are SOCKS proxies, which
 * aren't supported and are ignored. Throws an error if the URL of the proxy is invalid.
 */
export function findProxy(origin: string, environment: Environment): string | null {
  const { protocol, hostname, port } = new URL(origin);
  const variable = (name: string): string => environment[name] || environment[name.toLowerCase()] || '';
  const name = protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const proxy = variable(name);
  if (proxy === '' || /^socks5h?:/i.test(proxy)) return null;
  const host = hostname.replace(/^\[|\]$/g, '');
  if (isLoopback(host)) return null;
  const usedPort = port || (protocol === 'https:' ? '443' : '80');
  const entries = variable('NO_PROXY').toLowerCase().split(',');
  if (entries.some((entry) => isExcluded(host, usedPort, entry.trim()))) return null;
  return readProxyUrl(name, proxy);
}

/** Completes the URL of a proxy. Throws an error if it is invalid. `name`: the setting that contains it. */
export function readProxyUrl(name: string, proxy: string): string {
  const url = proxy.includes('://') ? proxy : `http://${proxy}`;
  if (/^https?:/i.test(url) && URL.canParse(url)) return url;
  throw new Error(`${name} is not a valid proxy; expected http://HOST:PORT`);
}

/** Whether an entry of `NO_PROXY` applies to this host: `*`, a domain or an IP address with or without port, or a network. */
function isExcluded(host: string, port: string, entry: string): boolean {
  if (entry === '*') return true;
  const [, network = '', length = ''] = /^(.+)\/([0-9]+)$/.exec(entry) ?? [];
  if (network !== '') return isWithin(host, network, Number(length));
  const [, name = '', onlyPort = port] =
    isIP(entry) === 0 ? (/^\[?(.*?)\]?(?::([0-9]+))?$/.exec(entry) ?? []) : ['', entry];
  if (name === '' || onlyPort !== port) return false;
  if (isIP(name) !== 0) return isWithin(host, name, isIP(name) === 4 ? 32 : 128);
  // `example.com` also applies to its subdomains. `.example.com` and `*.example.com` only apply to these.
  const domain = name.replace(/^\*\./, '.');
  return domain.startsWith('.') ? host.endsWith(domain) : host === domain || host.endsWith(`.${domain}`);
}

function isWithin(address: string, network: string, length: number): boolean {
  const version = isIP(network);
  if (version === 0 || isIP(address) !== version || length > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(network, length, family);
  return list.check(address, family);
}

/**
 * Some proxies only open a tunnel for a client with a name. undici also adds this header to requests without a tunnel,
 * unless they have one whose name is spelled in the same way.
 */
export const proxyUserAgent = `Carillon/${version}`;
