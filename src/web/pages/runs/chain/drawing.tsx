import type { CSSProperties, KeyboardEvent } from 'react';
import { Link } from 'wouter';
import { jobPath } from '../../../format/job-state.ts';
import { type Place, placesOf, reachable } from './layout.ts';
import type { GraphJob } from './links.ts';
import type { Graph } from './load-graph.ts';
import type { ChainStates } from './rows.ts';
import { ChainState } from './run-state.tsx';

const rowPx = 44;
const nodePx = 28;
/** Width of a job as a fraction of the column's width. */
const nodeShare = 0.8;

interface Props {
  readonly jobs: Graph['jobs'];
  /** The job that has the pointer or the focus, or has had it last. */
  readonly chosen: string;
  readonly choose: (name: string) => void;
  /** The jobs that the search has found. Null without a search. */
  readonly found: readonly string[] | null;
  /** The state of each job in the selected run. */
  readonly states: ChainStates;
}

export const focusJob = (name: string): void => document.getElementById(`graph-${name}`)?.focus();

/** Draws which jobs run after which. The lines through the job that has the pointer or the focus are highlighted. */
export function Drawing({ jobs, chosen, choose, found, states }: Props) {
  const places = placesOf([...jobs.values()]);
  const columns = Math.max(...[...places.values()].map(({ column }) => column)) + 1;
  const rows = Math.max(...[...places.values()].map(({ row }) => row)) + 1;
  const width = 100 / (columns - 1 + nodeShare);
  const heightPx = rows * rowPx - (rowPx - nodePx);
  const related = new Set([
    chosen,
    ...reachable(chosen, (name) => jobs.get(name)?.parents ?? []),
    ...reachable(chosen, (name) => jobs.get(name)?.children ?? []),
  ]);
  const isOnWay = (from: string, to: string): boolean => related.has(from) && related.has(to);
  const inColumn = (column: number): readonly GraphJob[] =>
    [...places]
      .filter(([, place]) => place.column === column)
      .sort(([, a], [, b]) => a.row - b.row)
      .flatMap(([name]) => jobs.get(name) ?? []);
  const move = (event: KeyboardEvent, job: GraphJob): void => {
    const column = inColumn(places.get(job.name)?.column ?? 0);
    const at = column.indexOf(job);
    const next = {
      ArrowRight: job.children[0],
      ArrowLeft: job.parents[0],
      ArrowDown: column[at + 1]?.name,
      ArrowUp: column[at - 1]?.name,
    }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    focusJob(next);
  };
  return (
    <>
      <div className="graph-frame only-wide">
        <nav
          className="graph"
          aria-label="Jobs, in the order they run"
          style={{ height: heightPx, minWidth: columns * 160, maxWidth: columns * 280 }}
        >
          <svg className="edges" viewBox={`0 0 100 ${heightPx}`} preserveAspectRatio="none" aria-hidden="true">
            {[...jobs.values()].flatMap((job) =>
              job.parents.map((parent) => (
                <path
                  key={`${parent} ${job.name}`}
                  className={`${job.job.after?.on === 'failure' ? 'if-failed' : ''} ${isOnWay(parent, job.name) ? 'on' : ''}`}
                  d={edge(places.get(parent), places.get(job.name), width)}
                />
              )),
            )}
          </svg>
          {[...jobs.values()].map((job) => (
            <Link
              key={job.name}
              id={`graph-${job.name}`}
              data-state={states[job.name]}
              data-found={found?.includes(job.name)}
              style={placeStyle(places.get(job.name), width)}
              href={jobPath(job.name)}
              title={job.name}
              tabIndex={job.name === chosen ? 0 : -1}
              aria-current={job.name === chosen}
              onFocus={() => choose(job.name)}
              onPointerEnter={() => choose(job.name)}
              onKeyDown={(event) => move(event, job)}
            >
              <ChainState job={job.name} states={states} />
              <span className="one-line">{job.name}</span>
            </Link>
          ))}
        </nav>
      </div>
      <p className="graph-key quiet small only-wide">
        <span>
          <i /> On success
        </span>
        <span>
          <i className="if-failed" /> On failure
        </span>
        <span>
          <i className="not-started" /> Didn't run
        </span>
        <span className="push" />
        <span>
          <kbd>Arrows</kbd> along the lines
        </span>
        <span>
          <kbd>Enter</kbd> open
        </span>
      </p>
    </>
  );
}

const placeStyle = ({ column, row }: Place = { column: 0, row: 0 }, width: number): CSSProperties =>
  ({ '--x': column * width, '--y': row * rowPx, '--w': nodeShare * width }) as CSSProperties;

/**
 * Draws a line from the right side of one job to the left side of another. In the columns between them, the line runs
 * between two rows, so that it doesn't cross other jobs.
 */
function edge(from: Place | undefined, to: Place | undefined, width: number): string {
  if (from === undefined || to === undefined) return '';
  const gap = (1 - nodeShare) * width;
  const [startY = 0, endY = 0] = [from, to].map(({ row }) => row * rowPx + nodePx / 2);
  const curve = (x: number, fromY: number, toY: number): string =>
    `C${x + gap / 2} ${fromY} ${x + gap / 2} ${toY} ${x + gap} ${toY}`;
  const startX = (from.column + nodeShare) * width;
  const lastX = to.column * width - gap;
  if (to.column - from.column === 1) return `M${startX} ${startY}${curve(startX, startY, endY)}`;
  const laneY = startY + rowPx / 2;
  return `M${startX} ${startY}${curve(startX, startY, laneY)}L${lastX} ${laneY}${curve(lastX, laneY, endY)}`;
}
