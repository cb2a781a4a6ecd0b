import { afterEach, expect, it, vi } from 'vitest';
import type { enterRun } from '../../../../../src/state/runs/entrance/enter-run.ts';
import { dump, Nights } from '../../../../simulation/verdicts/nights.ts';

vi.setConfig({ testTimeout: 300_000 });

const fault = vi.hoisted(() => ({ drops: 'nothing' }));

vi.mock('../../../../../src/state/runs/entrance/enter-run.ts', async (load) => {
  const original = await load<{ readonly enterRun: typeof enterRun }>();
  const faulty: typeof enterRun = (ledger, { origin, run }, out) => {
    if (origin.type !== 'schedule' || fault.drops === 'nothing') return original.enterRun(ledger, { origin, run }, out);
    if (fault.drops === 'a due time') return { type: 'waits', for: 'turn' };
    const launch = { ...origin.launch, targets: origin.launch.targets.filter(({ node }) => node !== 'o2') };
    return original.enterRun(ledger, { origin: { ...origin, launch }, run }, out);
  };
  return { ...original, enterRun: faulty };
});

afterEach(() => {
  fault.drops = 'nothing';
});

const rerun = { command: 'rerun dump --run', verdict: 'fine' };
const dismissal = { command: 'jobs dismiss --job dump --yes', verdict: 'dismissed' };

it.each([
  { drops: 'a due time', perNode: false, listed: ['dump 2'], ...dismissal },
  { drops: 'a due time', perNode: true, listed: ['dump@o1 2', 'dump@o2 2'], ...rerun },
  { drops: 'a part', perNode: false, listed: ['dump 2 o2'], ...rerun },
])(
  'if $drops vanishes (per_node: $perNode), people are told once, and $command ends the problem',
  async ({ drops, perNode, listed, command, verdict }) => {
    const nights = await Nights.withFault({ ...dump, per_node: perNode });
    await nights.pass();
    fault.drops = drops;
    await nights.at(2);
    await nights.cluster.runFor(200_000);
    expect((await nights.nodes('dump')).o2).toBe('unaccounted');
    expect(await nights.verdict('dump')).toBe('unaccounted');
    expect(await nights.alerts()).toEqual([]);

    await nights.at(3.5);
    await nights.cluster.runFor(300_000);
    expect(await nights.alerts()).toEqual([expect.stringMatching(/unaccounted/i)]);
    expect(await nights.listed()).toEqual(listed);
    expect(await nights.do('why dump')).toContain('unaccounted');

    await nights.do(command);
    expect(await nights.verdict('dump')).toBe(verdict);
    expect(await nights.do('problems')).toContain('No problems');
  },
);
