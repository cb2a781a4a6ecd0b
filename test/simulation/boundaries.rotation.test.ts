import { describe, expect, it } from 'vitest';
import { Boundary, type Victim } from './support/boundary.ts';

/**
 * Simulates a crash at every boundary between two side effects, while jobs start, end, are retried and start their
 * children. `npm run campaign sim -- --boundaries` tests every boundary, and this test a sample of them.
 */
const { SIM_BOUNDARIES: which, SIM_VICTIM: onlyVictim, SIM_EVENT: onlyEvent } = process.env;
const isThorough = which === 'all';
const all: readonly Victim[] = [
  'machine',
  'node',
  'log',
  'state',
  'scheduler',
  'dispatcher',
  'executor',
  'processor',
  'api',
  'membership',
];
const some: readonly Victim[] = ['machine', 'node', 'dispatcher', 'executor'];
const victims = (isThorough ? all : some).filter((victim) => onlyVictim === undefined || victim === onlyVictim);
const stride = isThorough ? 1 : 503;

describe('a crash between two side effects', () => {
  const count = new Boundary().countEvents();

  const eventsFor = (victim: Victim): number[] => {
    if (onlyEvent !== undefined) return [Number(onlyEvent)];
    const first = victims.indexOf(victim) % stride;
    return Array.from({ length: Math.ceil((count - first) / stride) }, (_, index) => first + index * stride);
  };

  it.each(victims)('loses nothing and repeats nothing (crash of: %s)', { timeout: 3_600_000 }, (victim) => {
    for (const events of eventsFor(victim)) {
      try {
        new Boundary().crashAfter(events, victim);
      } catch (error) {
        console.error(`replay: npm run campaign sim -- --boundaries --victim ${victim} --event ${events}`);
        throw error;
      }
    }
  });

  it('crashes are simulated at more than 200 points of a run', () => {
    if (isThorough) console.log(`${count} boundaries, ${victims.length} victims`);
    expect(count).toBeGreaterThan(200);
    expect(victims, `victims: ${all.join(', ')}`).not.toEqual([]);
  });
});
