import { useDeferredValue, useMemo, useRef } from 'react';
import { everyJob } from '../../api/job-selection.ts';
import { type ServerEvent, useLiveQuery } from '../../api/live.ts';
import { usePauses } from '../../api/pauses.ts';
import { Icon } from '../../components/icon.tsx';
import { Loading } from '../../components/loading.tsx';
import { Notice } from '../../components/notice.tsx';
import type { Period } from '../../components/time-axis.tsx';
import { LoadingChart } from '../../components/time-chart.tsx';
import { useDebounced } from '../../components/use-debounced.ts';
import { useNow } from '../../components/use-now.ts';
import { useTeam } from '../../components/use-team.ts';
import { useTitle } from '../../components/use-title.ts';
import { ownZone } from '../../format/zone.ts';
import { PauseButton } from '../pauses/pauses.tsx';
import { Agenda } from './agenda.tsx';
import { dayStart, type Entry, hourStart, periodOf } from './agenda-rows.ts';
import { Filters } from './filters.tsx';
import { selectedPeriod } from './load.ts';
import { chartHeight, LoadChart } from './load-chart.tsx';
import { MoveJobs, peakHour, usePlanning } from './plan.tsx';
import type { GroupQuery } from './run-rows.tsx';
import { isWholeDay, useView } from './use-view.ts';

const minuteMs = 60_000;
const none: readonly Entry[] = [];
/** Maximum number of jobs that a response lists per group. The others are loaded when the user opens the group. */
const describedJobs = 12;
/**
 * Minimum time between two requests for the agenda, per entry. A long agenda takes the server up to a second, so it is
 * requested less often: with 1,440 entries, every 29 s.
 */
const restPerEntryMs = 20;

const dayMs = 24 * 60 * minuteMs;

/** Shows either what is due when, or jobs that can be moved, together with the expected load. */
export default function SchedulePage() {
  useTitle('Schedule');
  const [view, change] = useView();
  const [team] = useTeam();
  const startMs = hourStart(useNow(60_000));
  const { answer, renew } = useLiveQuery(
    'GET /v1/forecast/load',
    { from: new Date(startMs).toISOString() },
    { concerns: ({ topic }) => topic === 'job', restMs: 10_000 },
  );
  const load = answer?.body;
  const planning = usePlanning(view.isPlan ? load?.from : undefined);
  const hours = isWholeDay(view) ? null : selectedPeriod(view, startMs);
  const period = view.isPlan && load !== undefined ? (hours ?? peakHour(load)) : hours;
  const select = ({ fromMs, toMs }: Period): void => {
    if (toMs - fromMs >= dayMs) change({ fromHour: 0, toHour: 24 });
    else change({ fromHour: new Date(fromMs).getHours(), toHour: new Date(toMs).getHours() || 24 });
  };
  const chart =
    load === undefined ? (
      <LoadingChart height={chartHeight} />
    ) : (
      <LoadChart load={load} planned={planning.plan?.after} selected={period} onSelect={select} />
    );
  return (
    <>
      <div className="head">
        <h1>Schedule</h1>
        <span className="quiet">Next 24 hours, {ownZone}</span>
        <span className="push" />
        <button className="button" type="button" onClick={() => change({ isPlan: !view.isPlan })}>
          {view.isPlan ? 'Show runs' : 'Move jobs'}
        </button>
        <PauseButton selection={{ ...everyJob, owner: team }} />
      </div>
      {view.isPlan ? (
        <>
          <div className="card">{chart}</div>
          {load && period && <MoveJobs load={load} period={period} planning={planning} renew={renew} />}
        </>
      ) : (
        <>
          <DueRuns />
          <details className="card load-fold">
            <summary>
              <b>Expected load</b>
              <span className="quiet">Active runs, busy nodes and pools</span>
              <Icon name="right" />
            </summary>
            {chart}
          </details>
        </>
      )}
    </>
  );
}

function DueRuns() {
  const [view, change] = useView();
  const [team] = useTeam();
  const nowMs = Math.floor(useNow(5_000) / minuteMs) * minuteMs;
  const pauses = useSameList(usePauses());
  const { node, hasFrequent } = view;
  const search = useDebounced(view.search);
  const query: GroupQuery = useMemo(
    () => ({
      ...(search === '' ? {} : { q: search }),
      ...(team === '' ? {} : { owner: team }),
      ...(node === '' ? {} : { node }),
      ...(hasFrequent ? { frequent: true } : {}),
    }),
    [search, team, node, hasFrequent],
  );
  const hourMs = hourStart(nowMs);
  const [todayMs, tomorrowMs, endMs] = [dayStart(nowMs), dayStart(nowMs, 1), dayStart(nowMs, 2)];
  const runs = ({ topic }: ServerEvent): boolean => topic !== 'member';
  const plans = ({ topic }: ServerEvent): boolean => topic === 'job' || topic === 'pause';
  const parts = [
    usePeriod(todayMs, hourMs, query, runs, 30_000),
    usePeriod(hourMs, tomorrowMs, query, runs, 3_000),
    usePeriod(tomorrowMs, endMs, query, plans, 3_000),
  ];
  const [earlier, today, tomorrow] = parts.map(({ answer }) => answer?.body);
  const later = useMemo(() => [...(today?.entries ?? []), ...(tomorrow?.entries ?? [])], [today, tomorrow]);
  const context = useMemo(() => ({ query, pauses, startMs: hourMs }), [query, pauses, hourMs]);
  // The rows are updated with low priority, so that the filters respond immediately even if there are many rows.
  const shownView = useDeferredValue(view);
  const renewAll = (): void => {
    for (const { renew } of parts) renew();
  };
  const error = parts.find((part) => part.error !== null)?.error ?? null;
  return (
    <>
      <Filters
        view={view}
        change={change}
        hidden={Math.max(0, ...parts.map(({ answer }) => answer?.body.hidden ?? 0))}
      />
      {error !== null && (
        <Notice isBad title="Couldn't load the schedule." action={{ label: 'Try again', run: renewAll }}>
          {error.message}
        </Notice>
      )}
      {earlier?.incomplete === true && <Notice>Some earlier runs are missing, because too many jobs have run.</Notice>}
      {today === undefined || tomorrow === undefined || (hourMs > todayMs && earlier === undefined) ? (
        error === null && <Loading />
      ) : (
        <Agenda
          nowMs={nowMs}
          earlier={hourMs > todayMs ? (earlier?.entries ?? none) : none}
          later={later}
          view={shownView}
          change={change}
          context={context}
        />
      )}
    </>
  );
}

/** Returns the previous list if the new one has the same elements, so that rows aren't rendered again. */
function useSameList<Item>(list: readonly Item[]): readonly Item[] {
  const last = useRef(list);
  if (list.length !== last.current.length || list.some((item, index) => item !== last.current[index]))
    last.current = list;
  return last.current;
}

/** Loads the runs of a period. If the period is empty, no request is sent. */
function usePeriod(
  fromMs: number,
  toMs: number,
  query: GroupQuery,
  concerns: (event: ServerEvent) => boolean,
  restMs: number,
) {
  const entries = useRef(0);
  const live = useLiveQuery(
    'GET /v1/agenda',
    { ...query, ...periodOf(fromMs, toMs), jobs: describedJobs },
    { concerns, restMs: Math.max(restMs, entries.current * restPerEntryMs), isOff: fromMs >= toMs },
  );
  entries.current = live.answer?.body.entries.length ?? 0;
  return live;
}
