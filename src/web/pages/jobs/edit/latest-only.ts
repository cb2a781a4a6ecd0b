import { hasDueTimes } from '../../../../schedule/kinds.ts';
import { type Draft, isHeartbeat, textAt, withValue } from './draft.ts';

/** The placeholders and the variable with which a run learns for which time it is. */
const usesDate = /\$\{run\.(?:date|previous|month|scheduled_at)|CARILLON_SCHEDULED_AT/;

/** Each run of such a job does the same, so the form proposes that only the latest one counts. */
export function proposedLatestOnly(draft: Draft): true | undefined {
  const isScheduled = hasDueTimes(textAt(draft, 'schedule')) && (draft.parent_job ?? draft.after) === undefined;
  const hasInput =
    (draft.params ?? draft.trigger) !== undefined || usesDate.test(JSON.stringify(draft.executor_config ?? {}));
  return isScheduled && !hasInput && !isHeartbeat(draft) ? true : undefined;
}

export const withProposal = (draft: Draft): Draft => withValue(draft, 'latest_only', proposedLatestOnly(draft));
