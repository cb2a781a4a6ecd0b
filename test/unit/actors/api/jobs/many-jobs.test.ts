import { beforeEach, describe, expect, it } from 'vitest';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;

beforeEach(() => {
  api = new ApiHarness();
  for (const name of ['a', 'b', 'c', 'd', 'e'])
    api.state.setJob(name, { metadata: { customer: name < 'c' ? 'c4' : 'c5' }, ephemeral: name !== 'a' });
});

const listed = (query: string): string =>
  JSON.parse(textOf(api.send('GET', `/v1/jobs?${query}`)))
    .map(({ name }: { name: string }) => name)
    .join('');

describe('the list of jobs', () => {
  it.each([
    ['_end=2&after=b', 'cd'],
    ['_end=2&after=bb', 'cd'],
    ['_end=2&after=e', ''],
    ['_end=2&after=d&_order=DESC', 'cb'],
    ['after=c&metadata[customer]=c5', 'de'],
    ['after=a&metadata[customer]=c4', 'b'],
    ['metadata.customer=c4', 'ab'],
  ])('with %s contains "%s"', (query, names) => {
    expect(listed(query)).toBe(names);
  });

  it.each(['metadata=customer:c4', 'metadata[]=c4', 'metadata[customer]=5%', 'tags=web', 'after=a&_sort=next'])(
    'refuses %s',
    (query) => {
      expect(api.send('GET', `/v1/jobs?${query}`).status).toBe(400);
    },
  );
});

it('the metrics only count ephemeral jobs', () => {
  const page = textOf(api.send('GET', '/metrics'));
  expect(new Set(page.match(/job_name="\w+"/g))).toEqual(new Set(['job_name="a"']));
  for (const line of ['ephemeral_jobs 4', 'jobs_without_counters 0', 'metrics_incomplete 0'])
    expect(page).toContain(`\ncarillon_${line}\n`);
});
