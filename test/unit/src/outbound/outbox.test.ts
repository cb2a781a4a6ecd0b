import { describe, expect, it } from 'vitest';
import { type AttemptId, monoMs, nodeName, wallMs } from '../../../../src/common/units.ts';
import { type BulkMessage, limits, Outbox } from '../../../../src/outbound/outbox.ts';
import { PIECE_BYTES, Tunnel, limits as tunnelLimits } from '../../../../src/outbound/tunnel.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';

const server = nodeName('s1');
const STEP_MS = 50;
const ONE_MBIT = 125_000;

/** An agent and its server. The network between them buffers any number of bytes, and only the way up is slow. */
class Line {
  readonly agent = new Tunnel('agent', monoMs(0));
  readonly outbox: Outbox;
  /** The messages that the server has received, with their time. */
  readonly arrived: { readonly name: string; readonly bytes: number; readonly atMs: number }[] = [];
  readonly faults: unknown[] = [];
  nowMs = monoMs(0);
  readonly #server = new Tunnel('server', monoMs(0));
  readonly #bytesPerStep: number;
  #buffered = Buffer.alloc(0);

  constructor(bytesPerSecond: number) {
    this.#bytesPerStep = (bytesPerSecond * STEP_MS) / 1_000;
    this.outbox = new Outbox(this.agent);
    this.#server.sendWelcome({ server, serial: 1, nowMs: wallMs(0), commandLevel }, this.nowMs);
    this.pass(STEP_MS);
  }

  add(kind: BulkMessage['kind'], attempt: string, bytes: number): void {
    const message = Buffer.from(`${kind} ${attempt}`.padEnd(bytes));
    this.outbox.add({ kind, attempt: attempt as AttemptId, server, message }, this.nowMs);
  }

  renewLease(): void {
    this.agent.send({ type: 'relayed', server, message: Buffer.from('lease') });
  }

  get names(): readonly string[] {
    return this.arrived.map(({ name }) => name);
  }

  pass(durationMs: number): void {
    for (let passedMs = 0; passedMs < durationMs; passedMs += STEP_MS) this.#step();
  }

  #step(): void {
    this.nowMs = monoMs(this.nowMs + STEP_MS);
    const all = Buffer.concat([this.#buffered, this.agent.takeOutput(this.nowMs) ?? new Uint8Array(0)]);
    this.#buffered = all.subarray(this.#bytesPerStep);
    for (const event of this.#server.receive(all.subarray(0, this.#bytesPerStep), this.nowMs)) {
      if (event.type === 'fault') this.faults.push(event);
      if (event.type !== 'relayed') continue;
      const name = Buffer.from(event.message).toString().trimEnd();
      this.arrived.push({ name, bytes: event.message.length, atMs: this.nowMs });
    }
    for (const event of this.agent.receive(this.#server.takeOutput(this.nowMs) ?? new Uint8Array(0), this.nowMs))
      if (event.type === 'answered') this.outbox.confirmed(event.number, this.nowMs);
  }
}

describe('on a line of 1 Mbit/s', () => {
  it('a lease and a result overtake a flood of output', () => {
    const line = new Line(ONE_MBIT);
    for (let step = 0; step < 400; step += 1) {
      line.add('live', 'chatty', 25_000);
      line.pass(STEP_MS);
    }
    line.renewLease();
    line.add('result', 'quiet', 100);
    line.pass(2_000);
    expect(line.names.filter((name) => name !== 'live chatty')).toEqual(['lease', 'result quiet']);
    line.pass(6_000);
    const count = line.arrived.length;
    line.pass(6_000);
    expect(line.arrived.length, 'old output was dropped').toBe(count);
  });

  it('a lease overtakes the longest result, which arrives once and whole although it is repeated', () => {
    const line = new Line(ONE_MBIT);
    line.add('soFar', 'followed', 200_000);
    for (let round = 0; round < 6; round += 1) {
      line.add('result', 'long', 4 << 20);
      line.renewLease();
      line.pass(2_000);
      expect(line.names).toEqual(Array(round + 1).fill('lease'));
      line.pass(3_000);
    }
    line.pass(60_000);
    expect(line.arrived.slice(6)).toMatchObject([
      { name: 'result long', bytes: 4 << 20 },
      { name: 'soFar followed', bytes: 200_000 },
    ]);
  });

  it('a result is repeated if the first one has arrived, but not if it is stored', () => {
    const line = new Line(ONE_MBIT);
    line.add('result', 'a', 100_000);
    line.pass(5_000);
    for (const attempt of ['a', 'b']) line.add('result', attempt, 100_000);
    line.outbox.committed(['b' as AttemptId]);
    line.pass(5_000);
    expect(line.names).toEqual(['result a', 'result a']);
  });

  it('a short rest of an output stays in front of its result, and a long one is dropped', () => {
    const line = new Line(ONE_MBIT);
    line.add('result', 'first', 200_000);
    for (const [attempt, bytes] of [
      ['short', 100],
      ['long', 200_000],
    ] as const) {
      line.add('last', attempt, bytes);
      line.add('result', attempt, 100);
    }
    line.pass(10_000);
    expect(line.names).toEqual(['result first', 'last short', 'result short', 'result long']);
  });
});

describe('on a fast line', () => {
  it('messages stay in order, and the window grows', () => {
    const line = new Line(1_000 * ONE_MBIT);
    line.add('live', 'a', 1_000);
    line.add('result', 'b', 1_000);
    line.renewLease();
    line.add('result', 'c', 4 * limits.maxWindowBytes);
    line.pass(10 * STEP_MS);
    expect(line.names).toEqual(['live a', 'result b', 'lease', 'result c']);
  });

  it('the server gives up on a message that never ends', () => {
    const line = new Line(10_000 * ONE_MBIT);
    for (let count = 0; count <= tunnelLimits.tunnelFrameBytes / PIECE_BYTES; count += 1)
      line.agent.send({ type: 'piece', lane: 'outputs', server, bytes: new Uint8Array(1), isLast: false });
    line.pass(STEP_MS);
    expect(line.faults).toHaveLength(1);
  });
});
