import type { JobName, LogIndex } from '../../common/units.ts';
import type { Shape } from '../../encoding/shapes.ts';
import type { AuditRecord } from '../access/records.ts';
import type { Change } from './changes.ts';
import { oldestLevel } from './command-levels.ts';
import type { CommandResult } from './command-results.ts';
import type { Ledger } from './ledger.ts';

/**
 * Determines which commands are refused when the disk is almost full (guarantee P6). A `change` requested by a client
 * is refused first, then a `launch`, which begins due work, then an `end`, which records results. A `deletion` is never
 * refused, because it frees space.
 */
export type Purpose = 'change' | 'launch' | 'end' | 'deletion';

interface RowGiven<Body> {
  /** Identifies the command in the log. New commands get the next free code. Codes must never be reused. */
  readonly code: number;
  readonly fields: Shape<Body>;
  /**
   * The lowest command level (see command-levels.ts) at which servers can read the command. Defaults to the
   * level that all servers support.
   */
  readonly level?: number | ((command: Body) => number);
  readonly purpose: Purpose;
  /**
   * False for commands that the scheduler and the dispatcher send. They can be applied twice without harm. Other
   * commands come from clients. If such a command is sent twice, it is only applied once.
   */
  readonly isRequested?: boolean;
  /** The jobs that a client's command changes. */
  readonly jobs?: (command: Body, ledger: Ledger) => readonly JobName[];
  /** Returns the entry for the audit log, or null for none. Called before the command is applied. */
  readonly audit?: (command: Body, ledger: Ledger) => Pick<AuditRecord, 'action' | 'about' | 'jobs' | 'params'> | null;
  /**
   * Whether an application sends such a command for each of its reminders. The audit log only stores a few of these,
   * because they would displace what people have done within hours. Called before the command is applied.
   */
  readonly isRoutine?: (command: Body, ledger: Ledger) => boolean;
  /** The same state and command must lead to the same changes on every server and in every future release. */
  readonly apply: (ledger: Ledger, command: Body, out: Change[], index: LogIndex) => CommandResult;
}

export interface CommandRow<Body> extends Required<Omit<RowGiven<Body>, 'level'>> {
  readonly levelOf: (command: Body) => number;
}

export function command<Body>({ level = oldestLevel, ...row }: RowGiven<Body>): CommandRow<Body> {
  const levelOf = typeof level === 'number' ? () => level : level;
  return { isRequested: true, jobs: () => [], audit: () => null, isRoutine: () => false, ...row, levelOf };
}
