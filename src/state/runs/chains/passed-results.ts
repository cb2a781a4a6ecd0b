import { release012Level } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { RunParent } from '../records.ts';
import type { UnrepeatedRun } from '../unrepeated/records.ts';
import { findUndonePlan, isPlannedWork } from '../unrepeated/undone-plans.ts';
import { ParentRuns } from './parent-runs.ts';
import type { ParentRun } from './records.ts';

export const readPassed = (ledger: Ledger, run: RunParent): ParentRun =>
  new ParentRuns({
    ...ledger.runs.reads,
    job: (name) => ledger.job(name),
    outputPart: (attempt, from) => ledger.runs.output(attempt).subarray(from),
  }).resultOf(run);

/** A child can fail for a million planned runs of its parent, which must not keep a run for each of them. */
export function withPassedResults(ledger: Ledger, { passed: given, ...listed }: UnrepeatedRun): UnrepeatedRun {
  const { job, purpose, state, follows } = listed;
  if (follows === undefined || state === 'blocked' || !isPlannedWork(purpose) || !ledger.hasRules(release012Level))
    return listed;
  const kept = given ?? findUndonePlan(ledger.runs.reads, job, purpose)?.passed ?? [];
  const copyFor = (parent: RunParent) =>
    kept.find(({ runStamp }) => runStamp === parent.runStamp) ?? {
      runStamp: parent.runStamp,
      run: readPassed(ledger, parent),
    };
  return { ...listed, passed: follows.map(copyFor) };
}
