import { type ActionName, actions } from './actions.ts';
import { type KindName, kinds } from './kinds.ts';
import { type Phase, phaseOf, type Situation, situations } from './terms.ts';

export interface Cell {
  readonly action: ActionName;
  readonly kind: KindName;
  readonly situation: Situation;
  readonly phase: Phase;
}

export const titleOf = ({ action, kind, situation }: Cell): string => `${action}: ${kind}, ${situation}`;

function exists(cell: Cell): boolean {
  const { phase } = cell;
  const action = actions[cell.action];
  const kind = kinds[cell.kind];
  if (action.onlyIf?.(kind, phase) === false || kind.phases?.includes(phase) === false) return false;
  if (cell.situation === 'waits for its hours') return kind.runsElsewhere !== true && kind.lacksNode !== true;
  if (phase === 'sleeping') return kind.runsElsewhere !== true;
  // An action only meets a later request if it lasts, and if the job is there to get the request.
  if (phase === 'upcoming' && kind.request !== undefined)
    return action.undo !== undefined && action.removesJob !== true;
  return true;
}

const namesIn = <Name extends string>(record: Readonly<Record<Name, unknown>>) => Object.keys(record) as Name[];

export const cells: readonly Cell[] = namesIn(actions)
  .flatMap((action) =>
    namesIn(kinds).flatMap((kind) =>
      situations.map((situation) => ({ action, kind, situation, phase: phaseOf(situation) })),
    ),
  )
  .filter(exists);
