import { SHORT_LIVED } from './outbound-fleet.ts';
import { type Event, jobs } from './story.ts';

/** What the manual promises for one host, derived from the story alone. */
export class ExpectedHost {
  readonly name: string;
  #awaySinceMs: number | null = null;
  #isCordoned = false;
  /** For each job, the due time that waits for this host. */
  readonly #waitingMs = new Map<string, number>();
  readonly #results = new Map<string, 'fine' | 'missed'>();

  constructor(name: string) {
    this.name = name;
  }

  note(event: Event, atMs: number): void {
    if (event === 'shut down' || event === 'crash') this.#awaySinceMs = atMs;
    if (event === 'boot') this.#awaySinceMs = null;
    if (event === 'cordon' || event === 'uncordon') this.#isCordoned = event === 'cordon';
  }

  /** A short-lived host owes nothing once it is away. */
  get isExpected(): boolean {
    return !this.name.startsWith(SHORT_LIVED) || this.#awaySinceMs === null;
  }

  /** Yields the work that the host starts at this moment. */
  *advanceTo(atMs: number): Generator<{ readonly job: string; readonly node: string; readonly scheduledMs: number }> {
    for (const { name: job, firstMs, intervalMs, windowMs } of jobs) {
      if (atMs % intervalMs === firstMs) this.#waitingMs.set(job, atMs);
      const scheduledMs = this.#waitingMs.get(job);
      if (scheduledMs === undefined) continue;
      const isMissed = atMs >= scheduledMs + windowMs;
      if (!isMissed && this.#absence !== undefined) continue;
      this.#waitingMs.delete(job);
      this.#results.set(job, isMissed ? 'missed' : 'fine');
      if (!isMissed) yield { job, node: this.name, scheduledMs };
    }
  }

  hasMissed(job: string): boolean {
    return this.#results.get(job) === 'missed';
  }

  stateIn(job: string): string {
    return this.#absence ?? this.#results.get(job) ?? 'new';
  }

  get #absence(): 'away' | 'cordoned' | undefined {
    if (this.#awaySinceMs !== null) return 'away';
    return this.#isCordoned ? 'cordoned' : undefined;
  }
}
