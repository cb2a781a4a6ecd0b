import { assertNever } from '../../../../src/common/assert.ts';
import { type AttemptId, type JobName, jobName, type NodeName, wallNs } from '../../../../src/common/units.ts';
import { jsonText } from '../../../../src/encoding/json-writer.ts';
import { isJobAction } from '../../../../src/state/access/access.ts';
import type { AuditRecord } from '../../../../src/state/access/records.ts';
import { isJobName } from '../../../../src/state/jobs/definition/job-rules.ts';
import { isInstanceName, jobOfInstance, nodeOfInstance } from '../../../../src/state/jobs/instances/names.ts';
import { type EncodedChange, type EventId, formatId, parseId } from '../../../../src/state/machine/change-messages.ts';
import { explainSkip, reasonText } from '../../../../src/state/runs/explanations/reason-texts.ts';
import type { RunNote } from '../../../../src/state/runs/records.ts';
import type { ClusterMember } from '../../nodes/cluster-view.ts';
import { pauseJson } from '../../pauses/pause-json.ts';
import { timeOf, timeOfNs } from '../answers.ts';
import { reject } from '../refusals.ts';
import type { EventDetails } from './event-schema.ts';

/** Each topic has a bit, so that a set of topics fits into a number. */
export const topicBits = {
  job: 1,
  launch: 2,
  execution: 4,
  output: 8,
  leader: 16,
  member: 32,
  audit: 64,
  pause: 128,
} as const;

export type Topic = keyof typeof topicBits;

const DEFAULT_BITS =
  topicBits.job | topicBits.launch | topicBits.execution | topicBits.leader | topicBits.member | topicBits.pause;
const OF_JOBS = topicBits.job | topicBits.launch | topicBits.execution | topicBits.output | topicBits.audit;

const OF_ALL_JOBS = topicBits.audit | topicBits.pause;

/** The events that a client wants. */
export interface EventFilter {
  readonly bits: number;
  /** The job whose events the client wants. Null for all jobs. */
  readonly job: JobName | null;
  /** If set, the client only gets events of jobs whose names begin with this prefix. */
  readonly prefix?: string;
}

interface EventSubscription {
  readonly filter: EventFilter;
  /** The last event that the client has received. Null if it only wants new events. */
  readonly from: EventId | null;
}

/**
 * Whether a client with this filter gets an event. `bit` is the event's topic, and `job` is null if the event doesn't
 * belong to a job.
 */
export function isWanted(filter: EventFilter, bit: number, job: JobName | null): boolean {
  const { prefix = '' } = filter;
  if ((filter.bits & bit) === 0) return false;
  // Hides the reason of a pause from a token that is limited to some jobs, because the reason may mention other jobs.
  if (job === null)
    return (filter.job === null && prefix === '') || (bit & (prefix === '' ? topicBits.audit : OF_ALL_JOBS)) === 0;
  return job.startsWith(prefix) && (filter.job === null || job === filter.job);
}

/** The names of the topics in a set. */
export const topicsOf = (bits: number): string[] =>
  Object.entries(topicBits).flatMap(([topic, bit]) => ((bits & bit) === 0 ? [] : [topic]));

/** The query parameters of a subscription. */
interface SubscriptionQuery {
  readonly topics?: string | undefined;
  readonly job?: string | undefined;
  readonly from?: string | undefined;
}

export function readSubscription({ topics, job, from }: SubscriptionQuery, prefix = ''): EventSubscription {
  if (job !== undefined && !isJobName(job)) reject('job', 'job must be the name of a job');
  const wanted = topics?.split(',').reduce((bits, topic) => bits | bitOf(topic), 0);
  const bits = wanted ?? (job === undefined ? DEFAULT_BITS : DEFAULT_BITS & OF_JOBS);
  const filter = { bits, job: job === undefined ? null : jobName(job), ...(prefix === '' ? {} : { prefix }) };
  if (from === undefined) return { filter, from: null };
  return { filter, from: parseId(from) ?? reject('from', 'from must be the id of an event, such as 812.3') };
}

/** Whether the client wants to receive new entries of the audit log, which only admins can read. */
export const includesAudit = ({ bits }: EventFilter): boolean => (bits & topicBits.audit) !== 0;

const bitOf = (topic: string): number =>
  isTopic(topic)
    ? topicBits[topic]
    : reject('topics', `topics must be a comma-separated list of ${Object.keys(topicBits).join(', ')}`);

const isTopic = (text: string): text is Topic => Object.hasOwn(topicBits, text);

/** An event without its ID and time. */
export interface EventContent {
  readonly topic: Topic;
  readonly type: string;
  readonly job: JobName | null;
  /** The other properties of the message. Those that are undefined are omitted. */
  readonly details: EventDetails;
}

/** The message for clients, as described in `docs/api/events.md`. */
export const messageOf = (id: EventId, { topic, type, details }: EventContent, at: string): Uint8Array =>
  Buffer.from(jsonText({ id: formatId(id), topic, type, at, ...details }));

/** Events use the name of a job with `per_node`. An edit of the job is one event, although it changes each instance. */
export function eventOfJob(change: EncodedChange): EventContent | null {
  const event = changeEvent(change);
  if (event.job === null || !isInstanceName(event.job)) return event;
  if (event.topic === 'job') return null;
  const job = jobOfInstance(event.job);
  return {
    ...event,
    job,
    details: event.topic === 'audit' ? event.details : { ...event.details, job, node: nodeOfInstance(event.job) },
  };
}

export function changeEvent(change: EncodedChange): EventContent {
  switch (change[0]) {
    case 'jobSet': {
      const [, job, how, quarantine] = change;
      const reason = how === 'disabled' ? (quarantine ?? undefined) : undefined;
      return { topic: 'job', type: how, job, details: { job, reason } };
    }
    case 'jobDeleted':
      return { topic: 'job', type: 'deleted', job: change[1], details: { job: change[1] } };
    case 'jobRenamed': {
      const [, job, to] = change;
      return { topic: 'job', type: 'renamed', job, details: { job, to } };
    }
    case 'launchBegan': {
      const [, job, launch, cause, scheduledAtMs, key] = change;
      const details = { job, launch, cause, due: timeOf(scheduledAtMs), key: key ?? undefined };
      return { topic: 'launch', type: 'began', job, details };
    }
    case 'workOpened': {
      const [, job, launch, attempt, reason, dueAtMs, waitsFor] = change;
      const details = { job, launch, attempt, reason, due: timeOf(dueAtMs), waits_for: waitsFor ?? undefined };
      return { topic: 'launch', type: 'waits', job, details };
    }
    case 'launchEnded': {
      const [, job, launch, status, result, isCorrection, key] = change;
      const details = { job, launch, status, result: result ?? undefined, key: key ?? undefined };
      return { topic: 'launch', type: isCorrection ? 'corrected' : 'ended', job, details };
    }
    case 'launchNoted': {
      const [, job, note, key] = change;
      return { topic: 'launch', type: note.result, job, details: { ...noteDetails(note), key: key ?? undefined } };
    }
    case 'parentEnded': {
      const [, job, parent, launch, status] = change;
      return { topic: 'launch', type: 'parent_ended', job, details: { job, parent, launch, status } };
    }
    case 'attemptOpened': {
      const [, job, execution, launch, node, attempt, cause, scheduledAtMs] = change;
      const details = { job, launch, execution, node, attempt, cause, due: timeOf(scheduledAtMs) };
      return { topic: 'execution', type: 'started', job, details };
    }
    case 'attemptEnded': {
      const [, job, execution, launch, node, attempt, outcome, startedAtNs, finishedAtNs, outputBytes] = change;
      const end = {
        outcome,
        started_at: timeOfNs(wallNs(BigInt(startedAtNs))),
        finished_at: timeOfNs(wallNs(BigInt(finishedAtNs))),
        output_bytes: outputBytes,
      };
      return { topic: 'execution', type: 'ended', job, details: { job, launch, execution, node, attempt, ...end } };
    }
    case 'attemptStopping': {
      const [, job, execution, launch, reason] = change;
      return { topic: 'execution', type: 'stopping', job, details: { job, launch, execution, reason } };
    }
    case 'attemptWaiting': {
      const [, job, execution, launch, reason] = change;
      return { topic: 'execution', type: 'waiting', job, details: { job, launch, execution, reason } };
    }
    case 'attemptDropped': {
      const [, job, execution] = change;
      return { topic: 'execution', type: 'dropped', job, details: { job, execution } };
    }
    case 'audited':
      return auditEvent(change[1]);
    case 'cordonSet': {
      const [, member, value] = change;
      return {
        topic: 'member',
        type: value === null ? 'uncordoned' : 'cordoned',
        job: null,
        details: { member, by: value?.by },
      };
    }
    case 'pauseChanged':
      return { topic: 'pause', type: change[1], job: null, details: pauseJson(change[2]) };
    default:
      return assertNever(change);
  }
}

function auditEvent({ who, from, action, about }: AuditRecord): EventContent {
  return {
    topic: 'audit',
    type: action,
    job: isJobAction(action) ? jobName(about) : null,
    details: { who, from, about },
  };
}

export const leaderEvent = (leader: NodeName | null, isLeader: boolean): EventContent => ({
  topic: 'leader',
  type: 'changed',
  job: null,
  details: { leader, is_leader: isLeader },
});

/** Returns events for the differences between two member lists. */
export function memberEvents(before: readonly ClusterMember[], after: readonly ClusterMember[]): EventContent[] {
  const known = new Map(before.map((member) => [member.name, member]));
  const events: EventContent[] = [];
  for (const member of after) {
    const old = known.get(member.name);
    known.delete(member.name);
    const type = old === member ? null : memberChange(old, member);
    if (type !== null) events.push(memberEvent(type, member));
  }
  for (const gone of known.values()) {
    if (gone.status !== 'left') events.push(memberEvent('left', { ...gone, status: 'left' }));
  }
  return events;
}

function memberChange(old: ClusterMember | undefined, member: ClusterMember): string | null {
  const { status } = member;
  if (old?.status !== status) {
    if (status === 'left' || status === 'failed') return status;
    return status === 'alive' ? 'joined' : 'changed';
  }
  const isSame = old.address === member.address && old.port === member.port && areSameTags(old.tags, member.tags);
  return isSame ? null : 'changed';
}

function areSameTags(a: ClusterMember['tags'], b: ClusterMember['tags']): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}

const memberEvent = (type: string, { name, address, port, status }: ClusterMember): EventContent => ({
  topic: 'member',
  type,
  job: null,
  details: { member: name, address: `${address}:${port}`, status },
});

export const outputEvent = ({ id, job, node, offset, chunk }: OutputPiece): EventContent => ({
  topic: 'output',
  type: 'chunk',
  job,
  details: { job, execution: id, node, offset, bytes: chunk.length, text: chunk },
});

const noteDetails = ({ job, fromMs, toMs, count, reason }: RunNote) => ({
  job,
  from: timeOf(fromMs),
  to: timeOf(toMs),
  count,
  reason: reasonText(reason),
  // Most reasons have no separate sentence for people, and events are retained in memory.
  ...(explainSkip(reason).text === reasonText(reason) ? {} : { explanation: explainSkip(reason).text }),
});

/** A piece of the output of an attempt. */
export interface OutputPiece {
  readonly id: AttemptId;
  readonly job: JobName;
  readonly node: NodeName;
  /** Number of bytes that the attempt wrote before this piece. */
  readonly offset: number;
  readonly chunk: Uint8Array;
}
