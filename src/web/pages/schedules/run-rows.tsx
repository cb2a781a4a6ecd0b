import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import { selectorOf } from '../../../state/nodes/node-selector.ts';
import { request } from '../../api/client.ts';
import { useClusterZone } from '../../api/cluster-zone.ts';
import type { Pause } from '../../api/pauses.ts';
import { Icon } from '../../components/icon.tsx';
import { State } from '../../components/state.tsx';
import { roughly } from '../../format/duration.ts';
import { nextAttemptWords, repetitionWords } from '../../format/follow-up.ts';
import { capital, countText, locale } from '../../format/formats.ts';
import { jobPath, plannedRunPath, runPath, whyPath } from '../../format/job-state.ts';
import { withKey } from '../../format/planned-run.ts';
import { scheduleWords } from '../../format/schedule.ts';
import { shownRun } from '../../format/shown-run.ts';
import { shownRunStates } from '../../format/states.ts';
import { clockWords, timeOfDay } from '../../format/time-of-day.ts';
import { reasonWords, triggerWords } from '../../format/trigger.ts';
import { zoneLabel } from '../../format/zone.ts';
import { type Entry, type FrequentJob, type Item, mixedKeyOf, periodOf, type Row } from './agenda-rows.ts';
import { Lane } from './day-axis.tsx';

const minuteMs = 60_000;

type RunStateName = Entry['state'];

/** Words that follow the number of jobs in a group, as in "4 jobs failed". */
const endWords: Readonly<Record<RunStateName, string>> = {
  succeeded: '',
  upcoming: '',
  mixed: '',
  failed: ' failed',
  partially_failed: ' partly failed',
  lost: ' lost',
  stopped: ' stopped',
  replaced: ' stopped',
  running: ' running',
  waiting: ' waiting',
  skipped: ' skipped',
  missed: ' missed',
};

/** The filters of the page as query parameters, for a request that loads all runs of a group. */
export type GroupQuery = Readonly<{ q?: string; owner?: string; node?: string; frequent?: true }>;

export interface RowContext {
  readonly query: GroupQuery;
  /** The beginning of the axis. */
  readonly startMs: number;
  /** Active pauses. */
  readonly pauses: readonly Pause[];
}

export function AgendaRow({ row, context }: { readonly row: Row; readonly context: RowContext }) {
  switch (row.type) {
    case 'run':
      return (
        <Run
          state={row.state}
          reason={row.reason}
          item={row.item}
          time={clockWords(row.atMs)}
          startMs={context.startMs}
        />
      );
    case 'group':
      return <Group row={row} context={context} />;
    case 'now':
      return (
        <li className="now-row">
          <time>{clockWords(row.atMs)}</time>
          <b>Now</b>
        </li>
      );
    case 'gap':
      return (
        <li className="gap">
          <time>{clockWords(row.atMs)}</time>
          <span className="quiet">No runs until {clockWords(row.untilMs)}</span>
          <Link className="link" href={whyPath(row.job, new Date(row.atMs).toISOString())}>
            Why?<span className="only-reader"> {row.job} didn't run</span>
          </Link>
        </li>
      );
    default:
      return <Paused row={row} pauses={context.pauses} />;
  }
}

type PausedRow = Extract<Row, { type: 'paused' }>;

/** Shows runs that were skipped because of a pause. The end of a pause is only known while the pause is active. */
function Paused({
  row: { atMs, count, reason: why },
  pauses,
}: {
  readonly row: PausedRow;
  readonly pauses: readonly Pause[];
}) {
  const pause = pauses.find((one) => one.reason === why && Date.parse(one.from) < atMs + minuteMs);
  const by = pause === undefined || pause.by === 'local' ? '' : pause.by;
  const about = [by, why].filter((part) => part !== '').join(': ');
  return (
    <li className="pause">
      <time>{clockWords(atMs)}</time>
      <State state="paused" label={pause === undefined ? 'Paused' : `Paused until ${timeOfDay(pause.until)}`} />
      <span className="quiet note">
        {about === '' ? '' : `${capital(about)}. `}
        {countText(count, 'run')} skipped
      </span>
    </li>
  );
}

interface RunProps {
  readonly state: RunStateName;
  readonly reason: string;
  readonly item: Item;
  /** When the run was due. Empty in a group whose runs were all due at the same time. */
  readonly time: string;
  readonly startMs: number;
}

function Run({ state, reason, item, time, startMs }: RunProps) {
  const { job, execution, key } = item;
  const withoutAttempt = key === undefined ? jobPath(job) : plannedRunPath(job, key);
  const clusterZone = useClusterZone();
  const isUnrun = state === 'skipped' || state === 'missed';
  const repeated = repetitionWords({ ...item, scheduled_at: item.at });
  const note = withKey(
    item,
    [isUnrun ? reason : timingOf(item, clusterZone), repeated].filter((text) => text !== '').join('. '),
  );
  return (
    <li>
      <time>{time}</time>
      <span className="what">
        <RunState
          state={item.skipped === true ? 'skipped' : state}
          isPaused={(item.paused_after_failures ?? item.paused_until) !== undefined}
        />
        <Link className="name one-line" href={execution === undefined ? withoutAttempt : runPath(job, execution)}>
          {job}
        </Link>
      </span>
      <span className="one-line quiet note" title={note}>
        {note}
      </span>
      {isUnrun ? (
        <Link className="link" href={whyPath(job, item.at)}>
          Why?<span className="only-reader"> {job} didn't run</span>
        </Link>
      ) : (
        <>
          <Place item={item} />
          <Lane
            startMs={startMs}
            atMs={Date.parse(item.at)}
            lengthMs={item.duration_ms ?? item.usual_ms ?? 0}
            label={tookOf(state, item)}
            isEstimated={state === 'upcoming' && (item.parent_job !== '' || item.after !== undefined)}
          />
        </>
      )}
    </li>
  );
}

function RunState({ state, isPaused }: { readonly state: RunStateName; readonly isPaused: boolean }) {
  if (isPaused) return <State state="paused" iconOnly />;
  if (state === 'mixed') return <State state="partly" iconOnly />;
  return state === 'upcoming' ? null : <State state={shownRunStates[state]} iconOnly />;
}

/**
 * Whether the job only runs at certain hours. If it runs every few minutes, for example, its time zone hardly matters.
 */
function isAtHour(schedule: string): boolean {
  const fields = schedule.trim().split(/\s+/);
  return !(fields.length > 5 ? fields[2] : fields[1])?.startsWith('*');
}

/** Describes when the job runs, or is retried. A time zone is added if its local time differs from that of the browser. */
function timingOf(item: Item, clusterZone: string): string {
  if (item.skipped === true) return 'A user has skipped this run';
  if (item.paused_after_failures !== undefined)
    return `Paused after ${countText(item.paused_after_failures, 'failure')} in a row`;
  if (item.paused_until !== undefined) return `Paused until ${timeOfDay(item.paused_until)}`;
  if (item.next_attempt !== undefined) return nextAttemptWords(item.next_attempt);
  if (item.after_pause === true) return 'When the pause ends';
  if (item.planned === true) return 'Planned run';
  if (item.started_by !== undefined) return triggerWords({ scheduled_at: item.at, ...item });
  const zone = isAtHour(item.schedule) ? zoneLabel({ ...item, next: item.at }, clusterZone) : '';
  const words = scheduleWords(item);
  return zone === '' ? words : `${words}, ${zone.replace(/^.*\//, '').replaceAll('_', ' ')} time`;
}

/** The node of a run or, before it starts, the tags that select it. Every node has the tag `region`. */
function Place({ item: { node, tags } }: { readonly item: Item }) {
  const { pinnedNode, conditions } = selectorOf(tags);
  const name = node ?? pinnedNode;
  const text = conditions.flatMap(({ key, text: value }) => (key === 'region' ? [] : `${key}=${value}`)).join(', ');
  return (
    <span className="one-line quiet place" title={name ?? text}>
      {name ?? (text !== '' && <span className="tag">{text}</span>)}
    </span>
  );
}

/** One row for all jobs that run hourly or more often. It opens into a row for each job. */
export function FrequentJobs({ jobs, runs }: { readonly jobs: readonly FrequentJob[]; readonly runs: number }) {
  const clusterZone = useClusterZone();
  return (
    <details className="frequent-jobs">
      <summary>
        <span className="note">
          <span className="name">{countText(jobs.length, 'frequent job')}</span>
          <span className="quiet"> · hourly or more often</span>
          <Icon name="right" />
        </span>
        <SteadyLane words={`${countText(Math.round(runs / 24), 'run')} each hour`} />
      </summary>
      <ol>
        {jobs.map(({ next, runs: own }) => (
          <li key={next.job}>
            <time>{clockWords(Date.parse(next.at))}</time>
            <Link className="name one-line" href={jobPath(next.job)}>
              {next.job}
            </Link>
            <span className="one-line quiet note">{timingOf(next, clusterZone)}</span>
            <Place item={next} />
            <SteadyLane words={countText(own, 'run')} />
          </li>
        ))}
      </ol>
    </details>
  );
}

const SteadyLane = ({ words }: { readonly words: string }) => (
  <span className="lane">
    <span className="steady">{words}</span>
  </span>
);

function tookOf(state: RunStateName, { duration_ms: tookMs, usual_ms: usualMs }: Item): string {
  if (state !== 'upcoming' && state !== 'mixed' && tookMs !== undefined)
    return shownRun({ state, duration_ms: tookMs }).took;
  return usualMs === undefined ? '' : roughly(usualMs);
}

type GroupRow = Extract<Row, { type: 'group' }>;

const namedJobs = 4;

const nameOf = ({ job, key }: Item): string => (key === undefined ? job : `${job} ${key}`);

/** Names the first of `total` jobs or runs. */
function namesWords(names: readonly string[], total: number): string {
  const shown = names.slice(0, total <= namedJobs ? namedJobs : namedJobs - 1);
  const others = total - shown.length;
  return `${shown.join(', ')}${others > 0 && shown.length > 0 ? ` and ${others.toLocaleString(locale)} more` : ''}`;
}

function wordsOfGroup({ state, count, entries, reason }: GroupRow) {
  const items = entries.flatMap(({ jobs }) => jobs);
  const hasKeys = items.some(({ key }) => key !== undefined);
  const jobs = [...new Set(items.map(nameOf))];
  // Long lists of jobs are only loaded when the user opens the group.
  const total = items.length === count ? jobs.length : count;
  const isDistinct = jobs.length === count;
  const noun = !hasKeys && (isDistinct || (entries.length === 1 && jobs.length === items.length)) ? 'job' : 'run';
  return {
    title: `${countText(count, noun)}${endWords[state]}`,
    note: `${reason === '' ? '' : `${reason}: `}${namesWords(jobs, total)}`,
  };
}

/** Only names the failures that no rerun has repaired. The server lists them first. */
function wordsOfMixed({ count, failed = 0, repaired = 0, jobs }: Entry) {
  const open = failed - repaired;
  const sentences = [
    open > 0 && `Failed: ${namesWords(jobs.slice(0, open).map(nameOf), open)}`,
    repaired > 0 && `${repaired.toLocaleString(locale)} succeeded on rerun`,
  ];
  return {
    title: `${countText(count, 'run')}, ${failed.toLocaleString(locale)} failed`,
    note: sentences.filter(Boolean).join('. '),
  };
}

/** Runs with the same state. The list of all runs is loaded when the user opens it. */
function Group({ row, context }: { readonly row: GroupRow; readonly context: RowContext }) {
  const [isOpen, setOpen] = useState(false);
  const { state, entries, atMs } = row;
  const [first] = entries;
  const { title, note } = state === 'mixed' && first !== undefined ? wordsOfMixed(first) : wordsOfGroup(row);
  return (
    <li className="run-group">
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <time>{clockWords(atMs)}</time>
          <span className="what">
            <RunState state={state} isPaused={false} />
            <b className="one-line">{title}</b>
          </span>
          <span className="one-line quiet note">
            {note}
            <Icon name="right" />
          </span>
          <Lane startMs={context.startMs} atMs={atMs} lengthMs={0} label="" />
        </summary>
        {isOpen && <GroupRuns row={row} context={context} />}
      </details>
    </li>
  );
}

/** Maximum number of runs that are loaded for a group. */
const listedRuns = 500;

function GroupRuns({
  row: { state, reason, count, entries },
  context: { query, startMs },
}: {
  readonly row: GroupRow;
  readonly context: RowContext;
}) {
  const known = entries.flatMap(({ jobs }) => jobs);
  const times = entries.map(({ at }) => Date.parse(at));
  const mixedKey = state === 'mixed' ? mixedKeyOf(entries[0]) : null;
  const period = periodOf(Math.min(...times), Math.max(...times) + minuteMs);
  const { data: items = known, error } = useQuery({
    queryKey: ['agenda group', period, state, reason, query, mixedKey],
    enabled: known.length < count,
    queryFn: async ({ signal }) => {
      const { body } = await request('GET /v1/agenda', { query: { ...query, ...period, jobs: listedRuns }, signal });
      return body.entries
        .filter((entry) => entry.state === state && reasonWords(entry) === reason)
        .filter((entry) => mixedKey === null || mixedKeyOf(entry) === mixedKey)
        .flatMap(({ jobs }) => jobs);
    },
    gcTime: 0,
  });
  const others = count - items.length;
  return (
    <ol>
      {[...items.entries()].map(([position, item]) => (
        <Run
          key={`${item.job} ${position}`}
          state={item.result ?? state}
          reason={reason}
          item={item}
          startMs={startMs}
          time={entries.length === 1 ? '' : clockWords(Date.parse(item.at))}
        />
      ))}
      {others > 0 && (
        <li className="gap">
          <time />
          <span className="quiet">{error === null ? `${others.toLocaleString(locale)} more` : error.message}</span>
        </li>
      )}
    </ol>
  );
}
