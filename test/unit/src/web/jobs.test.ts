import { describe, expect, it } from 'vitest';
import { everyJob, listedOnly, listedPrefix, selectorOf } from '../../../../src/web/api/job-selection.ts';
import { mayChangeList, queryOf, readFilter, writeFilter } from '../../../../src/web/pages/jobs/list/job-filter.ts';
import { inSameOrder, isExactly, type JobPage, without } from '../../../../src/web/pages/jobs/list/steady-order.ts';

const page = (names: string, status = ''): JobPage => ({
  total: names.length,
  moved: 0,
  jobs: [...names].map((name) => ({ name, status }) as JobPage['jobs'][number]),
});
const shown = ({ jobs }: JobPage): string => jobs.map(({ name, status }) => name + status).join(' ');

describe('the job list after a refresh', () => {
  it('a refresh updates rows in place, and counts those whose position has changed', () => {
    const after = inSameOrder(page('abcd', '1'), page('acbd', '2'));
    expect([shown(after), after.moved]).toEqual(['a2 b2 c2 d2', 2]);
  });

  it('a refresh keeps jobs that no longer belong on the page, and adds new ones at the end', () => {
    const after = inSameOrder(page('abc', '1'), page('ac', '2'));
    expect([shown(after), after.moved, after.total]).toEqual(['a2 b1 c2', 1, 3]);
    expect(shown(inSameOrder(page('bd', '1'), page('abcd', '2')))).toBe('b2 d2 a2 c2');
  });

  it('a refresh adds a job that starts to match the filter, even if another one no longer matches', () => {
    const after = inSameOrder(page('a', '1'), page('b', '2'));
    expect([shown(after), after.jobs.map(({ isGone = false }) => isGone)]).toEqual(['a1 b2', [true, false]]);
  });

  it('a refresh does not add jobs that may be displayed on another page of the list', () => {
    const ofMany = (names: string): JobPage => ({ ...page(names), total: 60 });
    expect(shown(inSameOrder(ofMany('ab'), ofMany('bc')))).toBe('a b');
  });

  it('jobs that the user has deleted are removed from the list', () => {
    const after = without(page('abc'), new Set('b'));
    expect([shown(after), after.total]).toEqual(['a c', 2]);
  });

  it('if no job has changed its position, a refresh returns the new page itself', () => {
    const fresh = page('abc', '2');
    expect(inSameOrder(page('abc', '1'), fresh)).toBe(fresh);
  });
});

describe('the selected jobs', () => {
  it.each([
    ['ab', 'ab', true],
    ['a', 'ab', false],
    // These jobs were selected before the filter was changed.
    ['xyz', 'ab', false],
    ['xy', 'ab', false],
  ])('are the same as the listed jobs: selected %s, listed %s: %s', (selected, listed, expected) => {
    const { total, jobs } = page(listed);
    expect(isExactly(new Set(selected), total, jobs)).toBe(expected);
  });
});

describe('the job filter in the URL', () => {
  const address =
    'q=a+b&status=failed&disabled=false&owner=Team+%26&tag=role%3Dgpu&metadata=k%3Da%3Db&sort=next&order=desc';

  it('the job filter is restored from the URL, and unrelated URL parameters are kept', () => {
    const filter = readFilter(new URLSearchParams(address));
    expect(writeFilter(filter, new URLSearchParams('theme=dark')).toString()).toBe(`theme=dark&${address}`);
    expect(writeFilter(readFilter(new URLSearchParams('sort=moon&status=x')), new URLSearchParams()).toString()).toBe(
      '',
    );
  });

  it('the job filter is converted to a query of the API', () => {
    expect(queryOf(readFilter(new URLSearchParams(address)))).toEqual({
      _sort: 'next',
      _order: 'DESC',
      search: 'a b',
      status: 'failed',
      disabled: false,
      owner: 'Team &',
      tags: { role: 'gpu' },
      metadata: { k: 'a=b' },
    });
  });
});

describe('the job list after an event about a job that it does not contain', () => {
  const ended = { topic: 'launch', type: 'ended' } as const;
  const disabled = { topic: 'job', type: 'disabled' } as const;
  const created = { topic: 'job', type: 'created' } as const;
  const began = { topic: 'launch', type: 'began' } as const;

  it.each([
    ['', [created]],
    ['owner=Media', [created, disabled]],
    ['disabled=true', [created, disabled]],
    ['sort=schedule', [created, disabled]],
    ['status=failed', [created, disabled, ended]],
    ['status=untriggered', [created, disabled, ended]],
    ['sort=last_run', [created, disabled, ended]],
  ])('is loaded again if the event may affect it: %s', (address, expected) => {
    const filter = readFilter(new URLSearchParams(address));
    expect([created, disabled, ended, began].filter((event) => mayChangeList(filter, event))).toEqual(expected);
  });
});

describe('an action for all listed jobs', () => {
  const grants = ['billing-', 'shop-'].map((jobs) => ({ role: 'operator' as const, jobs }));
  const selectorFor = (who: Parameters<typeof listedPrefix>[0], jobs = '') =>
    selectorOf(listedOnly({ ...everyJob, jobs }, listedPrefix(who)));

  it('an action for all listed jobs is limited to the same name prefix as the list, or to one that the user entered', () => {
    expect(selectorFor({ jobs: 'shop-', grants })).toEqual({ jobs: 'shop-' });
    expect(selectorFor({ jobs: 'shop-', grants }, 'billing-')).toEqual({ jobs: 'billing-' });
  });

  it('an action for all listed jobs selects no name prefix if lists contain all jobs', () => {
    expect(selectorFor({ jobs: '', grants: [...grants, { role: 'viewer', jobs: '' }] })).toEqual({});
  });
});
