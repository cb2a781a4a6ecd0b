import type { KeyboardEvent } from 'react';
import { Link } from 'wouter';
import type { NightStep } from '../../../../../dist/api-types.d.ts';
import { State, StateIcon } from '../../../components/state.tsx';
import { jobPath } from '../../../format/job-state.ts';
import { stateWords } from '../../../format/states.ts';
import { clockWords, minuteWords } from '../../../format/time-of-day.ts';
import { markedWords } from '../../../format/trigger.ts';
import { followersOf, type Links, localWords, type Night, nightWords, stateOfStep, stepIn } from './steps.ts';

interface Props {
  readonly jobs: Links;
  readonly nights: readonly Night[];
  readonly selected: { readonly night: Night; readonly step: NightStep } | undefined;
  readonly select: (night: Night, job: string) => void;
}

const moves: Readonly<Record<string, readonly [rows: number, columns: number]>> = {
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
};

/** Selects the next step in the direction of an arrow key. */
function move(event: KeyboardEvent<HTMLElement>, row: number, column: number): void {
  const [down, right] = moves[event.key] ?? [];
  const rows = event.currentTarget.closest('tbody')?.rows;
  if (down === undefined || right === undefined || rows === undefined) return;
  event.preventDefault();
  for (let by = 1; ; by += 1) {
    const cell = rows[row + by * down]?.cells[column + 1 + by * right];
    const button = cell?.querySelector('button');
    button?.focus();
    button?.click();
    if (cell === undefined || button) return;
  }
}

const weekendClass = (night: Night): string | undefined =>
  /^S/.test(localWords(night.at, { weekday: 'short' })) ? 'weekend' : undefined;

/** A row for each step and a column for each night. The grid is one stop of the Tab key, in which the arrow keys move. */
export function NightGrid({ jobs, nights, selected, select }: Props) {
  const isDaily = new Set(nights.map((night) => localWords(night.at, { dateStyle: 'short' }))).size === nights.length;
  const inputs = jobs.find(({ name }) => name === selected?.step.job)?.parents ?? [];
  const followers = followersOf(jobs, selected?.step.job ?? '');
  const roleOf = (job: string): string | undefined => {
    if (inputs.includes(job)) return 'feeds';
    return followers.includes(job) ? 'follows' : undefined;
  };
  const cell = (job: string, night: Night, row: number, column: number) => {
    const step = stepIn(night, job);
    if (step === undefined) return <span className="only-reader">Not run</span>;
    const words = step.state === 'marked' ? markedWords(step.marked_by) : stateWords[stateOfStep(step)];
    const isSelected = night === selected?.night && step === selected.step;
    return (
      <button
        type="button"
        className={night === selected?.night ? roleOf(job) : undefined}
        title={words}
        aria-label={`${job}, ${nightWords(night.at)}: ${words}`}
        aria-current={isSelected}
        tabIndex={isSelected ? 0 : -1}
        onClick={() => select(night, job)}
        onKeyDown={(event) => move(event, row, column)}
      >
        <StateIcon state={stateOfStep(step)} />
      </button>
    );
  };
  const columns = [...nights.entries()];
  return (
    <>
      <table className="nights">
        <thead>
          <tr>
            <th>Step</th>
            {columns.map(([column, night]) => (
              <th key={column} className={weekendClass(night)} title={nightWords(night.at)}>
                {localWords(night.at, { weekday: 'short' })}
                <b>{isDaily ? new Date(night.at).getDate() : clockWords(Date.parse(night.at))}</b>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {jobs.map(({ name, parents }, row) => (
            <tr key={name}>
              <th scope="row">
                <Link className="name one-line" href={jobPath(name)} title={name}>
                  {name}
                </Link>
                {parents.length > 0 && (
                  <small className="only-wide one-line">
                    after {parents.length === 1 ? parents[0] : `${parents.length} steps`}
                  </small>
                )}
              </th>
              {columns.map(([column, night]) => (
                <td key={column} className={weekendClass(night)}>
                  {cell(name, night, row, column)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
        <tfoot>
          <tr>
            <th scope="row">All done at</th>
            {columns.map(([column, night]) => (
              <td key={column} className={weekendClass(night)}>
                <End night={night} />
              </td>
            ))}
          </tr>
        </tfoot>
      </table>
      <ul className="nights-legend quiet only-wide" aria-label="Legend">
        {[...new Set(nights.flatMap(({ steps }) => steps.map(stateOfStep)))].map((state) => (
          <li key={state}>
            <State state={state} />
          </li>
        ))}
        <li className="push">
          <i className="feeds" /> Input
        </li>
        <li>
          <i className="follows" /> Runs after it
        </li>
      </ul>
    </>
  );
}

function End({ night: { state: ofNight, steps } }: { readonly night: Night }) {
  if (ofNight === 'running') return 'Running';
  if (ofNight === 'not_done') return <b className="failed">Not done</b>;
  const ends = steps.flatMap(({ ended_at: at }) => (at === undefined ? [] : Date.parse(at)));
  if (ends.length === 0) return null;
  const Tag = steps.some(({ state }) => state === 'repaired' || state === 'marked') ? 'b' : 'span';
  return <Tag title={minuteWords(Math.max(...ends))}>{clockWords(Math.max(...ends))}</Tag>;
}
