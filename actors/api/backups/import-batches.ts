import type { ImportItem, ImportSource } from '../../../src/state/backups/command-fields.ts';
import type { ImportRefusal } from '../../../src/state/machine/command-results.ts';
import type { Failure } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';
import type { Writes } from '../server/writes.ts';

const limits = {
  /**
   * Maximum number of uncommitted commands of one restore. The next one is prepared while the previous ones are
   * applied.
   */
  importsInFlight: 32,
  importedOutputBytesInFlight: 16 << 20,
  /**
   * A restore begins with this many, and adds one after each quick command. A slow one halves the number, because the
   * starts of jobs wait behind these commands.
   */
  firstImportsInFlight: 4,
  slowImportMs: 250,
} as const;

export type ImportServices = Pick<Services, 'after' | 'nowMs'> & { readonly writes: Pick<Writes, 'importRecords'> };

interface ImportListener {
  /**
   * Returns true if the client has disconnected. The import then sends no further batches, but those that it has
   * already sent may still be imported.
   */
  isStopped(): boolean;
  /** Called for each batch that was imported. */
  imported(items: readonly ImportItem[], refusals: readonly ImportRefusal[]): void;
  /** Called once, after the last batch or after the first failure. Not called if the import was stopped. */
  done(failure: Failure | null): void;
}

/**
 * Imports batches of records by proposing them to the log. While the servers store some batches, the next ones are
 * already prepared. After a batch with settings, the import waits until it is stored, because the next runs of jobs
 * depend on the default time zone.
 */
export function importBatches(
  { writes, after, nowMs }: ImportServices,
  source: ImportSource,
  batches: Iterator<readonly ImportItem[]>,
  listener: ImportListener,
): void {
  let inFlight = 0;
  let maxInFlight: number = limits.firstImportsInFlight;
  let outputBytesInFlight = 0;
  let isAtEnd = false;
  let hasEnded = false;
  let awaitsSettings = false;
  const end = (failure: Failure | null): void => {
    hasEnded = true;
    if (!listener.isStopped()) listener.done(failure);
  };
  // Batches that contain job output can be large. They must not fill the queue of the log, because launches of jobs
  // also go through this queue.
  const isFull = (): boolean => inFlight >= maxInFlight || outputBytesInFlight >= limits.importedOutputBytesInFlight;
  // Sends one batch, and the next one in a later iteration of the event loop, so that other requests are served in
  // between.
  const sendNext = (): void => {
    if (hasEnded || listener.isStopped() || awaitsSettings || isFull()) return;
    const { value: items, done } = isAtEnd ? { value: [], done: true } : batches.next();
    if (done === true) {
      isAtEnd = true;
      if (inFlight === 0) end(null);
      return;
    }
    const outputBytes = items.reduce((sum, item) => sum + (item.type === 'execution' ? item.output.length : 0), 0);
    inFlight += 1;
    outputBytesInFlight += outputBytes;
    awaitsSettings = items.some(({ type }: ImportItem) => type === 'settings');
    const sentAtMs = nowMs();
    writes.importRecords(source, items, (outcome) => {
      const isSlow = nowMs() - sentAtMs > limits.slowImportMs;
      maxInFlight = isSlow ? Math.ceil(maxInFlight / 2) : Math.min(maxInFlight + 1, limits.importsInFlight);
      inFlight -= 1;
      outputBytesInFlight -= outputBytes;
      awaitsSettings = false;
      if (hasEnded || listener.isStopped()) return;
      if (outcome.ok) {
        listener.imported(items, outcome.value);
        sendNext();
      } else {
        end(outcome.failure);
      }
    });
    if (!isFull()) after(0, sendNext);
  };
  sendNext();
}
