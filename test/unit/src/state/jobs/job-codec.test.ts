import { describe, expect, it } from 'vitest';
import { epoch, jobName, logIndex, wallMs, wallNs } from '../../../../../src/common/units.ts';
import { decodePlain, encodePlain, type Plain } from '../../../../../src/encoding/msgpack.ts';
import { submittedJob } from '../../../../../src/state/jobs/job-codec.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { applyCommand } from '../../../../../src/state/machine/apply.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { decodeEntry, encodeEntry } from '../../../../../src/state/machine/log-entries.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import { tables } from '../../../../../src/state/machine/tables.ts';
import type { NotifyPolicy } from '../../../../../src/state/notifications/notify-policy.ts';
import type { FinishItem } from '../../../../../src/state/runs/command-fields.ts';
import { attemptCodec } from '../../../../../src/state/runs/storage/run-codec.ts';
import { hex, readReleased } from '../../../../support/state/released-records.ts';
import { NODE, StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const FIELDS_OF_FIRST_RELEASE = 20;

describe('a job record of the first release', () => {
  it('a job record of the first release can be decoded, although it lacks settings that were added later', () => {
    const job = submitted('a', { retries: 2, onLost: 'rerun', catchup: { policy: 'once', window: '5s', cap: 1 } });
    const plain = submittedJob.write(job, '') as unknown[];
    const definition = plain[0] as unknown[];
    const written = [definition.slice(0, FIELDS_OF_FIRST_RELEASE), ...plain.slice(1)];
    expect(submittedJob.read(written, '')).toEqual(job);
  });
});

describe('the definition that the API has encoded', () => {
  const origin = { node: NODE, actor: 'api', epoch: 1, sequence: 1 };
  const stored = ({ store }: StateHarness): Buffer => Buffer.from(store.get(tableKey('jobs', 'a')) ?? []);
  const job = submitted('a', { tags: { role: 'db' }, retention: { count: 5, age: null } });

  it('is stored without being encoded again, and gives the same record', () => {
    const harness = new StateHarness();
    harness.setJob('a', job);
    expect(stored(harness)).toEqual(Buffer.from(tables.jobs.encode(harness.job('a'))));
    // No encoder writes a null at the end of a definition, so it can only come from the entry.
    const plain = decodePlain(encodeEntry(origin, { type: 'setJob', nowMs: T0, job, next: null })) as Plain[];
    const [, [definition]] = plain[6] as [number, [Plain[]]];
    definition.push(null);
    const ledger = new Ledger(harness.reader);
    applyCommand(ledger, logIndex(2), { ...origin, epoch: 2 }, decodeEntry(encodePlain(plain)).command, []);
    harness.store.publish(stateWrites(ledger.drain(), logIndex(2)));
    expect(stored(harness).includes(Buffer.from(encodePlain(definition)))).toBe(true);
    expect(harness.job('a')).toMatchObject({ tags: job.tags, retention: job.retention });
  });

  it('is not stored if a later command of the same batch changes the job', () => {
    const harness = new StateHarness();
    const ledger = new Ledger(harness.reader);
    const commands: readonly Command[] = [
      { type: 'setJob', nowMs: T0, job, next: null },
      { type: 'setDisabled', nowMs: T0, name: job.name, disabled: true, next: null },
    ];
    for (const [at, command] of commands.entries()) {
      const entry = decodeEntry(encodeEntry({ ...origin, sequence: at }, command));
      applyCommand(ledger, logIndex(at + 1), entry.origin, entry.command, []);
    }
    harness.store.publish(stateWrites(ledger.drain(), logIndex(2)));
    expect(harness.job('a').disabled).toBe(true);
  });
});

it('the records of the first release are converted, and its log entry is still encoded byte for byte', () => {
  // Commit e4d476a has stored these after `old` had succeeded once.
  const { store, entries } = readReleased('released-records.txt');
  const harness = new StateHarness(store);
  const fields = { retries: 2, metadata: { team: 'a' } };
  expect(harness.job('old')).toMatchObject({ ...fields, successCount: 1, status: 'success', dependentJobs: ['child'] });
  expect(harness.reader.runs(jobName('old'))).toMatchObject([
    { scheduledAtMs: T0 + 10_000, result: 'succeeded', allAttempts: [{ node: NODE, state: { result: 'success' } }] },
  ]);
  harness.adoptRules();
  expect(harness.assignAll()).toBe(1);
  expect(harness.running('child')).toMatchObject([{ cause: 'parent' }]);
  const command = { type: 'setJob', nowMs: T0, job: submitted('old', fields), next: null } as const;
  expect([`ENTRY ${hex(encodeEntry({ node: NODE, actor: 'api', epoch: 1, sequence: 1 }, command))}`]).toEqual(entries);
});

it('the records of release 0.2 are converted, and its log entries are still encoded byte for byte', () => {
  // Commit f7c9cc4 has stored these after the following commands.
  const released = readReleased('released-records-0.2.txt');
  const harness = new StateHarness(released.store);
  const entries: string[] = [];
  const by = { who: 'ann', from: '10.0.0.1', atMs: T0 };
  const encode = (command: Command): void => {
    entries.push(`ENTRY ${hex(encodeEntry({ node: NODE, actor: 'api', epoch: 1, sequence: 1 }, command))}`);
  };
  const set = (name: string, fields: Partial<SubmittedJob>): void =>
    encode({ type: 'setJob', nowMs: T0, job: submitted(name, fields), next: null, by, keepsFormer: true });
  encode({ type: 'setCalendar', nowMs: T0, name: 'off', days: { '2024-12-25': 'Christmas' }, next: [] });
  const sealed = Uint8Array.of(1, 2, 3);
  encode({ type: 'setSecret', name: 'db', sealed, changedAtMs: T0, replaces: null, by });
  const params = [{ name: 'day', default: 'today', choices: null, help: 'Which?' }];
  const notify = { on: ['success'], to: ['failure:mail:a@b.c'], repeat: 'once', slowAfter: '1h' } as const;
  const calendars = { except: ['off'], only: [], shift: null };
  set('new', { params, envSecrets: { PASSWORD: 'db' }, notify, clockChange: 'once' });
  set('new', { params, envSecrets: { PASSWORD: 'db' }, notify, clockChange: 'once', retries: 1 });
  set('later', { after: { jobs: ['new'], when: 'all', on: 'end', within: '12h' }, schedule: '' });
  set('daily', { calendars, pool: 'disks' });
  const nowNs = wallNs(BigInt(T0) * 1_000_000n);
  const input = { params: { day: 'monday' }, command: 'false', env: 'A=b', node: NODE };
  encode({ type: 'run', nowNs, name: jobName('new'), targets: [{ node: NODE, epoch: epoch(1) }], input });
  for (const { stamp, node, startedAtNs } of harness.attemptsOfJob('new')) {
    const [finishedAtNs, output] = [wallNs(startedAtNs + 5_000_000_000n), Buffer.from('exit status 1\nout\n')];
    const end = { job: jobName('new'), stamp, node, startedAtNs, finishedAtNs, output, droppedBytes: 0 };
    const retryAtMs = wallMs(T0 + 6_000);
    encode({ type: 'finish', nowNs, items: [{ ...end, outcome: 'failed', values: { rows: '7' }, retryAtMs }] });
  }
  encode({ type: 'backfill', nowNs, name: jobName('daily'), dueTimes: [wallMs(T0 - 60_000)], atOnce: 1, by });
  const value = { cause: 'c1', who: 'ann', note: 'mine', atMs: T0, untilMs: null, jobs: 1, prefix: '' };
  encode({ type: 'acknowledge', cause: 'c1', value, by });
  const token = { hash: 'ab', name: 'runs', role: 'runner', jobs: 'n', createdAtMs: T0, expiresAtMs: null } as const;
  encode({ type: 'changeAccess', change: { type: 'setToken', token }, by });
  encode({ type: 'changeAccess', change: { type: 'setToken', token: { ...token, hash: 'cd', name: 'old' } }, by });
  encode({ type: 'changeAccess', change: { type: 'revokeToken', hash: 'cd', name: 'old' }, by });
  encode({ type: 'deleteJob', name: jobName('later'), running: 'kept', by, keepsFormer: true });
  expect(entries).toEqual(released.entries);
  const { reader } = harness;
  expect(harness.job('new')).toMatchObject({ params, envSecrets: { PASSWORD: 'db' }, notify, retries: 1 });
  expect(harness.job('daily')).toMatchObject({ calendars: { except: ['off'] }, pool: 'disks' });
  expect(reader.waitingWork(jobName('new'))).toMatchObject([{ reason: 'retry', attempt: 2 }]);
  expect(reader.list('reruns')).toMatchObject([{ kind: 'backfill', total: 1, running: 1 }]);
  expect([reader.access.tokens(), reader.deletedJob(jobName('later'))?.name]).toEqual([[token], 'later']);
  expect(harness.attemptsOfJob('new')).toMatchObject([{ state: { result: 'failed' }, input, values: { rows: '7' } }]);
});

it('output times are stored after the fields that release 0.2 reads', () => {
  const harness = new StateHarness();
  harness.setJob('a');
  harness.launch('a', 10_000);
  const [running] = harness.running('a');
  if (running === undefined) throw new Error('no execution is running');
  const { job, stamp, node, startedAtNs } = running;
  const outputTimes = Uint8Array.of(0, 5);
  const finish = (more: Partial<FinishItem>): Command => {
    const end = { job, stamp, node, startedAtNs, finishedAtNs: startedAtNs, output: Buffer.from('a'), droppedBytes: 0 };
    return {
      type: 'finish',
      nowNs: startedAtNs,
      items: [{ ...end, outcome: 'success', retryAtMs: T0, ...more }],
    };
  };
  const measured = { cpuMs: 5, memoryBytes: 8 << 30 };
  harness.apply(finish({ outputTimes }));
  const [ended] = harness.attemptsOfJob('a');
  expect(ended).toMatchObject({ outputTimes });
  expect(ended).not.toHaveProperty('values');
  const record = attemptCodec.encode({ ...running, outputTimes });
  // Release 0.2 expects a map before the output times, so an empty map is written.
  expect((decodePlain(record) as unknown[]).slice(-4)).toEqual([false, null, [], outputTimes]);
  // Release 0.3 expects bytes before the number of dropped lines, so an empty array is written.
  const cut = { ...running, droppedLines: 7 };
  expect((decodePlain(attemptCodec.encode(cut)) as unknown[]).slice(-2)).toEqual([new Uint8Array(), 7]);
  for (const more of [cut, { ...running, measured }, { ...cut, outputTimes, measured: { responseBytes: 7 } }])
    expect(attemptCodec.decode(attemptCodec.encode(more))).toEqual(more);
});

it("the encoding of `notify` settings that release 0.1 had hasn't changed", () => {
  const notify: NotifyPolicy = { on: ['failure', 'late'], to: ['mail:a@b.c', 'slack:#ops', 'webhook:https://w/'] };
  const written = JSON.stringify((submittedJob.write(submitted('a', { notify }), '') as unknown[])[0]);
  expect(written).toContain(JSON.stringify([notify.on, notify.to]));
});
