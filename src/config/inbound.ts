import { isLoopback } from '../platform/loopback.ts';
import { type Address, formatAddress, isEveryAddress, ownAddress, readBaseUrl, resolveAddress } from './addresses.ts';
import type { AgentConfig } from './agent-config.ts';
import type { ConfigHost } from './host.ts';
import type { Settings } from './settings.ts';

type Api = Pick<AgentConfig, 'httpAddress' | 'httpTls' | 'login'>;

/** Reads where the inbound routes are served, and finds the URL at which other hosts reach them. */
export function readInbound(
  host: ConfigHost,
  settings: Settings,
  { httpAddress, httpTls, login: { publicUrl } }: Api,
  refuse: (flag: string, problem: string) => void,
): Pick<AgentConfig, 'inboundAddress' | 'inboundUrl' | 'isInboundUrlGuessed'> {
  const written = settings.text('inbound-addr');
  const result = written === '' ? null : resolveAddress(host, written, null);
  if (result?.ok === false) refuse('inbound-addr', result.problem);
  const inboundAddress = result?.ok === true ? result.address : null;
  if (inboundAddress?.port === 0) refuse('inbound-addr', 'the port must not be 0, because other hosts need to know it');
  else if (inboundAddress?.port === httpAddress.port)
    refuse('inbound-addr', `the API already uses the port ${httpAddress.port}: choose another one`);
  const urlOf = (address: Address): string => {
    const reachable = isEveryAddress(address.host) ? { ...address, host: ownAddress(host) } : address;
    return `${httpTls === null ? 'http' : 'https'}://${formatAddress(reachable)}/`;
  };
  const publicUrlOf = (address: Address | null): string =>
    address === null || isLoopback(address.host) ? '' : urlOf(address);
  const givenUrl = readBaseUrl(settings.text('inbound-url'), (problem) => refuse('inbound-url', problem));
  const inboundUrl =
    givenUrl ||
    publicUrlOf(inboundAddress) ||
    publicUrl ||
    (inboundAddress === null ? publicUrlOf(httpAddress) : urlOf(inboundAddress));
  const listening = inboundAddress ?? httpAddress;
  const isInboundUrlGuessed = givenUrl === '' && isEveryAddress(listening.host) && inboundUrl === urlOf(listening);
  return { inboundAddress, inboundUrl, isInboundUrlGuessed };
}
