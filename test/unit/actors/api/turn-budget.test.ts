import { describe, expect, it } from 'vitest';
import { limits, TurnBudget } from '../../../../actors/api/actor.ts';
import type { Priority } from '../../../../actors/api/server/priorities.ts';
import { monoMs } from '../../../../src/common/units.ts';
import { ApiHarness, header } from '../../../support/api/api-harness.ts';

describe('requests in one turn of the API', () => {
  const few = limits.requestsPerTurn;
  const admitted = (budget: TurnBudget, count: number, nowMs: number, priority: Priority = 'low'): number =>
    Array.from({ length: count }, () => budget.tryAdmit(monoMs(nowMs), priority)).filter(Boolean).length;

  it('all requests in a turn of the event loop are served while the turn is short', () => {
    const budget = new TurnBudget();
    expect(admitted(budget, 10_000, 7)).toBe(10_000);
    expect(admitted(budget, 10_000, 7 + limits.requestTurnMs)).toBe(10_000);
  });

  it('requests are rejected until the next turn of the event loop if there are many and the turn takes too long', () => {
    const budget = new TurnBudget();
    expect(admitted(budget, few, 7)).toBe(few);
    expect(admitted(budget, 5, 8 + limits.requestTurnMs)).toBe(0);
    budget.turnEnded();
    expect(admitted(budget, 5, 9 + limits.requestTurnMs)).toBe(5);
  });

  it('requests with a higher priority are still served after those with a lower one were rejected', () => {
    const budget = new TurnBudget();
    admitted(budget, few, 7);
    const priorities = ['low', 'normal', 'high'] as const;
    expect(priorities.map((priority) => admitted(budget, 1_000, 60_000, priority))).toEqual([0, few, few]);
  });

  it('a few requests are always accepted, however long the turn of the event loop takes', () => {
    const budget = new TurnBudget();
    expect(admitted(budget, 1, 7)).toBe(1);
    expect(admitted(budget, few, 60_000)).toBe(few - 1);
  });
});

describe('an overloaded API', () => {
  it('an overloaded API sends Retry-After, and still responds to requests for health checks and metrics', () => {
    const api = new ApiHarness();
    api.state.setJob('a');
    api.hasRoom = false;
    for (const target of ['/v1/jobs', '/v1/jobs/a', '/v1/events']) {
      const answer = api.send('GET', target);
      expect([answer.status, header(answer, 'Retry-After'), answer.body]).toEqual([503, '1', '']);
      expect(header(answer, 'Carillon-Error')).toMatch(/^overloaded; /);
    }
    expect(api.send('POST', '/v1/jobs', { body: '{"name":"b","schedule":"@manually"}' }).status).toBe(503);
    const vital = ['GET /health', 'GET /health/ready', 'GET /metrics', 'POST /v1/pause', 'POST /v1/leave'];
    for (const route of vital) {
      const [method = '', target = ''] = route.split(' ');
      expect(api.send(method, target).status, route).toBe(200);
    }
    api.hasRoom = true;
    expect(api.send('GET', '/v1/jobs/a').status).toBe(200);
  });
});
