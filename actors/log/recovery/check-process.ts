import { writeSync } from 'node:fs';
import { wallMs } from '../../../src/common/units.ts';
import { type LogFormat, makeLogger, writeFatal } from '../../../src/runtime/log.ts';
import type { Logger, LogLevel } from '../../../src/runtime/types.ts';
import { type CheckProgress, readStores } from '../../../src/store/read-stores.ts';
import { CHECK_LOG_DESCRIPTOR } from '../../../src/store/store-check.ts';

const PROGRESS_INTERVAL_MS = 10_000;

/** How the node that waits for the check writes its log. */
export interface CheckLogSettings {
  readonly node: string;
  readonly level: LogLevel;
  readonly format: LogFormat;
}

/** Logs the beginning of the check, and then its progress at intervals. Many gigabytes take minutes. */
export function logProgress(log: Logger, nowMs: () => number): (progress: CheckProgress) => void {
  log.info('checking the data directory, because the node was not shut down properly');
  let loggedMs = nowMs();
  return (progress) => {
    if (nowMs() - loggedMs < PROGRESS_INTERVAL_MS) return;
    loggedMs = nowMs();
    log.info('still checking the data directory', { ...progress });
  };
}

const loggerOf = ({ node, level, format }: CheckLogSettings): Logger =>
  makeLogger({
    actor: 'main',
    level,
    now: () => wallMs(Date.now()),
    emit: (line) => writeFatal(CHECK_LOG_DESCRIPTOR, format, node, line),
  });

/** Main function of the child process that `checkStoresApart` starts. `settings` is empty, or `CheckLogSettings` in JSON. */
export function runStoreCheck(directory: string, settings: string): void {
  const log = settings === '' ? undefined : loggerOf(JSON.parse(settings) as CheckLogSettings);
  const report = log && logProgress(log, () => performance.now());
  // Writes each line immediately, because reading the next store may crash this process.
  for (const line of readStores(directory, report)) writeSync(1, `${JSON.stringify(line)}\n`);
}
