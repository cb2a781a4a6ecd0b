import { cpSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { runSeed } from '../support/seed.ts';
import { copyDamaged, placesIn } from './support/damage/data-directory.ts';
import { DamageJudge, runCarillon } from './support/damage/judge.ts';
import { DkronClient } from './support/dkron-client.ts';

/**
 * `npm run campaign damage` damages each part of a data directory once. By default, this test only uses a sample of
 * these parts.
 */
const positions = Number(process.env.DAMAGE_POSITIONS ?? '200');
const sampled = Number(process.env.DAMAGE_SAMPLE ?? '3');
const seed = runSeed;
const only = process.env.DAMAGE_ONLY;
const isCampaign = process.env.DAMAGE_POSITIONS !== undefined;

const commands = new Map(['a', 'b', 'c'].map((name) => [name, `this is job ${name}`]));

it('a node detects corruption anywhere in its data before it runs a wrong job', {
  timeout: 120_000 + (isCampaign ? positions : sampled) * 60_000,
}, async () => {
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  await withNode({ flags: [fewThreads] }, async (node) => {
    const dkron = new DkronClient(node);
    for (const [name, text] of commands) {
      await dkron.create({ name, executor_config: { command: `echo ${text}` } });
      for (let run = 0; run < 5; run += 1) await dkron.run(name, '?wait');
    }
    // A large output is stored in separate pages of the database. When the job is deleted, these pages remain in the
    // file as free pages.
    await dkron.create({ name: 'large', executor_config: { command: 'seq 5000' } });
    await dkron.run('large', '?wait');
    await node.request({ method: 'DELETE', path: '/v1/jobs/large' });
    const backup = path.join(node.dataDir, 'backup.json');
    expect(await runCarillon('backup', '--api', node.url, '--output', backup)).toMatchObject({ code: 0 });
    await node.stop();

    const data = path.join(node.dataDir, 'data');
    const original = path.join(node.dataDir, 'original');
    cpSync(data, original, { recursive: true, preserveTimestamps: true });
    const places = placesIn(original, positions);
    const prng = new Prng(seed);
    const offset = prng.below(places.length);
    const judged = isCampaign
      ? places
      : places.filter((_, at) => (at + offset) % Math.ceil(places.length / sampled) === 0);
    const wrong: string[] = [];
    const counts = new Map<string, number>();
    for (const [at, place] of judged.entries()) {
      const name = `${place.file} ${place.from}-${place.to}`;
      if (only !== undefined && !name.includes(only)) continue;
      const damage = at % 2 === 0 ? 'zeros' : 'byte';
      copyDamaged(original, data, place, damage, prng);
      const outcome = await new DamageJudge(node, { commands, backup }).judge();
      const steps = outcome.steps.join(', ');
      counts.set(steps, (counts.get(steps) ?? 0) + 1);
      if (isCampaign)
        console.log(`${name}, ${damage}: ${steps}${outcome.wrong === null ? '' : ` WRONG: ${outcome.wrong}`}`);
      if (outcome.wrong !== null) wrong.push(`${name}, ${damage}: ${steps}: ${outcome.wrong}`);
    }
    if (isCampaign) console.log(Object.fromEntries(counts));
    expect(wrong, `npm run campaign damage -- --seed ${seed}`).toEqual([]);
  });
});
