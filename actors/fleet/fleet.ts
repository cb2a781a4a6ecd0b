import { assertNever } from '../../src/common/assert.ts';
import { type NodeName, nodeName, type WallMs } from '../../src/common/units.ts';
import type { MovedLines } from '../../src/importers/crontab/reported-lines.ts';
import type { Context, Logger, Replies } from '../../src/runtime/types.ts';
import type { CrontabSwitch } from '../../src/state/crontabs/crontab-switches.ts';
import { managesCrontabs, openSwitches } from '../../src/state/crontabs/managed-hosts.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import type { Command } from '../../src/state/machine/commands.ts';
import type { StateReads } from '../../src/state/machine/state-reader.ts';
import type { CrontabsCommand, CrontabsReply, ListedLines } from '../crontabs/protocol.ts';
import type { ProposalOutcome } from '../log/client.ts';
import type { Member } from '../membership/protocol.ts';
import { AbandonedSwitches, endOfSwitch, lineOf } from './core/switches.ts';
import type { FleetRequest, HostEvent, HostLines, SwitchEnd, WatchedHost } from './protocol.ts';

/** Agents look for the files of all lines, and stop looking after 15 s. */
const REPORT_MS = 30_000;
const LIST_MS = 10_000;
/** Agents wait up to 13 s until cron doesn't read the crontabs. */
const MOVE_MS = 30_000;
/** How often each host is asked whether its crontabs have changed, in seconds. */
const LOOK_SECONDS = 60;

interface Needs {
  readonly context: Pick<Context<never>, 'ask'> & { readonly log: Pick<Logger, 'info'> };
  readonly nodeName: NodeName;
  readonly state: Pick<StateReads, 'job' | 'list'>;
  readonly rules: Pick<JobRules, 'next'>;
  readonly nowMs: () => WallMs;
  readonly propose: (command: Command, done: (outcome: ProposalOutcome) => void) => void;
  readonly publish: (event: HostEvent) => void;
}

/** The crontabs of all hosts whose nodes have the setting `manage-crontabs`. */
export class Fleet {
  readonly #needs: Needs;
  readonly #watched = new Map<NodeName, WatchedHost>();
  readonly #abandoned = new AbandonedSwitches();
  readonly #reading = new Set<NodeName>();
  readonly #moving = new Set<string>();
  #second = 0;

  constructor(needs: Needs) {
    this.#needs = needs;
  }

  /** Publishes all known lines, for a new subscriber. */
  publishAll(): void {
    for (const [node, host] of this.#watched) this.#needs.publish({ type: 'hostRead', node, host });
  }

  /** Looks for changed crontabs. The leader also continues moves that were interrupted. Must be called every second. */
  look(members: readonly Pick<Member, 'name' | 'status' | 'tags'>[], isLeader: boolean): void {
    const { context, state, nowMs } = this.#needs;
    this.#second = (this.#second + 1) % LOOK_SECONDS;
    const hosts = members.filter(managesCrontabs);
    const names = new Set(hosts.map(({ name }) => name));
    for (const node of this.#watched.keys()) if (!names.has(node)) this.#set(node, null);
    for (const [index, { name, status }] of hosts.entries()) {
      const isDue = index % LOOK_SECONDS === this.#second || !this.#watched.has(name);
      if (status === 'alive' && isDue) this.#read(name);
    }
    if (!isLeader) return;
    for (const move of this.#abandoned.find(openSwitches(state), nowMs())) {
      const { node } = move;
      if (this.#moving.has(node) || !members.some(({ name, status }) => name === node && status === 'alive')) continue;
      this.#complete(move, (end) => {
        if (end?.outcome.type === 'applied')
          context.log.info('completed a move of crontab lines that was interrupted', { node });
      });
    }
  }

  handle(request: FleetRequest, reply: (reply: CrontabsReply | HostLines | SwitchEnd | null) => void): void {
    switch (request.type) {
      case 'reportHost':
        this.#ask<CrontabsReply>(request.node, { type: 'reportCrontabs', jobs: request.jobs }, REPORT_MS, reply);
        return;
      case 'listHost':
        this.#list(request.node, (listed) =>
          reply(listed === null ? null : { lines: listed.lines ?? this.#watched.get(request.node)?.lines ?? null }),
        );
        return;
      case 'completeSwitch':
        this.#complete(request.begun, reply);
        return;
      default:
        assertNever(request);
    }
  }

  #set(node: NodeName, host: WatchedHost | null): void {
    if (host === null) this.#watched.delete(node);
    else this.#watched.set(node, host);
    this.#needs.publish({ type: 'hostRead', node, host });
  }

  #read(node: NodeName): void {
    if (this.#reading.has(node)) return;
    this.#reading.add(node);
    const atMs = this.#needs.nowMs();
    this.#list(node, (listed) => {
      this.#reading.delete(node);
      if (listed === null) return;
      // If the crontabs can't be read, the node is only asked again after a minute.
      this.#set(node, { atMs, version: listed.version, lines: listed.lines ?? this.#watched.get(node)?.lines ?? [] });
    });
  }

  #list(node: NodeName, done: (listed: ListedLines | null) => void): void {
    this.#ask(node, { type: 'listLines', known: this.#watched.get(node)?.version ?? '' }, LIST_MS, done);
  }

  #complete(move: CrontabSwitch, done: (end: SwitchEnd | null) => void): void {
    const { state, rules, nowMs, propose } = this.#needs;
    const { node, to } = move;
    const jobs = move.jobs.flatMap((name) => state.job(name) ?? []);
    const lines = to === 'cron' ? [] : jobs.flatMap((job) => lineOf(node, job) ?? []);
    const ended = (end: SwitchEnd | null): void => {
      this.#moving.delete(node);
      done(end);
    };
    this.#moving.add(node);
    this.#ask<MovedLines>(node, { type: 'moveLines', to, lines }, MOVE_MS, (moved) => {
      if (moved === null) ended(null);
      else
        propose(endOfSwitch(move, jobs, moved, rules, nowMs()), (outcome) => {
          this.#set(nodeName(node), null);
          ended({ moved, outcome });
        });
    });
  }

  /** Passes null to `done` if the host doesn't respond. */
  #ask<Reply>(
    node: string,
    message: CrontabsCommand & Replies<Reply>,
    timeoutMs: number,
    done: (reply: Reply | null) => void,
  ): void {
    const crontabs = { actor: 'crontabs', node: node === this.#needs.nodeName ? null : node };
    this.#needs.context.ask<CrontabsCommand, Reply>(crontabs, message, timeoutMs, (outcome) =>
      done(outcome.ok ? outcome.reply : null),
    );
  }
}
