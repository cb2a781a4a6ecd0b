import { expect, it } from 'vitest';
import { checksOf } from './alerts-rules.ts';
import { drawScenario } from './alerts-scenario.ts';
import { play } from './alerts-world.ts';

const first = Number(process.env.SIM_SEED ?? 1);
const count = Number(process.env.SIM_SEEDS ?? 4);

it('default recipients and broken channels cause no loop, no missing message and no leak', {
  timeout: 180_000 * count,
}, async () => {
  const applied = new Set<string>();
  for (let seed = first; seed < first + count; seed += 1) {
    const checks = checksOf(await play(drawScenario(seed)));
    const broken = checks.filter(({ isKept }) => !isKept).map(({ rule, about }) => `${rule}: ${about}`);
    expect(broken, `seed ${seed}`).toEqual([]);
    for (const { rule } of checks) applied.add(rule);
  }
  if (count > 1) expect([...applied], 'each rule must be applied').toHaveLength(8);
});
