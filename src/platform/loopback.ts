import { BlockList, isIPv6 } from 'node:net';

const addresses = new BlockList();
addresses.addAddress('::1', 'ipv6');
// This also matches IPv6 addresses such as ::ffff:127.0.0.1.
addresses.addSubnet('127.0.0.0', 8, 'ipv4');

/** Whether the host name or IP address always refers to this machine. IPv4 addresses may be abbreviated to 127.1. */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || /^127\.[\d.]+$/.test(host) || (isIPv6(host) && addresses.check(host, 'ipv6'));

/** Like `isLoopback`, for a host that may be followed by a port. */
export const isLoopbackPlace = (place: string): boolean => isLoopback(place.replace(/:\d+$/, ''));
