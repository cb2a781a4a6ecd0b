import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { jobName, stamp, wallMs, ZERO_INSTANT } from '../../../src/common/units.ts';
import { jsonStrings } from '../../../src/encoding/json-writer.ts';
import type { ImportItem } from '../../../src/state/backups/command-fields.ts';
import { decodeJobs, explain, type JobDraft, submittedJob } from '../../../src/state/jobs/definition/job-json.ts';
import { validateJob } from '../../../src/state/jobs/definition/job-rules.ts';
import { lacksPlaceholderMode, withPlaceholderMode } from '../../../src/state/jobs/definition/placeholder-modes.ts';
import { stateMachineLimits } from '../../../src/state/machine/limits.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import { describeLostSecret } from '../../../src/state/secrets/job-secrets.ts';
import { findWarnings, headersOf, writeDraft } from '../jobs/jobs.ts';
import { refuse } from '../server/refusals.ts';
import type { Reply } from '../server/route.ts';
import { computeNextRun, type Services } from '../server/services.ts';
import { importBatches } from './import-batches.ts';
import { restoreLimits } from './limits.ts';

/** A job from the file, with its children in the order of the file. */
interface JobTree {
  readonly draft: JobDraft;
  readonly children: JobTree[];
  /** Number of the job's parents that have not been saved yet. */
  parentsLeft: number;
}

/**
 * Restores a list of jobs, as Dkron exports it. If the list is invalid, no job is saved. The response has the result of
 * each job.
 */
export function restoreJobList(services: ListServices, file: Uint8Array): Reply<string> {
  const unknownKeys = new Map<JobDraft, readonly string[]>();
  return ({ reply }) =>
    runInSlices(readJobTrees(file, unknownKeys, services), services.after, (trees) =>
      reply(() => {
        if (typeof trees === 'string') return refuse('restore_file_invalid', trees);
        const headers = headersOf(findListWarnings(services, trees, unknownKeys));
        return ({ answer }) =>
          importScheduledJobs(services, trees, (imported) =>
            setJobTrees(services, trees, imported, (results) => answer(jsonStrings(results), { headers })),
          );
      }),
    );
}

export type ListServices = Pick<
  Services,
  'after' | 'cluster' | 'nowMs' | 'rules' | 'secretKeys' | 'secrets' | 'state' | 'writes'
>;

/** Number of jobs that are checked for warnings. Each takes up to a millisecond. */
const checkedJobs = 50;

/** Returns the same warnings as for a single job. Jobs with unknown keys are checked first. */
function findListWarnings(
  services: Pick<Services, 'cluster' | 'nowMs' | 'rules' | 'secretKeys' | 'state'>,
  trees: readonly JobTree[],
  unknownKeys: ReadonlyMap<JobDraft, readonly string[]>,
): readonly string[] {
  const drafts = new Set([...unknownKeys.keys(), ...trees.slice(0, checkedJobs).map(({ draft }) => draft)]);
  return [...drafts].slice(0, checkedJobs).flatMap((draft) => {
    const sent = { unknownKeys: unknownKeys.get(draft) ?? [] };
    return findWarnings(services, withPlaceholderMode(submittedJob(draft), 'basic'), sent).map(
      ({ text: warning }) => `job ${draft.name}: ${warning}`,
    );
  });
}

/** Reads a list of jobs. Returns an error message if it is invalid. */
function* readJobTrees(
  file: Uint8Array,
  unknownKeys: Map<JobDraft, readonly string[]>,
  { rules, secrets, state }: Pick<Services, 'rules' | 'secrets' | 'state'>,
): TimeSliced<readonly JobTree[] | string> {
  const decoded = yield* decodeJobs(file, unknownKeys);
  if (!decoded.ok) return explain(decoded);
  const trees: JobTree[] = [];
  const byName = new Map<string, JobTree>();
  for (const draft of decoded.value) {
    const invalid = validateJob(draft, rules, 'plain');
    if (invalid !== null) return `job "${draft.name}": ${invalid}`;
    const kept = secrets.keep(draft, state.job(jobName(draft.name)));
    if (!kept.ok) return `job "${draft.name}": ${describeLostSecret(kept.key)}`;
    // Dkron sends texts such as `${var.x}` as they are.
    const stated = lacksPlaceholderMode(draft) ? withPlaceholderMode(draft, 'basic') : draft;
    const tree = { draft: stated, children: [], parentsLeft: 0 };
    trees.push(tree);
    if (!byName.has(draft.name)) byName.set(draft.name, tree);
    if (trees.length % restoreLimits.maxImportItemsPerCommand === 0) yield;
  }
  return linkJobTrees(trees, byName);
}

/** Connects jobs with their parents. Returns an error message if a parent is missing or depends on its own child. */
function linkJobTrees(trees: readonly JobTree[], byName: ReadonlyMap<string, JobTree>): readonly JobTree[] | string {
  const roots: JobTree[] = [];
  for (const tree of trees) {
    const parents = parentsOf(submittedJob(tree.draft));
    for (const name of parents) {
      const parent = byName.get(name);
      if (parent === undefined) return `job "${tree.draft.name}": its parent "${name}" is not in the file`;
      parent.children.push(tree);
    }
    tree.parentsLeft = parents.length;
    if (parents.length === 0) roots.push(tree);
  }
  const ordered = new Set(inOrder(roots));
  const left = trees.find((tree) => !ordered.has(tree));
  return left === undefined ? roots : `the parents of job "${left.draft.name}" form a cycle`;
}

/** Returns all jobs in an order in which parents come before their children. */
function inOrder(roots: readonly JobTree[]): JobTree[] {
  const order: JobTree[] = [];
  const parentsLeft = new Map<JobTree, number>();
  const waiting = roots.toReversed();
  for (let tree = waiting.pop(); tree !== undefined; tree = waiting.pop()) {
    order.push(tree);
    for (const child of tree.children.toReversed()) {
      const left = (parentsLeft.get(child) ?? child.parentsLeft) - 1;
      parentsLeft.set(child, left);
      if (left === 0) waiting.push(child);
    }
  }
  return order;
}

/**
 * Saves the jobs that depend neither on other jobs nor on stored secrets. Most jobs of a list are like this, so many of
 * them are saved with a single command. `done` receives the jobs that were saved. The caller then saves the remaining
 * jobs one by one, so that a single job that is too large doesn't affect the others.
 */
function importScheduledJobs(
  services: Pick<Services, 'after' | 'nowMs' | 'rules' | 'secrets' | 'state' | 'writes'>,
  trees: readonly JobTree[],
  done: (imported: ReadonlySet<JobTree>) => void,
): void {
  const imported = new Set<JobTree>();
  const treeOf = new Map<ImportItem, JobTree>();
  const independent = trees.filter(({ draft }) => draft.schedule !== '' && services.secrets.keep(draft, undefined).ok);
  importBatches(services, { lastStamp: stamp(0n) }, importItems(services, independent, treeOf), {
    isStopped: () => false,
    imported(items) {
      for (const item of items) {
        const tree = treeOf.get(item);
        if (tree !== undefined) imported.add(tree);
      }
    },
    done: () => done(imported),
  });
}

/**
 * Converts jobs to batches for the import. For each item of a batch, `treeOf` then contains the job from which the item
 * was created.
 */
function* importItems(
  services: Pick<Services, 'nowMs' | 'rules' | 'state'>,
  trees: readonly JobTree[],
  treeOf: Map<ImportItem, JobTree>,
): Generator<readonly ImportItem[]> {
  let items: ImportItem[] = [];
  let characters = 0;
  for (const tree of trees) {
    const submitted = submittedJob(tree.draft);
    const size = JSON.stringify(submitted).length;
    const isFull =
      items.length === restoreLimits.maxImportItemsPerCommand ||
      characters + size > stateMachineLimits.bytesPerProposal;
    if (isFull && items.length > 0) {
      yield items;
      items = [];
      characters = 0;
    }
    const job = { ...submitted, next: computeNextRun(services, submitted) ?? ZERO_INSTANT };
    const nowMs = services.nowMs();
    const times = { effectiveFromMs: nowMs, anchorMs: nowMs, highWaterMs: wallMs(0) };
    const item: ImportItem = { type: 'job', job, ...times, quarantine: null };
    treeOf.set(item, tree);
    items.push(item);
    characters += size;
  }
  if (items.length > 0) yield items;
}

const SET_AT_ONCE = 64;

/**
 * Saves parents before their children. Only a few jobs are saved concurrently, so that a long list doesn't fill the
 * queue of the log.
 */
function setJobTrees(
  services: ListServices,
  roots: readonly JobTree[],
  imported: ReadonlySet<JobTree>,
  done: (results: readonly string[]) => void,
): void {
  const results = new Map<JobTree, string>();
  const order = inOrder(roots);
  const waiting = roots.toReversed();
  let inFlight = 0;
  let isStarting = false;
  const saved = (tree: JobTree): void => {
    results.set(tree, `success create ${tree.draft.name}`);
    // Added one by one, because a parent may have more children than `push` accepts as arguments.
    for (const child of tree.children.toReversed()) {
      child.parentsLeft -= 1;
      if (child.parentsLeft === 0) waiting.push(child);
    }
  };
  const set = (tree: JobTree): void => {
    inFlight += 1;
    writeDraft(services, tree.draft, (outcome) => {
      inFlight -= 1;
      if (outcome.ok) saved(tree);
      else results.set(tree, `fail create ${tree.draft.name}`);
      setSome();
    });
  };
  const setSome = (): void => {
    // If a write is refused immediately, its callback calls `setSome` while the loop below is still running. That call
    // has nothing to do, because the loop continues anyway.
    if (isStarting) return;
    isStarting = true;
    for (let tree = waiting.pop(); tree !== undefined; tree = waiting.pop()) {
      if (imported.has(tree)) saved(tree);
      else set(tree);
      if (inFlight === SET_AT_ONCE) break;
    }
    isStarting = false;
    if (inFlight === 0) done(order.flatMap((tree) => results.get(tree) ?? []));
  };
  setSome();
}
