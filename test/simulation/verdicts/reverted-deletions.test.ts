import { describe, expect, it, vi } from 'vitest';
import { DAY_MS } from '../actions/harness/starts.ts';
import { URL_SECRET } from '../actions/table/stage.ts';
import { dump, Nights } from './nights.ts';

vi.setConfig({ testTimeout: 300_000 });

const hook = { name: 'deploy', trigger: { from: 'url' }, command: 'deploy', node: 's1' };
const other = { name: 'other', schedule: '@manually', command: 'other' };
const failing = { ...dump, per_node: true };

/** `dump` has failed for a night, and a delivery waits for `deploy`. */
async function withOwedWork(): Promise<Nights> {
  const nights = await Nights.with(failing, hook, other);
  const { cluster } = nights;
  cluster.script = ({ job }) => ({ fails: job === 'dump' });
  await nights.pass();
  await cluster.ask('POST', '/v1/jobs/deploy/url', { uuid: URL_SECRET });
  await nights.do('pause deploy --until 1h');
  await cluster.request('POST', `/hooks/${URL_SECRET}`, { commit: 1 });
  return nights;
}

describe('when a commit that has removed jobs is reverted', () => {
  it('their URLs and their work are back, and the delivery that had waited is only listed', async () => {
    const nights = await withOwedWork();
    const { cluster } = nights;
    await cluster.apply([other], '--prune');
    const { text } = await cluster.apply([failing, hook, other], '--prune');
    expect(text).toMatch(/^\+ deploy\n +undoes its deletion/m);
    await nights.at(5);
    expect(await nights.listed()).toEqual(['deploy 1', 'dump@o1 1', 'dump@o2 1']);
    expect(await nights.verdict('dump')).toBe('failed');
    expect(nights.successes('deploy')).toEqual([]);
    expect((await cluster.request('POST', `/hooks/${URL_SECRET}`, { commit: 2 })).status).toBeLessThan(300);
    expect((await cluster.apply([failing, hook, other], '--prune')).text).toContain('3 unchanged');
  });

  it.each([true, false])('the output is back, and nothing calls the job new (per_node: %s)', async (perNode) => {
    const job = { ...dump, per_node: perNode };
    const nights = await Nights.with(job, other);
    const { cluster } = nights;
    cluster.script = () => ({ fails: true, output: 'disk full' });
    await nights.pass();
    await cluster.apply([other], '--prune');
    await cluster.apply([job, other], '--prune');
    await cluster.runFor(40_000);
    const texts = [await nights.do('status dump'), await nights.do('why dump')].join('');
    expect(texts).toContain('carillon logs dump');
    expect(texts).not.toContain('Created');
    expect((await cluster.cli('logs dump')).text).toContain('disk full');
  });

  it('a changed job is new, and the commands of the note bring the old one back', async () => {
    const nights = await withOwedWork();
    const { cluster } = nights;
    await cluster.apply([other], '--prune');
    const { text } = await cluster.apply([{ ...failing, command: 'dump --fast' }, other], '--strict');
    expect(await nights.listed()).toEqual([]);
    const [, commands = ''] = /Note: dump differs .*in its place: (.*)/.exec(text) ?? [];
    for (const line of commands.split('; ')) await nights.do(line.replace('carillon ', ''));
    expect(await nights.listed()).toEqual(['dump@o1 1', 'dump@o2 1']);
  });

  it('a job is new after seven days', async () => {
    const nights = await withOwedWork();
    const { cluster } = nights;
    await cluster.apply([other], '--prune');
    cluster.skipTo(cluster.nowMs + 7 * DAY_MS);
    await cluster.runFor(5_000);
    expect((await cluster.apply([failing])).text).not.toContain('undoes');
    expect(await nights.listed()).toEqual([]);
  });
});

it('a job that a person has deleted is created anew', async () => {
  const nights = await withOwedWork();
  await nights.do('jobs delete dump --yes');
  expect((await nights.cluster.apply([failing])).text).not.toContain('undoes');
  expect(await nights.listed()).toEqual([]);
});
