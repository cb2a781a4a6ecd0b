import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { epoch, type Instant, jobName, nodeName, stamp, wallMs, wallNs } from '../../../../../src/common/units.ts';
import { DecodeError } from '../../../../../src/encoding/msgpack.ts';
import type { Origin } from '../../../../../src/state/machine/command-results.ts';
import { type Command, commands } from '../../../../../src/state/machine/commands.ts';
import { decodeEntry, encodeEntry, joinEntries, splitEntry } from '../../../../../src/state/machine/log-entries.ts';
import { type AttemptState, plainStates } from '../../../../../src/state/runs/attempts/attempt-state.ts';
import { submitted } from '../../../../support/state/state-harness.ts';

const text = fc.string({ unit: 'grapheme', maxLength: 20 });
const name = text.map(jobName);
const instant: fc.Arbitrary<Instant> = fc.tuple(
  fc.integer({ min: -62_135_596_800, max: 253_402_300_799 }),
  fc.integer({ min: 0, max: 999_999_999 }),
);
const next = fc.option(instant);
const ms = fc.integer({ min: 0, max: 4_102_444_800_000 }).map(wallMs);
const ns = fc.bigInt({ min: 0n, max: 2n ** 63n - 1n });
const count = fc.nat();
const map = fc.option(fc.dictionary(text, text, { maxKeys: 4 }));
const targets = fc.array(fc.record({ node: text.map(nodeName), epoch: fc.nat().map(epoch) }), { maxLength: 3 });

const job = fc
  .record({
    displayname: text,
    tags: map,
    metadata: map,
    retries: fc.nat({ max: 2 ** 32 - 1 }),
    processors: fc.option(fc.dictionary(text, fc.dictionary(text, text, { maxKeys: 2 }), { maxKeys: 2 })),
    startsAt: next,
    expiresAt: next,
    successCount: fc.maxSafeInteger(),
    next: instant,
    dependentJobs: fc.option(fc.array(text)),
    catchup: fc.option(
      fc.record({
        policy: fc.constantFrom('skip' as const, 'once' as const, 'all' as const),
        window: text,
        cap: count,
      }),
    ),
    onLost: fc.constantFrom(null, 'record' as const, 'rerun' as const),
    queueLimit: fc.option(count),
    maxExecutions: fc.option(count),
    notify: fc.constantFrom(
      null,
      { on: ['failure' as const], to: ['mail:a@b'] },
      { on: ['start' as const], to: ['ping:http://a'], overdueAfter: '1h' },
    ),
    placement: fc.constantFrom(null, 'sticky' as const),
    pool: fc.option(text),
    retry: fc.option(fc.record({ interval: text, backoff: count, maxInterval: text })),
    retention: fc.option(fc.record({ count, age: fc.option(text) })),
  })
  .map((fields) => submitted('job', fields));

const input = fc.record(
  { params: fc.dictionary(text, text), command: text, env: text, node: text.map(nodeName) },
  { requiredKeys: ['params'] },
);

const command: fc.Arbitrary<Command> = fc.oneof(
  fc.record(
    { type: fc.constant('setJob' as const), nowMs: ms, job, next, replaces: count },
    { requiredKeys: ['type', 'nowMs', 'job', 'next'] },
  ),
  fc.record({ type: fc.constantFrom('deleteJob' as const, 'deleteExecutions' as const), name }),
  fc.record({
    type: fc.constant('deleteJob' as const),
    name,
    running: fc.constantFrom('kept' as const, 'stopped' as const),
  }),
  fc.record(
    { type: fc.constant('setDisabled' as const), nowMs: ms, name, disabled: fc.boolean(), next, replaces: count },
    { requiredKeys: ['type', 'nowMs', 'name', 'disabled', 'next'] },
  ),
  fc.record({
    type: fc.constant('launch' as const),
    nowNs: ns.map(wallNs),
    items: fc.array(
      fc.record(
        { name, scheduleRevision: count, scheduledAtMs: ms, targets, next, awaitsNode: fc.constant(true as const) },
        { requiredKeys: ['name', 'scheduleRevision', 'scheduledAtMs', 'targets', 'next'] },
      ),
      { maxLength: 3 },
    ),
  }),
  fc.record(
    { type: fc.constant('run' as const), nowNs: ns.map(wallNs), name, targets, input },
    { requiredKeys: ['type', 'nowNs', 'name', 'targets'] },
  ),
  fc.record(
    {
      type: fc.constant('backfill' as const),
      nowNs: ns.map(wallNs),
      name,
      dueTimes: fc.array(ms, { maxLength: 3 }),
      atOnce: count,
      input,
    },
    { requiredKeys: ['type', 'nowNs', 'name', 'dueTimes', 'atOnce'] },
  ),
  fc.record({
    type: fc.constant('missed' as const),
    items: fc.array(fc.record({ name, scheduleRevision: count, fromMs: ms, toMs: ms, count, reason: text, next }), {
      maxLength: 3,
    }),
  }),
  fc.record({
    type: fc.constant('assign' as const),
    nowNs: ns.map(wallNs),
    items: fc.array(
      fc.record(
        { job: name, stamp: ns.map(stamp), targets, cordonedNode: text.map(nodeName) },
        { requiredKeys: ['job', 'stamp', 'targets'] },
      ),
      { maxLength: 3 },
    ),
  }),
  fc.record({
    type: fc.constant('reassign' as const),
    nowNs: ns.map(wallNs),
    items: fc.array(fc.record({ job: name, stamp: ns.map(stamp), node: text.map(nodeName), epoch: count.map(epoch) }), {
      maxLength: 3,
    }),
  }),
  fc.record({
    type: fc.constant('prune' as const),
    items: fc.array(fc.record({ job: name, endedBeforeMs: fc.option(ms) }), { maxLength: 3 }),
  }),
  fc.record({
    type: fc.constant('finish' as const),
    nowNs: ns.map(wallNs),
    items: fc.array(
      fc.record({
        job: name,
        stamp: ns.map(stamp),
        node: text.map(nodeName),
        startedAtNs: ns.map(wallNs),
        finishedAtNs: ns.map(wallNs),
        outcome: fc.constantFrom('success' as const, 'failed' as const, 'lost' as const),
        output: fc.uint8Array(),
        droppedBytes: count,
        retryAtMs: ms,
      }),
      { maxLength: 3 },
    ),
  }),
  fc.record({
    type: fc.constant('checkState' as const),
    format: count,
    markedIndex: count,
    origin: count,
    first: fc.nat({ max: 2 ** 32 - 1 }),
    second: fc.nat({ max: 2 ** 32 - 1 }),
  }),
  fc.record({
    type: fc.constant('rewindClock' as const),
    nowMs: ms,
    items: fc.array(fc.record({ job: name, next })),
  }),
  fc.record({ type: fc.constant('setUntagged' as const), untagged: fc.constantFrom('all' as const, 'one' as const) }),
  fc.record({
    type: fc.constant('setClockChange' as const),
    clockChange: fc.constantFrom('once' as const, 'wall_clock' as const),
    timezone: text,
    isChosen: fc.boolean(),
  }),
  fc.record({ type: fc.constant('setTimezone' as const), timezone: text, changedAtMs: fc.option(ms) }),
  fc.record({ type: fc.constant('correctNextRuns' as const), items: fc.array(fc.record({ job: name, next })) }),
  fc.record({
    type: fc.constant('acknowledge' as const),
    cause: text,
    value: fc.option(
      fc.record({ cause: text, who: text, note: text, atMs: ms, untilMs: fc.option(ms), jobs: count, prefix: text }),
    ),
  }),
  fc.record({ type: fc.constant('noteRollback' as const), untilMs: ms, stamp: ns.map(stamp) }),
  fc.record({
    type: fc.constant('setSecret' as const),
    name: text,
    sealed: fc.uint8Array(),
    changedAtMs: ms,
    replaces: fc.option(fc.uint8Array()),
  }),
  fc.record({ type: fc.constant('setPool' as const), name: text, size: fc.option(count) }),
  fc.record({
    type: fc.constant('stop' as const),
    nowNs: ns.map(wallNs),
    job: name,
    stamp: ns.map(stamp),
    node: text.map(nodeName),
  }),
);

const attemptFields = {
  job: name,
  stamp: ns.map(stamp),
  node: text.map(nodeName),
  epoch: count.map(epoch),
  runStamp: ns.map(stamp),
  attempt: count,
  scheduledAtMs: ms,
  cause: fc.constantFrom('schedule' as const, 'manual' as const, 'parent' as const),
  startedAtNs: ns.map(wallNs),
  finishedAtNs: ns.map(wallNs),
  state: fc.constantFrom<AttemptState>(
    ...Object.values(plainStates),
    { type: 'awaited', result: 'running', untilMs: wallMs(5) },
    { type: 'lost', result: 'lost', runningAtMs: wallMs(5) },
    { type: 'reported', result: 'failed' },
    { type: 'corrected', result: 'success', was: 'lost', isByApplication: false, runningAtMs: wallMs(5) },
    { type: 'corrected', result: 'failed', was: 'success', isByApplication: true },
  ),
  outputBytes: count,
  droppedBytes: count,
  stop: fc.constantFrom(null, 'request' as const, 'replaced' as const),
  wiped: fc.boolean(),
};
const attempt = fc.record(
  { ...attemptFields, input },
  { requiredKeys: Object.keys(attemptFields) as (keyof typeof attemptFields)[] },
);
const note = fc.record({
  job: name,
  kind: fc.constantFrom('missed' as const, 'skipped' as const),
  fromMs: ms,
  toMs: ms,
  count,
  reason: text,
});
const importItem = fc.oneof(
  fc.record({
    type: fc.constant('job' as const),
    job,
    effectiveFromMs: ms,
    anchorMs: ms,
    highWaterMs: ms,
    quarantine: fc.option(text),
  }),
  fc.record({ type: fc.constant('execution' as const), record: attempt, output: fc.uint8Array() }),
  fc.record({ type: fc.constant('note' as const), stamp: ns.map(stamp), note }),
  fc.record({ type: fc.constant('secret' as const), name: text, sealed: fc.uint8Array(), changedAtMs: ms }),
);
const imports = fc.record({
  type: fc.constant('import' as const),
  nowMs: ms,
  lastStamp: ns.map(stamp),
  items: fc.array(importItem, { maxLength: 4 }),
});

const origin: Origin = { node: nodeName('n0'), actor: 'api', epoch: 1_795_244_818_539_147, sequence: 2 ** 31 };

describe('log entries', () => {
  it('log entries decode to the command that was encoded', () => {
    fc.assert(
      fc.property(fc.oneof({ weight: 9, arbitrary: command }, { weight: 2, arbitrary: imports }), (sent) => {
        const entry = decodeEntry(encodeEntry(origin, sent));
        expect(entry.origin).toEqual(origin);
        expect({ ...entry.command, encodedDefinition: undefined }).toEqual(sent);
      }),
    );
  });

  it('log entries have the same bytes for the same command', () => {
    fc.assert(
      fc.property(fc.oneof({ weight: 9, arbitrary: command }, { weight: 2, arbitrary: imports }), (sent) => {
        expect(encodeEntry(origin, structuredClone(sent))).toEqual(encodeEntry(origin, sent));
      }),
    );
  });

  it('log entries with corrupted bytes decode or fail with a DecodeError', () => {
    fc.assert(
      fc.property(
        fc.oneof({ weight: 9, arbitrary: command }, { weight: 2, arbitrary: imports }),
        fc.nat(),
        fc.integer({ min: 1, max: 255 }),
        (sent, position, flip) => {
          const entry = encodeEntry(origin, sent);
          const bytes = flip % 2 === 0 ? entry : joinEntries([entry, entry]);
          const at = position % bytes.length;
          bytes[at] = (bytes[at] ?? 0) ^ flip;
          try {
            splitEntry(bytes).map(decodeEntry);
          } catch (error) {
            expect(error).toBeInstanceOf(DecodeError);
          }
        },
      ),
    );
  });

  it('log entries have command codes that never change', () => {
    expect(Object.fromEntries(Object.entries(commands).map(([type, { code }]) => [type, code]))).toEqual({
      setJob: 1,
      matchNodes: 210,
      recordUnaccounted: 218,
      missWithoutNodes: 219,
      sweepPlans: 214,
      stopJob: 215,
      runInstances: 211,
      markDone: 213,
      cancelPlannedRuns: 212,
      cancelPrefix: 231,
      hurryRetries: 232,
      deleteJob: 2,
      setDisabled: 3,
      deleteExecutions: 4,
      continueFinalDeletion: 242,
      dropKeptRuns: 243,
      recordNodes: 127,
      launch: 5,
      run: 6,
      missed: 7,
      assign: 8,
      reassign: 9,
      finish: 10,
      checkState: 11,
      prune: 12,
      import: 13,
      stop: 14,
      stopRun: 82,
      noteProgress: 88,
      dismiss: 160,
      noteRunning: 161,
      setDefaultRecipients: 170,
      dismissUnheard: 171,
      recordDeliveries: 172,
      skipNextRun: 89,
      backfill: 24,
      stopBackfill: 25,
      startRerun: 37,
      stopRerun: 38,
      rewindClock: 15,
      setPool: 16,
      setUntagged: 17,
      setPlannedRun: 93,
      setClockChange: 110,
      setClusterIdentity: 120,
      addRegistrationToken: 121,
      revokeRegistrationToken: 122,
      setAgentTags: 123,
      removeAgent: 124,
      changeAgentSessions: 125,
      lapseAgent: 126,
      recordHandover: 180,
      recordEndlessLease: 230,
      releaseNode: 190,
      setCatchupWindow: 191,
      adoptScheduleDefaults: 192,
      setWeeklySummary: 193,
      holdHost: 194,
      skipRunAfterPause: 195,
      setJobUrl: 130,
      ping: 131,
      reportResult: 132,
      deliver: 133,
      expireAwaited: 134,
      changeAccess: 18,
      note: 19,
      noteRollback: 20,
      setCalendar: 21,
      setSecret: 26,
      deleteSecret: 27,
      acknowledge: 30,
      setTimezone: 31,
      setZoneRules: 240,
      startNextSteps: 241,
      correctNextRuns: 32,
      pauseSchedules: 33,
      resumeSchedules: 34,
      beginBulkChange: 35,
      continueBulkChange: 36,
      planRun: 39,
      cancelPlannedRun: 40,
      startPlannedRuns: 41,
      recordPlanFindings: 216,
      setPlannedRuns: 217,
      setLoginGroups: 42,
      changeSession: 43,
      setWebhook: 44,
      deleteWebhook: 45,
      continueBackfill: 46,
      adoptRules: 47,
      identifyJobs: 48,
      beginCrontabSwitch: 49,
      endCrontabSwitch: 50,
      draftRerun: 51,
      renameJob: 60,
      releaseName: 61,
      resumeJob: 62,
      setCordon: 63,
      recordNotified: 70,
      setRunSummary: 71,
      deleteRunSummary: 72,
      recordSentSummary: 73,
      recordSavedKeys: 28,
      setVariable: 80,
      deleteVariable: 81,
      recordFindings: 90,
      raiseAlarms: 91,
      recordTold: 92,
      setAllowList: 128,
      noteFiledJobs: 129,
    });
  });
});
