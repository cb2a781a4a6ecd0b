import { beforeEach, describe, expect, it, vi } from 'vitest';
import { definition, type NotifierConfig } from '../../../../actors/notifier/actor.ts';
import { Alarms } from '../../../../actors/notifier/core/alarms.ts';
import { limits as notifierActorLimits } from '../../../../actors/notifier/failure-log.ts';
import type { NotifierCommand } from '../../../../actors/notifier/protocol.ts';
import { epoch, instantOfMs, jobName, logIndex, term, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import type { Senders } from '../../../../src/notifications/senders.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import { newSecretsKey, SecretKeys } from '../../../../src/security/secret-keys.ts';
import { type Change, limits as changesLimits, isTroubleChange } from '../../../../src/state/machine/changes.ts';
import { openProblems } from '../../../../src/state/problems/problem-reads.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { testRules } from '../../../support/api/api-harness.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { newsOf } from '../../../support/mail-news.ts';
import { alarmReads, raiseAlarms } from '../../../support/state/alarm-reads.ts';
import { NODE, StateHarness } from '../../../support/state/state-harness.ts';

const settings: NotifierConfig['settings'] = {
  mail: {
    account: { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' },
    payload: '',
  },
  preWebhook: null,
  webhook: null,
  cronitorEndpoint: '',
  slackTeams: { ops: { webhookUrl: 'http://chat/x', botName: '' } },
};

const secretKeys = new SecretKeys({ file: '', keys: newSecretsKey() });
let notifier: ActorHarness<NotifierCommand>;
let state: StateHarness;
let sent: string[];

const senders: Senders = {
  http: async ({ url, body }) => void sent.push(`${url} ${body}`),
  mail: async (_, mail) => void sent.push(`${mail.to}: ${newsOf(mail)}`),
  fluent: async () => undefined,
  slack: async ({ webhookUrl }, { channel, text }) => void sent.push(`${webhookUrl} ${channel} ${text.split('\n')[0]}`),
};

beforeEach(() => {
  sent = [];
  state = new StateHarness();
  notifier = new ActorHarness<NotifierCommand>('notifier');
  const store = { open: () => state.store };
  notifier.start(
    definition,
    { nodeName: NODE, settings, publicUrl: 'https://jobs/' },
    { store, senders, secretKeys, timers: systemTimers, rules: () => testRules },
  );
  // The notifier only reports missed runs after the clock has been stable for a while.
  notifier.advance(scheduleLimits.clockSettlesMs);
});

/** Reports all state changes since the last call to the notifier. Returns the messages that it has sent. */
async function told({ isLeader = true, selects = (_: Change): boolean => true } = {}): Promise<string[]> {
  const changes = state.changes.splice(0).filter(selects);
  const lead = (isLeader: boolean): void => {
    const indexes = { barrier: logIndex(0), readableFrom: logIndex(0) };
    notifier.deliver({ type: 'leadership', term: term(1), leader: NODE, isLeader, ...indexes });
  };
  lead(isLeader);
  notifier.deliver({ type: 'changed', after: logIndex(0), appliedIndex: logIndex(1), changes });
  // A node that stops leading doesn't wait for more news about a problem.
  if (isLeader) lead(false);
  await new Promise((resolve) => setImmediate(resolve));
  return sent.splice(0);
}

function end(name: string, outcome: 'success' | 'failed' | 'lost', output = 'exit status 2\nno disk\n'): void {
  for (const record of state.running(name)) state.finish(record, outcome, output);
}

const lines = (): readonly (readonly [string, unknown])[] =>
  notifier.lines.splice(0).map(({ message, fields }) => [message, fields.lastLine ?? fields.reason]);

describe('the notifier', () => {
  it('says only once that an email is a test', async () => {
    const mail = vi.spyOn(senders, 'mail');
    notifier.deliverAsk({ type: 'sendTest', to: 'mail:a@b.c' });
    await new Promise((resolve) => setImmediate(resolve));
    const text = mail.mock.lastCall?.[1].text;
    mail.mockRestore();
    expect(text?.match(/is a test/g)).toHaveLength(1);
  });

  it('sends a test message, and reports whether it was delivered', async () => {
    const test = async (to: string): Promise<unknown> => {
      notifier.deliverAsk({ type: 'sendTest', to });
      await new Promise((resolve) => setImmediate(resolve));
      return notifier.replies.at(-1)?.reply;
    };
    expect(await test('mail:a@b.c')).toEqual({ failure: null });
    expect(sent).toEqual(['a@b.c: This is a test of alerts. No action is required']);
    expect(await test('slack:night')).toEqual({ failure: expect.stringContaining('night') });
    expect(await test('nobody')).toEqual({ failure: expect.stringContaining('is not a valid recipient') });
    notifier.deliverAsk({ type: 'listChannels' });
    expect(notifier.replies.at(-1)?.reply).toContainEqual({
      kind: 'slack',
      to: 'slack:ops',
      place: 'ops, http://chat',
    });
  });

  it('notifies the recipients of a job once for each failed launch, and once when it succeeds again', async () => {
    const to = ['mail:a@b.c', 'slack:ops#night', 'webhook:http://w/x'];
    state.setJob('backup', { notify: { on: ['failure', 'recovery'], to }, retries: 1 });
    state.launch('backup', 10, ['n0', 'n1']);
    end('backup', 'failed');
    expect(await told()).toEqual([]);
    expect(lines()).toEqual([
      ['a run failed', 'no disk'],
      ['a run failed', 'no disk'],
    ]);
    state.assignAll();
    end('backup', 'failed');
    const messages = await told();
    expect(messages).toEqual([
      expect.stringContaining(
        'http://w/x {"event":"failure","job":"backup","text":"backup failed on n0: exit status 2',
      ),
      'a@b.c: backup failed on n0: exit status 2 (no disk)',
      'http://chat/x #night *backup* failed on n0 at 10:20 UTC: exit status 2 (no disk)',
    ]);
    state.launch('backup', 20);
    end('backup', 'success', 'fine');
    expect(await told()).toHaveLength(3);
    state.launch('backup', 30);
    end('backup', 'success', 'fine');
    expect(await told()).toEqual([]);
  });

  it('fills in the templates of a named webhook, without replacing placeholders in outputs or secrets', async () => {
    const sealed = secretKeys.seal('chat', 'http://chat/${secret.chat}{{.Output}}') ?? new Uint8Array();
    state.apply({ type: 'setSecret', name: 'chat', sealed, changedAtMs: wallMs(0), replaces: null });
    const templates = { url: '${secret.chat}', headers: ['X-Key: ${secret.chat}'], accepted: '' };
    const body = '{{.Title}}, {{.Link}} {{.AcknowledgeLink}} {{.Message}}';
    state.apply({ type: 'setWebhook', webhook: { name: 'ops', ...templates, body } });
    state.setJob('backup', { notify: { on: ['failure'], to: ['webhook:ops', 'webhook:none'] } });
    state.launch('backup', 10);
    end('backup', 'failed', 'exit status 2\n${secret.chat}{{.Title}}\n');
    expect(await told()).toEqual([
      `http://chat/\${secret.chat}{{.Output}} Failed: backup, https://jobs/ui/problems/${openProblems(state.reader)[0]?.id} ` +
        'https://jobs/ui/problems?acknowledge=backup backup failed on n0: exit status 2 (${secret.chat}{{.Title}})\n\n' +
        'exit status 2\n${secret.chat}{{.Title}}',
    ]);
    expect(lines()).toContainEqual([
      'a message could not be delivered',
      expect.stringContaining('none does not exist'),
    ]);
    state.apply({ type: 'deleteWebhook', name: 'ops' });
    expect(state.reader.get('webhooks', 'ops')).toBeUndefined();
  });

  it('emails the owner after each run, like Dkron, even if the job is already deleted', async () => {
    state.setJob('once', { ownerEmail: 'ann@b.c', ephemeral: true });
    state.launch('once', 10);
    end('once', 'success', 'fine');
    expect(state.reader.job('once')).toBeUndefined();
    expect(await told()).toEqual(['ann@b.c: once succeeded on n0']);
  });

  it('uses the subject and text of Dkron for emails to owners if `mail-payload` is configured', async () => {
    const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '[Dkron]' };
    const texts: unknown[] = [];
    const mail = vi.spyOn(senders, 'mail').mockImplementation(async (_, { subject, text }) => {
      texts.push([subject, text]);
    });
    state.setJob('backup', { ownerEmail: 'ann@b.c' });
    for (const payload of ['{{.JobName}}: {{.Success}}', '']) {
      notifier.deliver({ type: 'useSettings', publicUrl: '', settings: { ...settings, mail: { account, payload } } });
      state.launch('backup', texts.length + 1);
      end('backup', 'failed');
      await told();
    }
    mail.mockRestore();
    expect(texts).toEqual([
      ['[Dkron]Failed backup execution report', 'backup: false'],
      ['backup failed on n0: exit status 2 (no disk)', expect.stringMatching(/^backup failed on n0 at 10:20 UTC: /)],
    ]);
  });

  it('emails each address of the owner, even if the job has `notify`, and logs invalid addresses', async () => {
    const ownerEmail = 'Ann Bell <ann@b.c>, bob@b.c, Eve';
    state.setJob('plain', { ownerEmail });
    state.setJob('asked', { ownerEmail, notify: { on: ['failure'], to: [] } });
    for (const name of ['plain', 'asked']) {
      state.launch(name, 10);
      const line = name === 'plain' ? 'no disk' : 'no route';
      end(name, 'failed', `exit status 2\n${line}\n`);
      const subject = `${name} failed on n0: exit status 2 (${line})`;
      expect(await told()).toEqual([`ann@b.c: ${subject}`, `bob@b.c: ${subject}`]);
      expect(lines()).toEqual([
        ['a run failed', line],
        ['a message could not be delivered', 'not a valid email address'],
      ]);
    }
  });

  it('notifies Cronitor of the start of a run only once, even if the run is reassigned', async () => {
    notifier.deliver({
      type: 'useSettings',
      publicUrl: '',
      settings: { ...settings, mail: null, cronitorEndpoint: 'http://c' },
    });
    state.setJob('backup');
    state.launch('backup', 10);
    const [record] = state.running('backup');
    if (record === undefined) throw new Error('the job was not launched');
    const item = { job: record.job, stamp: record.stamp, node: record.node, epoch: epoch(2) };
    state.apply({ type: 'reassign', nowNs: wallNsOf(state.nowMs), items: [item] });
    end('backup', 'success');
    const states = (await told()).map((request) => new URL(request).searchParams.get('state')?.trim());
    expect(states).toEqual(['run', 'complete']);
  });

  it('reports a success to Cronitor and the general webhook only after they have received the earlier failure', async () => {
    const webhook = { endpoint: 'http://w', payload: '{{.Success}}', headers: {} };
    notifier.deliver({
      type: 'useSettings',
      publicUrl: '',
      settings: { ...settings, mail: null, webhook, cronitorEndpoint: 'http://c' },
    });
    const received: string[] = [];
    const responses: (() => void)[] = [];
    const http = vi.spyOn(senders, 'http').mockImplementation(({ url, body }) => {
      received.push(body || (new URL(url).searchParams.get('state') ?? ''));
      return new Promise((resolve) => responses.push(resolve));
    });
    state.setJob('backup');
    for (const [at, outcome] of (['failed', 'success'] as const).entries()) {
      state.launch('backup', at + 1);
      end('backup', outcome);
    }
    await told();
    expect(received).toEqual(['run', 'false']);
    while (responses.length > 0) {
      for (const respond of responses.splice(0)) respond();
      await told();
    }
    http.mockRestore();
    expect(received.filter((text) => /^(?:true|false)$/.test(text))).toEqual(['false', 'true']);
    expect(received.filter((text) => !/^(?:true|false)$/.test(text))).toEqual(['run', 'fail', 'run', 'complete']);
  });

  it('sends webhook messages about different nodes concurrently if the job runs on several nodes', async () => {
    const webhook = { endpoint: 'http://w', payload: '{{.JobName}} {{.NodeName}}', headers: {} };
    notifier.deliver({ type: 'useSettings', publicUrl: '', settings: { ...settings, mail: null, webhook } });
    const responses: (() => void)[] = [];
    const http = vi.spyOn(senders, 'http').mockImplementation(({ body }) => {
      sent.push(body);
      return new Promise((resolve) => responses.push(resolve));
    });
    state.setJob('everywhere', { tags: { role: 'web' } });
    state.setJob('anywhere', { tags: { role: 'web:1' } });
    state.launch('everywhere', 1, ['n0', 'n1']);
    end('everywhere', 'success');
    for (const [at, node] of ['n0', 'n1'].entries()) {
      state.launch('anywhere', at + 2, [node]);
      end('anywhere', 'success');
    }
    const messages = await told();
    // Otherwise, the messages would be sent again during a later test.
    while (responses.length > 0) {
      for (const respond of responses.splice(0)) respond();
      await told();
    }
    http.mockRestore();
    expect(messages).toEqual(['everywhere n0', 'everywhere n1', 'anywhere n0']);
  });

  it('reports missed, skipped and late runs', async () => {
    const job = { concurrency: 'forbid', ownerEmail: 'ann@b.c' } as const;
    state.setJob('owned', job);
    state.setJob('asked', { ...job, notify: { on: ['missed', 'late'], to: [] } });
    for (const name of ['owned', 'asked']) {
      state.launch(name, 10);
      state.launch(name, 20);
    }
    expect(await told()).toEqual(['ann@b.c: asked did not run: the previous run was still active']);
    expect(lines()).toEqual([
      ['a run was skipped', 'concurrent execution (forbid)'],
      ['a run was skipped', 'concurrent execution (forbid)'],
    ]);
    state.setJob('homeless', { tags: { role: 'nowhere' } });
    state.launch('homeless', 30, []);
    await told();
    expect(lines()).toEqual([['a run was missed', expect.stringContaining('no target nodes')]]);
    state.setJob('tardy', { notify: { on: ['late'], to: ['mail:a@b.c'] } });
    const dueAtMs = state.nowMs;
    for (const lateMs of [changesLimits.lateNotificationThresholdMs, changesLimits.lateNotificationThresholdMs + 1]) {
      const { scheduleRevision } = state.job('tardy');
      const targets = [{ node: NODE, epoch: epoch(1) }];
      const scheduledAtMs = wallMs(dueAtMs + lateMs);
      const item = { name: jobName('tardy'), scheduleRevision, scheduledAtMs, targets, next: null };
      state.apply({ type: 'launch', nowNs: wallNsOf(wallMs(scheduledAtMs + lateMs)), items: [item] });
    }
    expect(await told()).toEqual([
      expect.stringMatching(/^a@b.c: tardy started \d+ s late on n0: no server was available in time$/),
    ]);
  });

  it('reports missed runs and runs without a node as `not_run`, but not runs that were skipped intentionally', async () => {
    const job = { concurrency: 'forbid' } as const;
    state.setJob('a', { ...job, notify: { on: ['not_run'], to: ['mail:a@b.c'] } });
    state.setJob('b', { ...job, notify: { on: ['failure'], to: ['failure:mail:b@b.c', 'not_run:mail:night@b.c'] } });
    state.setJob('c', { ...job, notify: { on: ['missed', 'not_run'], to: ['mail:c@b.c'] } });
    const names = ['a', 'b', 'c'];
    for (const name of names) state.launch(name, 10, []);
    const noNode = ['a@b.c: a', 'night@b.c: b', 'c@b.c: c'].map(
      (text) => `${text} did not run: no running node had the tags of the job`,
    );
    expect(await told()).toEqual(noNode);
    const items = names.map((name) => {
      const { scheduleRevision } = state.job(name);
      const [fromMs, toMs] = [wallMs(state.nowMs + 20), wallMs(state.nowMs + 30)];
      return {
        name: jobName(name),
        scheduleRevision,
        fromMs,
        toMs,
        count: 2,
        reason: 'not launched in time',
        next: null,
      };
    });
    state.apply({ type: 'missed', items });
    // Even for another problem, `not_run` is only reported again after the job has run.
    expect(await told()).toEqual([expect.stringContaining('c@b.c: c missed 2 runs: no server started it in time')]);
    for (const name of names) state.launch(name, 35, []);
    expect(await told()).toEqual(['c@b.c: c missed 2 runs: no running node had the tags of the job']);
    for (const name of names) for (const afterMs of [40, 50]) state.launch(name, afterMs);
    expect(await told()).toEqual(['c@b.c: c did not run: the previous run was still active']);
    for (const record of state.running('a')) state.finish(record, 'success');
    state.launch('a', 60, []);
    expect(await told()).toEqual(noNode.slice(0, 1));
  });

  it.each(['this server', 'another server'])(
    'reports `not_run` again after a successful run, while %s was the leader',
    async (leader) => {
      // Without --mail-host and webhooks for all jobs, the notifier isn't told about successful runs.
      const selects = isTroubleChange;
      state.setJob('backup', { notify: { on: ['not_run'], to: ['slack:ops'] } });
      const alert = [expect.stringContaining('*backup* did not run at')];
      state.launch('backup', 10, []);
      expect(await told({ selects })).toEqual(alert);
      state.launch('backup', 20, []);
      expect(await told({ selects })).toEqual([]);
      state.launch('backup', 30);
      end('backup', 'success');
      expect(await told({ selects, isLeader: leader === 'this server' })).toEqual([]);
      state.launch('backup', 40, []);
      expect(await told({ selects })).toEqual(alert);
    },
  );

  it('reports `not_run` once if a machine is turned off before a retry', async () => {
    state.setJob('backup', { retries: 1, notify: { on: ['not_run'], to: ['mail:a@b.c'] } });
    state.launch('backup', 10);
    end('backup', 'failed');
    state.assignAll([]);
    state.launch('backup', 20, []);
    expect(await told()).toEqual(['a@b.c: backup missed 2 runs: no running node had the tags of the job']);
  });

  it('applies reloaded settings', async () => {
    const webhook = { endpoint: 'http://w/all', payload: '{{.JobName}}', headers: {} };
    notifier.peerStarted('state');
    notifier.deliver({ type: 'useSettings', publicUrl: '', settings: { ...settings, mail: null, webhook } });
    const watched = notifier.messages<{ of: string }>('state').map(({ of }) => of);
    expect(watched).toEqual(['runs', 'runs']);
    state.setJob('backup', { ownerEmail: 'ann@b.c' });
    state.launch('backup', 10);
    end('backup', 'success');
    expect(await told()).toEqual(['http://w/all backup']);
  });

  it('sends nothing if this node is not the leader', async () => {
    state.setJob('backup', { ownerEmail: 'ann@b.c' });
    state.launch('backup', 10);
    end('backup', 'failed');
    expect(await told({ isLeader: false })).toEqual([]);
    expect(lines()).toEqual([]);
  });

  it('logs a limited number of failures per second, and counts the rest', async () => {
    state.setJob('flood');
    for (let run = 1; run <= notifierActorLimits.failureLinesPerSecond + 5; run++) {
      state.launch('flood', run);
      end('flood', 'failed');
    }
    await told();
    expect(lines()).toHaveLength(notifierActorLimits.failureLinesPerSecond);
    notifier.advance(1_000);
    expect(notifier.lines.map(({ fields }) => fields)).toEqual([{ suppressed: 5 }]);
    expect(notifier.counters.get('executions_failed_total{outcome="failed"}')).toBe(
      notifierActorLimits.failureLinesPerSecond + 5,
    );
  });

  it('pings different URLs when a run starts, succeeds and fails', async () => {
    const to = [
      'start:ping:http://hc/u/start',
      'success:ping:http://hc/u',
      'failure:ping:http://hc/u/fail',
      'mail:a@b.c',
    ];
    state.setJob('backup', { notify: { on: [], to }, retries: 1 });
    state.launch('backup', 10, ['n0', 'n1']);
    expect(await told()).toEqual(['http://hc/u/start ']);
    end('backup', 'success');
    expect(await told()).toEqual(['http://hc/u ']);
    state.launch('backup', 20);
    end('backup', 'failed');
    expect(await told()).toEqual(['http://hc/u/start ']);
    state.assignAll();
    end('backup', 'failed');
    expect(await told()).toEqual(['http://hc/u/fail ']);
  });

  it('reports the success of an ephemeral job that is already deleted', async () => {
    state.setJob('once', { ownerEmail: 'ann@b.c', ephemeral: true, notify: { on: ['success'], to: [] } });
    state.launch('once', 10);
    end('once', 'success', 'fine');
    expect(await told()).toEqual(['ann@b.c: once succeeded on n0']);
  });

  it('emails the output of a job if there is any, like cron', async () => {
    state.setJob('line', { notify: { on: ['output'], to: ['mail:root'] } });
    const account = { host: 'localhost', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
    notifier.deliver({ type: 'useSettings', publicUrl: '', settings: { ...settings, mail: { account, payload: '' } } });
    let runs = 0;
    const mailsAfter = async (outcome: 'success' | 'failed', output: string): Promise<readonly string[]> => {
      runs += 1;
      state.launch('line', runs);
      end('line', outcome, output);
      return await told();
    };
    expect(await mailsAfter('success', '')).toEqual([]);
    expect(await mailsAfter('failed', 'exit status 1\n')).toEqual([]);
    expect(await mailsAfter('success', 'hi')).toEqual(['root@localhost: line succeeded on n0']);
    expect(await mailsAfter('failed', 'exit status 1\nno disk')).toEqual([
      'root@localhost: line failed on n0: exit status 1 (no disk)',
    ]);
    notifier.lines.splice(0);
    notifier.deliver({ type: 'useSettings', publicUrl: '', settings });
    expect(await mailsAfter('success', 'hi')).toEqual([]);
    const reason = 'the address has no domain, and the mail server is on another machine';
    expect(lines()).toEqual([['a message could not be delivered', reason]]);
  });

  it.each([
    ['each', ['failed', 'failed', 'failed', 'succeeded again', 'failed']],
    ['once', ['failed', 'succeeded again', 'failed']],
    ['90m', ['failed', 'failed', 'succeeded again', 'failed']],
  ])('limits the reports of a job that fails every hour, with repeat %s', async (repeat, expected) => {
    state.setJob('backup', { notify: { on: ['failure', 'recovery'], to: ['mail:a@b.c'], repeat } });
    const subjects: string[] = [];
    for (const [at, outcome] of (['failed', 'failed', 'failed', 'success', 'failed'] as const).entries()) {
      state.launch('backup', at + 1);
      end('backup', outcome);
      subjects.push(
        ...(await told()).map((subject) => /(?:failed|succeeded again) /.exec(subject)?.[0].trim() ?? subject),
      );
      notifier.advance(3_600_000);
      state.nowMs = wallMs(notifier.context.wallNow());
    }
    expect(subjects).toEqual(expected);
  });

  it('reports a slow run and a job without a recent success only once', () => {
    const { reader } = state;
    const alarms = new Alarms(alarmReads(reader));
    const alarmsAfter = (minutes: number) =>
      raiseAlarms(state, alarms, wallMs(startMs + minutes * 60_000)).map(({ event, limit }) => `${event} ${limit}`);
    const startMs = state.nowMs;
    state.setJob('slow', { notify: { on: [], to: ['mail:a@b.c'], slowAfter: '30m' } });
    state.setJob('plain');
    state.launch('slow', 1);
    alarms.begin();
    expect(alarmsAfter(30)).toEqual([]);
    expect(alarmsAfter(31)).toEqual(['slow 30m']);
    expect(alarmsAfter(99)).toEqual([]);
    state.setJob('overdue', { notify: { on: [], to: ['mail:a@b.c'], overdueAfter: '26h', repeat: '1h' } });
    alarms.add(jobName('overdue'));
    const day = 24 * 60;
    expect([alarmsAfter(day + 120), alarmsAfter(day + 121), alarmsAfter(day + 130), alarmsAfter(day + 181)]).toEqual([
      [],
      ['overdue 26h'],
      [],
      ['overdue 26h'],
    ]);
    state.launch('overdue', 2);
    end('overdue', 'success');
    expect(alarmsAfter(day + 20)).toEqual([]);
  });

  it.each([false, true])(
    'reports a run that has used too much memory or processor time, ephemeral: %s',
    async (ephemeral) => {
      const notify = { on: [], to: ['mail:a@b.c', 'memory:mail:d@e.f'], memoryOver: '2GB', cpuOver: '1m' } as const;
      const uses = async (memoryBytes: number, cpuMs: number): Promise<readonly string[]> => {
        // An ephemeral job is deleted after its first success.
        state.setJob('sorts', { notify, ephemeral });
        state.run('sorts');
        for (const record of state.running('sorts'))
          state.finish(record, 'success', '', undefined, { memoryBytes, cpuMs });
        // Without --mail-host and webhooks for all jobs, the notifier only receives these changes.
        return told({ selects: isTroubleChange });
      };
      expect(await uses(2 ** 31, 60_000)).toEqual([]);
      expect(await uses(2 ** 31 + 1, 60_001)).toEqual([
        'a@b.c: sorts used 2,048 MB of memory on n0, more than 2GB',
        'a@b.c: sorts used 60 s of processor time on n0, more than 1m',
        'd@e.f: sorts used 2,048 MB of memory on n0, more than 2GB',
      ]);
    },
  );

  it('reports a successful run that was shorter than notify.faster_than', async () => {
    const ran = async (outcome: 'success' | 'failed', fasterThan: string): Promise<readonly string[]> => {
      state.setJob('dump', { notify: { on: [], to: ['mail:a@b.c'], fasterThan } });
      state.run('dump');
      // This takes 5 ms.
      for (const record of state.running('dump')) state.finish(record, outcome);
      return told({ selects: isTroubleChange });
    };
    expect(await ran('success', '5ms')).toEqual([]);
    expect(await ran('failed', '30s')).toEqual([]);
    expect(await ran('success', '30s')).toEqual(['a@b.c: dump succeeded on n0 after only 5 ms, less than 30s']);
  });

  it('with notify.after_failures, failures and the recovery are only reported after several failures in a row', async () => {
    const notify = { on: ['failure', 'recovery'], to: ['mail:a@b.c'], afterFailures: 3 } as const;
    state.setJob('flaky', { notify });
    const ran = async (outcome: 'success' | 'failed'): Promise<number> => {
      state.run('flaky');
      for (const record of state.running('flaky')) state.finish(record, outcome);
      return (await told()).length;
    };
    const counts: number[] = [];
    for (const outcome of ['failed', 'failed', 'success', 'failed', 'failed', 'failed', 'failed', 'success'] as const)
      counts.push(await ran(outcome));
    expect(counts).toEqual([0, 0, 0, 0, 0, 1, 0, 1]);
  });

  it('reports the failure that pauses the schedule, and how to resume it, even if failures are reported only once', async () => {
    const notify = { on: ['failure'], to: ['mail:a@b.c'], repeat: 'once' } as const;
    state.setJob('flaky', { notify, pauseAfterFailures: 3 });
    const messages: (readonly string[])[] = [];
    for (let runs = 0; runs < 4; runs += 1) {
      state.run('flaky');
      for (const record of state.running('flaky')) state.finish(record, 'failed');
      messages.push(await told());
    }
    expect(messages).toEqual([
      ['a@b.c: flaky failed on n0'],
      [],
      [
        'a@b.c: flaky failed on n0; its schedule is paused after 3 failures in a row, to resume it: carillon resume flaky',
      ],
      [],
    ]);
  });

  it('reports nothing about jobs whose schedules are paused', async () => {
    const notify = { on: ['missed'], to: ['mail:a@b.c'], overdueAfter: '1h' } as const;
    state.setJob('backup', { notify });
    const { reader } = state;
    const alarms = new Alarms(alarmReads(reader));
    alarms.begin();
    const startMs = state.nowMs;
    const afterHours = (hours: number) => raiseAlarms(state, alarms, wallMs(startMs + hours * 3_600_000)).length;
    const selector = { jobs: '', owner: '', tags: {}, metadata: {}, names: [] };
    const times = { fromMs: startMs, untilMs: wallMs(startMs + 5 * 3_600_000) };
    const pause = { id: 'p', selector, reason: '', onResume: 'run-once', by: 'ann', ...times, isEnded: false } as const;
    state.apply({ type: 'pauseSchedules', pause });
    state.launch('backup', 1);
    expect(await told()).toEqual([]);
    expect(afterHours(5)).toBe(0);
    state.apply({ type: 'resumeSchedules', id: 'p', nowNs: wallNsOf(times.untilMs), jobs: 9 });
    expect([afterHours(5.5), afterHours(6.5)]).toEqual([0, 1]);
  });

  describe('a job without a recent success', () => {
    const minutes = 60_000;
    const monday = Date.UTC(2026, 0, 5);
    const hour = (day: number, hours: number): number => monday + (day * 24 + hours) * 60 * minutes;
    /** Returns when alarms are raised, in hours since Monday. The job is checked every half hour for two weeks. */
    const alarmHours = (fields: object, successes: readonly number[] = [], overdueAfter = '26h'): readonly number[] => {
      const notify = { on: [], to: ['mail:a@b.c'], overdueAfter };
      const own = new StateHarness();
      own.nowMs = wallMs(monday);
      own.setJob('bell', { notify, timezone: 'UTC', ...fields });
      const alarms = new Alarms(alarmReads(own.reader));
      alarms.begin();
      const job = own.job('bell');
      const dueTimes = testRules.dueTimes(job, job.anchorMs, wallMs(monday))[Symbol.iterator]();
      let due = dueTimes.next();
      const succeedsSoon = (dueMs: number): boolean =>
        successes.some((atMs) => dueMs <= atMs && atMs <= dueMs + 60 * minutes);
      const found: number[] = [];
      for (let half = 0; half < 14 * 48; half += 1) {
        const nowMs = wallMs(monday + half * 30 * minutes);
        for (; due.done !== true && due.value <= nowMs; due = dueTimes.next()) {
          own.nowMs = due.value;
          own.launch('bell', 0);
          for (const record of own.running('bell')) own.finish(record, succeedsSoon(own.nowMs) ? 'success' : 'failed');
        }
        if (raiseAlarms(own, alarms, nowMs).length > 0) found.push(half / 2);
      }
      return found;
    };

    it('a job is reported when the time in `overdue_after` has passed since its last success', () => {
      expect(alarmHours({ schedule: '0 0 9 * * *' })).toEqual([26.5]);
      expect(alarmHours({ schedule: '0 0 9 * * *' }, [hour(0, 9), hour(1, 9)])).toEqual([24 + 9 + 26.5]);
    });

    it('an overdue job is not reported at weekends, when no run is due', () => {
      const workdays = [0, 1, 2, 3, 4, 7, 8, 9, 10, 11].map((day) => hour(day, 9));
      expect(alarmHours({ schedule: '0 0 9 * * 1-5' }, workdays)).toEqual([]);
      expect(alarmHours({ schedule: '0 0 9 * * 1-5' }, workdays.slice(0, 5))).toEqual([7 * 24 + 9 + 26.5]);
    });

    it('a job that runs only once is not reported before this run, or after it has succeeded', () => {
      const schedule = `@at ${new Date(hour(4, 0)).toISOString()}`;
      expect(alarmHours({ schedule }, [hour(4, 0)])).toEqual([]);
      expect(alarmHours({ schedule })).toEqual([4 * 24 + 26.5]);
    });

    it('a job without a recent success is not reported before `starts_at`, or after `expires_at`', () => {
      const [start, end] = [instantOfMs(wallMs(hour(3, 0))), instantOfMs(wallMs(hour(5, 0)))];
      expect(alarmHours({ schedule: '0 0 * * * *', startsAt: instantOfMs(wallMs(hour(30, 0))) })).toEqual([]);
      expect(alarmHours({ schedule: '0 0 * * * *', startsAt: start })).toEqual([3 * 24 + 26.5]);
      const hourly = Array.from({ length: 5 * 24 + 1 }, (_, at) => hour(0, at));
      expect(alarmHours({ schedule: '0 0 * * * *', expiresAt: end }, hourly)).toEqual([]);
    });

    it('a job is reported once a day if it has not succeeded by its deadline', () => {
      const nightly = { schedule: '0 0 1 * * 1-5', notify: { on: [], to: ['mail:a@b.c'], doneBy: '07:00' } };
      const mondayNight = hour(0, 2);
      const daysWithSuccess = [1, 2, 4, 7, 8, 9, 10, 11].map((day) => hour(day, 2));
      expect(alarmHours(nightly, [mondayNight, ...daysWithSuccess])).toEqual([3 * 24 + 7]);
      expect(alarmHours(nightly, [mondayNight])).toEqual([1, 2, 3, 4, 7, 8, 9, 10, 11].map((day) => day * 24 + 7));
    });

    it('a job is not reported at its deadline if it succeeded on the previous evening', () => {
      const late = { schedule: '0 0 23 * * *', notify: { on: [], to: ['mail:a@b.c'], doneBy: '07:00' } };
      const nights = Array.from({ length: 14 }, (_, day) => hour(day, 23.5));
      expect(alarmHours(late, nights)).toEqual([]);
      expect(alarmHours(late, nights.toSpliced(2, 1))).toEqual([3 * 24 + 7]);
    });

    it('the deadline of a job is in the time zone of the job', () => {
      const berlin = { schedule: '0 0 1 * * *', timezone: 'Europe/Berlin' };
      const notify = { on: [], to: ['mail:a@b.c'], doneBy: '07:00' };
      expect(alarmHours({ ...berlin, notify }).at(0)).toBe(24 + 6);
    });

    it('an overdue job is reported even if it has no schedule, because other systems may start it', () => {
      expect(alarmHours({ schedule: '@manually' })).toEqual([26.5]);
    });
  });
});
