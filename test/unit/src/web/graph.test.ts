import { describe, expect, it } from 'vitest';
import type { ListedJob } from '../../../../dist/api-types.d.ts';
import { placesOf, reachable } from '../../../../src/web/pages/runs/chain/layout.ts';
import { linked } from '../../../../src/web/pages/runs/chain/links.ts';

const jobs = [
  { name: 'report', parents: ['load', 'prices', 'gone'] },
  { name: 'load', parents: ['extract'] },
  { name: 'extract', parents: [] },
  { name: 'prices', parents: [] },
  { name: 'mail', parents: ['report'] },
  { name: 'alarm', parents: ['extract'] },
];

describe('the job graph', () => {
  it('the graph places each job to the right of its rightmost parent, without overlaps', () => {
    const places = placesOf(jobs);
    expect(Object.fromEntries([...places].map(([name, { column }]) => [name, column]))).toEqual({
      extract: 0,
      prices: 0,
      load: 1,
      alarm: 1,
      report: 2,
      mail: 3,
    });
    expect(new Set([...places.values()].map(({ column, row }) => `${column} ${row}`)).size).toBe(jobs.length);
  });

  it('the graph contains all ancestors of a job', () => {
    const parentsOf = (name: string) => jobs.find((job) => job.name === name)?.parents ?? [];
    expect([...reachable('mail', parentsOf)].sort()).toEqual(['extract', 'gone', 'load', 'prices', 'report']);
  });

  it('the graph shows which jobs wait, for how long, and which job blocks them', () => {
    const nowMs = Date.parse('2027-01-10T12:00:00Z');
    const job = (name: string, verdict: string, more: Partial<ListedJob> = {}): readonly [string, ListedJob] => {
      const own = { name, verdict, parent_job: '', disabled: false, dependent_jobs: [], usual_ms: 60_000, ...more };
      return [name, own as Partial<ListedJob> as ListedJob];
    };
    const run = { id: '1-a', state: 'running', started_at: '2027-01-10T11:59:30Z' } as const;
    const graph = linked(
      new Map([
        job('load', 'fine', { runs: [run] }),
        job('clicks', 'failed'),
        job('report', 'fine', { parent_job: 'load' }),
        job('mail', 'fine', { after: { jobs: ['report', 'load'] } }),
        job('funnel', 'fine', { after: { jobs: ['clicks', 'load'] } }),
        job('alarm', 'new', { after: { jobs: ['load'], on: 'failure' } }),
        job('tidy', 'fine', { after: { jobs: ['clicks', 'report'], on: 'end' } }),
        job('either', 'fine', { after: { jobs: ['clicks', 'load'], when: 'any' } }),
      ]),
      nowMs,
    );
    const told = [...graph.values()].map(({ name, state, heldBy, expected }) => [
      name,
      state,
      heldBy ?? (expected === null ? null : (expected.beginsMs - nowMs) / 1_000),
    ]);
    expect(told).toEqual([
      ['load', 'running', -30],
      ['clicks', 'failed', null],
      ['report', 'waiting', 30],
      ['mail', 'waiting', 90],
      ['funnel', 'waiting', 'clicks'],
      ['alarm', 'fresh', null],
      ['tidy', 'waiting', 90],
      ['either', 'waiting', 30],
    ]);
  });
});
