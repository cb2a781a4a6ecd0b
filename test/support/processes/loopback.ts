import { createServer } from 'node:net';
import { needsFeature } from './programs.ts';

/** Whether all addresses of 127.0.0.0/8 belong to this machine. macOS only has 127.0.0.1. */
export const hasLoopbackRange = await new Promise<boolean>((resolve) => {
  const server = createServer().on('error', () => resolve(false));
  server.listen(0, '127.0.0.2', () => server.close(() => resolve(true)));
});

export const needsLoopbackRange = needsFeature('the address 127.0.0.2', hasLoopbackRange);
