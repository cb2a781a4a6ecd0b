import { executionId, idOfStamp, type JobName, type NodeName } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { type ExecutionRecord, keyOfRun, type Run, type RunParent, type RunRef } from '../records.ts';
import { hasSucceeded, lastAttempts } from '../results/run-results.ts';
import { attemptsOf } from '../storage/attempt-reads.ts';
import type { ResultCopy } from '../unrepeated/records.ts';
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
} as const;

interface Reads extends Pick<TableReader, 'get' | 'scan' | 'single'> {
  job(name: JobName): JobRecord | undefined;
  outputPart(attempt: ExecutionRecord, from: number): Uint8Array;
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

/** What is known about the run of a parent. Each part is only read when a child needs it. */
interface KnownRun {
  /** Changes whenever a late result or retention changes the attempts of the run. */
  readonly version: string;
  whole?: ParentRun;
  byNode?: ReadonlyMap<NodeName, ExecutionRecord>;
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

  /** With `placement: parent`, a parent that has run on the node of the attempt only passes on what it has done there. */
  of({ job, runStamp, node }: RunRef & { readonly node?: NodeName }): readonly ParentRun[] {
    const run = this.#reads.get('runs', keyOfRun(job, runStamp));
    const parents = run?.startedBy?.parents ?? [];
    const ownNode = parents.length > 0 && followsParentNodes(this.#reads.job(job)) ? node : undefined;
    const copies = ownNode === undefined ? [] : copiesOf(this.#reads, job, run?.purpose);
    return parents.map((parent) => {
      const part = ownNode === undefined ? undefined : this.partOf(parent, ownNode, copies);
      const passed = part ?? (run && findCopy(this.#reads, run, parent)) ?? this.resultOf(parent);
      const missingNodes = run?.lacks?.find(({ jobId }) => jobId === this.#reads.get('jobIds', parent.job))?.nodes;
      return missingNodes === undefined ? passed : { ...passed, missingNodes };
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
  #attemptsByNode(run: Run): ReadonlyMap<NodeName, ExecutionRecord> {
    const lastOf = (one: Run): readonly ExecutionRecord[] => lastAttempts(attemptsOf(this.#reads, one));
    const others = otherRunsOfWork(this.#reads, run).flatMap(lastOf).filter(hasSucceeded);
    return new Map([...others, ...lastOf(run)].map((attempt) => [attempt.node, attempt]));
  }

  #describe({ job, runStamp, status }: RunParent, attempts: readonly ExecutionRecord[]): ParentRun {
    const ids = attempts.map(({ stamp, node }) => executionId(stamp, node));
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

  #endOfOutput(attempt: ExecutionRecord): Uint8Array {
    return this.#reads.outputPart(attempt, Math.max(0, attempt.outputBytes - limits.parentOutputBytes));
  }
}
