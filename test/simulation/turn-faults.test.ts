import { describe, expect, it } from 'vitest';
import { nodeTree } from '../../actors/tree.ts';
import { loadConfig } from '../../src/config/load.ts';
import { fakeConfigHost, given } from '../support/fakes/config-host.ts';
import { FaultyNode } from './support/faulty-node.ts';
import type { TurnFault } from './support/turn-faults.ts';

/** The rules of a real node for restarting its actors. */
const { groups } = nodeTree((await loadConfig(given({ server: 'true' }), fakeConfigHost())).config, 'UTC');

/** One handler of each actor, with different faults. */
const usual: readonly TurnFault[] = [
  { turn: 'membership receives announceEpoch', how: 'throwsFirst', lasts: false },
  { turn: 'log receives propose', how: 'throwsLast', lasts: false },
  { turn: 'state receives committed', how: 'throwsFirst', lasts: true },
  { turn: 'scheduler receives leadership', how: 'throwsFirst', lasts: false },
  { turn: 'dispatcher receives due', how: 'throwsLast', lasts: true },
  { turn: 'executor receives start', how: 'throwsFirst', lasts: false },
  { turn: 'api receives stateTold', how: 'throwsFirst', lasts: false },
];

/** Every kind of turn that occurs in a running node, with every fault. */
const all = (): readonly TurnFault[] =>
  new FaultyNode(groups).turns.flatMap((turn) =>
    (['throwsFirst', 'throwsLast'] as const).flatMap((how) => [false, true].map((lasts) => ({ turn, how, lasts }))),
  );

describe('a node in which a handler throws an exception', () => {
  const isCampaign = process.env.TURN_FAULTS === 'all';
  const faults = isCampaign ? all() : usual;

  it.each(faults)('starts jobs, is not ready, or exits: $turn, $how, lasts: $lasts', { timeout: 600_000 }, (fault) => {
    const reaction = new FaultyNode(groups).react(fault);
    expect(reaction).not.toBe('idle');
    // The exception is not repeated, so the restarted actor has to work.
    if (!fault.lasts) expect(isCampaign ? ['works', 'unaffected'] : ['works']).toContain(reaction);
  });
});

it('a leader that loses its due launches without an exception is not ready', { timeout: 600_000 }, () => {
  const fault = { turn: 'dispatcher receives due', how: 'doesNothing', lasts: true } as const;
  expect(new FaultyNode(groups).react(fault)).toBe('notReady');
});
