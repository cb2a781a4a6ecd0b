import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { limits } from '../../actors/api/server/events/event-hub.ts';
import { requestLimits } from '../../actors/api/server/limits.ts';
import type { WebSocketClient } from '../support/api/web-socket-client.ts';
import { waitUntil } from '../support/wait-until.ts';
import { engines } from './support/engines.ts';
import { type EventScene, events, ids, inScene, type Message, messagesOf } from './support/event-scene.ts';
import { SharedNode } from './support/shared-node.ts';

const OUTPUT = '?topics=output';
const EVERYTHING = '?topics=job,launch,execution,output';

/** The whole output fits into a single event, so no part of it may be skipped, even on a slow machine. */
const LINES = 600;
const line = (at: number): string => `${at} ${'x'.repeat(90)}\n`;
const written = Array.from({ length: LINES }, (_, at) => line(at)).join('');

/** Returns shell code that writes these lines, pauses after every tenth, and finally creates `file`. */
const writeLines = (file: string): string =>
  `i=0; while [ $i -lt ${LINES} ]; do echo "$i ${'x'.repeat(90)}"; i=$((i+1)); ` +
  `[ $((i % 10)) -gt 0 ] || sleep 0.02; done; touch ${file}`;

/** Combines the output from the events of several connections. Throws an error if a part is missing or repeated. */
function assembled(...clients: readonly WebSocketClient[]): string {
  let text = '';
  for (const event of clients.flatMap(events)) {
    if (event.topic !== 'output') continue;
    if (event.offset !== text.length)
      throw new Error(`an event has the offset ${event.offset}, but ${text.length} bytes were received before`);
    text += event.text;
  }
  return text;
}

const lastId = (client: WebSocketClient): string => messagesOf(client).findLast(({ id }) => id !== undefined)?.id ?? '';

const isOther = ({ topic }: Message): boolean => topic !== 'output';
const ends = (client: WebSocketClient): number =>
  events(client).filter(({ topic, type }) => topic === 'launch' && type === 'ended').length;

const fileIn = (scene: EventScene, name: string): string => path.join(scene.folder, name);

describe.each(engines)('output events of a node with %s', (_engine, options) => {
  const node = new SharedNode(options);

  it('after a reconnect, a client receives all output events exactly once, even if another client never reads', async () => {
    await inScene(node, async (scene) => {
      const [always, leaver, stalled] = [
        await scene.listen(EVERYTHING),
        await scene.listen(EVERYTHING),
        await scene.listen(EVERYTHING),
      ];
      stalled.pause();
      const done = fileIn(scene, 'done');
      await scene.run('noisy', writeLines(done));
      await waitUntil(() => assembled(leaver).length > 5_000, { what: 'a part of the output' });
      leaver.destroy();
      const had = ids(leaver);
      await waitUntil(() => assembled(always).length > assembled(leaver).length + 5_000, {
        what: 'more of the output',
      });
      const back = await scene.listen(`${EVERYTHING}&from=${had.at(-1)}`);
      await waitUntil(() => ends(always) === 1 && ends(back) === 1, { what: 'both clients have received the end' });
      expect([...had, ...ids(back)]).toEqual(ids(always));
      expect(assembled(leaver, back) === written).toBe(true);
      expect(assembled(always) === written).toBe(true);
      stalled.resume();
      await waitUntil(() => ends(stalled) === 1, { what: 'the stalled client has received the end, too' });
      expect(ids(stalled)).toEqual(ids(always));
    });
  });

  it('output events are retained for a client that reconnects in time, even if it is the only one', async () => {
    await inScene(node, async (scene) => {
      const first = await scene.listen(OUTPUT);
      const beforeRun = lastId(first);
      const [done, go] = [fileIn(scene, 'done'), fileIn(scene, 'go')];
      await scene.run('noisy', `while [ ! -e ${go} ]; do echo -n; sleep 0.02; done; ${writeLines(done)}`);
      writeFileSync(go, '');
      await waitUntil(() => assembled(first).length > 5_000, { what: 'a part of the output' });
      first.destroy();
      await waitUntil(() => existsSync(done), { what: 'the job has written the rest, while no client is connected' });
      await waitUntil(async () => (await scene.gauge('event_clients')) === 0, {
        what: 'the node has noticed that the client is disconnected',
      });
      const back = await scene.listen(`${OUTPUT}&from=${lastId(first)}`);
      await waitUntil(() => assembled(first, back).length >= written.length, { what: 'the rest of the output' });
      expect(assembled(first, back) === written).toBe(true);
      expect(messagesOf(back).filter(({ type }) => type === 'missed')).toEqual([]);
      // The next test shares the node, and must not receive the end of this run.
      const last = await scene.listen(`${EVERYTHING}&from=${beforeRun}`);
      await waitUntil(() => ends(last) === 1, { what: 'the run has ended' });
    });
  });

  it('output events use a limited amount of memory, even if a client never reads', {
    timeout: 120_000,
  }, async () => {
    await inScene(node, async (scene) => {
      const [reader, stalled] = [await scene.listen(), await scene.listen(EVERYTHING)];
      stalled.pause();
      const drain = await scene.listen(OUTPUT);
      let heardBytes = 0;
      let heard = 0;
      await scene.flood(8);
      // More than the retained events and the buffers of the operating system can hold for the stalled client.
      const enough = limits.maxRetainedOutputEventBytes * 2.5;
      await waitUntil(
        async () => {
          for (; heard < drain.texts.length; heard += 1) heardBytes += drain.texts[heard]?.length ?? 0;
          expect(await scene.gauge('event_output_bytes_kept')).toBeLessThanOrEqual(limits.maxRetainedOutputEventBytes);
          const most = requestLimits.socketBacklogBytes + 70_000 + 32_768;
          expect(await scene.gauge('event_bytes_buffered')).toBeLessThan(most * 2);
          return heardBytes > enough;
        },
        { what: 'enough output was received', deadlineMs: 80_000, intervalMs: 100, seen: () => String(heardBytes) },
      );
      scene.endFlood();
      await waitUntil(() => ends(reader) === 8, { what: 'all runs have ended' });
      stalled.resume();
      await waitUntil(() => ends(stalled) === 8, { what: 'the stalled client has received the ends, too' });
      const others = (client: WebSocketClient): string[] =>
        events(client)
          .filter(isOther)
          .map(({ id }) => id);
      expect(others(stalled)).toEqual(others(reader));
      const missed = messagesOf(stalled).filter((message) => message.type === 'missed');
      expect(missed.map(({ topics }) => topics)).toEqual(missed.map(() => ['output']));
      expect(missed.length).toBeGreaterThan(0);
    });
  });

  it('output events from before a restart of the node are reported as missed', async () => {
    await inScene(node, async (scene) => {
      const first = await scene.listen(OUTPUT);
      await scene.run('short', 'echo before');
      await waitUntil(() => events(first).length === 1, { what: 'the output' });
      const from = lastId(first);
      await scene.node.restart();
      const back = await scene.listen(`${OUTPUT}&from=${from}`);
      await scene.run('short', 'echo after');
      await waitUntil(() => events(back).length === 1, { what: 'the output after the restart' });
      const [missed, listening, chunk] = messagesOf(back);
      expect(missed).toMatchObject({ type: 'missed', from, to: listening?.id });
      expect(chunk?.text).toBe('after\n');
    });
  });
});
