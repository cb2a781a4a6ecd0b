import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { epoch, jobName, nodeName, stamp, wallMs, wallNs } from '../../../../../src/common/units.ts';
import type { ImportItem } from '../../../../../src/state/backups/command-fields.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { decodeEntry, encodeEntry } from '../../../../../src/state/machine/log-entries.ts';
import { tables } from '../../../../../src/state/machine/tables.ts';
import { NODE, StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

/**
 * The encodings of release 0.3: each of its commands as a log entry, and the state after a scenario that creates a
 * record in every table. If a later release changed an encoding, its state hash would differ, and servers would stop
 * during a rolling upgrade.
 */
const fixture = new URL('../../../../fixtures/released-records-0.3.txt', import.meta.url);
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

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

type ImportType = ImportItem['type'];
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
      outcome: 'success',
      outputBytes: 3,
      droppedBytes: 0,
      late: null,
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
  checkState: [{ type: 'checkState', format: 1, markedIndex: 7, first: 8, second: 9 }],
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

/** Creates a record in every table. */
function scenario(): StateHarness {
  const harness = new StateHarness();
  const apply = (command: Command): unknown => harness.apply(command);
  const set = (name: string, fields: Partial<SubmittedJob>): unknown =>
    apply({ type: 'setJob', nowMs: T0, job: submitted(name, fields), next: [1_705_314_100, 0], by, keepsFormer: true });
  apply({ type: 'setPool', name: 'disks', size: 1, by });
  apply({ type: 'setUntagged', untagged: 'one', by });
  apply({ type: 'setCalendar', nowMs: T0, name: 'off', days: { '2024-12-25': 'Christmas' }, next: [] });
  apply({ type: 'setSecret', ...secret, replaces: null, by });
  set('a', { pool: 'disks', envSecrets: { PASSWORD: 'db' }, calendars: { except: ['off'], only: [] } });
  set('a', { pool: 'disks', retries: 1, concurrency: 'forbid' });
  set('b', { pool: 'disks', envSecrets: { PASSWORD: 'db' }, calendars: { except: ['off'], only: [] } });
  set('child', { schedule: '', parentJob: 'a' });
  set('follower', { schedule: '', after: { jobs: ['a'], when: 'all', on: 'end', within: '12h' } });
  harness.launch('a', 10_000);
  harness.launch('a', 20_000);
  harness.launch('b', 20_000);
  apply({ type: 'backfill', nowNs, name: jobName('b'), dueTimes: [wallMs(T0 - 60_000)], atOnce: 1, by });
  for (const record of harness.running('a')) {
    harness.finish({ ...record, startedAtNs: wallNs(record.startedAtNs + 5_000_000_000n) }, 'failed', 'out');
  }
  harness.assignAll();
  for (const record of harness.running('a')) harness.finish(record, 'lost');
  harness.assignAll();
  apply({
    type: 'missed',
    items: [
      {
        name: a,
        scheduleRevision: harness.job('a').scheduleRevision,
        fromMs: wallMs(T0 + 60_000),
        toMs: wallMs(T0 + 90_000),
        count: 4,
        reason: 'no leader',
        next: null,
      },
    ],
  });
  apply({ type: 'noteRollback', untilMs: T0, stamp: at });
  const value = { cause: 'c1', who: 'ann', note: 'mine', atMs: T0, untilMs: null, jobs: 1, prefix: '' };
  apply({ type: 'acknowledge', cause: 'c1', value, by });
  apply({ type: 'changeAccess', change: { type: 'setToken', token }, by });
  apply({ type: 'changeAccess', change: { type: 'setRule', rule: 'everywhere' }, by });
  apply({ type: 'changeAccess', change: { type: 'revokeToken', hash: 'cd', name: 'old' }, by });
  set('gone', {});
  apply({ type: 'deleteJob', name: jobName('gone'), by, keepsFormer: true });
  harness.launch('b', 30_000, ['n1']);
  apply({ type: 'stop', nowNs, job: jobName('b'), stamp: at, node: nodeName('n9') });
  return harness;
}

/** Tables that were added after release 0.3. The state hash doesn't cover them. */
const laterTables: readonly number[] = [tables.outcomes.code, tables.outcomeCleanup.code, tables.runsByTime.code];

function storedRecords(): readonly (readonly [key: Uint8Array, value: Uint8Array])[] {
  const records: (readonly [Uint8Array, Uint8Array])[] = [];
  scenario().store.range({ from: null, to: null }, (key, value) => records.push([key.slice(), value.slice()]) > 0);
  return records.filter(([[table = 0]]) => !laterTables.includes(table));
}

/** Release 0.3 doesn't have tables with this code or a higher one. */
const firstCodeOfNextRelease = 44;

it('all commands and records are encoded byte for byte as in release 0.3', () => {
  const records = storedRecords();
  const stored = new Set(records.map(([[table]]) => table));
  const released = Object.entries(tables).filter(([, { code }]) => code < firstCodeOfNextRelease);
  const missing = released.filter(([, { isHashed, code }]) => isHashed && !stored.has(code));
  expect(missing.map(([name]) => name)).toEqual([]);
  const lines = [...entryLines, ...records.map(([key, value]) => `${hex(key)} ${hex(value)}`)];
  const text = `${lines.join('\n')}\n`;
  if (process.env.PIN_RELEASE === '0.3') writeFileSync(fixture, text);
  expect(text.split('\n')).toEqual(readFileSync(fixture, 'utf8').split('\n'));
});

it('all commands decode to their original values', () => {
  for (const command of Object.values(commands).flat()) {
    expect(decodeEntry(encodeEntry(origin, command))).toEqual({ origin, command });
  }
});

it('each table has its own code', () => {
  const codes = Object.values(tables).map(({ code }) => code);
  expect(codes.filter((code, at) => codes.indexOf(code) !== at)).toEqual([]);
});
