import { type JobName, jobName, type WallMs } from '../../../src/common/units.ts';
import type { LineRef } from '../../../src/importers/crontab/reported-lines.ts';
import { crontabKey } from '../../../src/state/crontabs/crontab-key.ts';
import { hashKey, lineKey, onceKey, staysDisabled } from '../../../src/state/crontabs/crontab-switches.ts';
import type { JobChangeRecord } from '../../../src/state/jobs/history-records.ts';
import { readVersion } from '../../../src/state/jobs/job-changes.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { tagsWithName } from '../../../src/state/nodes/targets.ts';
import type { JobIndex } from '../jobs/job-index/job-index.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';

/** Identifies a line of a host, as in the metadata of its job. */
const lineKeyOf = (crontab: string, id: string): string => `${crontab}\n${id}`;

/** A job that was imported from a crontab. */
export interface CrontabJob {
  readonly name: JobName;
  readonly isDisabled: boolean;
  /** Whether the job must stay disabled. See `staysDisabled`. */
  readonly staysDisabled: boolean;
  /** Whether the job of another host runs the line for all hosts. */
  readonly isRunElsewhere: boolean;
}

/** The last version of a deleted job that was imported from a crontab. */
export interface DeletedCrontabJob {
  readonly name: JobName;
  readonly owner: string;
  readonly atMs: WallMs;
}

/** The jobs that were imported from crontabs. */
export class CrontabJobs {
  readonly #jobs = new Map<string, CrontabJob>();
  /** The enabled jobs that run a line once for several hosts, by the hash of the line. */
  readonly #shared = new Map<string, CrontabJob[]>();
  readonly #state: Pick<StateReads, 'get' | 'job' | 'jobChanges'>;
  readonly #members: ReadonlyMap<string, ClusterMember>;

  constructor(
    index: JobIndex,
    state: Pick<StateReads, 'get' | 'job' | 'jobChanges'>,
    members: readonly ClusterMember[],
  ) {
    this.#state = state;
    this.#members = new Map(members.map((member) => [member.name, member]));
    index.visitCrontabJobs((name, metadata, isDisabled) => {
      const key = lineKeyOf(metadata.get(crontabKey) ?? '', metadata.get(lineKey) ?? '');
      // Copies of a job have the same metadata if an older release has made them.
      if (this.#jobs.has(key)) return;
      const stays = staysDisabled(metadata);
      const job = { name, isDisabled, staysDisabled: stays, isRunElsewhere: stays && metadata.has(onceKey) };
      this.#jobs.set(key, job);
      const hash = metadata.get(hashKey) ?? '';
      if (metadata.has(onceKey) && !isDisabled) this.#shared.set(hash, [...(this.#shared.get(hash) ?? []), job]);
    });
  }

  ofLine(node: string, { source, id }: Pick<LineRef, 'source' | 'id'>): CrontabJob | undefined {
    return this.#jobs.get(lineKeyOf(`${node}:${source}`, id));
  }

  /** Returns the jobs of a crontab whose lines have none of these IDs. */
  ofOtherLines(node: string, source: string, ids: ReadonlySet<string>): readonly CrontabJob[] {
    const prefix = lineKeyOf(`${node}:${source}`, '');
    return [...this.#jobs].flatMap(([key, job]) =>
      key.startsWith(prefix) && !ids.has(key.slice(prefix.length)) ? job : [],
    );
  }

  /**
   * Like `ofLine`. But if cron runs the line, and the job of another host runs it once for all hosts with the tags of
   * this one, returns that job. For example, this host was offline during the switch.
   */
  responsibleFor(node: string, line: LineRef, isSwitched: boolean): CrontabJob | undefined {
    const own = this.ofLine(node, line);
    if (isSwitched || own?.isDisabled === false) return own;
    const coversNode = ({ name }: CrontabJob): boolean =>
      selectorOf(this.#state.job(name)?.tags ?? null).matches(tagsWithName(node, this.#members.get(node)?.tags ?? {}));
    return this.#shared.get(line.hash)?.find(coversNode) ?? own;
  }

  /**
   * Checks whether a crontab line runs exactly once. `both`: cron runs the line, and Carillon runs its job. `neither`: the
   * line is a comment, but no job runs instead. Null if there is no problem, or if a user has disabled the job.
   */
  findConflict(node: string, isSwitched: boolean, job: CrontabJob | undefined): 'both' | 'neither' | null {
    if (!isSwitched) return job?.isDisabled === false ? 'both' : null;
    if (job === undefined) return 'neither';
    return !job.isDisabled || job.staysDisabled || this.#wasDisabledByUser(node, job) ? null : 'neither';
  }

  /** If the job was never enabled, the switch is incomplete. */
  #wasDisabledByUser(node: string, { name }: CrontabJob): boolean {
    const disabled = this.#state.jobChanges(name).find(wasEnabled);
    // `fleet undo` disables the jobs, too. If a line is a comment again after that, no user wanted to disable it. For
    // example, Ansible may have restored an older version of the crontab.
    const returnedAtMs = this.#state.get('crontabSwitches', node)?.returnedAtMs ?? 0;
    return disabled !== undefined && disabled.by.atMs > returnedAtMs;
  }
}

/** Whether the job was enabled before this change. */
const wasEnabled = ({ former }: JobChangeRecord): boolean => former !== null && !readVersion(former).disabled;

/** Returns a function that finds the deleted job of a line. */
export function findDeletedJobs(
  state: Pick<StateReads, 'scan'>,
): (node: string, line: Pick<LineRef, 'source' | 'id'>) => DeletedCrontabJob | undefined {
  const jobs = new Map<string, DeletedCrontabJob>();
  state.scan('deletedJobs', '', (_, { name, former, by }) => {
    if (!former.includes(`"${lineKey}"`)) return true;
    const { metadata, owner } = readVersion(former);
    const key = lineKeyOf(metadata?.[crontabKey] ?? '', metadata?.[lineKey] ?? '');
    jobs.set(key, { name: jobName(name), owner, atMs: by.atMs });
    return true;
  });
  return (node, { source, id }) => jobs.get(lineKeyOf(`${node}:${source}`, id));
}
