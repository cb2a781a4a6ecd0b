import { beforeAll, expect, it } from 'vitest';
import { limits as matchingLimits } from '../../actors/api/nodes/node-matching.ts';
import { oncePerKey } from '../../src/common/caches.ts';
import { limits as changeLimits } from '../../src/state/jobs/job-changes.ts';
import { jobLimits } from '../../src/state/jobs/limits.ts';
import { limits as undoneLimits } from '../../src/state/runs/not-done/undone-plans.ts';
import { isSample, onlyInFull } from '../support/sample.ts';
import { runSeed } from '../support/seed.ts';
import { exceptionsOf } from './counting/exceptions.ts';
import { findGrowth, isAllowed } from './counting/judge.ts';
import { knownFaults } from './counting/known-faults.ts';
import { measure } from './counting/measure.ts';
import { countedCommands } from './counting/places.ts';
import { changes, fleetChanges, reads } from './counting/probes.ts';
import { type DimensionName, dimensionNames, dimensions, GROWTH } from './counting/sizes.ts';

const TIMEOUT_MS = 900_000;

const largeSizeOf = (name: DimensionName): number => dimensions[name].small * GROWTH;
const measureLarge = oncePerKey((name: DimensionName) => measure(name, largeSizeOf(name)));

beforeAll(() => {
  // Both sizes must count as many.
  const original = { ...undoneLimits };
  Object.assign(undoneLimits, { undonePlansAtOnce: 100 });
  return () => void Object.assign(undoneLimits, original);
});

beforeAll(() => {
  // The larger fleet must need several commands.
  const original = { ...matchingLimits };
  Object.assign(matchingLimits, { instancesPerCommand: dimensions.instances.small });
  return () => void Object.assign(matchingLimits, original);
});

beforeAll(() => {
  // Both fleets must need several steps.
  const original = { ...jobLimits };
  Object.assign(jobLimits, { instancesPerStep: dimensions.instances.small / 4 });
  return () => void Object.assign(jobLimits, original);
});

beforeAll(() => {
  // A probe can then make a deletion final.
  const original = { ...changeLimits };
  Object.assign(changeLimits, { deletedJobs: 1 });
  return () => void Object.assign(changeLimits, original);
});

/** A sample has one dimension, which the seed chooses. */
const chosen = dimensionNames.filter((_, at) => !isSample || at === runSeed % dimensionNames.length);

it.each(chosen)('no turn and no page grows with the %s', { timeout: TIMEOUT_MS }, async (name) => {
  const small = await measure(name, dimensions[name].small);
  const large = await measureLarge(name);
  const faults = findGrowth(small.costs, large.costs).filter(
    (growth) => !exceptionsOf(name).some((exception) => isAllowed(growth, exception, largeSizeOf(name))),
  );
  const report = faults.map(({ text }) => `${text}\n`).join('');
  expect(faults.map((fault) => fault.name).sort(), report).toEqual((knownFaults[name] ?? []).toSorted());
});

it('each probe succeeds, and each counted command is applied, in a large cluster', {
  ...onlyInFull,
  timeout: TIMEOUT_MS,
}, async () => {
  const neverServed = new Map([...reads, ...changes, ...fleetChanges].map((probe) => [probe, '']));
  const neverApplied = new Set<string>(countedCommands);
  for (const name of dimensionNames) {
    const { refused, commands } = await measureLarge(name);
    for (const type of commands) neverApplied.delete(type);
    for (const probe of neverServed.keys()) {
      const error = refused.get(probe);
      if (error === undefined) neverServed.delete(probe);
      else neverServed.set(probe, error);
    }
  }
  expect([...neverServed, ...neverApplied]).toEqual([]);
});
