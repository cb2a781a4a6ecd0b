import { parseGoBool } from '../../src/encoding/go-text.ts';
import type { Logger } from '../../src/runtime/types.ts';

/** A finished attempt, as it is passed to processors. */
export interface ProcessedExecution {
  readonly executionId: string;
  readonly jobName: string;
  readonly success: boolean;
  readonly output: Uint8Array;
  /** Number of bytes that are missing at the beginning of the output, because it was too long. */
  readonly droppedBytes?: number;
  readonly nodeName: string;
  /** Identifies the launch. All its executions have the same value. */
  readonly runStamp: bigint;
  readonly attempt: number;
  readonly scheduledAtMs: number;
  readonly startedAtNs: bigint;
  readonly finishedAtNs: bigint;
}

/** An output processor such as `log` or `email`. It calls `done` once with the output to store, and never throws. */
export interface Processor {
  /** Default: `outputLimits.processorMs`. */
  readonly timeoutMs?: number;
  process(
    execution: ProcessedExecution,
    config: Readonly<Record<string, string>>,
    done: (output: Uint8Array) => void,
  ): void;
}

/**
 * Returns whether the processor's `forward` setting requests that the output is also stored. If the setting is missing
 * or invalid, returns false and logs a warning.
 */
export function isForwarded(
  config: Readonly<Record<string, string>>,
  execution: ProcessedExecution,
  processor: string,
  log: Logger,
): boolean {
  const forward = parseGoBool(config.forward ?? '');
  if (forward.ok) return forward.value;
  log.warn(
    'the processor has no valid "forward" (true or false): only a note about where the output was sent is stored, not the output itself',
    {
      processor,
      job: execution.jobName,
      forward: config.forward,
    },
  );
  return false;
}

const encoder = new TextEncoder();

export const encodeText = (text: string): Uint8Array => encoder.encode(text);
