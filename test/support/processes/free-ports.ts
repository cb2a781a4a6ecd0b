import { once } from 'node:events';
import net from 'node:net';

/** These ports are below the ranges that kernels use for outgoing connections, so that a free port stays free. */
const firstPort = 20_000;
const portsPerRange = 1_000;
const ranges = 12;

let ownRange: Promise<number> | null = null;
let offset = 0;

/** Returns `count` ports on which nothing is listening at the moment, and which no other test process gets. */
export async function freePorts(count: number): Promise<number[]> {
  ownRange ??= claimRange();
  const first = await ownRange;
  const found: number[] = [];
  for (let tries = 1; tries < portsPerRange && found.length < count; tries++) {
    offset = (offset % (portsPerRange - 1)) + 1;
    const port = first + offset;
    const server = await listenOn(port);
    if (server === null) continue;
    await once(server.close(), 'close');
    found.push(port);
  }
  if (found.length < count) throw new Error(`could not find ${count} free ports from ${first}`);
  return found;
}

/**
 * Listens on the first port of a range until this process ends, and returns that port. The number of the Vitest worker
 * can't select the range, because `.ci/run` runs several instances of Vitest at the same time.
 */
async function claimRange(): Promise<number> {
  for (let tries = 0; tries < ranges; tries++) {
    const first = firstPort + ((process.pid + tries) % ranges) * portsPerRange;
    const server = await listenOn(first);
    server?.unref();
    if (server !== null) return first;
  }
  throw new Error(`more than ${ranges} test processes need ports: run fewer at the same time`);
}

/** Returns null if the port is in use. */
function listenOn(port: number): Promise<net.Server | null> {
  return new Promise((resolve) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', () => resolve(null));
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => resolve(server));
  });
}
