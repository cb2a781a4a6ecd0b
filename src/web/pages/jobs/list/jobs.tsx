import { lazy, Suspense, startTransition, useCallback, useMemo, useRef, useState } from 'react';
import { Link } from 'wouter';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { everyJob, type JobSelection, listedOnly, listedPrefix, selectorOf } from '../../../api/job-selection.ts';
import { allows, useMay } from '../../../api/offers.ts';
import { bulkChangeNames } from '../../../api/server-limits.ts';
import { useWho } from '../../../api/session.ts';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { useTitle } from '../../../components/use-title.ts';
import { countText, locale } from '../../../format/formats.ts';
import { useKeys } from '../../../layout/keys.ts';
import { ActivityLink } from '../../access/activity/link.tsx';
import { BrokenChannels } from '../../notifications/undelivered.tsx';
import { UnheardJobs } from '../../notifications/unheard-jobs.tsx';
import { openPauseDialog } from '../../pauses/pause-selection.ts';
import { useAttentionCounts } from '../../problems/count.tsx';
import { RerunButton, useNotDone } from '../../reruns/not-done.tsx';
import { dialog } from '../../reruns/start.ts';
import { ConfirmDeletion } from './confirm-deletion.tsx';
import { Empty } from './empty.tsx';
import { Filters } from './filters.tsx';
import { isFiltered, type JobFilter, noFilter, selectionOf } from './job-filter.ts';
import { JobList, type ListHandle } from './job-list.tsx';
import type { RowActions } from './job-row.tsx';
import { ListFooter, Undo } from './list-footer.tsx';
import { Refusal } from './refusal.tsx';
import { type RunChoice, StopRuns } from './stop-runs.tsx';
import { useHold } from './use-hold.ts';
import { type ActionKind, useJobActions } from './use-job-actions.ts';
import { useJobFilter } from './use-job-filter.ts';
import { pageOf, useListedJobs } from './use-listed-jobs.ts';
import { type Selection, useSelection } from './use-selection.ts';

const ChangeDialog = lazy(() => import('./change-dialog.tsx'));

/** Number of rows by which the Page Up and Page Down keys move the focus. */
const longStep = 10;

/** The list of jobs. It shows which jobs fail, and when each job runs next. */
export function Jobs() {
  useTitle('Jobs');
  const [filter, change] = useJobFilter();
  const [pages, setPages] = useState({ first: 0, last: 0 });
  const list = useRef<ListHandle>(null);
  const { act, doing, refused, forget, undoable, undo, started } = useJobActions({
    lastChange: history.state?.deletion,
  });
  const [toDelete, setToDelete] = useState<readonly string[] | null>(null);
  const [toChange, setToChange] = useState<readonly string[] | null>(null);
  const [toStop, setToStop] = useState<RunChoice | null>(null);
  const listed = useListedJobs(filter, pages, () => list.current?.isHeld() ?? false);
  const { total, loaded } = listed;
  const selection = useSelection(filter, listed);
  /**
   * The filter of the list if all of its jobs are selected, otherwise null. Actions can send it to the server instead
   * of the names of all jobs.
   */
  const everySelected = selection.isWholeList && !listed.isPrevious ? selectionOf(filter) : null;
  const notDone = filter.work === 'not_repeated' ? selectionOf({ ...filter, work: null }) : null;
  const prefix = listedPrefix(useWho());
  const mayChange = useMay('POST /v1/bulk-changes/preview') === true;
  const mayRun = useMay('POST /v1/bulk-changes') === true;

  const selectionFor = (jobs: readonly string[]) => (jobs.length === selection.names.size ? everySelected : null);

  const start = (kind: ActionKind, jobs: readonly string[]): void => {
    if (!(kind === 'run' ? mayRun : mayChange)) return;
    const only = jobs.length === 1 ? loaded().find(({ name }) => name === jobs[0]) : undefined;
    // The server explains why a job can't run.
    if (only !== undefined && kind !== 'run' && !allows(only, kind === 'change' ? 'edit' : kind)) return;
    if (kind === 'delete') setToDelete(jobs);
    else if (kind === 'change') setToChange(jobs);
    else if (kind === 'run' && only !== undefined) void act(kind, jobs);
    else if (kind === 'run' && jobs.length <= bulkChangeNames)
      dialog.ask({ runs: jobs.map((job) => ({ job })), startNew: (names) => void act('run', names) });
    else void act(kind, jobs, { selection: selectionFor(jobs) });
  };
  const actions = useStableActions(start, selection);
  useListKeys({ list, selection, start });
  useHold((name) => mayRun && selection.toggle(name), selection.names.size > 0);

  const onSeen = useCallback((firstRow: number, lastRow: number) => {
    const [first, last] = [pageOf(firstRow), pageOf(lastRow)];
    // Rendering the rows of another page takes a while, so it has a low priority and doesn't delay the scrolling.
    startTransition(() => {
      setPages((before) => (before.first === first && before.last === last ? before : { first, last }));
    });
  }, []);

  if (total === 0 && !isFiltered(filter)) {
    return (
      <>
        <div className="head jobs-head">
          <h1>Jobs</h1>
          <span className="push" />
          <ActivityLink />
        </div>
        <Refusal refused={refused} start={start} forget={forget} />
        <Empty />
        {undoable !== null && <Undo change={undoable} undo={undo} />}
      </>
    );
  }
  return (
    <>
      <div className="head jobs-head">
        <h1>Jobs</h1>
        <span className="quiet">{total?.toLocaleString(locale)}</span>
        <span className="push" />
        {notDone !== null && <RerunAll selection={listedOnly(notDone, prefix)} />}
        <ActivityLink />
        <NotDoneLink owner={filter.owner} />
        <FormLink className="button only-wide" href="/import">
          Import
        </FormLink>
        <FormLink className="button main" href="/new">
          <Icon name="plus" />
          New job
        </FormLink>
      </div>
      <BrokenChannels />
      <UnheardJobs />
      <Filters filter={filter} change={change} loaded={loaded} />
      <Refusal refused={refused} start={start} forget={forget} />
      {listed.error !== null && total === null && (
        <Notice isBad title="Couldn't load the jobs.">
          {listed.error.message}
        </Notice>
      )}
      {total === 0 ? (
        <NothingFound filter={filter} change={change} />
      ) : (
        <JobList
          total={total ?? 0}
          groups={listed.groups}
          jobAt={listed.job}
          onSeen={onSeen}
          selected={selection.names}
          isSelectable={mayRun}
          isAllSelected={selection.isWholeList}
          selectAll={selection.names.size > 0 ? selection.clear : selection.selectAll}
          actions={actions}
          filter={filter}
          sortBy={(sort) => change({ sort, descending: filter.sort === sort && !filter.descending })}
          handle={list}
        />
      )}
      <ListFooter
        selection={selection}
        total={total}
        moved={listed.moved}
        sortAnew={listed.sortAnew}
        doing={doing}
        undoable={undoable}
        undo={undo}
        started={started}
        start={start}
        stop={setToStop}
        pause={() => openPauseDialog(everySelected ?? { ...everyJob, names: [...selection.names] })}
      />
      {toChange !== null && (
        <Suspense fallback={null}>
          <ChangeDialog
            jobs={toChange}
            selection={selectionFor(toChange)}
            executor={commonExecutor(loaded(), toChange)}
            onConfirm={(settings) => void act('change', toChange, { settings, selection: selectionFor(toChange) })}
            onClose={() => setToChange(null)}
          />
        </Suspense>
      )}
      {toStop !== null && <StopRuns choice={toStop} onClose={() => setToStop(null)} />}
      {toDelete !== null && (
        <ConfirmDeletion
          names={toDelete}
          onConfirm={() => {
            selection.clear();
            void act('delete', toDelete);
          }}
          onClose={() => setToDelete(null)}
        />
      )}
    </>
  );
}

/** Repeats the runs of the listed jobs that are not done. */
function RerunAll({ selection }: { readonly selection: JobSelection }) {
  const selector = selectorOf(selection);
  const { jobs: prefix = '', owner = '', tags = {}, metadata = {} } = selector;
  const { answer, isPrevious } = useNotDone({ prefix, owner, tags, metadata }, 0);
  if (isPrevious || answer?.body.rerun === undefined) return null;
  return (
    <RerunButton asked={{ selector }} className="button">
      Rerun all…
    </RerunButton>
  );
}

function NotDoneLink({ owner }: { readonly owner: string }) {
  const runs = useAttentionCounts(owner)?.runs ?? 0;
  if (runs === 0) return null;
  return (
    <Link className="button danger" href="/problems">
      {countText(runs, 'run')} not done
    </Link>
  );
}

/** Returns the executor of these jobs. Empty if they have different ones, or if some of the jobs aren't loaded. */
function commonExecutor(loaded: readonly ListedJob[], names: readonly string[]): string {
  const selected = new Set(names);
  const jobs = loaded.filter(({ name }) => selected.has(name));
  const [executor = '', other] = new Set(jobs.map((job) => job.executor));
  return other === undefined && jobs.length === names.length ? executor : '';
}

/** Returns functions that never change, so that a row is only rendered again when its job has changed. */
function useStableActions(
  start: (kind: ActionKind, jobs: readonly string[]) => void,
  selection: Selection,
): RowActions {
  const latest = useRef({ start, selection });
  latest.current = { start, selection };
  return useMemo(
    () => ({
      run: ({ name }) => latest.current.start('run', [name]),
      toggle: ({ name, disabled }) => latest.current.start(disabled ? 'enable' : 'disable', [name]),
      remove: ({ name }) => latest.current.start('delete', [name]),
      select: ({ name }, isRange) => {
        const { selectTo, toggle } = latest.current.selection;
        if (isRange) selectTo(name);
        else toggle(name);
      },
    }),
    [],
  );
}

interface ListKeys {
  readonly list: React.RefObject<ListHandle | null>;
  readonly selection: Selection;
  readonly start: (kind: ActionKind, jobs: readonly string[]) => void;
}

function useListKeys({ list, selection, start }: ListKeys): void {
  const withCurrent = (use: (name: string) => void) => () => {
    const name = list.current?.current() ?? null;
    if (name === null) return false;
    use(name);
    return true;
  };
  const moveBy = (rows: number) => (): void => list.current?.move(rows);
  const startAll = (kind: ActionKind): void => {
    if (selection.names.size > 0) start(kind, [...selection.names]);
    else withCurrent((name) => start(kind, [name]))();
  };
  useKeys({
    j: moveBy(1),
    ArrowDown: moveBy(1),
    PageDown: moveBy(longStep),
    k: moveBy(-1),
    ArrowUp: moveBy(-1),
    PageUp: moveBy(-longStep),
    x: withCurrent(selection.toggle),
    'Shift x': withCurrent(selection.selectTo),
    r: () => startAll('run'),
    d: () => startAll('disable'),
    Escape: selection.clear,
  });
}

interface NothingProps {
  readonly filter: JobFilter;
  readonly change: (part: Partial<JobFilter>) => void;
}

function NothingFound({ filter, change }: NothingProps) {
  return (
    <div className="card flush grow">
      <div className="nothing">
        <Icon name="search" />
        <p>
          {filter.search === '' ? (
            'No jobs match the filters.'
          ) : (
            <>
              No job{filter.owner !== '' && ` of ${filter.owner}`} matches <b>{filter.search}</b>.
            </>
          )}
        </p>
        {filter.owner !== '' && (
          <button className="button" type="button" onClick={() => change({ owner: '' })}>
            Search all owners
          </button>
        )}
        <button className="button" type="button" onClick={() => change(noFilter)}>
          Show all jobs
        </button>
      </div>
    </div>
  );
}
