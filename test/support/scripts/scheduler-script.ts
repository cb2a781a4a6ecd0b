import type { DispatcherCommand } from '../../../actors/dispatcher/protocol.ts';
import type { LogCommand } from '../../../actors/log/protocol.ts';
import { definition } from '../../../actors/scheduler/actor.ts';
import type { SchedulerCommand } from '../../../actors/scheduler/protocol.ts';
import { epoch, jobName, logIndex, nodeName, term, type WallMs, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { goDurationMs } from '../../../src/encoding/go-text.ts';
import { ClusterZones } from '../../../src/schedule/cluster-zones.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { getNextRun, ScheduleInterner } from '../../../src/schedule/schedule.ts';
import { IntlZones } from '../../../src/schedule/time-zones.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import { DONE } from '../../../src/state/machine/command-results.ts';
import type { Command as JobCommand } from '../../../src/state/machine/commands.ts';
import { decodeEntry } from '../../../src/state/machine/log-entries.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { ActorHarness } from '../fakes/fake-context.ts';
import { startDuePlans } from '../state/due-plans.ts';
import { testZones } from '../state/schedules.ts';
import { type StateHarness, submitted } from '../state/state-harness.ts';
import { fieldOf, JobScript, pauseOf, wordsOf } from './job-script.ts';

/** What the scheduler sends: due times to the dispatcher, and commands to the log. */
type Sent = Extract<DispatcherCommand, { type: 'due' }> | JobCommand;

type Command = (script: SchedulerScript, words: readonly string[]) => void;

/**
 * The commands of the tests in test/interaction/scheduler, one per line. The clock starts on Monday, 15 January 2024,
 * at 10:20:30 UTC. `TIME` is a time on this day, such as `11:00:00`, or on another one, such as `16T00:00:00`. All other
 * commands are those of test/interaction/jobs.
 */
const commands: Readonly<Record<string, Command>> = {
  /** cluster [ZONE]: begins with an empty cluster. Its first leader is a server with this time zone. */
  cluster: (script, [zone = 'UTC']) => script.found(zone),
  /** restart [ZONE]: restarts the scheduler, or starts it on another server with this time zone. */
  restart: (script, [zone = 'UTC']) => script.restart(zone),
  /** set JOB [FIELD=VALUE...]: creates or replaces a job. By default, it is due every 10 seconds. */
  set: (script, [name = '', ...fields]) => script.set(name, Object.assign({}, ...fields.map(fieldOf))),
  lead: (script) => script.lead(true),
  /** lead-behind: becomes the leader before the state contains everything that earlier leaders committed. */
  'lead-behind': (script) => script.lead(true, 1),
  follow: (script) => script.lead(false),
  /** pass DURATION: lets time pass. */
  pass: (script, [duration = '']) => script.pass(goDurationMs(duration) ?? Number.NaN),
  /** until TIME: lets time pass until the clock shows this time. */
  until: (script, [time = '']) => script.pass(timeOf(time) - script.nowMs),
  /** clock TIME: sets the system clock to this time. */
  clock: (script, [time = '']) => script.setClock(timeOf(time)),
  /** stall: from now on, the log commits nothing. */
  stall: (script) => script.stall(),
  /** commit: the log commits everything that the scheduler has sent in the meantime, and works again. */
  commit: (script) => script.endStall(true),
  /** lose: everything that the scheduler has sent in the meantime is lost. The log works again. */
  lose: (script) => script.endStall(false),
  /** hold: the dispatcher accepts no launches, for example because all nodes are stopping. */
  hold: (script) => script.demand(true),
  release: (script) => script.demand(false),
  /** restart-dispatcher: the dispatcher accepts no launches until `release`. */
  'restart-dispatcher': (script) => script.restartDispatcher(),
  /** unseen COMMAND: changes the state, but the scheduler isn't notified. */
  unseen: (script, words) => script.playUnseen(words),
  /** pause ID TIME TIME run-once|skip [JOBS]: like the command in test/interaction/jobs. */
  pause: (script, [id = '', from = '', until = '', onResume, jobs]) =>
    script.apply(pauseOf(id, { fromMs: timeOf(from), untilMs: timeOf(until) }, onResume, jobs)),
  /** plan JOB TIME: plans a single run. */
  plan: (script, [name = '', time = '']) => {
    const run = { id: name, job: jobName(name), atMs: timeOf(time), input: null, by: '', failure: '' };
    script.apply({ type: 'planRun', run });
  },
  /** zone ZONE: changes the default time zone of the cluster. */
  zone: (script, [timezone = '']) => script.apply({ type: 'setTimezone', timezone, changedAtMs: script.nowMs }),
  /** clock-change once|wall_clock: changes the rule of jobs without `clock_change`. */
  'clock-change': (script, [rule]) =>
    script.apply({
      type: 'setClockChange',
      clockChange: rule === 'once' ? rule : 'wall_clock',
      timezone: 'UTC',
      isChosen: true,
    }),
  /** next JOB: shows the stored next run. */
  next: (script, [name = '']) => script.say(timeText(script.state.job(name).next[0] * 1000)),
};

/**
 * The scheduler with a real state machine. The script replaces the dispatcher and the log: everything that the scheduler
 * sends is committed immediately, and each run succeeds immediately. The result of a command shows what the scheduler
 * sends and logs.
 */
export class SchedulerScript {
  #jobs = new JobScript();
  #actor = new ActorHarness<SchedulerCommand>('scheduler');
  /** Sent while the log was stalled. Null if the log works. */
  #stalled: Sent[] | null = null;
  #isUnseen = false;
  #term = 0;
  #logged = 0;
  #result: string[] = [];

  constructor() {
    this.found('UTC');
  }

  get state(): StateHarness {
    return this.#jobs.harness;
  }

  get nowMs(): WallMs {
    return this.#actor.context.wallNow();
  }

  play(line: string): readonly string[] {
    const [name = '', ...words] = wordsOf(line);
    this.#result = [];
    this.#run(name, words);
    this.#handle();
    return this.#result;
  }

  playUnseen([name = '', ...words]: readonly string[]): void {
    this.#isUnseen = true;
    this.#run(name, words);
    this.#isUnseen = false;
  }

  #run(name: string, words: readonly string[]): void {
    const command = commands[name];
    if (command !== undefined) command(this, words);
    else this.#change(() => this.#jobs.run(name, words));
  }

  say(...lines: readonly string[]): void {
    this.#result.push(...lines);
  }

  found(zone: string): void {
    this.#jobs = new JobScript();
    this.state.adoptRules();
    if (zone === 'UTC')
      this.state.apply({
        type: 'adoptScheduleDefaults',
        timezone: 'UTC',
        clockChange: 'once',
        catchupWindow: 'half_interval',
      });
    this.#actor = new ActorHarness('scheduler');
    this.restart(zone);
  }

  restart(localZone: string): void {
    const actor = new ActorHarness<SchedulerCommand>('scheduler', this.nowMs);
    this.#actor = actor;
    this.#logged = 0;
    const store = { open: () => this.state.store };
    const config = { nodeName: nodeName('n0') };
    actor.start(definition, config, { store, zones: new IntlZones(localZone), localZone, extensions: cronExtensions });
    actor.deliver({ type: 'following', appliedIndex: this.state.reader.appliedIndex() });
    this.lead(true);
  }

  /** `behind`: how many committed entries the state has not applied yet. */
  lead(isLeader: boolean, behind = 0): void {
    this.#term += 1;
    const barrier = logIndex(this.state.reader.appliedIndex() + behind);
    const leader = nodeName(isLeader ? 'n0' : 'n1');
    this.#actor.deliver({
      type: 'leadership',
      term: term(this.#term),
      leader,
      isLeader,
      barrier,
      readableFrom: barrier,
    });
    this.demand(false);
  }

  restartDispatcher(): void {
    this.#actor.peerStarted('dispatcher');
  }

  demand(isHeld: boolean): void {
    this.#actor.deliver({ type: 'dueWanted', term: isHeld ? null : term(this.#term) });
  }

  pass(durationMs: number): void {
    this.#actor.advance(durationMs, () => this.#handle());
  }

  setClock(nowMs: WallMs): void {
    this.#actor.setWallClock(nowMs);
  }

  stall(): void {
    this.#stalled = [];
  }

  endStall(isCommitted: boolean): void {
    const sent = this.#stalled ?? [];
    this.#stalled = null;
    if (isCommitted) for (const command of sent) this.#commit(command);
  }

  apply(command: JobCommand): void {
    this.#change(() => {
      const result = this.state.apply(command);
      return result.type === 'refused' ? [`refused: ${result.code}`] : [];
    });
  }

  set(name: string, fields: Partial<SubmittedJob>): void {
    const { nowMs } = this;
    const job = submitted(name, fields);
    const zones = new ClusterZones(testZones, () => this.state.reader.timezone());
    const compiled = new ScheduleInterner(zones, cronExtensions).compile(job, job.name);
    const next = compiled.ok ? getNextRun(job, compiled.schedule, nowMs, nowMs) : null;
    this.apply({ type: 'setJob', nowMs, job, next });
  }

  /**
   * Changes the state, and notifies the scheduler. `change` returns what a command has printed. This is only shown if the
   * command was refused, or if it has changed nothing.
   */
  #change(change: () => readonly string[]): void {
    const { state } = this;
    state.nowMs = this.nowMs;
    const [after, known] = [state.reader.appliedIndex(), state.changes.length];
    const printed = change();
    const running: AttemptRecord[] = [];
    state.reader.eachOpenAttempt((record) => running.push(record));
    for (const record of running) state.finish(record, 'success');
    const appliedIndex = state.reader.appliedIndex();
    this.say(...printed.filter((line) => appliedIndex === after || line.startsWith('refused')));
    if (appliedIndex === after || this.#isUnseen) return;
    this.#actor.deliver({ type: 'changed', after, appliedIndex, changes: state.changes.slice(known) });
  }

  /** Shows what the scheduler has sent and logged, and commits it. */
  #handle(): void {
    for (const { level, message, fields } of this.#actor.lines.slice(this.#logged))
      this.say(`${level}: ${message.split('. ')[0]}${'job' in fields ? ` (${fields.job})` : ''}`);
    this.#logged = this.#actor.lines.length;
    const sent = this.#actor.takeMessages<DispatcherCommand | LogCommand>().flatMap<Sent>((message) => {
      if (message.type === 'plansDue') return startDuePlans(this.state.reader, message.untilMs) ?? [];
      if (message.type !== 'propose') return message.type === 'due' ? [message] : [];
      const { origin, command } = decodeEntry(message.entry);
      // Only ends the proposal. The scheduler learns from the state whether its command had an effect.
      this.#actor.deliver({ type: 'proposalApplied', ...origin, index: logIndex(0), result: DONE });
      return [command];
    });
    for (const command of sent) {
      this.say(...describe(command, this.nowMs));
      if (this.#stalled === null) this.#commit(command);
      else this.#stalled.push(command);
    }
    if (sent.length > 0) this.#handle();
  }

  #commit(command: Sent): void {
    if (command.type !== 'due') {
      this.apply(command);
      return;
    }
    const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
    const items = command.launches.map(({ name, scheduleRevision, scheduledAtMs, next }) => {
      return { name, scheduleRevision, scheduledAtMs, next, targets };
    });
    if (command.missed.length > 0) this.apply({ type: 'missed', items: command.missed });
    if (items.length > 0) this.apply({ type: 'launch', nowNs: wallNsOf(this.nowMs), items });
  }
}

function describe(command: Sent, nowMs: WallMs): readonly string[] {
  const now = timeText(nowMs);
  if (command.type !== 'due') return [`${now} ${maintenanceText(command)}`];
  const missed = command.missed.map(({ name, fromMs, toMs, count, reason }) => {
    const range = count === 1 ? timeText(fromMs) : `${count} times from ${timeText(fromMs)} to ${timeText(toMs)}`;
    return `${now} missed ${name}: ${range}${reason === '' ? '' : `, ${reason}`}`;
  });
  const launches = command.launches.map(({ name, scheduledAtMs }) => {
    const due = timeText(scheduledAtMs);
    return due === now ? name : `${name} of ${due}`;
  });
  return [...missed, ...(launches.length === 0 ? [] : [`${now} launch ${launches.join(', ')}`])];
}

function maintenanceText(command: Sent): string {
  switch (command.type) {
    case 'prune':
    case 'rewindClock':
    case 'correctNextRuns':
      return `${command.type} ${command.items.map(({ job }) => job).join(', ')}`;
    case 'startPlannedRuns':
      return `${command.type} ${command.runs.map(({ job }) => job).join(', ')}`;
    case 'resumeSchedules':
      return `${command.type} ${command.id}`;
    case 'adoptScheduleDefaults':
      return `${command.type} ${command.timezone}`;
    default:
      return command.type;
  }
}

function timeOf(word: string): WallMs {
  const time = wallMs(Date.parse(`2024-01-${word.includes('T') ? word : `15T${word}`}Z`));
  if (Number.isNaN(time)) throw new Error(`invalid time ${word}`);
  return time;
}

/** Omits the date on the first day, and milliseconds that are 0. */
const timeText = (atMs: number): string => new Date(atMs).toISOString().replace(/^2024-01-(?:15T)?|(?:\.000)?Z$/g, '');
