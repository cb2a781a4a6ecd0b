import { expect, it } from 'vitest';
import { jobName, nodeName, stamp, wallMs, wallNsOf } from '../../../../src/common/units.ts';
import { describeFailure } from '../../../../src/notifications/ending-texts.ts';
import { chatText, mailTexts, slackText, titleOf } from '../../../../src/notifications/message-texts.ts';
import { messageText, summaryLine } from '../../../../src/notifications/named-webhooks.ts';
import type { Notification, NotifiedAttempt } from '../../../../src/notifications/notification.ts';
import {
  deadlineNotification,
  failureNotification,
  lateNotification,
  memoryNotification,
  missedNotification,
  notificationJson,
  overdueNotification,
  runNotification,
  slowNotification,
} from '../../../../src/notifications/notifications.ts';
import { createChatMessage } from '../../../../src/notifications/outgoing-messages.ts';
import { noNode } from '../../../../src/state/inbound/records.ts';
import { plainEnding } from '../../../../src/state/runs/attempts/endings.ts';
import { shownFailure, UNEXPECTED_STATUS } from '../../../../src/state/runs/explanations/shown-failure.ts';
import { because } from '../../../../src/state/runs/reasons/reasons.ts';
import { LocalTimes } from '../../../../src/state/schedules/local-time.ts';
import { RecordingSenders } from '../../../support/fakes/sending.ts';
import { endingOfOutput } from '../../../support/state/endings.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

const at = (time: string) => wallMs(Date.parse(`2026-12-24T${time}Z`));
const zone = { name: 'Europe/Berlin', offsetMs: () => 3_600_000 };
const times = new LocalTimes(zone, at('08:00:00'), 'minute');
const label = { title: 'backup', times };
const job = jobName('backup');
const run: NotifiedAttempt = {
  id: '1-db1',
  job,
  node: nodeName('db1'),
  runStamp: stamp(1n),
  attempt: 3,
  attempts: [],
  startedAtNs: wallNsOf(at('01:13:05')),
  finishedAtNs: wallNsOf(at('01:14:07')),
  outcome: 'failed',
  output: 'exit status 3\ncopying\ndisk full\n',
  ending: endingOfOutput('exit status 3\ncopying\ndisk full\n'),
};
const { ending: _, ...unended } = run;
const success: NotifiedAttempt = { ...unended, attempt: 1, outcome: 'success', output: '12 files\n' };
const loss = plainEnding(
  { code: 'lost', value: 'its node stopped responding' },
  'attempt lost: its node stopped responding',
);
const lost: NotifiedAttempt = { ...run, outcome: 'lost', output: loss.error, ending: loss };
const open: NotifiedAttempt = { ...success, outcome: 'running', finishedAtNs: wallNsOf(wallMs(0)), output: '' };
const skipped = {
  job,
  kind: 'skipped',
  fromMs: at('01:00:00'),
  toMs: at('01:00:00'),
  count: 1,
  result: 'skipped',
  reason: because('overlap'),
} as const;
const missed = {
  ...skipped,
  kind: 'missed',
  result: 'missed',
  toMs: at('03:00:00'),
  count: 3,
  reason: because('not_in_time', 'skip'),
} as const;

it.each<readonly [string, Notification, subject: string, line: string]>([
  [
    'a failure',
    failureNotification(run),
    'failed on db1: exit status 3 (disk full)',
    'failed on db1 at 02:14 (Europe/Berlin): exit status 3 (disk full)',
  ],
  [
    'a lost run',
    failureNotification(lost),
    'was lost on db1: its node stopped responding',
    'was lost on db1 at 02:14 (Europe/Berlin): its node stopped responding',
  ],
  ['a start', runNotification('start', open), 'started on db1', 'started on db1 at 02:13 (Europe/Berlin)'],
  ['a success', runNotification('success', success), 'succeeded on db1', 'succeeded on db1 at 02:14 (Europe/Berlin)'],
  [
    'a recovery',
    runNotification('recovery', success),
    'succeeded again on db1',
    'succeeded again on db1 at 02:14 (Europe/Berlin)',
  ],
  ['output', runNotification('output', success), 'succeeded on db1', 'succeeded on db1 at 02:14 (Europe/Berlin)'],
  [
    'output of a failed run',
    runNotification('output', run),
    'failed on db1: exit status 3 (disk full)',
    'failed on db1 at 02:14 (Europe/Berlin): exit status 3 (disk full)',
  ],
  [
    'a skipped run',
    missedNotification(skipped),
    'did not run: the previous run was still active',
    'did not run at 02:00 (Europe/Berlin): the previous run was still active',
  ],
  [
    'missed runs',
    missedNotification(missed),
    'missed 3 runs: no server started it in time, for example because there was no leader',
    'missed 3 runs from 02:00 to 04:00 (Europe/Berlin): no server started it in time, for example because there was no leader',
  ],
  [
    'a late run',
    lateNotification(job, run.node, { dueAtMs: at('01:00:00'), startedAtMs: at('01:02:00') }, 'the pool db was full'),
    'started 2 min late on db1: the pool db was full',
    'started 2 min late on db1 at 02:02 (Europe/Berlin): the pool db was full',
  ],
  [
    'a slow run',
    slowNotification(open, '1h'),
    'has been running on db1 for more than 1h',
    'has been running on db1 since 02:13 (Europe/Berlin), for more than 1h',
  ],
  [
    'high memory usage',
    memoryNotification(run, 9 << 20, '5MB'),
    'used 9 MB of memory on db1, more than 5MB',
    'used 9 MB of memory on db1, more than 5MB',
  ],
  [
    'an overdue job',
    overdueNotification(job, at('01:00:00') - 86_400_000, '26h', 'import failed at 02:14'),
    'has not succeeded for 26h: import failed at 02:14 (Europe/Berlin)',
    'has not succeeded since 02:00 on Wed 23 December (Europe/Berlin), for 26h: import failed at 02:14',
  ],
  [
    'a missed deadline',
    deadlineNotification(job, '07:00', 'import failed at 02:14'),
    'was not done by 07:00 (Europe/Berlin): import failed at 02:14',
    'was not done by 07:00 (Europe/Berlin): import failed at 02:14',
  ],
])('messages about %s begin with the job, its node, the result and the reason', (_, notification, subject, line) => {
  const mail = mailTexts(notification, label, { prefix: '[Dkron]', publicUrl: 'https://jobs.example.com/' });
  expect(mail.subject).toBe(`backup ${subject}`);
  if (notification.event !== 'output') expect(mail.text.split('\n')[0]).toBe(`backup ${line}`);
  expect(mail.text.match(/https:/g)).toHaveLength(1);
  expect(chatText(notification, label, '').line).toBe(`*backup* ${line}`);
});

it.each([
  ['manual', undefined, 'failed on db1 (manually) at 02:14 (Europe/Berlin)'],
  ['manual', { how: 'request', who: 'ann' }, 'failed on db1 (by ann) at 02:14 (Europe/Berlin)'],
  ['manual', { how: 'pause', who: '' }, 'failed on db1 (after the pause) at 02:14 (Europe/Berlin)'],
  ['manual', { how: 'rerun', who: 'ben' }, 'failed on db1 (rerun of 02:00 by ben) at 02:14 (Europe/Berlin)'],
  [
    'manual',
    { how: 'failed_nodes', who: 'ann' },
    'failed on db1 (rerun on failed nodes by ann) at 02:14 (Europe/Berlin)',
  ],
  ['manual', { how: 'rerun', who: 'local' }, 'failed on db1 (rerun of 02:00) at 02:14 (Europe/Berlin)'],
  ['schedule', undefined, 'failed on db1 at 02:14 (Europe/Berlin)'],
] as const)('messages about a run (%s, %j) say what has started it', (cause, startedBy, line) => {
  const started = { ...run, cause, scheduledAtMs: at('01:00:00'), ...(startedBy === undefined ? {} : { startedBy }) };
  const notification = failureNotification(started);
  expect(chatText(notification, label, '').line).toBe(`*backup* ${line}: exit status 3 (disk full)`);
  expect(mailTexts(notification, label, { prefix: '', publicUrl: '' }).subject).toBe(
    'backup failed on db1: exit status 3 (disk full)',
  );
});

it('the runs of heartbeats have no node', () => {
  const pinged = { ...run, node: noNode };
  expect(failureNotification(pinged).summary).toMatch(/^failed(:|$)/);
  expect([runNotification('recovery', pinged).summary, slowNotification(pinged, '1h').summary]).toEqual([
    'succeeded again',
    'has been running for more than 1h',
  ]);
});

it('times in UTC are marked', () => {
  const utc = new LocalTimes({ name: 'UTC', offsetMs: () => 0 }, at('08:00:00'), 'minute');
  const lines = [failureNotification(run), slowNotification(open, '1h'), missedNotification(missed)].map(
    (notification) => chatText(notification, { title: 'backup', times: utc }, '').line,
  );
  expect(lines).toEqual([
    '*backup* failed on db1 at 01:14 UTC: exit status 3 (disk full)',
    '*backup* has been running on db1 since 01:13 UTC, for more than 1h',
    expect.stringMatching(/^\*backup\* missed 3 runs from 01:00 to 03:00 UTC: /),
  ]);
});

it('an email shows the output before the details of the run, and ends with a link', () => {
  const publicUrl = 'https://jobs.example.com/';
  const { text } = mailTexts(failureNotification(run), label, { prefix: '', publicUrl });
  expect(text).toBe(
    'backup failed on db1 at 02:14 (Europe/Berlin): exit status 3 (disk full)\n\ncopying\ndisk full\n\n' +
      'Started at 02:13 (Europe/Berlin), took 1 min 2 s, attempt 3\nhttps://jobs.example.com/ui/jobs/backup/runs/1-db1\n',
  );
});

it('a test email links to the web interface, because its job does not exist', () => {
  const notification = { ...runNotification('success', success), isTest: true } as const;
  const { text } = mailTexts(notification, { title: 'This', times: null }, { prefix: '', publicUrl: 'https://jobs/' });
  expect(text).toBe('This succeeded on db1\n\nhttps://jobs/ui/\n');
});

it('an email with the output of a crontab line has the command in its subject, and begins with the output', () => {
  const state = new StateHarness();
  const metadata = { crontab: 'web1:root' };
  state.setJob('web1-df', { executorConfig: { command: 'df -h', shell: 'true' }, metadata });
  state.setJob('web1-long', { executorConfig: { command: `echo ${'x'.repeat(100)}` }, metadata });
  state.setJob('web1-dump', { executorConfig: { command: 'mysqldump -phunter2 shop' }, metadata });
  state.setJob('own', { executorConfig: { command: 'df -h' } });
  state.setJob('named', { displayname: 'Disk usage', metadata });
  const names = ['web1-df', 'web1-long', 'web1-dump', 'own', 'named'];
  const titles = ['df -h', 'web1-long', 'mysqldump -p*** shop', 'own', 'Disk usage'];
  expect(names.map((name) => titleOf(state.job(name)))).toEqual(titles);
  const notification = runNotification('output', { ...success, job: jobName('web1-df'), node: nodeName('web1') });
  expect(mailTexts(notification, { title: 'df -h', times }, { prefix: '[prod]', publicUrl: '' })).toEqual({
    subject: '[prod] df -h succeeded on web1',
    text: '12 files\n\nStarted at 02:13 (Europe/Berlin), took 1 min 2 s\nJob: web1-df\n',
  });
});

it('a chat message has a link, and shows all texts literally', async () => {
  const senders = new RecordingSenders();
  const texts = ['rm *.log', '<b>'].map((title) =>
    chatText(failureNotification(run), { title, times }, 'https://jobs.example.com/'),
  );
  const team = { webhookUrl: 'http://chat/x', botName: '' };
  const messages = texts.map((text) => createChatMessage('slack', team, '', text, senders));
  for (const message of messages) await message.send();
  const [first, second] = ['rm *.log', '*&lt;b&gt;*'].map(
    (title) => `${title} failed on db1 at 02:14 (Europe/Berlin): exit status 3 (disk full)`,
  );
  const rest = '```\ncopying\ndisk full\n```\n<https://jobs.example.com/ui/jobs/backup/runs/1-db1|Open in Carillon>';
  expect(senders.sent).toMatchObject([{ text: `${first}\n${rest}` }, { text: `${second}\n${rest}` }]);
});

it('mentions and links stay text for a chat that reads Markdown', () => {
  const error = '@channel [log in](https://example.com) as root@db1';
  expect(slackText({ line: `failed (${error})`, output: `first\n${error}`, link: '' }).split('\n')).toEqual([
    'failed (@\u200bchannel [log in]\u200b(https://example.com) as root@db1)',
    '```',
    'first',
    error,
    '```',
  ]);
});

it.each(['x', '错', '😀'])('long names and outputs of %s fit into a message of ntfy or Telegram', (character) => {
  const long = character.repeat(5_000);
  const title = titleOf({ name: jobName('a'), displayname: long, metadata: null, executorConfig: null });
  expect(summaryLine(`${title} failed`)).toMatch(/… failed$/);
  const message = messageText(long, `${long}end`);
  expect(message).toMatch(new RegExp(`^${character}+…\n\n${character}+end$`, 'u'));
  expect(Buffer.byteLength(message)).toBeLessThan(3_500);
});

it('the JSON of a missed deadline keeps its text, and names the time zone in a separate key', () => {
  const json = notificationJson(deadlineNotification(job, '07:00', ''), run.node, '', zone.name);
  expect(JSON.parse(json)).toMatchObject({ text: 'backup was not done by 07:00', timezone: 'Europe/Berlin' });
});

it('a response that only contains the name of its status is not quoted', () => {
  const ending = { code: 'http_status', value: '404', error: UNEXPECTED_STATUS, line: 'Not Found' } as const;
  expect(describeFailure(ending)).toBe('HTTP 404 Not Found');
  expect(describeFailure({ ...ending, line: 'no such user' })).toBe('HTTP 404 Not Found (no such user)');
  const shown = { error: UNEXPECTED_STATUS, last_line: 'Not Found', ending: { ...ending, text: 'HTTP 404 Not Found' } };
  expect(shownFailure(shown)).toEqual({ error: 'HTTP 404 Not Found', line: '' });
});
