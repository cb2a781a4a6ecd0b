import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Instant, wallMs } from '../../../../../src/common/units.ts';
import { encodePlain } from '../../../../../src/encoding/msgpack.ts';
import { decodeListedJob, searchedCommand } from '../../../../../src/state/jobs/job-codec.ts';
import { withProgress } from '../../../../../src/state/jobs/job-fields.ts';
import { type ListedJob, metadataPair, timingText } from '../../../../../src/state/jobs/listed-job.ts';
import { isPausedByFailures, type JobRecord } from '../../../../../src/state/jobs/records.ts';
import { tables } from '../../../../../src/state/machine/tables.ts';
import {
  failureWays,
  failureWaysOf,
  reportingProcessors,
} from '../../../../../src/state/notifications/job-recipients.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const text = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 40 }),
  fc.constantFrom('x'.repeat(31), 'x'.repeat(32), 'é'.repeat(200), 'x'.repeat(70_000)),
);
const count = fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.constantFrom(-1, -32, -33, -129, 127, 128, 256, 65_536));
const instant = fc.tuple(count, fc.nat(999_999_999)) as fc.Arbitrary<Instant>;
const maybe = <Value>(value: fc.Arbitrary<Value>): fc.Arbitrary<Value | null> => fc.option(value);
/**
 * Keys don't start with a digit, because objects move numeric keys to the front. Maps have up to 20 pairs, because the
 * encoded list has a longer header from 8 pairs on.
 */
const key = fc.string({ unit: 'grapheme' }).filter((name) => !/^\d/.test(name));
const map = fc.dictionary(key, text, { maxKeys: 20 });

const fields = fc.record({
  displayname: text,
  schedule: fc.oneof(text, fc.constant('@every 90s')),
  timezone: text,
  parentJob: fc.oneof(fc.constant(''), text),
  expiresAt: maybe(instant),
  anchorMs: fc.maxSafeInteger().map(wallMs),
  owner: text,
  disabled: fc.boolean(),
  tags: maybe(map),
  metadata: maybe(map),
  retries: count,
  executorConfig: maybe(map),
  startsAt: maybe(instant),
  queueLimit: maybe(count),
  pauseAfterFailures: maybe(fc.integer({ min: 1, max: 3 })),
  failuresInRow: fc.nat(3),
  priority: maybe(fc.constantFrom('high', 'low')),
  successCount: count,
  errorCount: count,
  lastSuccess: maybe(instant),
  lastError: maybe(instant),
  status: text,
  next: instant,
});

const pairs = (texts: JobRecord['metadata']): string =>
  Object.entries(texts ?? {})
    .map(([key, value]) => metadataPair(key, value))
    .join('');

const listed = (job: JobRecord): ListedJob => ({
  name: job.name,
  displayname: job.displayname,
  schedule: job.schedule,
  owner: job.owner,
  disabled: job.disabled,
  ephemeral: job.ephemeral,
  metadataPairs: pairs(job.metadata),
  tagPairs: pairs(job.tags),
  command: searchedCommand(job.executorConfig?.command ?? ''),
  timing: timingText(job),
  isPaused: isPausedByFailures(job),
  placedBy: null,
  isBlocked: job.blocked !== null,
  failureWays:
    job.disabled || reportingProcessors.some((name) => Object.hasOwn(job.processors ?? {}, name))
      ? failureWays.direct
      : failureWaysOf(job.ownerEmail !== '', job.notify),
  notDoneUntilMs: job.notDone?.expiresMs ?? 0,
  successCount: job.successCount,
  errorCount: job.errorCount,
  lastSuccess: job.lastSuccess,
  lastError: job.lastError,
  status: job.status,
  next: job.next,
});

describe('decodeListedJob', () => {
  it('returns the same values as the full decoder', () => {
    const harness = new StateHarness();
    harness.setJob('a');
    const stored = harness.job('a');
    fc.assert(
      fc.property(fields, (changed) => {
        const job = { ...stored, ...changed };
        const bytes = tables.jobs.encode(job);
        expect(decodeListedJob(bytes, job)).toEqual(listed(withProgress(tables.jobs.decode(bytes), job)));
      }),
    );
  });

  it('throws if the bytes are truncated or not a job record', () => {
    const harness = new StateHarness();
    harness.setJob('a');
    const job = harness.job('a');
    const bytes = tables.jobs.encode(job);
    expect(() => decodeListedJob(bytes.slice(0, 20), job)).toThrow('within a value');
    expect(() => decodeListedJob(encodePlain([1, [1, 2, 3]]), job)).toThrow('expected a string');
  });
});
