import type { StringMap } from '../../../src/common/string-map.ts';
import {
  EPOCH_INSTANT,
  epoch,
  type Instant,
  jobName,
  logIndex,
  nodeName,
  type WallMs,
  wallMs,
  wallNs,
  wallNsOf,
} from '../../../src/common/units.ts';
import { convertNext } from '../../../src/state/conversion/convert-state.ts';
import { emptyDraft, submittedJob } from '../../../src/state/jobs/definition/job-json.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import { applyCommand } from '../../../src/state/machine/apply.ts';
import { encodeChanges } from '../../../src/state/machine/change-messages.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import type { CommandResult, Origin } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { needsConversion, singleKey } from '../../../src/state/machine/keys.ts';
import { Ledger } from '../../../src/state/machine/ledger.ts';
import { decodeEntry, encodeEntry } from '../../../src/state/machine/log-entries.ts';
import { RecordReader } from '../../../src/state/machine/record-reader.ts';
import { RecordSum } from '../../../src/state/machine/state-hash.ts';
import { PREVIOUS_STATE_FORMAT } from '../../../src/state/machine/state-meta.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import { stateWrites } from '../../../src/state/machine/state-writes.ts';
import { singles } from '../../../src/state/machine/tables.ts';
import type { Measurements } from '../../../src/state/runs/attempts/attempt-result.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import { refusedEventError } from '../../../src/state/runs/planned/plan-ledger.ts';
import { upcomingPlans } from '../../../src/state/runs/planned/plan-lists.ts';
import type { AttemptRecord, RunInput, RunSeries } from '../../../src/state/runs/records.ts';
import { MemoryStore } from '../fakes/memory-store.ts';
import { withEndings } from './endings.ts';
import { testZones } from './schedules.ts';

export const NODE = nodeName('n0');
export const T0 = wallMs(1_705_314_030_000);

/** A job as a client would submit it, with the fields given. */
export const submitted = (name: string, fields: Partial<SubmittedJob> = {}): SubmittedJob => ({
  ...submittedJob(emptyDraft('allow')),
  name: jobName(name),
  schedule: '@every 10s',
  executor: 'shell',
  executorConfig: { command: 'true' },
  ...fields,
});

/** The attempt ends 5 ms after its start. If it is retried, the retry is due in one second. */
export function finishItem(
  record: AttemptRecord,
  outcome: FinishItem['outcome'],
  output: string | Uint8Array,
  nowMs: WallMs,
): FinishItem {
  return {
    job: record.job,
    stamp: record.stamp,
    node: record.node,
    startedAtNs: record.startedAtNs,
    finishedAtNs: wallNs(record.startedAtNs + 5_000_000n),
    outcome,
    output: typeof output === 'string' ? new TextEncoder().encode(output) : output,
    droppedBytes: 0,
    retryAtMs: wallMs(nowMs + 1_000),
  };
}

/**
 * The state machine with a store in memory. Each command is encoded and decoded as in the log, and committed
 * immediately. Failed and lost attempts get the ending that a node would report.
 */
export class StateHarness {
  readonly store: MemoryStore;
  readonly reader: StateReader;
  readonly changes: Change[] = [];
  nowMs: WallMs = T0;
  /** Number of records that were only read to update the hash of the state. */
  readsForHashes = 0;
  readonly #records: RecordReader;
  #ledger: Ledger;
  #index: number;
  #sequence: number;

  /** `store` can contain the state of an earlier harness, or of an earlier release. An empty one gets the rules of `level`. */
  constructor(store = new MemoryStore(), level = commandLevel) {
    this.store = store;
    while (needsConversion(store)) store.publish(convertNext(store, 1).writes);
    this.reader = new StateReader(store);
    this.#records = new RecordReader(store);
    this.#ledger = new Ledger(this.#records, testZones);
    this.#index = this.reader.appliedIndex();
    if (this.#index === 0) {
      this.#ledger.adoptRules(level);
      store.publish(stateWrites(this.#ledger.drain(), logIndex(0)));
    }
    // Commands with the numbers of earlier ones would count as repetitions.
    this.#sequence = this.#index;
  }

  apply(command: Command, origin?: Origin): CommandResult {
    this.#sequence += 1;
    const sent = encodeEntry(
      origin ?? { node: NODE, actor: 'api', epoch: 1, sequence: this.#sequence },
      withEndings(command),
    );
    const entry = decodeEntry(sent);
    this.#index += 1;
    const index = logIndex(this.#index);
    const before = this.changes.length;
    const result = applyCommand(this.#ledger, index, entry.origin, entry.command, this.changes);
    const [refusal] = this.#ledger.runs.plans.takeRefusals();
    if (refusal !== undefined) throw new Error(`${refusedEventError}: ${command.type} ${JSON.stringify(refusal)}`);
    // Throws an error if a change can't be sent to the other actors.
    encodeChanges(this.changes.slice(before), [{ index, end: this.changes.length - before }]);
    const writes = stateWrites(this.#ledger.drain(), index);
    const { reads } = this.store;
    for (const write of writes) this.#records.addWrite(new RecordSum(), write);
    this.readsForHashes += this.store.reads - reads;
    this.store.commit(writes, (error) => {
      if (error !== null) throw error;
    });
    this.store.settle();
    return result;
  }

  /** Simulates a restart: data that is only in memory is lost. */
  restart(): void {
    this.#records.forget();
    this.#ledger = new Ledger(this.#records, testZones);
  }

  setJob(name: string, fields: Partial<SubmittedJob> = {}, next: Instant | null = EPOCH_INSTANT): CommandResult {
    return this.apply({ type: 'setJob', nowMs: this.nowMs, job: submitted(name, fields), next });
  }

  /**
   * Launches a job as the scheduler does. The job is due `afterMs` after the current time of the harness, and assigned
   * to its nodes `aheadMs` before that.
   */
  launch(name: string, afterMs: number, nodes: readonly string[] = ['n0'], aheadMs = 0): CommandResult {
    const scheduledAtMs = wallMs(this.nowMs + afterMs);
    return this.apply({
      type: 'launch',
      nowNs: wallNs(BigInt(scheduledAtMs - aheadMs) * 1_000_000n),
      items: [
        {
          name: jobName(name),
          scheduleRevision: this.job(name).scheduleRevision,
          scheduledAtMs,
          targets: nodes.map((node) => ({ node: nodeName(node), epoch: epoch(1) })),
          next: null,
        },
      ],
    });
  }

  run(
    name: string,
    nodes: readonly string[] = ['n0'],
    input?: RunInput,
    key?: string,
    series?: RunSeries,
    signature: Pick<Command, 'by'> = {},
  ): CommandResult {
    return this.apply({
      type: 'run',
      ...signature,
      ...(series === undefined ? {} : { series }),
      notesRefusal: true,
      nowNs: wallNs(BigInt(this.nowMs) * 1_000_000n),
      name: jobName(name),
      targets: nodes.map((node) => ({ node: nodeName(node), epoch: epoch(1) })),
      ...(input === undefined ? {} : { input }),
      ...(key === undefined ? {} : { key }),
    });
  }

  finish(
    record: AttemptRecord,
    outcome: FinishItem['outcome'],
    output: string | Uint8Array = '',
    values?: StringMap,
    measured?: Measurements,
    droppedBytes = 0,
  ): CommandResult {
    const ended = { ...finishItem(record, outcome, output, this.nowMs), droppedBytes };
    const item = measured === undefined ? ended : { ...ended, measured };
    return this.apply({
      type: 'finish',
      nowNs: wallNs(BigInt(this.nowMs) * 1_000_000n),
      items: [values === undefined ? item : { ...item, values }],
    });
  }

  /** Launches a job on `count` nodes, and completes all of its attempts. */
  runOnMany(name: string, count: number): void {
    this.nowMs = wallMs(this.nowMs + 1_000);
    this.launch(
      name,
      0,
      Array.from({ length: count }, (_, index) => `n${index}`),
    );
    this.finishAll(name);
  }

  /** Lets all running attempts of a job succeed with one command. */
  finishAll(name: string): void {
    const items = this.running(name).map((record) => finishItem(record, 'success', 'out', this.nowMs));
    this.apply({ type: 'finish', nowNs: wallNs(BigInt(this.nowMs) * 1_000_000n), items });
  }

  /** Returns the state to the rules of an earlier release. `store` adds records that only this release wrote. */
  useRules(level: number, store?: (ledger: Ledger) => void): void {
    this.rewrite((ledger) => {
      ledger.overlay.setSingle('ruleLevel', level);
      store?.(ledger);
    });
  }

  /** Changes the state without a command, to store what only an earlier release wrote. */
  rewrite(change: (ledger: Ledger) => void): void {
    const ledger = new Ledger(this.reader);
    change(ledger);
    this.store.publish(stateWrites(ledger.drain(), this.reader.appliedIndex()));
    this.restart();
  }

  /** Converts the state as if the previous release had written it. */
  upgrade(): void {
    const counters = singles.counters.encode({ ...this.reader.meta(), format: PREVIOUS_STATE_FORMAT });
    this.store.publish([{ key: singleKey('counters'), value: counters }]);
    while (needsConversion(this.store)) {
      const { writes, refusals = [] } = convertNext(this.store, 1);
      if (refusals.length > 0) throw new Error(`${refusedEventError}: ${JSON.stringify(refusals)}`);
      this.store.publish(writes);
    }
    this.restart();
  }

  /** Begins to apply the rules of this release, as a new leader does. */
  adoptRules(): void {
    this.apply({ type: 'adoptRules', level: commandLevel });
  }

  /** Starts the planned runs that are due by this time, as the scheduler does. Returns their number. */
  startPlans(untilMs: number = this.nowMs): number {
    const runs = upcomingPlans(this.reader, { job: null, limit: Number.POSITIVE_INFINITY })
      .filter(({ plan }) => plan.startsAtMs <= untilMs)
      .map(({ job, plan }) => ({ atMs: plan.startsAtMs, job, id: plan.id }));
    if (runs.length > 0) this.apply({ type: 'startPlannedRuns', nowNs: wallNsOf(this.nowMs), runs });
    return runs.length;
  }

  /** Assigns all waiting work to these nodes. Returns the number of assignments. */
  assignAll(nodes: readonly string[] = ['n0']): number {
    const items: Extract<Command, { type: 'assign' }>['items'][number][] = [];
    const targets = nodes.map((node) => ({ node: nodeName(node), epoch: epoch(1) }));
    for (const { job, stamp } of this.reader.list('work')) items.push({ job, stamp, targets });
    if (items.length > 0) this.apply({ type: 'assign', nowNs: wallNs(BigInt(this.nowMs) * 1_000_000n), items });
    return items.length;
  }

  job(name: string): JobRecord {
    const job = this.reader.job(name);
    if (job === undefined) throw new Error(`no job ${name}`);
    return job;
  }

  attemptsOfJob(name: string): readonly AttemptRecord[] {
    return this.reader.attemptsOfJob(jobName(name));
  }

  running(name: string): AttemptRecord[] {
    return this.attemptsOfJob(name).filter((record) => record.state.result === 'running');
  }

  changesOf<Type extends Change['type']>(type: Type): Extract<Change, { type: Type }>[] {
    return this.changes.filter((change): change is Extract<Change, { type: Type }> => change.type === type);
  }
}
