import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { call } from '../support/http.ts';
import { type Fleet, within } from './fleet.ts';

const INTERVAL_MS = 1_000;
const FIRST_START_LIMIT_MS = 120_000;

export interface BystanderStart {
  readonly dueMs: number;
  readonly atMs: number;
}

/**
 * Returns the longest wait of a due time in a period. A due time without a run waits for the next run, or until `nowMs`
 * if there is none yet.
 */
export function longestWaitMs(starts: readonly BystanderStart[], fromMs: number, nowMs: number): number {
  let longestMs = 0;
  for (let dueMs = Math.ceil(fromMs / INTERVAL_MS) * INTERVAL_MS; dueMs < nowMs; dueMs += INTERVAL_MS) {
    const startedMs = starts.find((start) => start.dueMs >= dueMs)?.atMs ?? nowMs;
    longestMs = Math.max(longestMs, startedMs - dueMs);
  }
  return longestMs;
}

/** An unrelated job that is due every second. It runs on the server, so that busy processes of agents don't delay it. */
export class Bystander {
  readonly #path: string;

  private constructor(path: string) {
    this.#path = path;
  }

  static async start({ leader }: Fleet, folder: string): Promise<Bystander> {
    const path = join(folder, 'starts');
    const command = `date "+$CARILLON_SCHEDULED_AT %s%3N" >> '${path}'`;
    const job = { name: 'bystander', schedule: '* * * * * *', tags: { node: leader.name } };
    await call(leader, '/v1/jobs', { ...job, executor: 'shell', executor_config: { shell: 'true', command } });
    if (!(await within(FIRST_START_LIMIT_MS, () => existsSync(path)))) throw new Error('the unrelated job never ran');
    return new Bystander(path);
  }

  lateMsSince(fromMs: number): number {
    const lines = readFileSync(this.#path, 'utf8').trimEnd().split('\n');
    const starts = lines.map((line) => {
      const [due = '', at] = line.split(' ');
      return { dueMs: Date.parse(due), atMs: Number(at) };
    });
    return longestWaitMs(starts, fromMs, Date.now());
  }
}
