import { runInSlices } from '../../../src/common/time-slices.ts';
import {
  attemptIdOf,
  type JobName,
  type NodeName,
  nodeName,
  type WallMs,
  wallMs,
  wallMsOf,
} from '../../../src/common/units.ts';
import type { MetricsSource } from '../../../src/runtime/counters.ts';
import { DISPUTED_ZONE_GAUGE } from '../../../src/schedule/zone-offer.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { awaySinceMsOf } from '../../../src/state/nodes/absence.ts';
import {
  outboundTag,
  riskyFolderTag,
  silentKeeperTag,
  tagsWithName,
  uploadErrorTag,
} from '../../../src/state/nodes/targets.ts';
import { findExpiredJobs, waitsForNode } from '../../../src/state/problems/apply-findings.ts';
import { causeOf, groupOf, kindOf } from '../../../src/state/problems/causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import { raisedAlarms } from '../../../src/state/problems/problem-reads.ts';
import type {
  JobFinding,
  NodeFinding,
  Problem,
  ProblemCause,
  ReportFinding,
} from '../../../src/state/problems/records.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import type { VerdictSources } from '../../../src/state/runs/verdict/judge.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { formatDuration } from '../../../src/state/schedules/local-time.ts';
import { endedRefusals } from '../inbound/refused-deliveries.ts';
import type { ClusterRequests } from '../nodes/cluster-requests.ts';
import type { ClusterMember } from '../nodes/cluster-view.ts';
import { nodeContextOf } from '../nodes/lost-nodes.ts';
import { RefusingNodes } from '../nodes/refusing-nodes.ts';
import { findGoneHosts } from '../nodes/short-lived-hosts.ts';
import { usualDurations } from '../runs/attempt-texts.ts';
import type { Services } from '../server/services.ts';
import type { Writes } from '../server/writes.ts';
import { type ConditionSources, type Conditions, findConditions } from './conditions.ts';
import { DiskWatch } from './disk-watch.ts';
import { EndDates } from './end-dates.ts';
import { ETCD_KEY, findEtcdCause } from './etcd-watch.ts';
import { FullDisk } from './full-disk.ts';
import type { OpenProblems, ProblemWithJobs } from './open-problems.ts';
import { OperatorWatch } from './operator-watch.ts';
import { PlanWatch } from './plan-watch.ts';
import { findPluginChanges } from './plugin-watch.ts';
import { findRefusingHosts } from './refusing-hosts.ts';
import { isStopping } from './stopping-servers.ts';
import { VerdictWatch } from './verdict-watch.ts';

export const limits = {
  /** Minimum time between two searches of the leader for nodes that are down and jobs that can't run. */
  problemSearchMs: 2_000,
  /** Maximum number of jobs in one log entry with findings. */
  findingsPerEntry: 500,
  /** A run counts as hanging when it has taken this many times as long as usual, and at least this long. */
  hangFactor: 10,
  hangMs: 3_600_000,
  /** The same for a job that has no usual duration yet. */
  firstHangMs: 86_400_000,
  /** People are told when the shutdown of the leader has held back a due run for this long. */
  heldByShutdownMs: 600_000,
  /** Maximum number of jobs whose expired runs one log entry deletes. Each can have more than a thousand. */
  expiringJobsPerEntry: 50,
} as const;

/** After a search, the next one waits for this multiple of its duration, so that it uses at most 2 % of a processor. */
const REST_FACTOR = 50;
const MAX_REST_MS = 30_000;
/** A new leader first records the due times of the outage, and waits for nodes to join. Until then, all jobs seem stuck. */
const SETTLING_SECONDS = 5;
/** A search waits this long for the launches of a burst, because it would read each job that is about to start. */
const BURST_SECONDS = 20;

const CLOCK_JUMP_MS = 3_600_000;

interface Findings {
  readonly nodes: readonly NodeFinding[];
  readonly reports: readonly ReportFinding[];
  readonly jobs: readonly JobFinding[];
  readonly expired: readonly string[];
  readonly expiredRuns: readonly JobName[];
}

type Sources = ConditionSources &
  VerdictSources & {
    readonly rules: Services['rules'];
    readonly warn: Services['warn'];
    readonly secretKeys: Pick<Services['secretKeys'], 'areOwn' | 'ids'>;
    readonly problems: Pick<OpenProblems, 'read'>;
    readonly metrics: Pick<MetricsSource, 'readGauges'>;
    readonly node: { readonly name: NodeName };
    readonly writes: Pick<Writes, 'propose'>;
    readonly requests: Pick<ClusterRequests, 'listRefusing'>;
  };

/**
 * Looks for trouble that no run shows, such as a node that is down, or a job that no node can run. It only proposes what
 * differs from the stored problems, so a cluster in which nothing changes writes nothing.
 */
export class ProblemWatch {
  readonly #sources: Sources;
  readonly #disk: DiskWatch;
  readonly #fullDisk: FullDisk;
  readonly #endDates: EndDates;
  readonly #refusing: RefusingNodes;
  readonly #plans = new PlanWatch();
  readonly #operators: OperatorWatch;
  readonly #verdicts: VerdictWatch;
  #isSearching = false;
  #secondsAsLeader = 0;
  #secondsInBurst = 0;
  #secondsSinceJump = Number.POSITIVE_INFINITY;
  #checkedMs = 0;
  #endedMs = 0;
  #restMs = 0;

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#disk = new DiskWatch(sources.state);
    this.#fullDisk = new FullDisk(sources);
    this.#endDates = new EndDates(sources.state);
    this.#refusing = new RefusingNodes(sources);
    this.#operators = new OperatorWatch(sources.state);
    this.#verdicts = new VerdictWatch(sources);
  }

  /** Must be called every second. */
  check(): void {
    const { cluster, node, metrics, nowMs } = this.#sources;
    this.#secondsSinceJump = Math.abs(nowMs() - this.#checkedMs) > CLOCK_JUMP_MS ? 0 : this.#secondsSinceJump + 1;
    this.#checkedMs = nowMs();
    this.#checkFullDisk();
    if (isStopping(cluster, node.name)) {
      this.#checkShutdown();
      return;
    }
    this.#secondsAsLeader = cluster.isLeader() && cluster.isReady() ? this.#secondsAsLeader + 1 : 0;
    this.#secondsInBurst = metrics.readGauges().get('scheduler_due_held') === 1 ? this.#secondsInBurst + 1 : 0;
    if (this.#secondsInBurst > 0 && this.#secondsInBurst <= BURST_SECONDS) return;
    const trustsClock = this.#secondsSinceJump * 1_000 >= scheduleLimits.clockSettlesMs;
    if (this.#secondsAsLeader <= SETTLING_SECONDS || !trustsClock) this.#verdicts.reset();
    else if (this.#secondsInBurst === 0) this.#verdicts.check();
    // The clock may have been set back.
    if (this.#isSearching || Math.abs(nowMs() - this.#endedMs) < this.#restMs) return;
    if (this.#secondsAsLeader > SETTLING_SECONDS) this.search();
  }

  /** This can't wait for a search, because the first message about an outage is sent after two seconds. */
  #checkFullDisk(): void {
    const { cluster, writes, nowMs } = this.#sources;
    this.#fullDisk.observe(cluster.isLeader());
    const correction = this.#fullDisk.findCorrection();
    if (correction === null) return;
    const findings = { nodes: [], reports: [correction], jobs: [], expired: [] };
    writes.propose({ type: 'recordFindings', nowMs: wallMs(Math.trunc(nowMs())), ...findings }, () => undefined);
  }

  /** That jobs don't start during a shutdown is expected, and they catch up afterwards. But that must not take hours unnoticed. */
  #checkShutdown(): void {
    const { cluster, node, activeWork, problems, nowMs } = this.#sources;
    if (this.#isSearching || Math.abs(nowMs() - this.#endedMs) < MAX_REST_MS) return;
    if (!cluster.isLeader()) return;
    this.#isSearching = true;
    problems.read((stored) =>
      activeWork.unstarted(null, ([first]) => {
        const isLong = first !== undefined && nowMs() - first.dueAtMs >= limits.heldByShutdownMs;
        const cause = isLong ? causeOf('long_shutdown', { server: node.name }) : null;
        const reports = changedReport(reportedCause(stored, 'long_shutdown'), cause);
        this.#propose({ nodes: [], reports, jobs: [], expired: [], expiredRuns: [] });
      }),
    );
  }

  search(): void {
    const sources = this.#sources;
    const begunMs = sources.nowMs();
    this.#isSearching = true;
    sources.problems.read((stored) =>
      findConditions(sources, stored, this.#fullDisk, (conditions) => {
        const tookMs = sources.nowMs() - begunMs;
        this.#restMs = Math.min(Math.max(limits.problemSearchMs, REST_FACTOR * tookMs), MAX_REST_MS);
        const members = sources.cluster.regionMembers();
        // Nothing may expire while the clock is briefly ahead.
        const settledMs = this.#secondsSinceJump * 1_000 >= scheduleLimits.clockSettlesMs ? sources.nowMs() : wallMs(0);
        const expired = stored.filter(
          ({ problem, jobs }) => findExpiredJobs(sources.state, problem, jobs, settledMs).length > 0,
        );
        const ids = expired.slice(0, limits.findingsPerEntry).map(({ problem }) => problem.id);
        const open = stored.map(({ problem }) => problem);
        const refusals = endedRefusals(sources.state, open, settledMs).slice(0, limits.findingsPerEntry);
        const ends = settledMs === 0 ? [] : this.#endDates.findChanges(open, members, settledMs);
        runInSlices(findGoneHosts(sources.state, members, settledMs), sources.after, (gone) => {
          for (const name of gone)
            sources.writes.propose({ type: 'lapseAgent', name, nowMs: wallMs(Math.trunc(settledMs)) }, () => undefined);
        });
        sources.activeWork.running(({ attempts }) => this.#raiseHangs(attempts, sources.nowMs()));
        this.#checkNodes(stored, (ofNodes) =>
          sources.jobIndex((index) =>
            this.#propose({
              nodes: changedNodes(sources.state, stored, members, sources.nowMs()),
              reports: [
                ...changedReports(stored, members),
                ...changedKeepers(stored, members),
                ...(isUpgradingFrom013(sources.state) ? [] : changedRisks(sources, stored, members)),
                ...changedReport(reportedCause(stored, 'long_shutdown'), null),
                ...endedRemovals(open, settledMs),
                ...changedZones(sources, stored),
                ...ofNodes,
                ...refusals,
                ...ends.slice(0, limits.findingsPerEntry),
              ],
              jobs: changedJobs(stored, conditions),
              expired: ids,
              expiredRuns: index.withExpiredRuns(settledMs).slice(0, limits.expiringJobsPerEntry),
            }),
          ),
        );
      }),
    );
  }

  #checkNodes(stored: readonly ProblemWithJobs[], done: (findings: readonly ReportFinding[]) => void): void {
    const known = reportedCause(stored, 'other_cluster');
    this.#refusing.findCause(known ?? null, (cause) =>
      this.#checkDisk(stored, (disk) =>
        this.#checkHosts(stored, (hosts) =>
          this.#checkOperators(stored, (ofOperators) =>
            done([...changedReport(known, cause), ...disk, ...hosts, ...ofOperators]),
          ),
        ),
      ),
    );
  }

  #checkOperators(stored: readonly ProblemWithJobs[], done: (findings: readonly ReportFinding[]) => void): void {
    const { nowMs, after } = this.#sources;
    const open = stored.map(({ problem }) => problem);
    runInSlices(this.#operators.findChanges(open, nodeContextOf(this.#sources), nowMs()), after, done);
  }

  #checkHosts(stored: readonly ProblemWithJobs[], done: (findings: readonly ReportFinding[]) => void): void {
    const { state, activeWork, nowMs } = this.#sources;
    const open = stored.map(({ problem }) => problem);
    activeWork.waiting(null, (waiting) =>
      this.#checkPlans(stored, waiting, () => done(findRefusingHosts(state, open, waiting, nowMs()))),
    );
  }

  #checkPlans(stored: readonly ProblemWithJobs[], waiting: readonly UnplacedWork[], done: () => void): void {
    const { writes, after } = this.#sources;
    const nowMs = wallMs(Math.trunc(this.#sources.nowMs()));
    runInSlices(this.#plans.findChanges(this.#sources, stored, waiting, nowMs), after, (found) => {
      const findings = found.slice(0, limits.findingsPerEntry);
      if (findings.length > 0) writes.propose({ type: 'recordPlanFindings', nowMs, findings }, () => undefined);
      done();
    });
  }

  /** All servers store the same data, so the leader only looks at its own disk. */
  #checkDisk(stored: readonly ProblemWithJobs[], done: (findings: readonly ReportFinding[]) => void): void {
    const { node, nowMs, after } = this.#sources;
    const known = reportedCause(stored, 'disk_filling', '');
    runInSlices(this.#disk.findCause(node.name, nowMs(), known !== undefined), after, (cause) =>
      this.#checkEtcd(stored, (etcd) => done([...changedReport(known, cause), ...etcd])),
    );
  }

  #checkEtcd(stored: readonly ProblemWithJobs[], done: (findings: readonly ReportFinding[]) => void): void {
    const { state, metrics, node, after } = this.#sources;
    const known = reportedCause(stored, 'disk_filling', ETCD_KEY);
    runInSlices(findEtcdCause(state, metrics.readGauges(), node.name, known), after, (cause) =>
      done(changedReport(known, cause)),
    );
  }

  /** A run that hangs never fails, so people who only want to hear of failures would never hear of it. */
  #raiseHangs(attempts: readonly AttemptRecord[], nowMs: WallMs): void {
    const { state, writes } = this.#sources;
    const usualMs = usualDurations(state);
    // The list has the latest attempts first, so the oldest one of each job remains.
    const long = attempts.filter(({ startedAtNs }) => nowMs - wallMsOf(startedAtNs) >= limits.hangMs);
    const alarms = [...new Map(long.map((one) => [one.job, one]))].flatMap(([job, { stamp, node, startedAtNs }]) => {
      const stored = raisedAlarms(state, job).some(({ isUnasked }) => isUnasked) ? undefined : state.job(job);
      if (stored === undefined || stored.notify?.slowAfter != null) return [];
      const usual = usualMs(job);
      const limitMs = usual === null ? limits.firstHangMs : Math.max(limits.hangMs, limits.hangFactor * usual);
      const sinceMs = wallMsOf(startedAtNs);
      if (nowMs - sinceMs < limitMs) return [];
      const raised = {
        sinceMs,
        raisedMs: wallMs(Math.trunc(nowMs)),
        limit: formatDuration(limitMs),
        attemptId: attemptIdOf(stamp, node),
      };
      return [{ job, alarm: { event: 'slow', explanation: '', isUnasked: true, ...raised } as const }];
    });
    if (alarms.length > 0)
      writes.propose({ type: 'raiseAlarms', alarms: alarms.slice(0, limits.findingsPerEntry) }, () => undefined);
  }

  #propose({ nodes, reports, jobs, expired, expiredRuns }: Findings): void {
    const { writes, cluster, nowMs } = this.#sources;
    const end = (): void => {
      this.#isSearching = false;
      this.#endedMs = nowMs();
    };
    if (
      nodes.length + reports.length + jobs.length + expired.length + expiredRuns.length === 0 ||
      !cluster.isLeader()
    ) {
      end();
      return;
    }
    const part = {
      nodes: nodes.slice(0, limits.findingsPerEntry),
      jobs: jobs.slice(0, limits.findingsPerEntry),
      reports,
      expired,
      expiredRuns,
    };
    const rest = { nodes: nodes.slice(limits.findingsPerEntry), jobs: jobs.slice(limits.findingsPerEntry) };
    // If the command is refused, for example during an upgrade, the next search finds the same again.
    writes.propose({ type: 'recordFindings', nowMs: wallMs(Math.trunc(nowMs())), ...part }, ({ ok }) =>
      ok ? this.#propose({ ...rest, reports: [], expired: [], expiredRuns: [] }) : end(),
    );
  }
}

/** A node that was shut down, drained or removed is not down. */
function changedNodes(
  state: Pick<StateReads, 'get'>,
  stored: readonly ProblemWithJobs[],
  members: readonly ClusterMember[],
  nowMs: WallMs,
): readonly NodeFinding[] {
  const known = new Map(
    stored.flatMap(({ problem: { cause, downTags } }) =>
      downTags === null ? [] : [[nodeName(cause.key), downTags] as const],
    ),
  );
  const listed = new Map(members.map((member) => [member.name, member]));
  const findings: NodeFinding[] = [];
  for (const { name: node, tags, hasDied } of members.filter(isDown)) {
    if (known.has(node)) continue;
    const diedMs = awaySinceMsOf(state, node) ?? nowMs - problemLimits.longOpenMs;
    const since = hasDied ? { sinceMs: wallMs(Math.trunc(Math.min(diedMs, nowMs))) } : {};
    findings.push({ node, tags: tagsWithName(node, tags), ...since });
  }
  for (const [node, tags] of known) {
    const member = listed.get(node);
    if (member === undefined)
      findings.push({ node, tags: null, end: tags[outboundTag] === undefined ? 'forgotten' : 'removed' });
    else if (!isDown(member)) findings.push({ node, tags: null });
  }
  return findings;
}

const isDown = ({ status, hasDied }: ClusterMember): boolean => status === 'failed' || hasDied === true;

/** Returns the value of a tag on the first live node that has it, with the node's name and the number of such nodes. */
function findTagged(members: readonly ClusterMember[], tag: string) {
  const tagged = members.filter(({ status, tags }) => status === 'alive' && tags[tag] !== undefined);
  const [first] = tagged.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return first && { value: first.tags[tag], node: first.name, nodes: String(tagged.length) };
}

/** All nodes that can't store outputs have one problem, because they usually share the storage. */
function changedReports(
  stored: readonly ProblemWithJobs[],
  members: readonly ClusterMember[],
): readonly ReportFinding[] {
  const found = findTagged(members, uploadErrorTag);
  const cause = found && causeOf('uploads_refused', { error: found.value, node: found.node, nodes: found.nodes }, '');
  return changedReport(reportedCause(stored, 'uploads_refused'), cause ?? null);
}

function changedKeepers(
  stored: readonly ProblemWithJobs[],
  members: readonly ClusterMember[],
): readonly ReportFinding[] {
  const found = findTagged(members, silentKeeperTag);
  const cause = found && causeOf('silent_keeper', { pid: found.value, node: found.node, nodes: found.nodes }, '');
  return changedReport(reportedCause(stored, 'silent_keeper'), cause ?? null);
}

function changedZones({ state, metrics, node }: Sources, stored: readonly ProblemWithJobs[]): readonly ReportFinding[] {
  if (isUpgradingFrom013(state)) return [];
  const zones = [...metrics.readGauges()]
    .filter(([name, value]) => name.startsWith(DISPUTED_ZONE_GAUGE) && value === 1)
    .map(([name]) => name.slice(DISPUTED_ZONE_GAUGE.length, -'"}'.length))
    .sort();
  const cause =
    zones.length === 0 ? null : causeOf('disputed_zones', { zones: zones.join(', '), server: node.name }, '');
  return changedReport(reportedCause(stored, 'disputed_zones'), cause);
}

function changedRisks(
  { state, secretKeys, metrics, node, nowMs }: Sources,
  stored: readonly ProblemWithJobs[],
  members: readonly ClusterMember[],
): readonly ReportFinding[] {
  const found = findTagged(members, riskyFolderTag);
  const cause = found && causeOf('risky_folder', { folder: found.value, node: found.node, nodes: found.nodes }, '');
  const open = stored.map(({ problem }) => problem);
  const saved = state.single('savedKeys') ?? [];
  const isUnsaved = secretKeys.areOwn && secretKeys.ids.some((id) => !saved.includes(id));
  return [
    ...changedReport(reportedCause(stored, 'risky_folder'), cause ?? null),
    ...changedReport(reportedCause(stored, 'unsaved_key'), isUnsaved ? causeOf('unsaved_key') : null),
    ...findPluginChanges(metrics.readGauges(), open, node.name, nowMs()),
  ];
}

const reportedCause = (
  stored: readonly ProblemWithJobs[],
  code: ProblemCause['code'],
  key?: string,
): ProblemCause | undefined =>
  stored.find(
    ({ problem: { isReported, cause } }) =>
      isReported && cause.code === code && (key === undefined || cause.key === key),
  )?.problem.cause;

const endedRemovals = (open: readonly Problem[], nowMs: WallMs): readonly ReportFinding[] =>
  open
    .filter(({ cause, lastMs }) => cause.code === 'agents_removed' && nowMs - lastMs > problemLimits.missedRunsMs)
    .map(({ cause }) => ({ cause, isReported: false }));

/** `cause` is null if there is no such problem now. */
function changedReport(known: ProblemCause | undefined, cause: ProblemCause | null): readonly ReportFinding[] {
  if (cause === null) return known === undefined ? [] : [{ cause: known, isReported: false }];
  return cause.values.join('\n') === known?.values.join('\n') ? [] : [{ cause, isReported: true }];
}

/** A job without a node belongs to the problem of its node while that is down, or isn't ready yet. */
function belongsTo(problem: Problem, { cause, condition }: NonNullable<JobFinding['found']>): boolean {
  if (kindOf(problem.cause) !== 'node') return groupOf(cause) === groupOf(problem.cause);
  return cause.code === 'no_node' ? problem.downTags !== null : waitsForNode(condition);
}

function changedJobs(stored: readonly ProblemWithJobs[], conditions: Conditions): readonly JobFinding[] {
  const unchanged = new Set<JobName>();
  const over: JobFinding[] = [];
  for (const { problem, jobs } of stored) {
    for (const { job, condition } of jobs) {
      if (condition === null) continue;
      const found = conditions.get(job);
      if (found === undefined) over.push({ job, found: null });
      else if (
        found.condition.state === condition.state &&
        found.condition.explanation === condition.explanation &&
        found.condition.attemptId === condition.attemptId &&
        belongsTo(problem, found)
      )
        unchanged.add(job);
    }
  }
  return [...over, ...[...conditions].flatMap(([job, found]) => (unchanged.has(job) ? [] : { job, found }))];
}
