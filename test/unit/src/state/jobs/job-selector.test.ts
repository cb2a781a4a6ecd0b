import { describe, expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { readJson } from '../../../../../src/encoding/json-schema.ts';
import {
  describeSelector,
  everyJob,
  givenSelector,
  limits,
  selectsJob,
} from '../../../../../src/state/jobs/job-selector.ts';

const invoices = {
  name: jobName('billing-invoices'),
  owner: 'billing',
  tags: { role: 'web:2', image: 'app:7' },
  metadata: { tier: 'gold' },
};

const parse = (given: unknown) => readJson(givenSelector, given, 'selector');

describe('job selectors', () => {
  it.each([
    [{}, true],
    [{ jobs: 'billing-' }, true],
    [{ jobs: 'invoices' }, false],
    [{ owner: 'billing' }, true],
    [{ owner: 'bill' }, false],
    [{ metadata: { tier: 'gold' } }, true],
    [{ metadata: { tier: 'gold', region: 'eu' } }, false],
    [{ metadata: { toString: 'gold' } }, false],
    [{ tags: { role: 'web' } }, true],
    [{ tags: { role: 'web:2' } }, true],
    [{ tags: { image: 'app:7' } }, true],
    [{ owner: 'billing', jobs: 'reports-' }, false],
    [{ names: ['reports', 'billing-invoices', 'archive'] }, true],
    [{ names: ['reports', 'billing', 'archive'] }, false],
  ])('%j selects billing-invoices: %s', (given, isSelected) =>
    expect(selectsJob(parse(given), invoices)).toBe(isSelected),
  );

  it('can be applied to jobs without tags and metadata', () => {
    const plain = { name: jobName('plain'), owner: '', tags: null, metadata: null };
    expect(selectsJob(everyJob, plain)).toBe(true);
    expect(selectsJob({ ...everyJob, tags: { role: 'web' } }, plain)).toBe(false);
  });

  it.each([
    [null, 'selector must be an object, such as {"owner":"billing"}'],
    [[], 'selector must be an object, such as {"owner":"billing"}'],
    [{ owner: 7 }, 'selector.owner must be a string'],
    [{ tags: { role: 1 } }, 'selector.tags.role must be a string'],
    [{ metadata: ['tier'] }, 'selector.metadata must be a map of strings'],
    [{ names: [] }, 'selector.names must contain at least one job'],
    [{ names: [7] }, 'selector.names[0] must be a string'],
    [
      { names: Array.from({ length: limits.selectorNames + 1 }, () => 'a') },
      'selector.names must be a list with at most 1000 entries',
    ],
    [{ team: 'billing' }, 'unknown key "team": expected jobs, owner, tags, metadata, names'],
  ])('rejects %j', (given, message) => expect(() => parse(given)).toThrow(message));

  it.each([
    [{}, 'all jobs'],
    [{ owner: 'billing' }, 'jobs of billing'],
    [{ jobs: 'etl-', metadata: { tier: 'gold' } }, 'jobs whose names begin with etl- and with the metadata tier=gold'],
    [{ names: ['report'] }, 'report'],
    [{ names: ['b', 'a', 'b'], owner: 'billing' }, '2 jobs of billing'],
  ])('describes %j as "%s"', (given, sentence) => {
    expect(describeSelector(parse(given))).toBe(sentence);
  });
});
