import type { JobName, NodeName, Stamp } from '../../common/units.ts';
import { count, record, type Static, text } from '../../encoding/shapes.ts';
import type { deliveryOutcomes } from '../inbound/requests.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { RefusalCode } from './refusals.ts';

/**
 * Identifies a command by the actor that sent it and a sequence number. The result is returned to this actor. If the
 * actor sends the same command twice, it is applied only once (guarantee P5).
 */
export const origin = record({ node: text<NodeName>(), actor: text(), epoch: count(), sequence: count() });
export type Origin = Static<typeof origin>;

export type CommandResult =
  | { readonly type: 'done' }
  /** The created or changed job. For a deletion, the job as it was before. */
  | { readonly type: 'job'; readonly job: JobRecord }
  | { readonly type: 'launched'; readonly runStamp: Stamp }
  | Delivered
  | { readonly type: 'imported'; readonly refusals: readonly ImportRefusal[] }
  /** The command had a list of requests. All were applied, apart from those at these positions. */
  | {
      readonly type: 'partlyDone';
      readonly refusals: readonly { readonly at: number; readonly code: RefusalCode; readonly message: string }[];
    }
  | { readonly type: 'refused'; readonly code: RefusalCode; readonly message: string };

/** The fate of a webhook delivery, and a text for its sender. `runStamp` is 0 if it has no run. */
export interface Delivered {
  readonly type: 'delivered';
  readonly outcome: (typeof deliveryOutcomes)[number];
  readonly message: string;
  readonly runStamp: Stamp;
}

/** A job in a backup that could not be restored. Its history isn't restored either. */
export interface ImportRefusal {
  readonly job: JobName;
  readonly code: RefusalCode;
  readonly message: string;
}

/** Result of commands that return nothing. */
export const DONE: CommandResult = { type: 'done' };

export type Refused = Extract<CommandResult, { readonly type: 'refused' }>;

export const refused = (code: RefusalCode, message: string): Refused => ({ type: 'refused', code, message });

/** Returns the error for deleting something that jobs still use, such as a calendar. */
export function refusedInUse(code: RefusalCode, [first, ...others]: readonly JobName[], what: string): Refused {
  const message =
    others.length === 0
      ? `job ${first} uses ${what}: remove it from this job first`
      : `job ${first} and ${others.length} more use ${what}: remove it from these jobs first`;
  return refused(code, message);
}
