import { describe, expect, it } from 'vitest';
import { type Loss, unexplainedLosses } from './losses.ts';

const deaths = { overMs: [10_000, 20_000], mostUnseen: 2, jobsSurvive: false };

const lossesAt = (...timesMs: readonly number[]): Loss[] =>
  timesMs.map((startedAtMs) => ({ execution: `e${startedAtMs}`, startedAtMs }));

describe('lost attempts', () => {
  it('a lost run is not reported as an error if it started before a crash', () => {
    const losses = lossesAt(9_100, 9_200, 9_300, 9_400);
    expect(unexplainedLosses(losses, new Set(losses.map(({ execution }) => execution)), deaths)).toEqual([]);
  });

  it('lost runs are reported as errors if they were never seen to start and are too many for one crash', () => {
    const few = lossesAt(9_100, 9_200, 19_100, 19_200);
    expect(unexplainedLosses(few, new Set(), deaths)).toEqual([]);
    const many = lossesAt(19_100, 19_200, 19_300);
    expect(unexplainedLosses([...lossesAt(9_100), ...many], new Set(), deaths)).toEqual(many);
    expect(unexplainedLosses([...lossesAt(9_100), ...many], new Set(['e19200']), deaths)).toEqual([]);
  });

  it('if jobs keep running after a crash of their node, a run must not be lost once its command has started', () => {
    const losses = lossesAt(9_100, 9_200);
    expect(unexplainedLosses(losses, new Set(['e9200']), { ...deaths, jobsSurvive: true })).toEqual(lossesAt(9_200));
  });

  it('lost runs are reported as errors if nothing has crashed since they started', () => {
    const losses = lossesAt(20_001);
    expect(unexplainedLosses(losses, new Set(['e20001']), deaths)).toEqual(losses);
  });
});
