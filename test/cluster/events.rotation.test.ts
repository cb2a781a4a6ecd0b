import { describe, expect, it } from 'vitest';
import { limits } from '../../actors/api/server/events/event-hub.ts';
import { requestLimits } from '../../actors/api/server/limits.ts';
import type { WebSocketClient } from '../support/api/web-socket-client.ts';
import { waitUntil } from '../support/wait-until.ts';
import { engines } from './support/engines.ts';
import { events, ids, inScene, messagesOf } from './support/event-scene.ts';
import { SharedNode } from './support/shared-node.ts';

describe.each(engines)('events of a node with %s', (engine, options) => {
  const node = new SharedNode(options);

  it('all events reach each client in order, even if the client stops reading for a while', {
    timeout: 90_000,
  }, async () => {
    await inScene(node, async (scene) => {
      expect(scene.node.log).toContain(engine);
      const [reader, stalled] = [await scene.listen(), await scene.listen('?topics=job,launch,execution,output')];
      stalled.pause();
      let mostBytes = 0;
      const buffered = async (): Promise<number> => {
        const bytes = await scene.gauge('event_bytes_buffered');
        mostBytes = Math.max(mostBytes, bytes);
        return bytes;
      };
      // The buffers of the operating system take the first few megabytes.
      await scene.flood(6);
      await waitUntil(async () => (await buffered()) > requestLimits.socketBacklogBytes, {
        what: "the node's buffer for the stalled client is full",
      });
      await scene.writeJobs(200);
      await waitUntil(() => events(reader).filter(({ job }) => job?.startsWith('job')).length === 200, {
        what: 'the other client has received all events',
      });
      expect(await scene.gauge('event_bytes_kept')).toBeLessThanOrEqual(limits.maxRetainedEventBytes);
      await buffered();
      // The limit may be exceeded by one message, and by others that are sent together with it.
      expect(mostBytes).toBeLessThan(requestLimits.socketBacklogBytes + 70_000 + 32_768);
      scene.endFlood();
      const ended = (client: WebSocketClient): number =>
        events(client).filter(({ topic, type }) => topic === 'launch' && type === 'ended').length;
      await waitUntil(() => ended(reader) === 6, { what: 'all runs have ended' });
      stalled.resume();
      await waitUntil(() => ended(stalled) === 6, { what: 'the stalled client has received the ends, too' });
      const kept = (client: WebSocketClient): string[] =>
        events(client)
          .filter(({ topic }) => topic !== 'output')
          .map(({ id }) => id);
      expect(kept(stalled)).toEqual(kept(reader));
      const numbers = ids(stalled).map((id) => id.split('.').map(Number));
      const isGrowing = numbers.every(([index = 0, ordinal = 0], at) => {
        const [before = 0, last = 0] = numbers[at - 1] ?? [];
        return index > before || (index === before && ordinal > last);
      });
      expect(isGrowing).toBe(true);
    });
  });

  it('after a reconnect, events continue after the last one that the client has received', {
    timeout: 90_000,
  }, async () => {
    await inScene(node, async (scene) => {
      const [always, leaver] = [await scene.listen(), await scene.listen()];
      await scene.writeJobs(80);
      await waitUntil(() => events(leaver).length >= 40, { what: 'half of the events' });
      leaver.destroy();
      const had = ids(leaver);
      await scene.writeJobs(80);
      const back = await scene.listen(`?from=${had.at(-1)}`);
      await scene.writeJobs(80);
      await waitUntil(() => events(always).length === scene.written, { what: 'all events' });
      await waitUntil(() => events(back).length === scene.written - had.length, {
        what: 'the reconnected client has received the remaining events',
      });
      expect([...had, ...ids(back)]).toEqual(ids(always));
      await scene.node.restart();
      const last = ids(always).at(-1);
      const later = await scene.listen(`?from=${last}&topics=job`);
      await scene.writeJobs(8);
      await waitUntil(() => events(later).length === 8, { what: 'the events after the restart' });
      const [missed, listening] = messagesOf(later);
      expect(missed).toMatchObject({ type: 'missed', from: last });
      expect(listening).toMatchObject({ type: 'listening', id: missed?.to });
    });
  });

  it('events describe each step of a run, and name the leader', async () => {
    await inScene(node, async (scene) => {
      const client = await scene.listen('?from=1.1');
      const body = JSON.stringify({
        name: 'a',
        schedule: '@manually',
        executor: 'shell',
        executor_config: { command: 'false' },
      });
      await scene.node.request({ method: 'POST', path: '/v1/jobs', body });
      await scene.node.request({ method: 'POST', path: '/v1/jobs/a/run?wait' });
      await scene.node.request({ method: 'DELETE', path: '/v1/jobs/a' });
      await waitUntil(() => events(client).some(({ type }) => type === 'deleted'), { what: 'the last event' });
      const kinds = messagesOf(client).map(({ topic, type }) => `${topic ?? ''} ${type}`);
      expect(kinds.slice(-6)).toEqual([
        'job created',
        'launch began',
        'execution started',
        'execution ended',
        'launch ended',
        'job deleted',
      ]);
      expect(kinds[0]).toBe(' missed');
      const answer = await scene.node.request({ method: 'GET', path: '/v1/events' });
      expect([answer.status, JSON.parse(answer.text).code]).toEqual([426, 'upgrade_required']);
    });
  });
});
