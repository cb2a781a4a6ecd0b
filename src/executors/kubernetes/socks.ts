import { once } from 'node:events';
import { connect, isIPv4, type Socket } from 'node:net';
import { kubernetesLimits } from './limits.ts';

const version = 5;
const methods = { none: 0, password: 2 } as const;
const addressTypes = { ipv4: 1, name: 3, ipv6: 4 } as const;
const connectCommand = 1;

/** Connects to a server through a SOCKS5 proxy (RFC 1928 and 1929). As in kubectl, the proxy resolves the name. */
export async function connectThroughSocks(proxy: URL, host: string, port: number): Promise<Socket> {
  const socket = connect({ host: proxy.hostname.replace(/^\[|\]$/g, ''), port: Number(proxy.port || 1080) });
  socket.setTimeout(kubernetesLimits.kubernetesCallMs, () => socket.destroy(new Error('it did not respond in time')));
  try {
    await once(socket, 'connect');
    await logIn(socket, proxy);
    socket.write(Buffer.from([version, connectCommand, 0, ...addressOf(host), port >> 8, port & 0xff]));
    const [, reply, , type] = await read(socket, 4);
    if (reply !== 0) throw new Error(`it has refused the connection with the SOCKS5 reply ${reply}`);
    // The reply ends with the address and the port from which the proxy has connected.
    const [length = 0] = type === addressTypes.name ? await read(socket, 1) : [type === addressTypes.ipv6 ? 16 : 4];
    await read(socket, length + 2);
    return socket.setTimeout(0);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function logIn(socket: Socket, { username, password }: URL): Promise<void> {
  const offered: readonly number[] = username === '' ? [methods.none] : [methods.none, methods.password];
  socket.write(Buffer.from([version, offered.length, ...offered]));
  const [found, method = -1] = await read(socket, 2);
  if (found !== version) throw new Error('it is not a SOCKS5 proxy');
  if (!offered.includes(method)) throw new Error('it requires a login: add a user and a password to proxy-url');
  if (method === methods.none) return;
  socket.write(Buffer.from([1, ...[username, password].flatMap((text) => withLength(decodeURIComponent(text)))]));
  const [, status] = await read(socket, 2);
  if (status !== 0) throw new Error('it has rejected the user or the password');
}

/** An IPv6 address is sent as a name, which proxies resolve to this address. */
const addressOf = (host: string): readonly number[] =>
  isIPv4(host) ? [addressTypes.ipv4, ...host.split('.').map(Number)] : [addressTypes.name, ...withLength(host)];

function withLength(text: string): readonly number[] {
  const bytes = Buffer.from(text);
  if (bytes.length > 255) throw new Error('a host name, a user or a password must not be longer than 255 bytes');
  return [bytes.length, ...bytes];
}

/** Reads exactly this number of bytes, so that the following ones remain for TLS. */
function read(socket: Socket, length: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const end = (result: Buffer | Error): void => {
      socket.off('readable', take).off('error', end).off('close', closed);
      if (result instanceof Error) reject(result);
      else resolve(result);
    };
    const closed = (): void => end(new Error('it has closed the connection'));
    const take = (): void => {
      const bytes: Buffer | null = socket.read(length);
      if (bytes?.length === length) end(bytes);
      else if (bytes !== null || socket.destroyed) closed();
    };
    socket.on('readable', take).on('error', end).on('close', closed);
    take();
  });
}
