import { assert, assertNever } from '../../../src/common/assert.ts';
import { type JobName, jobName } from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import {
  capital,
  describeChannel,
  pageOfProblem,
  titleOfCause,
  UNDELIVERED_SUBJECT,
} from '../../../src/notifications/problem-titles.ts';
import { jobOfCause, namedValuesOf, shortHash } from '../../../src/state/problems/causes.ts';
import type { Problem } from '../../../src/state/problems/records.ts';
import type { NoticeCause, NoticeEvent } from './news.ts';

export interface Notice {
  readonly code: NoticeCause;
  readonly problem: Problem;
  readonly event: NoticeEvent;
}

/** Returns one message for notices with the same code. */
export function writeNotices(notices: readonly Notice[]): Notification {
  const troubles = notices.filter(({ event }) => event !== 'recovery');
  const first = troubles[0] ?? notices[0];
  assert(first !== undefined, 'a message must have a notice');
  const isSingle = notices.length === 1;
  const sentence = isSingle
    ? sentenceOf(first)
    : sentenceOfSeveral(
        first,
        troubles.length || notices.filter(({ problem }) => problem.nodeEnd === first.problem.nodeEnd).length,
      );
  const lines = isSingle ? [] : notices.map(sentenceOf);
  const page = isSingle ? pageOfProblem(first.problem.id) : 'ui/problems';
  return {
    event: first.event,
    job: jobOf(first),
    ...writeSentence(sentence, page, lines),
    problems: notices.map(({ problem }) => problem.id),
  };
}

/** Messages begin with the name of their job. If there is none, the first noun of the sentence takes its place. */
export function writeSentence(sentence: string, page: string, lines: readonly string[] = []) {
  const [subject = ''] = /^(?:A |All |The |\d+ )?\S+/.exec(sentence) ?? [];
  const summary = sentence.slice(subject.length + 1);
  const list = { title: subject, jobs: [], lines, headlines: [], count: lines.length, page };
  return { subject, summary, headline: () => summary, output: '', run: null, list };
}

/** On-call services have one incident for each job, so each problem without a job needs another name. */
function jobOf({ code, problem: { cause } }: Notice): JobName {
  if (code === 'node_down') return jobName(`node-${shortHash(cause.key)}`);
  if (code === 'other_cluster') return jobName('nodes-of-another-cluster');
  return jobOfCause(cause) ?? jobName(`channel-${shortHash(cause.key)}`);
}

function stateOfNode({ event, problem: { nodeEnd } }: Notice): string {
  if (event !== 'recovery') return 'down';
  if (nodeEnd === 'forgotten') return 'still away, and no longer listed (--serf-reconnect-timeout)';
  return nodeEnd === 'removed' ? 'removed from the cluster' : 'no longer down';
}

function sentenceOf(notice: Notice): string {
  const { code, problem, event } = notice;
  const { cause } = problem;
  if (code === 'node_down') return `Node ${cause.key} is ${stateOfNode(notice)}`;
  if (event !== 'recovery') return titleOfCause(cause);
  if (code === 'end_date') return `${capital(namedValuesOf(cause).thing ?? '')} was renewed, or is no longer in use`;
  if (code === 'refusing_host') return `Runs no longer wait for ${cause.key}`;
  if (code === 'long_shutdown') return `The shutdown of ${cause.key} no longer holds back runs`;
  if (code === 'other_cluster') return 'All nodes that are online belong to this cluster again';
  return `${UNDELIVERED_SUBJECT} ${describeChannel(namedValuesOf(cause))} no longer fail`;
}

/** `count`: the number of notices that are like the first one. */
function sentenceOfSeveral(first: Notice, count: number): string {
  switch (first.code) {
    case 'undelivered': {
      const channels = count === 1 ? '1 channel' : `${count} channels`;
      return `${UNDELIVERED_SUBJECT} to ${channels} ${first.event === 'recovery' ? 'no longer fail' : 'are not delivered'}`;
    }
    case 'delivery_refused':
      return `Webhooks for ${count} jobs were refused, and must be sent again`;
    case 'delivery_unverified':
      return `Webhooks for ${count} jobs could not be verified`;
    case 'node_down':
      return count === 1 ? sentenceOf(first) : `${count} nodes are ${stateOfNode(first)}`;
    case 'end_date':
      return count === 1
        ? sentenceOf(first)
        : `${count} calendars, certificates or tokens ${first.event === 'recovery' ? 'no longer ' : ''}run out`;
    case 'refusing_host':
      return count === 1
        ? sentenceOf(first)
        : `Runs ${first.event === 'recovery' ? 'no longer ' : ''}wait for ${count} hosts that refuse calls`;
    case 'other_cluster':
    case 'long_shutdown':
    case 'agents_removed':
      return sentenceOf(first);
    default:
      return assertNever(first.code);
  }
}
