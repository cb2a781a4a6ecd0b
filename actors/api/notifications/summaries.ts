import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { RunSummaryMessage } from '../../../src/notifications/run-summary.ts';
import { type Context, localRef } from '../../../src/runtime/types.ts';
import type { RunSummary } from '../../../src/state/notifications/records.ts';
import { LocalTimes, readLocalTime, type Zone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { NotifierCommand } from '../../notifier/protocol.ts';
import type { Services } from '../server/services.ts';
import { writeSummary } from './summary-message.ts';

export type SummarySources = Pick<Services, 'state' | 'rules' | 'nowMs' | 'runReports' | 'activeWork' | 'cluster'>;

const DAY_MS = 86_400_000;
/** A summary that is later than this, because there was no leader, is not sent. */
const MAX_DELAY_MS = DAY_MS / 2;
/** If a summary that was handed to the notifier isn't recorded as sent within this time, it is sent again. */
const RESEND_MS = 2 * 3_600_000;

const zoneOf = ({ rules }: Pick<SummarySources, 'rules'>, { timezone }: Pick<RunSummary, 'timezone'>): Zone =>
  zoneOfJob(rules, { schedule: '', timezone });

/** Passes the summary of the period that ends at `toMs` to `done`, immediately or later. */
export function readSummary(
  sources: SummarySources,
  summary: Omit<RunSummary, 'to' | 'sentMs'>,
  toMs: WallMs,
  done: (message: RunSummaryMessage) => void,
): void {
  const { state, runReports, activeWork, nowMs } = sources;
  const { owner, since } = summary;
  const zone = zoneOf(sources, summary);
  const fromMs = readLocalTime(since, zone, wallMs(toMs - 1), 'latest') ?? wallMs(toMs - DAY_MS);
  const isOwned = ({ job }: { readonly job: JobName }): boolean => owner === '' || state.job(job)?.owner === owner;
  runReports.read({ fromMs, toMs, owner, prefix: '' }, (report) =>
    activeWork.running(({ executions }) =>
      activeWork.unstarted(null, (unstarted) => {
        const running = executions.filter(isOwned).toReversed();
        const times = new LocalTimes(zone, toMs, 'minute');
        const held = unstarted.filter(isOwned);
        done(writeSummary({ fromMs, toMs, owner, report, running, held, nowMs: nowMs(), times }));
      }),
    ),
  );
}

/**
 * Sends the summaries that are due, if this server is the leader. Each is recorded when its recipients have received it.
 * If the leader is killed before that, the next one sends the summary.
 */
export class SummarySchedule {
  readonly #sources: SummarySources;
  readonly #context: Pick<Context<never>, 'send'>;
  /** The summaries that were handed to the notifier, each with its due time. */
  readonly #sending = new Map<string, WallMs>();

  constructor(sources: SummarySources, context: Pick<Context<never>, 'send'>) {
    this.#sources = sources;
    this.#context = context;
  }

  /** Must be called every second. */
  look(): void {
    const { state, cluster, nowMs } = this.#sources;
    if (!cluster.isLeader()) {
      this.#sending.clear();
      return;
    }
    const atMs = nowMs();
    for (const summary of state.list('runSummaries')) {
      const dueMs = readLocalTime(summary.at, zoneOf(this.#sources, summary), atMs, 'latest');
      if (dueMs === null || dueMs <= summary.sentMs || atMs - dueMs > MAX_DELAY_MS) continue;
      const { name } = summary;
      const begunMs = this.#sending.get(name) ?? 0;
      if (begunMs >= dueMs && atMs - begunMs < RESEND_MS) continue;
      this.#sending.set(name, atMs);
      readSummary(this.#sources, summary, dueMs, (message) => this.#send(summary, message, dueMs));
    }
  }

  #send({ name, to }: RunSummary, message: RunSummaryMessage, dueMs: WallMs): void {
    const sent = { name, dueMs };
    this.#context.send(localRef<NotifierCommand>('notifier'), { type: 'sendSummary', to, message, sent });
  }
}
