import type { StringMap } from '../../../src/common/string-map.ts';
import type { NodeName } from '../../../src/common/units.ts';
import { describeNames } from '../../../src/encoding/name-ranges.ts';
import { instanceName } from '../../../src/state/jobs/instances/names.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import { paramsOf, resolveParams } from '../../../src/state/jobs/params.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { UNLIMITED } from '../../../src/state/nodes/tag-conditions.ts';
import { pausesInForce } from '../../../src/state/pauses/pauses-in-force.ts';
import { findLatestFailures } from '../../../src/state/reruns/latest-work.ts';
import { openWorkIn } from '../../../src/state/reruns/past-runs.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import { isPart } from '../../../src/state/runs/launch/purposes.ts';
import { matchingNodes, selectorFor } from '../reruns/failed-nodes.ts';
import { type Services, untaggedRule } from '../server/services.ts';

/* Warnings for a manual run that may not do on each node what the user expects. */

type Sources = Pick<Services, 'state' | 'cluster' | 'rules' | 'nowMs'>;

/** Number of chosen nodes whose failed work is read. */
const COMPARED_NODES = 50;

/** A run for all nodes neither waits for cordoned ones, nor lists their part as not done. */
export function warnOfCordons(sources: Sources, job: JobRecord): readonly string[] {
  const selector = selectorFor(job);
  if (followsParentNodes(job) || selector.maxNodes(untaggedRule(sources)) !== UNLIMITED) return [];
  const cordoned = matchingNodes(
    sources.cluster.regionMembers().filter(({ cordon }) => cordon !== undefined),
    selector,
  );
  return cordoned.length === 0 ? [] : [`the run leaves out these cordoned nodes: ${describeNames(cordoned)}`];
}

/** Names the nodes that a pause has taken out of a job with `per_node`. */
export function warnOfPausedNodes(
  { state, nowMs }: Sources,
  job: JobRecord,
  nodes: readonly NodeName[],
): readonly string[] {
  const pauses = pausesInForce(state, nowMs()).filter(({ selector }) => !selectsJob(selector, job));
  const paused = nodes.filter((node) =>
    pauses.some(({ selector }) => selectsJob(selector, { ...job, name: instanceName(job.name, node) })),
  );
  return paused.length === 0
    ? []
    : [`the job is paused on ${describeNames(paused)}, but a manual run starts there too`];
}

/** Users who try a fix on some nodes may expect the parameters of the failed run. Values can be confidential, so only names are shown. */
export function warnOfOtherParams(
  { state, rules, nowMs }: Sources,
  job: JobRecord,
  nodes: readonly NodeName[],
  given: StringMap,
): readonly string[] {
  const own = resolveParams(paramsOf(job), given);
  if (!own.ok || job.params === null) return [];
  const sources = { state, rules, nowMs: nowMs(), openWorkOf: openWorkIn(state), onUnknownTimes: () => undefined };
  for (const node of nodes.slice(0, COMPARED_NODES)) {
    const runner = job.perNode === true ? state.job(instanceName(job.name, node)) : job;
    const failures = runner === undefined ? [] : findLatestFailures(sources, runner, job.perNode !== true);
    const failed = failures.find(({ purpose }) => !isPart(purpose) || purpose.nodes.includes(node));
    const names = Object.entries(failed?.input?.params ?? {}).flatMap(([name, value]) =>
      own.values[name] === value ? [] : name,
    );
    if (names.length > 0)
      return [
        `this run has another value of ${names.join(', ')} than the run that didn't succeed on ${node}. Only 'carillon rerun JOB --failed-nodes' keeps the parameters`,
      ];
  }
  return [];
}
