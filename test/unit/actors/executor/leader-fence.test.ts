import { describe, expect, it } from 'vitest';
import { LeaderFence } from '../../../../actors/executor/core/leader-fence.ts';
import { monoMs, term } from '../../../../src/common/units.ts';
import { nodeLimits } from '../../../../src/state/nodes/limits.ts';

const silence = nodeLimits.leaderSilenceMs;

describe('a node that followed a leader of its cluster in term 7', () => {
  const fenceOf = (clusterId: string | null = 'own'): LeaderFence => new LeaderFence(term(7), clusterId);

  it('a node follows a leader with a later term, and a leader of an older release, which sends no cluster ID', () => {
    expect(fenceOf().judge({ term: term(8), clusterId: 'own' }, monoMs(0))).toBe('follow');
    expect(fenceOf().judge({ term: term(7) }, monoMs(0))).toBe('follow');
  });

  it('a node never follows the leader of an unrelated cluster, whatever its term', () => {
    const fence = fenceOf();
    for (const atMs of [0, silence, 10 * silence]) {
      const verdict = fence.judge({ term: term(99), clusterId: 'foreign', takesOver: 'other' }, monoMs(atMs));
      expect(verdict).toBe('other_cluster');
    }
  });

  it('if the servers were restored from an old copy, the node sends its term to their leader once its own leader is silent', () => {
    const fence = fenceOf();
    const copy = { term: term(3), clusterId: 'own' };
    expect(fence.judge(copy, monoMs(0))).toBe('ask');
    expect(fence.judge(copy, monoMs(silence - 1))).toBe('undecided');
    expect(fence.judge(copy, monoMs(silence))).toBe('old_term');
    expect(fence.judge({ ...copy, term: term(8) }, monoMs(silence))).toBe('follow');
  });

  it('a node stays with its leader as long as that leader responds', () => {
    const fence = fenceOf();
    const copy = { term: term(3), clusterId: 'own' };
    for (const atMs of [0, 100 * silence]) {
      expect(fence.judge(copy, monoMs(atMs))).toBe('ask');
      fence.leaderAnswered(monoMs(atMs - 1));
      expect(fence.judge(copy, monoMs(atMs + 1))).toBe('undecided');
      fence.leaderAnswered(monoMs(atMs));
      expect(fence.judge(copy, monoMs(atMs + silence))).toBe('has_leader');
    }
  });

  it('a node follows a cluster that was restored from a backup of its own cluster, once that cluster has a later term', () => {
    const fence = fenceOf();
    const heir = { term: term(2), clusterId: 'heir', takesOver: 'own' };
    expect(fence.judge(heir, monoMs(0))).toBe('ask');
    expect(fence.judge(heir, monoMs(silence))).toBe('old_term');
    // From then on, the node follows any leader of the restored cluster, even without `takesOver`.
    expect(fence.judge({ term: term(8), clusterId: 'heir' }, monoMs(silence))).toBe('follow');
    expect(fence.judge({ term: term(9), clusterId: 'own' }, monoMs(silence))).toBe('other_cluster');
  });

  it('a node without a stored cluster ID adopts the ID of the first leader that sends one', () => {
    const fence = fenceOf(null);
    expect(fence.judge({ term: term(7), clusterId: 'own' }, monoMs(0))).toBe('follow');
    expect(fence.follow(term(7), 'own')).toBe(true);
    expect(fence.follow(term(7), 'own')).toBe(false);
    expect(fence.judge({ term: term(9), clusterId: 'foreign' }, monoMs(0))).toBe('other_cluster');
  });
});
