import { describe, expect, it } from 'vitest';
import { attemptIdOf, wallNsOf } from '../../../../../src/common/units.ts';
import { resultToken } from '../../../../../src/security/result-tokens.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { InboundWorld, jsonIn } from '../../../../support/api/inbound-world.ts';
import { finishItem } from '../../../../support/state/state-harness.ts';

const [key, otherKey] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
const secretOf = (...keys: Buffer[]): string => keys.map((one) => `whsec_${one.toString('base64')}`).join(' ');
const HOUR = 3_600_000;

const pathOf = ({ stamp, node }: AttemptRecord, by = key): string =>
  `/ping/${resultToken(by, { job: 'a', id: attemptIdOf(stamp, node) })}`;

function runningAttempt({ state }: InboundWorld): AttemptRecord {
  const [attempt] = state.running('a');
  if (attempt === undefined) throw new Error('nothing is running');
  return attempt;
}

function called(others: object = {}) {
  const config = { url: 'http://shop.example/', sign: 'key', result_within: '1h' };
  const world = new InboundWorld(
    { schedule: '@manually', executor: 'http', executor_config: config, ...others },
    secretOf(key),
  );
  world.send('POST', '/v1/jobs/a/run');
  const attempt = runningAttempt(world);
  const respondWith202 = (): void => {
    const { nowMs } = world.state;
    const item = { ...finishItem(attempt, 'success', '', nowMs), resultWithinMs: HOUR };
    world.state.apply({ type: 'finish', nowNs: wallNsOf(nowMs), items: [item] });
  };
  return { world, attempt, path: pathOf(attempt), respondWith202 };
}

describe('the result of a signed call', () => {
  it('ends the attempt once, even if it arrives twice', () => {
    const { world, path, respondWith202 } = called();
    respondWith202();
    expect(world.read('/why').answer).toMatch(/^Running elsewhere since/);
    const statuses = [path, path, `${path}/fail`].map((one) => world.post(one, 'sent').status);
    expect([statuses, world.results]).toEqual([[200, 200, 409], ['success: sent']]);
  });

  it('counts if it arrives before the 202', () => {
    const { world, path, respondWith202 } = called();
    world.post(`${path}/2`, 'no paper');
    respondWith202();
    expect(world.results).toEqual(['failed: exit status 2\nno paper']);
  });

  it('still counts after the attempt was lost', () => {
    const { world, path, respondWith202 } = called();
    respondWith202();
    world.pass(2 * HOUR);
    expect(world.read('/why').answer).toMatch(/^Lost: no result/);
    expect([world.post(path).status, world.read('/why').outcome]).toEqual([200, 'succeeded']);
  });

  it('cannot end a later attempt', () => {
    const { world, path } = called({ retries: 1 });
    world.post(`${path}/fail`);
    world.pass(HOUR);
    world.state.assignAll();
    expect([world.post(path).status, runningAttempt(world).attempt]).toEqual([409, 2]);
  });

  it('needs a key of the job, which may be the old one while keys change', () => {
    const { world, attempt, path } = called();
    const wrong = [pathOf(attempt, otherKey), `${path}.x`, `/ping/${'A'.repeat(5_000)}.${'A'.repeat(32)}`];
    expect(world.entriesOf(() => expect(wrong.map((one) => world.post(one).status)).toEqual([404, 404, 404]))).toBe(0);
    world.setSecret(secretOf(otherKey, key));
    expect([world.post(`${path}/start`).status, world.post(path).status]).toEqual([400, 200]);
  });

  it('arrives after the job was renamed', () => {
    const { world, path, respondWith202 } = called();
    respondWith202();
    world.send('POST', '/v1/jobs/a/rename', { body: '{"name":"b"}' });
    expect([world.post(path).status, world.state.job('b').successCount]).toEqual([200, 1]);
  });

  it('keeps its key from being deleted', () => {
    expect(jsonIn(called().world.send('DELETE', '/v1/secrets/key')).code).toBe('secret_in_use');
  });
});
