import { describe, expect, it } from 'vitest';
import { JobJsonCache, type JobText, limits } from '../../../../../actors/api/jobs/job-json-cache.ts';
import { jobName } from '../../../../../src/common/units.ts';

const text = (json: string): JobText => ({ json, id: '1' });
const [bell, chime, gong] = [jobName('bell'), jobName('chime'), jobName('gong')];

describe('the cache of job JSON', () => {
  it('keeps an entry until its job changes', () => {
    const texts = new JobJsonCache();
    expect(texts.get(bell)).toBeUndefined();
    texts.set(bell, text('{"name":"bell"}'));
    texts.set(chime, text('{"name":"chime"}'));
    expect(texts.get(bell)).toEqual(text('{"name":"bell"}'));
    texts.invalidate([bell, gong]);
    expect([texts.get(bell), texts.get(chime)]).toEqual([undefined, text('{"name":"chime"}')]);
  });

  it('the cache of job JSON is cleared if changes were missed', () => {
    const texts = new JobJsonCache();
    texts.set(bell, text('{}'));
    texts.clear();
    expect(texts.get(bell)).toBeUndefined();
  });

  it('evicts the oldest entries if it is full, and stores no entry that is larger than the whole cache', () => {
    const texts = new JobJsonCache();
    const half = text(' '.repeat(limits.jobTextCharacters / 2));
    for (const name of [bell, chime, gong]) texts.set(name, half);
    expect([bell, chime, gong].map((name) => texts.get(name) !== undefined)).toEqual([false, true, true]);
    texts.set(gong, half);
    expect(texts.get(chime)).toBe(half);
    texts.set(bell, text(`${half.json}${half.json} `));
    expect([bell, chime, gong].map((name) => texts.get(name))).toEqual([undefined, undefined, undefined]);
    texts.set(bell, half);
    expect(texts.get(bell)).toBe(half);
  });

  it('stores the jobs of a list only if no entries have to be evicted for them', () => {
    const texts = new JobJsonCache();
    const half = text(' '.repeat(limits.jobTextCharacters / 2));
    for (const name of [bell, chime, gong]) texts.setIfFree(name, half);
    expect([bell, chime, gong].map((name) => texts.get(name) !== undefined)).toEqual([true, true, false]);
  });
});
