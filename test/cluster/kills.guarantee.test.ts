import { describe, expect, it } from 'vitest';
import type { NodeProcess } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { runSeed } from '../support/seed.ts';
import { waitUntil } from '../support/wait-until.ts';
import { isAlive, keepersOf } from './support/keepers.ts';
import { runEpisode } from './support/kills/episode.ts';
import { wrongRuns } from './support/kills/hand-runs.ts';
import { endProcesses } from './support/marked-processes.ts';

/**
 * Number of times that the node is killed with `kill -9`, at random moments while jobs run. `npm run campaign kills`
 * uses more kills, and 200 starts per second.
 */
const times = Number(process.env.KILLS_TIMES ?? '3');
const perSecond = Number(process.env.KILLS_PER_SECOND ?? '25');
const firstSeed = runSeed;
const killsPerEpisode = 10;
const isCampaign = process.env.KILLS_TIMES !== undefined;
const clients = isCampaign ? { clientPauseMs: 0 } : {};

/** Kills the keepers, and every second time also their node. */
async function killKeepers(node: NodeProcess, at: number): Promise<void> {
  const hasOthers = (known: readonly number[]): boolean => keepersOf(node).some((pid) => !known.includes(pid));
  await waitUntil(() => hasOthers([]), { what: 'the node has a keeper' });
  if (at % 2 === 1) await node.kill();
  const keepers = keepersOf(node);
  endProcesses([...keepers]);
  await waitUntil(() => (node.running ? hasOthers(keepers) : !keepers.some(isAlive)), { what: 'the keepers are gone' });
}

const node = { flags: ['--keep-jobs'] };
const victims = [
  ['node', {}],
  ['node-with-keeper', { node, jobsSurvive: true }],
  ['keeper', { node, strike: killKeepers }],
] as const;
const chosen = victims.filter(([victim]) => victim === (process.env.KILLS_VICTIM ?? victim));

describe.each(chosen)('repeated kills (victim: %s)', needsProc, (victim, options) => {
  const total = new Map<string, number>();

  it('a node that is killed repeatedly starts each job once per due time, and loses no acknowledged change', {
    timeout: 600_000 + times * 60_000,
  }, async () => {
    for (let seed = firstSeed, left = times; left > 0; seed += 1) {
      const kills = Math.min(left, killsPerEpisode);
      const { wrong, counts } = await runEpisode({ seed, kills, perSecond, ...clients, ...options });
      left -= counts.kills ?? left;
      for (const [what, count] of Object.entries(counts)) total.set(what, (total.get(what) ?? 0) + count);
      if (isCampaign) console.log(`${victim}, seed ${seed}: ${JSON.stringify(counts)}`);
      expect(
        wrong.slice(0, 50),
        `npm run campaign kills -- --victim ${victim} --seed ${seed} --times ${counts.kills}`,
      ).toEqual([]);
    }
  });

  it('the killed node has handled starts, changes and reads, so that the other test can detect errors', () => {
    const changes = ['writes acknowledged', 'jobs toggled', 'runs by hand acknowledged'];
    for (const what of ['starts', 'executions', 'outputs processed', ...changes, 'reads compared']) {
      expect(total.get(what), what).toBeGreaterThan(0);
    }
  });
});

describe('the check of manual runs', () => {
  const runs = { job: 'a', launches: ['1', '2'], unanswered: 1 };

  it.each([
    ['the acknowledged launches as correct', ['1', '2'], 0, []],
    ['an additional launch as correct if a request got no response', ['1', '2', '3'], 0, []],
    ['a dropped launch as correct if it is recorded', ['1'], 1, []],
    ['a missing launch without a record as wrong', ['1', '3'], 0, [/neither execution nor record of launches 2$/]],
    ['a launch with two executions as wrong', ['1', '2', '2'], 0, [/launch 2 of a, .* has 2 executions$/]],
    ['more launches than requested as wrong', ['1', '2', '3', '4'], 0, [/ran 2 times more than acknowledged/]],
  ])('judges %s', (_, groups, dropped, wrong) => {
    const found = wrongRuns(
      runs,
      groups.map((group) => ({ group })),
      dropped,
    );
    expect(found).toEqual(wrong.map((sentence) => expect.stringMatching(sentence)));
  });
});
