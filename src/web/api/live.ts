import { hashKey, type QueryFilters, useQuery, useQueryClient } from '@tanstack/react-query';
import { useCallback, useEffect, useEffectEvent, useRef, useState, useSyncExternalStore } from 'react';
import type { Operations } from '../../../dist/api-types.d.ts';
import { instanceName } from '../../state/jobs/instances/names.ts';
import { type Answer, type ApiError, addressOf, askAgain, request } from './client.ts';
import { type Connection, type EventBatch, EventStream, type ServerEvent } from './event-stream.ts';
import { watchOwnChanges } from './own-changes.ts';
import { Renewal } from './renewal.ts';

export type { ServerEvent } from './event-stream.ts';

const answerMs = 2_500;
/** Maximum number of connections that browsers open to one server. */
const mostConnections = 6;

const ask = (): Promise<unknown> =>
  fetch(addressOf('GET /health'), { cache: 'no-store', signal: AbortSignal.timeout(answerMs) });

/** The server's events, received over a single WebSocket for the whole page. */
export const stream = new EventStream({
  connect: (from, heard, closed) => {
    const address = new URL(addressOf('GET /v1/events', { query: from === null ? {} : { from } }));
    address.protocol = address.protocol.replace('http', 'ws');
    const socket = new WebSocket(address);
    socket.onmessage = ({ data }) => heard(String(data));
    socket.onclose = closed;
    return socket;
  },
  ask,
  // The browser may still have idle connections that are broken. These requests use them and time out, so that the
  // browser closes them.
  wasLost: () => {
    for (let asked = 0; asked < mostConnections; asked += 1) ask().catch(() => undefined);
  },
  isBack: askAgain,
});

/** Calls `onEvents` with new events, at most four times per second. */
export function useEvents(onEvents: (news: EventBatch) => void): void {
  const latest = useEffectEvent(onEvents);
  useEffect(() => stream.listen((news) => latest(news)), []);
}

export const useConnection = (): Connection => useSyncExternalStore(stream.watchConnection, stream.connection);

/** Returns an object that loads the given queries again when their data has changed. */
export function useRenewal(queries: QueryFilters): Renewal {
  const client = useQueryClient();
  const latest = useRef(queries);
  latest.current = queries;
  const [renewal] = useState(() => new Renewal(client, () => latest.current));
  useEffect(() => () => renewal.stop(), [renewal]);
  useEffect(() => watchOwnChanges(() => renewal.hurry()), [renewal]);
  return renewal;
}

type Operation = keyof Operations & `GET ${string}`;

export interface LiveQuery<Body> {
  /**
   * The latest response. Undefined until the first one has arrived. If a later request fails, the last response
   * remains.
   */
  readonly answer: Answer<Body> | undefined;
  /**
   * Whether `answer` is the response to the previous query, because the response to the current one hasn't arrived yet.
   */
  readonly isPrevious: boolean;
  readonly error: ApiError | null;
  /** Loads the data again immediately, for example after the user has changed something. */
  readonly renew: () => void;
}

interface Options<Path> {
  readonly path?: Path;
  /** Returns whether the data may have changed because of this event. */
  readonly concerns: (event: ServerEvent) => boolean;
  /** Minimum time between a response and the next request, in ms. */
  readonly restMs?: number;
  /** Interval of additional requests in ms, for data that also changes without events. */
  readonly pollMs?: number;
  readonly isOff?: boolean;
}

/** An event about an instance has the name of its job, and the node. */
const formsOf = (event: ServerEvent): readonly ServerEvent[] =>
  event.job === undefined || event.node === undefined
    ? [event]
    : [event, { ...event, job: instanceName(event.job, event.node) }];

/** Polling interval while there is no leader, in ms. No jobs start during this time, so no events report changes. */
const leaderlessPollMs = 5_000;

/**
 * Loads data and repeats the request whenever an event may have changed the result. Without `pollMs`, polling is only
 * used while there is no leader.
 */
export function useLiveQuery<Name extends Operation>(
  operation: Name,
  query: Operations[Name]['query'],
  { path, concerns, restMs = 1_000, pollMs, isOff = false }: Options<Operations[Name]['path']>,
): LiveQuery<Operations[Name]['answer']> {
  const queryKey = [operation, query, path];
  const { data, error, refetch, isPlaceholderData } = useQuery<Answer<Operations[Name]['answer']>, ApiError>({
    queryKey,
    queryFn: async ({ client, signal }) => {
      // Starting a dozen requests would delay the first paint of a page, which can already show the earlier responses.
      if (client.getQueryData(queryKey) !== undefined) await new Promise((resolve) => setTimeout(resolve));
      return request(operation, { query, signal, ...(path === undefined ? {} : { path }) });
    },
    enabled: !isOff,
    // Events only renew data while it is displayed. Cached data may be outdated when it is displayed again, for example
    // after the user has returned to an earlier filter.
    staleTime: 0,
    placeholderData: (before) => before,
    refetchInterval: ({ state }) =>
      state.data?.headers.has('Carillon-No-Leader') ? leaderlessPollMs : (pollMs ?? false),
  });
  const hash = hashKey(queryKey);
  // With `exact`, the key would be hashed again for each cached query, several times a second.
  const renewal = useRenewal({ predicate: ({ queryHash }) => queryHash === hash });
  useEvents(({ events, missed }) => {
    // Every response also reports whether there is a leader, so all data is loaded again after an event about the
    // leader.
    const isConcerned = missed || events.some((event) => event.topic === 'leader' || formsOf(event).some(concerns));
    if (isConcerned && !isOff) renewal.dataChanged(restMs);
  });
  const renew = useCallback(() => void refetch(), [refetch]);
  const lastError = useLastError(hash, error, data !== undefined && !isPlaceholderData);
  return { answer: data, isPrevious: isPlaceholderData, error: lastError, renew };
}

/**
 * Returns the error of a query until it succeeds. React Query removes the error as soon as it repeats the request, and
 * the page would be empty until the next response.
 */
function useLastError(key: string, error: ApiError | null, hasSucceeded: boolean): ApiError | null {
  const last = useRef<{ readonly key: string; readonly error: ApiError } | null>(null);
  if (error !== null) last.current = { key, error };
  else if (hasSucceeded) last.current = null;
  return last.current?.key === key ? last.current.error : null;
}
