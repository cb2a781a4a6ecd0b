import { epoch, instantOfMs, jobName, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { withoutResults } from '../../../src/state/jobs/job-changes.ts';
import { oldestLevel } from '../../../src/state/machine/command-levels.ts';
import type { CommandResult } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import { backupBytes, restoreBytes } from '../../support/state/backups.ts';
import { withEndings } from '../../support/state/endings.ts';
import { registering } from '../../support/state/outbound.ts';
import { NODE, StateHarness } from '../../support/state/state-harness.ts';
import { ENTRIES_PER_STATE } from './decisions.ts';
import type { Entries } from './replica.ts';

/* Short logs for the compatibility branches that random commands don't reach. */

const a = jobName('a');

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
    const { nowMs, nowNs } = script;
    const { scheduleRevision } = script.job(a);
    const due = {
      name: a,
      scheduleRevision,
      scheduledAtMs: wallMs(nowMs + 1),
      next: instantOfMs(wallMs(nowMs + 86_400_000)),
    };
    script.apply({ type: 'launch', nowNs, items: [{ ...due, targets: [{ node: NODE, epoch: epoch(1) }] }] });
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
