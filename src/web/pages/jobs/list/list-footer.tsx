import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import type { StartedRuns } from '../../../api/active-runs.ts';
import { type BulkChange, changeWords } from '../../../api/bulk-changes.ts';
import { useMay } from '../../../api/offers.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Icon, type IconName } from '../../../components/icon.tsx';
import { locale } from '../../../format/formats.ts';
import { type RunChoice, StartedProgress } from './stop-runs.tsx';
import type { ActionKind, Doing } from './use-job-actions.ts';
import type { Selection } from './use-selection.ts';

interface Props {
  readonly selection: Selection;
  readonly total: number | null;
  readonly moved: number;
  readonly sortAnew: () => void;
  readonly doing: Doing | null;
  readonly undoable: BulkChange | null;
  readonly undo: (change: BulkChange) => Promise<void>;
  readonly started: StartedRuns | null;
  readonly start: (kind: ActionKind, jobs: readonly string[]) => void;
  readonly stop: (choice: RunChoice) => void;
  readonly pause: () => void;
}

/**
 * Shows actions for the selected jobs or, if none are selected, hints. It is always visible, so that the list doesn't
 * change its size.
 */
export function ListFooter(props: Props) {
  const { selection, moved, sortAnew, doing, undoable, undo, started, stop } = props;
  if (doing !== null && doing.of > 1) {
    return (
      <div className="list-foot bulk" role="status">
        {doing.verb} {doing.done.toLocaleString(locale)} of {doing.of.toLocaleString(locale)}
      </div>
    );
  }
  const { names } = selection;
  if (names.size > 0) {
    // The selection remains after an action. When the user has selected other jobs, their number is more important.
    const isStarted = started?.jobs.length === names.size && started.jobs.every((job) => names.has(job));
    return (
      <div className="list-foot bulk">
        {undoable !== null && <UndoOffer change={undoable} undo={undo} />}
        {isStarted && <StartedProgress started={started} stop={stop} />}
        {undoable === null && !isStarted && <b>{names.size.toLocaleString(locale)} selected</b>}
        <Actions {...props} hasOtherStop={isStarted} />
      </div>
    );
  }
  if (undoable !== null) return <Undo change={undoable} undo={undo} />;
  if (started !== null)
    return (
      <div className="list-foot bulk">
        <StartedProgress started={started} stop={stop} />
      </div>
    );
  return (
    <div className={moved === 0 ? 'list-foot only-wide' : 'list-foot'}>
      {moved === 0 ? (
        <span>
          <kbd>j</kbd> <kbd>k</kbd> to move, <kbd>x</kbd> to select, <kbd>r</kbd> to run, <kbd>?</kbd> for all shortcuts
        </span>
      ) : (
        <>
          {moved} {moved === 1 ? 'job is' : 'jobs are'} out of order
          <button className="button plain" type="button" onClick={sortAnew}>
            Sort again
          </button>
        </>
      )}
    </div>
  );
}

interface UndoProps extends Pick<Props, 'undo'> {
  readonly change: BulkChange;
}

/** Offers to undo the latest change. */
export const Undo = (props: UndoProps) => (
  <div className="list-foot bulk">
    <UndoOffer {...props} />
  </div>
);

const UndoOffer = ({ change, undo }: UndoProps) => (
  <>
    <span role="status">{changeWords(change)}</span>
    <ActionButton of={change} action="undo" className="button" onClick={() => void undo(change)}>
      Undo
    </ActionButton>
  </>
);

interface Action {
  readonly kind: ActionKind;
  readonly label: string;
  readonly icon: IconName | null;
}

/** The actions that are in a menu on narrow screens. */
const lessCommon: readonly Action[] = [
  { kind: 'change', label: 'Change…', icon: null },
  { kind: 'enable', label: 'Enable', icon: 'enable' },
  { kind: 'disable', label: 'Disable', icon: 'disabled' },
  { kind: 'delete', label: 'Delete…', icon: null },
];

interface ActionsProps extends Props {
  /** Whether the footer already has a button that stops the runs which the user has started. */
  readonly hasOtherStop: boolean;
}

function Actions({ selection, total, start, stop, pause, hasOtherStop }: ActionsProps) {
  const { names, offers, selectAll, clear } = selection;
  const mayChange = useMay('POST /v1/bulk-changes/preview');
  const showsStop = offers('stop') && !hasOtherStop;
  const stopAll = () => stop({ jobs: [...names] });
  const act = (kind: ActionKind) => () => start(kind, [...names]);
  const others = mayChange ? lessCommon.filter(({ kind }) => offers(kind === 'change' ? 'edit' : kind)) : [];
  return (
    <>
      {total !== null && names.size < total && (
        <button className="button plain link only-broad" type="button" onClick={selectAll}>
          Select all {total.toLocaleString(locale)}
        </button>
      )}
      <span className="push" />
      {offers('run') && (
        <ActionButton route="POST /v1/bulk-changes" className="button" onClick={act('run')}>
          <Icon name="run" />
          Run
        </ActionButton>
      )}
      {showsStop && (
        <ActionButton route="POST /v1/bulk-changes" className="button only-wide" onClick={stopAll}>
          Stop…
        </ActionButton>
      )}
      {offers('pause') && (
        <ActionButton route="POST /v1/schedule-pauses" className="button" onClick={pause}>
          <Icon name="paused" />
          Pause…
        </ActionButton>
      )}
      {others.map(({ kind, label, icon }) => (
        <button
          key={kind}
          className={`button only-wide ${kind === 'delete' ? 'danger' : ''}`}
          type="button"
          onClick={act(kind)}
        >
          {icon !== null && <Icon name={icon} />}
          {label}
        </button>
      ))}
      <button className="button plain only-wide" type="button" onClick={clear}>
        Clear <kbd>Esc</kbd>
      </button>
      <MenuProvider placement="top-end">
        <MenuButton className="button square only-narrow" aria-label="More actions">
          <Icon name="more" />
        </MenuButton>
        <Menu className="menu" gutter={4} portal unmountOnHide>
          <MenuItem className="menu-item" onClick={clear}>
            Clear selection
          </MenuItem>
          {showsStop && (
            <MenuItem className="menu-item" onClick={stopAll}>
              Stop…
            </MenuItem>
          )}
          {others.map(({ kind, label }) => (
            <MenuItem key={kind} className={`menu-item ${kind === 'delete' ? 'failed' : ''}`} onClick={act(kind)}>
              {label}
            </MenuItem>
          ))}
        </Menu>
      </MenuProvider>
    </>
  );
}
