import { useEffect, useState, useSyncExternalStore } from 'react';
import type { Operations } from '../../../dist/api-types.d.ts';
import { ApiError, messageOf, request, send } from '../api/client.ts';

const linesOperation = 'GET /v1/jobs/{job}/executions/{execution}/lines';
type LinesQuery = Operations[typeof linesOperation]['query'];

/** Some lines of an output, without gaps, and the length of the whole output. */
export type OutputPage = Operations[typeof linesOperation]['answer'];

/** Number of lines that are loaded with one request. */
const loadedLines = 100;
/** Maximum number of lines that the page displays. They must fill the largest screens twice. */
const shownLines = 300;
/** Minimum time between two requests for new output, in ms. */
const paintMs = 250;
/** Minimum time between two changes of `version`, in ms. */
const versionMs = 1_000;
const retryMs = 1_000;

export interface LoadedOutput {
  /** The loaded lines. Null until the first ones have arrived. */
  readonly page: OutputPage | null;
  readonly error: string | null;
  /** Whether the view follows the output: it shows the end, and scrolls when more is written. */
  readonly isFollowed: boolean;
  /** The line to scroll to. This is a new object each time, so that the user can go to the same line repeatedly. */
  readonly place: { readonly line: number } | null;
  /** A number that increases when there is new output, at most once per second. */
  readonly version: number;
}

/**
 * Loads the lines of an output that the user wants to see, and new ones while the attempt is running. The component
 * must have a `key`, so that it isn't reused for another attempt.
 */
export function useOutput(job: string, attempt: string, isRunning: boolean): LoadedOutput & { loader: OutputLoader } {
  const [loader] = useState(() => new OutputLoader(job, attempt));
  const output = useSyncExternalStore(loader.watch, loader.read);
  const isVisible = useSyncExternalStore(watchVisibility, () => document.visibilityState === 'visible');
  useEffect(() => (isRunning && isVisible ? loader.listen() : undefined), [loader, isRunning, isVisible]);
  // When a run ends, the server may add a line to its stored output, for example to report that the run was stopped.
  useEffect(() => (isRunning ? () => void loader.renew() : undefined), [loader, isRunning]);
  return { ...output, loader };
}

/**
 * Hidden tabs don't wait for new output. Each of them would keep a connection open. Browsers only open six connections
 * to a server, so with six such tabs, no other request would ever be sent.
 */
function watchVisibility(changed: () => void): () => void {
  document.addEventListener('visibilitychange', changed);
  return () => document.removeEventListener('visibilitychange', changed);
}

export class OutputLoader {
  readonly #path: { readonly job: string; readonly execution: string };
  readonly #watchers = new Set<() => void>();
  #output: LoadedOutput = { page: null, error: null, isFollowed: false, place: null, version: 0 };
  /**
   * A number that increases when the user goes to another part of the output. Responses for the previous part are then
   * ignored.
   */
  #turn = 0;
  #isExtending = false;
  #versionTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(job: string, execution: string) {
    this.#path = { job, execution };
  }

  readonly read = (): LoadedOutput => this.#output;

  readonly watch = (changed: () => void): (() => void) => {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  };

  readonly setFollowed = (isFollowed: boolean): void => {
    if (isFollowed !== this.#output.isFollowed) this.#show({ isFollowed });
  };

  /** Shows a line and the lines around it. */
  readonly goTo = async (line: number): Promise<void> => {
    // Stops following the output. Otherwise, the view would return to the end when the next line is written.
    this.setFollowed(false);
    if (this.#output.page?.lines.some((one) => one.line === line) !== true) {
      const isShown = await this.#open({ from: Math.max(1, line - loadedLines / 2) });
      if (!isShown) return;
    }
    this.#show({ place: { line } });
  };

  /** Shows the end of the output, and follows it. */
  readonly goToEnd = async (): Promise<void> => {
    this.setFollowed(true);
    await this.#open({});
  };

  /** Loads more lines before the first loaded one, or after the last one. */
  readonly extend = async (direction: 'up' | 'down'): Promise<void> => {
    const edge = (): number | undefined => this.#output.page?.lines.at(direction === 'up' ? 0 : -1)?.line;
    const line = edge();
    if (this.#isExtending || line === undefined) return;
    this.#isExtending = true;
    const page = await this.#load(direction === 'up' ? { before: line } : { from: line + 1 });
    this.#isExtending = false;
    // If the first or last loaded line has changed since the request, the user has gone to another part of the output.
    // The response is then ignored.
    if (page !== null && edge() === line) this.#show({ page: joined(this.#output.page, page, direction) });
  };

  /** Loads new output until the returned function is called. */
  listen(): () => void {
    const listening = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const arrived = (): void => {
      timer ??= setTimeout(() => {
        timer = undefined;
        void this.renew();
      }, paintMs);
    };
    const listen = async (): Promise<void> => {
      const page = await this.#load({ limit: 1 });
      arrived();
      await awaitOutput(this.#path, page?.written_bytes ?? 0, listening.signal, arrived);
    };
    listen().catch(() => undefined);
    return () => {
      listening.abort();
      clearTimeout(timer);
    };
  }

  /** Replaces the loaded lines. Returns false if the user has gone to another part of the output in the meantime. */
  async #open(query: LinesQuery): Promise<boolean> {
    this.#turn += 1;
    const turn = this.#turn;
    const page = await this.#load(query);
    // If a link refers to a line after the end of the output, the end is shown.
    const isBehind = page !== null && page.lines.length === 0 && page.last_line >= page.first_line;
    const shown = isBehind ? await this.#load({}) : page;
    if (shown === null || turn !== this.#turn) return false;
    this.#show({ page: shown });
    return true;
  }

  /** Loads new output. */
  async renew(): Promise<void> {
    const { page: known, isFollowed } = this.#output;
    const turn = this.#turn;
    const last = known?.lines.at(-1)?.line;
    // New lines are only added if there is space for them. Otherwise, lines that the user may be reading would have to
    // be removed.
    const hasSpace = last === known?.last_line && (known?.lines.length ?? 0) <= shownLines - loadedLines;
    // The last loaded line may have been incomplete when it was loaded, so it is loaded again.
    const more = hasSpace ? { from: last ?? 1 } : { limit: 1 };
    const page = await this.#load(isFollowed || last === undefined ? {} : more);
    if (page === null || turn !== this.#turn) return;
    const { page: current } = this.#output;
    // Another part of the output may have been loading when this request was sent. New lines must not replace it.
    const isSamePart = last === undefined || current?.lines.some(({ line }) => line === last) === true;
    const isAdded = this.#output.isFollowed || (hasSpace && isSamePart) || current === null;
    this.#show({ page: isAdded ? joined(current, page, 'down') : { ...page, lines: current.lines } });
    this.#versionTimer ??= setTimeout(() => {
      this.#versionTimer = undefined;
      this.#show({ version: this.#output.version + 1 });
    }, versionMs);
  }

  async #load(query: LinesQuery): Promise<OutputPage | null> {
    try {
      const { body } = await request(linesOperation, { path: this.#path, query: { limit: loadedLines, ...query } });
      if (this.#output.error !== null) this.#show({ error: null });
      return body;
    } catch (error) {
      this.#show({ error: messageOf(error) });
      return null;
    }
  }

  #show(changes: Partial<LoadedOutput>): void {
    this.#output = { ...this.#output, ...changes };
    for (const changed of this.#watchers) changed();
  }
}

/**
 * Adds newly loaded lines to those that are already displayed. If there would be a gap between them, only the new ones
 * remain.
 */
function joined(known: OutputPage | null, page: OutputPage, direction: 'up' | 'down'): OutputPage {
  const [first, last] = [page.lines[0]?.line, page.lines.at(-1)?.line];
  if (known === null) return page;
  if (first === undefined || last === undefined) return { ...page, lines: known.lines };
  const before = known.lines.filter(({ line }) => line < first);
  const after = known.lines.filter(({ line }) => line > last);
  const hasGap =
    (before.length > 0 && before.at(-1)?.line !== first - 1) || (after.length > 0 && after[0]?.line !== last + 1);
  const lines = hasGap ? page.lines : [...before, ...page.lines, ...after];
  return { ...page, lines: direction === 'up' ? lines.slice(0, shownLines) : lines.slice(-shownLines) };
}

/**
 * Calls `arrived` whenever a running attempt has written output after the first `from` bytes, and once when it has
 * ended.
 */
async function awaitOutput(
  path: { readonly job: string; readonly execution: string },
  from: number,
  signal: AbortSignal,
  arrived: () => void,
): Promise<void> {
  let bytes = from;
  for (let hasEnded = false; !hasEnded; ) {
    try {
      const query = { follow: true, from: bytes };
      const response = await send('GET /v1/jobs/{job}/executions/{execution}/output', { path, query, signal });
      const reader = response.body?.getReader();
      for (let read = await reader?.read(); read?.value !== undefined; read = await reader?.read()) {
        bytes += read.value.length;
        arrived();
      }
      hasEnded = true;
    } catch (error) {
      const isRefused = error instanceof ApiError && error.status >= 400 && error.status < 500;
      if (signal.aborted || isRefused) throw error;
      // The connection was lost, so the request is repeated after a moment.
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }
  arrived();
}
