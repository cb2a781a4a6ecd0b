import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it } from 'vitest';
import { type Fault, ThreadNode, type ThreadNodeOptions } from '../../../support/processes/thread-node.ts';
import { sampleOf } from '../../../support/sample.ts';

let running: ThreadNode | null = null;

async function start(options: ThreadNodeOptions): Promise<ThreadNode> {
  running = await ThreadNode.start(options);
  return running;
}

afterEach(async () => {
  await running?.remove();
  running = null;
});

const chain = [{ id: 'first' }, { id: 'second', hasOwnThread: true }, { id: 'third' }];

describe.each(sampleOf(['threads', 'grouped', 'compact'] as const, 2))('a node, placement %s', (placement) => {
  it('starts its actors in order, transfers bytes, replies to requests, and stops in reverse order', async () => {
    const node = await start({ actors: chain, placement });
    await node.seen({ type: 'nodeStarted' });
    node.send('first', { type: 'add', bytes: new Uint8Array(5) });
    expect(await node.ask('first', { type: 'read' })).toMatchObject({
      ok: true,
      reply: { sum: 5, self: { actor: 'first' } },
    });
    expect(await node.ask('second', { type: 'relay', to: 'first', timeoutMs: 10_000 })).toMatchObject({
      ok: true,
      reply: { ok: true, reply: { sum: 5 } },
    });
    expect(await node.stop()).toBe(0);
    expect(node.actorsOf('actorReady')).toEqual(['first', 'second', 'third']);
    expect(node.actorsOf('actorStopped')).toEqual(['third', 'second', 'first']);
  });

  it('notifies each actor when the other actors are ready', async () => {
    const node = await start({ actors: chain, placement });
    await node.seen({ type: 'nodeStarted' });
    expect(await node.ask('second', { type: 'awaitPeer', peer: 'first' })).toEqual({ ok: true, reply: 'first' });
  });

  it('delays messages that exceed the credits of an actor, and loses none', async () => {
    const node = await start({ actors: chain, placement });
    await node.seen({ type: 'nodeStarted' });
    node.send('first', { type: 'flood', to: 'second', count: 20_000 });
    expect(await node.ask('first', { type: 'relay', to: 'second', timeoutMs: 20_000 })).toMatchObject({
      ok: true,
      reply: { ok: true, reply: { sum: 20_000 } },
    });
    expect(node.node.metrics.readCounters().get('fixture_additions')).toBe(20_000);
  });

  it('fails a request at its deadline, and a request to an unknown actor immediately', async () => {
    const node = await start({ actors: chain, placement });
    await node.seen({ type: 'nodeStarted' });
    expect(await node.ask('first', { type: 'hold' }, 1)).toEqual({ ok: false, reason: 'timeout' });
    expect(await node.ask('nobody', { type: 'hold' })).toEqual({ ok: false, reason: 'rejected' });
  });

  it('stops with the exit code that an actor requests', async () => {
    const node = await start({ actors: chain, placement });
    await node.seen({ type: 'nodeStarted' });
    node.send('second', { type: 'stopNode', exitCode: 33 });
    expect(await node.node.ended).toEqual({ exitCode: 33, message: 'told to' });
  });

  it("doesn't restart an actor that fails before the node has started", async () => {
    const node = await start({ actors: [{ id: 'first' }, { id: 'second', config: { startFails: true } }], placement });
    const end = await node.node.ended;
    expect(end.exitCode).toBe(71);
    expect(end.message).toContain('second failed while the node was starting: Error: the start fails');
    expect(node.actorsOf('actorStarting')).toEqual(['first', 'second']);
  });

  it('requests from outside of the actors fail once the node has stopped', async () => {
    const node = await start({ actors: chain, placement });
    await node.seen({ type: 'nodeStarted' });
    const held = node.ask('first', { type: 'hold' });
    await node.stop();
    expect(await held).toEqual({ ok: false, reason: 'dead' });
    expect(await node.ask('first', { type: 'read' })).toEqual({ ok: false, reason: 'dead' });
  });

  it('the node stops with an error message if the ports of an actor cannot be opened', async () => {
    const node = await start({ actors: [{ id: 'first', config: { portsFail: true } }], placement });
    expect((await node.node.ended).message).toContain('the ports do not open');
  });
});

describe('a thread', () => {
  const faults: [Fault, string][] = [
    ['throw', 'thrown in a turn'],
    ['throwOutside', 'thrown outside of a turn'],
    ['rejectPromise', 'rejected and not handled'],
    ['exit', 'exit'],
    ['exhaustMemory', 'memory'],
  ];

  it.each(faults)(
    'a thread that ends after the fault %s fails its requests, is replaced, and is reachable through the same references',
    async (fault, reason) => {
      const thread = { resourceLimits: { maxOldGenerationSizeMb: 32 } };
      const node = await start({ actors: [{ id: 'first', thread }, { id: 'second' }] });
      await node.seen({ type: 'nodeStarted' });
      node.send('first', { type: 'add', bytes: new Uint8Array(1) });
      const held = node.ask('first', { type: 'hold' });
      const relayed = node.ask('second', { type: 'relay', to: 'first', timeoutMs: 20_000 });
      expect(await relayed).toMatchObject({ reply: { ok: true } });
      node.send('first', { type: 'fault', fault });
      expect(await held).toEqual({ ok: false, reason: 'dead' });
      expect(await node.seen({ type: 'actorFailed', actor: 'first' })).toMatchObject({
        error: expect.stringContaining(reason),
      });
      await node.seen({ type: 'actorReady', actor: 'first', incarnation: 2 });
      expect(await node.ask('first', { type: 'read' })).toMatchObject({ ok: true, reply: { sum: 0 } });
      expect(await node.ask('second', { type: 'relay', to: 'first', timeoutMs: 20_000 })).toMatchObject({
        reply: { ok: true, reply: { sum: 0 } },
      });
      expect(node.actorsOf('actorStarting')).toEqual(['first', 'second', 'first']);
      expect(node.node.metrics.readCounters().get('fixture_additions')).toBe(1);
    },
  );

  it("a thread that fails while another thread is loading doesn't end the other thread", async () => {
    const node = await start({ actors: chain });
    await node.seen({ type: 'nodeStarted' });
    node.send('first', { type: 'fault', fault: 'throw' });
    await node.seen({ type: 'actorStarting', actor: 'first', incarnation: 2 });
    node.send('second', { type: 'fault', fault: 'throw' });
    for (const actor of ['first', 'second']) await node.seen({ type: 'actorReady', actor, incarnation: 2 });
    expect(await node.ask('second', { type: 'relay', to: 'first', timeoutMs: 20_000 })).toMatchObject({
      reply: { ok: true, reply: { sum: 0 } },
    });
    expect(node.actorsOf('actorFailed')).toEqual(['first', 'second']);
  });

  it('a thread in an endless loop is killed at its shutdown deadline', async () => {
    const node = await start({ actors: [{ id: 'first', shutdownMs: 100 }, { id: 'second' }] });
    await node.seen({ type: 'nodeStarted' });
    const held = node.ask('first', { type: 'fault', fault: 'loop' });
    expect(await node.stop()).toBe(0);
    expect(await held).toEqual({ ok: false, reason: 'dead' });
    expect(node.actorsOf('actorKilled')).toEqual(['first']);
  });

  it('a monitored thread in an endless loop is killed and replaced', async () => {
    const node = await start({ actors: [{ id: 'first', hangMs: 200 }] });
    await node.seen({ type: 'nodeStarted' });
    expect(await node.ask('first', { type: 'fault', fault: 'loop' })).toEqual({ ok: false, reason: 'dead' });
    await node.seen({ type: 'actorReady', actor: 'first', incarnation: 2 });
    expect(node.events).toContainEqual({ type: 'actorKilled', actor: 'first', incarnation: 1, missed: 'answer' });
  });

  it('a monitored thread is not killed while its pings wait behind many short turns', async () => {
    const node = await start({ actors: [{ id: 'first', hangMs: 600 }] });
    await node.seen({ type: 'nodeStarted' });
    for (let turn = 0; turn < 200; turn += 1) node.send('first', { type: 'block', durationMs: 10 });
    expect(await node.ask('first', { type: 'read' }, 60_000)).toMatchObject({ ok: true });
    expect(node.actorsOf('actorKilled')).toEqual([]);
  });

  it('a thread that never becomes ready is killed at its start deadline', async () => {
    const node = await start({ actors: [{ id: 'first', startMs: 100, config: { neverReady: true } }] });
    expect(await node.node.ended).toEqual({ exitCode: 71, message: expect.stringMatching(/ready in time.*host$/) });
    expect(node.actorsOf('actorKilled')).toEqual(['first']);
  });

  it('a thread that must not be killed ends the process if it misses its deadline', () => {
    const script = fileURLToPath(new URL('../../../fixtures/runtime/unstoppable-node.mjs', import.meta.url));
    const { status, signal, stdout } = spawnSync(process.execPath, [script], { encoding: 'utf8' });
    expect([status, signal]).toEqual('execve' in process ? [72, null] : [null, 'SIGKILL']);
    expect(stdout).toContain('api missed its deadline to stop, so the process exits');
  });
});

describe('a store shared by two threads', () => {
  it('a store retains acknowledged writes when the thread that writes dies, and the other thread can still read', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-store-'));
    const module = new URL('../../../fixtures/runtime/store-actor.mjs', import.meta.url);
    const actors = [
      { id: 'writer', module, config: { directory, mode: 'write' } },
      { id: 'reader', module, config: { directory, mode: 'read' } },
    ];
    const node = await start({ actors });
    await node.seen({ type: 'nodeStarted' });
    for (let incarnation = 1; incarnation <= 3; incarnation += 1) {
      await node.seen({ type: 'actorReady', actor: 'writer', incarnation });
      for (let value = incarnation; value < incarnation + 20; value += 1) {
        expect(await node.ask('writer', { type: 'write', value })).toEqual({ ok: true, reply: true });
        expect(await node.ask('reader', { type: 'read' })).toEqual({ ok: true, reply: value });
      }
      const held = node.ask('writer', { type: 'hold' });
      node.send('writer', { type: 'fault', fault: 'throw' });
      expect(await held).toEqual({ ok: false, reason: 'dead' });
    }
    expect(await node.ask('reader', { type: 'read' })).toEqual({ ok: true, reply: 22 });
    expect(await node.stop()).toBe(0);
    rmSync(directory, { recursive: true });
  });
});

describe('the restart strategy rest_for_one', () => {
  it('rest_for_one stops the actors that depend on the failed one in reverse order, and then restarts all in order', async () => {
    const node = await start({ actors: chain, strategy: 'rest_for_one' });
    await node.seen({ type: 'nodeStarted' });
    node.send('second', { type: 'fault', fault: 'throw' });
    await node.seen({ type: 'actorReady', actor: 'third', incarnation: 2 });
    expect(node.actorsOf('actorStopped')).toEqual(['third']);
    expect(node.actorsOf('actorStarting')).toEqual(['first', 'second', 'third', 'second', 'third']);
  });
});

describe('a restart limit', () => {
  it('the node stops with exit code 70 if the actors of a group fail more often than allowed', async () => {
    const node = await start({ actors: [{ id: 'first' }], restarts: 1 });
    await node.seen({ type: 'nodeStarted' });
    node.send('first', { type: 'fault', fault: 'throw' });
    await node.seen({ type: 'actorReady', actor: 'first', incarnation: 2 });
    node.send('first', { type: 'fault', fault: 'throw' });
    expect((await node.node.ended).exitCode).toBe(70);
  });
});

describe('the log of a node', () => {
  it('the log contains the last lines of a failing thread, and fatal errors', async () => {
    const node = await start({ actors: [{ id: 'first' }] });
    await node.seen({ type: 'nodeStarted' });
    node.send('first', { type: 'fatal' });
    node.send('first', { type: 'fault', fault: 'exit' });
    await node.seen({ type: 'actorReady', actor: 'first', incarnation: 2 });
    await node.stop();
    const lines = node.logLines();
    expect(lines).toContainEqual(
      expect.objectContaining({ level: 60, node: 'n0', actor: 'first', msg: 'the last words' }),
    );
    expect(lines).toContainEqual(
      expect.objectContaining({ level: 40, node: 'n0', actor: 'first', msg: 'about to fail', fault: 'exit' }),
    );
    expect(lines).toContainEqual(expect.objectContaining({ msg: 'started', opened: true }));
  });
});

describe('an actor that is a guest on the thread of another one', () => {
  const actors = [{ id: 'first' }, { id: 'host' }, { id: 'guest', guestOf: 'host' }];
  const sumOf = (node: ThreadNode) => node.ask('guest', { type: 'relay', to: 'host', timeoutMs: 10_000 });

  it('is killed when it hangs for its own time limit, even if its host may take longer', async () => {
    const node = await start({
      actors: [
        { id: 'host', hangMs: 3_600_000 },
        { id: 'guest', guestOf: 'host', hangMs: 200 },
      ],
    });
    await node.seen({ type: 'nodeStarted' });
    node.send('guest', { type: 'fault', fault: 'loop' });
    await node.seen({ type: 'actorReady', actor: 'guest', incarnation: 2 });
    expect(node.actorsOf('actorKilled')).toEqual(['guest']);
  });

  it('is not blamed for a long turn of its host', async () => {
    const node = await start({
      actors: [
        { id: 'host', hangMs: 900 },
        { id: 'guest', guestOf: 'host', hangMs: 200 },
      ],
    });
    await node.seen({ type: 'nodeStarted' });
    node.send('host', { type: 'fault', fault: 'loop' });
    await node.seen({ type: 'actorReady', actor: 'guest', incarnation: 2 });
    expect(node.actorsOf('actorKilled')).toEqual(['host']);
  });

  it('fails and restarts alone, and stops before its host', async () => {
    const node = await start({ actors });
    await node.seen({ type: 'nodeStarted' });
    node.send('host', { type: 'add', bytes: new Uint8Array(5) });
    await node.ask('host', { type: 'read' });
    node.send('guest', { type: 'fault', fault: 'throw' });
    await node.seen({ type: 'actorReady', actor: 'guest', incarnation: 2 });
    expect(await sumOf(node)).toMatchObject({ reply: { reply: { sum: 5 } } });
    expect(await node.stop()).toBe(0);
    expect([node.actorsOf('actorFailed'), node.actorsOf('actorStopped')]).toEqual([
      ['guest'],
      ['guest', 'host', 'first'],
    ]);
  });

  it.each([
    ['host', 'throw'],
    ['guest', 'exit'],
  ] as const)('restarts after its host if the %s ends the thread with %s', async (actor, fault) => {
    const node = await start({ actors });
    await node.seen({ type: 'nodeStarted' });
    node.send(actor, { type: 'fault', fault });
    await node.seen({ type: 'actorReady', actor: 'guest', incarnation: 2 });
    expect(node.actorsOf('actorReady').slice(3)).toEqual(['host', 'guest']);
    expect(await sumOf(node)).toMatchObject({ reply: { ok: true } });
  });
});
