import type { Command } from 'commander';
import { visible } from '../../encoding/visible-text.ts';
import { withoutUrlPath } from '../../state/notifications/channels.ts';
import { NOBODY } from '../../state/notifications/job-recipients.ts';
import { weeklySummaryRules } from '../../state/settings/records.ts';
import type { Listed } from '../client/answer-types.ts';
import { objectIn, objectsIn, withApi } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, addApiOptions, showAnswer } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { CliError } from '../program/types.ts';
import { painter, renderTable } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { type AddOptions, addChannel } from './add-channel.ts';

export function addAlertsCommand(program: Command, host: CliHost): void {
  const alerts = program.command('alerts').description('Set who gets alerts by default, and check that they arrive');
  addApiOptions(
    alerts
      .command('list', { isDefault: true })
      .description('List the channels, each with its last delivery')
      .usage('[options]'),
  ).action((options: ApiOptions) => listChannels(options, host));
  addApiOptions(
    alerts
      .command('add <service> [name]')
      .description('Add a channel for a service such as Slack or PagerDuty. Its URL or key is read from standard input')
      .usage('<service> [name] [options]')
      .option('--target <id>', 'For Telegram: the ID of the chat'),
  ).action((service: string, name: string | undefined, options: AddOptions) =>
    addChannel(service, name, options, host),
  );
  addApiOptions(
    alerts
      .command('default <recipients...>')
      .description(
        `Set who is notified about jobs without recipients, such as ann@example.com, webhook:NAME or ${NOBODY}`,
      )
      .usage('<recipients…> [options]')
      .option('--add', 'Keep the current default recipients'),
  ).action((recipients: readonly string[], options: DefaultOptions) => setDefault(recipients, options, host));
  addApiOptions(
    alerts.command('test <recipient>').description('Send a test alert').usage('<recipient> [options]'),
  ).action((to: string, options: ApiOptions) => sendTest(to, options, host));
  addApiOptions(
    alerts
      .command('weekly <when>')
      .description('Send the summary of what is still open each `monday`, or `never`')
      .usage('<when> [options]'),
  ).action((when: string, options: ApiOptions) => setWeeklySummary(when, options, host));
  addApiOptions(
    alerts.command('dismiss').description('Hide the hint that some jobs notify nobody').usage('[options]'),
  ).action((options: ApiOptions) => dismissHint(options, host));
}

type Channel = Listed<'GET /v1/channels'>;

const kindWords: Readonly<Record<Channel['kind'], string>> = {
  named_webhook: 'webhook',
  mail: 'mail server',
  webhook: 'after each run',
  pre_webhook: 'before each run',
  cronitor: 'Cronitor',
  slack: 'Slack',
  recipient: 'address',
};

function deliveryText({ last_delivery: last }: Channel, time: TimeFormat): string {
  if (last === null) return 'none yet';
  return last.delivered ? time(last.at) : `failed at ${time(last.at)}: ${last.response ?? last.reason}`;
}

const weeklyText = (when: string): string =>
  `The weekly summary is ${when === 'never' ? 'not sent' : 'sent on Mondays'}\n`;

async function listChannels(options: ApiOptions, host: CliHost): Promise<void> {
  await showAnswer({ path: 'v1/channels', about: 'the channels' }, options, host, async (answer, client) => {
    const time = await timeFormatFor(client);
    const rows = objectsIn(answer).map((channel) => [
      channel.kind === 'named_webhook' ? channel.to : channel.name,
      channel.service || kindWords[channel.kind],
      channel.is_default ? 'yes' : '',
      deliveryText(channel, time),
    ]);
    if (rows.length === 0) host.output.error('No channels. To add one: carillon alerts add SERVICE\n');
    else host.output.out(renderTable(['CHANNEL', 'TYPE', 'DEFAULT', 'LAST DELIVERY'], rows, painter(host)));
    const settings = await client.send({ method: 'GET', path: 'v1/settings', about: 'the settings' });
    const weekly = settings.status === 200 ? objectIn(settings).weekly_summary : undefined;
    if (weekly !== undefined) host.output.error(weeklyText(weekly));
  });
}

interface DefaultOptions extends ApiOptions {
  readonly add?: true;
}

const listed = (recipients: readonly string[]): string =>
  visible(recipients.map(withoutUrlPath).join(', ') || 'nobody');

async function setDefault(given: readonly string[], { api, json, add }: DefaultOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const request = { path: 'v1/settings', about: 'the default recipients' } as const;
    const before = objectIn(await client.ask({ method: 'GET', ...request })).default_recipients;
    const wanted = [...(add ? before : []), ...(given.join() === NOBODY ? [] : given)];
    const answer = await client.ask({
      method: 'PUT',
      ...request,
      body: JSON.stringify({ default_recipients: wanted }),
    });
    const after = objectIn(answer).default_recipients;
    host.output.out(json ? `${answer.text}\n` : `Jobs without recipients now notify ${listed(after)}\n`);
    const removed = before.filter((to) => !after.includes(to));
    if (removed.length > 0)
      host.output.error(`No longer notified: ${listed(removed)}. To add recipients and keep the others, use --add\n`);
  });
}

async function setWeeklySummary(when: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  if (!weeklySummaryRules.some((known) => known === when))
    throw new CliError(`alerts weekly: "${when}" must be "monday" or "never"`);
  await withApi(api, host, async (client) => {
    const body = JSON.stringify({ weekly_summary: when });
    const answer = await client.ask({ method: 'PUT', path: 'v1/settings', body, about: 'the weekly summary' });
    host.output.out(json ? `${answer.text}\n` : weeklyText(when));
  });
}

async function sendTest(to: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const body = JSON.stringify({ to });
    const answer = await client.ask({ method: 'POST', path: 'v1/notifications/test', body, about: 'the test' });
    host.output.out(json ? `${answer.text}\n` : 'Delivered\n');
  });
}

async function dismissHint({ api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await client.ask({ method: 'PUT', path: 'v1/unheard-jobs/dismissal', about: 'the hint' });
    host.output.out(json ? `${answer.text}\n` : 'Dismissed\n');
  });
}
