import { isFailing, isPausedByFailures, mayBePausedByFailures } from './health-rules.ts';
import { unmet } from './matching.ts';
import { addressOf, type Event, type Message, messagesOf } from './messages.ts';
import { type Finding, GATHER_MS, type Reader } from './reader.ts';
import { may, must, type Run } from './runs.ts';
import { msOf } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/* While no fault interferes, the manual says exactly which messages a recipient gets. Each of them must arrive. */

/** An event that must be reported by a message of its own. It occurs between the two times. */
interface Owed {
  readonly event: Event;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The leader looks for alarms this often. */
const ALARM_MS = 2_000;

function failures(reader: Reader): readonly Owed[] {
  const { books, job } = reader;
  const pausesJob = ({ fromMs, untilMs }: Run): boolean =>
    isPausedByFailures(books, job, untilMs + 1) && !mayBePausedByFailures(books, job, fromMs - 1_000, fromMs - 1_000);
  const owed = reader.repeatMs === 0 ? reader.reportableFailures : [];
  return [...new Set([...owed, ...reader.runs.filter((run) => must(run, 'failure') && pausesJob(run))])].map(({ fromMs, untilMs }) => ({
    event: 'failure',
    fromMs,
    untilMs,
  }));
}

/** The first success after a reported trouble is a recovery. */
function recoveries(reader: Reader): readonly Owed[] {
  const { books, job, runs } = reader;
  if (!reader.wants('recovery')) return [];
  const successAfter = ({ atMs }: Message): Run | undefined =>
    runs.find(
      (run) =>
        must(run, 'success', 'idle') &&
        run.fromMs > atMs &&
        !run.isPart &&
        runs.every((other) => other.forMs <= run.forMs || other.fromMs > run.untilMs) &&
        isFailing(books, job, run.untilMs) === false,
    );
  const troubles = reader.messages.filter(({ event }) => ['failure', 'overdue', 'deadline'].includes(event));
  const owed = new Map<Run, Owed>();
  for (const trouble of troubles) {
    const success = successAfter(trouble);
    if (success !== undefined && !books.timeline.has(job, ['disable'], trouble.atMs, success.untilMs))
      owed.set(success, { event: 'recovery', fromMs: trouble.atMs, untilMs: success.untilMs });
  }
  return [...owed.values()];
}

function misses(reader: Reader): readonly Owed[] {
  if (!reader.wants('missed') || reader.repeatMs !== 0) return [];
  const isReported = (name: string): boolean => ['overlap', 'full queue'].includes(name);
  return reader.books
    .entriesOf(reader.job)
    .filter(({ request, reasons }) => request.isCertain && reasons.length > 0 && reasons.every(({ name }) => isReported(name)))
    .map(({ run: { fromMs, untilMs } }) => ({ event: 'missed', fromMs, untilMs }));
}

export function* checkOwedMessages(reader: Reader): Generator<Finding> {
  if (reader.isPerson) return;
  const { endMs } = reader.books.history;
  const owed = [failures, recoveries, misses]
    .flatMap((find) => find(reader))
    .filter(({ fromMs, untilMs }) => untilMs < endMs && reader.isUndisturbed(fromMs, untilMs) && !reader.isSilenced(untilMs));
  const reports = ({ event, fromMs, untilMs }: Owed, message: Message): boolean =>
    message.event === event && message.atMs >= fromMs - SLACK_MS && message.atMs <= reader.afterFaults(untilMs);
  for (const { event, untilMs } of unmet(owed, reader.messages, reports)) yield [`a message is missing (${event})`, untilMs];
}
