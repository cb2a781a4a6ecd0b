import type { Breakage, Job, Scenario } from './scenario.ts';

/** People are told of runs that don't start, even if the job doesn't ask for that. The webhook `observer` gets these events. */
export type Channel = 'email' | 'chat' | 'webhook' | 'ping' | 'observer';

/** The part of a URL that only admins, and the team in whose job it is written, may see. */
export const SECRET = 'SECRET';

export interface Recipient {
  /** As in `notify.to`. */
  readonly to: string;
  /** The URL or the email address at which its messages arrive. */
  readonly address: string;
  /** How problems name it. */
  readonly label: string;
  /** Only channels that are set up in the cluster have one. */
  readonly name?: string;
}

/** Each job belongs to another team. Its output and the hosts of its unreliable recipients contain this text. */
export const markOf = (job: string): string => `private-${job}`;

function recipient(kind: Breakage['kind'], name: string, host = name): Recipient {
  const origin = `http://${kind}.${host}.example`;
  const url = `${origin}/${SECRET}`;
  const mailbox = `all@${host}.example`;
  switch (kind) {
    case 'mail':
      return { to: `mail:${mailbox}`, address: mailbox, label: `mail:${mailbox}` };
    case 'named':
      return { to: `webhook:${name}`, address: url, label: `webhook:${name}`, name };
    default:
      return { to: `${kind}:${url}`, address: url, label: `${kind}:${origin}/***` };
  }
}

export const reliableDefaults = {
  email: recipient('mail', 'ops'),
  chat: recipient('named', 'ops'),
  webhook: recipient('webhook', 'ops'),
} as const;
const defaultObserver = recipient('webhook', 'observer');

/** The action `addDefaults` adds these. */
export const newcomers = { chat: recipient('slack', 'newcomer'), webhook: recipient('webhook', 'newcomer') } as const;

/** A recipient that breaks is an additional one, so the rules for the others show that it doesn't affect them. */
export const recipientOf = ({ job, kind }: Breakage): Recipient =>
  job === undefined ? recipient(kind, 'spare') : recipient(kind, `spare-${job}`, markOf(job));

/** Returns the channels in which a job has a reliable recipient. A ping URL can't be a default recipient. */
export function channelsOf({ notify, recipients }: Job): readonly Channel[] {
  if (recipients === 'default') return ['email', 'chat', 'webhook'];
  return notify === undefined || recipients === 'none' ? [] : ['email', 'chat', 'webhook', 'ping'];
}

/** Two jobs share an email address, so that messages are combined. */
export function addressOf({ name, recipients }: Job, channel: Channel): string {
  if (recipients === 'none') return '';
  if (recipients === 'default' && channel !== 'ping')
    return (channel === 'observer' ? defaultObserver : reliableDefaults[channel]).address;
  if (channel === 'email') return `team${Math.ceil(name.charCodeAt(0) / 2)}@example.com`;
  return `http://${channel}.example/${name}`;
}

/** Returns the events that the recipients of a job get, apart from alarms. */
export function eventsOf({ notify, recipients }: Job): readonly string[] {
  const on = [...(notify?.on ?? []), ...(recipients === 'default' ? ['failure'] : [])];
  return [...new Set(on.includes('failure') ? [...on, 'recovery'] : on)];
}

export const hasObserver = (job: Job): boolean =>
  channelsOf(job).length > 0 && eventsOf(job).every((event) => event !== 'missed' && event !== 'not_run');

/** Returns the breakages among the recipients of a job. */
export function breakagesOf({ breakages = [] }: Scenario, job: Job): readonly Breakage[] {
  const owner = job.recipients === 'default' ? undefined : job.name;
  return channelsOf(job).length === 0 ? [] : breakages.filter((one) => one.job === owner);
}

/** Returns the setting `default_recipients` at the beginning of a scenario. */
export const defaultRecipientsIn = ({ breakages = [] }: Scenario): readonly string[] => [
  ...Object.values(reliableDefaults).map(({ to }) => to),
  `not_run:${defaultObserver.to}`,
  ...breakages.filter(({ job }) => job === undefined).map((one) => recipientOf(one).to),
];

/** Returns `notify.to` of a job. */
export function recipientsOf(scenario: Scenario, job: Job): readonly string[] | undefined {
  if (job.recipients === 'default') return undefined;
  if (job.recipients === 'none') return ['none'];
  const pinged = [...eventsOf(job), 'slow', 'overdue', 'deadline'];
  return [
    `mail:${addressOf(job, 'email')}`,
    `slack:${addressOf(job, 'chat')}`,
    `webhook:${addressOf(job, 'webhook')}`,
    ...(hasObserver(job) ? [`not_run:webhook:${addressOf(job, 'observer')}`] : []),
    ...pinged.map((event) => `${event}:ping:${addressOf(job, 'ping')}?${event}`),
    ...breakagesOf(scenario, job).map((one) => recipientOf(one).to),
  ];
}

const namesNobodyForFailures = (job: Job): boolean =>
  job.recipients === undefined && !eventsOf(job).includes('failure');

const defaultAddressesIn = ({ breakages = [] }: Scenario): readonly string[] =>
  [
    ...Object.values({ ...reliableDefaults, defaultObserver }),
    ...Object.values(newcomers),
    ...breakages.filter(({ job }) => job === undefined).map(recipientOf),
  ].map(({ address }) => address);

/** Returns all addresses that may get messages about a job. */
export const audienceOf = (scenario: Scenario, job: Job): readonly string[] => [
  ...[...channelsOf(job), 'observer' as const].map((channel) => addressOf(job, channel)),
  ...breakagesOf(scenario, job).map((one) => recipientOf(one).address),
  ...(job.recipients === 'default' ? Object.values(newcomers).map(({ address }) => address) : []),
  ...(namesNobodyForFailures(job) ? defaultAddressesIn(scenario) : []),
];
