import type { Command } from 'commander';
import { type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { compareIds, parseId } from '../../state/machine/change-messages.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import { withApi } from '../client/api-client.ts';
import { streamEvents } from '../client/event-stream.ts';
import { type ApiOptions, addApiOptions, parseCount } from '../program/shared.ts';
import { type CliHost, untilInterrupted } from '../program/types.ts';
import { type Paint, painter, type StyleName, shownDuration } from '../show/table.ts';
import { shownReason } from './attempt-requests.ts';

interface EventsOptions extends ApiOptions {
  readonly topics?: string;
  readonly job?: string;
  readonly from?: string;
  readonly count?: number;
}

/** Topics that have another name in the API. `--topics` accepts both names. */
const topicNames = [
  { api: 'launch', shown: 'run' },
  { api: 'execution', shown: 'attempt' },
];
const shownTopic = (topic: string): string => topicNames.find(({ api }) => api === topic)?.shown ?? topic;
/** Lines about nodes keep the topic of the API, because scripts read it. */
const acceptedNames = [...topicNames, { api: 'member', shown: 'node' }];
const apiTopic = (topic: string): string => acceptedNames.find(({ shown }) => shown === topic)?.api ?? topic;

export function addEventsCommand(program: Command, host: CliHost): void {
  const events = program
    .command('events')
    .description('Show events as they happen, one per line, until Ctrl-C')
    .option(
      '--topics <topics>',
      'Topics to show, separated by commas: job,run,attempt,output,leader,node (default: all except output)',
    )
    .option('--job <name>', 'Only events of this job')
    .option('--from <id>', 'Start after the event with this id; --json shows ids')
    .option('-n, --count <number>', 'Exit after this number of events', parseCount);
  addApiOptions(events).action((options: EventsOptions) => showEvents(options, host));
}

/**
 * Describes which events are missing. If `topics` is set, only events of these topics are missing, and otherwise events
 * of all topics.
 */
function missedText(missed: JsonObject): string {
  const [after, to] = [textOf(missed, 'from'), textOf(missed, 'to')].map(visible);
  const [fromId, toId] = [parseId(textOf(missed, 'from')), parseId(textOf(missed, 'to'))];
  if (fromId !== null && toId !== null && compareIds(fromId, toId) > 0) {
    return `Event ${after} doesn't exist on this server; its latest event is ${to}. Events since then can't be determined, so only new events are shown\n`;
  }
  const topics = Array.isArray(missed.topics)
    ? `${missed.topics.map(String).map(shownTopic).map(visible).join(', ')} `
    : '';
  return `Some ${topics}events are missing: the server no longer stores all events between ${after} and ${to}\n`;
}

async function showEvents({ api, json, topics, job, from, count }: EventsOptions, host: CliHost): Promise<void> {
  const query = new URLSearchParams();
  const filters = { topics: topics?.split(',').map(apiTopic).join(','), job, from };
  for (const [key, value] of Object.entries(filters)) if (value !== undefined) query.set(key, value);
  const paint = painter(host);
  await withApi(api, host, (client) =>
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
    untilInterrupted(host, async (signal) => {
      let isLost = false;
      let left = count ?? Number.POSITIVE_INFINITY;
      for await (const news of streamEvents(client, query, host, signal)) {
        if (news.type === 'lost') {
          host.output.error('Connection lost; reconnecting\n');
          isLost = true;
          continue;
        }
        const { message, text } = news;
        if (isLost) host.output.error('Reconnected\n');
        isLost = false;
        const isEvent = 'topic' in message;
        if (message.type === 'missed' && !isEvent) host.output.error(missedText(message));
        if (json) await host.output.outBytes(new TextEncoder().encode(`${text}\n`));
        else if (isEvent) await host.output.outBytes(new TextEncoder().encode(eventText(message, paint)));
        if (isEvent) left -= 1;
        if (left === 0) return;
      }
    }),
  );
}

/**
 * Keys that aren't listed at the end of the line. The time, the topic and the type are already shown at its beginning.
 */
const fixedKeys: ReadonlySet<string> = new Set(['id', 'topic', 'type', 'at']);
const widths = { at: 24, what: 18 } as const;

/** Formats an event as one line with its time, type, job and most important values. */
export function eventText(event: JsonObject, paint: Paint): string {
  const what = `${shownTopic(textOf(event, 'topic'))} ${textOf(event, 'type')}`;
  const style = styleOf(event);
  const shown = visible(what).padEnd(widths.what);
  const words = [
    visible(milliseconds(textOf(event, 'at'))).padEnd(widths.at),
    style === null ? shown : paint(style, shown),
    ...subjectOf(event).map((text) => paint('bold', visible(text))),
    ...detailsOf(event).map(visible),
  ];
  return `${words.join('  ').trimEnd()}\n`;
}

/** Formats a time with a fixed number of digits, so that the columns are aligned. */
const milliseconds = (time: string): string =>
  time.replace(
    /(?:\.(\d+))?(?=Z$)/,
    (_, digits: string | undefined) => `.${(digits ?? '').slice(0, 3).padEnd(3, '0')}`,
  );

function styleOf(event: JsonObject): StyleName | null {
  switch (textOf(event, 'outcome') || textOf(event, 'status') || textOf(event, 'type')) {
    case 'success':
      return 'green';
    case 'failed':
    case 'partially_failed':
    case 'lost':
      return 'red';
    case 'skipped':
    case 'missed':
    case 'waits':
      return 'yellow';
    case 'started':
      return 'cyan';
    default:
      return null;
  }
}

const subjectOf = (event: JsonObject): readonly string[] =>
  [textOf(event, 'job') || textOf(event, 'member')].filter((text) => text !== '');

function detailsOf(event: JsonObject): readonly string[] {
  const text = (key: string): string => textOf(event, key);
  switch (`${text('topic')} ${text('type')}`) {
    case 'launch began':
      return [text('cause'), `due ${text('due')}`];
    case 'launch waits':
      return [`attempt ${numberOf(event, 'attempt')}`, text('reason'), `due ${text('due')}`];
    case 'launch ended':
      return [runWord(text('status')) || 'nothing ran'];
    case 'launch skipped':
    case 'launch missed':
      return [...rangeOf(event), shownReason(event)];
    case 'execution started':
      return [text('execution'), ...attemptOf(event)];
    case 'execution ended': {
      const duration = shownDuration(text('started_at'), text('finished_at'));
      return [text('execution'), runWord(text('outcome')), ...(duration === '' ? [] : [duration]), ...attemptOf(event)];
    }
    case 'execution stopping':
      return [text('execution'), text('reason')];
    case 'execution dropped':
      return [text('execution')];
    case 'output chunk':
      return [text('execution'), JSON.stringify(text('text'))];
    case 'leader changed':
      return [text('leader') || 'no leader'];
    case 'job disabled':
      return [text('reason')].filter((reason) => reason !== '');
    case 'job created':
    case 'job updated':
    case 'job deleted':
    case 'job enabled':
      return [];
    default:
      return othersOf(event);
  }
}

/** Newer servers may send events that this client doesn't know. All their values are shown. */
const othersOf = (event: JsonObject): readonly string[] =>
  Object.entries(event)
    .filter(([key]) => !fixedKeys.has(key) && key !== 'job' && key !== 'member')
    .map(([key, value]) => `${shownTopic(key)}=${typeof value === 'string' ? value : JSON.stringify(value)}`);

function attemptOf(event: JsonObject): readonly string[] {
  const attempt = numberOf(event, 'attempt');
  return attempt > 1 ? [`attempt ${attempt}`] : [];
}

function rangeOf(event: JsonObject): readonly string[] {
  const count = numberOf(event, 'count');
  const [from, to] = [textOf(event, 'from'), textOf(event, 'to')];
  return count > 1 ? [`${count} runs due from ${from} to ${to}`] : [`due ${from}`];
}
