import fc from 'fast-check';
import { expect, it } from 'vitest';
import { LogPosition } from '../../../../../src/executors/kubernetes/log-position.ts';
import { runSeed } from '../../../../support/seed.ts';

interface Line {
  readonly atMs: number;
  readonly text: string;
}

/** The response of a kubelet: the lines in the order of the file, except those before `since`. */
const responseOf = (lines: readonly Line[], since: string | null): Buffer =>
  Buffer.from(
    lines
      .filter(({ atMs }) => since === null || atMs >= Date.parse(since))
      .map(({ atMs, text }) => `${new Date(atMs).toISOString().replace('Z', '000000Z')} ${text}\n`)
      .join(''),
  );

function readAll(position: LogPosition, response: string | Buffer): string {
  const reader = position.reader();
  return Buffer.concat([...reader.read(Buffer.from(response)), ...reader.end()]).toString();
}

it('reads each line once, wherever connections break, even if times are equal or decrease', () => {
  const step = fc.record({
    laterMs: fc.constantFrom(0, 0, 1, 700, 9_000),
    delayMs: fc.constantFrom(0, 0, 1, 1_500),
    text: fc.constantFrom('', 'a', 'b b', 'é', '2026-01-01T00:00:00Z c'),
  });
  const inputs = [fc.array(step), fc.array(fc.nat(400), { maxLength: 5 }), fc.integer({ min: 1, max: 60 })] as const;
  const property = fc.property(...inputs, (steps, cuts, size) => {
    let nowMs = Date.UTC(2026, 0, 1);
    const lines = steps.map(({ laterMs, delayMs, text }) => {
      nowMs += laterMs;
      return { atMs: nowMs - delayMs, text };
    });
    const position = new LogPosition();
    const read: Uint8Array[] = [];
    for (const cut of [...cuts, undefined]) {
      const response = responseOf(lines, position.since).subarray(0, cut);
      const reader = position.reader();
      for (let at = 0; at < response.length; at += size) read.push(...reader.read(response.subarray(at, at + size)));
    }
    expect(Buffer.concat(read).toString()).toBe(lines.map(({ text }) => `${text}\n`).join(''));
  });
  fc.assert(property, { seed: runSeed, numRuns: 500 });
});

it('shows an error of the kubelet once, and continues after it', () => {
  const position = new LogPosition();
  const [first, second] = ['2026-01-01T01:00:10.5+01:00 a\n', '2026-01-01T01:00:11+01:00 b\n'];
  const error = 'unable to retrieve container logs';
  expect(readAll(position, `${first}${error}`)).toBe(`a\n${error}\n`);
  expect(position.since).toBe('2026-01-01T00:00:08Z');
  expect(readAll(position, `${first}${error}\n${second}`)).toBe('b\n');
});

it('reads the new lines of a log that was rotated', () => {
  const position = new LogPosition();
  expect(readAll(position, responseOf([{ atMs: 5_000, text: 'a' }], null))).toBe('a\n');
  expect(readAll(position, responseOf([{ atMs: 5_001, text: 'b' }], position.since))).toBe('b\n');
});
