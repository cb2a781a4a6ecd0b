import { useDeferredValue, useMemo, useRef } from 'react';
import { everyJob } from '../../api/job-selection.ts';
import { type ServerEvent, useLiveQuery } from '../../api/live.ts';
import { usePauses } from '../../api/pauses.ts';
import { Notice } from '../../components/notice.tsx';
import { useNow } from '../../components/use-now.ts';
import { useTeam } from '../../components/use-team.ts';
import { useTitle } from '../../components/use-title.ts';
import { ownZone } from '../../format/zone.ts';
import { PauseButton } from '../pauses/pauses.tsx';
import { Loading } from '../runs/list/loading.tsx';
import { Agenda } from './agenda.tsx';
import { dayStart, type Entry, hourStart, periodOf } from './agenda-rows.ts';
import { Filters } from './filters.tsx';
import { LoadPanel } from './load-panel.tsx';
import type { GroupQuery } from './run-rows.tsx';
import { useView } from './use-view.ts';

const minuteMs = 60_000;
const none: readonly Entry[] = [];
/** Maximum number of jobs that a response lists per group. The others are loaded when the user opens the group. */
const describedJobs = 6;
/**
 * Minimum time between two requests for the agenda, per entry. A long agenda takes the server up to a second, so it is
 * requested less often: with 1,440 entries, every 29 s.
 */
const restPerEntryMs = 20;

/** Shows what is due when, and whether the load is normal. */
export default function SchedulePage() {
  useTitle('Schedule');
  const [view, change] = useView();
  const [team] = useTeam();
  const nowMs = Math.floor(useNow(5_000) / minuteMs) * minuteMs;
  const pauses = useSameList(usePauses());
  const { node, hasFrequent } = view;
  const query: GroupQuery = useMemo(
    () => ({
      ...(team === '' ? {} : { owner: team }),
      ...(node === '' ? {} : { node }),
      ...(hasFrequent ? { frequent: true } : {}),
    }),
    [team, node, hasFrequent],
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
  const context = useMemo(() => ({ query, pauses }), [query, pauses]);
  // The rows are updated with low priority, so that the filters respond immediately even if there are many rows.
  const shownView = useDeferredValue(view);
  const renewAll = (): void => {
    for (const { renew } of parts) renew();
  };
  const error = parts.find((part) => part.error !== null)?.error ?? null;
  return (
    <>
      <div className="head">
        <h1>Schedule</h1>
        <span className="quiet">{ownZone}</span>
        <span className="push" />
        <PauseButton selection={{ ...everyJob, owner: team }} />
      </div>
      <LoadPanel nowMs={nowMs} pauses={pauses} onSelect={(fromHour, toHour) => change({ fromHour, toHour })} />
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
      {today === undefined || tomorrow === undefined ? (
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
