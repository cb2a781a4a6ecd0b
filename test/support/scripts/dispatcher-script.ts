import { definition } from '../../../actors/dispatcher/actor.ts';
import type { DispatcherCommand } from '../../../actors/dispatcher/protocol.ts';
import type { ExecutorCommand } from '../../../actors/executor/protocol.ts';
import type { LogCommand, RefusalReason } from '../../../actors/log/protocol.ts';
import type { ProcessorCommand } from '../../../actors/processor/protocol.ts';
import type { SchedulerCommand } from '../../../actors/scheduler/protocol.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import {
  type AttemptId,
  attemptIdOf,
  type JobName,
  jobName,
  monoMs,
  type Now,
  nodeName,
  type Stamp,
  stamp,
  type Term,
  term,
  wallMs,
} from '../../../src/common/units.ts';
import { goDurationMs } from '../../../src/encoding/go-text.ts';
import { localRef } from '../../../src/runtime/types.ts';
import { nextInstant } from '../../../src/schedule/schedule.ts';
import { jobSchedule } from '../../../src/state/jobs/job-schedule.ts';
import { type Change, isWorkChange } from '../../../src/state/machine/changes.ts';
import { decodeEntry } from '../../../src/state/machine/log-entries.ts';
import { neededTags } from '../../../src/state/nodes/targets.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';
import type { DueLaunch } from '../../../src/state/schedules/schedule-changes.ts';
import type { UntaggedRule } from '../../../src/state/settings/records.ts';
import { ActorHarness } from '../fakes/fake-context.ts';
import { MemoryStore } from '../fakes/memory-store.ts';
import { compiled } from '../state/schedules.ts';
import { StateHarness } from '../state/state-harness.ts';
import { JobScript, pauseOf, wordsOf } from './job-script.ts';
import { durationText, type NodeSurroundings, ScriptedNode } from './scripted-node.ts';

type Command = (script: DispatcherScript, words: readonly string[]) => void;

/**
 * The commands of the tests in test/interaction/dispatcher, one per line. All other commands are those of
 * test/interaction/jobs.
 */
const commands: Readonly<Record<string, Command>> = {
  /** cluster NODE... [TAG=VALUE...]: begins with a new cluster, which has these nodes and no jobs. */
  cluster: (script, words) => script.found(words),
  /** start NODE... [TAG=VALUE...]: starts the process of these nodes, for the first time or again. */
  start: (script, words) => script.start(words),
  /** kill NODE...: kills the process of these nodes, and the jobs that it runs. */
  kill: (script, nodes) => script.change(nodes, (node) => node.kill(false)),
  /** reboot NODE...: like `kill`, but the whole machine restarts. */
  reboot: (script, nodes) => script.change(nodes, (node) => node.kill(true)),
  /** shut-down NODE...: stops these nodes, as a signal does. They continue their jobs for up to an hour. */
  'shut-down': (script, nodes) => script.change(nodes, (node) => node.shutDown()),
  /** remove NODE...: removes these nodes from the list of members. They aren't expected to return. */
  remove: (script, nodes) =>
    script.change(nodes, (node) => {
      node.hasLeft = true;
    }),
  /** cut NODE...: breaks the connection between the leader and these nodes. Other servers can still reach them. */
  cut: (script, nodes) =>
    script.change(nodes, (node) => {
      node.hasLink = false;
    }),
  /** connect NODE...: restores the connection. */
  connect: (script, nodes) =>
    script.change(nodes, (node) => {
      node.hasLink = true;
    }),
  /** freeze NODE...: suspends the process of these nodes. Their connections remain open. */
  freeze: (script, nodes) => script.change(nodes, (node) => node.freeze()),
  thaw: (script, nodes) => script.change(nodes, (node) => node.thaw()),
  cordon: (script, nodes) => script.cordon(nodes, true),
  uncordon: (script, nodes) => script.cordon(nodes, false),
  /** untagged all|one: sets whether jobs without tags run on all nodes. */
  untagged: (script, [rule]) => script.setUntagged(rule === 'one' ? 'one' : 'all'),
  /** elect: another server becomes the leader. */
  elect: (script) => script.elect(),
  /** depose: the leader stops leading. There is no other one until `elect`. */
  depose: (script) => script.lead(false),
  /** suspend DURATION: suspends the process of the leader. */
  suspend: (script, [duration = '']) => script.suspend(msOf(duration)),
  /** log works|stalls|REASON: from now on, the log commits all entries or none, or refuses them for this reason. */
  log: (script, [mode = '']) => script.setLog(mode),
  /** due JOB...: these jobs are due now. */
  due: (script, names) => script.due(names),
  /** run JOB... [on NODE]: runs jobs manually. */
  run: (script, words) => {
    const [names, [node]] = splitAt(words, 'on');
    for (const name of names) script.run(jobName(name), node);
  },
  /**
   * end JOB... [failed] [on NODE...]: ends all attempts of these jobs, or only those on these nodes. Their results are
   * recorded without delay, because a client subscribes to an output.
   */
  end: (script, words) => {
    script.end(words);
    script.follow(attemptIdOf(stamp(0n), leader));
  },
  /** end-only JOB... [failed] [on NODE...]: like `end`, but results that aren't urgent wait. */
  'end-only': (script, words) => script.end(words),
  /** follow JOB: a client follows the output of the running attempts of this job. */
  follow: (script, [name]) => {
    for (const { id, job } of script.running()) if (job === name) script.follow(id);
  },
  /** pass DURATION: lets time pass. */
  pass: (script, [duration = '']) => script.pass(msOf(duration)),
  /** clock DURATION: sets the clocks of all servers ahead. They are set back if the duration is negative. */
  clock: (script, [duration = '']) => script.setClock(msOf(duration)),
  /** pause ID DURATION run-once|skip [JOBS]: like the command in test/interaction/jobs, but begins now. */
  pause: (script, [id = '', duration = '', onResume, jobs]) => script.pause(id, msOf(duration), onResume, jobs),
  /** copy: copies the data of the servers. */
  copy: (script) => script.copy(),
  /** restore-copy: replaces the data of the servers by the copy, and elects a leader. */
  'restore-copy': (script) => script.restoreCopy(),
};

const splitAt = (words: readonly string[], word: string): [before: readonly string[], after: readonly string[]] => {
  const at = words.indexOf(word);
  return at < 0 ? [words, []] : [words.slice(0, at), words.slice(at + 1)];
};

function msOf(duration: string): number {
  const parsedMs = goDurationMs(duration);
  if (parsedMs === null) throw new Error(`invalid duration ${duration}`);
  return parsedMs;
}

/** Something that happened to a job. If it happened on several nodes, they are shown in one line. */
interface ShownEvent {
  readonly atMs: number;
  readonly what: string;
  readonly nodes: string[];
  readonly details: string;
  /** Set if the run with this stamp waits for any node. */
  readonly unplaced?: Stamp;
}

/** Shorter times aren't shown, because the dispatcher collects launches and results for some milliseconds. */
const briefMs = 100;
/** How often the scheduler repeats a launch that isn't recorded. */
const dueRetryMs = 5_000;
const leader = nodeName('leader');

/**
 * The dispatcher of a leader with a real state machine, and with nodes that make real decisions. The script replaces the
 * scheduler and the log. The result of a command shows what happens to the jobs. `after` is the time since the command.
 */
export class DispatcherScript implements NodeSurroundings {
  readonly pods = new Set<AttemptId>();
  #jobs = new JobScript();
  #dispatcher = new ActorHarness<DispatcherCommand>('dispatcher');
  readonly #nodes = new Map<string, ScriptedNode>();
  /** Whether the dispatcher has a link to each node. */
  readonly #links = new Map<string, boolean>();
  #term = term(0);
  /** The term that the next leader must exceed. */
  #nextTerm = 0;
  /** How long earlier leaders have led. */
  #earlierMs = 0;
  #copy = { store: new MemoryStore(), term: term(0) };
  #log = 'works';
  #stalled: Extract<LogCommand, { type: 'propose' }>[] = [];
  #lastRequest = 0;
  /** Whether the dispatcher accepts due launches. */
  #acceptsDue = false;
  #unrecorded: readonly DueLaunch[] = [];
  #shownWaits = new Set<string>();
  #beganAtMs = 0;
  #events: ShownEvent[] = [];
  #result: string[] = [];

  get state(): StateHarness {
    return this.#jobs.harness;
  }

  get nowMs(): number {
    return this.#earlierMs + this.#dispatcher.context.monoNow();
  }

  get now(): Now {
    return { wallNs: this.#dispatcher.context.wallNowNs(), monoMs: monoMs(this.nowMs) };
  }

  play(line: string): readonly string[] {
    const [name = '', ...words] = wordsOf(line);
    this.#result = [];
    this.#events = [];
    this.#beganAtMs = this.nowMs;
    const command = commands[name];
    if (command !== undefined) command(this, words);
    else this.#playJobs(name, words);
    this.#settle();
    const stop = this.#dispatcher.takeStop();
    if (stop !== null) this.#result.push(stop);
    return [...this.#events.map((event) => this.#textOf(event)), ...this.#result];
  }

  after(delayMs: number, fire: () => void): { cancel(): void } {
    return this.#dispatcher.after(delayMs, fire);
  }

  send(to: Term, event: DispatcherCommand): void {
    if (to === this.#term) this.#dispatcher.deliver(event);
  }

  readonly show = (job: JobName, what: string, node = '', details = ''): void => {
    const last = this.#events.at(-1);
    const event = { atMs: this.nowMs, what: `${job} ${what}`, details };
    const isSame = last?.atMs === event.atMs && last.what === event.what && last.details === details;
    if (isSame && !last.nodes.includes(node)) last.nodes.push(node);
    else this.#events.push({ ...event, nodes: [node] });
  };

  #textOf({ atMs, what, nodes, details }: ShownEvent): string {
    const afterMs = atMs - this.#beganAtMs;
    const time = afterMs < briefMs ? '' : `after ${durationText(afterMs)}: `;
    return `${time}${[what, ...nodes].join(' ').trim()}${details}`;
  }

  found(words: readonly string[]): void {
    this.#jobs = new JobScript();
    this.state.adoptRules();
    this.#nodes.clear();
    this.pods.clear();
    this.#log = 'works';
    this.#unrecorded = [];
    this.#term = term(0);
    this.elect();
    this.start(words);
  }

  elect(): void {
    const { nowMs } = this;
    this.#dispatcher = new ActorHarness<DispatcherCommand>('dispatcher', this.#dispatcher.context.wallNow());
    this.#earlierMs = nowMs - this.#dispatcher.context.monoNow();
    this.#term = term(Math.max(this.#term, this.#nextTerm) + 1);
    this.#nextTerm = 0;
    this.#stalled = [];
    this.#links.clear();
    const config = { nodeName: leader, region: 'global', stopGraceMs: 1_000 };
    this.#dispatcher.start(definition, config, { store: { open: () => this.state.store } });
    for (const node of this.#nodes.values()) node.tick();
    this.#membersChanged();
    this.#dispatcher.deliver({ type: 'following', appliedIndex: this.state.reader.appliedIndex() });
    this.lead(true);
    this.#repeatDue();
  }

  lead(isLeader: boolean): void {
    const barrier = this.state.reader.appliedIndex();
    const leadership = { term: this.#term, leader: isLeader ? leader : null, isLeader, clusterId: 'c1' };
    this.#dispatcher.deliver({ type: 'leadership', ...leadership, barrier, readableFrom: barrier });
  }

  start(words: readonly string[]): void {
    const tags: StringMap = Object.fromEntries(words.flatMap((word) => (word.includes('=') ? [word.split('=')] : [])));
    for (const name of words.filter((word) => !word.includes('='))) {
      const node = this.#nodes.get(name) ?? new ScriptedNode(name, this);
      this.#nodes.set(name, node);
      node.tags = { ...node.tags, ...tags };
      node.start();
    }
    this.#membersChanged();
  }

  change(names: readonly string[], change: (node: ScriptedNode) => void): void {
    for (const name of names) change(this.#node(name));
    this.#membersChanged();
  }

  #node(name: string): ScriptedNode {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    return node;
  }

  #membersChanged(): void {
    const nodes = [...this.#nodes.values()];
    this.#updateLinks((node) => node.isRunning && node.hasLink);
    this.#dispatcher.deliver({ type: 'members', members: nodes.map(({ member }) => member) });
    this.#updateLinks((node) => !node.isRunning || !node.hasLink);
  }

  /** Notifies the dispatcher of links that were lost or restored, for the selected nodes. */
  #updateLinks(isSelected: (node: ScriptedNode) => boolean): void {
    for (const node of this.#nodes.values()) {
      const isUp = node.isRunning && node.hasLink;
      if (!isSelected(node) || this.#links.get(node.name) === isUp) continue;
      this.#links.set(node.name, isUp);
      this.#dispatcher.deliver({ type: isUp ? 'linkUp' : 'linkLost', node: nodeName(node.name) });
    }
  }

  cordon(names: readonly string[], isCordoned: boolean): void {
    for (const name of names) {
      const node = nodeName(name);
      const value = isCordoned ? { node, by: 'ann', sinceMs: this.#dispatcher.context.wallNow() } : null;
      this.#changeState(() => this.state.apply({ type: 'setCordon', node, value }));
    }
  }

  setUntagged(untagged: UntaggedRule): void {
    this.#changeState(() => this.state.apply({ type: 'setUntagged', untagged }));
  }

  suspend(durationMs: number): void {
    this.#dispatcher.standStill(durationMs);
  }

  setLog(mode: string): void {
    this.#log = mode;
    if (mode === 'works') for (const proposal of this.#stalled.splice(0)) this.#propose(proposal);
  }

  setClock(byMs: number): void {
    this.#dispatcher.setWallClock(this.#dispatcher.context.wallNow() + byMs);
  }

  pass(durationMs: number): void {
    this.#exchange();
    this.#dispatcher.advance(durationMs, () => this.#exchange());
  }

  /** Lets the dispatcher complete what it has collected for a few milliseconds, such as results. */
  #settle(): void {
    this.#exchange();
    for (let turns = 0; this.#dispatcher.timerDelayMs < briefMs; turns += 1) {
      if (turns === 1_000) throw new Error('the dispatcher never becomes idle');
      this.pass(Math.max(0, this.#dispatcher.timerDelayMs));
    }
  }

  due(names: readonly string[]): void {
    // A job can only be due once per millisecond.
    this.pass(1);
    const launches = names.map((name) => this.#launchOf(jobName(name)));
    this.#unrecorded = [...this.#unrecorded, ...launches];
    if (this.#acceptsDue) this.#dispatcher.deliver({ type: 'due', launches, missed: [] });
    this.after(dueRetryMs, () => this.#repeatDue());
  }

  #launchOf(name: JobName): DueLaunch {
    const job = this.state.job(name);
    const { scheduleRevision, tags, placement, priority, host } = jobSchedule(job);
    const scheduledAtMs = this.#dispatcher.context.wallNow();
    return {
      name,
      scheduleRevision,
      scheduledAtMs,
      tags,
      next: nextInstant(compiled(job.schedule), scheduledAtMs, scheduledAtMs),
      ...(placement === undefined ? {} : { placement }),
      ...(priority === undefined ? {} : { priority }),
      ...(host === undefined ? {} : { host }),
    };
  }

  /** Sends all launches that aren't recorded yet, as the scheduler does. */
  #repeatDue(): void {
    this.#unrecorded = this.#unrecorded.filter(({ name, scheduledAtMs }) => {
      const job = this.state.reader.job(name);
      return job !== undefined && job.highWaterMs < scheduledAtMs;
    });
    if (this.#unrecorded.length === 0) return;
    if (this.#acceptsDue) this.#dispatcher.deliver({ type: 'due', launches: this.#unrecorded, missed: [] });
    this.after(dueRetryMs, () => this.#repeatDue());
  }

  run(name: JobName, node: string | undefined): void {
    const job = this.state.reader.job(name);
    this.#lastRequest += 1;
    const origin = { node: nodeName('server'), actor: 'api', epoch: 1, sequence: this.#lastRequest };
    const run = { type: 'runByHand', name, tags: job === undefined ? null : neededTags(job), origin } as const;
    const input = node === undefined ? {} : { input: { params: {}, node: nodeName(node) } };
    this.#dispatcher.deliver({ ...run, ...input, notesRefusal: true });
  }

  running(): readonly { readonly node: ScriptedNode; readonly id: AttemptId; readonly job: string }[] {
    return [...this.#nodes.values()].flatMap((node) =>
      [...node.running.values()].map(({ id, job }) => ({ node, id, job })),
    );
  }

  follow(id: AttemptId): void {
    this.#dispatcher.deliver({ type: 'followOutput', id, watcher: localRef('page') });
  }

  end(words: readonly string[]): void {
    const [given, on] = splitAt(words, 'on');
    const names = given.filter((name) => name !== 'failed');
    const error = given.includes('failed') ? 'exit status 1' : '';
    const chosen = this.running().filter(
      ({ node, job }) => names.includes(job) && (on.length === 0 || on.includes(node.name)),
    );
    if (chosen.length === 0) throw new Error(`no execution of ${names.join(' or ')} is running`);
    for (const { node, id } of chosen) node.end(id, error);
  }

  pause(id: string, durationMs: number, onResume?: string, jobs?: string): void {
    const fromMs = this.#dispatcher.context.wallNow();
    const pause = pauseOf(id, { fromMs, untilMs: wallMs(fromMs + durationMs) }, onResume, jobs);
    this.#changeState(() => this.state.apply(pause));
  }

  copy(): void {
    this.#copy = { store: this.state.store.snapshot(), term: this.#term };
  }

  restoreCopy(): void {
    this.#jobs.harness = new StateHarness(this.#copy.store.snapshot());
    this.#term = this.#copy.term;
    this.#unrecorded = [];
    this.elect();
  }

  /** Runs a command of test/interaction/jobs. What it prints is only shown if it was refused, or has changed nothing. */
  #playJobs(name: string, words: readonly string[]): void {
    const before = this.state.reader.appliedIndex();
    const printed = this.#changeState(() => this.#jobs.run(name, words));
    const hasChanged = this.state.reader.appliedIndex() !== before;
    this.#result.push(...printed.filter((line) => !hasChanged || line.startsWith('refused')));
  }

  /** Changes the state, and notifies the dispatcher. */
  #changeState<Result>(change: () => Result): Result {
    const { state } = this;
    state.nowMs = this.#dispatcher.context.wallNow();
    const [after, known] = [state.reader.appliedIndex(), state.changes.length];
    const result = change();
    const changes = state.changes.slice(known);
    for (const each of changes) this.#showChange(each);
    const appliedIndex = state.reader.appliedIndex();
    this.#dispatcher.deliver({ type: 'changed', after, appliedIndex, changes: changes.filter(isWorkChange) });
    return result;
  }

  #showChange(change: Change): void {
    // Work without a node is usually assigned immediately. Then it isn't shown that it waits.
    const begun = change.type === 'workOpened' ? change.work : change.type === 'attemptOpened' ? change.start : null;
    if (begun !== null)
      this.#events = this.#events.filter(({ atMs, unplaced }) => unplaced !== begun.runStamp || atMs < this.nowMs);
    if (change.type === 'launchNoted') {
      const { job, kind, reason, count } = change.note;
      this.show(job, `is ${kind}`, '', `${count === 1 ? '' : ` ${count} times`}: ${reasonText(reason)}`);
    } else if (change.type === 'workOpened') this.#showWait(change.work);
  }

  /** Each assignment repeats why the work waits, which is only shown once. */
  #showWait({ job, stamp, runStamp, node, waits, reason, dueAtMs }: UnplacedWork): void {
    const key = `${stamp} ${waits?.for} ${node}`;
    if (this.#shownWaits.has(key)) return;
    this.#shownWaits.add(key);
    const delayMs = Math.max(0, dueAtMs - this.#dispatcher.context.wallNow());
    if (waits !== null) this.show(job, `waits for ${waitTexts[waits.for]}${node === null ? '' : ' on'}`, node ?? '');
    else if (reason === 'retry') this.show(job, `is retried in ${durationText(delayMs)}`);
    else if (node !== null) this.show(job, 'waits for', node);
    else {
      const what = `${job} waits for a node`;
      this.#events.push({ atMs: this.nowMs, what, nodes: [], details: '', unplaced: runStamp });
    }
  }

  /** Delivers all messages that the dispatcher has sent, until nobody responds any more. */
  #exchange(): void {
    for (let sent = this.#dispatcher.sent.splice(0); sent.length > 0; sent = this.#dispatcher.sent.splice(0))
      for (const { to, message } of sent) this.#route(to, message);
    for (const ask of this.#dispatcher.asks.splice(0)) {
      ask.answer({ ok: true, reply: { type: 'index', index: this.state.reader.appliedIndex() } });
      this.#exchange();
    }
  }

  #route({ actor, node }: { readonly actor: string; readonly node: string | null }, message: unknown): void {
    if (actor === 'executor') this.#nodes.get(node ?? leader)?.receive(message as ExecutorCommand);
    else if (actor === 'log') this.#logged(message as LogCommand);
    else if (actor === 'processor') {
      const { id, output } = message as ProcessorCommand;
      this.#dispatcher.deliver({ type: 'processed', id, output });
    } else if (actor === 'scheduler') {
      const { term: wanted } = message as Extract<SchedulerCommand, { type: 'dueWanted' }>;
      this.#acceptsDue = wanted !== null;
      if (this.#acceptsDue) this.#repeatDue();
    } else if (actor === 'api') this.#result.push(`refused: ${(message as { reason: string }).reason}`);
  }

  #logged(message: LogCommand): void {
    // The log can only reach this term by an election, which is the next command of the script.
    if (message.type === 'raiseTerm' && message.term !== this.#nextTerm) {
      this.#result.push(`the leader needs a term above ${message.term}`);
      this.#nextTerm = message.term;
    }
    if (message.type === 'propose') this.#propose(message);
  }

  #propose(proposal: Extract<LogCommand, { type: 'propose' }>): void {
    if (this.#log === 'stalls') {
      this.#stalled.push(proposal);
      return;
    }
    const { sequence } = proposal;
    if (this.#log !== 'works') {
      this.#dispatcher.deliver({ type: 'proposalRefused', sequence, reason: this.#log as RefusalReason });
      return;
    }
    const { origin, command } = decodeEntry(proposal.entry);
    if (command.type === 'finish') {
      for (const { job, node, outcome, output } of command.items)
        if (outcome === 'lost') this.show(job, 'is lost on', node, lossText(output));
    }
    const result = this.#changeState(() => this.state.apply(command, origin));
    if (result.type === 'refused' && origin.actor === 'api') this.#result.push(`refused: ${result.message}`);
    const applied = { epoch: origin.epoch, sequence: origin.sequence, index: this.state.reader.appliedIndex() };
    this.#dispatcher.deliver({ type: 'proposalApplied', ...applied, result });
  }
}

/** Returns why an attempt is lost, which is the first line of its output. */
function lossText(output: Uint8Array): string {
  const [line = ''] = new TextDecoder().decode(output).split('\n');
  return line.replace(/^attempt lost: it/, ', because it');
}

const waitTexts: Readonly<Record<string, string>> = {
  job: 'other runs',
  queue: 'the previous run',
  replace: 'the run that it replaces',
  pool: 'its pool',
  node: 'a slot',
  connection: 'a connection',
};
