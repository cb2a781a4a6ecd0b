import type { MonoMs } from '../common/units.ts';

/** Which deadline the actor missed: to start, to stop, or to respond to a ping. */
export type Missed = 'start' | 'stop' | 'answer';

export type DeadLetterReason =
  /** There is no actor with this id. */
  | 'unknown_actor'
  /** The receiver ended before it processed the message. */
  | 'actor_down'
  /** The message was dropped because the receiver's mailbox was full. */
  | 'mailbox_full'
  /**
   * The message was dropped because the receiver has not processed earlier ones, and the sender's queue for it was
   * full.
   */
  | 'outbox_full'
  /** The receiver is on another node, and there is no connection to it. */
  | 'no_route'
  /** An answer arrived too late: the request had timed out, or its sender was restarted. */
  | 'late_answer';

/**
 * One or more undeliverable messages. Messages with the same sender, receiver, type and reason are combined if they
 * occur within `deadLetterReportMs`.
 */
export interface DeadLetter {
  readonly from: string;
  readonly to: string;
  /** The `type` field of the messages. Empty if they have none. */
  readonly messageType: string;
  readonly reason: DeadLetterReason;
  readonly count: number;
}

/** Events that describe what happens in a running node, for logs and tests. */
export type InspectionEvent =
  | { readonly type: 'actorStarting'; readonly actor: string; readonly incarnation: number }
  | { readonly type: 'actorReady'; readonly actor: string; readonly incarnation: number }
  /** The actor ended unexpectedly. `error` contains the stack trace or the reason. */
  | { readonly type: 'actorFailed'; readonly actor: string; readonly incarnation: number; readonly error: string }
  | { readonly type: 'restartPlanned'; readonly actor: string; readonly delayMs: number }
  | { readonly type: 'actorStopping'; readonly actor: string; readonly incarnation: number }
  | {
      readonly type: 'actorStopped';
      readonly actor: string;
      readonly incarnation: number;
      readonly error: string | null;
    }
  /** The actor was terminated because it missed a deadline. */
  | { readonly type: 'actorKilled'; readonly actor: string; readonly incarnation: number; readonly missed: Missed }
  | { readonly type: 'nodeStarted' }
  | { readonly type: 'nodeStopping'; readonly exitCode: number; readonly message: string }
  | { readonly type: 'nodeStopped'; readonly exitCode: number }
  | ({ readonly type: 'deadLetter' } & DeadLetter);

export type Inspect = (event: InspectionEvent, at: MonoMs) => void;

/**
 * Counts undeliverable messages by sender, receiver, type and reason. So even if an overload causes many of them, there
 * are only a few events.
 */
export class DeadLetters {
  readonly #counts = new Map<string, { letter: Omit<DeadLetter, 'count'>; count: number }>();

  add(from: string, to: string, body: unknown, reason: DeadLetterReason): void {
    const messageType = messageTypeOf(body);
    const key = `${from}\n${to}\n${messageType}\n${reason}`;
    const known = this.#counts.get(key);
    if (known !== undefined) known.count += 1;
    else this.#counts.set(key, { letter: { from, to, messageType, reason }, count: 1 });
  }

  get empty(): boolean {
    return this.#counts.size === 0;
  }

  take(): DeadLetter[] {
    const letters = [...this.#counts.values()].map(({ letter, count }) => ({ ...letter, count }));
    this.#counts.clear();
    return letters;
  }
}

/** Returns the `type` field of a message. Empty if it has none. */
export function messageTypeOf(body: unknown): string {
  if (typeof body !== 'object' || body === null || !('type' in body)) return '';
  return typeof body.type === 'string' ? body.type : '';
}
