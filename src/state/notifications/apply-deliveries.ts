import type { WallMs } from '../../common/units.ts';
import type { Ledger } from '../machine/ledger.ts';
import { applyReportFinding } from '../problems/apply-findings.ts';
import { causeOf } from '../problems/causes.ts';
import type { ChannelState } from './records.ts';

/** Stores the last delivery of a channel, and opens or resolves its problem. */
export function applyChannelState(ledger: Ledger, state: ChannelState, nowMs: WallMs): void {
  const { key, label, failure, job, isShared } = state;
  ledger.overlay.table('channelStates').put(key, state);
  const cause = causeOf('undelivered', { channel: label, error: failure?.reason ?? '', job: isShared ? '' : job }, key);
  applyReportFinding(ledger, { cause, isReported: failure !== null }, nowMs);
}

export function forgetChannel(ledger: Ledger, key: string, nowMs: WallMs): void {
  ledger.overlay.table('channelStates').delete(key);
  applyReportFinding(ledger, { cause: causeOf('undelivered', {}, key), isReported: false }, nowMs);
}
