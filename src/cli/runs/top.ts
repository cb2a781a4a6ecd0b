import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { toPlainText } from '../../encoding/plain-text.ts';
import { visible } from '../../encoding/visible-text.ts';
import { problemLimits } from '../../state/problems/limits.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import type { Answer, AnyAttempt, Listed } from '../client/answer-types.ts';
import {
  type ApiClient,
  type ApiRequest,
  codeOf,
  objectIn,
  objectsIn,
  objectsOf,
  refusalOf,
  withApi,
} from '../client/api-client.ts';
import { streamEvents } from '../client/event-stream.ts';
import { clusterTimezone } from '../client/time-zones.ts';
import { problemColumns, problemRows } from '../problems/problems.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, type Screen, type ScreenSize } from '../program/types.ts';
import { type Column, type Paint, painter, renderTable, type StyleName, shownDuration } from '../show/table.ts';
import { timesIn } from '../show/time-zone.ts';
import { quantity, remainingText } from '../show/words.ts';
import { eventText } from './events.ts';

const introducer = '\u001b';
/** Matches a color sequence or a single character. */
const pieces = new RegExp(`${introducer}\\[[\\d;]*m|.`, 'gsu');
const wide = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\p{Emoji_Presentation}]/u;
const noWidth = /\p{Mn}|\u200b|\u200d/u;
const plain = `${introducer}[0m`;

/**
 * Truncates a line to the width of the screen. Color sequences don't count towards the width, and colors are reset at
 * the end.
 */
export function cutLine(line: string, columns: number): string {
  let cut = '';
  let width = 0;
  let isPainted = false;
  for (const [piece] of line.matchAll(pieces)) {
    if (piece.length > 1 && piece.startsWith(introducer)) {
      isPainted = piece !== plain;
    } else {
      width += widthOf(piece);
      if (width > columns) return isPainted ? `${cut}${plain}` : cut;
    }
    cut += piece;
  }
  return cut;
}

function widthOf(character: string): number {
  if (noWidth.test(character)) return 0;
  return wide.test(character) ? 2 : 1;
}

/** The data that is displayed at one moment. */
export interface Frame {
  readonly api: string;
  readonly nowMs: number;
  readonly snapshot: Snapshot;
  /** Why the data is outdated. Null if it is current. */
  readonly problem: string | null;
  /** Lines about recent events, newest first. Null if the server doesn't support events, or hasn't sent any yet. */
  readonly recent: readonly string[] | null;
  /** True for `carillon status`, which must fit on one screen. */
  readonly isBrief?: boolean;
}

/** Maximum number of rows that are requested and shown per section. Further rows are only counted. */
const maxRows = 500;
const briefRows = 3;
/** `status` sums up waiting runs by their queues, so it needn't download more than this many of them. */
const briefWaitingRows = 20;
const briefCauses = 6;
const headLines = 3;
const keys = 'q quit   s sort   r reverse   ↑ ↓ PgUp PgDn scroll';

const runningColumns: readonly Column[] = [
  'JOB',
  { title: 'FOR', align: 'right' },
  'NODE',
  { title: 'ATTEMPT', align: 'right' },
  'ID',
  { title: 'WRITES', ifNarrow: 'below' },
];
const waitingColumns: readonly Column[] = ['JOB', 'DUE', 'REASON'];
const queueColumns: readonly Column[] = [{ title: 'RUNS', align: 'right' }, 'WAIT FOR', 'ESTIMATE'];
const failingColumns: readonly Column[] = ['JOB', 'STATUS', 'LAST ERROR', { title: 'ERRORS', align: 'right' }];

/** Returns how many lines the screen has between the header and the line with the keys. */
export const pageLines = ({ rows }: ScreenSize): number => Math.max(1, rows - headLines - 1);

/** Returns a full screen: the header, the visible part of the body, and the keys. No line is wider than the screen. */
export function screenLines(frame: Frame, view: View, size: ScreenSize, paint: Paint): readonly string[] {
  const body = bodyLines(frame, view, paint);
  const page = pageLines(size);
  const offset = Math.min(view.offset, Math.max(0, body.length - page));
  const shown = body.slice(offset, offset + page);
  const rest = body.length - offset - shown.length;
  const foot = rest > 0 ? `${rest} more below   ${keys}` : keys;
  return [
    ...headOf(frame, paint),
    ...shown,
    ...Array.from({ length: page - shown.length }, () => ''),
    paint('dim', foot),
  ].map((line) => cutLine(line, size.columns));
}

/** Returns the header and the whole body, for a file or a pipe. */
export const plainLines = (frame: Frame, view: View, paint: Paint): readonly string[] => [
  ...headOf(frame, paint),
  ...bodyLines(frame, view, paint),
];

function headOf({ api, nowMs, snapshot, problem, isBrief }: Frame, paint: Paint): readonly string[] {
  const { leader, jobs, waiting, totals } = snapshot;
  const time = timesIn(snapshot.timezone);
  const since = snapshot.leaderlessSince === '' ? '' : ` since ${time(snapshot.leaderlessSince)}`;
  const leads = leader === null ? paint('red', `no leader${since}`) : `leader ${visible(leader)}`;
  const count = (number: number, what: string, style: StyleName): string =>
    number > 0 ? paint(style, `${number} ${what}`) : `${number} ${what}`;
  // A node holds a few calls in reserve, and doesn't report when each of them gets its connection.
  const hasReserve = snapshot.queues.some((queue) => queue.waits_for === 'connection');
  const counts = [
    quantity(jobs, 'job'),
    count(totals.running, hasReserve ? 'running or about to start' : 'running', 'cyan'),
    ...(waiting === null ? [] : [count(totals.waiting, 'waiting', 'yellow')]),
    count(totals.failing, 'failing', 'red'),
  ];
  return [
    `${paint('bold', isBrief ? 'carillon status' : 'carillon top')}   ${api}   ${leads}   ${time(new Date(nowMs).toISOString())}`,
    problem === null ? counts.join('   ') : paint('red', visible(problem)),
    '',
  ];
}

/** Returns everything below the header. */
export function bodyLines({ nowMs, snapshot, recent, isBrief }: Frame, view: View, paint: Paint): readonly string[] {
  const { running, waiting, failing, totals, problems, queues } = snapshot;
  const time = timesIn(snapshot.timezone);
  const now = new Date(nowMs).toISOString();
  const runningRows = sorted(running, view).map(({ job, started_at: startedAt, node, attempt, execution, output }) => [
    { text: job, style: 'cyan' as const },
    shownDuration(startedAt, now),
    node,
    String(attempt),
    execution,
    { text: output, style: 'dim' as const },
  ]);
  const waitingRows = (waiting ?? []).map(({ job, scheduled_at: due, reason }) => [
    { text: job, style: 'yellow' as const },
    time(due),
    reason,
  ]);
  const failingRows = failing.map(({ job, status, last_error: lastError, error_count: errors }) => [
    { text: job, style: 'red' as const },
    runWord(status),
    time(lastError),
    String(errors),
  ]);
  const order = `sorted by ${view.sort}${view.isReversed ? ', reversed' : ''}`;
  const causes = problems === null ? [] : problemRows(problems, time);
  const unlisted = problems === null ? 0 : (problems.open?.causes ?? 0) - objectsOf(problems, 'causes').length;
  const listed = (title: string, columns: readonly Column[], rows: Rows, total: number, brief = briefRows) =>
    isBrief && total === 0
      ? []
      : section(title, columns, rows.slice(0, isBrief ? brief : maxRows), total, paint, isBrief);
  const queueRows = queues.map(({ runs, text, remaining_ms: ms }) => [String(runs), text, remainingText(ms)]);
  // A few waiting runs are clearer one by one.
  const hasQueues = queues.length > 0 && totals.waiting > briefRows;
  const showsRuns = waiting !== null && !(isBrief && hasQueues);
  return [
    ...(problems?.stopping ?? []).flatMap(({ text }) => [paint('yellow', visible(text)), '']),
    ...(causes.length === 0
      ? []
      : listed('Problems', problemColumns, causes, causes.length + Math.max(0, unlisted), briefCauses)),
    ...(hasQueues ? listed('Queues', queueColumns, queueRows, queues.length) : []),
    ...listed(`Running, ${order}`, runningColumns, runningRows, totals.running),
    ...(showsRuns ? listed('Waiting', waitingColumns, waitingRows, totals.waiting) : []),
    // Each failing job belongs to one of the problems above.
    ...(isBrief && causes.length > 0 ? [] : listed('Failing', failingColumns, failingRows, totals.failing)),
    ...(recent === null ? [] : [paint('bold', 'Recent events'), ...(recent.length === 0 ? [nothing] : recent), '']),
  ];
}

const nothing = '  nothing';

type Rows = Parameters<typeof renderTable>[1];

function section(
  title: string,
  columns: readonly Column[],
  rows: Rows,
  total: number,
  paint: Paint,
  wraps = false,
): readonly string[] {
  if (total === 0) return [paint('bold', title), nothing, ''];
  // Column titles are dimmed instead of bold, so that section titles are more prominent.
  const dimmed: Paint = (style, text) => paint(style === 'bold' ? 'dim' : style, text);
  const width = wraps && paint.width !== undefined ? paint.width - '  '.length : undefined;
  const table = renderTable(columns, rows, Object.assign(dimmed, { width }));
  const more = total > rows.length ? [`  and ${total - rows.length} more`] : [];
  return [
    paint('bold', title),
    ...table
      .trimEnd()
      .split('\n')
      .map((line) => `  ${line}`),
    ...more,
    '',
  ];
}

function sorted(running: readonly RunningRow[], { sort, isReversed }: View): readonly RunningRow[] {
  const order = (a: RunningRow, b: RunningRow): number => {
    const byStart = compare(a.started_at, b.started_at);
    if (sort === 'duration') return byStart;
    return compare(a[sort], b[sort]) || byStart;
  };
  const rows = running.toSorted(order);
  return isReversed ? rows.reverse() : rows;
}

const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b));

/** To find the last line of an output, only this number of characters at its end is searched. */
const tailCharacters = 500;

/** Throws a `CliError` if the server can't be reached or doesn't respond in time. */
async function readSnapshot(client: ApiClient, waitingRows: number, timeoutMs?: number): Promise<Snapshot> {
  const request = {
    method: 'GET',
    about: 'state of the server',
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  } as const;
  const page = `_start=0&_end=${maxRows}`;
  const failing = `_sort=last_error&_order=DESC&${page}`;
  const [leader, busy, queued, later, queues, { problems, unwell }, failed, partly, jobs, timezone] = await Promise.all(
    [
      client.send({ ...request, path: 'v1/leader' }),
      readRunning(client, request),
      client.send({ ...request, path: `v1/launches?state=queued&_start=0&_end=${waitingRows}` }),
      client.send({ ...request, path: `v1/executions?state=waiting&_start=0&_end=${waitingRows}` }),
      client.send({ ...request, path: 'v1/queues' }),
      readProblems(client, request),
      client.ask({ ...request, path: `v1/jobs?status=failed&${failing}` }),
      client.ask({ ...request, path: `v1/jobs?status=partially_failed&${failing}` }),
      client.ask({ ...request, path: 'v1/jobs?_start=0&_end=0' }),
      clusterTimezone(client, request),
    ],
  );
  // The other waiting attempts are in the list of launches.
  const retries = later.status === 200 ? objectsIn(later).filter((one) => 'attempts' in one) : [];
  const waiting = queued.status === 200 ? [...objectsIn(queued), ...retries].map(waitingRow) : null;
  const failingRows = [...objectsIn(failed), ...objectsIn(partly)]
    .map(failingRow)
    .filter(({ job }) => unwell === null || unwell.has(job));
  const { counts } = problems ?? {};
  const allFailing = counts ? counts.failed + counts.partially_failed + counts.lost : failed.total + partly.total;
  const summary = queues.status === 200 ? objectIn(queues) : { total: queued.total + retries.length, queues: [] };
  const isCut = Math.max(queued.total, later.total, summary.total) > waitingRows;
  return {
    timezone,
    leader: (leader.status === 200 && textOf(objectIn(leader), 'Name')) || null,
    leaderlessSince: leader.leaderlessSince,
    jobs: jobs.total,
    running: busy.map(runningRow),
    waiting,
    failing: failingRows,
    totals: {
      running: busy.length,
      waiting: isCut ? summary.total : (waiting?.length ?? 0),
      failing: unwell === null || failed.total + partly.total > maxRows ? allFailing : failingRows.length,
    },
    problems,
    queues: objectsOf(summary, 'queues'),
  };
}

/**
 * Returns the problems, and the names of all jobs that have one. The `status` of a job can't be used instead, because it
 * is also `failed` after a user has stopped a run. Both are null if the server doesn't list problems, and the names also
 * if there are too many.
 */
async function readProblems(
  client: ApiClient,
  request: Omit<ApiRequest<'GET'>, 'path'>,
): Promise<{ readonly problems: Snapshot['problems']; readonly unwell: ReadonlySet<string> | null }> {
  const first = await client.send({ ...request, path: 'v1/problems?_start=0' });
  if (first.status !== 200) return { problems: null, unwell: null };
  const problems = objectIn(first);
  const most = Math.max(0, ...Object.values(problems.counts ?? {}));
  if (most > maxRows) return { problems, unwell: null };
  const listed = [...objectsOf(problems, 'problems')];
  // A page contains this number of jobs for each kind of problem.
  for (let start = problemLimits.listedProblems; start < most; start += problemLimits.listedProblems) {
    const page = await client.ask({ ...request, path: `v1/problems?_start=${start}` });
    listed.push(...objectsOf(objectIn(page), 'problems'));
  }
  return { problems, unwell: new Set(listed.map((problem) => textOf(problem, 'job'))) };
}

/**
 * Returns the running attempts. They are requested from the leader, because only the leader knows their latest
 * output. If there is no leader, any server can list them. The leader doesn't know those that run elsewhere.
 */
async function readRunning(
  client: ApiClient,
  request: Omit<ApiRequest<'GET'>, 'path'>,
): Promise<readonly AnyAttempt[]> {
  const busy = await client.send({ ...request, path: 'v1/busy' });
  const listed = { ...request, path: `v1/executions?state=running&_start=0&_end=${maxRows}` } as const;
  if (codeOf(busy) === 'no_leader') return objectsIn(await client.ask(listed));
  if (busy.status >= 300) throw refusalOf(busy, 'state of the server');
  const stored = await client.send(listed);
  const elsewhere = stored.status === 200 ? objectsIn(stored).filter((one) => 'awaits_until' in one) : [];
  return [...objectsIn(busy), ...elsewhere];
}

const runningRow = (attempt: AnyAttempt) => ({
  job: textOf(attempt, 'job_name'),
  execution: textOf(attempt, 'id'),
  node: textOf(attempt, 'node_name'),
  attempt: numberOf(attempt, 'attempt'),
  started_at: textOf(attempt, 'started_at'),
  output: lastLine(textOf(attempt, 'waiting_for') || textOf(attempt, 'output')),
});
export type RunningRow = ReturnType<typeof runningRow>;

const lastLine = (output: string): string =>
  toPlainText(output.slice(-tailCharacters)).trimEnd().split('\n').at(-1) ?? '';

const waitingRow = (run: Listed<'GET /v1/launches' | 'GET /v1/executions'>) => ({
  job: textOf(run, 'job') || textOf(run, 'job_name'),
  scheduled_at: textOf(run, 'scheduled_at'),
  reason: textOf(run, 'reason'),
});

const failingRow = (job: Listed<'GET /v1/jobs'>) => ({
  job: textOf(job, 'name'),
  status: textOf(job, 'status'),
  last_error: textOf(job, 'last_error'),
  error_count: numberOf(job, 'error_count'),
});

/** The data as JSON (docs/reference/command-line.md). Rows are printed as they are, so their keys must not change. */
export const snapshotJson = ({ leader, jobs, running, waiting, failing, totals, queues }: Snapshot): string =>
  JSON.stringify({ leader, jobs, running, waiting, failing, totals, queues });

/** The state of the cluster, as reported by one server. */
interface Snapshot {
  /** Name of the leader. Null if there is none. */
  readonly leader: string | null;
  /** When the cluster lost its leader. Empty if there is a leader, or if the server doesn't report this. */
  readonly leaderlessSince: string;
  /** Default time zone of the cluster. */
  readonly timezone: string;
  readonly jobs: number;
  readonly running: readonly RunningRow[];
  /** The runs that wait for capacity or for a retry. Null if the server doesn't report them. */
  readonly waiting: readonly ReturnType<typeof waitingRow>[] | null;
  /** The jobs whose last run failed, apart from runs that a user has stopped. */
  readonly failing: readonly ReturnType<typeof failingRow>[];
  /** The lists above have at most `maxRows` rows of each kind. */
  readonly totals: Readonly<Record<'running' | 'waiting' | 'failing', number>>;
  /** Null if the server doesn't list problems. */
  readonly problems: Answer<'GET /v1/problems'> | null;
  readonly queues: Readonly<Answer<'GET /v1/queues'>['queues']>;
}

const sorts = ['duration', 'job', 'node'] as const;
type Sort = (typeof sorts)[number];

/** How the data is displayed, which the user can change with keys. */
export interface View {
  readonly sort: Sort;
  readonly isReversed: boolean;
  /** First visible line of the body. */
  readonly offset: number;
  readonly isOver: boolean;
}

export const firstView: View = { sort: 'duration', isReversed: false, offset: 0, isOver: false };

const up = '\u001b[A';
const down = '\u001b[B';
const pageUp = '\u001b[5~';
const pageDown = '\u001b[6~';
const home = '\u001b[H';
const interrupt = '\u0003';

/**
 * Returns the new view after a key was pressed. `pageLines`: number of lines of the body that fit on the screen.
 * `bodyLines`: total number of lines of the body.
 */
export function afterKey(
  view: View,
  key: string,
  { pageLines, bodyLines }: { readonly pageLines: number; readonly bodyLines: number },
): View {
  const scrolled = (lines: number): View => {
    const last = Math.max(0, bodyLines - pageLines);
    return { ...view, offset: Math.min(last, Math.max(0, view.offset + lines)) };
  };
  switch (key) {
    case 'q':
    case interrupt:
      return { ...view, isOver: true };
    case 's':
      return { ...view, sort: sorts[(sorts.indexOf(view.sort) + 1) % sorts.length] ?? 'duration' };
    case 'r':
      return { ...view, isReversed: !view.isReversed };
    case up:
    case 'k':
      return scrolled(-1);
    case down:
    case 'j':
      return scrolled(1);
    case pageUp:
      return scrolled(-pageLines);
    case pageDown:
    case ' ':
      return scrolled(pageLines);
    case home:
    case 'g':
      return { ...view, offset: 0 };
    default:
      return view;
  }
}

interface TopOptions extends ApiOptions {
  readonly once?: true;
}

const refreshMs = 1_000;
/** If the server doesn't respond within this time, in ms, the display is marked as outdated. */
const answerTimeoutMs = 5_000;
const maxRecent = 100;

export function addTopCommand(program: Command, host: CliHost): void {
  const top = program
    .command('top')
    .description('Show running, waiting and failed jobs, updated live, until q is pressed')
    .option('--once', 'Print once and exit, as without a terminal');
  addApiOptions(top).action((options: TopOptions) => showTop(options, host));
}

/** Prints the first part of `carillon status`. Returns the jobs that its problems name. */
export async function showBriefly(client: ApiClient, host: CliHost): Promise<ReadonlySet<string>> {
  const snapshot = await readSnapshot(client, briefWaitingRows);
  printOnce(client, snapshot, host, true);
  const causes = snapshot.problems === null ? [] : objectsOf(snapshot.problems, 'causes').slice(0, briefCauses);
  return new Set(
    causes.flatMap(({ jobs, state }) => (jobs.length === 1 && state !== 'late' && state !== 'slow' ? jobs : [])),
  );
}

function printOnce(client: ApiClient, snapshot: Snapshot, host: CliHost, isBrief: boolean): void {
  const frame = { api: client.url.href, nowMs: host.clock.nowMs(), snapshot, problem: null, recent: null, isBrief };
  host.output.out(`${plainLines(frame, firstView, painter(host)).join('\n').trimEnd()}\n`);
}

export async function showTop({ api, json, once }: TopOptions, host: CliHost): Promise<void> {
  const { openScreen } = host.terminal;
  await withApi(api, host, async (client) => {
    const snapshot = await readSnapshot(client, maxRows);
    if (json) host.output.out(`${snapshotJson(snapshot)}\n`);
    else if (once || openScreen === null) printOnce(client, snapshot, host, false);
    else await new Top(client, host, snapshot).run(openScreen());
  });
}

/** The live display, which is updated every second and after each key. */
class Top {
  readonly #client: ApiClient;
  readonly #host: CliHost;
  readonly #paint: Paint;
  readonly #over = new AbortController();
  #snapshot: Snapshot;
  #view: View = firstView;
  #problem: string | null = null;
  #recent: string[] | null = null;

  constructor(client: ApiClient, host: CliHost, snapshot: Snapshot) {
    this.#client = client;
    this.#host = host;
    this.#paint = painter(host);
    this.#snapshot = snapshot;
  }

  async run(screen: Screen): Promise<void> {
    const { signal } = this.#over;
    const left = new Promise<void>((resume) => signal.addEventListener('abort', () => resume(), { once: true }));
    screen.onKey((key) => this.#press(key, screen));
    screen.onResize(() => this.#draw(screen));
    const release = this.#host.terminal.onInterrupt(() => this.#over.abort());
    const events = this.#hear(signal);
    try {
      while (!signal.aborted) {
        this.#draw(screen);
        await this.#host.clock.pause(refreshMs, signal);
        // If the user quits during a request, the command ends without waiting for the response.
        if (!signal.aborted) await Promise.race([this.#refresh(), left]);
      }
      await events;
    } finally {
      this.#over.abort();
      release();
      screen.close();
    }
  }

  /** Updates the data. If the server doesn't respond, the old data remains visible, with a notice. */
  async #refresh(): Promise<void> {
    try {
      this.#snapshot = await readSnapshot(this.#client, maxRows, answerTimeoutMs);
      this.#problem = null;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      this.#problem = error.message;
    }
  }

  /** Receives events for the last section of the display. The section is only shown if the server supports events. */
  async #hear(signal: AbortSignal): Promise<void> {
    try {
      const query = new URLSearchParams({ topics: 'launch,execution,leader,member' });
      for await (const news of streamEvents(this.#client, query, this.#host, signal)) {
        if (news.type !== 'message') continue;
        this.#recent ??= [];
        if ('topic' in news.message) this.#recent.unshift(`  ${eventText(news.message, this.#paint).trimEnd()}`);
        this.#recent.splice(maxRecent);
      }
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      this.#recent = null;
    }
  }

  #press(key: string, screen: Screen): void {
    const body = bodyLines(this.#frame(), this.#view, this.#paint);
    this.#view = afterKey(this.#view, key, { pageLines: pageLines(screen.size()), bodyLines: body.length });
    if (this.#view.isOver) this.#over.abort();
    else this.#draw(screen);
  }

  #frame(): Frame {
    return {
      api: this.#client.url.href,
      nowMs: this.#host.clock.nowMs(),
      snapshot: this.#snapshot,
      problem: this.#problem,
      recent: this.#recent,
    };
  }

  #draw(screen: Screen): void {
    screen.draw(screenLines(this.#frame(), this.#view, screen.size(), this.#paint));
  }
}
