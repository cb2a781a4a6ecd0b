import { type JobName, type NodeName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type {
  KnownLine,
  LineRef,
  MovedLines,
  RequestedJobs,
  Scheduler,
} from '../../../src/importers/crontab/reported-lines.ts';
import type { Context, Logger, Ref } from '../../../src/runtime/types.ts';
import type { Requester } from '../../../src/state/access/records.ts';
import {
  type CrontabSwitch,
  crontabKey,
  hashKey,
  lineKey,
  staysDisabled,
} from '../../../src/state/crontabs/crontab-switches.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/reads.ts';
import { crontabsTag } from '../../../src/state/nodes/targets.ts';
import type { CrontabsCommand, CrontabsReply, ListedLines } from '../../crontabs/protocol.ts';
import type { ClusterMember, ClusterView } from '../nodes/cluster-view.ts';
import type { Clock } from '../server/clock.ts';
import type { Done } from '../server/outcomes.ts';
import type { Writes } from '../server/writes.ts';

/** Agents look for the files of all lines, and stop looking after 15 s. */
const REPORT_MS = 30_000;
const LIST_MS = 10_000;
/** Agents wait up to 13 s until cron doesn't read the crontabs. */
const MOVE_MS = 30_000;
/** How often each host is asked whether its crontabs have changed, in seconds. */
const LOOK_SECONDS = 60;
/** The server that has accepted a request completes it itself. The leader only continues it after this time. */
const ABANDONED_MS = 5_000;

interface Needs extends Clock {
  readonly context: Pick<Context<never>, 'ask'> & { readonly log: Pick<Logger, 'info'> };
  readonly nodeName: NodeName;
  readonly cluster: ClusterView;
  readonly state: StateReads;
  readonly writes: Writes;
  readonly rules: JobRules;
}

/** The lines of a host's crontabs, as they were at a certain time. */
export interface WatchedHost {
  /** When the lines were requested. */
  readonly atMs: WallMs;
  readonly version: string;
  readonly lines: readonly KnownLine[];
}

/** Whether admins may manage the crontabs of this node's host. */
export const managesCrontabs = ({ tags }: Pick<ClusterMember, 'tags'>): boolean => tags[crontabsTag] === 'on';

/** Returns the moves of lines that are not complete. */
export const openSwitches = (state: Pick<StateReads, 'list'>): readonly CrontabSwitch[] =>
  state.list('crontabSwitches').filter(({ returnedAtMs }) => returnedAtMs === null);

const refOf = ({ source, id }: Pick<LineRef, 'source' | 'id'>): string => `${source}\n${id}`;

/** The crontabs of all hosts whose nodes have the setting `manage-crontabs`. */
export class HostCrontabs {
  readonly #needs: Needs;
  readonly #watched = new Map<NodeName, WatchedHost>();
  /** Since when a move of lines is known that this server doesn't complete. */
  readonly #openSince = new Map<string, WallMs>();
  readonly #inProgress = new Set<string>();
  #second = 0;
  #version = 0;

  constructor(needs: Needs) {
    this.#needs = needs;
  }

  /** Changes whenever a crontab has changed. */
  get version(): number {
    return this.#version;
  }

  /** The lines of the crontabs, by the name of the node. They are up to a minute old. */
  get watched(): ReadonlyMap<NodeName, WatchedHost> {
    return this.#watched;
  }

  /** Must be called every second. Looks for changed crontabs, and continues moves that were interrupted. */
  look(): void {
    const { cluster, state } = this.#needs;
    this.#second = (this.#second + 1) % LOOK_SECONDS;
    const hosts = cluster.members().filter(managesCrontabs);
    for (const node of this.#watched.keys()) if (!hosts.some(({ name }) => name === node)) this.#forget(node);
    for (const [index, { name, status }] of hosts.entries()) {
      const isDue = index % LOOK_SECONDS === this.#second || !this.#watched.has(name);
      if (status === 'alive' && isDue) this.#readLines(name);
    }
    if (!cluster.isLeader() || !cluster.isReady()) return;
    const open = openSwitches(state);
    for (const node of this.#openSince.keys()) if (!open.some((one) => one.node === node)) this.#openSince.delete(node);
    for (const one of open) this.#continue(one);
  }

  #forget(node: NodeName): void {
    this.#watched.delete(node);
    this.#version += 1;
  }

  #readLines(node: NodeName): void {
    const key = `read ${node}`;
    if (this.#inProgress.has(key)) return;
    this.#inProgress.add(key);
    const atMs = this.#needs.nowMs();
    this.listLines(node, (listed) => {
      this.#inProgress.delete(key);
      if (!listed.ok) return;
      const { version, lines } = listed.value;
      // If the crontabs can't be read, the node is only asked again after a minute.
      this.#watched.set(node, { atMs, version, lines: lines ?? this.#watched.get(node)?.lines ?? [] });
      if (lines !== null) this.#version += 1;
    });
  }

  #continue(move: CrontabSwitch): void {
    const { nowMs, cluster, context } = this.#needs;
    const since = this.#openSince.get(move.node) ?? nowMs();
    this.#openSince.set(move.node, since);
    const isAlive = cluster.members().some(({ name, status }) => name === move.node && status === 'alive');
    if (!isAlive || this.#inProgress.has(move.node) || nowMs() - since < ABANDONED_MS) return;
    this.#complete(move, (outcome) => {
      if (outcome.ok) context.log.info('completed a move of crontab lines that was interrupted', { node: move.node });
    });
  }

  #actorOf(node: string): Ref<CrontabsCommand> {
    return { actor: 'crontabs', node: node === this.#needs.nodeName ? null : node };
  }

  listLines(node: NodeName, done: Done<ListedLines>): void {
    const known = this.#watched.get(node)?.version ?? '';
    this.#needs.context.ask<CrontabsCommand, ListedLines>(
      this.#actorOf(node),
      { type: 'listLines', known },
      LIST_MS,
      (outcome) => done(outcome.ok ? { ok: true, value: outcome.reply } : noReply),
    );
  }

  /** Requests all lines, even if this server already knows them. */
  listAllLines(node: NodeName, done: Done<readonly KnownLine[]>): void {
    this.listLines(node, (listed) => {
      const lines = listed.ok ? (listed.value.lines ?? this.#watched.get(node)?.lines) : undefined;
      if (lines !== undefined) done({ ok: true, value: lines });
      else done(listed.ok ? unknown(`the crontabs of ${node} can't be read`) : listed);
    });
  }

  report(node: NodeName, jobs: RequestedJobs, done: Done<CrontabsReply>): void {
    this.#needs.context.ask<CrontabsCommand, CrontabsReply>(
      this.#actorOf(node),
      { type: 'reportCrontabs', jobs },
      REPORT_MS,
      (outcome) => done(outcome.ok ? { ok: true, value: outcome.reply } : noReply),
    );
  }

  /**
   * Moves the crontab lines of these jobs to Carillon, or all lines of the host back to cron. If a server or the host
   * fails before this is complete, the leader continues.
   */
  move(move: Omit<CrontabSwitch, 'by' | 'returnedAtMs'>, by: Requester, writes: Writes, done: Done<MovedLines>): void {
    const begun = { ...move, by, returnedAtMs: null };
    this.#inProgress.add(move.node);
    writes.propose({ type: 'beginCrontabSwitch', begun, nowMs: this.#needs.nowMs() }, (outcome) => {
      if (outcome.ok) this.#complete(begun, done);
      else {
        this.#inProgress.delete(move.node);
        done(outcome);
      }
    });
  }

  #complete(move: CrontabSwitch, done: Done<MovedLines>): void {
    const { context, state, nowMs } = this.#needs;
    const { node, to } = move;
    const jobs = move.jobs.map((name) => state.job(name)).filter((job) => job !== undefined);
    const lines = jobs.flatMap((job) => lineOf(node, job) ?? []);
    this.#inProgress.add(node);
    const ended: Done<MovedLines> = (outcome) => {
      this.#inProgress.delete(node);
      done(outcome);
    };
    const request = { type: 'moveLines', to, lines: to === 'cron' ? [] : lines } as const;
    context.ask<CrontabsCommand, MovedLines>(this.#actorOf(node), request, MOVE_MS, (outcome) => {
      if (!outcome.ok) {
        ended(noReply);
        return;
      }
      const { reply } = outcome;
      // The jobs replace cron from the time at which the lines became comments, even if this server learns this much later. So runs that were due in between
      // are started late, or recorded as missed. If the crontabs were changed before the request, cron has ended earlier
      // for another reason.
      const isChanged = to === 'carillon' && reply.atMs >= move.by.atMs;
      const fromMs = isChanged ? Math.min(reply.atMs, nowMs()) : nowMs();
      const enabled = this.#jobsToEnable(node, to, jobs, reply).map((job) => ({
        job: job.name,
        next: this.#needs.rules.next(job, job.anchorMs, wallMs(fromMs)),
      }));
      this.#end(move, wallMs(fromMs), enabled, (stored) => ended(stored.ok ? { ok: true, value: reply } : stored));
    });
  }

  /** If lines could not be returned to cron, their jobs continue. */
  #jobsToEnable(node: string, to: Scheduler, jobs: readonly JobRecord[], { moved }: MovedLines): readonly JobRecord[] {
    const ids = new Set(moved.map(refOf));
    return jobs.filter((job) => {
      const line = lineOf(node, job);
      const isMoved = line !== null && ids.has(refOf(line));
      return to === 'carillon' ? isMoved && !staysDisabled(new Map(Object.entries(job.metadata ?? {}))) : !isMoved;
    });
  }

  #end(
    { node, by }: CrontabSwitch,
    nowMs: WallMs,
    enabled: readonly { readonly job: JobName; readonly next: ReturnType<JobRules['next']> }[],
    done: Done<null>,
  ): void {
    // The change belongs to the person who has requested the move, even if that client is gone.
    const writes = this.#needs.writes.onBehalfOf(by, () => undefined);
    writes.propose({ type: 'endCrontabSwitch', node, nowMs, enabled }, (outcome) => {
      this.#watched.delete(node as NodeName);
      done(outcome);
    });
  }
}

const unknown = (message: string) => ({ ok: false, failure: { code: 'outcome_unknown', message } }) as const;
/** Without the name of the node, so that clients can combine the errors of many nodes. */
const noReply = unknown("the node doesn't respond");

/** Returns the crontab line of a job. Null if the job wasn't imported from this host. */
function lineOf(node: string, { metadata }: JobRecord): LineRef | null {
  const [crontab = '', id = ''] = [metadata?.[crontabKey], metadata?.[lineKey]];
  if (id === '' || !crontab.startsWith(`${node}:`)) return null;
  return { source: crontab.slice(node.length + 1), id, hash: metadata?.[hashKey] ?? '' };
}
