import { expect, it } from 'vitest';
import { LiveOutput } from '../../../../actors/executor/core/live-output.ts';
import { type AttemptId, monoMs, wallNs } from '../../../../src/common/units.ts';
import { outputLimits } from '../../../../src/state/outputs/limits.ts';

it('output beyond what is stored is only streamed while somebody follows it', () => {
  const id = '1-a' as AttemptId;
  const live = new LiveOutput();
  let nowMs = monoMs(0);
  /** Writes 0.5 MB in each of ten seconds, and returns how many bytes the node has sent. */
  const sentBytes = (): number => {
    let bytes = 0;
    for (let step = 0; step < 200; step += 1) {
      const now = { monoMs: nowMs, wallNs: wallNs(BigInt(nowMs) * 1_000_000n) };
      live.add(id, new Uint8Array(25_000), now, { isShown: true, keptBytes: 250_000 });
      nowMs = monoMs(nowMs + outputLimits.liveOutputMs);
      live.takeDue(nowMs, ({ chunk }) => {
        bytes += chunk.length;
      });
    }
    return bytes;
  };
  const glimpses = 512;
  expect([sentBytes(), sentBytes()]).toEqual([250_000 + 4 * glimpses, 5 * glimpses]);
  live.watch(id, null, () => undefined);
  expect(sentBytes()).toBeGreaterThanOrEqual(5_000_000);
  live.unwatchOne(id);
  expect(sentBytes()).toBe(5 * glimpses);
  live.watchAll(true);
  expect(sentBytes()).toBeGreaterThanOrEqual(5_000_000);
});
