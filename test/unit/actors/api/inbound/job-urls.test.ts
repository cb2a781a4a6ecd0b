import { describe, expect, it } from 'vitest';
import { InboundWorld, jsonIn } from '../../../../support/api/inbound-world.ts';

const heartbeat = { schedule: '@daily', heartbeat: {} };

/** A deletion can only be undone if a client has made it. */
function worldWith(job: Readonly<Record<string, unknown>>): InboundWorld {
  const world = new InboundWorld(job);
  world.signature = { by: { who: 'ann', from: '127.0.0.1', atMs: world.state.nowMs }, keepsFormer: true };
  return world;
}

describe.each([
  ['heartbeat', heartbeat],
  ['webhook', { trigger: {}, executor: 'shell', executor_config: { command: 'deploy' } }],
])('the URL of a deleted %s', (_, job) => {
  it('works again when the deletion is undone', () => {
    const world = worldWith(job);
    world.send('DELETE', '/v1/jobs/a');
    expect(world.post('').status).toBe(404);
    world.send('POST', '/v1/jobs/a/changes/latest/undo');
    expect(world.post('').status).toBe(200);
  });

  it('works again when a bulk change is undone', () => {
    const world = worldWith(job);
    const { id } = jsonIn(world.send('POST', '/v1/bulk-changes', { body: '{"action":"delete","names":["a"]}' }));
    expect(world.post('').status).toBe(404);
    world.uuid = '3de66b1e';
    world.send('POST', `/v1/bulk-changes/${id}/undo`);
    expect(world.post('').status).toBe(200);
  });

  it('is not given to a new job with the same name', () => {
    const world = worldWith(job);
    world.send('DELETE', '/v1/jobs/a');
    world.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'a', ...job }) });
    expect(world.post('').status).toBe(404);
  });
});

it('a restored job does not take its former URL away from another job', () => {
  const world = worldWith(heartbeat);
  world.send('DELETE', '/v1/jobs/a');
  world.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'b', ...heartbeat }) });
  world.send('POST', '/v1/jobs/b/url', { body: JSON.stringify({ uuid: world.path.split('/').at(-1) }) });
  world.send('POST', '/v1/jobs/a/changes/latest/undo');
  world.post('');
  expect(['a', 'b'].map((job) => world.state.attemptsOfJob(job).length)).toEqual([0, 1]);
});
