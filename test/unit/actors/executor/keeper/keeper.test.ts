import { describe, expect, it } from 'vitest';
import { Keeper } from '../../../../../actors/executor/keeper/keeper.ts';
import {
  type KeeperEvent,
  keeperEvent,
  keeperOrder,
  storedResult,
} from '../../../../../actors/executor/keeper/messages.ts';
import { type AttemptId, type Stamp, wallNs } from '../../../../../src/common/units.ts';
import { systemTimers } from '../../../../../src/platform/timers.ts';
import type { AttemptEvents, Executor } from '../../../../../src/state/jobs/executors.ts';
import { encodeText } from '../../../../../src/state/outputs/outputs.ts';
import { MemoryLink } from '../../../../support/fakes/memory-link.ts';
import { readSources } from '../../../../support/repository/source-tree.ts';

const id = '7-n0' as AttemptId;
const facts = { id, stamp: 7n as Stamp, cause: 'schedule', outputLimitBytes: 9, needsLease: true } as const;
const line = encodeText('a\n');
const result = { success: false, error: 'exit status 3', output: line, droppedBytes: 0, exitCode: 3 };

/** Returns a keeper with one running attempt. */
function open() {
  const jobs: AttemptEvents[] = [];
  const state = { hasExited: false, stored: new Set<string>() };
  const executor: Executor = {
    start: (_, events) => {
      jobs.push(events);
      return { stop: () => undefined };
    },
    close: (done) => done(),
  };
  const keeper = new Keeper({
    results: {
      write: (stored) => state.stored.add(stored.facts.id).has(id),
      delete: (deleted) => void state.stored.delete(deleted),
    },
    executors: new Map([['shell', executor]]),
    timers: systemTimers,
    machineMs: () => 0,
    wallNowNs: () => wallNs(5n),
    exit: () => {
      state.hasExited = true;
    },
  });
  const connect = () => {
    const link = new MemoryLink(keeperOrder, keeperEvent, (deliver) => deliver());
    const ofKeeper = link.openOtherEnd((deliver) => deliver());
    const events: KeeperEvent[] = [];
    link.listen({ received: (event) => void events.push(event), closed: () => undefined });
    keeper.connect(ofKeeper);
    return { link, ofKeeper, events };
  };
  const node = connect();
  const work = JSON.stringify({ executor: 'shell', request: { config: {} }, secrets: [], recording: null });
  node.link.send({ type: 'start', facts, work });
  return { keeper, node, connect, state, job: jobs[0] ?? expect.fail('the attempt must start') };
}

describe('a keeper', () => {
  it('holds a result until a node has journalled it, and exits when that node is gone', () => {
    const { node, connect, state, job } = open();
    job.ended(result);
    node.link.close();
    const next = connect();
    next.link.send({ type: 'follow', id });
    expect(next.events.at(-1)).toMatchObject({ type: 'ended', result, finishedAtNs: 5n });
    next.link.send({ type: 'forget', ids: [id] });
    expect(state.hasExited).toBe(false);
    next.link.close();
    expect(state.hasExited).toBe(true);
  });

  it('writes a result to the disk when its node goes away without taking it, and deletes it later', () => {
    const { node, connect, state, job } = open();
    job.ended(result);
    expect([...state.stored]).toEqual([]);
    node.link.close();
    expect([...state.stored]).toEqual([id]);
    connect().link.send({ type: 'forget', ids: [id] });
    expect([...state.stored]).toEqual([]);
  });

  it('writes a result to the disk before it exits, even if it has sent it to a node', () => {
    const { keeper, state, job } = open();
    keeper.terminate(0);
    job.ended(result);
    expect(state).toEqual({ hasExited: true, stored: new Set([id]) });
  });

  it('only counts the output that a slow node cannot receive', () => {
    const { node, job } = open();
    node.ofKeeper.isCongested = true;
    job.output(line);
    job.output(line);
    node.ofKeeper.isCongested = false;
    node.ofKeeper.listener?.drained?.();
    job.output(line);
    expect(node.events.slice(1)).toMatchObject([
      { type: 'skipped', writtenBytes: 4, writtenLines: 2 },
      { chunk: line },
    ]);
  });

  it('loads no code after its start', () => {
    const sources = new Map(readSources('src', 'actors').map((file) => [file.path, file]));
    const loaded = new Set(['actors/executor/keeper/main.ts']);
    for (const path of loaded)
      for (const { target, typeOnly } of sources.get(path)?.imports ?? [])
        if (target !== null && !typeOnly) loaded.add(target);
    expect(loaded).toContain('src/executors/container/engine.ts');
    expect([...loaded].filter((path) => /\bimport\(|new Worker\(/.test(sources.get(path)?.text ?? ''))).toEqual([]);
  });
});

// Keepers that are running during an upgrade use these forms. Never change them.
describe('version 1 of the protocol', () => {
  it.each([
    [
      [1, 1, 20, [[[id, 7n, 'schedule', 9, true], false]]],
      { type: 'hello', protocol: 1, leaseEndMs: 20, attempts: [{ facts, hasEnded: false }] },
    ],
    [[2, id, [4, 5, 'b']], { type: 'started', id, process: { pid: 4, startTicks: 5, bootId: 'b' } }],
    [[3, id, line], { type: 'output', id, chunk: line }],
    [[4, id, line, 6, 3, Uint8Array.of(0, 1)], { type: 'skipped', id, tail: line, writtenBytes: 6, writtenLines: 3 }],
    [
      [5, id, [false, 'exit status 3', line, 0, true, 3, ['signal', 'killed'], 137, 'r', null, null, 8], 5n, true],
      {
        type: 'ended',
        result: { ...result, isFinal: true, way: { code: 'signal' }, shellCode: 137, remark: 'r', droppedLines: 8 },
        finishedAtNs: 5n,
        isRevoked: true,
      },
    ],
  ])('reads event %#', (plain, event) => {
    expect(keeperEvent.read(plain, '')).toMatchObject(event);
  });

  it('reads a stored result', () => {
    const plain = [[id, 7n, 'schedule', 9, true], [[5, id, [true, '', line, 0], 5n, false, 'keeper']]];
    expect(storedResult.read(plain, '')).toMatchObject({ facts, events: [{ type: 'ended', stoppedBy: 'keeper' }] });
  });

  it.each([
    [{ type: 'stop', id, graceMs: 10 }, [2, id, 10]],
    [{ type: 'follow', id }, [3, id]],
    [{ type: 'forget', ids: [id] }, [4, [id]]],
    [{ type: 'lease', leaseEndMs: 20 }, [5, 20]],
  ] as const)('writes %j', (order, plain) => {
    expect(keeperOrder.write(order, '')).toEqual(plain);
  });
});
