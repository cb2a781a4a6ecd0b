import type { Received } from '../support/receivers.ts';
import { addressOf, type Channel } from './recipients.ts';
import type { Job } from './scenario.ts';

/** What emails and chat messages call each event. The first pattern that matches counts. */
const words = {
  recovery: /succeeded again|Resolved after|but has succeeded on|has no more planned runs/,
  overdue: /not succeeded (since|for)/,
  deadline: /not done (by|in time)/,
  slow: /has been running|taking too long/,
  missed: /did not run|(was|were) replaced|(missed|skipped) \d+ runs/,
  failure: /failed|interrupted|lost|not succeed on all/,
} as const;
export type Event = keyof typeof words;

/** What one message says about one job. */
export interface Message {
  readonly atMs: number;
  readonly event: Event;
  /** Whether it adds that the job has succeeded since. */
  readonly isOver: boolean;
  readonly text: string;
  /** Only webhooks name the problem, the attempt, and the stamp of its run. */
  readonly problem?: string;
  readonly execution?: string;
  readonly group?: string;
}

export const titleOf = ({ name }: Job): string => `job_${name}`;

/** A notice is a message about channels. */
export const isNotice = ({ text }: Received): boolean => /Alerts\*? (?:of|to) /.test(text);

/** Returns what an address was told about the channel with this label. */
export function noticesOf(received: readonly Received[], address: string, label: string) {
  return received.flatMap(({ to, atMs, text }) => {
    const [, news] = text.split(` to ${label} `);
    return to === address && news !== undefined ? { atMs, isOver: news.startsWith('no longer fail') } : [];
  });
}

/** Returns the name of the incident that an event opens or resolves. Undefined for events about one job. */
export function incidentIn({ text }: Received): string | undefined {
  const { job = '', known_as: name = job } = text.startsWith('{') ? JSON.parse(text) : {};
  return name.includes(':') ? name : undefined;
}

const eventOf = (name: string): Event => (name === 'not_run' ? 'missed' : (name as Event));
const eventIn = (text: string): Event | undefined =>
  (Object.keys(words) as Event[]).find((event) => words[event].test(text.split(': ')[0] ?? ''));

function readForPeople({ atMs, text: body }: Received, job: Job): readonly Message[] {
  // A named chat gets its text in JSON.
  const whole: string = body.startsWith('{') ? JSON.parse(body).text : body;
  const [head = '', ...rest] = whole.split('\n');
  const isOver = /succeeded since$/.test(head) || new RegExp(`succeeded since: .*\\b${job.name}x*\\b`).test(whole);
  return [head, ...rest].flatMap((line) => {
    // An ephemeral job is deleted by its success, so later messages only have its name.
    const isUntitled =
      job.ephemeral === true && new RegExp(`^\\*?${job.name}x*\\*? `).test(line) && eventIn(line) !== undefined;
    const own = isUntitled ? line : line.split(titleOf(job))[1];
    if (own === undefined) return [];
    // In a list, the first line may say what has happened to all jobs.
    const text = eventIn(own) === undefined ? head : line;
    const event = eventIn(text);
    if (event === undefined) throw new Error(`the model doesn't understand this message: ${whole}`);
    return { atMs, event, text, isOver: isOver || /succeeded since$|has succeeded since\./i.test(`${whole}\n${line}`) };
  });
}

function readMessages(
  received: readonly Received[],
  job: Job,
  channel: Channel,
  recipient: string,
): readonly Message[] {
  return received.flatMap((one): readonly Message[] => {
    const [address, query = ''] = one.to.split('?');
    if (address !== recipient || isNotice(one)) return [];
    if (channel === 'ping') return [{ atMs: one.atMs, event: eventOf(query), isOver: false, text: '' }];
    if (channel === 'email' || channel === 'chat') return readForPeople(one, job);
    if (incidentIn(one) !== undefined) return [];
    const { job: name, event, text, problem, execution, group } = JSON.parse(one.text);
    // A rename only appends letters.
    if (!name.startsWith(job.name)) return [];
    return [
      { atMs: one.atMs, event: eventOf(event), isOver: /succeeded since$/.test(text), text, problem, execution, group },
    ];
  });
}

/** Many rules read the same messages. */
const alreadyRead = new WeakMap<readonly Received[], Map<string, readonly Message[]>>();

/** Returns what the recipient in a channel was told about a job, in the order of arrival. */
export function messagesOf(
  received: readonly Received[],
  job: Job,
  channel: Channel,
  recipient = addressOf(job, channel),
): readonly Message[] {
  const known = alreadyRead.get(received) ?? new Map<string, readonly Message[]>();
  const key = `${job.name} ${channel} ${recipient}`;
  const messages = known.get(key) ?? readMessages(received, job, channel, recipient);
  known.set(key, messages);
  alreadyRead.set(received, known);
  return messages;
}
