import { expect, it } from 'vitest';
import { epoch, jobName, stamp, wallMs, wallNs } from '../../../../../src/common/units.ts';
import type { ImportItem } from '../../../../../src/state/backups/command-fields.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { decodeEntry, encodeEntry } from '../../../../../src/state/machine/log-entries.ts';
import { type Table, tables } from '../../../../../src/state/machine/tables.ts';
import { plainStates } from '../../../../../src/state/runs/attempts/attempt-state.ts';
import { hex, readReleased } from '../../../../support/state/released-records.ts';
import { NODE, StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';
import { readTimeline } from '../../../../support/state/timeline.ts';

/**
 * The encodings of release 0.3: each of its commands as a log entry, and a state with a record in every table. Logs and
 * states of all releases must remain readable.
 */
const fixture = 'released-records-0.3.txt';

const nowNs = wallNs(BigInt(T0) * 1_000_000n);
const by = { who: 'ann', from: '10.0.0.1', atMs: T0 };
const a = jobName('a');
const at = stamp(1_705_314_040_000_000_000n);
const token = { hash: 'ab', name: 'ci', role: 'runner', jobs: 'n', createdAtMs: T0, expiresAtMs: null } as const;
const secret = { name: 'db', sealed: Uint8Array.of(1, 2, 3), changedAtMs: T0 };
const input = { params: { day: 'monday' }, command: 'false', env: 'A=b', node: NODE };
const target = { node: NODE, epoch: epoch(1) };
const finished = {
  job: a,
  stamp: at,
  node: NODE,
  startedAtNs: nowNs,
  finishedAtNs: wallNs(nowNs + 5n),
  outcome: 'failed' as const,
  output: Uint8Array.of(111, 117, 116),
  droppedBytes: 3,
  retryAtMs: T0,
};

type ImportType = Exclude<ImportItem['type'], 'run' | 'outbound' | 'work' | 'delivery' | 'gap' | 'audit' | 'changes'>;
const importItems: { readonly [Type in ImportType]: Extract<ImportItem, { type: Type }> } = {
  job: {
    type: 'job',
    job: submitted('b', { pool: 'disks' }),
    effectiveFromMs: T0,
    anchorMs: T0,
    highWaterMs: T0,
    quarantine: null,
  },
  execution: {
    type: 'execution',
    record: {
      job: a,
      stamp: at,
      node: NODE,
      epoch: epoch(1),
      runStamp: at,
      attempt: 1,
      scheduledAtMs: T0,
      cause: 'schedule',
      startedAtNs: nowNs,
      finishedAtNs: nowNs,
      state: plainStates.success,
      outputBytes: 3,
      droppedBytes: 0,
      stop: null,
      wiped: false,
      values: { rows: '7' },
    },
    output: Uint8Array.of(111, 117, 116),
  },
  note: {
    type: 'note',
    stamp: at,
    note: { job: a, kind: 'missed', fromMs: T0, toMs: T0, count: 1, reason: 'no server was up' },
  },
  pool: { type: 'pool', name: 'disks', size: 2 },
  calendar: { type: 'calendar', name: 'off', days: { '2024-12-25': 'Christmas' } },
  secret: { type: 'secret', ...secret },
  settings: { type: 'settings', untagged: 'one', tokenRule: 'reachable', tokens: [token], revoked: ['cd'] },
};

const nextRun = { job: a, next: [1_705_314_100, 0] } as const;

/** At least one command of each type, with and without the optional fields. */
const commands: { readonly [Type in Command['type']]?: readonly Extract<Command, { type: Type }>[] } = {
  setJob: [
    { type: 'setJob', nowMs: T0, job: submitted('a', { retries: 2 }), next: null },
    { type: 'setJob', nowMs: T0, job: submitted('a'), next: [1_705_314_100, 5], by, keepsFormer: true },
  ],
  deleteJob: [
    { type: 'deleteJob', name: a },
    { type: 'deleteJob', name: a, running: 'kept', by },
  ],
  setDisabled: [{ type: 'setDisabled', nowMs: T0, name: a, disabled: true, next: null }],
  deleteExecutions: [{ type: 'deleteExecutions', name: a }],
  launch: [
    {
      type: 'launch',
      nowNs,
      items: [
        { name: a, scheduleRevision: 1, scheduledAtMs: T0, targets: [target, { ...target, waits: true }], next: null },
        { name: a, scheduleRevision: 1, scheduledAtMs: T0, targets: [], next: null, awaitsNode: true },
      ],
    },
  ],
  run: [
    { type: 'run', nowNs, name: a, targets: [target] },
    { type: 'run', nowNs, name: a, targets: [], notesRefusal: true },
    { type: 'run', nowNs, name: a, targets: [target], input },
  ],
  backfill: [
    { type: 'backfill', nowNs, name: a, dueTimes: [T0], atOnce: 2 },
    { type: 'backfill', nowNs, name: a, dueTimes: [T0], atOnce: 2, input },
  ],
  stopBackfill: [{ type: 'stopBackfill', name: a }],
  missed: [
    {
      type: 'missed',
      items: [{ name: a, scheduleRevision: 1, fromMs: T0, toMs: T0, count: 1, reason: 'no leader', next: null }],
    },
  ],
  assign: [{ type: 'assign', nowNs, items: [{ job: a, stamp: at, targets: [target] }] }],
  reassign: [{ type: 'reassign', nowNs, items: [{ job: a, stamp: at, node: NODE, epoch: epoch(2) }] }],
  finish: [
    {
      type: 'finish',
      nowNs,
      items: [
        finished,
        { ...finished, values: { rows: '7' } },
        { ...finished, outputTimes: Uint8Array.of(0, 5) },
        { ...finished, values: { rows: '7' }, outputTimes: Uint8Array.of(0, 5) },
      ],
    },
  ],
  checkState: [{ type: 'checkState', format: 1, markedIndex: 7, first: 8, second: 9, origin: 0 }],
  prune: [
    {
      type: 'prune',
      items: [
        { job: a, endedBeforeMs: T0 },
        { job: a, endedBeforeMs: null },
      ],
    },
  ],
  import: [{ type: 'import', nowMs: T0, lastStamp: at, items: Object.values(importItems) }],
  stop: [{ type: 'stop', nowNs, job: a, stamp: at, node: NODE }],
  rewindClock: [{ type: 'rewindClock', nowMs: T0, items: [nextRun] }],
  setPool: [
    { type: 'setPool', name: 'disks', size: 2 },
    { type: 'setPool', name: 'disks', size: null },
  ],
  setUntagged: [{ type: 'setUntagged', untagged: 'one' }],
  setSecret: [
    { type: 'setSecret', ...secret, replaces: null },
    { type: 'setSecret', ...secret, replaces: Uint8Array.of(4) },
  ],
  deleteSecret: [{ type: 'deleteSecret', name: 'db' }],
  setCalendar: [
    { type: 'setCalendar', nowMs: T0, name: 'off', days: { '2024-12-25': 'Christmas' }, next: [nextRun] },
    { type: 'setCalendar', nowMs: T0, name: 'off', days: null, next: [] },
  ],
  acknowledge: [
    { type: 'acknowledge', cause: 'c1', value: null },
    {
      type: 'acknowledge',
      cause: 'c1',
      value: { cause: 'c1', who: 'ann', note: 'mine', atMs: T0, untilMs: wallMs(T0 + 1), jobs: 1, prefix: '' },
    },
  ],
  changeAccess: [
    { type: 'changeAccess', change: { type: 'setToken', token } },
    { type: 'changeAccess', change: { type: 'removeToken', hash: 'ab', name: 'ci' } },
    { type: 'changeAccess', change: { type: 'revokeToken', hash: 'ab', name: 'ci' } },
    { type: 'changeAccess', change: { type: 'setRule', rule: 'everywhere' } },
  ],
  note: [{ type: 'note', action: 'backup_made', about: '' }],
  noteRollback: [{ type: 'noteRollback', untilMs: T0, stamp: at }],
};

const origin = { node: NODE, actor: 'api', epoch: 1, sequence: 1 };
const entryLines = Object.values(commands).flatMap((all) =>
  all.map((command) => `${command.type} ${hex(encodeEntry(origin, command))}`),
);

it('all commands are encoded byte for byte as in release 0.3', () => {
  expect(entryLines).toEqual(readReleased(fixture).entries);
});

it('all records of release 0.3 can be read after the conversion', () => {
  const state = new StateHarness(readReleased(fixture).store);
  const { reader } = state;
  for (const table of Object.keys(tables) as Table[]) reader.list(table);
  expect(reader.jobNamesAfter('', 10)).toEqual(['a', 'b', 'child', 'follower']);
  expect(state.job('a')).toMatchObject({ pool: 'disks', retries: 1, concurrency: 'forbid' });
  expect(reader.runs(a)).toMatchObject([{ result: null, allAttempts: [{ state: { result: 'failed' } }] }]);
  expect(reader.waitingWork(a)).toMatchObject([{ reason: 'retry', attempt: 2, waits: { for: 'pool' } }]);
  expect(state.attemptsOfJob('a').map((record) => Buffer.from(reader.output(record)).toString())).toEqual(['out']);
  expect(reader.notes(a)).toMatchObject([
    { result: 'skipped', reason: { code: 'overlap' } },
    { result: 'missed', count: 4 },
  ]);
  expect(reader.list('reruns')).toMatchObject([{ kind: 'backfill', total: 1 }]);
  expect([reader.access.tokens(), reader.untagged(), reader.rollback()]).toEqual([
    [token],
    'one',
    { untilMs: T0, stamp: at },
  ]);
  const { stored, expected } = readTimeline(reader);
  expect(stored).toEqual(expected);
});

it('all commands decode to their original values', () => {
  for (const command of Object.values(commands).flat()) {
    const entry = decodeEntry(encodeEntry(origin, command));
    expect([entry.origin, { ...entry.command, encodedDefinition: undefined }]).toEqual([origin, command]);
  }
});

it('each table has its own code', () => {
  const codes = Object.values(tables).map(({ code }) => code);
  expect(codes.filter((code, at) => codes.indexOf(code) !== at)).toEqual([]);
});
