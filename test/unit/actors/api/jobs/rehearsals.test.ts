import { expect, it } from 'vitest';
import { wallMs, wallNs } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

it('POST /v1/rehearsals checks deadlines in the time zone that is set in the schedule, as in TZ=Asia/Tokyo', () => {
  const api = new ApiHarness();
  api.state.setJob('report');
  api.state.nowMs = wallMs(api.state.nowMs + 10_000);
  api.state.launch('report', 0);
  const [record] = api.state.running('report');
  if (record === undefined) throw new Error('the job was not launched');
  const { job: name, stamp, node, startedAtNs } = record;
  const finishedAtNs = wallNs(startedAtNs + 90_000_000_000n);
  const end = { outcome: 'success', output: new Uint8Array(), droppedBytes: 0, retryAtMs: wallMs(0) } as const;
  const items = [{ job: name, stamp, node, startedAtNs, finishedAtNs, ...end }];
  api.state.apply({ type: 'finish', nowNs: finishedAtNs, items });
  const job = { name: 'report', schedule: 'TZ=Asia/Tokyo 0 0 6 * * *', owner_email: 'ann@shop.example' };
  const missedDeadlines = (doneBy: string): number => {
    const body = JSON.stringify({ ...job, notify: { done_by: doneBy } });
    return JSON.parse(textOf(api.send('POST', '/v1/rehearsals', { body }))).after.missed_deadlines;
  };
  // Each run takes a minute and a half.
  expect([missedDeadlines('06:01'), missedDeadlines('06:02')]).toEqual([7, 0]);
});
