import type { CommittedEntry } from '../../../actors/log/protocol.ts';
import { definition } from '../../../actors/state/actor.ts';
import type { StateCommand } from '../../../actors/state/protocol.ts';
import { epoch, jobName, logIndex, nodeName, term, wallNsOf } from '../../../src/common/units.ts';
import { localRef } from '../../../src/runtime/types.ts';
import type { Origin } from '../../../src/state/machine/command-results.ts';
import type { Command as JobCommand } from '../../../src/state/machine/commands.ts';
import { tableKey } from '../../../src/state/machine/keys.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import { StateReader } from '../../../src/state/machine/state-reader.ts';
import { StoreFull } from '../../../src/store/port.ts';
import { ActorHarness } from '../fakes/fake-context.ts';
import { type MemoryStore, MemoryStores } from '../fakes/memory-store.ts';
import { submitted, T0 } from '../state/state-harness.ts';
import { runLine } from './script-files.ts';

type Command = (script: StateScript, words: readonly string[]) => void;

const node = nodeName('n0');

/** The commands of the tests in test/interaction/state, one per line. */
const commands: Readonly<Record<string, Command>> = {
  /**
   * commit ENTRY...: the log sends new entries, all at the same time. An entry is `barrier` (a new leader), `set:JOB`,
   * `run:JOB`, `again` (the previous command is sent twice), `check` (the command that the state has
   * proposed) or `unreadable`.
   */
  commit: (script, words) => script.commit(words),
  /** resend INDEX: the log sends all entries from this one on. */
  resend: (script, [index]) => script.resend(Number(index)),
  /** skip: an entry gets lost between the log and the state. */
  skip: (script) => script.skip(),
  /** flush: completes the pending writes to the disk. */
  flush: (script) => script.store.flush(),
  pass: (script, [duration]) => script.actor.advance(Number(duration)),
  /** restart: restarts the actor. Changes that are visible remain. */
  restart: (script) => script.start(),
  /** another [INDEX]: another server applies the same log, but with a different command at INDEX. */
  another: (script, [index]) => script.startAnother(Number(index)),
  /** lead: this server becomes the leader. */
  lead: (script) => script.lead(true, 0),
  /** committed INDEX: the log has found out that all entries up to this one are committed. This server doesn't lead. */
  committed: (script, [index]) => script.lead(false, Number(index)),
  /** disk full|broken|fine */
  disk: (script, [condition]) => {
    const failures = { full: new StoreFull('no space'), broken: new Error('input/output error') };
    script.store.failure = condition === 'full' || condition === 'broken' ? failures[condition] : null;
  },
  /** watch [schedules|work]: subscribes to changes. */
  watch: (script, [of]) => {
    const watcher = localRef('watcher');
    script.actor.deliver({ type: 'watchState', watcher, ...(of === 'schedules' || of === 'work' ? { of } : {}) });
  },
  /** damage JOB: changes a byte of the stored job. */
  damage: (script, [name = '']) => script.damage(name),
  jobs: (script) => script.showJobs(),
};

/** The `state` actor with stores in memory. The script takes the place of the log. */
export class StateScript {
  actor = new ActorHarness<StateCommand>('state');
  #stores = new MemoryStores();
  #log: CommittedEntry[] = [];
  #proposed: Uint8Array | null = null;
  #isReady = false;
  #result: string[] = [];

  constructor() {
    this.start();
    this.actor.takeMessages();
  }

  get store(): MemoryStore {
    return this.#stores.open('state');
  }

  play(line: string): readonly string[] {
    this.#result = [];
    runLine(commands, this, line);
    this.#showMessages();
    return this.#result;
  }

  start(): void {
    this.actor = new ActorHarness('state');
    this.actor.start(definition, { nodeName: node }, { store: this.#stores });
    this.actor.peerStarted('log');
  }

  startAnother(differsAt: number): void {
    this.#stores = new MemoryStores();
    this.start();
    const entries = this.#log.map((entry) =>
      entry.index === differsAt ? this.#entry(entry.index, setJob('other')) : entry,
    );
    this.actor.deliver({ type: 'committed', entries });
    this.store.settle();
    this.actor.takeMessages();
  }

  lead(isLeader: boolean, readableFrom: number): void {
    const place = { barrier: logIndex(0), readableFrom: logIndex(readableFrom) };
    this.actor.deliver({ type: 'leadership', term: term(1), leader: node, isLeader, ...place });
  }

  commit(words: readonly string[]): void {
    const from = this.#log.length + 1;
    for (const word of words) this.#log.push(this.#entryOf(word));
    this.resend(from);
  }

  skip(): void {
    this.#log.push(this.#entryOf('barrier'));
  }

  resend(from: number): void {
    try {
      this.actor.deliver({ type: 'committed', entries: this.#log.slice(from - 1) });
    } catch (error) {
      this.#result.push(`fails: ${(error as Error).message}`);
    }
  }

  #entryOf(word: string): CommittedEntry {
    const index = logIndex(this.#log.length + 1);
    const [type, name = ''] = word.split(':');
    if (type === 'barrier') return { index, term: term(1), entry: new Uint8Array() };
    if (type === 'unreadable') return { index, term: term(1), entry: Uint8Array.of(0x91, 0x07) };
    if (type === 'again') return { index, term: term(1), entry: this.#log.at(-1)?.entry ?? new Uint8Array() };
    if (type === 'check') {
      if (this.#proposed === null) throw new Error('the state has proposed no check');
      return { index, term: term(1), entry: this.#proposed };
    }
    if (type === 'set') return this.#entry(index, setJob(name));
    const targets = [{ node, epoch: epoch(1) }];
    return this.#entry(index, { type: 'run', nowNs: wallNsOf(T0), name: jobName(name), targets });
  }

  #entry(index: CommittedEntry['index'], command: JobCommand): CommittedEntry {
    const origin: Origin = { node, actor: 'api', epoch: 3, sequence: index };
    return { index, term: term(1), entry: encodeEntry(origin, command) };
  }

  damage(name: string): void {
    const key = tableKey('jobs', name);
    const stored = this.store.get(key) ?? new Uint8Array();
    this.store.publish([
      { key, value: Buffer.from(Buffer.from(stored).toString('latin1').replace('true', 'trux'), 'latin1') },
    ]);
  }

  showJobs(): void {
    const reader = new StateReader(this.store);
    const names: string[] = [];
    reader.eachJob(({ name }) => names.push(name));
    this.#result.push(`${names.join(', ') || 'none'}, applied to ${reader.appliedIndex()}`);
  }

  #showMessages(): void {
    for (const { to, message } of this.actor.sent.splice(0)) {
      const { type, ...fields } = message as Message;
      if (type === 'propose') this.#proposed = fields.entry as Uint8Array;
      if (type === 'watchLeadership') continue;
      const shown = ['after', 'sequence', 'index', 'appliedIndex', 'durable'].flatMap((name) =>
        fields[name] === undefined ? [] : [`${name} ${fields[name]}`],
      );
      const changes = (fields.changes as readonly Message[] | undefined)?.map((change) => change.type);
      this.#result.push([`to ${to.actor}: ${type}`, ...shown, ...(changes ?? [])].join(' '));
    }
    const { isReady } = this.actor;
    if (isReady && !this.#isReady) this.#result.push('ready for readers');
    this.#isReady = isReady;
    const stop = this.actor.takeStop();
    if (stop !== null) this.#result.push(stop.replaceAll(/[0-9a-f]{16}/g, '…'));
  }
}

interface Message {
  readonly type: string;
  readonly [key: string]: unknown;
}

const setJob = (name: string): JobCommand => ({ type: 'setJob', nowMs: T0, job: submitted(name), next: null });
