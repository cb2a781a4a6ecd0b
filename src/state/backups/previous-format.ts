import { reasonText } from '../runs/explanations/reason-texts.ts';
import { because, type Reason, reasonCodes } from '../runs/reasons.ts';
import type { Run } from '../runs/records.ts';

/* The previous release ignores fields that it doesn't know, but rejects unknown values. */

const newerReasons: ReadonlySet<string> = new Set(reasonCodes.slice(reasonCodes.indexOf('retry_may_be_ignored') + 1));

export const runForPreviousRelease = (run: Run): Run =>
  run.reason === undefined ? run : { ...run, reason: reasonForPreviousRelease(run.reason) };

const reasonForPreviousRelease = (reason: Reason): Reason =>
  newerReasons.has(reason.code) ? because('refused', reasonText(reason)) : reason;
