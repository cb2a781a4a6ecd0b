import { expect, it } from 'vitest';
import { jobName, nodeName, stamp, wallNs } from '../../../../src/common/units.ts';
import type { Notification, NotifiedAttempt } from '../../../../src/notifications/notification.ts';
import { failureNotification, runNotification } from '../../../../src/notifications/notifications.ts';
import { createMessages } from '../../../../src/notifications/outgoing-messages.ts';
import type { Senders } from '../../../../src/notifications/senders.ts';
import type { NotificationSettings } from '../../../../src/notifications/settings.ts';
import { readRecipient } from '../../../../src/state/notifications/recipients.ts';
import { endingOfOutput } from '../../../support/state/endings.ts';

const run: NotifiedAttempt = {
  job: jobName('backup'),
  node: nodeName('n0'),
  attempt: 1,
  startedAtNs: wallNs(1n),
  finishedAtNs: wallNs(2n),
  outcome: 'failed',
  id: '1-n0',
  runStamp: stamp(1n),
  output: '',
  attempts: [],
};

/** Returns the texts of the messages that one recipient gets. */
async function textsFor(to: string, notification: Notification): Promise<readonly string[]> {
  const sent: string[] = [];
  const senders: Senders = {
    http: async () => undefined,
    mail: async (_, { text }) => void sent.push(text),
    fluent: async () => undefined,
    slack: async (_, { text }) => void sent.push(text),
  };
  const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
  const settings: NotificationSettings = {
    mail: { account, payload: '' },
    preWebhook: null,
    webhook: null,
    cronitorEndpoint: '',
    slackTeams: { ops: { webhookUrl: 'http://chat/x', botName: '' } },
  };
  const webhooks = { find: () => undefined, secretOf: () => '', publicUrl: '' };
  const read = readRecipient(to);
  if (!read.ok) throw new Error(read.problem);
  const labelOf = (title: string) => ({ title, times: null });
  const context = { nodeName: nodeName('n0'), senders, webhooks, labelOf };
  for (const message of createMessages(read.recipient, notification, settings, context)) await message.send();
  return sent;
}

it('emails and chat messages show output as a terminal does, but without colours or overwritten lines', async () => {
  const output = 'exit status 12\n\r  0% copied\r 50% copied\r\u001b[31mERROR: connection lost\u001b[0m\n';
  const failure = failureNotification({ ...run, output, ending: endingOfOutput(output) });
  const [mail] = await textsFor('mail:ann@example.com', failure);
  const line = 'failed on n0: exit status 12 (ERROR: connection lost)';
  expect(mail).toBe(`backup ${line}\n\nERROR: connection lost\n`);
  expect(await textsFor('slack:ops', failure)).toEqual([`*backup* ${line}\n\`\`\`\nERROR: connection lost\n\`\`\``]);
});

it.each([
  ['all of the output, as cron does, if the job sends its output', 'output', {}, /^x{50000}\n$/],
  [
    'only the end of a long output if the job has failed',
    'failure',
    {},
    /\n\n\[The first 30,000 characters are not shown\]\nx{20000}\n\nTo print the whole output: carillon logs backup 1-n0\n$/,
  ],
  [
    'a hint if the output was too long to be stored',
    'output',
    { droppedBytes: 1 },
    /^\[The beginning was not stored, because the output exceeded --output-limit\]\nx{50000}\n$/,
  ],
] as const)('emails contain %s', async (_, event, more, expected) => {
  const output = 'x'.repeat(50_000);
  const notification =
    event === 'failure'
      ? failureNotification({ ...run, output: `exit status 1\n${output}`, ending: endingOfOutput('exit status 1\n') })
      : runNotification(event, { ...run, ...more, outcome: 'success', output });
  const [mail = ''] = await textsFor('mail:ann@example.com', notification);
  expect(mail).toMatch(expected);
});
