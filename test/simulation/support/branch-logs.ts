import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { withoutResults } from '../../../src/state/jobs/job-changes.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import { oldestLevel } from '../../../src/state/machine/command-levels.ts';
import type { CommandResult } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import type { FinishItem, LaunchItem } from '../../../src/state/runs/command-fields.ts';
import { backupBytes, restoreBytes } from '../../support/state/backups.ts';
import { withEndings } from '../../support/state/endings.ts';
import { registering } from '../../support/state/outbound.ts';
import { NODE, StateHarness } from '../../support/state/state-harness.ts';
import { ENTRIES_PER_STATE } from './decisions.ts';
import type { Entries } from './replica.ts';

/* Short logs for the compatibility branches that random commands don't reach. */

const a = jobName('a');
const n1 = nodeName('n1');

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

  /** Launches a daily due time. */
  due(name: string, fields: Partial<LaunchItem> = {}): void {
    const { nowMs, nowNs } = this;
    const { scheduleRevision } = this.job(name);
    const times = { scheduledAtMs: wallMs(nowMs + 1), next: instantOfMs(wallMs(nowMs + 86_400_000)) };
    const item = { name: jobName(name), scheduleRevision, ...times, targets: [{ node: NODE, epoch: epoch(1) }] };
    this.apply({ type: 'launch', nowNs, items: [{ ...item, ...fields }] });
  }

  end(name: string, outcome: FinishItem['outcome']): void {
    this.pass(1_000);
    for (const attempt of this.running(name)) this.finish(attempt, outcome);
  }
}

const anyNode = { region: 'global:1' };
const dated = { executorConfig: { command: `echo \${run.previous}` } };

const scripts: Readonly<Record<string, (script: Script) => void>> = {
  'a backup is restored'(script) {
    const original = new Script();
    original.setJob(a);
    restoreBytes(script, backupBytes(original), (command) => script.apply(command));
    script.launch(a, 1_000);
  },
  'a person gets a token and logs in, and a host registers'(script) {
    const { nowMs } = script;
    const person = { hash: 'b'.repeat(64), name: 'ann' };
    const token = { ...person, role: 'admin', jobs: '', createdAtMs: nowMs, expiresAtMs: null } as const;
    const times = { confirmedAtMs: nowMs, refreshAtMs: nowMs, refreshEndsMs: nowMs };
    const session = { ...person, ...times, groups: [], sealed: Uint8Array.of(1), refresh: '' };
    script.apply({ type: 'changeAccess', change: { type: 'setToken', token } });
    script.apply({ type: 'changeSession', change: { type: 'start', session, expired: [] } });
    for (const command of registering(nowMs)) script.apply(command);
  },
  'the settings for times are stored'(script) {
    script.apply({ type: 'setTimezone', timezone: 'UTC', changedAtMs: null });
    script.apply({ type: 'setTimezone', timezone: 'Europe/Berlin', changedAtMs: script.nowMs });
  },
  'a manual run overlaps, and one that waits is dropped'(script) {
    script.setJob(a, { concurrency: 'replace' });
    script.run(a, ['n0']);
    script.run(a, ['n0']);
    script.apply({ type: 'run', name: a, nowNs: script.nowNs, targets: [], permission: 'queue' });
    script.assignAll();
    script.launch(a, 1_000);
    script.end(a, 'success');
  },
  'an interval is shortened just before its run'(script) {
    script.setJob(a, { schedule: '@every 24h' });
    script.due(a);
    script.end(a, 'success');
    script.pass(22 * 3_600_000);
    script.setJob(a, { schedule: '@every 12h' });
  },
  'a disabled job is run anyway'(script) {
    script.setJob(a, { disabled: true });
    script.apply({ type: 'run', name: a, nowNs: script.nowNs, targets: [], permission: 'anyway' });
  },
  'due times are skipped for a run that is lost'(script) {
    script.setJob(a, { concurrency: 'forbid', latestOnly: false });
    script.launch(a, 1_000);
    script.launch(a, 2_000);
    script.end(a, 'lost');
  },
  'a step for any node uses the date of its cycle'(script) {
    script.setJob(a, { tags: anyNode });
    script.setJob('b', { ...dated, parentJob: a, tags: anyNode });
    script.due(a);
    script.end(a, 'success');
    script.assignAll(['n1']);
    script.end('b', 'failed');
  },
  'the history is deleted during a surplus retry'(script) {
    script.setJob(a, { onLost: 'rerun' });
    script.launch(a, 1_000);
    const lost = script.running(a);
    script.end(a, 'lost');
    script.assignAll(['n1']);
    for (const attempt of lost) script.finish(attempt, 'success');
    script.apply({ type: 'deleteExecutions', name: a });
    script.end(a, 'failed');
  },
  'a late report leaves a run failed on another node'(script) {
    script.setJob(a);
    script.run(a, ['n0', 'n1']);
    const attempts = script.running(a);
    script.end(a, 'lost');
    for (const attempt of attempts.slice(1)) script.finish(attempt, 'success');
  },
  'a due time that waits for the hours is skipped'(script) {
    script.setJob(a, { hours: '22:00-05:00' });
    script.due(a, { targets: [], isOutsideHours: true });
    script.apply({ type: 'skipNextRun', name: a, isSkipped: true });
  },
  'a join has a parent with hours'(script) {
    script.setJob(a);
    script.setJob('b', { hours: '22:00-05:00' });
    script.setJob('c', { schedule: '', after: { jobs: ['a', 'b'], when: 'all', on: 'success', within: '12h' } });
    for (const name of ['a', 'b']) script.due(name);
    for (const name of ['a', 'b']) script.end(name, 'success');
  },
  'two steps follow a run that lacks a node'(script) {
    script.setJob(a, { tags: { role: 'web' } });
    script.setJob('b', { parentJob: a, tags: anyNode });
    script.setJob('c', { parentJob: jobName('b'), tags: anyNode });
    script.due(a, { deadNodes: { count: 1, first: n1, names: [n1] } });
    for (const name of ['a', 'b', 'c']) {
      script.assignAll();
      script.end(name, 'success');
    }
  },
  'a node on which a job has failed is removed'(script) {
    script.setJob(a, { tags: { role: 'web' } });
    script.launch(a, 1_000, ['n0', n1]);
    script.pass(2_000);
    for (const attempt of script.running(a)) script.finish(attempt, attempt.node === n1 ? 'failed' : 'success');
    script.setJob(a, { tags: { role: 'web' }, retries: 1 });
    script.apply({ type: 'releaseNode', node: n1, nowMs: script.nowMs });
  },
  'a join that has lost a parent waits when a pause begins'(script) {
    const b = jobName('b');
    const after = { jobs: [a, b], when: 'all', on: 'success', within: '12h' } as const;
    script.apply({ type: 'setTimezone', timezone: 'UTC', changedAtMs: null });
    script.setJob(a);
    script.setJob(b);
    script.setJob('c', { schedule: '', after });
    script.due(a);
    script.end(a, 'success');
    script.setJob('c', { schedule: '', after: { ...after, jobs: [a] } });
    const times = { fromMs: script.nowMs, untilMs: wallMs(script.nowMs + 60_000), isEnded: false };
    const pause = { id: 'p', selector: everyJob, reason: '', onResume: 'run-once', by: 'ann', ...times } as const;
    script.apply({ type: 'pauseSchedules', pause });
    script.assignAll();
    script.apply({ type: 'resumeSchedules', id: 'p', nowNs: script.nowNs, jobs: 5 });
    script.assignAll();
  },
  'a deletion is undone during a run'(script) {
    script.setJob(a);
    script.launch(a, 1_000);
    const [job, jobId] = [withoutResults(script.job(a)), script.reader.get('jobIds', a) ?? ''];
    const by = { who: 'ann', from: '', atMs: script.nowMs };
    script.apply({ type: 'deleteJob', name: a, running: 'kept', by, keepsFormer: true });
    script.apply({ type: 'setJob', nowMs: script.nowMs, job, next: null, jobId });
    script.end(a, 'success');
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
