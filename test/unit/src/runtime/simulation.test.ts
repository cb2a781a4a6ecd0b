import { describe, expect, it } from 'vitest';
import { monoMs } from '../../../../src/common/units.ts';
import { limits } from '../../../../src/runtime/router.ts';
import type { GroupSpec, Strategy } from '../../../../src/runtime/supervision.ts';
import {
  type ActorDefinition,
  type AskOutcome,
  localRef,
  type Overflow,
  type Ref,
  type Replies,
} from '../../../../src/runtime/types.ts';
import { makeProbe, type Probe } from '../../../simulation/host/probe.ts';
import { Simulation } from '../../../simulation/host/simulation.ts';
import { simulationRow } from '../../../simulation/host/table.ts';

type CounterMessage =
  | { readonly type: 'add'; readonly by: number }
  | ({ readonly type: 'read' } & Replies<number>)
  | { readonly type: 'hold' }
  | { readonly type: 'fail' }
  | { readonly type: 'timer'; readonly key: string; readonly afterMs: number; readonly tell: Ref<unknown> };

const counter = (
  overflow: Overflow = { policy: 'credit' },
): ActorDefinition<CounterMessage, { start: number }, unknown> => ({
  mailbox: { capacity: 64, overflow },
  start(context, config) {
    let sum = config.start;
    let teller: Ref<unknown> | null = null;
    context.ready();
    return {
      receive(message, reply) {
        switch (message.type) {
          case 'add':
            sum += message.by;
            context.count('additions');
            break;
          case 'read':
            if (reply !== null) context.reply(reply, sum);
            break;
          case 'hold':
            break;
          case 'fail':
            throw new Error('asked to fail');
          case 'timer':
            teller = message.tell;
            context.arm(message.key, monoMs(context.monoNow() + message.afterMs));
            break;
        }
      },
      timer: (key) => {
        if (teller !== null) context.send(teller, { fired: key, at: context.wallNow() });
      },
    };
  },
});

const group = (id: string, strategy: Strategy = 'one_for_one'): GroupSpec => ({
  id,
  strategy,
  intensity: { restarts: 3, withinMs: 10_000 },
  backoff: { firstMs: 10, maxMs: 1_000 },
});

const counterRow = (id: string, groupId = 'work', overflow?: Overflow) =>
  simulationRow({ id, group: groupId, shutdownMs: 1_000, definition: counter(overflow), config: { start: 0 } });

const watched = <Row extends object>(row: Row, hangMs: number | undefined) =>
  hangMs === undefined ? row : { ...row, hangMs };

const started = (events: readonly { type: string }[]) => events.some(({ type }) => type === 'nodeStarted');

function oneNode(seed = 1, placement: 'threads' | 'compact' = 'threads', hangMs?: number) {
  const sim = new Simulation(seed);
  const probe = makeProbe<unknown>('probe', 'work');
  const table = { groups: [group('work')], children: [watched(counterRow('counter'), hangMs), probe.row] };
  const node = sim.addNode('n0', table, () => ({}), { placement });
  sim.runUntil(() => started(node.events));
  return { sim, node, probe, ref: localRef<CounterMessage>('counter') };
}

describe.each(['threads', 'compact'] as const)('a simulated node, placement %s', (placement) => {
  it('delivers messages in order and replies to requests', () => {
    const { sim, node, ref } = oneNode(1, placement);
    const outcomes: AskOutcome<number>[] = [];
    for (let by = 1; by <= 10; by += 1) node.send(ref, { type: 'add', by });
    node.ask<CounterMessage, number>(ref, { type: 'read' }, 1_000, (outcome) => outcomes.push(outcome));
    sim.runUntil(() => outcomes.length > 0);
    expect(outcomes).toEqual([{ ok: true, reply: 55 }]);
    expect(node.metrics.readCounters().get('additions')).toBe(10);
  });

  it('reports exactly one timeout if a request gets no reply by its deadline', () => {
    const { sim, node, ref } = oneNode(2, placement);
    const outcomes: unknown[] = [];
    node.ask(ref, { type: 'hold' }, 50, (outcome) => outcomes.push(outcome));
    sim.runFor(49);
    expect(outcomes).toEqual([]);
    sim.runFor(1_000);
    expect(outcomes).toEqual([{ ok: false, reason: 'timeout' }]);
  });

  it('fails pending requests if an actor dies, and reaches the restarted actor through the same reference', () => {
    const { sim, node, ref } = oneNode(3, placement);
    const outcomes: unknown[] = [];
    node.ask(ref, { type: 'hold' }, 60_000, (outcome) => outcomes.push(outcome));
    node.send(ref, { type: 'fail' });
    sim.runUntil(() => outcomes.length === 1);
    expect(outcomes).toEqual([{ ok: false, reason: 'dead' }]);
    sim.runUntil(() => node.events.some((event) => event.type === 'actorReady' && event.incarnation === 2));
    node.send(ref, { type: 'add', by: 4 });
    node.ask<CounterMessage, number>(ref, { type: 'read' }, 1_000, (outcome) => outcomes.push(outcome));
    sim.runUntil(() => outcomes.length === 2);
    expect(outcomes[1]).toEqual({ ok: true, reply: 4 });
  });

  it('stops its actors in reverse order, and returns the given exit code', () => {
    const { sim, node } = oneNode(4, placement);
    node.stop(7);
    sim.runUntil(() => !node.running);
    expect(node.exitCode).toBe(7);
    const stopped = node.events.flatMap((event) => (event.type === 'actorStopped' ? [event.actor] : []));
    expect(stopped).toEqual(['probe', 'counter']);
  });
});

describe('a simulated thread that hangs', () => {
  const readAfter = (act: (under: ReturnType<typeof oneNode>) => void, hangMs?: number) => {
    const under = oneNode(6, 'threads', hangMs);
    act(under);
    const { sim, node, ref } = under;
    node.send(ref, { type: 'add', by: 3 });
    const answeredAtMs: number[] = [];
    node.ask<CounterMessage, number>(ref, { type: 'read' }, 60_000, () => answeredAtMs.push(sim.nowMs));
    const fromMs = sim.nowMs;
    sim.runUntil(() => answeredAtMs.length > 0);
    return {
      tookMs: sim.nowMs - fromMs,
      incarnations: node.events.filter(({ type }) => type === 'actorReady').length - 2,
    };
  };

  it('a simulated thread handles no messages while it hangs, and all of them afterwards', () => {
    const { tookMs, incarnations } = readAfter(({ node }) => node.hangActor('counter', 5_000));
    expect(incarnations).toBe(0);
    expect(tookMs).toBeGreaterThanOrEqual(5_000);
    expect(tookMs).toBeLessThan(5_010);
  });

  it('a monitored thread that hangs for too long is killed', () => {
    expect(readAfter(({ node }) => node.hangActor('counter', 999), 1_000).incarnations).toBe(0);
    const { sim, node } = oneNode(6, 'threads', 1_000);
    node.hangActor('counter', 5_000);
    sim.runUntil(() => node.events.some((event) => event.type === 'actorReady' && event.incarnation === 2), 2_000);
    expect(node.events).toContainEqual({ type: 'actorKilled', actor: 'counter', incarnation: 1, missed: 'answer' });
  });

  it('no thread is killed if the whole node is suspended', () => {
    const { tookMs, incarnations } = readAfter(({ node }) => node.freeze(5_000), 1_000);
    expect(incarnations).toBe(0);
    expect(tookMs).toBeGreaterThanOrEqual(5_000);
  });
});

describe('a simulated node', () => {
  it('fires timers at their time, not before', () => {
    const { sim, node, probe, ref } = oneNode(5);
    const before = node.wallNow();
    probe.act((context) =>
      context.send(ref, { type: 'timer', key: 'tick', afterMs: 30 * 24 * 3_600_000, tell: probe.ref }),
    );
    sim.runUntil(() => probe.received.length === 1, 31 * 24 * 3_600_000);
    expect(probe.received[0]?.message).toMatchObject({ fired: 'tick' });
    expect(node.wallNow() - before).toBeGreaterThanOrEqual(30 * 24 * 3_600_000);
    expect(node.wallNow() - before).toBeLessThan(30 * 24 * 3_600_000 + 10);
  });

  it('if a full mailbox drops messages, requests fail, and other messages are reported as undeliverable', () => {
    const sim = new Simulation(6);
    const probe = makeProbe<unknown>('probe', 'work');
    const dropping = counterRow('counter', 'work', { policy: 'dropOldest' });
    const node = sim.addNode('n0', { groups: [group('work')], children: [dropping, probe.row] });
    sim.runUntil(() => started(node.events));
    const ref = localRef<CounterMessage>('counter');
    const outcomes: AskOutcome<number>[] = [];
    probe.act((context) => {
      context.ask<CounterMessage, number>(ref, { type: 'read' }, 1_000, (outcome) => outcomes.push(outcome));
      for (let count = 0; count < 100; count += 1) context.send(ref, { type: 'add', by: 1 });
    });
    sim.runUntil(() => outcomes.length === 1);
    expect(outcomes).toEqual([{ ok: false, reason: 'rejected' }]);
    const letters = node.events.flatMap((event) => (event.type === 'deadLetter' ? [event] : []));
    expect(letters).toEqual([
      { type: 'deadLetter', from: 'probe', to: 'counter', messageType: 'add', reason: 'mailbox_full', count: 36 },
    ]);
  });

  it('reports many undeliverable messages together', () => {
    const { sim, node, probe } = oneNode(11);
    const nobody = localRef<unknown>('nobody');
    const letters = () => node.events.flatMap((event) => (event.type === 'deadLetter' ? [event.count] : []));
    const lose = () => probe.act((context) => context.send(nobody, { type: 'lost' }));
    lose();
    sim.runFor(1);
    expect(letters()).toEqual([1]);
    for (let round = 0; round < 10; round += 1) {
      lose();
      sim.runFor(1);
    }
    expect(letters()).toEqual([1]);
    sim.runFor(limits.deadLetterReportMs);
    expect(letters()).toEqual([1, 10]);
  });

  it('delays messages that exceed the credits of an actor, and loses none', () => {
    const sim = new Simulation(7);
    const probe = makeProbe<unknown>('probe', 'work');
    const table = {
      groups: [group('work')],
      children: [counterRow('counter', 'work', { policy: 'credit' }), probe.row],
    };
    const node = sim.addNode('n0', table);
    sim.runUntil(() => started(node.events));
    const ref = localRef<CounterMessage>('counter');
    const outcomes: AskOutcome<number>[] = [];
    probe.act((context) => {
      for (let count = 0; count < 10_000; count += 1) context.send(ref, { type: 'add', by: 1 });
      context.ask<CounterMessage, number>(ref, { type: 'read' }, 60_000, (outcome) => outcomes.push(outcome));
    });
    sim.runUntil(() => outcomes.length === 1);
    expect(outcomes).toEqual([{ ok: true, reply: 10_000 }]);
  });

  it('can crash a thread after a given number of messages, so that all later ones are lost', () => {
    const { sim, node, probe, ref } = oneNode(12);
    let hasDied = false;
    node.crashActorAfterPosts('counter', 1, 'died', () => {
      hasDied = true;
    });
    probe.act((context) => {
      for (const afterMs of [10, 20, 30])
        context.send(ref, { type: 'timer', key: `after ${afterMs}`, afterMs, tell: probe.ref });
    });
    sim.runUntil(() => hasDied);
    sim.runFor(100);
    expect(probe.received.map(({ message }) => message)).toMatchObject([{ fired: 'after 10' }]);
    expect(node.events).toContainEqual(
      expect.objectContaining({ type: 'actorFailed', actor: 'counter', error: 'died' }),
    );
  });

  it('stops with an exit code after too many failures', () => {
    const { sim, node, ref } = oneNode(8);
    for (let incarnation = 1; incarnation <= 4; incarnation += 1) {
      sim.runUntil(() =>
        node.events.some(
          (event) => event.type === 'actorReady' && event.actor === 'counter' && event.incarnation === incarnation,
        ),
      );
      node.send(ref, { type: 'fail' });
    }
    sim.runUntil(() => !node.running);
    expect(node.exitCode).toBe(70);
  });

  it('actors can send messages to other nodes with the same kind of reference as to their own node', () => {
    const { sim, ref } = oneNode(9);
    const other = sim.addNode('n1', { groups: [group('work')], children: [makeProbe('probe', 'work').row] });
    const outcomes: AskOutcome<number>[] = [];
    const remote = { ...ref, node: 'n0' };
    sim.runUntil(() => started(other.events));
    other.send(remote, { type: 'add', by: 5 });
    other.ask<CounterMessage, number>(remote, { type: 'read' }, 1_000, (outcome) => outcomes.push(outcome));
    sim.runUntil(() => outcomes.length === 1);
    expect(outcomes).toEqual([{ ok: true, reply: 5 }]);
  });
});

describe('a simulation', () => {
  const run = (seed: number) => {
    const { sim, node, probe, ref } = oneNode(seed);
    for (let by = 0; by < 50; by += 1) {
      node.send(ref, { type: 'add', by });
      probe.act((context) => context.send(ref, { type: 'add', by: -by }));
    }
    node.crashActor('counter');
    sim.runFor(1_000);
    return sim.traceHash();
  };

  it('a simulation repeats exactly with the same seed', () => {
    expect(run(42)).toBe(run(42));
  });

  it('a simulation runs differently with a different seed', () => {
    expect(new Set([1, 2, 3, 4, 5].map(run)).size).toBe(5);
  });
});

describe('a message for which nobody waits', () => {
  function startNodes() {
    const simulation = new Simulation(1);
    const [sender, local, first, second] = ['sender', 'local', 'first', 'second'].map((id) =>
      makeProbe<string>(id, 'all'),
    );
    const tableOf = (...probes: (Probe<string> | undefined)[]) => ({
      groups: [group('all')],
      children: probes.map((probe) => probe!.row),
    });
    simulation.addNode('a', tableOf(sender, local));
    simulation.addNode('b', tableOf(first));
    simulation.addNode('c', tableOf(second));
    simulation.runFor(100);
    const received = () => [local, first, second].map((probe) => probe!.received.map(({ message }) => message));
    const refs: readonly Ref<string>[] = [
      localRef('local'),
      { actor: 'first', node: 'b' },
      { actor: 'second', node: 'c' },
    ];
    sender!.act((context) => {
      for (const ref of refs) context.sendWithin(250, ref, 'early');
    });
    return { simulation, sender: sender!, refs, received };
  }

  it('arrives after its delay', () => {
    const { simulation, received } = startNodes();
    simulation.runFor(249);
    expect(received()).toEqual([[], [], []]);
    simulation.runFor(10);
    expect(received()).toEqual([['early'], ['early'], ['early']]);
  });

  it('arrives before the next other message to the same thread or node, and wakes up no other node', () => {
    const { simulation, sender, refs, received } = startNodes();
    sender.act((context) => {
      for (const ref of refs.slice(0, 2)) context.send(ref, 'later');
    });
    simulation.runFor(10);
    expect(received()).toEqual([['early', 'later'], ['early', 'later'], []]);
  });
});
