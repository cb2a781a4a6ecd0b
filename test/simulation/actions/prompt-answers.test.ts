import { describe, expect, it } from 'vitest';
import { Cluster } from './harness/cluster.ts';
import { MINUTE_MS } from './harness/starts.ts';

const onA1 = { schedule: '@manually', command: 'work', tags: { node: 'a1' } };
/** These don't end at a whole second, at which a client that polls might notice them by chance. */
const longRunsMs = [3 * MINUTE_MS + 130, 3 * MINUTE_MS + 630];

/** Returns how long ago the latest attempt has ended on its node. */
const sinceEndMs = (cluster: Cluster): number => cluster.nowMs - (cluster.starts.at(-1)?.endMs ?? 0);

describe('a command that waits for minutes ends within 0.1 s after the work', { timeout: 120_000 }, () => {
  it.each(longRunsMs)('with a rerun of %i ms', async (runMs) => {
    const cluster = await Cluster.start({ agents: 1 });
    await cluster.apply({ name: 'work', ...onA1 });
    cluster.script = () => ({ fails: true });
    await cluster.cli('run work');
    cluster.script = () => ({ runMs });
    await cluster.must('rerun --not-done --run --wait');
    expect(sinceEndMs(cluster)).toBeLessThanOrEqual(100);
  });

  it.each(longRunsMs)('with a quick retry after %i ms', async (pauseMs) => {
    const cluster = await Cluster.start({ agents: 1 });
    await cluster.apply({ name: 'work', ...onA1, retries: 1, retry: { interval: `${pauseMs}ms` } });
    cluster.script = ({ attempt }) => ({ fails: attempt === 1, runMs: 1 });
    await cluster.must('run work');
    expect(cluster.starts).toHaveLength(2);
    expect(sinceEndMs(cluster)).toBeLessThanOrEqual(100);
  });
});
