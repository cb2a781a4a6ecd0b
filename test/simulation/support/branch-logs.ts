import {
  epoch,
  type Instant,
  instantOfMs,
  type JobName,
  jobName,
  type NodeName,
  nodeName,
  wallMs,
  wallMsOfInstant,
  wallNsOf,
} from '../../../src/common/units.ts';
import { instanceName } from '../../../src/state/jobs/instances/names.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { oldestLevel } from '../../../src/state/machine/command-levels.ts';
import type { CommandResult } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import { limits as hostLimits } from '../../../src/state/problems/many-hosts.ts';
import { stepOfListed } from '../../../src/state/reruns/listed-step.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import { limits as unrepeatedLimits } from '../../../src/state/runs/unrepeated/unrepeated-ledger.ts';
import { unrepeatedRuns } from '../../../src/state/runs/unrepeated/unrepeated-reads.ts';
import { backupBytes, restoreBytes } from '../../support/state/backups.ts';
import { withEndings } from '../../support/state/endings.ts';
import { launchEach } from '../../support/state/fleet-jobs.ts';
import { finishItem, NODE, StateHarness, submitted, T0 } from '../../support/state/state-harness.ts';
import { ENTRIES_PER_STATE } from './decisions.ts';
import type { Entries } from './replica.ts';

/* Short logs for the compatibility branches that random commands don't reach. */

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const [a, b] = [jobName('a'), jobName('b')];
const [n1, n2] = [nodeName('n1'), nodeName('n2')];

/** A state with the rules of the previous release, which writes its commands into a log. */
class Script extends StateHarness {
  readonly entries: Uint8Array[] = [];

  constructor() {
    super(undefined, oldestLevel);
    this.apply({ type: 'adoptRules', level: oldestLevel });
  }

  get nowNs() {
    return wallNsOf(this.nowMs);
  }

  override apply(command: Command): CommandResult {
    const origin = { node: NODE, actor: 'api', epoch: 1, sequence: this.entries.length + 1 };
    this.entries.push(encodeEntry(origin, withEndings(command)));
    return super.apply(command);
  }

  pass(durationMs: number): void {
    this.nowMs = wallMs(this.nowMs + durationMs);
  }

  end(name: string, outcome: FinishItem['outcome']): void {
    this.pass(1_000);
    for (const attempt of this.running(name)) this.finish(attempt, outcome);
  }

  expire(): void {
    this.apply({ type: 'expireAwaited', nowNs: this.nowNs, reachedMs: this.nowMs });
  }

  match(matched: readonly NodeName[], unmatched: readonly NodeName[] = []): void {
    this.pass(1_000);
    this.apply({ type: 'matchNodes', nowMs: this.nowMs, jobs: [{ job: a, matched, unmatched, removed: [] }] });
  }

  /** Plans a run of `a` for the time at which the script began. */
  plan(): void {
    const run = { job: a, id: 'key', atMs: T0, input: null, by: '', failure: '' };
    this.apply({ type: 'setPlannedRun', run, timeText: String(T0), nowMs: this.nowMs });
  }

  rerunListed(name: string): void {
    const steps = unrepeatedRuns(this.reader, jobName(name)).map((listed) => ({ ...stepOfListed(listed), after: [] }));
    const request = { fromMs: T0, toMs: T0, causes: [], selector: everyJob, skipsRecovered: false };
    this.apply({ type: 'startRerun', nowNs: this.nowNs, plan: 'x', who: 'ann', request, atOnce: 1, steps });
  }

  /** Creates `c`, which follows `a` and `b`, and plays a night in which all succeed. */
  createJoin(): void {
    for (const name of [a, b]) this.setJob(name, { schedule: `0 0 ${dueHourOf(name)} * * *` }, this.nextDue(name));
    this.setJob('c', { schedule: '', parentJob: a, after: { jobs: [a, b], when: 'all', on: 'success', within: '2h' } });
    for (const name of [b, a]) {
      this.launchNext(name);
      this.end(name, 'success');
    }
    this.assignAll();
    this.end('c', 'success');
  }

  /** Returns the next due time of a parent of the join. */
  nextDue(name: JobName): Instant {
    const offsetMs = dueHourOf(name) * HOUR_MS;
    return instantOfMs(wallMs((Math.floor((this.nowMs - offsetMs) / DAY_MS) + 1) * DAY_MS + offsetMs));
  }

  launchNext(name: JobName): void {
    this.nowMs = wallMsOfInstant(this.nextDue(name));
    const { scheduleRevision } = this.job(name);
    const targets = [{ node: NODE, epoch: epoch(1) }];
    const item = { name, scheduleRevision, scheduledAtMs: this.nowMs, targets, next: this.nextDue(name) };
    this.apply({ type: 'launch', nowNs: this.nowNs, items: [item] });
  }
}

const dueHourOf = (parent: JobName): number => (parent === a ? 3 : 2);

const heartbeat = {
  schedule: '@every 1h',
  heartbeat: { grace: '5m', timeout: '1h' },
  executor: '',
  executorConfig: null,
};
const onEachNode = { perNode: true, tags: { role: 'web' } };
const stepOnParentNodes = { schedule: '', parentJob: a, placement: 'parent' } as const;

const scripts: Readonly<Record<string, (script: Script) => void>> = {
  'a heartbeat is restored while it waits for a ping'(script) {
    const original = new Script();
    original.setJob(a, heartbeat);
    original.pass(HOUR_MS);
    original.launch(a, 0, []);
    script.pass(HOUR_MS + MINUTE_MS);
    restoreBytes(script, backupBytes(original), (command) => script.apply(command));
    script.pass(HOUR_MS);
    script.launch(a, 0, []);
    script.pass(10 * MINUTE_MS);
    script.expire();
  },
  'a pruned heartbeat returns, and gets no ping'(script) {
    script.setJob(a, heartbeat);
    const by = { who: 'ann', from: '127.0.0.1', atMs: script.nowMs };
    const jobId = script.reader.get('jobIds', a) ?? '';
    script.apply({ type: 'deleteJob', name: a, isPruned: true, by, keepsFormer: true });
    script.pass(HOUR_MS);
    script.apply({ type: 'setJob', nowMs: script.nowMs, job: submitted(a, heartbeat), next: null, jobId });
    script.pass(HOUR_MS);
    script.launch(a, 0, []);
    script.pass(10 * MINUTE_MS);
    script.expire();
  },
  'a node with a skipped run loses its tag and gets it back'(script) {
    script.setJob(a, onEachNode);
    script.match([n1, n2]);
    script.apply({ type: 'skipNextRun', name: instanceName(a, n2), isSkipped: true });
    script.match([], [n2]);
    script.match([n2]);
    script.launch(instanceName(a, n2), 10_000, [n2]);
  },
  "a step on its parent's nodes is run on a chosen instance"(script) {
    script.setJob(a, onEachNode);
    script.setJob(b, { ...stepOnParentNodes, perNode: true });
    script.match([n1, n2]);
    script.apply({ type: 'runInstances', nowNs: script.nowNs, name: b, nodes: [n1] });
    script.assignAll([]);
  },
  "the manual run of a step on its parent's nodes is repeated"(script) {
    script.setJob(a);
    script.setJob(b, stepOnParentNodes);
    script.launch(a, 1_000, [n1]);
    script.end(a, 'success');
    script.assignAll([]);
    script.end(b, 'success');
    script.run(b, [n1]);
    script.end(b, 'failed');
    script.rerunListed(b);
    script.assignAll([]);
  },
  'tags contain the word or'(script) {
    script.setJob(a, { tags: { role: 'web or api' }, concurrency: 'forbid' });
    const times = { fromMs: script.nowMs, untilMs: wallMs(script.nowMs + HOUR_MS), isEnded: false };
    const selector = { ...everyJob, tags: { role: 'web' } };
    const pause = { id: 'p', selector, reason: '', onResume: 'skip', by: 'ann', ...times } as const;
    script.apply({ type: 'pauseSchedules', pause });
    script.launch(a, 1_000);
  },
  'the parents of a join take turns at being disabled for a night'(script) {
    script.createJoin();
    const setDisabled = (name: JobName, disabled: boolean) =>
      script.apply({ type: 'setDisabled', nowMs: script.nowMs, name, disabled, next: script.nextDue(name) });
    for (const [disabled, running] of [
      [a, b],
      [b, a],
    ] as const) {
      setDisabled(disabled, true);
      script.launchNext(running);
      script.end(running, 'success');
      script.pass(90 * MINUTE_MS);
      setDisabled(disabled, false);
      script.pass(2 * HOUR_MS);
      script.expire();
    }
  },
  'the parents of a join take turns at still working for the night before'(script) {
    script.createJoin();
    for (const [slow, fast] of [
      [b, a],
      [a, b],
    ] as const) {
      script.launchNext(slow);
      script.pass(DAY_MS / 2);
      script.launchNext(fast);
      script.end(fast, 'success');
      script.pass(3 * HOUR_MS);
      script.expire();
      script.end(slow, 'success');
    }
  },
  'a planned run is stopped while it waits, and is sent again'(script) {
    script.setJob(a, { schedule: '@manually' });
    script.plan();
    script.apply({ type: 'stopJob', nowNs: script.nowNs, name: a, items: [{ job: a, scope: 'due', runStamps: [] }] });
    script.apply({ type: 'sweepPlans', nowMs: script.nowMs, reachedMs: script.nowMs });
    script.plan();
    script.startPlans();
  },
  'a planned run is stopped while its retry sleeps'(script) {
    script.setJob(a, { schedule: '@manually', retries: 1 });
    script.plan();
    script.startPlans();
    script.assignAll();
    const [attempt] = script.running(a);
    const retryAtMs = wallMs(script.nowMs + HOUR_MS);
    const items = attempt === undefined ? [] : [{ ...finishItem(attempt, 'failed', '', script.nowMs), retryAtMs }];
    script.apply({ type: 'finish', nowNs: script.nowNs, items });
    script.apply({ type: 'stopJob', nowNs: script.nowNs, name: a, items: [{ job: a, scope: 'due', runStamps: [] }] });
    script.apply({ type: 'sweepPlans', nowMs: script.nowMs, reachedMs: script.nowMs });
  },
  'a planned run fails, and is repeated'(script) {
    script.setJob(a, { schedule: '@manually' });
    script.plan();
    script.startPlans();
    script.assignAll();
    script.end(a, 'failed');
    script.rerunListed(a);
    script.assignAll();
    script.end(a, 'success');
  },
  'a due time is skipped for a run that is then lost'(script) {
    script.setJob(a, { concurrency: 'forbid', latestOnly: false });
    for (const _ of [1, 2]) {
      script.pass(10_000);
      script.launch(a, 0);
    }
    script.end(a, 'lost');
    script.rerunListed(a);
  },
  'a run with other parameters succeeds after a failure'(script) {
    script.setJob(a, { params: [{ name: 'dry', default: 'no', choices: null, help: null }] });
    script.launch(a, 1_000);
    script.end(a, 'failed');
    script.run(a, [NODE], { params: { dry: 'yes' } });
    script.end(a, 'success');
    script.rerunListed(a);
  },
  'due times without a node fill the list of work behind a failure'(script) {
    script.setJob(a, { latestOnly: false });
    script.launch(a, 1_000);
    script.end(a, 'failed');
    const { scheduleRevision } = script.job(a);
    const items = Array.from({ length: unrepeatedLimits.unrepeatedDueTimes }, () => {
      script.pass(10_000);
      return { name: a, scheduleRevision, scheduledAtMs: script.nowMs, targets: [], next: null };
    });
    script.apply({ type: 'launch', nowNs: script.nowNs, items });
    script.rerunListed(a);
  },
  'the clock is set back after a run of a job with an interval after its runs'(script) {
    script.setJob(a, { schedule: '@every 10m after the last run' });
    script.pass(DAY_MS);
    script.launch(a, 0);
    script.end(a, 'success');
    script.apply({ type: 'rewindClock', nowMs: T0, items: [{ job: a, next: null }] });
  },
  'more instances than one step handles are run and deleted'(script) {
    script.setJob(a, { perNode: true });
    script.match(Array.from({ length: jobLimits.instancesPerStep + 1 }, (_, at) => nodeName(`h${at}`)));
    script.apply({ type: 'runInstances', nowNs: script.nowNs, name: a });
    script.apply({ type: 'deleteJob', name: a, running: 'kept' });
  },
  'a job loses attempts on more hosts than it can have problems'(script) {
    const hosts = Array.from({ length: hostLimits.problemsOfHosts + 1 }, (_, at) => nodeName(`h${at}`));
    const instances = hosts.map((host) => [instanceName(a, host), host] as const);
    script.setJob(a, { perNode: true });
    script.match(hosts);
    script.pass(1_000);
    launchEach(script, instances, HOUR_MS);
    script.pass(1_000);
    const attempts = instances.flatMap(([name]) => script.running(name));
    const items = attempts.map((attempt) => finishItem(attempt, 'lost', '', script.nowMs));
    script.apply({ type: 'finish', nowNs: script.nowNs, items });
  },
  'the default time zone is changed'(script) {
    script.apply({ type: 'setTimezone', timezone: 'UTC', changedAtMs: null });
    script.setJob(a, { schedule: '0 0 9 * * *' });
    script.pass(HOUR_MS);
    script.apply({ type: 'setTimezone', timezone: 'Asia/Tokyo', changedAtMs: script.nowMs });
    script.launch(a, -1_000);
  },
};

/** Returns the logs by their names. */
export function branchLogs(): readonly (readonly [name: string, log: Entries])[] {
  return Object.entries(scripts).map(([name, play]) => {
    const script = new Script();
    play(script);
    // The jobs are only compared after some of the entries, and the last one must be among them.
    while (script.entries.length % ENTRIES_PER_STATE !== 0) script.apply({ type: 'setPool', name: 'p', size: 1 });
    return [name, script.entries];
  });
}
