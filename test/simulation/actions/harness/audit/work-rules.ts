import type { Act, Cluster, NotDone } from '../cluster.ts';
import { msOfTime, type Start, timeText } from '../starts.ts';
import { hasAgentTag, isAbout } from './acts.ts';
import { type Definition, needsAllAgents, parentsOf } from './definitions.ts';
import type { Due, DueWork } from './due-work.ts';
import { jobOf, type ShownJob, type Views } from './views.ts';

/** The acts after which earlier work need neither succeed nor be listed. */
const endingActs = /^(stop|pause|jobs (dismiss|disable|done|delete)|DELETE .*run-after-pause)\b/;

/** The work that an attempt does has the date of its cycle. */
const workMsOf = ({ variables, scheduledMs }: Start): number =>
  variables.DATE === undefined ? scheduledMs : msOfTime(variables.DATE);

const hasSucceeded = ({ end }: Start): boolean => end === 'success';
const isOn = (start: Start, node: string | null): boolean => node === null || start.node === node;
const placeText = (node: string | null): string => (node === null ? '' : ` on ${node}`);

/** Compares what the views say about one job with its due times, and with what its attempts did. */
export class WorkRules {
  readonly #cluster: Cluster;
  readonly #work: DueWork;
  readonly #views: Views;
  readonly #job: Definition;
  /** The job, and all that come before it in its chain. */
  readonly #line: readonly Definition[];

  constructor(cluster: Cluster, work: DueWork, views: Views, job: Definition) {
    this.#cluster = cluster;
    this.#work = work;
    this.#views = views;
    this.#job = job;
    const lineOf = (one: Definition): readonly Definition[] => [
      one,
      ...parentsOf(one)
        .flatMap((parent) => work.definitions.get(parent) ?? [])
        .flatMap(lineOf),
    ];
    this.#line = [...new Set(lineOf(job))];
  }

  *faults({ verdict }: ShownJob): Generator<string> {
    const rows = this.#views.nodes.get(this.#job.name)?.nodes ?? [];
    if (verdict === 'unaccounted' || rows.some((row) => row.verdict === 'unaccounted')) yield 'is unaccounted';
    const dueTimes = this.#dueTimes();
    const latest = dueTimes.at(-1);
    if (verdict === 'fine') yield* this.#faultsOfFine(latest, null);
    for (const row of rows) if (row.verdict === 'fine') yield* this.#faultsOfFine(latest, row.node);
    const countsEach = this.#job.latest_only === false && !this.#isStep;
    for (const due of countsEach ? dueTimes : dueTimes.slice(-1))
      for (const node of this.#partsOf(due))
        if (!this.#isAccountedFor(due, node, due === latest))
          yield `is neither done, open, listed nor decided for ${timeText(due.forMs)}${placeText(node)}`;
  }

  get #isStep(): boolean {
    return this.#line.length > 1;
  }

  /** A step is due whenever its chain is. With several schedules in the chain, only the oldest of their latest times is certain. */
  #dueTimes(): readonly Due[] {
    if (!this.#isStep) return this.#work.of(this.#job.name);
    const roots = this.#line.filter((job) => parentsOf(job).length === 0);
    const latest = roots.map(({ name }) => this.#work.of(name).at(-1));
    const [oldest] = latest.toSorted((a, b) => (a?.forMs ?? 0) - (b?.forMs ?? 0));
    const sinceMs = Math.max(...this.#line.map((job) => (roots.includes(job) ? 0 : this.#work.sinceMsOf(job.name))));
    if (oldest === undefined || latest.includes(undefined) || oldest.forMs <= sinceMs) return [];
    const followsNodes = this.#job.placement === 'parent';
    return [{ ...oldest, nodes: followsNodes ? oldest.nodes : null }];
  }

  /** A node that no longer matches counts for nothing. */
  #partsOf({ forMs, nodes }: Due): readonly (string | null)[] {
    if (nodes === null || nodes.length === 0) return [null];
    const { acts, nowMs } = this.#cluster;
    // A node that stops matching owes nothing any more, even if it matches again later.
    const timesMs = [
      nowMs,
      ...acts.flatMap(({ atMs, line }) => (line.startsWith('nodes tag') && atMs > forMs ? atMs + 1 : [])),
    ];
    return nodes.filter((node) => timesMs.every((atMs) => hasAgentTag(acts, node, atMs)));
  }

  #startsOf({ name }: Definition): readonly Start[] {
    const names = this.#work.namesOf(name);
    return this.#cluster.starts.filter(({ job }) => names.includes(job));
  }

  #actsOn(jobs: readonly Definition[], pattern: RegExp, sinceMs: number): readonly Act[] {
    const names = jobs.flatMap(({ name }) => this.#work.namesOf(name));
    return this.#cluster.acts.filter((act) => act.atMs >= sinceMs && pattern.test(act.line) && isAbout(act, names));
  }

  /** `node`: null for the verdict of the whole job. */
  *#faultsOfFine(due: Due | undefined, node: string | null): Generator<string> {
    const job = this.#job;
    const success = this.#startsOf(job).findLast((start) => hasSucceeded(start) && isOn(start, node));
    if (this.#actsOn([job], /^jobs done /, due?.forMs ?? 0).length > 0) return;
    if (success === undefined) {
      if (this.#actsOn([job], /^jobs done /, 0).length === 0)
        yield `is fine${placeText(node)}, but has never succeeded`;
      return;
    }
    if (due === undefined || this.#awaitsParents()) return;
    const parts = this.#partsOf(due).filter((part) => node === null || part === node || part === null);
    for (const part of parts.map((one) => one ?? node))
      if (!this.#hasSuccessSince(due, part) && !this.#isSkippedForOverlap(due))
        yield `is fine${placeText(node)}, but has no success for ${timeText(due.forMs)}${placeText(part)}`;
    if (job.placement !== 'parent' && success.inputs.length > 0) yield* this.#faultsOfInputs(success);
  }

  /** A step is only done if it has begun after all parts of its parents. */
  *#faultsOfInputs(success: Start): Generator<string> {
    const workMs = workMsOf(success);
    for (const parent of this.#line.filter((one) => parentsOf(this.#job).includes(one.name) && needsAllAgents(one))) {
      const due = this.#work.of(parent.name).find(({ forMs }) => forMs === workMs);
      const isListed = (node: string | null): boolean => due !== undefined && this.#isListed(parent, due, node);
      const hasFailed = this.#startsOf(parent).some((start) => workMsOf(start) === workMs && !hasSucceeded(start));
      const missing = due === undefined || hasFailed ? [] : this.#partsOf(due).filter(isListed);
      for (const node of missing) yield `is fine, but has run without the part of ${parent.name}${placeText(node)}`;
    }
  }

  #hasSuccessSince({ forMs }: Due, node: string | null): boolean {
    return this.#startsOf(this.#job).some(
      (start) => hasSucceeded(start) && isOn(start, node) && workMsOf(start) >= forMs,
    );
  }

  /** Nothing is due for a step until its parents have ended. */
  #awaitsParents(): boolean {
    return this.#line.slice(1).some((job) => this.#isOpen(job)) || this.#hasSeveralSchedules();
  }

  #hasSeveralSchedules(): boolean {
    const latest = this.#line.flatMap(({ name }) => this.#work.of(name).at(-1)?.forMs ?? []);
    return new Set(latest).size > 1;
  }

  #isOpen({ name, heartbeat }: Definition): boolean {
    const awaitsPing = heartbeat !== undefined && this.#shownVerdict(name) === 'open';
    return awaitsPing || this.#views.active.has(name);
  }

  #shownVerdict(job: string): string | undefined {
    return this.#views.jobs.find(({ name }) => name === job)?.verdict;
  }

  /** Whether a job of the chain that doesn't allow overlaps had an earlier run which hadn't ended at the due time. */
  #isSkippedForOverlap({ forMs }: Due): boolean {
    const overlaps = (start: Start): boolean => start.scheduledMs <= forMs && start.endMs >= forMs;
    return this.#line.some((job) => job.concurrency !== 'allow' && this.#startsOf(job).some(overlaps));
  }

  #isListed({ name }: Definition, { forMs }: Due, node: string | null, isLaterEnough = false): boolean {
    const names = this.#work.namesOf(name);
    const isOfPart = ({ job, nodes }: NotDone): boolean =>
      node === null || (job.includes('@') ? job.endsWith(`@${node}`) : nodes?.includes(node) !== false);
    const isOfTime = (run: NotDone): boolean => {
      const atMs = msOfTime(run.cycle_at ?? run.scheduled_at);
      return isLaterEnough ? atMs >= forMs : atMs === forMs;
    };
    return this.#views.listed.some((run) => names.includes(jobOf(run.job)) && isOfPart(run) && isOfTime(run));
  }

  #isAccountedFor(due: Due, node: string | null, isLatest: boolean): boolean {
    const job = this.#job;
    const isExact = (start: Start): boolean => workMsOf(start) === due.forMs;
    const isDone =
      job.latest_only === false && !this.#isStep
        ? this.#startsOf(job).some((start) => hasSucceeded(start) && isOn(start, node) && isExact(start))
        : this.#hasSuccessSince(due, node);
    if (isDone || this.#line.some((one) => this.#isOpen(one)) || this.#isDecided(due)) return true;
    // No node owes the work of a job that has none. People still have to see that it wasn't done.
    const shown = this.#shownVerdict(job.name);
    if (due.nodes?.length === 0 && job.per_node === true) return !isLatest || shown === 'missed' || shown === 'blocked';
    if (!this.#isStep) return this.#isListed(job, due, node);
    return this.#hasSeveralSchedules() || this.#line.some((one) => this.#isListed(one, due, node, true));
  }

  #isDecided(due: Due): boolean {
    const line = this.#line;
    const isLeftOutBySetting = ({ name, catchup, pause_after_failures: failures }: Definition): boolean =>
      failures !== undefined || (catchup?.policy ?? 'all') !== 'all' || due.heldJobs.has(name);
    const previousMs = Math.max(
      0,
      ...line.map(({ name }) => this.#work.of(name).findLast(({ forMs }) => forMs < due.forMs)?.forMs ?? 0),
    );
    return (
      line.some(isLeftOutBySetting) ||
      this.#isSkippedForOverlap(due) ||
      this.#actsOn(line, endingActs, due.forMs).length > 0 ||
      this.#actsOn(line, /^jobs skip /, previousMs).length > 0
    );
  }
}
