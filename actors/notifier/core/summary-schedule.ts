import type { WallMs } from '../../../src/common/units.ts';
import type { RunSummary } from '../../../src/state/notifications/records.ts';
import { readLocalTime, type Zone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';

type ZoneRules = Parameters<typeof zoneOfJob>[0];

/** A summary that is later than this, because there was no leader, is not sent. */
const MAX_DELAY_MS = 12 * 3_600_000;
/** If a summary isn't recorded as sent within this time, it is sent again. */
const RESEND_MS = 2 * 3_600_000;

export const zoneOfSummary = (rules: ZoneRules, { timezone }: Pick<RunSummary, 'timezone'>): Zone =>
  zoneOfJob(rules, { schedule: '', timezone });

/**
 * Decides when the leader sends summaries. Each is recorded when its recipients have received it. If the leader is
 * killed before that, the next one sends the summary.
 */
export class SummarySchedule {
  readonly #rules: ZoneRules;
  /** When this leader began to send each summary. */
  readonly #begunMs = new Map<string, WallMs>();

  constructor(rules: ZoneRules) {
    this.#rules = rules;
  }

  /** Must be called when this node becomes the leader. */
  begin(): void {
    this.#begunMs.clear();
  }

  /** Returns the summaries to send now. Must be called every second while this node leads. */
  takeDue(
    summaries: readonly RunSummary[],
    nowMs: WallMs,
  ): readonly { readonly summary: RunSummary; readonly dueMs: WallMs }[] {
    return summaries.flatMap((summary) => {
      const dueMs = readLocalTime(summary.at, zoneOfSummary(this.#rules, summary), nowMs, 'latest');
      if (dueMs === null || dueMs <= summary.sentMs || nowMs - dueMs > MAX_DELAY_MS) return [];
      const begunMs = this.#begunMs.get(summary.name) ?? 0;
      if (begunMs >= dueMs && nowMs - begunMs < RESEND_MS) return [];
      this.#begunMs.set(summary.name, nowMs);
      return [{ summary, dueMs }];
    });
  }
}
