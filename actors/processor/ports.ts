import type { PluginTable } from '../../src/executors/plugins/types.ts';
import { Outbox } from '../../src/notifications/outbox.ts';
import { senders } from '../../src/notifications/senders.ts';
import { Printer } from '../../src/platform/printer.ts';
import { systemTimers } from '../../src/platform/timers.ts';
import type { PortsContext } from '../../src/runtime/threads/module.ts';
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
  const print = {
    stdout: (block: Uint8Array) => stdout.print(block),
    stderr: (block: Uint8Array) => stderr.print(block),
  };
  const open: ProcessorPorts['open'] = (log, notifyChat) => {
    const outbox = new Outbox({
      log,
      count: (name) => metrics.count(name, 1),
      timers: systemTimers,
      nowMs: () => performance.now(),
    });
    const byName = new Map(createProcessors({ log, ...print, outbox, senders, accounts, publicUrl, notifyChat }));
    for (const [name, settings] of Object.entries(plugins)) {
      const load = async () => (await import('./plugin-runner.ts')).createProcessorRunner(settings, scripts);
      byName.set(name, createPluginProcessor({ name, settings, log, load }));
    }
    const close = (done: () => void): void => {
      stdout.flush();
      stderr.flush();
      drain(outbox, done);
    };
    return { byName, close };
  };
  return { open };
}

function drain(outbox: Outbox, done: () => void): void {
  let isOver = false;
  const end = (): void => {
    if (!isOver) done();
    isOver = true;
  };
  systemTimers.after(DRAIN_MS, end);
  outbox.whenIdle(end);
}
