import { randomUUID } from 'node:crypto';
import { assert } from '../../common/assert.ts';
import { runToCompletion } from '../../common/time-slices.ts';
import {
  epoch,
  type JobName,
  jobName,
  logIndex,
  nodeName,
  type WallMs,
  wallMs,
  wallMsOfInstant,
  wallNsOf,
} from '../../common/units.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { IntlZones } from '../../schedule/time-zones.ts';
import { noNode } from '../../state/inbound/records.ts';
import { decodeJob, submittedJob } from '../../state/jobs/definition/job-json.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import { instanceName, isInstanceName, jobOfInstance, nodeOfInstance } from '../../state/jobs/instances/names.ts';
import { everyJob } from '../../state/jobs/job-selector.ts';
import { applyCommand } from '../../state/machine/apply.ts';
import type { Change } from '../../state/machine/changes.ts';
import { commandLevel } from '../../state/machine/command-levels.ts';
import type { Command } from '../../state/machine/commands.ts';
import { Ledger } from '../../state/machine/ledger.ts';
import { decodeEntry, encodeEntry } from '../../state/machine/log-entries.ts';
import { RecordReader } from '../../state/machine/record-reader.ts';
import { StateReader } from '../../state/machine/state-reader.ts';
import { stateWrites } from '../../state/machine/state-writes.ts';
import { hashOf, labelOf } from '../../state/notifications/channels.ts';
import { explainEnding } from '../../state/outputs/explain-ending.ts';
import { kindOf } from '../../state/problems/causes.ts';
import { problemsOfJob } from '../../state/problems/problem-reads.ts';
import { planNotDone } from '../../state/reruns/plan.ts';
import { rerunCauses } from '../../state/reruns/records.ts';
import { plainEnding } from '../../state/runs/attempts/endings.ts';
import type { FinishItem } from '../../state/runs/command-fields.ts';
import { reasonText } from '../../state/runs/explanations/reason-texts.ts';
import { notDoneRuns } from '../../state/runs/not-done/not-done-reads.ts';
import { because } from '../../state/runs/reasons/reasons.ts';
import type { Store } from '../../store/port.ts';

/** What the command of a job does. */
export interface Behaviour {
  readonly durationMs: number;
  readonly lines: readonly string[];
  readonly fails: boolean;
}

interface Options {
  readonly zone: string;
  readonly fromMs: number;
  /** The end of the history. Runs are cut short so that none is active then, because the real server would lose it. */
  readonly untilMs: number;
  /** The nodes that match the tags of jobs with `per_node`. */
  readonly nodes: readonly string[];
  /** The webhook that gets the alerts of all jobs. */
  readonly alertWebhook: string;
  readonly behave: (job: string, nowMs: number, node: string) => Behaviour;
}

type Start = Extract<Change, { type: 'attemptOpened' }>['start'];

type Result = Pick<FinishItem, 'outcome' | 'output' | 'ending'>;

const retryAfterMs = 10_000;

const encodeLines = (lines: readonly string[]): Uint8Array => new TextEncoder().encode([...lines, ''].join('\n'));

/** Returns what the node reports when the command has ended. */
function resultOf(job: string, { lines, fails }: Behaviour): Result {
  if (!fails) return { outcome: 'success', output: encodeLines(lines) };
  const error = 'exit status 1';
  const ending = explainEnding({ code: 'exit', value: '1' }, { job, error, output: encodeLines(lines) });
  return { outcome: 'failed', output: encodeLines([error, ...lines]), ending };
}

function lossByRestart(): Result {
  const value = 'it may have been running when its machine was restarted';
  const error = `attempt lost: ${value}`;
  const ending = plainEnding({ code: 'lost', value }, error);
  return { outcome: 'lost', output: new TextEncoder().encode(error), ending };
}

/**
 * A single server and its hosts in virtual time. It applies the commands that its scheduler, its dispatcher and its users would
 * propose to the real state machine, so all results, chains and problems follow the rules of this release.
 */
export class VirtualServer {
  readonly #store: Store;
  readonly #state: StateReader;
  readonly #ledger: Ledger;
  readonly #rules: ScheduleRules;
  readonly #options: Options;
  #nowMs: WallMs;
  #index = 0;
  #events: { readonly atMs: number; readonly happen: () => void }[] = [];
  readonly #running = new Map<Start, WallMs>();
  /** The due times that have passed while the server is down. Null while it is up. */
  #missed: Map<JobName, WallMs[]> | null = null;

  constructor(store: Store, options: Options) {
    this.#store = store;
    this.#state = new StateReader(store);
    this.#ledger = new Ledger(new RecordReader(store), new IntlZones(options.zone));
    this.#rules = new ScheduleRules(new IntlZones(options.zone), cronExtensions);
    this.#options = options;
    this.#nowMs = wallMs(options.fromMs);
    this.#apply({ type: 'adoptRules', level: commandLevel });
    // These are the settings of `npm start`. Its flags would have no effect here, because they only apply to a new cluster.
    this.#apply({ type: 'setUntagged', untagged: 'one' });
    this.#apply({
      type: 'adoptScheduleDefaults',
      timezone: options.zone,
      clockChange: 'once',
      catchupWindow: 'half_interval',
    });
  }

  at(atMs: number, happen: () => void): void {
    this.#events.push({ atMs, happen });
  }

  /** Lets everything happen until the end of the history. */
  run(): void {
    for (;;) {
      const event = this.#events.sort((a, b) => a.atMs - b.atMs).shift();
      if (event === undefined || event.atMs > this.#options.untilMs) return;
      this.#nowMs = wallMs(Math.max(this.#nowMs, event.atMs));
      event.happen();
    }
  }

  /** Creates or changes a job. A change must keep the schedule. */
  save(who: string, json: object): void {
    const decoded = decodeJob(new TextEncoder().encode(JSON.stringify(json)));
    assert(decoded.ok && decoded.unknownKeys.length === 0, 'the jobs of the demonstration must be valid');
    const job = submittedJob(decoded.value);
    const isNew = this.#state.job(job.name) === undefined;
    const next =
      job.parentJob === '' && job.schedule !== '@manually' ? this.#rules.next(job, this.#nowMs, this.#nowMs) : null;
    this.#apply({ type: 'setJob', nowMs: this.#nowMs, job, next, ...this.#signedBy(who), keepsFormer: true });
    if (!isNew) return;
    const names = job.perNode === true ? this.#createInstances(job.name) : [job.name];
    if (next !== null) for (const name of names) this.at(wallMsOfInstant(next), () => this.#due(name));
  }

  #createInstances(job: JobName): readonly JobName[] {
    const matched = this.#options.nodes.map(nodeName);
    this.#apply({ type: 'matchNodes', nowMs: this.#nowMs, jobs: [{ job, matched, unmatched: [], removed: [] }] });
    return matched.map((node) => instanceName(job, node));
  }

  /** Plans a run for a time after the end of the history, so that the real server starts it. */
  plan(who: string, name: string, key: string, atMs: number, params: Readonly<Record<string, string>>): void {
    const run = { id: key, job: jobName(name), atMs: wallMs(atMs), input: { params }, by: who, failure: '' };
    this.#apply({ type: 'planRun', run, hasKey: true, ...this.#signedBy(who) });
  }

  /** Repeats the runs of a job that weren't repeated yet. */
  rerun(who: string, name: string): void {
    const sources = { state: this.#state, rules: this.#rules, nowMs: this.#nowMs };
    const runs = notDoneRuns(this.#state, jobName(name));
    const plan = runToCompletion(
      planNotDone(sources, [runs], { prefixes: [''], passesPauseOf: () => true, mayUseInput: () => true }),
    );
    assert(typeof plan !== 'string' && runs[0] !== undefined, 'there must be a run to repeat');
    const request = {
      fromMs: runs[0].atMs,
      toMs: this.#nowMs,
      causes: rerunCauses,
      selector: everyJob,
      skipsRecovered: false,
    };
    const nowNs = wallNsOf(this.#nowMs);
    this.#apply({
      type: 'startRerun',
      nowNs,
      plan: plan.id,
      who,
      request,
      atOnce: 1,
      steps: plan.steps,
      ...this.#signedBy(who),
    });
  }

  acknowledge(who: string, name: string, note: string): void {
    const names = [jobName(name)];
    for (const { problem } of problemsOfJob(this.#state, jobName(name))) {
      // In the early morning, the job is still part of the night's outage, which the note isn't about.
      if (kindOf(problem.cause) === 'outage') continue;
      const cause = problem.id;
      const value = { cause, who, note, atMs: this.#nowMs, untilMs: null, jobs: 1, prefix: '', state: 'failed', names };
      this.#apply({ type: 'acknowledge', cause, value, ...this.#signedBy(who) });
    }
  }

  crash(): void {
    this.#missed = new Map();
  }

  /** Records what the crash has interrupted and prevented. */
  restart(): void {
    const missed = this.#missed ?? [];
    this.#missed = null;
    for (const start of [...this.#running.keys()]) this.#finish(start, lossByRestart());
    const reason = reasonText(because('not_in_time', 'all', '60s', 100));
    const items = [...missed].map(([name, times]) => ({
      ...this.#scheduleOf(name),
      fromMs: wallMs(Math.min(...times)),
      toMs: wallMs(Math.max(...times)),
      count: times.length,
      gapsMs: times.slice(1).map((atMs, at) => atMs - (times[at] ?? 0)),
      reason,
    }));
    this.#apply({ type: 'missed', items });
    for (const { name } of items) this.#recordAlerts(name);
  }

  /** Records that the webhook has received an alert about each problem of the job, as the leader does after a delivery. */
  #recordAlerts(job: JobName): void {
    const recipient = { type: 'namedWebhook', name: this.#options.alertWebhook } as const;
    const sent = { recipient: hashOf(recipient), label: labelOf(recipient), job, sentMs: this.#nowMs };
    // A webhook gets single events, so it has none of the counters of combined messages.
    const counters = { revision: 0, messages: 0, isOver: false, allClears: 0, thread: '' };
    const recipients = problemsOfJob(this.#state, job).map(({ problem }) => ({
      problem: problem.id,
      ...sent,
      ...counters,
    }));
    if (recipients.length > 0) this.#apply({ type: 'recordTold', recipients });
  }

  #signedBy(who: string) {
    return { by: { who, from: '127.0.0.1', atMs: this.#nowMs } };
  }

  #scheduleOf(name: JobName) {
    const job = this.#state.job(name);
    assert(job !== undefined, 'jobs are never deleted');
    return { name, scheduleRevision: job.scheduleRevision, next: this.#rules.next(job, job.anchorMs, this.#nowMs) };
  }

  #due(name: JobName): void {
    const schedule = this.#scheduleOf(name);
    if (schedule.next !== null) this.at(wallMsOfInstant(schedule.next), () => this.#due(name));
    if (this.#state.job(name)?.disabled) return;
    if (this.#missed !== null) this.#missed.set(name, [...(this.#missed.get(name) ?? []), this.#nowMs]);
    else {
      const isHeartbeat = this.#state.job(name)?.heartbeat != null;
      const item = { ...schedule, scheduledAtMs: this.#nowMs, targets: isHeartbeat ? [] : this.#targetsOf(name) };
      this.#apply({ type: 'launch', nowNs: wallNsOf(this.#nowMs), items: [item] });
      if (isHeartbeat) this.#runElsewhere(name);
    }
  }

  /** Plays the host that a heartbeat watches. */
  #runElsewhere(job: JobName): void {
    this.#apply({ type: 'setJobUrl', job, secret: randomUUID(), replaces: false });
    const secret = this.#state.get('jobUrls', job) ?? '';
    const ping = (signal: 'start' | 'end', text: string): void => {
      const report = { outcome: 'success', output: new TextEncoder().encode(text) } as const;
      this.#apply({ type: 'ping', nowNs: wallNsOf(this.#nowMs), secret, signal, rid: '', report });
    };
    const { durationMs, lines } = this.#options.behave(job, this.#nowMs, noNode);
    ping('start', '');
    this.at(Math.min(this.#options.untilMs, this.#nowMs + Math.round(durationMs)), () =>
      ping('end', [...lines, ''].join('\n')),
    );
  }

  #targetsOf(job: JobName) {
    const node = isInstanceName(job) ? nodeOfInstance(job) : nodeName(this.#state.job(job)?.tags?.node ?? '');
    return [{ node, epoch: epoch(1) }];
  }

  #begin(start: Start): void {
    const behaviour = this.#options.behave(jobOfInstance(start.job), this.#nowMs, start.node);
    this.#running.set(start, this.#nowMs);
    this.at(Math.min(this.#options.untilMs, this.#nowMs + Math.round(behaviour.durationMs)), () => {
      if (this.#missed === null && this.#running.has(start)) this.#finish(start, resultOf(start.job, behaviour));
    });
  }

  #finish(start: Start, result: Result): void {
    const { job, stamp, node } = start;
    const [startedAtNs, nowNs] = [wallNsOf(this.#running.get(start) ?? this.#nowMs), wallNsOf(this.#nowMs)];
    this.#running.delete(start);
    const item = {
      job,
      stamp,
      node,
      startedAtNs,
      finishedAtNs: nowNs,
      retryAtMs: wallMs(this.#nowMs + retryAfterMs),
      droppedBytes: 0,
      ...result,
    };
    this.#apply({ type: 'finish', nowNs, items: [item] });
    if (result.outcome === 'success') return;
    // A child that the failure blocks has a problem of its own.
    const children = this.#state.job(job)?.dependentJobs ?? [];
    for (const name of [jobOfInstance(job), ...children.map(jobName)]) this.#recordAlerts(name);
  }

  #apply(proposed: Command): void {
    this.#index += 1;
    // With the name of the real node, its first commands would count as repetitions of these.
    const origin = { node: nodeName('made-up'), actor: 'api', epoch: 1, sequence: this.#index };
    const { command } = decodeEntry(encodeEntry(origin, proposed));
    const changes: Change[] = [];
    const result = applyCommand(this.#ledger, logIndex(this.#index), origin, command, changes);
    assert(result.type !== 'refused', `the command ${command.type} must be accepted`);
    this.#store.publish(stateWrites(this.#ledger.drain(), logIndex(this.#index)));
    for (const change of changes) {
      if (change.type === 'attemptOpened' && change.start.node !== noNode) this.#begin(change.start);
      if (change.type !== 'workOpened') continue;
      const { job, stamp, dueAtMs } = change.work;
      const items = [{ job, stamp, targets: this.#targetsOf(job) }];
      this.at(dueAtMs, () => this.#apply({ type: 'assign', nowNs: wallNsOf(this.#nowMs), items }));
    }
  }
}
