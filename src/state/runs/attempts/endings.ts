import { later, listOf, oneOf, record, type Static, text } from '../../../encoding/shapes.ts';

/** How an attempt has ended. The comments name the values. Codes must never change. */
export const endingCodes = [
  /** The exit code. */
  'exit',
  /** The signal, such as `killed`. */
  'signal',
  /** The limit in milliseconds. */
  'time_limit',
  'no_response',
  'memory_limit',
  /** The status, which is at least 400. */
  'http_status',
  'connection',
  /** The node has stopped the attempt, because it had lost contact with the leader. */
  'no_contact',
  /** What is known about the attempt, as a sentence. */
  'lost',
  /** Any other error of an executor, such as an invalid setting. */
  'error',
  /** A heartbeat has sent no ping. If its pings arrive at other times: how many milliseconds after the due time. */
  'no_ping',
  /** An attempt that runs elsewhere has reported no result. The limit in milliseconds. */
  'no_result',
  /** The same, if no server could receive the result for a part of this time. */
  'unheard',
] as const;

/** What is known about an attempt that was lost although its node kept running, without the subject of the sentence. */
export const lostWithKeeper = 'was running when its keeper process died';

/** The `key` in the ending of such an attempt. */
export const deadKeeperKey = (node: string): string => `keeper ${node}`;

/** The `line` in the ending of an attempt that a shutdown has ended, by the process that was shut down. */
export const shutdownLines = {
  node: 'stopped because its node shut down',
  keeper: 'stopped because its keeper process was shut down',
};

const wayFields = { code: oneOf(...endingCodes), value: text() };

/** What an executor knows about the end of an attempt. */
export const wayOfEnding = record(wayFields);
export type WayOfEnding = Static<typeof wayOfEnding>;

/**
 * The node finds the texts in the output. So the rules for that can be improved without a change of the replicated state.
 * A success only has an ending if its exit code isn't 0.
 */
export const ending = record({
  ...wayFields,
  /** The message of the executor, which is also the first line of the output, as in Dkron. */
  error: text(),
  /** The line of the output that best explains the failure, and up to two lines next to it. */
  line: text(),
  context: listOf(text()),
  /** The line or the message, without colours and times. Empty if neither reveals a cause. */
  cause: text(),
  /** The same for all attempts with this cause, even if their texts differ in details. */
  key: text(),
  /** Only in reports, if the cause contains parts of the job's name: the key without them. */
  namelessKey: later(text()),
});
export type Ending = Static<typeof ending>;

/** Returns an ending that the output doesn't explain. */
export const plainEnding = ({ code, value }: WayOfEnding, error = ''): Ending => ({
  code,
  value,
  error,
  line: '',
  context: [],
  cause: '',
  key: '',
});

export const unknownEnding = plainEnding({ code: 'error', value: '' });

export const timeLimitOf = (limitNs: bigint): WayOfEnding => ({
  code: 'time_limit',
  value: String(limitNs / 1_000_000n),
});
