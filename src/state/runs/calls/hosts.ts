import type { StringMap } from '../../../common/string-map.ts';

/*
 * The host that an HTTP job calls. A node has a limited number of connections to each host, so the leader needs to know
 * it before it hands a run over.
 */

/** Longer than any valid host name. Parameters from outside could otherwise fill the state. */
const MAX_HOST_CHARS = 260;

const authority = /^\s*(?:[a-z][a-z\d+.-]*:\/\/)?(?:[^/?#]*@)?(?<host>[^/?#]*)/i;
const placeholder = /\$\{(?<kind>\w+)\.(?<name>[^{}]*)\}/g;

const hostIn = (url: string): string => (authority.exec(url)?.groups?.host ?? '').slice(0, MAX_HOST_CHARS);

interface Caller {
  readonly executor: string;
  readonly executorConfig: StringMap | null;
}

/** Returns the host and port in the job's URL, which may still contain placeholders. Undefined for other executors. */
export function hostOf({ executor, executorConfig }: Caller): string | undefined {
  if (executor !== 'http') return undefined;
  const host = hostIn(executorConfig?.url ?? '');
  return hasHostPlaceholder(host) ? host : host.toLowerCase();
}

export const hasHostPlaceholder = (host: string): boolean => host.includes('${');

/**
 * Replaces the placeholders in the result of `hostOf`. One without a value, such as a secret, stays as it is: jobs that
 * share it call the same host.
 */
export function fillHost(host: string, lookUp: (kind: string, name: string) => string | undefined): string {
  const filled = host.replace(placeholder, (text, kind: string, name: string) => lookUp(kind, name) ?? text);
  return hostIn(filled).toLowerCase();
}
