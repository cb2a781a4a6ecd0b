import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { epoch, jobName, wallMs, wallNs } from '../../../../../src/common/units.ts';
import { decodePlain, FieldReader } from '../../../../../src/encoding/msgpack.ts';
import { plainSubmittedJob, readSubmittedJob } from '../../../../../src/state/jobs/job-codec.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../../../src/state/machine/log-entries.ts';
import { tables } from '../../../../../src/state/machine/tables.ts';
import type { NotifyPolicy } from '../../../../../src/state/notifications/notify-policy.ts';
import type { FinishItem } from '../../../../../src/state/runs/command-fields.ts';
import { decodeExecution, encodeExecution } from '../../../../../src/state/runs/run-codec.ts';
import { NODE, StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const FIELDS_OF_FIRST_RELEASE = 20;

describe('a job record of the first release', () => {
  it('a job record of the first release can be decoded, although it lacks settings that were added later', () => {
    const job = submitted('a', { retries: 2, onLost: 'rerun', catchup: { policy: 'once', window: '5s', cap: 1 } });
    const plain = plainSubmittedJob(job) as unknown[];
    const definition = plain[0] as unknown[];
    const written = [definition.slice(0, FIELDS_OF_FIRST_RELEASE), ...plain.slice(1)];
    expect(readSubmittedJob(new FieldReader(written, 'job'))).toEqual(job);
  });
});

/** The records that commit e4d476a stored after these commands, and its encoding of the first command in the log. */
const released = readFileSync(new URL('../../../../fixtures/released-records.txt', import.meta.url), 'utf8');

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Returns the stored records, without the index of runs by time, which later releases have added. */
function recordsOf({ store }: StateHarness, isKnown: (key: Uint8Array) => boolean = () => true): string[] {
  const lines: string[] = [];
  store.range({ from: null, to: null }, (key, value) => {
    if (key[0] !== tables.runsByTime.code && isKnown(key)) lines.push(`${hex(key)} ${hex(value)}`);
    return true;
  });
  return lines;
}

it('jobs without new features are stored byte for byte as in the first release', () => {
  const harness = new StateHarness();
  const fields = { retries: 2, metadata: { team: 'a' } };
  harness.setJob('old', fields);
  harness.setJob('child', { parentJob: 'old', schedule: '' });
  harness.launch('old', 10_000);
  for (const record of harness.running('old')) harness.finish(record, 'success');
  const later = [tables.launchParents.code, tables.outcomes.code, tables.outcomeCleanup.code];
  const lines = recordsOf(harness, ([table]) => !later.some((code) => code === table));
  const command = { type: 'setJob', nowMs: T0, job: submitted('old', fields), next: null } as const;
  const entry = encodeEntry({ node: NODE, actor: 'api', epoch: 1, sequence: 1 }, command);
  lines.push(`ENTRY ${hex(entry)}`);
  expect(`${lines.join('\n')}\n`).toBe(released);
});

/** The records that commit f7c9cc4 stored for the new features of release 0.2.0, and its encoding of each command. */
const released02 = readFileSync(new URL('../../../../fixtures/released-records-0.2.txt', import.meta.url), 'utf8');

it('the same commands produce the same state as in release 0.2', () => {
  const harness = new StateHarness();
  const entries: string[] = [];
  const by = { who: 'ann', from: '10.0.0.1', atMs: T0 };
  const apply = (command: Command): void => {
    entries.push(`ENTRY ${hex(encodeEntry({ node: NODE, actor: 'api', epoch: 1, sequence: 1 }, command))}`);
    harness.apply(command);
  };
  const set = (name: string, fields: Partial<SubmittedJob>): void =>
    apply({ type: 'setJob', nowMs: T0, job: submitted(name, fields), next: null, by, keepsFormer: true });
  apply({ type: 'setCalendar', nowMs: T0, name: 'off', days: { '2024-12-25': 'Christmas' }, next: [] });
  const sealed = Uint8Array.of(1, 2, 3);
  apply({ type: 'setSecret', name: 'db', sealed, changedAtMs: T0, replaces: null, by });
  const params = [{ name: 'day', default: 'today', choices: null, help: 'Which?' }];
  const notify = { on: ['success'], to: ['failure:mail:a@b.c'], repeat: 'once', slowAfter: '1h' } as const;
  const calendars = { except: ['off'], only: [], shift: null };
  set('new', { params, envSecrets: { PASSWORD: 'db' }, notify, clockChange: 'once' });
  set('new', { params, envSecrets: { PASSWORD: 'db' }, notify, clockChange: 'once', retries: 1 });
  set('later', { after: { jobs: ['new'], when: 'all', on: 'end', within: '12h' }, schedule: '' });
  set('daily', { calendars, pool: 'disks' });
  const nowNs = wallNs(BigInt(T0) * 1_000_000n);
  const input = { params: { day: 'monday' }, command: 'false', env: 'A=b', node: NODE };
  apply({ type: 'run', nowNs, name: jobName('new'), targets: [{ node: NODE, epoch: epoch(1) }], input });
  for (const { stamp, node, startedAtNs } of harness.running('new')) {
    const [finishedAtNs, output] = [wallNs(startedAtNs + 5_000_000_000n), Buffer.from('exit status 1\nout\n')];
    const end = { job: jobName('new'), stamp, node, startedAtNs, finishedAtNs, output, droppedBytes: 0 };
    const retryAtMs = wallMs(T0 + 6_000);
    apply({ type: 'finish', nowNs, items: [{ ...end, outcome: 'failed', values: { rows: '7' }, retryAtMs }] });
  }
  apply({ type: 'backfill', nowNs, name: jobName('daily'), dueTimes: [wallMs(T0 - 60_000)], atOnce: 1, by });
  const value = { cause: 'c1', who: 'ann', note: 'mine', atMs: T0, untilMs: null, jobs: 1, prefix: '' };
  apply({ type: 'acknowledge', cause: 'c1', value, by });
  const token = { hash: 'ab', name: 'runs', role: 'runner', jobs: 'n', createdAtMs: T0, expiresAtMs: null } as const;
  apply({ type: 'changeAccess', change: { type: 'setToken', token }, by });
  apply({ type: 'changeAccess', change: { type: 'setToken', token: { ...token, hash: 'cd', name: 'old' } }, by });
  apply({ type: 'changeAccess', change: { type: 'revokeToken', hash: 'cd', name: 'old' }, by });
  apply({ type: 'deleteJob', name: jobName('later'), running: 'kept', by, keepsFormer: true });
  const lines = [...recordsOf(harness), ...entries];
  expect(`${lines.join('\n')}\n`).toBe(released02);
  expect(harness.executions('new')).toMatchObject([{ outcome: 'failed', input, values: { rows: '7' } }]);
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
  const [ended] = harness.executions('a');
  expect(ended).toMatchObject({ outputTimes });
  expect(ended).not.toHaveProperty('values');
  const record = encodeExecution({ ...running, outputTimes });
  // Release 0.2 expects a map before the output times, so an empty map is written.
  expect((decodePlain(record) as unknown[]).slice(-4)).toEqual([false, null, [], outputTimes]);
  // Release 0.3 expects bytes before the number of dropped lines, so an empty array is written.
  const cut = { ...running, droppedLines: 7 };
  expect((decodePlain(encodeExecution(cut)) as unknown[]).slice(-2)).toEqual([new Uint8Array(), 7]);
  for (const more of [cut, { ...running, measured }, { ...cut, outputTimes, measured: { responseBytes: 7 } }])
    expect(decodeExecution(encodeExecution(more))).toEqual(more);
});

it("the encoding of `notify` settings that release 0.1 had hasn't changed", () => {
  const notify: NotifyPolicy = { on: ['failure', 'late'], to: ['mail:a@b.c', 'slack:#ops', 'webhook:https://w/'] };
  const written = JSON.stringify((plainSubmittedJob(submitted('a', { notify })) as unknown[])[0]);
  expect(written).toContain(JSON.stringify([notify.on, notify.to]));
});
