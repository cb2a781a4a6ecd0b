import type { StringMap } from '../../common/string-map.ts';
import type { JobName, WallMs } from '../../common/units.ts';
import { amount, record, type Static, text } from '../../encoding/shapes.ts';
import { moveInbound } from '../inbound/job-records.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { OverlayTable } from '../machine/overlay.ts';
import { childrenOf, parentsOf } from '../runs/chains/after.ts';
import { forgetLost } from '../runs/history/deleted-runs.ts';
import { moveRunKeys } from '../runs/launch/run-keys.ts';
import { renamePlans } from '../runs/planned/plans-of-job.ts';
import type { AttemptRecord } from '../runs/records.ts';
import { putAndNotify } from './apply-job.ts';
import { storeFormerName } from './former-names.ts';
import type { JobRecord } from './records.ts';

export const renameJobFields = record({ name: text<JobName>(), to: text<JobName>(), nowMs: amount<WallMs>() });
type RenameJob = Static<typeof renameJobFields>;

/**
 * Renames a job. All its records move to the new name, and other jobs, pauses and permissions that name the job are
 * updated. Only outputs stay where they are (see `AttemptRecord.startedAs`), because they can be large.
 */
export function applyRenameJob(ledger: Ledger, { name, to, nowMs }: RenameJob, out: Change[]): CommandResult {
  const job = ledger.job(name);
  if (job === undefined) return refused('job_not_found', `there is no job ${name}`);
  if (job.perNode === true)
    return refused('per_node_conflict', `${name} has per_node, so it can't be renamed: create it under the new name`);
  if (ledger.job(to) !== undefined) return refused('job_exists', `there is already a job ${to}`);
  if (ledger.runs.openRuns(to, 1).length > 0)
    return refused('job_exists', `a run of the deleted job ${to} has not ended yet: wait for it, or stop it`);
  const rename = new Renaming(ledger, name, to);
  const descendants = rename.descendants(job);
  rename.moveRecords();
  const renamed = ledger.putJob({ ...job, name: to });
  moveInbound(ledger, renamed, name);
  out.push({ type: 'jobRenamed', name, to });
  for (const parent of parentsOf(renamed)) {
    const stored = ledger.job(parent);
    const children = stored?.dependentJobs?.map((child) => (child === name ? to : child)) ?? null;
    if (stored !== undefined) ledger.putJob({ ...stored, dependentJobs: children });
  }
  for (const child of descendants) rename.updateDescendant(child, out);
  rename.updateSelections();
  ledger.deleteJob(name);
  const jobId = ledger.overlay.table('jobIds').get(to);
  const former = { name, next: to, atMs: nowMs, by: ledger.requester };
  storeFormerName(ledger, jobId === undefined ? former : { ...former, jobId });
  putAndNotify(ledger, ledger.job(to) ?? renamed, 'updated', out);
  return DONE;
}

class Renaming {
  readonly #ledger: Ledger;
  readonly #from: JobName;
  readonly #to: JobName;

  constructor(ledger: Ledger, from: JobName, to: JobName) {
    [this.#ledger, this.#from, this.#to] = [ledger, from, to];
  }

  readonly #name = <Name extends string>(name: Name): Name | JobName =>
    (name as string) === this.#from ? this.#to : name;

  /** Renames the job in a list of runs. */
  readonly #runs = <Run extends { readonly job: JobName }>(runs: readonly Run[]): readonly Run[] =>
    runs.map((run) => (run.job === this.#from ? { ...run, job: this.#to } : run));

  /** Returns all jobs that run after this one, directly or through other jobs. */
  descendants(job: JobRecord): readonly JobRecord[] {
    const found = new Map<JobName, JobRecord>();
    const open = [job];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      for (const child of childrenOf(this.#ledger, next)) {
        if (found.has(child.name)) continue;
        found.set(child.name, child);
        open.push(child);
      }
    }
    return [...found.values()];
  }

  moveRecords(): void {
    const { overlay, pauses, reruns } = this.#ledger;
    const [from, to] = [this.#from, this.#to];
    // An earlier job with the new name may have left outcomes, and lost attempts whose nodes still report a success.
    this.#ledger.runs.history.forget(to);
    forgetLost(this.#ledger, to);
    renamePlans(this.#ledger, overlay.table('jobIds').get(from) ?? '', to);
    this.#updateRuns(from);
    const moved = (attempt: AttemptRecord): AttemptRecord => ({
      ...attempt,
      job: to,
      startedAs: attempt.startedAs ?? from,
    });
    this.#move(overlay.table('runs'), (run) => ({ ...run, job: to, attempts: run.attempts.map(moved) }));
    this.#move(overlay.table('attempts'), moved);
    this.#move(overlay.table('work'), (work) => ({ ...work, job: to }));
    this.#ledger.partsByNode.forget();
    this.#move(overlay.table('history'));
    this.#move(overlay.table('jobDays'));
    this.#move(overlay.table('notDone'), (run) => ({ ...run, job: to }));
    this.#move(overlay.table('cycles'));
    this.#move(overlay.table('nodeRows'));
    this.#move(overlay.table('idleRows'));
    this.#moveOne(overlay.table('nodeTotals'));
    this.#move(overlay.table('jobChanges'));
    moveRunKeys(overlay, from, to);
    this.#moveOne(overlay.table('jobIds'));
    this.#moveOne(overlay.table('appliedJobs'));
    this.#moveOne(overlay.table('deletedMinutes'));
    this.#moveOne(overlay.table('parentCycles'));
    this.#moveOne(overlay.table('pings'));
    const firstNames = overlay.table('firstNames');
    firstNames.put(to, firstNames.get(from) ?? from);
    firstNames.delete(from);
    for (const pause of pauses.all) {
      const paused = pauses.pausedJob(pause, from);
      if (paused === undefined) continue;
      pauses.deletePausedJob(pause, from);
      pauses.putPausedJob(pause, to, paused);
    }
    reruns.jobRenamed(from, to);
  }

  /** Moves all records whose keys start with the job's name. */
  #move<Value>(table: OverlayTable<Value>, change: (value: Value) => Value = (value) => value): void {
    const prefix = `${this.#from}\0`;
    const found: (readonly [string, Value])[] = [];
    table.visit(prefix, (key, value) => found.push([key, value]) > 0);
    for (const [key, value] of found) {
      table.delete(key, value);
      table.put(`${this.#to}\0${key.slice(prefix.length)}`, change(value));
    }
  }

  #moveOne<Value>(table: OverlayTable<Value>): void {
    const value = table.get(this.#from);
    if (value === undefined) return;
    table.delete(this.#from);
    table.put(this.#to, value);
  }

  /** Updates a job that runs after the renamed one, so that results of its parents still belong together. */
  updateDescendant({ name }: JobRecord, out: Change[]): void {
    const { overlay, pauses } = this.#ledger;
    this.#updateRuns(name);
    const notDone = overlay.table('notDone');
    notDone.visit(`${name}\0`, (key, run) => {
      const { follows, blockedBy } = run;
      notDone.put(key, {
        ...run,
        ...(follows && { follows: this.#runs(follows) }),
        ...(blockedBy && { blockedBy: this.#runs(blockedBy) }),
      });
      return true;
    });
    const cycles = overlay.table('parentCycles');
    const cycle = cycles.get(name);
    if (cycle?.some(({ job }) => job === this.#from)) cycles.put(name, this.#runs(cycle));
    for (const pause of pauses.all) {
      const paused = pauses.pausedJob(pause, name);
      if (paused?.follows !== undefined)
        pauses.putPausedJob(pause, name, { ...paused, follows: this.#runs(paused.follows) });
    }
    const job = this.#ledger.job(name);
    if (job === undefined || !parentsOf(job).includes(this.#from)) return;
    const after =
      job.after === null
        ? null
        : {
            ...job.after,
            jobs: job.after.jobs.map(this.#name),
            ...(job.after.offsets && { offsets: this.#keys(job.after.offsets) }),
          };
    putAndNotify(this.#ledger, { ...job, parentJob: this.#name(job.parentJob), after }, 'updated', out);
  }

  #keys(byJob: StringMap): StringMap {
    return Object.fromEntries(
      Object.entries(byJob)
        .map(([name, value]) => [this.#name(name), value])
        .sort(),
    );
  }

  /** Renames the job where unfinished runs of a job refer to the runs that led to them. */
  #updateRuns(name: JobName): void {
    const { runs } = this.#ledger;
    for (const run of runs.openRuns(name, this.#ledger.job(name)?.openRuns)) {
      const { purpose, startedBy } = run;
      const trigger =
        startedBy?.parents === undefined
          ? undefined
          : { startedBy: { ...startedBy, parents: this.#runs(startedBy.parents) } };
      runs.put({
        ...run,
        ...trigger,
        ...(purpose?.origin && { purpose: { ...purpose, origin: this.#name(purpose.origin) } }),
        attempts: run.attempts.map((attempt) => ({ ...attempt, ...trigger })),
      });
    }
  }

  /** Renames the job in pauses, moves of crontab lines, acknowledged problems, waiting notifications and permissions. */
  updateSelections(): void {
    const { overlay, pauses } = this.#ledger;
    const from = this.#from;
    for (const pause of pauses.all) {
      const { selector } = pause;
      if (!selector.names.includes(from)) continue;
      pauses.put({ ...pause, selector: { ...selector, names: selector.names.map(this.#name).sort() } });
    }
    const switches = overlay.table('crontabSwitches');
    switches.visit('', (key, one) => {
      if (one.jobs.includes(from)) switches.put(key, { ...one, jobs: one.jobs.map(this.#name) });
      return true;
    });
    const acknowledged = overlay.single('acknowledged') ?? [];
    if (acknowledged.some(({ names }) => names?.includes(from)))
      overlay.setSingle(
        'acknowledged',
        acknowledged.map((one) => (one.names === undefined ? one : { ...one, names: one.names.map(this.#name) })),
      );
    const notified = overlay.single('notified');
    if (notified?.waiting.includes(from))
      overlay.setSingle('notified', { ...notified, waiting: notified.waiting.map(this.#name) });
    // Permissions apply to all jobs whose names begin with a prefix. So a permission only follows the job if it applies
    // to no other job, before and after the change. Otherwise, renaming a job could give access to other jobs.
    if (this.#isPrefixOfOthers(from) || this.#isPrefixOfOthers(this.#to)) return;
    const tokens = overlay.table('tokens');
    tokens.visit('', (key, token) => {
      if (token.jobs === from) tokens.put(key, { ...token, jobs: this.#to });
      return true;
    });
    const groups = overlay.single('loginGroups');
    if (groups?.some(({ jobs }) => jobs === from))
      overlay.setSingle(
        'loginGroups',
        groups.map((group) => ({ ...group, jobs: this.#name(group.jobs) })),
      );
  }

  /** Whether the names of other jobs begin with this name. */
  #isPrefixOfOthers(name: JobName): boolean {
    let isPrefix = false;
    // In the order of the names, those that begin with this one follow it immediately.
    this.#ledger.visitJobsAfter(name, (job) => {
      const isRenamed = job.name === this.#from || job.name === this.#to;
      isPrefix = !isRenamed && job.name.startsWith(name);
      return isRenamed;
    });
    return isPrefix;
  }
}
