import { reasonText } from '../runs/explanations/reason-texts.ts';
import { isNotDone } from '../runs/reasons/reason-rows.ts';
import { because, type Reason, reasonCodes } from '../runs/reasons/reasons.ts';
import type { Run } from '../runs/records.ts';
import type { BackedUpWork } from '../runs/unrepeated/saved-records.ts';

/* The previous release ignores fields that it doesn't know, but rejects unknown values. */

const newerReasons: ReadonlySet<string> = new Set(reasonCodes.slice(reasonCodes.indexOf('queue_expired') + 1));

export const runForPreviousRelease = <Some extends Pick<Run, 'reason'>>(run: Some): Some =>
  run.reason === undefined ? run : { ...run, reason: reasonForPreviousRelease(run.reason) };

export const workForPreviousRelease = (work: BackedUpWork): BackedUpWork => ({
  ...work,
  runs: work.runs.map(runForPreviousRelease),
});

const reasonForPreviousRelease = (reason: Reason): Reason =>
  newerReasons.has(reason.code)
    ? { ...because('refused', reasonText(reason)), ...(isNotDone(reason) && { isOwed: true }) }
    : reason;
