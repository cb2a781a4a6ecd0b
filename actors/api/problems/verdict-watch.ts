import { oncePerKey } from '../../../src/common/caches.ts';
import { type JobName, type NodeName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { emptyRow, rowKey } from '../../../src/state/runs/node-rows/records.ts';
import type { UnaccountedWork } from '../../../src/state/runs/verdict/apply-unaccounted.ts';
import { patienceMsOf } from '../../../src/state/runs/verdict/due-work.ts';
import { judgeJob, judgeNodesOf, type VerdictSources } from '../../../src/state/runs/verdict/judge.ts';
import { matchingMembers } from '../jobs/nodes/read-nodes.ts';
import { timeOf } from '../server/answers.ts';
import type { Services } from '../server/services.ts';

export const limits = {
  /** The leader judges all jobs and their nodes within this time, in seconds. */
  roundSeconds: 3_000,
  /** A small cluster is done sooner, and then waits for this time, in seconds. */
  restSeconds: 60,
  /** Minimum and maximum number of verdicts in each second. */
  minVerdictsPerSecond: 10,
  maxVerdictsPerSecond: 500,
  /** Verdicts cost much less in a row than a few each second, because the code and its data are then in the caches. */
  minVerdictsPerStep: 200,
  /** Work must lack evidence for this long, in seconds, because a leader first records the due times of an outage. */
  confirmingSeconds: 60,
  /** Maximum number of jobs and nodes that wait for this. The next round finds the others. */
  suspects: 10_000,
} as const;

export const unaccountedWarning = 'work was due, but has no record: please report this as a bug';

type Sources = Omit<VerdictSources, 'cluster'> &
  Pick<Services, 'cluster' | 'warn'> & { readonly writes: Pick<Services['writes'], 'propose'> };

/** A job or an instance, or one of the nodes that share the runs of a job. */
interface Subject {
  readonly job: JobName;
  readonly node?: NodeName;
}

interface Suspect extends Subject {
  /** The first work that was found without evidence. A frequent job soon has later work. */
  readonly firstMs: WallMs;
  readonly checkAtSecond: number;
}

/** Searches for work that has vanished, through a fault that nobody knows yet. It writes nothing while all is well. */
export class VerdictWatch {
  readonly #sources: Sources;
  /** In the order of their next check. */
  readonly #suspects = new Map<string, Suspect>();
  #round: Iterator<Subject> | null = null;
  #perSecond: number = limits.minVerdictsPerSecond;
  #second = 0;
  #nextStepSecond = 0;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Called while this server isn't a settled leader. */
  reset(): void {
    this.#suspects.clear();
  }

  /** Must be called every second in which this server leads, and launches what is due. */
  check(): void {
    this.#second += 1;
    const findUnaccounted = unaccountedWorkIn(this.#sources);
    this.#confirm(findUnaccounted);
    if (this.#second < this.#nextStepSecond) return;
    const round = this.#round ?? this.#beginRound();
    const stepSeconds = Math.ceil(limits.minVerdictsPerStep / this.#perSecond);
    this.#nextStepSecond = this.#second + stepSeconds;
    for (let left = this.#perSecond * stepSeconds; left > 0; left -= 1) {
      const next = round.next();
      if (next.done === true) {
        this.#round = null;
        this.#nextStepSecond = this.#second + limits.restSeconds;
        return;
      }
      const found = findUnaccounted(next.value);
      if (found !== undefined) this.#suspect({ ...next.value, firstMs: found.forMs });
    }
  }

  #beginRound(): Iterator<Subject> {
    const { state } = this.#sources;
    const subjects = state.list('nodeTotals').reduce((sum, { nodes }) => sum + nodes, state.meta().jobCount);
    const needed = Math.ceil(subjects / limits.roundSeconds);
    this.#perSecond = Math.min(Math.max(needed, limits.minVerdictsPerSecond), limits.maxVerdictsPerSecond);
    this.#round = eachSubject(this.#sources);
    return this.#round;
  }

  #suspect(subject: Omit<Suspect, 'checkAtSecond'>): void {
    const key = rowKey(subject.job, subject.node);
    if (this.#suspects.has(key) || this.#suspects.size >= limits.suspects) return;
    this.#suspects.set(key, { ...subject, checkAtSecond: this.#second + limits.confirmingSeconds });
  }

  #confirm(findUnaccounted: ReturnType<typeof unaccountedWorkIn>): void {
    const { state } = this.#sources;
    const nowMs = wallMs(Math.trunc(this.#sources.nowMs()));
    const confirmed = new Map<JobName, UnaccountedWork>();
    let left: number = limits.maxVerdictsPerSecond;
    for (const [key, suspect] of this.#suspects) {
      if (suspect.checkAtSecond > this.#second || left === 0) break;
      left -= 1;
      this.#suspects.delete(key);
      const found = findUnaccounted(suspect);
      if (found === undefined) continue;
      const { job, node, firstMs } = suspect;
      const nodes = node === undefined ? {} : { nodes: [...(confirmed.get(job)?.nodes ?? []), node] };
      if (nowMs > firstMs + patienceMsOf(state, found.job)) confirmed.set(job, { job, forMs: found.forMs, ...nodes });
      else this.#suspect(suspect);
    }
    this.#record([...confirmed.values()], nowMs);
  }

  #record(items: readonly UnaccountedWork[], nowMs: WallMs): void {
    const [first] = items;
    if (first === undefined) return;
    const { warn, writes } = this.#sources;
    warn(unaccountedWarning, { jobs: String(items.length), first: first.job, due: timeOf(first.forMs) });
    // If the command is refused, for example during an upgrade, the next round finds the same again.
    writes.propose({ type: 'recordUnaccounted', nowMs, items }, () => undefined);
  }
}

const NAMES_PER_READ = 100;

function* eachSubject({ state, cluster }: Sources): Generator<Subject> {
  let names = state.allNamesAfter('', NAMES_PER_READ);
  for (; names.length > 0; names = state.allNamesAfter(names.at(-1) ?? '', NAMES_PER_READ))
    for (const name of names) {
      yield { job: name };
      const job = state.get('nodeTotals', name) === undefined ? undefined : state.job(name);
      if (job === undefined || job.perNode === true) continue;
      for (const node of matchingMembers(job, cluster.regionMembers())) yield { job: name, node };
    }
}

/** Returns a function that finds work without evidence which isn't listed yet. It is only valid until the state changes. */
function unaccountedWorkIn(sources: Sources) {
  const { state } = sources;
  const judged = oncePerKey((name: JobName) => {
    const job = state.job(name);
    return job === undefined || job.perNode === true ? null : { job, verdict: judgeJob(sources, job) };
  });
  const judgeOf = oncePerKey((job: JobRecord) => judgeNodesOf(sources, job));
  return ({ job: name, node }: Subject) => {
    const whole = judged(name);
    // If the whole run has vanished, its nodes add nothing.
    if (whole === null || (node !== undefined && isUnlisted(whole.verdict))) return undefined;
    const { job } = whole;
    const verdict =
      node === undefined ? whole.verdict : judgeOf(job)(state.get('nodeRows', rowKey(name, node)) ?? emptyRow(node));
    return isUnlisted(verdict) ? { job, forMs: verdict.forMs } : undefined;
  };
}

const isUnlisted = ({ detail }: ReturnType<typeof judgeJob>): boolean => detail === 'no_record';
