import { type ActionName, actions } from './actions.ts';
import { type KindName, kinds } from './kinds.ts';
import { type Phase, phases } from './terms.ts';

export interface Cell {
  readonly action: ActionName;
  readonly kind: KindName;
  readonly phase: Phase;
}

export const titleOf = ({ action, kind, phase }: Cell): string => `${action}: ${kind}, ${phase}`;

function exists(cell: Cell): boolean {
  const { phase } = cell;
  const action = actions[cell.action];
  const kind = kinds[cell.kind];
  if (action.onlyIf?.(kind, phase) === false || kind.phases?.includes(phase) === false) return false;
  if (phase === 'sleeping') return kind.runsElsewhere !== true;
  // An action only meets a later request if it lasts, and if the job is there to get the request.
  if (phase === 'upcoming' && kind.request !== undefined)
    return action.undo !== undefined && action.removesJob !== true;
  return true;
}

const namesIn = <Name extends string>(record: Readonly<Record<Name, unknown>>) => Object.keys(record) as Name[];

export const cells: readonly Cell[] = namesIn(actions)
  .flatMap((action) => namesIn(kinds).flatMap((kind) => phases.map((phase) => ({ action, kind, phase }))))
  .filter(exists);
