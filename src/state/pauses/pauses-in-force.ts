import type { SchedulePause } from './records.ts';

export const pausesInForce = (
  state: { list(table: 'schedulePauses'): readonly SchedulePause[] },
  nowMs: number,
): readonly SchedulePause[] =>
  state.list('schedulePauses').filter(({ fromMs, untilMs, isEnded }) => !isEnded && fromMs <= nowMs && nowMs < untilMs);
