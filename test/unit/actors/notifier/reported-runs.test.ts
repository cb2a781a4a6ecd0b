import { beforeEach, describe, expect, it } from 'vitest';
import { NotifierCore } from '../../../../actors/notifier/core/notifier.ts';
import { Deliveries } from '../../../../actors/notifier/deliveries.ts';
import { epoch, type JobName, jobName, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import { compareTitles } from '../../../../src/notifications/message-texts.ts';
import type { Senders } from '../../../../src/notifications/senders.ts';
import { readVersion } from '../../../../src/state/jobs/job-changes.ts';
import { type Change, limits } from '../../../../src/state/machine/changes.ts';
import type { Run } from '../../../../src/state/runs/records.ts';
import { newsOf } from '../../../support/mail-news.ts';
import { NODE, StateHarness } from '../../../support/state/state-harness.ts';

type Options = ConstructorParameters<typeof NotifierCore>[0];

/** The core, whose effects are sent immediately. */
interface Notifier {
  changed(change: Change): void;
  flush(): void;
}

let state: StateHarness;
let sent: string[];

beforeEach(() => {
  state = new StateHarness();
  sent = [];
});

function createNotifier(): Notifier {
  const { reader } = state;
  const attemptsOfRun: Options['reads']['attemptsOfRun'] = (job, runStamp) =>
    reader.attemptsOfJob(job).filter((record) => record.runStamp === runStamp);
  const senders: Senders = {
    http: async ({ url, body }) => void sent.push(`${url} ${body}`),
    mail: async (_, mail) => void sent.push(`${mail.to}: ${newsOf(mail)}`),
    fluent: async () => undefined,
    slack: async () => undefined,
  };
  const stored = {
    job: reader.job.bind(reader),
    deletedJob(name: JobName) {
      const deleted = reader.deletedJob(name);
      return deleted && { ...readVersion(deleted.former), id: deleted.id };
    },
    attemptsOfRun,
    output: reader.output.bind(reader),
    untagged: () => 'all' as const,
    webhook: () => undefined,
    hasChannelElsewhere: () => false,
    openAttempts: () => [],
    tables: reader,
  };
  const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
  const settings = {
    mail: { account, payload: '' },
    preWebhook: null,
    webhook: { endpoint: 'http://all', payload: '{{.JobName}} {{.Success}}', headers: {} },
    cronitorEndpoint: '',
    slackTeams: {},
  };
  const shared = {
    nodeName: NODE,
    reads: { ...stored, paramsOf: (run: Run) => run.input?.params ?? {} },
    labelOf: (title: string) => ({ title, times: null }),
  };
  const core = new NotifierCore({ ...shared, compareTitles }, settings);
  const deliveries = new Deliveries(
    {
      ...shared,
      after: () => undefined,
      webhooks: { find: () => undefined, secretOf: () => '', publicUrl: '' },
      senders,
      ownSenders: senders,
      others: { send: async () => undefined, mailElsewhere: () => null },
      post: ({ send, settled }) => {
        void send();
        settled?.(null, 'delivered');
      },
      retryNow: () => undefined,
      attempted: () => undefined,
      nowMs: () => state.nowMs,
      enter: (work) => work(),
    },
    settings,
  );
  return {
    changed: (change) => deliveries.perform(core.changed(change, state.nowMs)),
    flush: () => deliveries.perform(core.flush(state.nowMs)),
  };
}

/** Reports the changes since the last call to the notifier. Returns the messages that it has sent. */
function messagesOf(notifier: Notifier): string[] {
  for (const change of state.changes.splice(0)) notifier.changed(change);
  notifier.flush();
  return sent.splice(0);
}

function fail(name: string): void {
  for (const record of state.running(name)) state.finish(record, 'failed', 'exit status 1\n');
}

it.each([
  ['the next launch replaces it', () => state.launch('sync', 600_000)],
  ['there is no node for it', () => state.assignAll([])],
])('a run has failed if its retry is dropped because %s', (_, dropRetry) => {
  const notifier = createNotifier();
  const notify = { on: ['failure', 'recovery'], to: ['mail:a@b.c'] } as const;
  state.setJob('sync', { concurrency: 'replace', retries: 3, notify });
  state.launch('sync', 10);
  fail('sync');
  expect(messagesOf(notifier)).toEqual([]);
  dropRetry();
  expect(messagesOf(notifier)).toEqual(['http://all sync false', 'a@b.c: sync failed on n0: exit status 1']);
});

it('a run that did not start on all nodes, because its job was disabled, is reported as incomplete', () => {
  const notifier = createNotifier();
  state.adoptRules();
  state.setJob('sync', {
    rollout: { atOnce: 1, stopAfter: null },
    notify: { on: ['failure'], to: ['mail:a@b.c', 'webhook:http://hook'] },
  });
  state.launch('sync', 10, ['n0', 'n1']);
  state.apply({ type: 'setDisabled', nowMs: state.nowMs, name: jobName('sync'), disabled: true, next: null });
  for (const record of state.running('sync')) state.finish(record, 'success', 'done\n');
  state.assignAll();
  expect(messagesOf(notifier)).toEqual([
    'http://all sync true',
    expect.stringMatching(/"event":"failure".*"success":false/),
    'a@b.c: sync did not succeed on all nodes',
  ]);
});

it('the owner of a job without `notify` gets an email if a retry is dropped', () => {
  const notifier = createNotifier();
  state.setJob('sync', { retries: 1, ownerEmail: 'ann@b.c' });
  state.launch('sync', 10);
  fail('sync');
  state.assignAll([]);
  expect(messagesOf(notifier)).toEqual(['http://all sync false', 'ann@b.c: sync failed on n0: exit status 1']);
});

const nodes = ['n0', 'n1', 'n2'];

/** Starts the attempt that waits for this node. */
function assignTo(wanted: string): void {
  for (const { job, stamp: at, node } of state.reader.list('work')) {
    if (node !== wanted) continue;
    const items = [{ job, stamp: at, targets: [{ node, epoch: epoch(1) }] }];
    state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
  }
}

it('all failed attempts are reported to the general webhook if their retries are dropped, and the launch once', () => {
  const notifier = createNotifier();
  const notify = { on: ['failure'], to: ['mail:a@b.c'] } as const;
  state.setJob('sync', { retries: 1, notify });
  state.launch('sync', 10, nodes);
  fail('sync');
  expect(messagesOf(notifier)).toEqual([]);
  assignTo('n0');
  fail('sync');
  expect(messagesOf(notifier)).toEqual(['http://all sync false']);
  state.assignAll([]);
  expect(messagesOf(notifier)).toEqual([
    'http://all sync false',
    'http://all sync false',
    'a@b.c: sync failed on n0, n1, n2: exit status 1',
  ]);
});

it('a run that a user stops before it has started is reported as stopped, and not as missed', () => {
  const notifier = createNotifier();
  const notify = { on: ['stopped', 'missed'], to: ['mail:a@b.c'] } as const;
  state.setJob('sync', { concurrency: 'queue', notify });
  for (const atMs of [10, 20]) state.launch('sync', atMs);
  const [waiting] = state.reader.waitingWork(jobName('sync'));
  if (waiting === undefined) throw new Error('no run is waiting');
  const by = { who: 'ann', from: '', atMs: state.nowMs };
  state.apply({ type: 'stopRun', nowNs: wallNsOf(state.nowMs), job: waiting.job, runStamp: waiting.runStamp, by });
  expect(messagesOf(notifier)).toEqual(['a@b.c: sync did not run: stopped by ann before it had started']);
});

it('an attempt that is stopped is reported once, although the job has retries', () => {
  const notifier = createNotifier();
  state.setJob('sync', { concurrency: 'replace', retries: 1 });
  state.launch('sync', 10);
  state.launch('sync', 600_000);
  fail('sync');
  expect(messagesOf(notifier)).toEqual(['http://all sync false']);
});

it.each([0, 1])('a new leader reports the failure on one of several nodes once, with %i retries', (retries) => {
  const notify = { on: ['failure'], to: ['mail:a@b.c'] } as const;
  state.setJob('update', { retries, notify });
  state.launch('update', 10, nodes);
  const finish = (node: string, outcome: 'success' | 'failed'): void => {
    for (const record of state.running('update')) if (record.node === node) state.finish(record, outcome);
  };
  const first = createNotifier();
  for (let attempt = 0; attempt <= retries; attempt += 1) {
    finish('n0', 'failed');
    assignTo('n0');
  }
  expect(messagesOf(first)).toEqual(['http://all update false']);
  for (const node of ['n1', 'n2']) finish(node, 'success');
  expect(messagesOf(createNotifier())).toEqual([
    'http://all update true',
    'http://all update true',
    'a@b.c: update failed on n0',
  ]);
});

it('a new leader reports a failure if its retry is dropped', () => {
  state.setJob('sync', { retries: 1, notify: { on: ['failure'], to: ['mail:a@b.c'] } });
  state.launch('sync', 10);
  fail('sync');
  expect(messagesOf(createNotifier())).toEqual([]);
  state.assignAll([]);
  expect(messagesOf(createNotifier())).toEqual(['http://all sync false', 'a@b.c: sync failed on n0: exit status 1']);
});

const lateMs = limits.lateNotificationThresholdMs + 1;
const notifyLate = { on: ['late'], to: ['mail:a@b.c'] } as const;

it('a job that starts late on several nodes is reported once', () => {
  const notifier = createNotifier();
  state.setJob('update', { notify: notifyLate });
  state.launch('update', 10, nodes, -lateMs);
  expect(messagesOf(notifier)).toEqual(['a@b.c: update started 10 s late on n0: no server was available in time']);
});

it.each(['same', 'new'])('the later nodes of a rollout do not start late, with the %s leader', (leader) => {
  let notifier = createNotifier();
  state.setJob('update', { notify: notifyLate, rollout: { atOnce: 1, stopAfter: null } });
  state.launch('update', 10, nodes);
  const started: string[] = [];
  for (const node of nodes) {
    if (leader === 'new') notifier = createNotifier();
    started.push(...state.running('update').map((record) => record.node));
    expect(messagesOf(notifier).filter((message) => message.includes('Late'))).toEqual([]);
    state.nowMs = wallMs(state.nowMs + 2 * lateMs);
    for (const record of state.running('update')) state.finish(record, 'success');
    assignTo(nodes[nodes.indexOf(node) + 1] ?? '');
  }
  expect(started).toEqual(nodes);
});

it('with `repeat: once`, each job is reported once, and a new job with the same name again', () => {
  const notifier = createNotifier();
  const notify = { on: ['failure'], to: ['mail:a@b.c'], repeat: 'once' } as const;
  const names = Array.from({ length: 20 }, (_, at) => `job${at}`);
  for (const name of names) state.setJob(name, { notify });
  const failAll = (afterMs: number): number => {
    for (const name of names) {
      state.launch(name, afterMs);
      for (const record of state.running(name)) state.finish(record, 'failed', 'exit status 1\nno disk\n');
    }
    return messagesOf(notifier)
      .map((message) => Number(/: (\d+) (?:more )?jobs failed/.exec(message)?.[1] ?? / failed on /.test(message)))
      .reduce((sum, count) => sum + count, 0);
  };
  expect([failAll(10), failAll(20)]).toEqual([names.length, 0]);
  state.apply({ type: 'deleteJob', name: jobName('job7') });
  state.setJob('job7', { notify });
  expect(failAll(30)).toBe(1);
});

describe('the result of a run decides who is notified', () => {
  const notify = { on: ['failure', 'recovery', 'stopped'], to: ['mail:a@b.c'] } as const;
  const end = (name: string, outcome: 'success' | 'failed' | 'lost', node?: string): void => {
    for (const record of state.running(name))
      if (node === undefined || record.node === node) state.finish(record, outcome, 'exit status 1\n');
  };
  /** Returns only the messages that the job requests. */
  const mailsOf = (notifier: Notifier): readonly string[] =>
    messagesOf(notifier).flatMap((message) => (message.startsWith('a@b.c: ') ? message.slice(7) : []));
  const stop = (name: string): void => {
    for (const { job, stamp, node } of state.running(name))
      state.apply({ type: 'stop', nowNs: wallNsOf(state.nowMs), job, stamp, node });
  };

  beforeEach(() => state.adoptRules());

  it('a failure on several nodes is reported once, when the run has ended on all of them', () => {
    const notifier = createNotifier();
    state.setJob('update', { notify });
    state.launch('update', 10, nodes);
    end('update', 'failed', 'n1');
    end('update', 'success', 'n0');
    expect(mailsOf(notifier)).toEqual([]);
    end('update', 'failed', 'n2');
    expect(mailsOf(notifier)).toEqual(['update failed on n1, n2: exit status 1']);
  });

  it.each(['failed', 'lost'] as const)(
    'a run that %s on one node and succeeded on another is not reported',
    (first) => {
      const notifier = createNotifier();
      state.setJob('sync', { notify, retries: 1, onLost: 'rerun' });
      state.launch('sync', 10);
      end('sync', first);
      state.assignAll(['n1']);
      end('sync', 'success');
      expect(mailsOf(notifier)).toEqual([]);
    },
  );

  it('a stopped run is no failure, and the next success is no recovery', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify });
    state.launch('sync', 10);
    stop('sync');
    end('sync', 'failed');
    expect(mailsOf(notifier)).toEqual(['sync was stopped on n0']);
    expect(state.job('sync')).toMatchObject({ status: '', errorCount: 1 });
    state.launch('sync', 20);
    end('sync', 'success');
    expect(mailsOf(notifier)).toEqual([]);
  });

  it('a success after a failure is a recovery, even if a run in between was replaced', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify, concurrency: 'replace' });
    state.launch('sync', 10);
    end('sync', 'failed');
    state.launch('sync', 20);
    state.launch('sync', 30);
    end('sync', 'failed');
    state.assignAll();
    end('sync', 'success');
    expect(mailsOf(notifier)).toEqual([
      'sync failed on n0: exit status 1; it has succeeded since',
      'sync was stopped on n0: a newer run has replaced it',
    ]);
  });

  it('the owner of a job gets no email if a run is stopped, but the general webhook is notified', () => {
    const notifier = createNotifier();
    state.setJob('sync', { ownerEmail: 'a@b.c' });
    state.launch('sync', 10);
    stop('sync');
    end('sync', 'failed');
    expect(messagesOf(notifier)).toEqual(['http://all sync false']);
  });

  it('a run with a changed command is neither a failure nor a recovery of the job', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify: { ...notify, on: [...notify.on, 'start', 'success', 'output'] } });
    for (const outcome of ['failed', 'success'] as const) {
      state.run('sync', ['n0'], { params: {}, command: 'false' });
      end('sync', outcome);
    }
    expect(mailsOf(notifier)).toEqual([]);
  });

  it('a lost run that has succeeded is reported as a recovery', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify });
    state.launch('sync', 10);
    const [record] = state.running('sync');
    if (record === undefined) throw new Error('the job was not launched');
    end('sync', 'lost');
    expect(mailsOf(notifier)).toEqual(['sync was lost on n0: exit status 1']);
    state.finish(record, 'success');
    expect(mailsOf(notifier)).toEqual(['sync was reported as lost, but has succeeded on n0']);
  });

  it('names the node that was lost if a run on several nodes has succeeded after all', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify });
    state.launch('sync', 10, ['n0', 'n1']);
    const [record] = state.running('sync');
    if (record === undefined) throw new Error('the job was not launched');
    end('sync', 'lost', 'n0');
    end('sync', 'success', 'n1');
    mailsOf(notifier);
    state.finish(record, 'success');
    expect(mailsOf(notifier)).toEqual(['sync was reported as lost, but has succeeded on n0']);
  });

  it('a lost run that succeeds before the others have ended is not reported', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify });
    state.launch('sync', 10, ['n0', 'n1']);
    const [record] = state.running('sync');
    if (record === undefined) throw new Error('the job was not launched');
    end('sync', 'lost', 'n0');
    state.finish(record, 'success');
    end('sync', 'success');
    expect(mailsOf(notifier)).toEqual([]);
  });

  const remove = (running: 'kept' | 'stopped'): void => {
    const by = { who: 'ann', from: '', atMs: state.nowMs };
    state.apply({ type: 'deleteJob', name: jobName('sync'), running, by, keepsFormer: true });
  };

  it.each([
    ['kept', ['sync failed on n0: exit status 1']],
    ['stopped', ['sync was stopped by ann on n0']],
  ] as const)('the end of a run is reported if its job was deleted and its attempts were %s', (running, expected) => {
    const notifier = createNotifier();
    state.setJob('sync', { notify });
    state.launch('sync', 10);
    remove(running);
    expect(mailsOf(notifier)).toEqual([]);
    end('sync', 'failed');
    expect(mailsOf(notifier)).toEqual(expected);
    expect(state.attemptsOfJob('sync')).toEqual([]);
  });

  it('a lost run that has succeeded is reported as a recovery, even if its job was deleted', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify });
    state.launch('sync', 10);
    const [record] = state.running('sync');
    if (record === undefined) throw new Error('the job was not launched');
    remove('kept');
    end('sync', 'lost');
    expect(mailsOf(notifier)).toEqual(['sync was lost on n0: exit status 1']);
    state.finish(record, 'success');
    expect(mailsOf(notifier)).toEqual(['sync was reported as lost, but has succeeded on n0']);
  });

  it('a failure is reported if the job is deleted immediately afterwards', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify });
    state.launch('sync', 10);
    end('sync', 'failed');
    remove('kept');
    expect(mailsOf(notifier)).toEqual(['sync failed on n0: exit status 1']);
  });

  it('a failure of an ephemeral job is reported, even if another run has succeeded in the meantime', () => {
    const notifier = createNotifier();
    state.setJob('sync', { notify, ephemeral: true });
    state.launch('sync', 10, ['n0']);
    state.launch('sync', 20, ['n1']);
    end('sync', 'success', 'n0');
    expect(state.reader.job('sync')).toBeUndefined();
    end('sync', 'failed', 'n1');
    expect(mailsOf(notifier)).toEqual(['sync failed on n1: exit status 1']);
  });
});
