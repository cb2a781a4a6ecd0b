import { BlockList, isIP, isIPv6 } from 'node:net';
import { isLoopback } from '../platform/loopback.ts';
import type { ConfigHost, InterfaceAddress } from './host.ts';

type Expanded = { readonly ok: true; readonly text: string } | { readonly ok: false; readonly problem: string };

/** Private address ranges (RFC 6890 and, for IPv6, RFC 4193). */
const privateRanges = new BlockList();
for (const [network, prefix] of [
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['198.18.0.0', 15],
] as const) {
  privateRanges.addSubnet(network, prefix, 'ipv4');
}
privateRanges.addSubnet('fc00::', 7, 'ipv6');

/** Loopback, link-local, multicast and unspecified addresses. They count as neither private nor public. */
const unroutable = new BlockList();
unroutable.addSubnet('0.0.0.0', 8, 'ipv4');
unroutable.addSubnet('127.0.0.0', 8, 'ipv4');
unroutable.addSubnet('169.254.0.0', 16, 'ipv4');
unroutable.addSubnet('224.0.0.0', 3, 'ipv4');
unroutable.addAddress('::1', 'ipv6');
unroutable.addSubnet('fe80::', 10, 'ipv6');

/**
 * Replaces the most common templates of Dkron: `{{ GetPrivateIP }}`, `{{ GetPublicIP }}` and `{{ GetInterfaceIP "eth0"
 * }}`. IPv4 addresses are preferred. IPv6 addresses are enclosed in brackets.
 */
function expandTemplate(text: string, addresses: readonly InterfaceAddress[]): Expanded {
  const problems: string[] = [];
  const expanded = text.replace(/\{\{(.*?)\}\}/g, (template: string, expression: string) => {
    const found = evaluate(expression.trim(), addresses);
    if (found === undefined) {
      problems.push(
        `${template} is not supported; use {{ GetPrivateIP }}, {{ GetPublicIP }}, {{ GetInterfaceIP "name" }} or an address`,
      );
    } else if (found === null) {
      problems.push(`${template} found no matching address on this machine; write the address itself`);
    }
    return found ?? '';
  });
  if (problems.length === 0 && /\{\{|\}\}/.test(expanded)) problems.push('{{ and }} must occur in pairs');
  const [problem] = problems;
  return problem === undefined ? { ok: true, text: expanded.trim() } : { ok: false, problem };
}

/**
 * Evaluates a template function such as `GetPrivateIP`. Returns null if the machine has no such address, and undefined
 * if the function is unknown.
 */
function evaluate(expression: string, addresses: readonly InterfaceAddress[]): string | null | undefined {
  if (expression === 'GetPrivateIP') return pick(addresses, isPrivate);
  if (expression === 'GetPublicIP') return pick(addresses, isPublic);
  const interfaceName = /^GetInterfaceIP\s+(?:"([^"]+)"|`([^`]+)`)$/.exec(expression);
  if (interfaceName === null) return undefined;
  const wanted = interfaceName[1] ?? interfaceName[2];
  return pick(addresses, (address) => address.interfaceName === wanted);
}

function pick(addresses: readonly InterfaceAddress[], matches: (address: InterfaceAddress) => boolean): string | null {
  const found = addresses.filter(matches);
  const first = found.find(({ family }) => family === 4) ?? found[0];
  if (first === undefined) return null;
  return first.family === 6 ? `[${first.address}]` : first.address;
}

const familyName = (address: InterfaceAddress): 'ipv4' | 'ipv6' => (address.family === 4 ? 'ipv4' : 'ipv6');

const isPrivate = (address: InterfaceAddress): boolean => privateRanges.check(address.address, familyName(address));

const isPublic = (address: InterfaceAddress): boolean =>
  !isPrivate(address) && !unroutable.check(address.address, familyName(address));

/** A network address. An empty `host` means all interfaces. IPv6 addresses are stored without brackets. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

export type AddressResult =
  | { readonly ok: true; readonly address: Address }
  | { readonly ok: false; readonly problem: string };

/** Default port for gossip between nodes. */
export const defaultGossipPort = 8946;

const linkLocalRanges = new BlockList();
linkLocalRanges.addSubnet('169.254.0.0', 16, 'ipv4');
linkLocalRanges.addSubnet('fe80::', 10, 'ipv6');

export function formatAddress({ host, port }: Address): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Parses `host:port`, `[v6]:port` or `:port`. If the port is missing, `defaultPort` is used; if that is null, the port
 * is required.
 */
export function parseAddress(written: string, defaultPort: number | null): AddressResult {
  const match = /^(?:\[([^\]]*)\]|([^:[\]]*))(?::(\d{1,5}))?$/.exec(written);
  const bare = match === null && isIPv6(written);
  const host = bare ? written : (match?.[1] ?? match?.[2]);
  if (host === undefined || /[\s/]/.test(host)) return refuse(`${written} is not a valid address; expected host:port`);
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (port === null && /^\d+$/.test(written))
    return refuse(`${written} is only a port; write 127.0.0.1:${written}, or :${written} for all interfaces`);
  if (port === null) return refuse(`${written} has no port; expected host:port`);
  if (port > 65_535) return refuse(`port ${port} is above 65535`);
  return { ok: true, address: { host, port } };
}

export function resolveAddress(host: ConfigHost, written: string, defaultPort: number | null): AddressResult {
  const expanded = expandTemplate(written, host.addresses());
  return expanded.ok ? parseAddress(expanded.text, defaultPort) : refuse(expanded.problem);
}

/** Resolves a host name on which the node listens. Returns its first address that other nodes can use. */
export async function resolveBound(host: ConfigHost, bound: Address): Promise<Address> {
  if (bound.host === '' || isIP(bound.host) > 0) return bound;
  const candidates = await host.lookUp(bound.host);
  return { host: candidates.find(isUsable) ?? candidates.find(isLoopback) ?? bound.host, port: bound.port };
}

/**
 * Returns the address under which other nodes can reach this one: the configured address or, if there is none, the
 * first suitable address on which it listens. Unlike in Dkron, this can be a loopback address, so that nodes on the
 * same machine can form a cluster. If the host name can't be resolved, the machine's own address is used.
 */
export async function resolveAdvertised(host: ConfigHost, written: string, bound: Address): Promise<AddressResult> {
  if (written !== '') return resolveAddress(host, written, defaultGossipPort);
  const candidates = isIP(bound.host) > 0 ? [bound.host] : [];
  const usable = candidates.find(isUsable) ?? candidates.find(isLoopback) ?? ownAddress(host);
  return { ok: true, address: { host: usable, port: bound.port } };
}

/**
 * Returns this machine's address. On a machine without a network it is a loopback address, so that a single node can
 * still run.
 */
export function ownAddress(host: ConfigHost): string {
  const template = expandTemplate('{{ GetPrivateIP }}', host.addresses());
  if (template.ok) return template.text.replace(/^\[|\]$/g, '');
  return host.addresses().find(({ address }) => isUsable(address))?.address ?? '127.0.0.1';
}

const isUsable = (address: string): boolean =>
  !isLoopback(address) && !isLinkLocal(address) && address !== '0.0.0.0' && address !== '::';

function isLinkLocal(address: string): boolean {
  const family = isIP(address);
  return family > 0 && linkLocalRanges.check(address, family === 6 ? 'ipv6' : 'ipv4');
}

const refuse = (problem: string): AddressResult => ({ ok: false, problem });

export const isEveryAddress = (host: string): boolean => host === '' || host === '0.0.0.0' || host === '::';

/** Reads a URL to which paths are appended, and returns it with a slash at the end. Empty if there is no valid one. */
export function readBaseUrl(written: string, refuseUrl: (problem: string) => void): string {
  if (written === '') return '';
  const url = URL.canParse(written) ? new URL(written) : null;
  if (url === null || !/^https?:$/.test(url.protocol) || url.search + url.hash + url.username !== '') {
    refuseUrl(`${written} is not valid; expected a URL such as https://jobs.example.com/`);
    return '';
  }
  return url.href.replace(/\/?$/, '/');
}

/** Returns the URL of a server on this machine. If it listens on all interfaces, `localhost` is used. */
export function localUrl({ host, port }: Address, isTls: boolean): string {
  return `${isTls ? 'https' : 'http'}://${formatAddress({ host: isEveryAddress(host) ? 'localhost' : host, port })}`;
}

/** Returns a text for users that contains the addresses of the web UI and the API. */
export function describeServedAddresses(
  address: Address,
  { ui, tls }: { readonly ui: boolean; readonly tls: object | null },
): string {
  const root = localUrl(address, tls !== null);
  return ui ? `the web UI is at ${root}/ui/, the API at ${root}/v1` : `the API is at ${root}/v1`;
}
