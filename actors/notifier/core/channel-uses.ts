import { type JobName, jobName } from '../../../src/common/units.ts';
import { secretsIn } from '../../../src/notifications/named-webhooks.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import {
  type Channel,
  channelsOfAllJobs,
  channelsOfList,
  mailServerChannel,
} from '../../../src/state/notifications/channels.ts';
import { defaultRecipientsIn } from '../../../src/state/notifications/default-recipients.ts';
import { type Addressee, namesDefault, recipientsOfJob } from '../../../src/state/notifications/job-recipients.ts';
import { webhookNamesIn } from '../../../src/state/notifications/recipients.ts';
import type { ChannelUses } from './channel-health.ts';
import type { GeneralChannel } from './handed-messages.ts';

export const channelOfSetting: Readonly<Record<GeneralChannel, Channel>> = {
  'mail-host': mailServerChannel,
  'webhook-endpoint': channelsOfAllJobs.webhook,
  'pre-webhook-endpoint': channelsOfAllJobs.pre_webhook,
  'cronitor-endpoint': channelsOfAllJobs.cronitor,
};

interface Sources {
  readonly state: TableReader;
  job(name: JobName): Addressee | undefined;
  /** Whether this server or another one has the setting. */
  isConfigured(setting: GeneralChannel): boolean;
  hasSlackTeam(name: string): boolean;
}

const contains = (recipients: readonly string[], { key }: Channel): boolean =>
  channelsOfList(recipients).some((one) => one.key === key);

function keysOfSummaryChannels(state: TableReader): ReadonlySet<string> {
  const keys = new Set<string>();
  state.scan('runSummaries', '', (_, { to }) => {
    for (const { key } of channelsOfList(to)) keys.add(key);
    return true;
  });
  return keys;
}

export function channelUses({ state, job: readJob, isConfigured, hasSlackTeam }: Sources): ChannelUses {
  // Each stored channel is compared with the default recipients every second.
  let defaults = { text: '', channels: channelsOfList([]) };
  const isDefault = ({ key }: Channel): boolean => {
    const recipients = defaultRecipientsIn(state);
    const text = recipients.join('\n');
    if (text !== defaults.text) defaults = { text, channels: channelsOfList(recipients) };
    return defaults.channels.some((one) => one.key === key);
  };
  let summaryKeys: ReadonlySet<string> | null = null;
  const getsSummary = ({ key }: Channel): boolean => {
    summaryKeys ??= keysOfSummaryChannels(state);
    return summaryKeys.has(key);
  };
  const exists = ({ key }: Channel): boolean => {
    const setting = (Object.keys(channelOfSetting) as GeneralChannel[]).find(
      (one) => channelOfSetting[one].key === key,
    );
    if (setting !== undefined) return isConfigured(setting);
    if (key.startsWith('slack:')) return hasSlackTeam(key.slice('slack:'.length));
    return webhookNamesIn([key]).some((name) => state.get('webhooks', name) !== undefined);
  };
  const findJob = (name: string) => (name === '' ? undefined : readJob(currentName(state, jobName(name))));
  return {
    isSetUp: (channel) => exists(channel) || isDefault(channel) || getsSummary(channel),
    settingsOf({ key }) {
      const webhooks = webhookNamesIn([key]).flatMap((name) => state.get('webhooks', name) ?? []);
      const changesMs = webhooks.flatMap(secretsIn).map((name) => state.get('secrets', name)?.changedAtMs);
      return JSON.stringify([webhooks, changesMs]);
    },
    forget() {
      summaryKeys = null;
    },
    notifiesDefaults(name) {
      const job = findJob(name);
      return job !== undefined && namesDefault(job);
    },
    isUsedBy(name, channel) {
      const job = findJob(name);
      if (job === undefined) return false;
      return contains(recipientsOfJob(job, []), channel);
    },
  };
}
