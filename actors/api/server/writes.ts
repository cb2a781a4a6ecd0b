import { assert, assertNever } from '../../../src/common/assert.ts';
import { attemptIdOf, type Instant, type JobName, type Stamp } from '../../../src/common/units.ts';
import type { Context } from '../../../src/runtime/types.ts';
import type { AccessChange } from '../../../src/state/access/access.ts';
import type { Requester } from '../../../src/state/access/records.ts';
import type { ImportItem, ImportSource } from '../../../src/state/backups/command-fields.ts';
import type { DeleteJob, SetJob } from '../../../src/state/jobs/command-fields.ts';
import { definitionChecksum, type JobIdentity, restoredFields } from '../../../src/state/jobs/job-changes.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { CommandResult, ImportRefusal } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { ManualRun } from '../../../src/state/runs/attempts/node-messages.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import type { ProposalOutcome, Proposer } from '../../log/client.ts';
import type { AttemptWaiters, RunWaiters } from '../runs/waiting-requests.ts';
import { type ApiErrorCode, isApiErrorCode } from './errors.ts';
import { type Done, failure, type Result } from './outcomes.ts';
import type { Priority } from './priorities.ts';
import type { WriteLanes } from './write-lanes.ts';

export type SavedTimes = Pick<SetJob, 'next' | 'effects'>;

/** Where a definition comes from. */
export interface JobSource {
  /** The deleted job that it restores. */
  readonly deleted?: JobIdentity | undefined;
  /** Whether `apply` has read it from a file. */
  readonly isApplied?: boolean | undefined;
}

export const limits = {
  /** Maximum number of requests that wait for a run to end (`?wait`). Each holds a connection. */
  maxRunWaiters: 10_000,
  /**
   * How long a restore waits for one of its batches. It can't propose the batch anew instead, because both copies might be
   * applied, with later batches in between.
   */
  importTimeoutMs: 300_000,
} as const;

/** A request to run a job now. */
export type ManualRunRequest = Pick<ManualRun, 'name' | 'tags' | 'input' | 'key' | 'permission'>;

/** What decides when the changes of a request get their turn. */
interface RequestLoad {
  readonly priority: Priority;
  readonly bytes: number;
}

/** For changes that no client of the API has requested: those of pings, results and webhooks, and of the server itself. */
const ownLoad: RequestLoad = { priority: 'high', bytes: 0 };

/**
 * Makes changes of the replicated state. When `done` is called, this server has applied the change, so that `state`
 * contains it.
 */
export interface Writes {
  /**
   * Returns an object that makes changes in the name of a client, which is recorded with each change. `whenGone`
   * registers a listener, which is called when the client has closed the connection. Changes that have not reached the
   * log by then are dropped.
   */
  onBehalfOf(by: Requester, whenGone: (listener: () => void) => void, load?: RequestLoad): Writes;
  /**
   * Adds an entry to the audit log for an action that isn't a change of the replicated state, such as draining a node.
   */
  recordAuditEntry(action: string, about: string): void;
  /**
   * `replaces`: the stored job that the client's change is based on. If somebody else has changed the job since then,
   * nothing is changed, and the error is `job_changed`.
   */
  setJob(job: SubmittedJob, times: SavedTimes, done: Done<null>, replaces?: JobRecord, source?: JobSource): void;
  /**
   * Deletes a job and returns it. Unless its running attempts are to be stopped, they continue, and are listed
   * until they end.
   */
  deleteJob(deletion: DeleteJob, done: Done<JobRecord>): void;
  /** Like `setJob`, this fails if somebody else has changed the job since it was read. */
  setDisabled(job: JobRecord, disabled: boolean, next: Instant | null, done: Done<JobRecord>): void;
  /**
   * Runs a job. `done` is called when the launch is committed or, with `awaitEnd`, when the launch has ended, including
   * retries. The returned function cancels waiting, but not the run.
   */
  run(wish: ManualRunRequest, awaitEnd: boolean, done: Done<Stamp>): () => void;
  /** Calls `done` when the run has ended, or after `limitMs`. The returned function cancels waiting. */
  awaitRun(job: JobName, runStamp: Stamp, limitMs: number, done: Done<Stamp>): () => void;
  /** Imports one batch of a backup. Returns the jobs that were refused. */
  importRecords(source: ImportSource, items: readonly ImportItem[], done: Done<readonly ImportRefusal[]>): void;
  /**
   * Stops an attempt. `done` is called when the stop request is committed or, with `awaitEnd`, when the attempt has
   * ended or its job was deleted. The returned function cancels waiting, but not the stop request.
   */
  stop(attempt: AttemptRecord, awaitEnd: boolean, done: Done<null>): () => void;
  changeAccess(change: AccessChange, done: Done<null>): void;
  /** Makes any other change. `command` must be one that all servers support and that returns no result. */
  propose(command: Command, done: Done<null>): void;
  /** Like `propose`, for a command that returns a result. */
  submit(command: Command, done: Done<CommandResult>): void;
}

export function resultOfProposal(outcome: ProposalOutcome): Result<CommandResult> {
  switch (outcome.type) {
    case 'refused':
      return failure(toApiErrorCode(outcome.reason));
    case 'unknown':
      return failure('outcome_unknown');
    case 'applied': {
      const { result } = outcome;
      if (result.type === 'refused') return failure(toApiErrorCode(result.code), result.message);
      return { ok: true, value: result };
    }
    default:
      return assertNever(outcome);
  }
}

/**
 * The error codes with which the API responds if the log or the dispatcher refuses a command, by the reason for the
 * refusal.
 */
const reasons: ReadonlyMap<string, ApiErrorCode> = new Map<string, ApiErrorCode>([
  ['not_leader', 'no_leader'],
  ['too_large', 'job_too_large'],
  ['unknown', 'outcome_unknown'],
  ['not_a_member', 'server_not_found'],
  ['no_majority', 'server_needed'],
]);

export const toApiErrorCode = (reason: string): ApiErrorCode =>
  reasons.get(reason) ?? (isApiErrorCode(reason) ? reason : 'internal_error');

export interface CompletionWaiters {
  readonly launches: RunWaiters;
  readonly executions: AttemptWaiters;
}

interface SharedWrites {
  readonly lanes: WriteLanes;
  readonly load?: RequestLoad;
  readonly by?: Requester;
  /** Registers a listener that is called when the client has closed the connection. */
  readonly whenGone?: (listener: () => void) => void;
}

/** Makes changes for the API's routes, by proposing commands to the log. */
export class ActorWrites<Message> implements Writes {
  readonly #context: Context<Message>;
  readonly #proposer: Proposer;
  readonly #state: StateReads;
  readonly #waits: RunWaiters;
  readonly #attemptWaits: AttemptWaiters;
  readonly #lanes: WriteLanes;
  readonly #load: RequestLoad;
  /** Who makes the changes. Null for changes by the server itself. */
  readonly #by: Requester | null;
  /**
   * True if the client has closed the connection. Its changes that still wait are then dropped. Otherwise, they could
   * overwrite a newer change that the client has made on another server in the meantime.
   */
  #isGone = false;
  /** Null if the changes belong to no client, so that nobody can give them up. */
  readonly #giveUps: (() => void)[] | null;

  constructor(
    context: Context<Message>,
    proposer: Proposer,
    state: StateReads,
    waits: CompletionWaiters,
    { lanes, load = ownLoad, by, whenGone }: SharedWrites,
  ) {
    this.#context = context;
    this.#proposer = proposer;
    this.#state = state;
    this.#waits = waits.launches;
    this.#attemptWaits = waits.executions;
    this.#lanes = lanes;
    this.#load = load;
    this.#by = by ?? null;
    this.#giveUps = whenGone === undefined ? null : [];
    whenGone?.(() => {
      this.#isGone = true;
      for (const giveUp of this.#giveUps ?? []) giveUp();
    });
  }

  onBehalfOf(by: Requester, whenGone: (listener: () => void) => void, load = ownLoad): Writes {
    const waits = { launches: this.#waits, executions: this.#attemptWaits };
    const shared = { lanes: this.#lanes, load, by, whenGone };
    return new ActorWrites(this.#context, this.#proposer, this.#state, waits, shared);
  }

  recordAuditEntry(action: string, about: string): void {
    const signature = this.#signature;
    if (signature.by !== undefined)
      this.#proposer.propose({ type: 'note', action, about, ...signature }, () => undefined);
  }

  setJob(job: SubmittedJob, times: SavedTimes, done: Done<null>, replaces?: JobRecord, source: JobSource = {}): void {
    const nowMs = this.#context.wallNow();
    const former = replaces === undefined ? {} : { replaces: definitionChecksum(replaces) };
    const restored = source.deleted === undefined ? {} : restoredFields(source.deleted);
    const applied = source.isApplied === true && { isApplied: true };
    this.#propose({ type: 'setJob', nowMs, job, ...times, ...former, ...restored, ...applied }, doneOf, done);
  }

  propose(command: Command, done: Done<null>): void {
    this.#propose(command, doneOf, done);
  }

  submit(command: Command, done: Done<CommandResult>): void {
    this.#propose(command, resultOfProposal, done);
  }

  changeAccess(change: AccessChange, done: Done<null>): void {
    this.#propose({ type: 'changeAccess', change }, doneOf, done);
  }

  deleteJob(deletion: DeleteJob, done: Done<JobRecord>): void {
    this.#propose({ type: 'deleteJob', ...deletion }, jobOf, done);
  }

  setDisabled(job: JobRecord, disabled: boolean, next: Instant | null, done: Done<JobRecord>): void {
    const change = { nowMs: this.#context.wallNow(), name: job.name, disabled, next };
    this.#propose({ type: 'setDisabled', ...change, replaces: definitionChecksum(job) }, jobOf, done);
  }

  run(wish: ManualRunRequest, awaitEnd: boolean, done: Done<Stamp>): () => void {
    if (!awaitEnd) {
      this.#run(wish, done);
      return () => undefined;
    }
    if (this.#hasTooManyWaits(done)) return () => undefined;
    const wait = this.#waits.begin(wish.name, (runStamp) => done({ ok: true, value: runStamp }));
    this.#run(wish, (outcome) => {
      if (outcome.ok) {
        this.#waits.launched(wait, outcome.value);
      } else {
        this.#waits.forget(wait);
        done(outcome);
      }
    });
    return () => this.#waits.forget(wait);
  }

  awaitRun(job: JobName, runStamp: Stamp, limitMs: number, done: Done<Stamp>): () => void {
    if (this.#hasTooManyWaits(done)) return () => undefined;
    return this.#waits.awaitEnd(job, runStamp, limitMs, () => done({ ok: true, value: runStamp }));
  }

  importRecords(source: ImportSource, items: readonly ImportItem[], done: Done<readonly ImportRefusal[]>): void {
    const command: Command = { type: 'import', nowMs: this.#context.wallNow(), ...source, items };
    const ended = (outcome: ProposalOutcome): void => done(refusalsOf(resultOfProposal(outcome)));
    const signed = { ...command, ...this.#signatureWithFormer };
    const giveUp = this.#proposer.propose(signed, ended, { timeoutMs: limits.importTimeoutMs });
    this.#giveUps?.push(giveUp);
  }

  stop({ job, stamp, node }: AttemptRecord, awaitEnd: boolean, done: Done<null>): () => void {
    let isGivenUp = false;
    let giveUp = (): void => {
      isGivenUp = true;
    };
    if (awaitEnd && this.#hasTooManyWaits(done)) return giveUp;
    const nowNs = this.#context.wallNowNs();
    this.#proposer.propose({ type: 'stop', nowNs, job, stamp, node, ...this.#signature }, (outcome) => {
      const stopped = doneOf(outcome);
      const id = attemptIdOf(stamp, node);
      // The attempt may have ended already. Its end is only reported once, so a request that only begins to wait now
      // would wait forever.
      const runs = this.#state.attempt(job, id)?.state.result === 'running';
      if (!stopped.ok || !awaitEnd || !runs) done(stopped);
      else if (!isGivenUp) giveUp = this.#attemptWaits.begin(job, id, () => done(stopped));
    });
    return () => giveUp();
  }

  /**
   * The name and IP address of the client that changes a job. `keepsFormer` means that the previous settings of the job
   * are stored too.
   */
  get #signatureWithFormer(): Pick<Command, 'by' | 'keepsFormer'> {
    const signature = this.#signature;
    return signature.by === undefined ? signature : { ...signature, keepsFormer: true };
  }

  /** The name and IP address of the client that makes the change. Empty if the server itself makes it. */
  get #signature(): { readonly by?: Requester } {
    return this.#by === null ? {} : { by: this.#by };
  }

  #hasTooManyWaits(done: Done<never>): boolean {
    if (this.#waits.size + this.#attemptWaits.size < limits.maxRunWaiters) return false;
    done(failure('overloaded', 'Too many requests are waiting for the end of a run.'));
    return true;
  }

  #run({ name, tags, input, key, permission }: ManualRunRequest, done: Done<Stamp>): void {
    const given = {
      ...(input === undefined ? {} : { input }),
      ...(key === undefined ? {} : { key }),
      ...(permission === undefined ? {} : { permission }),
    };
    this.#pace(
      (ended) => this.#proposer.run({ name, tags, ...this.#signature, notesRefusal: true, ...given }, ended),
      groupOf,
      done,
    );
  }

  #propose<Value>(command: Command, read: (outcome: ProposalOutcome) => Result<Value>, done: Done<Value>): void {
    const changesJobs = jobCommands.has(command.type);
    const signature = changesJobs ? this.#signatureWithFormer : this.#signature;
    this.#pace(
      (ended) => {
        if (this.#isGone) return ended({ type: 'refused', reason: 'overloaded' });
        const giveUp = this.#proposer.propose({ ...command, ...signature }, ended);
        this.#giveUps?.push(giveUp);
      },
      read,
      done,
    );
  }

  /** Calls `begin` to propose a command, when there is capacity. */
  #pace<Value>(
    begin: (ended: (outcome: ProposalOutcome) => void) => void,
    read: (outcome: ProposalOutcome) => Result<Value>,
    done: Done<Value>,
  ): void {
    const attempt = (ended: () => void): void =>
      begin((outcome) => {
        ended();
        done(read(outcome));
      });
    const { priority, bytes } = this.#load;
    this.#lanes.of(priority).submit(attempt, () => done(tooManyWrites), bytes);
  }
}

/** The commands that change jobs, so that the previous settings of these jobs are stored too. */
const jobCommands: ReadonlySet<Command['type']> = new Set([
  'setJob',
  'setDisabled',
  'deleteJob',
  'renameJob',
  'beginCrontabSwitch',
  'endCrontabSwitch',
]);

const tooManyWrites = failure('overloaded', 'Too many changes are waiting: try again in a moment.');

function jobOf(outcome: ProposalOutcome): Result<JobRecord> {
  const applied = resultOfProposal(outcome);
  if (!applied.ok) return applied;
  assert(applied.value.type === 'job', 'the result of a job command must contain the job');
  return { ok: true, value: applied.value.job };
}

function groupOf(outcome: ProposalOutcome): Result<Stamp> {
  const applied = resultOfProposal(outcome);
  if (!applied.ok) return applied;
  assert(applied.value.type === 'launched', 'the result of a run command must contain the launch');
  return { ok: true, value: applied.value.runStamp };
}

function refusalsOf(outcome: Result<CommandResult>): Result<readonly ImportRefusal[]> {
  if (!outcome.ok) return outcome;
  assert(outcome.value.type === 'imported', 'the result of an import must list the rejected items');
  return { ok: true, value: outcome.value.refusals };
}

function doneOf(outcome: ProposalOutcome): Result<null> {
  const applied = resultOfProposal(outcome);
  return applied.ok ? { ok: true, value: null } : applied;
}
