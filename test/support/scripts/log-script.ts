import { definition } from '../../../actors/log/actor.ts';
import type {
  CommittedEntry,
  LeadershipEvent,
  LogCommand,
  LogEvent,
  LogRefusal,
} from '../../../actors/log/protocol.ts';
import { entryKey } from '../../../actors/log/records.ts';
import { logIndex, nodeName } from '../../../src/common/units.ts';
import { localRef } from '../../../src/runtime/types.ts';
import { StoreFull } from '../../../src/store/port.ts';
import { ActorHarness } from '../fakes/fake-context.ts';
import { type MemoryStore, MemoryStores } from '../fakes/memory-store.ts';
import { runLine } from './script-files.ts';

type Command = (script: LogScript, words: readonly string[]) => void | Promise<void>;

/** The log retains the latest 3 entries, and deletes 2 older ones at a time. */
const retention = { retainedEntries: 3, retainedBytes: 100_000, compactedEntries: 2, compactedBytes: 100_000 };

/** The commands of the tests in test/interaction/log, one per line. */
const commands: Readonly<Record<string, Command>> = {
  /** start [joins]: starts the log. By default, the server founds a cluster. With `joins`, it waits for an invitation. */
  start: (script, [joins]) => script.start(joins !== 'joins'),
  /** new-disk: replaces the disk with an empty one. Must be followed by `start`. */
  'new-disk': (script) => script.replaceDisk(),
  /** crash: ends the log. What was not flushed is lost. */
  crash: (script) => script.store.crash(),
  /** propose TEXT...: proposes one command after the other. */
  propose: (script, texts) => script.propose(texts),
  /** flush: makes the current write durable. What arrives in the meantime is written afterwards. */
  flush: (script) => script.store.flush(),
  /** settle: flushes until nothing has to be written. */
  settle: (script) => script.store.settle(),
  /** applied INDEX [DURABLE]: the state has applied all entries up to INDEX, and written those up to DURABLE. */
  applied: (script, [index, durable = index]) => script.applied(Number(index), Number(durable)),
  /** follow INDEX: the state has restarted, and requests all entries after this one. */
  follow: (script, [index]) =>
    script.log.deliver({ type: 'follow', after: logIndex(Number(index)), follower: localRef('state') }),
  pass: (script, [duration]) => script.log.advance(Number(duration)),
  /** disk full|broken|fine: whether writes fail. */
  disk: (script, [condition]) => {
    const failures = { full: new StoreFull('no space'), broken: new Error('input/output error') };
    script.store.failure = condition === 'full' || condition === 'broken' ? failures[condition] : null;
  },
  /** stored: shows which entries are on the disk. */
  stored: (script) => script.showStored(),
};

/** The `log` actor of a single server, with a store in memory. The script takes the place of the state and the clients. */
export class LogScript {
  log = new ActorHarness<LogCommand>('log');
  #stores = new MemoryStores();
  readonly #proposed: string[] = [];
  #result: string[] = [];

  get store(): MemoryStore {
    return this.#stores.open('log');
  }

  play(line: string): readonly string[] {
    this.#result = [];
    runLine(commands, this, line);
    this.#showMessages();
    return this.#result;
  }

  replaceDisk(): void {
    this.#stores = new MemoryStores();
  }

  start(founds: boolean): void {
    this.store.crash();
    this.log = new ActorHarness('log');
    const cluster = { isAlone: founds, joins: !founds, expect: founds ? 1 : 0, region: 'global', raftMultiplier: 1 };
    const config = { nodeName: nodeName('n0'), ...cluster, untagged: 'all', retention } as const;
    this.log.start(definition, config, { store: this.#stores });
    this.log.deliver({ type: 'watchLeadership', watcher: localRef('watcher') });
  }

  propose(texts: readonly string[]): void {
    for (const text of texts) {
      const sequence = this.#proposed.push(text);
      const entry = new TextEncoder().encode(text);
      this.log.deliver({ type: 'propose', sequence, entry, purpose: 'change', refusals: localRef('proposer') });
    }
  }

  applied(index: number, durable: number): void {
    this.log.deliver({ type: 'applied', index: logIndex(index), durable: logIndex(durable), reusableBytes: 0 });
  }

  showStored(): void {
    const indexes = Array.from({ length: 100 }, (_, at) => at + 1);
    this.#result.push(indexes.filter((index) => this.store.get(entryKey(logIndex(index)))).join(' ') || 'none');
  }

  #showMessages(): void {
    for (const message of this.log.takeMessages<LogEvent | LeadershipEvent | LogRefusal>())
      this.#result.push(this.#describe(message));
    const stop = this.log.takeStop();
    if (stop !== null) this.#result.push(stop);
  }

  #describe(message: LogEvent | LeadershipEvent | LogRefusal): string {
    if (message.type === 'committed') return `to state: ${message.entries.map(entryText).join(', ')}`;
    if (message.type === 'proposalRefused') return `refused ${this.#proposed[message.sequence - 1]}: ${message.reason}`;
    if (message.type !== 'leadership') return (message as { readonly type: string }).type;
    return message.isLeader ? `leads term ${message.term}` : `term ${message.term}, no leader`;
  }
}

const entryText = ({ index, entry }: CommittedEntry): string =>
  `${index} ${new TextDecoder().decode(entry) || 'barrier'}`;
