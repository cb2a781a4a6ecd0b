import { assertNever } from '../../src/common/assert.ts';
import { type AttemptId, monoMs, type NodeName } from '../../src/common/units.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import type { Actor, ActorDefinition, Context } from '../../src/runtime/types.ts';
import type { AttemptStart, Change } from '../../src/state/machine/changes.ts';
import { subscribeToRuns } from '../state/client.ts';
import { type Span, spanIdOf, traceIdOf } from './otlp.ts';
import type { ProcessorRun, TracerCommand } from './protocol.ts';

export const limits = {
  /** Maximum number of trace spans that wait to be exported, and how many are sent per request. */
  maxPendingSpans: 16_384,
  spansPerRequest: 512,
} as const;

export interface TracerConfig {
  readonly nodeName: NodeName;
}

export interface TracerPorts {
  /** Sends the spans in one request. Calls `done` with null if the collector has accepted all of them. */
  readonly send: (spans: readonly Span[], done: (failure: SendFailure | null) => void) => void;
  readonly close: () => void;
}

export interface SendFailure {
  readonly reason: string;
  readonly isFinal: boolean;
  /**
   * Number of spans that the collector has rejected, although it has accepted the request (`partial_success`).
   * Undefined if it has rejected the whole request.
   */
  readonly rejected?: number;
  /** Delay before the next attempt, if the collector has requested one. */
  readonly afterMs?: number;
}

const INTERVAL_MS = 1_000;
/** How long a stopping node waits for spans that have not been sent yet. */
const DRAIN_MS = 3_000;
const FLUSH_TIMER = 'flush';
const DRAIN_TIMER = 'drain';
/** Only one of this many failed requests is logged, so that an unreachable collector doesn't fill the log. */
const FAILURES_PER_LINE = 60;

/**
 * Sends a trace span for each finished attempt and each processor call, on the leader only. Only one request is sent
 * at a time. Spans that arrive in the meantime are sent with the next request. If too many are waiting, further spans
 * are dropped and counted as lost.
 */
class TracerActor implements Actor<TracerCommand> {
  readonly #context: Context<TracerCommand>;
  readonly #ports: TracerPorts;
  readonly #waiting: Span[] = [];
  /**
   * For each running attempt, when it was due and what triggered it. If there are too many entries, the oldest are
   * dropped.
   */
  readonly #open = new Map<AttemptId, Pick<AttemptStart, 'scheduledAtMs' | 'cause'>>();
  #isLeader = false;
  #isSending = false;
  /** True while the node waits because the collector requested a pause. */
  #isPaused = false;
  /** Number of failed attempts to send the next batch of spans. */
  #tries = 0;
  #failures = 0;
  #whenStopped: (() => void) | null = null;

  constructor(context: Context<TracerCommand>, ports: TracerPorts) {
    this.#context = context;
    this.#ports = ports;
    this.#plan(INTERVAL_MS);
    context.ready();
  }

  peerStarted(actor: string): void {
    subscribeToRuns(this.#context, this.#context.self, actor);
  }

  receive(message: TracerCommand): void {
    switch (message.type) {
      case 'leadership':
        this.#isLeader = message.isLeader;
        return;
      case 'following':
        return;
      case 'changed':
        for (const change of message.changes) this.#changed(change);
        return;
      case 'processorRan':
        this.#add(spanOfProcessor(message));
        return;
      default:
        assertNever(message);
    }
  }

  timer(key: string): void {
    if (key === DRAIN_TIMER) this.#stopped();
    else {
      this.#isPaused = false;
      this.#flush();
    }
  }

  stop(done: () => void): void {
    this.#whenStopped = done;
    this.#context.arm(DRAIN_TIMER, monoMs(this.#context.monoNow() + DRAIN_MS));
    this.#flush();
  }

  /**
   * All servers record the start of each attempt, not only the leader, because a different server may be the leader
   * when the attempt ends.
   */
  #changed(change: Change): void {
    if (change.type === 'attemptOpened') {
      const { id, scheduledAtMs, cause } = change.start;
      this.#open.set(id, { scheduledAtMs, cause });
      const [oldest] = this.#open.keys();
      if (this.#open.size > limits.maxPendingSpans && oldest !== undefined) this.#open.delete(oldest);
    }
    if (change.type !== 'attemptEnded') return;
    const due = this.#open.get(change.id);
    this.#open.delete(change.id);
    if (this.#isLeader) this.#add(spanOfAttempt(change, due));
  }

  #add(span: Span): void {
    if (this.#waiting.length < limits.maxPendingSpans) this.#waiting.push(span);
    else this.#lost(1);
  }

  #lost(count: number): void {
    this.#context.count('spans_total{result="lost"}', count);
  }

  #plan(afterMs: number): void {
    this.#context.arm(FLUSH_TIMER, monoMs(this.#context.monoNow() + afterMs));
  }

  #flush(): void {
    if (this.#isSending || this.#isPaused) return;
    const batch = this.#waiting.slice(0, limits.spansPerRequest);
    if (batch.length === 0) {
      if (this.#whenStopped === null) this.#plan(INTERVAL_MS);
      else this.#stopped();
      return;
    }
    this.#isSending = true;
    this.#ports.send(batch, (failure) => this.#context.enter(() => this.#sent(batch.length, failure)));
  }

  #sent(count: number, failure: SendFailure | null): void {
    this.#isSending = false;
    this.#isPaused = failure?.afterMs !== undefined;
    if (!this.#isPaused) this.#tries += 1;
    if (failure === null || failure.isFinal || this.#tries === notificationLimits.sendTries) {
      this.#tries = 0;
      this.#waiting.splice(0, count);
      const lost = failure === null ? 0 : Math.min(failure.rejected ?? count, count);
      if (lost > 0) this.#lost(lost);
      if (lost < count) this.#context.count('spans_total{result="sent"}', count - lost);
    }
    if (failure !== null) this.#failed(failure.reason);
    // Whether the next batch should be sent immediately, because it is full or the node is stopping.
    const isBehind = this.#waiting.length >= limits.spansPerRequest || this.#whenStopped !== null;
    const isTaken = failure === null || failure.rejected !== undefined;
    if (isTaken && isBehind) this.#flush();
    else this.#plan(Math.max(INTERVAL_MS * 2 ** this.#tries, failure?.afterMs ?? 0));
  }

  #failed(reason: string): void {
    this.#failures += 1;
    if (this.#failures % FAILURES_PER_LINE === 1) {
      this.#context.log.warn("traces can't be sent to --otel-endpoint", { reason });
    }
  }

  #stopped(): void {
    if (this.#whenStopped === null) return;
    this.#context.disarm(DRAIN_TIMER);
    this.#context.disarm(FLUSH_TIMER);
    this.#ports.close();
    this.#whenStopped();
    this.#whenStopped = null;
  }
}

function spanOfAttempt(
  ended: Extract<Change, { type: 'attemptEnded' }>,
  due: Pick<AttemptStart, 'scheduledAtMs' | 'cause'> | undefined,
): Span {
  const { id, job, runStamp, node, attempt, outcome, startedAtNs, finishedAtNs } = ended;
  return {
    traceId: traceIdOf(job, runStamp),
    id: spanIdOf(id),
    parentId: '',
    name: 'job',
    startedAtNs,
    finishedAtNs,
    attributes: {
      // Dkron's spans also have the attribute `job_name`.
      job_name: job,
      attemptId: id,
      launch: String(runStamp),
      node,
      attempt: String(attempt),
      outcome,
      ...(due === undefined ? {} : { due: new Date(due.scheduledAtMs).toISOString(), cause: due.cause }),
    },
    failure: outcome === 'success' ? null : outcome,
  };
}

const spanOfProcessor = ({ attemptId, processor, job, runStamp, ...run }: ProcessorRun): Span => ({
  traceId: traceIdOf(job, runStamp),
  id: spanIdOf(attemptId, processor),
  parentId: spanIdOf(attemptId),
  name: `processor ${processor}`,
  startedAtNs: run.startedAtNs,
  finishedAtNs: run.finishedAtNs,
  attributes: { job_name: job, execution: attemptId, processor },
  failure: run.failure,
});

export const definition: ActorDefinition<TracerCommand, TracerConfig, TracerPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, _config, ports) => new TracerActor(context, ports),
};
