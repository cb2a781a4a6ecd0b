import type { MembershipChange } from '../../../actors/log/core/configuration.ts';
import type { RaftEffect, RaftInput } from '../../../actors/log/core/io.ts';
import type { Entry, RaftMessage } from '../../../actors/log/core/types.ts';
import { decodeServers, type Server, voterId } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type MonoMs, monoMs, term } from '../../../src/common/units.ts';
import { RaftCluster } from '../cluster/raft-cluster.ts';
import { payloadText, RaftVoter, textPayload } from '../cluster/raft-voter.ts';
import { runLine } from './script-files.ts';

type Command = (script: RaftScript, words: readonly string[]) => readonly string[];

/**
 * The commands of the tests in test/interaction/raft, one per line. Each returns the lines that must be below it in the
 * file.
 */
const commands: Readonly<Record<string, Command>> = {
  /** voters NAME...: creates a new cluster with these voters, whose disks are empty. */
  voters: (script, names) => script.boot(names),
  /** tick: advances the time to the next deadline, and notifies the voters that waited for it. */
  tick: (script) => script.tick(),
  /** sleep MS: advances the time, but notifies nobody, as if all servers had been suspended. */
  sleep: (script, [duration]) => [`at ${script.sleep(Number(duration))} ms`],
  /** propose VOTER TEXT...: proposes one entry for each text, all at the same time. */
  propose: (script, [name, ...texts]) => script.step(name, { type: 'propose', payloads: texts.map(textPayload) }),
  /** propose-unhurried VOTER TEXT...: like `propose`, but nobody waits for these entries on a follower. */
  'propose-unhurried': (script, [name, ...texts]) =>
    script.step(name, { type: 'propose', payloads: texts.map(textPayload), canWait: true }),
  /** urgent VOTER: shows up to which entry the voter must apply its log without delay. */
  urgent: (script, [name]) => {
    const { urgentIndex, commitIndex } = script.voter(name).core;
    return [`${name}: urgent to ${urgentIndex}, committed ${commitIndex}`];
  },
  /** flush VOTER [COUNT]: makes the oldest appends durable. Default: all. */
  flush: (script, [name, count]) => script.flush(name, count === undefined ? Number.POSITIVE_INFINITY : Number(count)),
  /** full VOTER: lets the oldest append fail because the disk is full. */
  full: (script, [name]) => script.fail(name),
  /** crash VOTER: stops the voter, until `restart`. Only the data on its disk remains. */
  crash: (script, [name]) => script.crash(name),
  /** restart VOTER: stops the voter if it is running, and starts it again. */
  restart: (script, [name]) => script.restart(name),
  /** save VOTER: copies the disk of the voter. */
  save: (script, [name]) => script.save(name),
  /** restore VOTER: replaces the disk of the voter with the copy, and restarts the voter. */
  restore: (script, [name]) => script.restore(name),
  /** deliver [to VOTER] [without VOTER...]: delivers all messages, or only those to one voter. */
  deliver: (script, words) => script.deliver(cutIn(words), words[0] === 'to' ? words[1] : undefined),
  /** lose: all messages that have not arrived are lost. */
  lose: (script) => script.lose(),
  /**
   * settle [without VOTER...]: delivers all messages and flushes all appends, until there are none left. Messages from
   * and to the voters after `without` are lost.
   */
  settle: (script, words) => script.settle(cutIn(words)),
  /** pass MS [without VOTER...]: lets time pass. All messages and flushes are completed immediately. */
  pass: (script, [duration, ...words]) => script.pass(Number(duration), cutIn(words)),
  /** campaign VOTER: only this voter notices that it has not heard from a leader for a while. */
  campaign: (script, [name]) => script.campaign(name),
  /** elect VOTER [without VOTER...]: lets this voter start elections until it leads. */
  elect: (script, [name, ...words]) => script.elect(name, cutIn(words)),
  /** compact VOTER: deletes all committed entries, on disk and in memory. */
  compact: (script, [name]) => script.compact(name),
  /** snapshot VOTER INDEX: creates a snapshot of the voter's own entries up to this index. */
  snapshot: (script, [name, index]) => script.snapshot(name, logIndex(Number(index))),
  /** install VOTER: installs the snapshot that the leader has sent to this voter, or that `snapshot` has created. */
  install: (script, [name]) => script.installSnapshot(name),
  /** newcomer NAME: adds a server with an empty disk, which doesn't belong to the cluster. */
  newcomer: (script, [name = '']) => script.add(name),
  /** addLearner|promote|remove VOTER ID: requests VOTER to change the members of the cluster. */
  addLearner: (script, [name, id = '']) =>
    script.change(name, { type: 'addLearner', id: voterId(id), name: `node-${id}` }),
  promote: (script, [name, id = '']) => script.change(name, { type: 'promote', id: voterId(id) }),
  remove: (script, [name, id = '']) => script.change(name, { type: 'remove', id: voterId(id) }),
  /** levels VOTER LEVEL ID...: records which commands these servers can read. */
  levels: (script, [name, level, ...ids]) =>
    script.change(name, { type: 'setLevels', levels: new Map(ids.map((id) => [voterId(id), Number(level)])) }),
  /** members VOTER: shows the members of the cluster that the voter knows, and the progress of its followers. */
  members: (script, [name]) => script.members(name),
  read: (script, [name, id]) => script.step(name, { type: 'readIndex', id: Number(id) }),
  /** transfer VOTER TO: the leader hands its leadership to another voter. */
  transfer: (script, [name, to = '']) => script.step(name, { type: 'transferLeadership', to: voterId(to) }),
  /** raise VOTER TERM: the leader learns that other nodes have already seen this term. */
  raise: (script, [name, seen]) => script.step(name, { type: 'raiseTerm', term: term(Number(seen)) }),
  /** disconnect VOTER PEER: the voter notices that its connection to another server was reset. */
  disconnect: (script, [name, peer = '']) => script.step(name, { type: 'peerLost', peer: voterId(peer) }),
  /** disk VOTER: shows the contents of the disk. */
  disk: (script, [name]) => script.disk(name),
  status: (script) => script.status(),
};

/** Returns the names after `without`. */
const cutIn = (words: readonly string[]): readonly string[] =>
  words.includes('without') ? words.slice(words.indexOf('without') + 1) : [];

type Untimed<Input> = Input extends RaftInput ? Omit<Input, 'now'> : never;

/** What `settle`, `pass` and `elect` show. */
const notable = /^\w+: (?:leads|follows|dropped|readReady|readRefused|snapshot|entriesForgotten)/;

/** Runs the commands of an interaction test. Results have one line for each effect. */
export class RaftScript {
  #cluster = new RaftCluster([]);
  #savedDisk: () => void = () => undefined;

  play(line: string): readonly string[] {
    const lines = runLine(commands, this, line);
    this.#cluster.judgeElections();
    return lines;
  }

  boot(names: readonly string[]): readonly string[] {
    this.#cluster = new RaftCluster([]);
    for (const name of names) this.add(name, names);
    return [];
  }

  add(name: string, founders: readonly string[] = []): readonly string[] {
    const { voters } = this.#cluster;
    voters.set(voterId(name), new RaftVoter(name, founders, undefined, voters.size));
    return [];
  }

  change(name: string | undefined, change: MembershipChange): readonly string[] {
    return this.step(name, { type: 'changeMembers', change });
  }

  voter(name: string | undefined): RaftVoter {
    const voter = this.#cluster.voters.get(voterId(name ?? ''));
    if (voter === undefined) throw new Error(`unknown voter ${name}`);
    return voter;
  }

  step(name: string | undefined, input: Untimed<RaftInput>): readonly string[] {
    const voter = this.voter(name);
    return show(voter, this.#cluster.step(voter, { ...input, now: this.#cluster.now }));
  }

  tick(): readonly string[] {
    const next = this.#nextDeadline();
    if (next === Number.POSITIVE_INFINITY) return ['nobody waits for anything'];
    const now = this.sleep(Math.max(0, next - this.#cluster.now));
    const due = this.#cluster.up.filter((voter) => (voter.core.nextDeadline() ?? now + 1) <= now);
    return [`at ${now} ms`, ...due.flatMap((voter) => this.step(voter.id, { type: 'tick' }))];
  }

  #nextDeadline(): number {
    return Math.min(...this.#cluster.up.map((voter) => voter.core.nextDeadline() ?? Number.POSITIVE_INFINITY));
  }

  sleep(durationMs: number): MonoMs {
    this.#cluster.now = monoMs(this.#cluster.now + durationMs);
    return this.#cluster.now;
  }

  pass(durationMs: number, cut: readonly string[]): readonly string[] {
    const untilMs = this.#cluster.now + durationMs;
    const lines: string[] = [];
    while (this.#nextDeadline() <= untilMs) lines.push(...this.tick(), ...this.settle(cut));
    this.sleep(untilMs - this.#cluster.now);
    return lines.filter((line) => notable.test(line));
  }

  campaign(name: string | undefined): readonly string[] {
    const { core, config } = this.voter(name);
    // The others have not heard from their leader for an election timeout, so they may vote.
    this.sleep(Math.max(config.electionTimeoutMs, (core.nextDeadline() ?? 0) - this.#cluster.now));
    return this.step(name, { type: 'tick' });
  }

  elect(name: string | undefined, cut: readonly string[]): readonly string[] {
    const { core } = this.voter(name);
    const lines: string[] = [];
    for (let attempt = 0; attempt < 4 && !core.leadership.isLeader; attempt += 1)
      lines.push(...this.campaign(name), ...this.settle(cut));
    return lines.filter((line) => notable.test(line) && !line.includes(': follows'));
  }

  flush(name: string | undefined, count: number): readonly string[] {
    const voter = this.voter(name);
    const lines: string[] = [];
    for (let done = 0; done < count && voter.pending.length > 0; done += 1)
      lines.push(...show(voter, this.#cluster.flush(voter)));
    return lines;
  }

  fail(name: string | undefined): readonly string[] {
    const voter = this.voter(name);
    return show(voter, this.#cluster.refuseFlush(voter));
  }

  crash(name: string | undefined): readonly string[] {
    const voter = this.voter(name);
    const lost = voter.pending.map((append) => `${voter.id}: append ${append.id} is lost`);
    this.#cluster.crash(voter);
    return lost;
  }

  restart(name: string | undefined): readonly string[] {
    const lost = this.crash(name);
    this.#cluster.restart(this.voter(name));
    return lost;
  }

  save(name: string | undefined): readonly string[] {
    this.#savedDisk = this.voter(name).disk.image();
    return [];
  }

  restore(name: string | undefined): readonly string[] {
    this.crash(name);
    this.#savedDisk();
    return this.restart(name);
  }

  lose(): readonly string[] {
    this.#cluster.network = [];
    return [];
  }

  /** Messages from and to the servers in `cut` are lost. */
  deliver(cut: readonly string[], to?: string): readonly string[] {
    const isChosen = (message: RaftMessage): boolean => to === undefined || message.to === to;
    const messages = this.#cluster.network.filter(isChosen);
    this.#cluster.network = this.#cluster.network.filter((message) => !isChosen(message));
    const isUp = (id: string): boolean => this.#cluster.up.some((voter) => voter.id === id);
    return messages
      .filter((message) => isUp(message.to) && !cut.includes(message.from) && !cut.includes(message.to))
      .flatMap((message) => this.step(message.to, { type: 'message', message: structuredClone(message) }));
  }

  settle(cut: readonly string[]): readonly string[] {
    const lines: string[] = [];
    while (this.#cluster.network.length > 0 || this.#cluster.up.some((voter) => voter.pending.length > 0)) {
      lines.push(...this.deliver(cut));
      for (const voter of this.#cluster.up) lines.push(...this.flush(voter.id, Number.POSITIVE_INFINITY));
    }
    return lines.filter((line) => notable.test(line));
  }

  compact(name: string | undefined): readonly string[] {
    this.#cluster.compact(this.voter(name));
    return [];
  }

  snapshot(name: string | undefined, index: LogIndex): readonly string[] {
    const voter = this.voter(name);
    const snapshot = voter.core.snapshotAt(index);
    if (snapshot === null) return ['not possible'];
    this.#cluster.snapshots.set(voter.id, snapshot);
    return [];
  }

  installSnapshot(name: string | undefined): readonly string[] {
    const voter = this.voter(name);
    return show(voter, this.#cluster.installSnapshot(voter));
  }

  disk(name: string | undefined): readonly string[] {
    const { hardState, base, baseTerm, entries } = this.voter(name).disk;
    const state =
      hardState === null
        ? 'no hard state'
        : `term ${hardState.term} vote ${hardState.vote ?? '-'} commit ${hardState.commit} last ${hardState.last}`;
    const before = base === 0 ? [] : [`compacted to ${base}, of term ${baseTerm}`];
    const log = entries.map((entry) => `${entry.index}/${entry.term} ${describeEntry(entry)}`);
    return [state, ...before, ...log];
  }

  status(): readonly string[] {
    return this.#cluster.up.map(({ id, core, pending }) => {
      const { leader, isLeader } = core.leadership;
      const role = isLeader ? 'leads' : `follows ${leader ?? 'nobody'}`;
      return `${id}: term ${core.term} ${role}, log to ${core.lastIndex}, committed ${core.commitIndex}, ${pending.length} unflushed`;
    });
  }

  members(name: string | undefined): readonly string[] {
    const { membership, followers } = this.voter(name).core;
    const progress = followers.map(({ id, match, isCaughtUp }) => `${id} has ${match}${isCaughtUp ? '' : ', behind'}`);
    return [describeServers(membership.servers), ...progress];
  }
}

const show = (voter: RaftVoter, effects: readonly RaftEffect[]): readonly string[] =>
  effects.map((effect) => `${voter.id}: ${describeEffect(effect)}`);

/** Lists the IDs of servers, with their levels, if these are known. Learners are in parentheses. */
const describeServers = (servers: readonly Server[]): string =>
  servers
    .map(({ id, votes, level }) => [id, votes, level === undefined ? '' : `:${level}`] as const)
    .map(([id, votes, level]) => (votes ? `${id}${level}` : `(${id}${level})`))
    .join(' ');

function describeEntry(entry: Entry): string {
  if (entry.kind === 'configuration') return `[${describeServers(decodeServers(entry.payload))}]`;
  return payloadText(entry) || entry.kind;
}

function describeEffect(effect: RaftEffect): string {
  switch (effect.type) {
    case 'append': {
      const entries = effect.entries.map((entry) => ` ${entry.index}/${entry.term}:${describeEntry(entry)}`);
      const { hardState } = effect;
      const state = hardState === null ? '' : ` {term ${hardState.term} vote ${hardState.vote ?? '-'}}`;
      const then = effect.thenSend.map((message) => ` then ${describeMessage(message)}`);
      return `append ${effect.id}${state}${entries.join('')}${then.join('')}`;
    }
    case 'send':
      return `send ${describeMessage(effect.message)}`;
    case 'leadership': {
      const { isLeader, leader, term: inTerm, barrier } = effect;
      return isLeader
        ? `leads term ${inTerm} from entry ${barrier}`
        : `follows ${leader ?? 'nobody'} in term ${inTerm}`;
    }
    case 'membership': {
      const isCommitted = effect.isCommitted ? 'committed' : 'uncommitted';
      return `membership ${isCommitted} index ${effect.index} ${describeServers(effect.servers)}`;
    }
    default: {
      const { type, ...rest } = effect;
      const fields = Object.entries(rest).map(([key, value]) => `${key} ${value}`);
      return `${type} ${fields.join(' ')}`;
    }
  }
}

function describeMessage(message: RaftMessage): string {
  const { type, from: _, to, ...rest } = message;
  // The last urgent entry is only shown if the message contains or commits later ones.
  const last =
    'commit' in message ? Math.max(message.commit, ('entries' in message && message.entries.at(-1)?.index) || 0) : 0;
  const shown = Object.entries(rest).filter(([key, value]) => key !== 'urgent' || Number(value) < last);
  const fields = shown.map(([key, value]) =>
    key === 'entries'
      ? `entries ${(value as { index: number }[]).map(({ index }) => index).join(',') || '-'}`
      : `${key} ${value}`,
  );
  return `${type}→${to} ${fields.join(' ')}`;
}
