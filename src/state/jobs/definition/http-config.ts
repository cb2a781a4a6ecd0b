import type { StringMap } from '../../../common/string-map.ts';

/** The statuses that count as success if a job has no `expectCode`. */
export const defaultExpectCode = '2xx';

/**
 * Which redirects an HTTP job follows. `same_request` is the default: only those that lead to the same request at
 * another address. Any other may lead to a login page, whose status says nothing about the work.
 */
export type RedirectMode = 'same_request' | 'follow' | 'off';

/** Null if the value is invalid. */
export function redirectModeOf({ redirects = '' }: StringMap): RedirectMode | null {
  // Upgrading from 0.13: its command line writes `keep_body`, which asks for a part of the default.
  if (redirects === '' || redirects === 'keep_body') return 'same_request';
  return redirects === 'follow' || redirects === 'off' ? redirects : null;
}

export const redirectModeError = ({ redirects = '' }: StringMap): string =>
  `executor_config.redirects must be follow or off, but is ${JSON.stringify(redirects.slice(0, 60))}`;
