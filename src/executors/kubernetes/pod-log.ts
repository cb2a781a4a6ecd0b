import { ApiRefusal, type KubernetesClient, pause } from './client.ts';
import { kubernetesLimits } from './limits.ts';

const limits = {
  /** How often in a row reading a log may fail. */
  kubernetesLogTries: 5,
} as const;

const NEWLINE = 0x0a;
const SPACE = 0x20;

/**
 * Finds the new part of a log that is read several times, because its connection broke. The API server can only repeat
 * a log from a certain second on. So each line is requested with its time, and lines that were already read are skipped.
 */
export class LogPosition {
  /** The time of the latest line, as it was written. Empty if nothing was read. */
  #time = '';
  /** Number of lines with this time, including the latest one. */
  #lines = 0;
  /** Number of bytes that were read of the latest line. */
  #bytes = 0;

  /** The time from which the log must be requested. Null for its beginning. */
  get since(): string | null {
    return this.#time === '' ? null : this.#time;
  }

  /** Returns a function that gets the chunks of a response, and returns the new parts of the log, without times. */
  reader(): (chunk: Uint8Array) => readonly Uint8Array[] {
    const [lastTime, lastLines, lastBytes] = [this.#time, this.#lines, this.#bytes];
    let time = '';
    let isInTime = true;
    let linesOfTime = 0;
    /** Number of bytes of the current line that must be skipped. */
    let known = 0;
    let previousTime = '';
    const beginLine = (): void => {
      linesOfTime = time === previousTime ? linesOfTime + 1 : 1;
      previousTime = time;
      const order = time === lastTime ? linesOfTime - lastLines : time < lastTime ? -1 : 1;
      known = order < 0 ? Number.POSITIVE_INFINITY : order === 0 ? lastBytes : 0;
      if (order <= 0) return;
      [this.#time, this.#lines, this.#bytes] = [time, linesOfTime, 0];
    };
    return (chunk) => {
      const fresh: Uint8Array[] = [];
      for (let at = 0; at < chunk.length; ) {
        if (isInTime) {
          const end = chunk.indexOf(SPACE, at);
          time += Buffer.from(chunk.subarray(at, end < 0 ? chunk.length : end)).toString('latin1');
          if (end < 0) return fresh;
          at = end + 1;
          isInTime = false;
          beginLine();
          continue;
        }
        const end = chunk.indexOf(NEWLINE, at) + 1 || chunk.length;
        const isWhole = chunk[end - 1] === NEWLINE;
        const skipped = Math.min(known, end - at);
        known -= skipped;
        if (skipped < end - at) {
          fresh.push(chunk.subarray(at + skipped, end));
          this.#bytes += end - at - skipped;
        }
        at = end;
        if (!isWhole) continue;
        isInTime = true;
        time = '';
      }
      return fresh;
    };
  }
}

/**
 * Reads the log of a container until its end. `over` is aborted when the container has ended, and `signal` if the log is
 * no longer needed.
 */
export async function followLog(
  client: KubernetesClient,
  { path, container }: { readonly path: string; readonly container: string },
  write: (part: Uint8Array) => void,
  over: AbortSignal,
  signal: AbortSignal,
): Promise<void> {
  const position = new LogPosition();
  let isComplete = false;
  for (let failures = 0; ; ) {
    // If the container ends while its log is read, the last lines may be missing, so it is read once more.
    const isLast = over.aborted;
    const { since } = position;
    const query = {
      container,
      timestamps: 'true',
      follow: String(!isLast),
      ...(since === null ? {} : { sinceTime: since }),
    };
    try {
      const read = position.reader();
      for await (const chunk of await client.open({ path: `${path}/log`, query }, signal)) {
        failures = 0;
        for (const part of read(chunk)) write(part);
      }
      if (isLast) return;
      isComplete = true;
    } catch (error) {
      // If the pod was deleted, its log can't be read once more.
      if (signal.aborted || (isComplete && error instanceof ApiRefusal && error.status === 404)) return;
      isComplete = false;
      // If the API server is unavailable, the log can be read later. If it refuses, the log may no longer exist.
      if (error instanceof ApiRefusal) failures += 1;
      if (failures === limits.kubernetesLogTries) throw error;
    }
    await pause(
      kubernetesLimits.kubernetesRetryMs * 2 ** failures,
      over.aborted ? signal : AbortSignal.any([over, signal]),
    );
  }
}
