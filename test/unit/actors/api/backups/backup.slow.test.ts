import { beforeEach, describe, expect, it } from 'vitest';
import { limits as backupLimits } from '../../../../../actors/api/backups/backup.ts';
import type { HttpAnswer } from '../../../../../actors/api/server/http.ts';
import { limits as serversLimits } from '../../../../../src/common/servers.ts';
import { instantOfMs, jobName, wallMs } from '../../../../../src/common/units.ts';
import { decodePlain, type Plain } from '../../../../../src/encoding/msgpack.ts';
import { exportState, FrameParser, FrameWriter, frameKinds } from '../../../../../src/state/backups/backup.ts';
import { jobJson } from '../../../../../src/state/jobs/definition/job-json.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';

const bytesOf = ({ body }: HttpAnswer): Uint8Array => (typeof body === 'string' ? Buffer.from(body) : body);

function backupOf(api: ApiHarness): Uint8Array {
  const answer = api.send('GET', '/v1/backup');
  expect([answer.status, header(answer, 'Content-Type')]).toEqual([200, 'application/octet-stream']);
  return bytesOf(answer);
}

const restore = (api: ApiHarness, body: Uint8Array): HttpAnswer => api.send('POST', '/v1/restore', { body });
const restored = (answer: HttpAnswer): unknown => JSON.parse(textOf(answer));

/** Everything about the jobs and their history that a client can see. */
function shown(api: ApiHarness): Readonly<Record<string, unknown>> {
  const all: Record<string, unknown> = {};
  api.state.reader.eachJob((job) => {
    const list = api.send('GET', `/v1/jobs/${job.name}/executions`);
    all[job.name] = {
      job: jobJson(job),
      total: header(list, 'X-Total-Count'),
      executions: textOf(list),
      notes: api.state.reader.notes(job.name),
      timing: [job.anchorMs, job.highWaterMs],
    };
  });
  return all;
}

const launches = (api: ApiHarness, state: string): string => textOf(api.send('GET', `/v1/launches?state=${state}`));

/** Creates jobs with all kinds of history, and parents whose names sort after those of their children. */
function furnish(api: ApiHarness): void {
  const { state } = api;
  state.setJob('z-parent', { executorConfig: { command: 'echo out' }, metadata: { ü: '\u{1F600}' } });
  state.setJob('m-child', { parentJob: 'z-parent', schedule: '', executorConfig: { command: 'false' }, retries: 1 });
  state.setJob('a-grandchild', { parentJob: 'm-child', schedule: '' });
  state.setJob('never', { schedule: '@manually', disabled: true, retention: { count: 10, age: '24h' } });
  state.setJob('lost', { schedule: '@every 10s' });
  state.setJob('nowhere', { tags: { role: 'web' } });
  for (let round = 1; round <= 3; round += 1) {
    state.launch('z-parent', 10_000);
    state.nowMs = wallMs(state.nowMs + 10_000);
    state.launch('nowhere', 0, []);
    api.runToEnd();
  }
  state.launch('lost', 10_000);
  for (const record of state.running('lost')) state.finish(record, 'lost', 'carillon: lost\n');
  state.apply({
    type: 'missed',
    items: [
      {
        name: jobName('lost'),
        scheduleRevision: state.job('lost').scheduleRevision,
        fromMs: wallMs(state.nowMs + 20_000),
        toMs: wallMs(state.nowMs + 50_000),
        count: 4,
        reason: 'not launched in time',
        next: null,
      },
    ],
  });
}

it('a renamed job keeps its ID, and the due times that are derived from its first name', () => {
  const [api, other] = [new ApiHarness(), new ApiHarness()];
  for (const { state } of [api, other]) state.adoptRules();
  const schedule = '0 H H * * *';
  api.state.setJob('a', { schedule });
  api.send('POST', '/v1/jobs/a/rename', { body: '{"name":"b"}' });
  expect(restored(restore(other, backupOf(api)))).toMatchObject({ jobs: 1, failed: [] });
  const identityOf = ({ state: { reader } }: ApiHarness) => [reader.get('jobIds', 'b'), reader.get('firstNames', 'b')];
  expect(identityOf(other)).toEqual(identityOf(api));
  expect(identityOf(other)).toEqual([expect.any(String), 'a']);
});

it('a restore keeps the warning that the next apply overwrites an edit', () => {
  const [api, other] = [new ApiHarness(), new ApiHarness()];
  for (const { state } of [api, other]) state.adoptRules();
  const bodyOf = (name: string) => JSON.stringify({ name, schedule: '@manually', command: 'true' });
  api.send('POST', '/v1/jobs?applied=true', { body: bodyOf('from-file') });
  api.send('POST', '/v1/jobs', { body: bodyOf('from-form') });
  restore(other, backupOf(api));
  const isApplied = (name: string): unknown =>
    JSON.parse(textOf(other.send('GET', `/v1/jobs/${name}/changes`)))[0].applied;
  expect(['from-file', 'from-form'].map(isApplied)).toEqual([true, undefined]);
});

describe('a backup', () => {
  let source: ApiHarness;
  let target: ApiHarness;

  beforeEach(() => {
    source = new ApiHarness();
    target = new ApiHarness();
    furnish(source);
  });

  it('restores the same jobs, counters, history and launches on an empty node', () => {
    const answer = restore(target, backupOf(source));
    expect([answer.status, restored(answer)]).toEqual([200, { jobs: 6, executions: 10, notes: 7, failed: [] }]);
    expect(shown(target)).toEqual(shown(source));
    for (const state of ['missed', 'skipped', 'lost']) expect(launches(target, state)).toBe(launches(source, state));
    expect(target.state.reader.statusCounts()).toEqual(source.state.reader.statusCounts());
  });

  it('changes nothing when it is restored a second time, or on the node that created it', () => {
    const file = backupOf(source);
    const before = shown(source);
    expect(restore(source, file).status).toBe(200);
    expect(shown(source)).toEqual(before);
    restore(target, file);
    target.state.nowMs = wallMs(target.state.nowMs + 5_000);
    restore(target, file);
    expect(shown(target)).toEqual(before);
  });

  it('restores settings and tokens, but no revoked token', () => {
    const tokenOf = (name: string): string => {
      const body = JSON.stringify({ name, role: 'viewer' });
      return (JSON.parse(textOf(source.send('POST', '/v1/tokens', { body }))) as { token: string }).token;
    };
    const [ann, bob, carl] = [tokenOf('ann'), tokenOf('bob'), tokenOf('carl')];
    const revoke = (api: ApiHarness, name: string): void => {
      expect(api.send('DELETE', `/v1/tokens/${name}`).status).toBe(200);
    };
    const early = backupOf(source);
    revoke(source, 'carl');
    source.send('PUT', '/v1/settings', { body: '{"untagged_jobs":"one"}' });
    source.send('PUT', '/v1/settings', { body: '{"tokens":"everywhere"}' });
    const late = backupOf(source);
    expect(Buffer.from(late).includes(ann)).toBe(false);
    revoke(source, 'bob');
    const taken = (api: ApiHarness): readonly boolean[] => {
      api.asksForTokens = true;
      const headers = [ann, bob, carl].map((token) => ({ authorization: `Bearer ${token}` }));
      const statuses = headers.map((each) => api.send('GET', '/v1/pause', { headers: each }).status === 200);
      api.asksForTokens = false;
      return statuses;
    };
    for (const file of [early, late]) expect(restore(source, file).status).toBe(200);
    expect(taken(source)).toEqual([true, false, false]);
    for (const file of [late, early]) expect(restore(target, file).status).toBe(200);
    expect(taken(target)).toEqual([true, true, false]);
    const settings = {
      untagged_jobs: 'one',
      tokens: 'everywhere',
      timezone: 'UTC',
      clock_change: 'wall_clock',
      catchup_window: 'minute',
      weekly_summary: 'monday',
      mail_server: true,
      default_recipients: [],
    };
    expect(JSON.parse(textOf(target.send('GET', '/v1/settings')))).toEqual(settings);
    revoke(target, 'ann');
    restore(target, late);
    expect(taken(target)).toEqual([false, true, false]);
  });

  it('restores login groups and webhooks, but does not change existing ones', () => {
    const setUp = (api: ApiHarness, group: string, hosts: Readonly<Record<string, string>>): void => {
      api.send('PUT', '/v1/login/groups', { body: JSON.stringify([{ group, role: 'viewer', jobs: '' }]) });
      for (const [name, url] of Object.entries(hosts))
        expect(api.send('PUT', `/v1/webhooks/${name}`, { body: JSON.stringify({ url }) }).status).toBe(200);
    };
    const stored = (api: ApiHarness): readonly string[] => [
      ...JSON.parse(textOf(api.send('GET', '/v1/login/groups'))).map(({ group }: { group: string }) => group),
      ...JSON.parse(textOf(api.send('GET', '/v1/webhooks'))).map(({ url }: { url: string }) => url),
    ];
    setUp(source, 'staff', { chat: 'https://a.example', ops: 'https://b.example' });
    const file = backupOf(source);
    restore(target, file);
    expect(stored(target)).toEqual(['staff', 'https://a.example', 'https://b.example']);
    setUp(target, 'others', { ops: 'https://c.example' });
    restore(target, file);
    expect(stored(target)).toEqual(['others', 'https://a.example', 'https://c.example']);
  });

  it('the default time zone is restored, unless the target cluster has a time zone that was set explicitly', () => {
    const zoneOf = (api: ApiHarness): unknown => JSON.parse(textOf(api.send('GET', '/v1/settings'))).timezone;
    const next = (api: ApiHarness): unknown => JSON.parse(textOf(api.send('GET', '/v1/jobs/nightly'))).next;
    source.send('PUT', '/v1/settings', { body: '{"timezone":"Asia/Tokyo"}' });
    source.send('POST', '/v1/jobs', { body: '{"name":"nightly","schedule":"0 0 2 * * *"}' });
    const file = backupOf(source);
    // The time zone of the target cluster was proposed by its leader, not set by a user.
    target.state.apply({ type: 'setTimezone', timezone: 'Europe/Berlin', changedAtMs: null });
    // The next run in the backup is now in the past, so it must be computed again.
    target.state.nowMs = wallMs(source.state.nowMs + 10 * 86_400_000);
    expect(restore(target, file).status).toBe(200);
    expect(zoneOf(target)).toBe('Asia/Tokyo');
    expect(new Date(String(next(target))).getUTCHours()).toBe(17);
    target.send('PUT', '/v1/settings', { body: '{"timezone":"Europe/Berlin"}' });
    restore(target, file);
    expect(zoneOf(target)).toBe('Europe/Berlin');
  });

  it('a backup of an earlier release without settings can be restored', () => {
    const writer = new FrameWriter();
    const pieces = [writer.begin()];
    for (const frame of new FrameParser().push(backupOf(source))) {
      const isHeader = frame.kind === frameKinds.header;
      const older = (): Uint8Array => writer.frame(frame.kind, (decodePlain(frame.body) as Plain[]).slice(0, 6));
      pieces.push(isHeader ? older() : writer.copy(frame));
    }
    expect(restore(target, Buffer.concat([...pieces, writer.end()])).status).toBe(200);
    expect(shown(target)).toEqual(shown(source));
  });

  it('is restored completely if an interrupted restore is repeated', () => {
    const file = backupOf(source);
    const whole = shown(source);
    const parts = [...new FrameParser().push(file)];
    for (let sent = 1; sent < parts.length; sent += 3) {
      const api = new ApiHarness();
      const writer = new FrameWriter();
      const head = [writer.begin(), ...parts.slice(0, sent).map((frame) => writer.copy(frame)), writer.end()];
      expect(restore(api, Buffer.concat(head)).status).toBe(200);
      expect(restore(api, file).status).toBe(200);
      expect(shown(api)).toEqual(whole);
    }
  });

  it('is rejected without changes if a byte is missing or damaged', () => {
    const file = backupOf(source);
    for (let length = 18; length < file.length; length += 97) {
      const answer = restore(target, file.subarray(0, length));
      expect([length, answer.status, header(answer, 'Carillon-Error')?.split(';')[0]]).toEqual([
        length,
        400,
        'restore_file_invalid',
      ]);
    }
    for (let at = 17; at < file.length; at += 31) {
      const damaged = file.slice();
      damaged[at] = (damaged[at] ?? 0) ^ 0x10;
      expect([at, restore(target, damaged).status]).toEqual([at, 400]);
    }
    expect(restore(target, Buffer.concat([file, Uint8Array.of(0)])).status).toBe(400);
    expect(shown(target)).toEqual({});
  });

  it.each([
    ['of a newer format version', () => Buffer.from('carillon-backup 2\nx'), 'newer version'],
    [
      'without a header',
      (writer: FrameWriter) => Buffer.concat([writer.begin(), writer.end()]),
      'header of the backup is missing',
    ],
    [
      'with frames of a newer version',
      (writer: FrameWriter) => Buffer.concat([writer.begin(), writer.frame(77, []), writer.end()]),
      'created by a newer version',
    ],
    [
      'with invalid records',
      (writer: FrameWriter) => Buffer.concat([writer.begin(), writer.frame(2, ['x']), writer.end()]),
      "can't be read",
    ],
    [
      'with a frame that is too large',
      (writer: FrameWriter) => Buffer.concat([writer.begin(), Uint8Array.of(0xff, 0xff, 0xff, 0xff, 2)]),
      'damaged',
    ],
  ])('%s is rejected', (_, make, reason) => {
    const answer = restore(target, make(new FrameWriter()));
    expect([answer.status, header(answer, 'Carillon-Error')]).toEqual([400, expect.stringContaining(reason)]);
  });

  it('a backup that contains an invalid node name is rejected', () => {
    source.state.launch('z-parent', 10_000, ['n'.repeat(serversLimits.nodeNameBytes + 1)]);
    const answer = restore(target, backupOf(source));
    expect([answer.status, header(answer, 'Carillon-Error')?.split(';')[0]]).toEqual([400, 'restore_file_invalid']);
  });

  it('can be uploaded as a file in a form', () => {
    const head = Buffer.from('--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n');
    const body = Buffer.concat([head, backupOf(source), Buffer.from('\r\n--b--\r\n')]);
    const answer = target.send('POST', '/v1/restore', {
      body,
      headers: { contentType: 'multipart/form-data; boundary=b' },
    });
    expect(answer.status).toBe(200);
    expect(shown(target)).toEqual(shown(source));
  });

  it('restoring a list of jobs returns the same warnings as creating the jobs', () => {
    const list = JSON.stringify([{ name: 'a', schedule: '@daily', shell: true, command: 'date' }]);
    const body = `--b\r\nContent-Disposition: form-data; name="file"; filename="x"\r\n\r\n${list}\r\n--b--\r\n`;
    const answer = new ApiHarness().send('POST', '/v1/restore', {
      body,
      headers: { contentType: 'multipart/form-data; boundary=b' },
    });
    const warnings = answer.headers.filter(([name]) => name === 'Carillon-Warning').map(([, text]) => text);
    expect([answer.status, warnings.slice(0, 3)]).toEqual([
      200,
      [
        'job a: unknown key "shell" is ignored: did you mean executor_config.shell?',
        'job a: unknown key "command" is ignored: did you mean executor_config.command?',
        expect.stringMatching(/^job a: the job has no executor, so every run will fail/),
      ],
    ]);
  });

  it('running attempts are restored as lost without being counted, and waiting attempts are omitted', () => {
    source.state.launch('never', 0);
    source.state.setJob('runs', { schedule: '@every 10s', retries: 2 });
    source.state.launch('runs', 70_000);
    const [first] = source.state.running('runs');
    if (first !== undefined) source.state.finish(first, 'failed', 'no\n');
    source.state.launch('runs', 80_000);
    const file = backupOf(source);
    restore(target, file);
    const { errorCount, openRuns, attemptsKept, attemptsRunning } = target.state.job('runs');
    expect({ errorCount, openRuns, attemptsKept, attemptsRunning }).toEqual({
      errorCount: 1,
      openRuns: 0,
      attemptsKept: 2,
      attemptsRunning: 0,
    });
    const last = target.state.attemptsOfJob('runs').at(-1);
    expect(last?.state.result).toBe('lost');
    expect(textOf(target.send('GET', `/v1/jobs/runs/executions/${last?.stamp}-n0/output`))).toContain(
      'was running when the backup was made',
    );
    expect(target.state.assignAll()).toBe(0);
  });

  it("doesn't blame the node for an attempt that was running when it was made", () => {
    source.state.setJob('makes-backups', { schedule: '@every 10s' });
    source.state.launch('makes-backups', 70_000);
    expect(source.state.running('makes-backups')).toHaveLength(1);
    restore(target, backupOf(source));
    const { causes }: { causes: { title: string }[] } = JSON.parse(textOf(target.send('GET', '/v1/problems')));
    expect(causes.map(({ title }) => title)).toContain(
      'may have run: it was unfinished when the restored backup was made',
    );
  });

  it('restores only future run times, continues @every intervals, and causes no duplicate attempt IDs', () => {
    source.state.setJob('planned', {}, instantOfMs(wallMs(source.state.nowMs + 10_000)));
    const file = backupOf(source);
    target.state.nowMs = wallMs(source.state.nowMs - 3_600_000);
    restore(target, file);
    const job = target.state.job('z-parent');
    expect(job.effectiveFromMs).toBe(source.state.job('z-parent').effectiveFromMs);
    expect(job.anchorMs).toBe(source.state.job('z-parent').anchorMs);
    const stamps = new Set(source.state.attemptsOfJob('z-parent').map(({ stamp }) => stamp));
    const run = target.state.run('z-parent');
    expect(run.type === 'launched' && [...stamps].every((stamp) => run.runStamp > stamp)).toBe(true);
    expect(target.state.job('planned').next).toEqual(source.state.job('planned').next);
    const later = new ApiHarness();
    later.state.nowMs = wallMs(source.state.nowMs + 86_400_000);
    restore(later, file);
    expect(later.state.job('z-parent').effectiveFromMs).toBe(later.state.nowMs);
    expect(later.state.job('planned').next).toEqual(instantOfMs(wallMs(later.state.nowMs + 10_000)));
    expect(later.state.job('never').next).toEqual(source.state.job('never').next);
  });

  it('overwrites existing jobs, never lowers a counter, and merges their history', () => {
    const file = backupOf(source);
    target.state.setJob('z-parent', { schedule: '@every 1h', owner: 'other', successCount: 50 });
    target.state.run('z-parent');
    target.runToEnd();
    const kept = target.state.attemptsOfJob('z-parent').length;
    restore(target, file);
    const job = target.state.job('z-parent');
    expect([job.schedule, job.owner, job.successCount]).toEqual(['@every 10s', '', 51]);
    expect(target.state.attemptsOfJob('z-parent')).toHaveLength(kept + 3);
    expect(job.attemptsKept).toBe(kept + 3);
  });

  it('restarts the interval of a job whose schedule has changed since the backup', () => {
    source.state.setJob('planned', {}, instantOfMs(wallMs(source.state.nowMs + 3_000)));
    target.state.nowMs = source.state.nowMs;
    target.state.setJob('planned', { schedule: '@every 1h' });
    restore(target, backupOf(source));
    expect(target.state.job('planned').next).toEqual(instantOfMs(wallMs(target.state.nowMs + 10_000)));
  });

  it('restores at most as many attempts as a job may have', () => {
    const { state } = source;
    state.setJob('busy', { schedule: '@every 1s' });
    for (let round = 0; round < runLimits.attemptsPerJob; round += 1) {
      state.launch('busy', 1_000 * (round + 1));
      for (const record of state.running('busy')) state.finish(record, 'success');
    }
    const file = backupOf(source);
    restore(target, file);
    expect(target.state.attemptsOfJob('busy')).toEqual(state.attemptsOfJob('busy'));
    target.state.nowMs = wallMs(state.nowMs + 3_600_000);
    target.state.run('busy');
    for (const record of target.state.running('busy')) target.state.finish(record, 'success');
    // Retention deletes in groups, so the job has one attempt too many until the restore.
    const before = target.state.attemptsOfJob('busy').slice(1);
    restore(target, file);
    expect(target.state.attemptsOfJob('busy')).toEqual(before);
    expect(target.state.job('busy').attemptsKept).toBe(runLimits.attemptsPerJob);
  });

  it('is restored without invalid jobs and their descendants, which are reported', () => {
    source.state.setJob('z-parent', { schedule: 'once in a while' });
    const answer = restore(target, backupOf(source));
    expect(restored(answer)).toMatchObject({
      jobs: 3,
      failed: [
        { job: 'z-parent', code: 'job_invalid' },
        { job: 'm-child', code: 'parent_not_found' },
        { job: 'a-grandchild', code: 'parent_not_found' },
      ],
    });
    expect(target.state.reader.job('m-child')).toBeUndefined();
    expect(target.state.attemptsOfJob('m-child')).toEqual([]);
  });

  it('is restored partially if the log rejects a write, and the response reports how much was restored', () => {
    target.failNext = 'storage_full';
    const answer = restore(target, backupOf(source));
    expect([answer.status, header(answer, 'Carillon-Error')]).toEqual([
      507,
      expect.stringContaining('storage_full; restored 0 jobs, 0 attempts and 0 records of missed or skipped runs'),
    ]);
  });

  it('contains a consistent snapshot, even if jobs change while it is read', () => {
    for (let at = 0; at < 400; at += 1) source.state.setJob(`job-${at}`, { owner: 'before' });
    const origin = {
      version: 'v',
      node: source.services.node.name,
      createdAtMs: source.state.nowMs,
      clusterId: 'c1',
      defaultUntagged: 'all',
      agents: [],
    } as const;
    const backup = exportState(source.state.reader.snapshot(), origin);
    const pieces: Uint8Array[] = [];
    for (let piece = backup.next(); piece !== null; piece = backup.next()) {
      pieces.push(piece);
      source.state.setJob(`job-${399 - pieces.length}`, { owner: 'after' });
      source.state.setJob(`new-${pieces.length}`, { owner: 'after' });
    }
    backup.close();
    expect(pieces.length).toBeGreaterThan(4);
    restore(target, Buffer.concat(pieces));
    const owners = new Set<string>();
    target.state.reader.eachJob(({ owner }) => owners.add(owner));
    expect([...owners].sort()).toEqual(['', 'before']);
  });

  it('is refused if too many backups are in progress', () => {
    source.services.running.backups = backupLimits.maxConcurrentBackups;
    const answer = source.send('GET', '/v1/backup');
    expect([answer.status, header(answer, 'Carillon-Error')?.split(';')[0]]).toEqual([503, 'overloaded']);
    source.services.running.backups = 0;
    backupOf(source);
    expect(source.services.running.backups).toBe(0);
  });
});
