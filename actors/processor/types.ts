import type { StringMap } from '../../src/common/string-map.ts';
import { parseGoBool } from '../../src/encoding/go-text.ts';
import type { Logger } from '../../src/runtime/types.ts';
import type { MailSettings, ProcessedAttempt } from './protocol.ts';

/** An output processor such as `log` or `email`. It calls `done` once with the output to store, or with null if it has failed. */
export interface Processor {
  useMailSettings?(settings: MailSettings): void;
  /** Default: `outputLimits.processorMs`. */
  readonly timeoutMs?: number;
  process(attempt: ProcessedAttempt, config: StringMap, done: (output: Uint8Array | null) => void): void;
}

/**
 * Returns whether the processor's `forward` setting requests that the output is also stored. If the setting is missing
 * or invalid, returns false and logs a warning.
 */
export function isForwarded(config: StringMap, attempt: ProcessedAttempt, processor: string, log: Logger): boolean {
  const forward = parseGoBool(config.forward ?? '');
  if (forward.ok) return forward.value;
  log.warn(
    'the processor has no valid "forward" (true or false): only a note about where the output was sent is stored, not the output itself',
    {
      processor,
      job: attempt.job,
      forward: config.forward,
    },
  );
  return false;
}
