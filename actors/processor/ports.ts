import type { PluginTable } from '../../src/executors/plugins/types.ts';
import { Outbox } from '../../src/notifications/outbox.ts';
import { senders } from '../../src/notifications/senders.ts';
import { Printer } from '../../src/platform/printer.ts';
import { systemTimers } from '../../src/platform/timers.ts';
import type { PortsContext } from '../../src/runtime/threads/module.ts';
import type { Logger } from '../../src/runtime/types.ts';
import type { ProcessorConfig, ProcessorPorts } from './actor.ts';
import { createPluginProcessor } from './plugin.ts';
import { createProcessors } from './processors.ts';
import type { SendingAccounts } from './sending.ts';

export { processorActor as definition } from './actor.ts';

export interface ProcessorPortsConfig extends ProcessorConfig {
  readonly accounts: SendingAccounts;
  /** The URL of the web interface for links, ending in a slash. Empty if it isn't configured. */
  readonly publicUrl: string;
  /** Processors that users have added. */
  readonly plugins: PluginTable;
}

/** How long a node that shuts down waits for messages that are still being sent. */
const DRAIN_MS = 3_000;

/** The folder of the plugin scripts. Its relative path is the same in the sources and in the bundle. */
const scripts = new URL('../../src/executors/plugins/', import.meta.url);

const formatLostLines = (lines: number): string => `----- ${lines} LINES OF OUTPUTS COULD NOT BE PRINTED HERE -----\n`;

export function openPorts(
  { accounts, plugins, publicUrl }: ProcessorPortsConfig,
  { metrics }: PortsContext,
): ProcessorPorts {
  const stdout = new Printer(1, { formatLostLines });
  const stderr = new Printer(2, { formatLostLines });
  let outbox: Outbox | null = null;
  const processors: ProcessorPorts['processors'] = (log, notifyChat) => {
    outbox = new Outbox({
      log,
      count: (name) => metrics.count(name, 1),
      timers: systemTimers,
      nowMs: () => performance.now(),
    });
    const print = {
      stdout: (block: Uint8Array) => stdout.print(block),
      stderr: (block: Uint8Array) => stderr.print(block),
    };
    return new Map([
      ...createProcessors({ log, ...print, outbox, senders, accounts, publicUrl, notifyChat }),
      ...pluginProcessors(plugins, log),
    ]);
  };
  return {
    processors,
    flush: () => {
      stdout.flush();
      stderr.flush();
    },
    drain: (done) => drain(outbox, done),
  };
}

const pluginProcessors = (plugins: PluginTable, log: Logger): ReturnType<ProcessorPorts['processors']> =>
  new Map(
    Object.entries(plugins).map(([name, settings]) => {
      const load = async () => (await import('./plugin-runner.ts')).createProcessorRunner(settings, scripts);
      return [name, createPluginProcessor({ name, settings, log, load })];
    }),
  );

function drain(outbox: Outbox | null, done: () => void): void {
  let isOver = false;
  const end = (): void => {
    if (!isOver) done();
    isOver = true;
  };
  systemTimers.after(DRAIN_MS, end);
  if (outbox === null) end();
  else outbox.whenIdle(end);
}
