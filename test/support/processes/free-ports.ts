import net from 'node:net';

/**
 * These ports are below the ranges that kernels use for outgoing connections, so that a free port stays free. Each
 * Vitest worker has a separate range.
 */
const firstPort = 20_000;
const portsPerWorker = 1_500;
const workers = 8;

const worker = Number(process.env.VITEST_POOL_ID ?? process.env.VITEST_WORKER_ID ?? '1') % workers;
// The processes of one worker start their search at different ports.
let offset = (process.pid * 7) % portsPerWorker;

/** Returns `count` ports on which nothing is listening at the moment. */
export async function freePorts(count: number): Promise<number[]> {
  const found: number[] = [];
  for (let tries = 0; tries < portsPerWorker && found.length < count; tries++) {
    const port = firstPort + worker * portsPerWorker + offset;
    offset = (offset + 1) % portsPerWorker;
    if (await isFree(port)) found.push(port);
  }
  if (found.length < count)
    throw new Error(`could not find ${count} free ports from ${firstPort + worker * portsPerWorker}`);
  return found;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.once('error', () => resolve(false));
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
