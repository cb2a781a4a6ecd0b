import type { JobName } from '../../common/units.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { cordonEffect } from '../nodes/live-tags.ts';
import { selectorOf } from '../nodes/node-selector.ts';
import type { NodeAbsence } from '../nodes/records.ts';
import type { PlacedJob } from '../nodes/targets.ts';
import { bindingTag, neededTags, nodeTag } from '../nodes/targets.ts';
import { endingRows } from '../runs/attempts/ending-rows.ts';
import type { Ending } from '../runs/attempts/endings.ts';
import type { Reason } from '../runs/reasons/reasons.ts';
import { reasonCodes } from '../runs/reasons/reasons.ts';
import { type CauseCode, type CauseValues, causeRows, type ProblemKind } from './cause-rows.ts';
import type { ProblemCause } from './records.ts';

/** Longer values and keys are cut off, so that they fit into a title and into a key of the store. */
const CAUSE_CHARACTERS = 300;

export const kindOf = ({ code }: ProblemCause): ProblemKind => causeRows[code].kind;

const namesOf = (code: CauseCode): readonly string[] => causeRows[code].values;

export const namedValuesOf = ({ code, values }: ProblemCause): CauseValues =>
  Object.fromEntries(namesOf(code).map((name, at) => [name, values[at]]));

/** Returns the node that a problem is about. */
export const nodeOfCause = (cause: ProblemCause): string | undefined => namedValuesOf(cause).node;

/** Returns the job that a problem is about, although none of its runs is affected. */
export const jobOfCause = (cause: ProblemCause): JobName | undefined =>
  kindOf(cause) === 'delivery' ? (cause.key as JobName) : undefined;

/**
 * Whether a reader of the jobs with this prefix may see the problem, even if it affects none of them. A channel that
 * isn't shared belongs to the team of its job.
 */
export function isVisibleWithoutJobs(cause: ProblemCause, prefix: string): boolean {
  if (kindOf(cause) === 'expiry' || (kindOf(cause) === 'risk' && nodeOfCause(cause) === undefined))
    return prefix === '';
  if (kindOf(cause) !== 'channel' && kindOf(cause) !== 'refusal') return nodeOfCause(cause) !== undefined;
  const { job = '' } = namedValuesOf(cause);
  return job === '' || job.startsWith(prefix);
}

/** Returns the cause for readers who may not know all jobs. */
export const withoutJobNames = (cause: ProblemCause): ProblemCause =>
  namesOf(cause.code).includes('largestJobs')
    ? causeOf(cause.code, { ...namedValuesOf(cause), largestJobs: undefined }, cause.key)
    : cause;

/** Cuts a text off without leaving half of a character. */
export const shorten = (text: string, characters = CAUSE_CHARACTERS): string =>
  text.length <= characters ? text : text.slice(0, characters).replace(/[\ud800-\udbff]$/, '');

/** By default, jobs share the cause if its first value is the same. */
export function causeOf<Code extends CauseCode>(code: Code, given: CauseValues<Code> = {}, key?: string): ProblemCause {
  const named: Readonly<Record<string, string | undefined>> = given;
  const all = namesOf(code).map((name) => named[name]);
  const values = all
    .slice(0, all.findLastIndex((value) => value !== undefined) + 1)
    .map((value) => shorten(value ?? ''));
  return { code, values, key: shorten(key ?? values[0] ?? '') };
}

/** Returns a text that is the same for all causes that make up one problem. */
export function groupOf(cause: ProblemCause): string {
  const kind = kindOf(cause);
  // An outage stays the same problem when its cause becomes known.
  if (kind === 'outage') return `no_server ${cause.key}`;
  return `${kind === 'failure' || kind === 'node' || kind === 'overdue' ? kind : cause.code} ${cause.key}`;
}

const encoder = new TextEncoder();

export const shortHash = (text: string): string => (crc32c(encoder.encode(text)) >>> 0).toString(16).padStart(8, '0');

/** Returns an ID that is the same in each cluster, so that an acknowledgement in a backup finds its problem again. */
export const idOfCause = ({ key }: ProblemCause, state: string): string => shortHash(`${state} ${key}`);

export function causeOfFailure(job: JobName, node: string, ending: Ending): ProblemCause {
  const [code, values, key] = endingRows[ending.code].problem({ ...ending, job, node });
  return causeOf(code, values, key);
}

/** `explanation`: why no node can run the job, if that is known. */
export function causeOfMissingNode(job: PlacedJob, explanation?: string): ProblemCause {
  const tags = selectorOf(neededTags(job)).conditions.map(
    ({ key, text }) => `${key === bindingTag ? nodeTag : key}=${text}`,
  );
  return causeOf('no_node', { tags: tags.join(' and '), explanation });
}

/** A host has one problem, whichever tags its jobs select it by. */
export function causeOfHost(node: string, absence: NodeAbsence): ProblemCause {
  if (absence === 'away') return causeOf('node_down', { node });
  const explanation = absence === 'cordoned' ? cordonEffect(node) : undefined;
  return causeOf('no_node', { tags: `${nodeTag}=${node}`, explanation });
}

export const causeOfReason = (code: 'obstacle' | 'incomplete', reason: Reason, key: string): ProblemCause => ({
  code,
  values: [reason.code, ...reason.values].map((value) => shorten(value)),
  key: shorten(key),
});

/** Reverses `causeOfReason`. Undefined if a later release has stored the reason. */
export function reasonOfCause({ values: [stored, ...values] }: ProblemCause): Reason | undefined {
  const code = reasonCodes.find((known) => known === stored);
  return code && { code, values };
}

export const causeOfObstacle = (reason: Reason): ProblemCause =>
  causeOfReason('obstacle', reason, [reason.code, ...reason.values].join(' '));
