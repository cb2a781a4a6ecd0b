import type { QueryClient, QueryFilters } from '@tanstack/react-query';
import { restAfterOwnChange } from './own-changes.ts';

/**
 * Loads queries again when their data has changed. It never cancels a running request. Otherwise, the displayed data
 * would never be updated while events arrive faster than responses.
 */
export class Renewal {
  readonly #client: QueryClient;
  readonly #queries: () => QueryFilters;
  #isBusy = false;
  /** Whether the data has changed while it was being loaded, so that the response may be outdated. */
  #isOutdated = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** The usual pause, while the timer waits for its end. */
  #awaitedRestMs: number | null = null;

  constructor(client: QueryClient, queries: () => QueryFilters) {
    this.#client = client;
    this.#queries = queries;
  }

  /**
   * Call this when the data has changed. The queries are loaded again as soon as their last response is `restMs` old.
   */
  dataChanged(restMs: number): void {
    this.#isOutdated ||= this.#isLoading();
    this.renewSoon(restMs);
  }

  /** Loads the queries again as soon as their last response is `restMs` old, unless they are already loading. */
  renewSoon(restMs: number): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#wait(restMs);
  }

  /** Call this after an action of the user, because its events may have arrived before its response. */
  hurry(): void {
    if (this.#awaitedRestMs !== null) this.#wait(this.#awaitedRestMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#awaitedRestMs = null;
    this.#isBusy = false;
    this.#isOutdated = false;
  }

  #wait(restMs: number): void {
    clearTimeout(this.#timer);
    this.#awaitedRestMs = restMs;
    const dueMs = this.#loadedMs() + restAfterOwnChange(restMs);
    this.#timer = setTimeout(() => void this.#renew(restMs), Math.max(0, dueMs - Date.now()));
  }

  async #renew(restMs: number): Promise<void> {
    this.#awaitedRestMs = null;
    // If no request is running, one is sent now. Its response will contain all changes so far.
    if (!this.#isLoading()) this.#isOutdated = false;
    await this.#client.invalidateQueries(this.#queries(), { cancelRefetch: false });
    if (!this.#isBusy) return;
    this.#isBusy = false;
    if (!this.#isOutdated) return;
    this.#isOutdated = false;
    this.renewSoon(restMs);
  }

  #isLoading(): boolean {
    return this.#client.isFetching(this.#queries()) > 0;
  }

  /** Returns when the latest response or error for these queries arrived. */
  #loadedMs(): number {
    const queries = this.#client.getQueryCache().findAll({ ...this.#queries(), type: 'active' });
    return Math.max(0, ...queries.map(({ state }) => Math.max(state.dataUpdatedAt, state.errorUpdatedAt)));
  }
}
