import { useQuery, useQueryClient } from '@tanstack/react-query';
import { createContext, useContext, useEffect, useEffectEvent } from 'react';
import type { Operations } from '../../../dist/api-types.d.ts';
import { request, tokenMissing } from './client.ts';
import { stream, useConnection } from './live.ts';

export type Who = Operations['GET /v1/whoami']['answer'];

const key = ['who'];

/** The current user. Null if not known yet. */
export const WhoContext = createContext<Who | null>(null);
export const useWho = (): Who | null => useContext(WhoContext);

/**
 * Returns the current user. It is loaded again when a request was rejected because of its token, and when the
 * connection changes.
 */
export function useAskedWho(): Who | null {
  const { data, refetch } = useQuery({
    queryKey: key,
    queryFn: async ({ signal }) => (await request('GET /v1/whoami', { signal })).body,
  });
  const renew = useEffectEvent(() => void refetch({ cancelRefetch: false }));
  useEffect(() => {
    const listener = (): void => renew();
    tokenMissing.addEventListener('missing', listener);
    return () => tokenMissing.removeEventListener('missing', listener);
  }, []);
  const { state } = useConnection();
  useEffect(() => {
    if (state !== 'connecting') renew();
  }, [state]);
  return data ?? null;
}

/** Returns a function that logs in with a token and then repeats all queries. */
export function useLogin(): (token: string) => Promise<void> {
  const client = useQueryClient();
  return async (token) => {
    const { body } = await request('POST /v1/login', { body: { token } });
    client.setQueryData(key, body);
    stream.connectNow();
    // The page isn't reloaded, because the user would lose unsaved input.
    await client.invalidateQueries({ predicate: ({ queryKey }) => queryKey !== key });
  };
}

/** Logs in with the secret in the link that a server shows in a terminal. If it was used, the login form appears. */
export async function loginWithLink(): Promise<void> {
  const [, token] = /^#login=(\w+)$/.exec(location.hash) ?? [];
  if (token === undefined) return;
  history.replaceState(null, '', location.pathname);
  await request('POST /v1/login', { body: { token } }).catch(() => undefined);
}

/**
 * Returns a function that makes a change after which all users may need a token. If this user needs none yet, it logs in
 * first, because the other requests of the page would otherwise be refused until the response to the change has arrived.
 */
export function useKeptLogin(): <Result>(change: () => Promise<Result>) => Promise<Result> {
  const client = useQueryClient();
  const who = useWho();
  return async (change) => {
    const needsNone = who?.name === 'local' && !who.tokens_needed;
    // A server that is open to all refuses this.
    if (needsNone) await request('POST /v1/login', { body: { token: '' } }).catch(() => undefined);
    const result = await change();
    void client.invalidateQueries({ queryKey: key });
    return result;
  };
}

/**
 * Logs out and reloads the page, so that no data remains in memory. With single sign-on, the user is also logged out at
 * the provider.
 */
export async function logout(): Promise<void> {
  const { body } = await request('POST /v1/logout');
  if (body.logout_url === undefined) location.reload();
  else location.assign(body.logout_url);
}

/** Restricts all lists to the jobs whose names begin with this prefix. */
export async function showJobs(prefix: string): Promise<void> {
  await request('PUT /v1/whoami', { body: { jobs: prefix } });
  location.reload();
}
