import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { Observer } from '../../../support/observer/observer.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { DkronClient } from '../dkron-client.ts';
import { type Beats, everySecond, judgeBeats } from './heavy-beats.ts';
import { createJob } from './punctuality.ts';

export interface HeavyOptions {
  readonly outputBytes: number;
  readonly runsInARow: number;
  readonly dueAtOnce: number;
  /** Number of other jobs that are due every second at the same time, and whose delay is measured. */
  readonly beats: number;
}

export interface HeavyCase {
  readonly what: string;
  readonly seconds: number;
  readonly memoryBeforeMiB: number;
  readonly memoryMostMiB: number;
  readonly memoryAfterMiB: number;
  /** Number of descendant processes of the node that have ended, but whose exit code was never read. */
  readonly zombies: number;
  /** Starts of the jobs that are due every second, up to their first due time after the end of the case. */
  readonly beats: Beats;
  readonly loadAverage: number;
  readonly told: string;
}

const sampleMs = 100;
const endsWithinMs = 600_000;
/** If a job hasn't started this long after its due time, the due time counts as missed. */
const missedAfterMs = 30_000;
const everyMs = 1_000;

/**
 * Runs several kinds of resource-hungry jobs on a node, one after the other. In the meantime, other jobs are due every
 * second, and must not be affected.
 */
export class HeavyCampaign {
  readonly #node: NodeProcess;
  readonly #options: HeavyOptions;
  readonly #dkron: DkronClient;
  readonly #folder = mkdtempSync(path.join(tmpdir(), 'carillon-heavy-'));
  readonly #observer = new Observer(this.#folder);
  readonly #beatNames: readonly string[];

  constructor(node: NodeProcess, options: HeavyOptions) {
    this.#node = node;
    this.#options = options;
    this.#dkron = new DkronClient(node);
    this.#beatNames = Array.from({ length: options.beats }, (_, at) => `beat-${at}`);
  }

  /**
   * Returns how the jobs that are due every second have started during the whole time. This includes the time between
   * two cases, and repeated starts that happened after a case was checked.
   */
  async run(told: (one: HeavyCase) => void): Promise<Beats> {
    for (const name of this.#beatNames) await this.#create(name, everySecond, this.#observer.command('true'));
    const fromMs = Date.now();
    told(await this.#measure('no resource-hungry job', () => this.#beatsPass(3)));
    told(await this.#measure('much output', () => this.#muchOutput()));
    told(await this.#measure('many consecutive runs', () => this.#runsInARow()));
    told(await this.#measure('a double fork', () => this.#doubleFork()));
    told(await this.#measure('many jobs due at the same time', () => this.#dueAtOnce()));
    return await this.#beatsBetween(fromMs, Date.now());
  }

  close(): void {
    this.#observer.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #muchOutput(): Promise<string> {
    const { outputBytes } = this.#options;
    await this.#create('much', '@manually', `yes | head -c ${outputBytes}`);
    await this.#dkron.run('much');
    const [attempt] = await waitUntil(
      async () => {
        const { success_count: ends, error_count: failures } = await this.#dkron.job('much');
        return ends + failures > 0 && (await this.#dkron.executions('much'));
      },
      { what: 'the end of the job with much output', deadlineMs: endsWithinMs, intervalMs: 200 },
    );
    return `${attempt?.success === true ? 'success' : 'failed'}, ${attempt?.output?.length} of ${outputBytes} bytes kept`;
  }

  async #runsInARow(): Promise<string> {
    await this.#create('short', '@manually', 'true');
    for (let run = 0; run < this.#options.runsInARow; run += 1) await this.#dkron.run('short', '?wait');
    return `${(await this.#dkron.job('short')).success_count} of ${this.#options.runsInARow} succeeded`;
  }

  /**
   * Runs a job that starts a grandchild process. The grandchild has its own session and output, and continues after the
   * job has ended.
   */
  async #doubleFork(): Promise<string> {
    const mark = path.join(this.#folder, 'forked');
    const wait = `while ! test -e ${mark}-go; do sleep 0.01; done; echo done > ${mark}`;
    await this.#create('forks', '@manually', `(setsid sh -c '${wait}' > /dev/null 2>&1 &); echo main`);
    await this.#dkron.run('forks', '?wait');
    const [attempt] = await this.#dkron.executions('forks');
    await this.#create('lets-go', '@manually', `touch ${mark}-go`);
    await this.#dkron.run('lets-go', '?wait');
    await waitUntil(() => readdirSync(this.#folder).includes('forked'), { what: 'the grandchild continues' });
    return `${attempt?.success === true ? 'success' : 'failed'}, the grandchild went on`;
  }

  async #dueAtOnce(): Promise<string> {
    const { dueAtOnce } = this.#options;
    for (let leadMs = 2_000 + 10 * dueAtOnce, round = 0; ; leadMs *= 2, round += 1) {
      // In the middle of a second. Otherwise, the jobs that are due every second would compete with these jobs, and
      // start late.
      const dueMs = (Math.ceil((Date.now() + leadMs) / everyMs) + 0.5) * everyMs;
      const names = Array.from({ length: dueAtOnce }, (_, at) => `at-once-${round}-${at}`);
      const schedule = `@at ${new Date(dueMs).toISOString()}`;
      for (const name of names) await this.#create(name, schedule, this.#observer.command('true'));
      if (Date.now() > dueMs) continue;
      const starts = () => this.#observer.starts.filter(({ job }) => job.startsWith(`at-once-${round}-`));
      await waitUntil(() => starts().length >= dueAtOnce, { what: 'all jobs have started', deadlineMs: endsWithinMs });
      await this.#beatsPass(2);
      const last = Math.max(...starts().map(({ atMs }) => atMs - dueMs));
      return `${new Set(starts().map(({ job }) => job)).size} of ${dueAtOnce} started, ${starts().length} times, the last ${last} ms late`;
    }
  }

  async #beatsPass(seconds: number): Promise<string> {
    const nowMs = Date.now();
    await this.#beatsBetween(nowMs, nowMs + seconds * everyMs);
    return '';
  }

  async #measure(what: string, heavy: () => Promise<string>): Promise<HeavyCase> {
    const fromMs = Date.now();
    const memoryBeforeMiB = memoryMiBOf(this.#node.pid);
    let memoryMostMiB = memoryBeforeMiB;
    const sampler = setInterval(() => {
      memoryMostMiB = Math.max(memoryMostMiB, memoryMiBOf(this.#node.pid));
    }, sampleMs);
    const told = await heavy().finally(() => clearInterval(sampler));
    const endMs = Date.now();
    // Rounded up to a full second, so that even the shortest case contains a due time.
    const beats = await this.#beatsBetween(fromMs, Math.ceil(endMs / everyMs) * everyMs);
    const zombies = await this.#untilNoZombies();
    return {
      what,
      seconds: (endMs - fromMs) / 1_000,
      memoryBeforeMiB,
      memoryMostMiB,
      memoryAfterMiB: memoryMiBOf(this.#node.pid),
      zombies,
      beats,
      loadAverage: loadavg()[0] ?? Number.NaN,
      told,
    };
  }

  /** Waits until all jobs that were due in this period have started. This may take until long after its end. */
  async #beatsBetween(fromMs: number, toMs: number): Promise<Beats> {
    const judge = (): Beats => judgeBeats(this.#observer.starts, { jobs: this.#beatNames, fromMs, toMs });
    const deadlineMs = Math.max(0, toMs - Date.now()) + missedAfterMs;
    await waitUntil(() => judge().missed === 0, { what: '', deadlineMs, intervalMs: 100 }).catch(() => {
      // The result contains the missed due times.
    });
    return judge();
  }

  /**
   * Returns how many zombies remain after some time. A process that has just ended is always a zombie for a moment,
   * until its parent reads the exit code.
   */
  async #untilNoZombies(): Promise<number> {
    const count = (): number => zombiesBelow(this.#node.pid);
    await waitUntil(() => count() === 0, { what: '', deadlineMs: 5_000 }).catch(() => {
      // The result contains the remaining zombies.
    });
    return count();
  }

  async #create(name: string, schedule: string, command: string): Promise<void> {
    const config = { command, shell: 'true' };
    await createJob(this.#node, JSON.stringify({ name, schedule, executor: 'shell', executor_config: config }));
  }
}

/**
 * Returns the memory of a process, without the pages of memory-mapped files. Those of the node's stores don't count,
 * because the system can reclaim them.
 */
export function memoryMiBOf(pid: number): number {
  const kib = /^RssAnon:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1] ?? 'NaN';
  return Math.round(Number(kib) / 1_024);
}

/** Returns the number of zombies among all descendants of a process. */
function zombiesBelow(pid: number): number {
  const children = new Map<number, { readonly pid: number; readonly isZombie: boolean }[]>();
  for (const entry of readdirSync('/proc')) {
    if (!/^\d+$/.test(entry)) continue;
    try {
      // The process name is in parentheses, and may contain spaces and parentheses itself.
      const stat = readFileSync(`/proc/${entry}/stat`, 'latin1');
      const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      const siblings = children.get(Number(parent)) ?? [];
      children.set(Number(parent), [...siblings, { pid: Number(entry), isZombie: state === 'Z' }]);
    } catch {
      // The process has ended.
    }
  }
  const count = (of: number): number =>
    (children.get(of) ?? []).reduce((sum, child) => sum + (child.isZombie ? 1 : 0) + count(child.pid), 0);
  return count(pid);
}
