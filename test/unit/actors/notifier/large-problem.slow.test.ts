import { expect, it } from 'vitest';
import { SCANNED_JOBS } from '../../../../actors/notifier/core/problem-scans.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';

it('a new leader sends a program the missed failure of each job of a large problem, once', async () => {
  const world = new NotifiedWorld();
  const { state, requests } = world;
  const jobs = SCANNED_JOBS + 10;
  for (let at = 0; at < jobs; at += 1) {
    const name = `job-${at}`;
    state.setJob(name, { notify: { on: ['failure'], to: ['webhook:http://pager/'] } });
    state.run(name);
    for (const attempt of state.running(name)) state.finish(attempt, 'failed', 'the database is down');
  }
  expect(state.reader.list('problems')).toMatchObject([{ jobs }]);
  world.killLeader();
  await world.pass(60);
  expect(requests).toHaveLength(jobs);
  expect(new Set(requests.map(({ body }) => /job-\d+/.exec(body)?.[0])).size).toBe(jobs);
}, 120_000);
