import { type Epoch, epoch, monoMs } from '../../src/common/units.ts';
import type { Context } from '../../src/runtime/types.ts';
import type { Executor } from '../../src/state/jobs/executors.ts';
import type { WorkerEpoch } from '../../src/state/runs/attempts/node-messages.ts';
import { StoreFull } from '../../src/store/port.ts';
import { executorLimits } from './core/limits.ts';
import type { AdoptedAttempt, JournalContents } from './core/types.ts';
import { describeLack, type Journal, JournalInUse } from './journal.ts';
import type { Keepers } from './keeper/keepers.ts';
import type { ExecutorCommand } from './protocol.ts';

const limits = {
  /** Longest time that a starting node waits until processes left over from its previous run are killed. */
  orphanKillMs: 10_000,
} as const;

/** The result of a completed startup: the new epoch is stored, and the orphans of earlier epochs have been killed. */
export interface StartedEpoch extends WorkerEpoch {
  /** True if the journal had a wrong checksum, so that its later records are missing in `contents`. */
  readonly isJournalDamaged: boolean;
  /** What the previous process of this node has written to the journal. */
  readonly contents: JournalContents;
  readonly adopted: readonly AdoptedAttempt[];
}

export interface StartupPorts {
  readonly journal: Journal;
  readonly executors: ReadonlyMap<string, Executor>;
  readonly bootId: string;
  readonly keepers: Keepers | undefined;
}

/**
 * Prepares the node for running attempts: stores the new epoch, and kills job processes that survived the previous
 * process of the node, unless a keeper has them. Calls `done` once, in a turn of the actor (see
 * docs/internals/actor-runtime.md).
 */
export class ExecutorStartup {
  /**
   * True if the disk was full during the startup. The actor has then already reported that it is ready, although it
   * can't run jobs yet.
   */
  isDiskFull = false;
  readonly #context: Context<ExecutorCommand>;
  readonly #ports: StartupPorts;
  readonly #current: Omit<StartedEpoch, 'adopted'>;
  /** The attempts that have no result in the journal. */
  readonly #openIds: ReadonlySet<string>;
  #isStopping = false;
  readonly #done: (started: StartedEpoch) => void;
  readonly #broken: (error: Error) => void;
  readonly #awaited = new Set(['epoch', 'orphans']);

  constructor(
    context: Context<ExecutorCommand>,
    ports: StartupPorts,
    done: (started: StartedEpoch) => void,
    broken: (error: Error) => void,
  ) {
    const contents = ports.journal.read(ports.bootId);
    this.#context = context;
    this.#ports = ports;
    this.#broken = broken;
    const next = nextEpoch(contents.epoch, context.wallNow());
    const sameBoot = ports.bootId !== '' && contents.bootId === ports.bootId;
    const { damagedBytes } = ports.journal;
    const isJournalDamaged = damagedBytes > 0;
    if (isJournalDamaged)
      context.log.error(
        'the journal is damaged, so its last records are ignored, and attempts whose results they contain are recorded as lost. Unless the power has failed, check the disk',
        { ignoredBytes: damagedBytes },
      );
    const journalSince = sameBoot ? contents.since : next;
    this.#openIds = new Set(contents.entries.filter(({ end }) => end === null).map(({ id }) => id));
    this.#current = { epoch: next, sameBoot, journalSince, isJournalDamaged, contents };
    this.#done = done;
    this.#recordEpoch();
    this.#killOrphans(ports.executors);
  }

  /** Handles the timers `epoch` and `orphans`, and ignores all other timers. */
  timer(key: string): void {
    if (key === 'epoch') this.#recordEpoch();
    if (key !== 'orphans' || !this.#awaited.has('orphans')) return;
    this.#context.log.error("processes of an earlier run of this node couldn't be killed; starting anyway");
    this.#arrived('orphans');
  }

  /** Called when the node shuts down. The startup then stops waiting for free disk space. */
  stop(): void {
    this.#isStopping = true;
    if (this.#ports.journal.isFlushing) return;
    this.#context.disarm('epoch');
    this.#arrived('epoch');
  }

  #recordEpoch(): void {
    const { journal, bootId } = this.#ports;
    const { epoch, journalSince: since } = this.#current;
    journal.beginEpoch({ type: 'epoch', epoch, bootId, since }, (error) => {
      this.#context.enter(() => {
        const isFull = error instanceof StoreFull;
        if (error === null || (isFull && this.#isStopping)) this.#arrived('epoch');
        else if (isFull) this.#waitForSpace(error);
        else this.#broken(error);
      });
    });
  }

  /**
   * Called when the disk is full. The actor reports that it is ready, so that the rest of the node starts and users can
   * delete jobs to free space. Storing the epoch is tried again after a pause.
   */
  #waitForSpace(error: StoreFull): void {
    if (!this.isDiskFull) {
      const until = error instanceof JournalInUse ? 'it is closed' : 'there is free space';
      this.#context.log.error(`${describeLack(error)}: no jobs can be started until ${until}`);
      this.#context.ready();
    }
    this.isDiskFull = true;
    this.#context.arm('epoch', monoMs(this.#context.monoNow() + executorLimits.journalRetryMs));
  }

  /**
   * Kills the processes of attempts whose end is not in the journal. These attempts were running when the previous
   * process of this node ended.
   */
  #killOrphans(executors: ReadonlyMap<string, Executor>): void {
    const { keepers } = this.#ports;
    const interrupted = this.#current.contents.entries.filter(
      ({ id, end }) => end === null && keepers?.has(id) !== true,
    );
    let waitsFor = 1;
    const oneGone = (): void => {
      waitsFor -= 1;
      if (waitsFor > 0) return;
      this.#context.enter(() => this.#arrived('orphans'));
    };
    this.#context.arm('orphans', monoMs(this.#context.monoNow() + limits.orphanKillMs));
    for (const { id, executor, process } of interrupted) {
      const killer = executors.get(executor);
      // Attempts that run outside of the node have continued.
      if (killer?.release !== undefined) continue;
      this.#context.log.warn('an attempt was interrupted when the node stopped', { execution: id });
      if (killer?.killOrphan === undefined) continue;
      waitsFor += 1;
      killer.killOrphan(id, process, oneGone);
    }
    // The journal already has the results of these attempts, or has lost their entries.
    for (const { id } of keepers?.found().filter((found) => !this.#openIds.has(found.id)) ?? []) {
      waitsFor += 1;
      keepers?.discard(id, oneGone);
    }
    oneGone();
  }

  #arrived(what: 'epoch' | 'orphans'): void {
    if (what === 'orphans') this.#context.disarm('orphans');
    if (!this.#awaited.delete(what) || this.#awaited.size > 0) return;
    const adopted = this.#ports.keepers?.found().filter(({ id }) => this.#openIds.has(id)) ?? [];
    this.#done({ ...this.#current, adopted });
  }
}

/**
 * The next epoch is higher than the last one, and at least the current Unix time in seconds. So the epoch is new even
 * if the data directory was lost or restored from a backup. Otherwise, the node could accept a delayed message that was
 * meant for an earlier process.
 */
const nextEpoch = (last: Epoch, wallNowMs: number): Epoch => epoch(Math.max(last + 1, Math.floor(wallNowMs / 1000)));
