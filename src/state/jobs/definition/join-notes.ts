import { type JobName, jobName, type WallMs, wallMs } from '../../../common/units.ts';
import { shortGoDuration } from '../../../encoding/go-text.ts';
import { type NodeSelector, selectorOf } from '../../nodes/node-selector.ts';
import { UNLIMITED } from '../../nodes/tag-conditions.ts';
import { awaitsAll, parentsOf } from '../../runs/chains/after.ts';
import { leaderAmong, offsetsFromLeader, rhythmsIn } from '../../runs/chains/leaders.ts';
import { localTimeOfRun, previousDueMs } from '../../runs/placeholders/fill-run-dates.ts';
import type { UntaggedRule } from '../../settings/records.ts';
import type { SubmittedJob } from '../records.ts';
import { findFlippingDistance } from './input-notes.ts';
import type { JobRules } from './job-rules.ts';
import { type Remark, remarks } from './remarks.ts';

/* What people should know about a job that only shows together with its parents. */

export interface ChainContext {
  readonly job: (name: JobName) => SubmittedJob | undefined;
  readonly rules: JobRules;
  readonly nowMs: WallMs;
  readonly untagged: UntaggedRule;
  /** Whether the cluster has several nodes. */
  readonly isFleet: boolean;
}

const pairNote = (text: string): readonly Remark[] => remarks('nextPair', 'after', text);

/** Due times that are further apart than this may be meant for different days. */
const DOUBTFUL_MS = 6 * 3_600_000;

/** `isNew`: the job is created, or gets other parents or offsets. */
export const chainNotes = (job: SubmittedJob, isNew: boolean, context: ChainContext): readonly Remark[] => [
  ...(awaitsAll(job) && isNew ? pairNotes(job, context) : []),
  ...(awaitsAll(job) ? joinWarnings(job, isNew, context) : []),
  ...(awaitsAll(job) ? flipNotes(job, context) : []),
  ...overtakingNotes(job, context),
  ...(isNew && context.isFleet ? sharedRunNotes(job, context) : []),
];

const rhythmsOf = (context: ChainContext) => rhythmsIn(context, (name) => context.rules.calendarDays(name));

/** How many cycles are searched for one whose inputs are all still to come. */
const MAX_CYCLES = 200;

/** Shows the next due times that belong together. */
function pairNotes(job: SubmittedJob, context: ChainContext, fromMs = context.nowMs, cycle = 1): readonly Remark[] {
  const { rules, nowMs } = context;
  const parents = parentsOf(job);
  const rhythms = parents.map(rhythmsOf(context));
  const leader = leaderAmong(rhythms) ?? -1;
  const offsetsMs = offsetsFromLeader(job, rhythms);
  const leading = rhythms[leader]?.root;
  const after = (root: SubmittedJob, atMs: number): WallMs | undefined => {
    const [dueMs] = rules.dueTimes(root, nowMs, wallMs(atMs));
    return dueMs;
  };
  const leaderMs = leading && after(leading, fromMs);
  if (leading === undefined || leaderMs === undefined) return [];
  const at = (root: SubmittedJob, dueMs: WallMs): string =>
    localTimeOfRun(rules, { job: { ...root, anchorMs: nowMs }, dueMs }).slice(0, 16);
  const partners = parents.flatMap((parent, position) => {
    const root = rhythms[position]?.root;
    if (root === undefined || root === leading) return [];
    const wantedMs = wallMs(leaderMs + (offsetsMs[position] ?? 0));
    const around = [
      previousDueMs(rules, { ...root, anchorMs: nowMs }, wantedMs) ?? [],
      after(root, wantedMs - 1) ?? [],
    ].flat();
    const [closest, other] = around.sort((a, b) => Math.abs(a - wantedMs) - Math.abs(b - wantedMs));
    return closest === undefined ? [] : { parent, root, closest, other, hasOffset: wantedMs !== leaderMs };
  });
  if (partners.length === 0) return [];
  // A cycle with an input from before the job existed never runs.
  if (partners.some(({ closest }) => closest <= nowMs)) {
    return cycle < MAX_CYCLES ? pairNotes(job, context, leaderMs, cycle + 1) : [];
  }
  const pair = partners.map(({ parent, root, closest }) => `${parent} of ${at(root, closest)}`).join(' and ');
  const choices = partners.flatMap(({ parent, root, closest, other, hasOffset }) => {
    const isOpen =
      !hasOffset && job.after?.offsets?.[parent] === undefined && Math.abs(closest - leaderMs) > DOUBTFUL_MS;
    if (!isOpen || other === undefined) return [];
    const offsets = (dueMs: number): string => `offsets: {${parent}: ${shortGoDuration(dueMs - leaderMs)}}`;
    return pairNote(
      `to confirm this pair, add "${offsets(closest)}" to after. For ${parent} of ${at(root, other)} instead, add "${offsets(other)}"`,
    );
  });
  const own = parents[leader] ?? '';
  const ignored =
    offsetsMs[leader] === 0
      ? []
      : pairNote(`the offset of ${own} has no effect, because that job leads, and all others have an offset too`);
  return [
    ...pairNote(`its next cycle combines ${own} of ${at(leading, leaderMs)} with ${pair}`),
    ...choices,
    ...ignored,
  ];
}

function flipNotes(job: SubmittedJob, context: ChainContext): readonly Remark[] {
  const rhythms = parentsOf(job).map(rhythmsOf(context));
  const leading = rhythms[leaderAmong(rhythms) ?? -1]?.root;
  const offsetsMs = offsetsFromLeader(job, rhythms);
  return parentsOf(job).flatMap((parent, at) => {
    const root = rhythms[at]?.root;
    if (leading === undefined || root === undefined || root === leading) return [];
    const distanceMs = findFlippingDistance(context.rules, [leading, root], offsetsMs[at] ?? 0, context.nowMs);
    if (distanceMs === undefined) return [];
    return pairNote(
      `when the clocks change, another run of ${parent} becomes the closest, so one of its results is left out or used twice. To keep the current pair, add "offsets: {${parent}: ${shortGoDuration(distanceMs)}}" to after`,
    );
  });
}

/** Returns the jobs at which the chains of a parent begin. */
function rootsOf(context: ChainContext, name: string): readonly SubmittedJob[] {
  // The set grows while it is iterated.
  const names = new Set([name]);
  const roots: SubmittedJob[] = [];
  for (const one of names) {
    const job = context.job(jobName(one));
    const parents = job === undefined ? [] : parentsOf(job);
    if (job !== undefined && parents.length === 0) roots.push(job);
    for (const parent of parents) names.add(parent);
  }
  return roots;
}

function joinWarnings(job: SubmittedJob, isNew: boolean, context: ChainContext): readonly Remark[] {
  const roots = [...new Set(parentsOf(job).flatMap((parent) => rootsOf(context, parent)))];
  const delivered = roots.find(({ trigger }) => trigger !== null);
  const scheduled = roots.find((root) => root !== delivered && rhythmsOf(context)(root.name) !== null);
  const texts = [
    delivered &&
      scheduled &&
      `it runs once for each due time of ${scheduled.name}, with the latest delivery of ${delivered.name}. Other deliveries never reach it`,
    job.placement === 'parent' &&
      `with placement: parent, it follows the nodes of ${parentsOf(job)[0]}. A node that was absent starts it without waiting for the other parents`,
  ];
  // A file that has worked so far must still pass `--strict`.
  const found = texts.flatMap((text) => remarks('joinLeavesOut', 'after', text || null));
  return found.map((remark) => ({ ...remark, isNote: !isNew }));
}

/** If only the first step skips outdated work, a slow delivery can overtake a newer one in a later step. */
function overtakingNotes(job: SubmittedJob, context: ChainContext): readonly Remark[] {
  const roots = job.latestOnly === null ? parentsOf(job).flatMap((parent) => rootsOf(context, parent)) : [];
  const first = roots.find(({ trigger, latestOnly }) => trigger !== null && latestOnly === true);
  if (first === undefined) return [];
  return remarks(
    'overtakenDelivery',
    'latest_only',
    `${first.name} has latest_only: true, but this job may still run for an older delivery after a newer one. To prevent that, give it latest_only: true too`,
  );
}

const selectsSeveral = ({ isUntagged, pinnedNode, count }: NodeSelector): boolean =>
  !isUntagged && pinnedNode === undefined && count === UNLIMITED;

/** Names `per_node` if one node would hold up all others. */
function sharedRunNotes(job: SubmittedJob, context: ChainContext): readonly Remark[] {
  const isOnEach = (one: SubmittedJob | undefined): boolean =>
    one?.perNode !== true && one?.rollout === null && selectsSeveral(selectorOf(one.tags));
  const [parent, ...others] = parentsOf(job);
  const effects = [
    job.placement === 'parent' &&
      others.length === 0 &&
      isOnEach(context.job(jobName(parent ?? ''))) &&
      `if ${parent} fails or hangs on one node, this job starts on none`,
    isOnEach(job) && job.concurrency === 'forbid' && 'while it hangs on one node, it is skipped on all',
    isOnEach(job) && job.pauseAfterFailures !== null && 'failures on one node pause it on all',
  ];
  const [effect] = effects.filter((one) => one !== false);
  return effect === undefined
    ? []
    : remarks('sharedRun', 'tags', `${effect}. With per_node: true, a node only holds up itself`);
}
