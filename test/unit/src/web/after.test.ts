import { describe, expect, it } from 'vitest';
import type { Job } from '../../../../dist/api-types.d.ts';
import { parentsOf, withParent } from '../../../../src/web/format/after.ts';
import { ApiHarness, textOf } from '../../../support/api/api-harness.ts';

describe('adding a parent to a job', () => {
  const api = new ApiHarness();
  for (const name of ['extract', 'load', 'clean']) api.state.setJob(name);
  const add = (parent: string): Job => {
    const report: Job = JSON.parse(textOf(api.send('GET', '/v1/jobs/report')));
    const answer = api.send('POST', '/v1/jobs', { body: JSON.stringify(withParent(report, parent)) });
    expect(answer.status, textOf(answer)).toBe(201);
    return JSON.parse(textOf(answer));
  };

  it('a job keeps its other parents when one is added', () => {
    api.state.setJob('report');
    expect(add('extract')).toMatchObject({ parent_job: 'extract' });
    expect(add('load')).toMatchObject({ parent_job: 'extract', after: { jobs: ['extract', 'load'] } });
    expect(parentsOf(add('clean'))).toEqual(['extract', 'load', 'clean']);
  });

  it('a job that only runs after a failure keeps this setting when a parent is added', () => {
    const report = { parent_job: 'extract', after: { jobs: ['extract'], on: 'failure' as const } };
    expect(withParent(report, 'load').after).toEqual({ jobs: ['extract', 'load'], on: 'failure' });
  });
});
