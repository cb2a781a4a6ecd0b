import type { StringMap } from '../../../common/string-map.ts';

/**
 * The values of `redirects`. `follow` is the default. `keep_body` also follows redirects, but fails the run if the
 * status 301 would drop the body of the request. With `off`, a redirect is the final response.
 */
export const redirectModes = ['follow', 'keep_body', 'off'] as const;

export type RedirectMode = (typeof redirectModes)[number];

/** Null if the value is invalid. */
export function redirectModeOf({ redirects = '' }: StringMap): RedirectMode | null {
  if (redirects === '') return 'follow';
  return redirectModes.find((mode) => mode === redirects) ?? null;
}

export const redirectModeError = ({ redirects = '' }: StringMap): string =>
  `executor_config.redirects must be one of ${redirectModes.join(', ')}, but is ${JSON.stringify(redirects.slice(0, 60))}`;

/** Whether `keep_body` makes a difference for this request. Signed calls follow no redirects anyway. */
export function canLoseBody({ method = '', body = '', sign = '' }: StringMap): boolean {
  return body !== '' && sign === '' && !['GET', 'HEAD'].includes(method.toUpperCase());
}
