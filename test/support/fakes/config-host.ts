import type { ConfigHost, InterfaceAddress } from '../../../src/config/host.ts';
import { defaultProxyHeaders, type LoginConfig } from '../../../src/config/login.ts';

/**
 * A simulated machine. `files` contains texts by their absolute paths. By default, the machine has a loopback address
 * and a private one.
 */
export interface FakeMachine {
  readonly environment?: Readonly<Record<string, string>>;
  readonly files?: Readonly<Record<string, string>>;
  /** Files that every user can read. */
  readonly worldReadable?: readonly string[];
  readonly addresses?: readonly InterfaceAddress[];
  readonly names?: Readonly<Record<string, readonly string[]>>;
  readonly workingDirectory?: string;
  readonly homeDirectory?: string;
}

export const privateAddress: InterfaceAddress = {
  interfaceName: 'eth0',
  address: '10.1.2.3',
  family: 4,
};
export const loopbackAddress: InterfaceAddress = {
  interfaceName: 'lo',
  address: '127.0.0.1',
  family: 4,
};

export function fakeConfigHost(machine: FakeMachine = {}): ConfigHost {
  return {
    environment: machine.environment ?? {},
    homeDirectory: machine.homeDirectory ?? '/home/ann',
    workingDirectory: machine.workingDirectory ?? '/work',
    hostName: 'belfry',
    readFile: (path) => machine.files?.[path],
    isWorldReadable: (path) => machine.worldReadable?.includes(path) ?? false,
    addresses: () => machine.addresses ?? [loopbackAddress, privateAddress],
    lookUp: async (host) => machine.names?.[host] ?? [],
  };
}

/** Returns flags in the format of the command line parser, with a list of values for each flag. */
export function given(flags: Readonly<Record<string, string | readonly string[]>>): ReadonlyMap<string, string[]> {
  return new Map(Object.entries(flags).map(([name, value]) => [name, [value].flat()]));
}

/** The login settings if people can only log in with tokens. */
export const tokensOnly: LoginConfig = {
  oidc: null,
  publicUrl: '',
  trustedProxies: [],
  proxyHeaders: defaultProxyHeaders,
};
