/** A failed attempt, as the API returns it. */
interface Failure {
  readonly error?: string | undefined;
  readonly last_line?: string | undefined;
  readonly ending?: { readonly code: string; readonly text?: string | undefined } | undefined;
}

/** Dkron's error for an unexpected HTTP status, which doesn't name the status. */
export const UNEXPECTED_STATUS = 'received response code does not match the expected code';

/** Many servers only respond with the name of the status, such as `Not Found`, which says nothing new. */
export const isStatusName = (status: string, line: string): boolean => status.endsWith(` ${line}`);

/** Closing the connection doesn't stop the work, so a retry can overlap with it, even with `concurrency: forbid`. */
export const NO_RESPONSE_ADVICE = 'the application may still be working. Raise "timeout"';

/**
 * Returns the error and the line of output that pages and the command line show. After a loss or a timeout, both are
 * Carillon's own stored texts, in the words of Dkron or of the release that stored them, so the description of
 * the ending replaces them.
 */
export function shownFailure({ error = '', last_line: line = '', ending }: Failure): { error: string; line: string } {
  if (ending?.text === undefined) return { error, line };
  if (error === UNEXPECTED_STATUS)
    return { error: ending.text, line: line === error || isStatusName(ending.text, line) ? '' : line };
  if (ending.code === 'no_response') return { error: ending.text, line: NO_RESPONSE_ADVICE };
  if (ending.code === 'lost') return { error: `lost: ${ending.text}`, line: '' };
  return ending.code === 'time_limit' ? { error: ending.text, line: '' } : { error, line };
}
