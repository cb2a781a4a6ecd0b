import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, Socket } from 'node:net';
import { join } from 'node:path';
import { getHeapStatistics } from 'node:v8';
import { createContainerExecutor } from '../../../src/executors/container/executor.ts';
import { createShellExecutor } from '../../../src/executors/shell/executor.ts';
import { machineMs, systemTimers } from '../../../src/platform/timers.ts';
import { Clock } from '../../../src/runtime/threads/platform.ts';
import { Keeper } from './keeper.ts';
import { keeperEvent, keeperOrder } from './messages.ts';
import type { KeeperSettings } from './processes.ts';
import { openSocketPath, SocketLink } from './socket-link.ts';
import { ResultFiles } from './stored-results.ts';

const limits = {
  /** Garbage is collected after this much output. V8 would wait until the buffers take tens of megabytes. */
  uncollectedBytes: 1 << 20,
  /** Buffers that have waited for the node need a full collection. It runs when they have grown by this much. */
  oldBufferBytes: 6 << 20,
  /** Interval at which a keeper checks whether its folder still exists. */
  folderCheckMs: 5_000,
} as const;

const INHERITED_SOCKET = 3;

function createCollector(): (bytes: number) => void {
  let uncollectedBytes = 0;
  let usedBytes = 0;
  return (bytes) => {
    uncollectedBytes += bytes;
    if (uncollectedBytes < limits.uncollectedBytes) return;
    uncollectedBytes = 0;
    globalThis.gc?.({ type: 'minor' });
    if (getHeapStatistics().external_memory < usedBytes + limits.oldBufferBytes) return;
    globalThis.gc?.();
    usedBytes = getHeapStatistics().external_memory;
  };
}

/** The process of a keeper. It loads all its code now, because an upgrade may replace the files while it is running. */
function runKeeper({ folder, containerSocket, ...settings }: KeeperSettings): void {
  const { nodeKey, stopGraceMs } = settings;
  process.title = 'carillon-keeper';
  writeFileSync(join(folder, 'pid'), `${process.pid}\n`);
  const clock = new Clock();
  const results = new ResultFiles(folder);
  const keeper = new Keeper({
    results,
    executors: new Map([
      ['shell', createShellExecutor({ ...settings, scratchDirectory: folder, sparesDaemons: true })],
      ['container', createContainerExecutor({ socket: containerSocket, nodeKey, stopGraceMs, isForeign: () => true })],
    ]),
    timers: systemTimers,
    machineMs,
    wallNowNs: () => clock.wallNowNs(),
    outputPassed: createCollector(),
    exit: () => {
      rmSync(results.isEmpty ? folder : join(folder, 'pid'), { recursive: true, force: true });
      process.exit(0);
    },
  });
  const accept = (socket: Socket): void => keeper.connect(new SocketLink(socket, keeperEvent, keeperOrder));
  const { path } = openSocketPath(folder);
  const server = createServer(accept);
  server.listen(path, () => {
    // A connection that can't be accepted, for example because too many files are open, must not end the jobs.
    server.on('error', () => undefined);
    accept(new Socket({ fd: INHERITED_SOCKET }));
  });
  for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => keeper.terminate(stopGraceMs));
  // `systemctl kill` sends the signals for the node to all processes of the service.
  for (const signal of ['SIGHUP', 'SIGUSR2', 'SIGPWR']) process.on(signal, () => undefined);
  setInterval(() => {
    // If the data directory was deleted, no node can find this keeper any more.
    if (!existsSync(path)) keeper.terminate(stopGraceMs);
  }, limits.folderCheckMs);
}

runKeeper(JSON.parse(process.argv[2] ?? '') as KeeperSettings);
