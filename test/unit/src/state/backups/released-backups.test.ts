import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { cronExtensions } from '../../../../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../../../../src/schedule/time-zones.ts';
import { ScheduleRules } from '../../../../../src/state/jobs/definition/schedule-rules.ts';
import { StoredOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { restoreBytes } from '../../../../support/state/backups.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** Written by `test/support/released-data/record.mjs`. */
const recordings = new URL('../../../../fixtures/released-data/', import.meta.url);
const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);

it.each([
  'd773806',
  'c2391537',
  '09219287',
  '567da8ef',
  '99884471',
  'c1f810b07',
  'a773620d0',
  'df5fa31c1',
  '306a7a79e',
  '83e6e0b91',
])('a restored backup of release %s has the results of its runs', (release) => {
  const harness = new StateHarness();
  harness.nowMs = wallMs(Date.parse('2026-12-27T00:00:00Z'));
  harness.adoptRules();
  restoreBytes(harness, readFileSync(new URL(`${release}/backup`, recordings)), (command) => harness.apply(command));
  const resultsOf = (name: string) => {
    const outcomes = new StoredOutcomes(harness.reader, jobName(name), rules);
    return [...new Set(harness.attemptsOfJob(name).map(({ scheduledAtMs }) => outcomes.of(scheduledAtMs)?.kind))];
  };
  expect(['full', 'fails', 'lost', 'tick'].map(resultsOf)).toEqual([
    ['succeeded'],
    ['failed'],
    ['lost'],
    ['succeeded'],
  ]);
});
