import { jobName, type NodeName, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import { oldestLevel } from '../../../src/state/machine/command-levels.ts';
import type { CommandResult } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import { stepOfListed } from '../../../src/state/reruns/listed-step.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import { unrepeatedRuns } from '../../../src/state/runs/unrepeated/unrepeated-reads.ts';
import { backupBytes, restoreBytes } from '../../support/state/backups.ts';
import { withEndings } from '../../support/state/endings.ts';
import { NODE, StateHarness, T0 } from '../../support/state/state-harness.ts';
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
}

const scripts: Readonly<Record<string, (script: Script) => void>> = {
  'a backup is restored'(script) {
    const original = new Script();
    original.setJob(a);
    restoreBytes(script, backupBytes(original), (command) => script.apply(command));
    script.launch(a, 1_000);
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
