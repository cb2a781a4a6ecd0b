import type { StringMap } from '../../../common/string-map.ts';
import { attemptIdOf, idOfStamp, type JobName, type NodeName } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { ResultCopy } from '../not-done/records.ts';
import { type AttemptRecord, keyOfRun, type Run, type RunParent, type RunRef } from '../records.ts';
import { hasSucceeded, lastAttempts } from '../results/run-results.ts';
import { attemptsOf } from '../storage/attempt-reads.ts';
import { extractLastLines } from './after.ts';
import { copiedParts, copiesOf, followsParentNodes, otherRunsOfWork } from './parent-nodes.ts';
import type { ParentRun } from './records.ts';
import { stepKey } from './step-records.ts';

export const limits = {
  /** How many bytes of each parent's output are passed to a job in its environment, whose size is limited by the system. */
  parentOutputBytes: 4_000,
  /** Maximum length of the IDs of a parent's attempts, in bytes. Linux refuses to start a program with a variable of 128 KiB. */
  parentIdBytes: 120_000,
  /** Number of runs on several nodes whose attempts are cached. Each can take a megabyte. */
  cachedRuns: 16,
  /** Maximum number of earlier steps whose values a step gets. Each start reads their runs. */
  earlierSteps: 1_000,
} as const;

interface Reads extends Pick<TableReader, 'get' | 'scan' | 'single'> {
  job(name: JobName): JobRecord | undefined;
  outputPart(attempt: AttemptRecord, from: number): Uint8Array;
}

/** If retention has deleted the run of a parent, returns the copy that the child's step or its listed work has kept. */
export function findCopy(
  reads: Pick<Reads, 'get'>,
  { job, purpose }: Pick<Run, 'job' | 'purpose'>,
  parent: RunParent,
): ParentRun | undefined {
  if (purpose === undefined || reads.get('runs', keyOfRun(parent.job, parent.runStamp)) !== undefined) return undefined;
  const step = reads.get('chainSteps', stepKey(reads.get('jobIds', job) ?? '', purpose));
  const copy =
    step?.inputs.find(({ result }) => result.runStamp === parent.runStamp)?.passed ??
    copiesOf(reads, job, purpose).find(({ runStamp }) => runStamp === parent.runStamp)?.run;
  return copy && { ...copy, job: parent.job };
}

type Attempt = RunRef & { readonly node?: NodeName | undefined };

/** Removes the values that a closer step has set too, and the empty levels at the end. */
function withoutHiddenValues(levels: readonly StringMap[]): readonly StringMap[] {
  const known = new Set<string>();
  const shown = levels.map((values) => {
    const own = Object.entries(values).filter(([name]) => !known.has(name));
    for (const [name] of own) known.add(name);
    return Object.fromEntries(own);
  });
  return shown.slice(0, shown.findLastIndex((values) => Object.keys(values).length > 0) + 1);
}

/** What is known about the run of a parent. Each part is only read when a child needs it. */
interface KnownRun {
  /** Changes whenever a late result or retention changes the attempts of the run. */
  readonly version: string;
  whole?: ParentRun;
  byNode?: ReadonlyMap<NodeName, AttemptRecord>;
}

/**
 * Finds out what the attempts of a child get from the runs of its parents. A child on a thousand nodes asks a thousand
 * times, so the attempts of a parent are only read once.
 */
export class ParentRuns {
  readonly #reads: Reads;
  readonly #cache = new Map<string, KnownRun>();

  constructor(reads: Reads) {
    this.#reads = reads;
  }

  /** Nodes only know the values of parents. So those of earlier steps go to the first parent, and all others override them. */
  of(attempt: Attempt): readonly ParentRun[] {
    const [first, ...others] = this.#ofParents(attempt).map(({ passed: { earlier: _, ...passed } }) => passed);
    if (first === undefined) return [];
    const earlier = this.valuesBefore(attempt).slice(1).reverse();
    return [
      earlier.length === 0 ? first : { ...first, values: Object.assign({}, ...earlier, first.values) },
      ...others,
    ];
  }

  /** Returns the values of the steps before a run: those of its parents, then those of their parents, and so on. */
  valuesBefore(attempt: Attempt): readonly StringMap[] {
    const levels: Record<string, string>[] = [];
    const add = (distance: number, values: StringMap): void => {
      levels[distance] = { ...levels[distance], ...values };
    };
    // The map grows while it is iterated.
    const steps = new Map([[attempt.runStamp, { step: attempt, distance: 0 }]]);
    for (const { step, distance } of steps.values())
      for (const { parent, passed, node } of this.#ofParents(step)) {
        for (const [further, values] of [passed.values, ...(passed.earlier ?? [])].entries())
          add(distance + further, values);
        const isNew = passed.earlier === undefined && !steps.has(parent.runStamp) && steps.size < limits.earlierSteps;
        if (isNew) steps.set(parent.runStamp, { step: { ...parent, node }, distance: distance + 1 });
      }
    return withoutHiddenValues(levels);
  }

  /** With `placement: parent`, a parent that has run on the node of the attempt only passes on what it has done there. */
  #ofParents({ job, runStamp, node }: Attempt) {
    const run = this.#reads.get('runs', keyOfRun(job, runStamp));
    const parents = run?.startedBy?.parents ?? [];
    const ownNode = parents.length > 0 && followsParentNodes(this.#reads.job(job)) ? node : undefined;
    const copies = ownNode === undefined ? [] : copiesOf(this.#reads, job, run?.purpose);
    return parents.map((parent) => {
      const part = ownNode === undefined ? undefined : this.partOf(parent, ownNode, copies);
      const result = part ?? (run && findCopy(this.#reads, run, parent)) ?? this.resultOf(parent);
      const missingNodes = run?.lacks?.find(({ jobId }) => jobId === this.#reads.get('jobIds', parent.job))?.nodes;
      const passed: ParentRun = missingNodes === undefined ? result : { ...result, missingNodes };
      return { parent, passed, node: part && ownNode };
    });
  }

  /** Undefined if the parent hasn't run on the node. */
  partOf(parent: RunParent, node: NodeName, copies: readonly ResultCopy[]): ParentRun | undefined {
    const run = this.#reads.get('runs', keyOfRun(parent.job, parent.runStamp));
    if (run !== undefined) {
      const known = this.#known(run);
      known.byNode ??= this.#attemptsByNode(run);
      const own = known.byNode.get(node);
      if (own !== undefined) return this.#describe(parent, [own]);
    }
    const copy = copiedParts(this.#reads, copies, parent).find((part) => part.node === node);
    return copy && { ...copy.run, job: parent.job, status: parent.status };
  }

  resultOf(parent: RunParent): ParentRun {
    const run = this.#reads.get('runs', keyOfRun(parent.job, parent.runStamp));
    if (run === undefined) return this.#describe(parent, []);
    const known = this.#known(run);
    known.whole ??= this.#describe(parent, lastAttempts(attemptsOf(this.#reads, run)));
    return { ...known.whole, status: parent.status };
  }

  #known(run: Run): KnownRun {
    const version = [run.endedAtMs, run.succeeded, run.failed, run.lost, run.more?.count].join();
    if (run.more === undefined && run.series === undefined && run.purpose?.type !== 'part') return { version };
    const key = keyOfRun(run.job, run.runStamp);
    const cached = this.#cache.get(key);
    const known = cached?.version === version ? cached : { version };
    this.#cache.delete(key);
    this.#cache.set(key, known);
    const [oldest] = this.#cache.keys();
    if (this.#cache.size > limits.cachedRuns && oldest !== undefined) this.#cache.delete(oldest);
    return known;
  }

  /** If a rerun has repaired some nodes, the child also starts on the others, where other runs have done the work. */
  #attemptsByNode(run: Run): ReadonlyMap<NodeName, AttemptRecord> {
    const lastOf = (one: Run): readonly AttemptRecord[] => lastAttempts(attemptsOf(this.#reads, one));
    const others = otherRunsOfWork(this.#reads, run).flatMap(lastOf).filter(hasSucceeded);
    return new Map([...others, ...lastOf(run)].map((attempt) => [attempt.node, attempt]));
  }

  #describe({ job, runStamp, status }: RunParent, attempts: readonly AttemptRecord[]): ParentRun {
    const ids = attempts.map(({ stamp, node }) => attemptIdOf(stamp, node));
    const isTooLong = Buffer.byteLength(ids.join(' ')) > limits.parentIdBytes;
    const shown = attempts.find((one) => !hasSucceeded(one)) ?? attempts.at(-1);
    return {
      job,
      status,
      executions: isTooLong ? [idOfStamp(runStamp)] : ids,
      output: shown === undefined ? '' : extractLastLines(this.#endOfOutput(shown)),
      values: Object.assign({}, ...attempts.map(({ values }) => values)),
    };
  }

  #endOfOutput(attempt: AttemptRecord): Uint8Array {
    return this.#reads.outputPart(attempt, Math.max(0, attempt.outputBytes - limits.parentOutputBytes));
  }
}
