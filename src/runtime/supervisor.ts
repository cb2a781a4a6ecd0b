import { assert, assertNever } from '../common/assert.ts';
import { type MonoMs, monoMs } from '../common/units.ts';
import type { Inspect, InspectionEvent, Missed } from './inspection.ts';
import {
  type ChildSpec,
  checkTable,
  exitCodes,
  type GroupSpec,
  isTerminable,
  type SupervisionTable,
  startLimitMs,
  startOrder,
} from './supervision.ts';
import type { Random } from './types.ts';

export const limits = {
  /** If a killed thread still exists after this time, it is blocked in the kernel, and the whole process exits. */
  forcedEndMs: 30_000,
  /** Time limit for each actor to stop after a fault. It is long enough for short jobs to finish. */
  faultStopMs: 30_000,
  /** How often a slow start of a node gets more time. This must end, because an endless loop also looks like progress. */
  startExtensions: 30,
} as const;

/**
 * Normally down → starting → up → stopping → down. `killed`: the actor is being terminated, but its end hasn't been
 * reported yet.
 */
type ChildPhase = 'down' | 'starting' | 'up' | 'stopping' | 'killed';

interface Child {
  readonly spec: ChildSpec;
  readonly unit: RestartUnit;
  phase: ChildPhase;
  /** How many times the actor was started so far. */
  incarnation: number;
  /** Deadline for the actor to start or stop. */
  deadline: MonoMs | null;
  /** The deadline that the actor missed, if it was killed for this reason. Otherwise null. */
  missed: Missed | null;
}

/**
 * Actors that are restarted together: a whole rest_for_one group, or a single actor of a one_for_one group. The
 * failures of all units of a group are counted together.
 */
interface RestartUnit {
  readonly group: GroupSpec;
  readonly failures: Failures;
  readonly children: Child[];
  /** Index of the first actor that must be restarted. Null if no actor must be restarted. */
  from: number | null;
  /** The earliest time at which the actors may be restarted. */
  resumeAt: MonoMs;
}

/** Counts the recent failures in a group, and computes the delay before the next restart. */
class Failures {
  readonly #group: GroupSpec;
  readonly #random: Random;
  #times: MonoMs[] = [];

  constructor(group: GroupSpec, random: Random) {
    this.#group = group;
    this.#random = random;
  }

  /**
   * Records a failure. Returns the delay before the restart, or null if there were more failures than the group allows.
   */
  note(now: MonoMs): { readonly delayMs: number } | null {
    const { intensity, backoff } = this.#group;
    this.#times = this.#times.filter((time) => time > now - intensity.withinMs);
    this.#times.push(now);
    if (this.#times.length > intensity.restarts) return null;
    const doublings = Math.min(this.#times.length - 1, 30);
    const full = Math.min(backoff.maxMs, backoff.firstMs * 2 ** doublings);
    const half = Math.floor(full / 2);
    return { delayMs: half + this.#random.below(full - half + 1) };
  }
}

function makeUnits(groups: readonly GroupSpec[], order: readonly ChildSpec[], random: Random): RestartUnit[] {
  return groups.flatMap((group) => {
    const members = order.filter((spec) => spec.group === group.id);
    const failures = new Failures(group, random);
    const shares = group.strategy === 'rest_for_one' ? [members] : members.map((member) => [member]);
    return shares.map((specs) => makeUnit(group, failures, specs));
  });
}

function makeUnit(group: GroupSpec, failures: Failures, specs: readonly ChildSpec[]): RestartUnit {
  const unit: RestartUnit = { group, failures, children: [], from: null, resumeAt: monoMs(0) };
  for (const spec of specs)
    unit.children.push({ spec, unit, phase: 'down', incarnation: 0, deadline: null, missed: null });
  return unit;
}

/** The next step of restarting a unit: stop the last actor that is still running, start the next actor, or wait. */
type UnitStep =
  | { readonly type: 'stop'; readonly child: Child }
  | { readonly type: 'start'; readonly child: Child }
  | { readonly type: 'wait'; readonly until: MonoMs | null };

function nextUnitStep(unit: RestartUnit, now: MonoMs): UnitStep {
  const { from, children } = unit;
  if (from === null) return { type: 'wait', until: null };
  const last = children.findLast((child, index) => index > from && child.phase !== 'down');
  if (last !== undefined) {
    const asked = last.phase === 'stopping' || last.phase === 'killed';
    return asked ? { type: 'wait', until: null } : { type: 'stop', child: last };
  }
  const first = children[from];
  assert(first !== undefined, 'a restarted group must have actors');
  if (first.phase !== 'down') return { type: 'wait', until: null };
  return now < unit.resumeAt ? { type: 'wait', until: unit.resumeAt } : { type: 'start', child: first };
}

export type SupervisorInput =
  | { readonly type: 'start' }
  /** The actor is ready to process messages. */
  | { readonly type: 'ready'; readonly actor: string; readonly incarnation: number }
  /** The actor has ended, and none of its code is running any more. `error` is null if it ended normally. */
  | { readonly type: 'ended'; readonly actor: string; readonly incarnation: number; readonly error: string | null }
  /** The actor's thread hasn't responded within `hangMs`. */
  | { readonly type: 'hung'; readonly actor: string; readonly incarnation: number }
  /** `hasProgressed`: whether the process has been working since the previous deadline. */
  | { readonly type: 'deadline'; readonly hasProgressed?: boolean }
  /**
   * Stops the node, because of a signal or because an actor called `stopNode`. Only the first call determines the exit
   * code.
   */
  | { readonly type: 'shutdown'; readonly exitCode: number; readonly message: string };

export type SupervisorEffect =
  | { readonly type: 'startActor'; readonly actor: string; readonly incarnation: number }
  | { readonly type: 'stopActor'; readonly actor: string; readonly incarnation: number }
  | { readonly type: 'killActor'; readonly actor: string; readonly incarnation: number }
  | { readonly type: 'inspect'; readonly event: InspectionEvent }
  /** All actors have ended. */
  | { readonly type: 'nodeStopped'; readonly exitCode: number; readonly message: string }
  /** The process must exit immediately, because an actor can't be stopped or restarted. */
  | { readonly type: 'exitProcess'; readonly exitCode: number; readonly message: string };

type NodePhase = 'new' | 'starting' | 'running' | 'stopping' | 'stopped';

/**
 * Decides when the actors of a node are started, stopped and restarted. It has no side effects: `step` adds to `out`
 * what must be done.
 */
export class SupervisorCore {
  readonly #units: readonly RestartUnit[];
  /** All actors in the order in which they start. */
  readonly #children: readonly Child[];
  #phase: NodePhase = 'new';
  #startExtensions = 0;
  #exit: { exitCode: number; message: string } = { exitCode: 0, message: '' };

  constructor(table: SupervisionTable, random: Random) {
    checkTable(table);
    this.#units = makeUnits(table.groups, startOrder(table), random);
    this.#children = this.#units.flatMap((unit) => unit.children);
  }

  step(input: SupervisorInput, now: MonoMs, out: SupervisorEffect[]): void {
    switch (input.type) {
      case 'start':
        assert(this.#phase === 'new', 'a node must only start once');
        this.#phase = 'starting';
        this.#startNext(now, out);
        break;
      case 'ready':
        this.#ready(this.#child(input.actor), input.incarnation, now, out);
        break;
      case 'ended':
        this.#ended(this.#child(input.actor), input, now, out);
        break;
      case 'hung':
        this.#hung(this.#child(input.actor), input.incarnation, now, out);
        break;
      case 'deadline':
        if (input.hasProgressed === true) this.#extendStart(now);
        this.#deadlines(now, out);
        break;
      case 'shutdown':
        this.#shutdown(input.exitCode, input.message, now, out);
        break;
      default:
        assertNever(input);
    }
  }

  /** Returns when to call `step` with a `deadline` input, or null if no deadline is set. */
  nextDeadline(): MonoMs | null {
    let next = Number.POSITIVE_INFINITY;
    for (const child of this.#children) if (child.deadline !== null) next = Math.min(next, child.deadline);
    if (this.#phase === 'running') {
      for (const unit of this.#units) {
        const step = nextUnitStep(unit, monoMs(Number.NEGATIVE_INFINITY));
        if (step.type === 'wait' && step.until !== null) next = Math.min(next, step.until);
      }
    }
    return next === Number.POSITIVE_INFINITY ? null : monoMs(next);
  }

  check(): void {
    for (const child of this.#children) {
      const timed = child.phase === 'starting' || child.phase === 'stopping' || child.phase === 'killed';
      assert(
        timed === (child.deadline !== null),
        `${child.spec.id} must have a deadline while it starts or stops, and at no other time`,
      );
      assert(
        (child.phase === 'killed') === (child.missed !== null),
        `${child.spec.id} must have a reason to be killed`,
      );
    }
    const starting = this.#children.filter((child) => child.phase === 'starting').length;
    if (this.#phase === 'starting') assert(starting <= 1, 'the actors of a new node must start one after the other');
    if (this.#phase === 'stopped')
      assert(
        this.#children.every(({ phase }) => phase === 'down'),
        'a stopped node must not have running actors',
      );
    for (const { group, children } of this.#units) {
      if (group.strategy !== 'rest_for_one') continue;
      const changing = children.filter(({ phase }) => phase === 'starting' || phase === 'stopping').length;
      assert(
        changing <= 1 || this.#phase === 'stopping',
        `only one actor of ${group.id} may be starting or stopping at a time`,
      );
    }
  }

  #ready(child: Child, incarnation: number, now: MonoMs, out: SupervisorEffect[]): void {
    if (child.incarnation !== incarnation || child.phase !== 'starting') return;
    child.phase = 'up';
    child.deadline = null;
    out.push({ type: 'inspect', event: { type: 'actorReady', actor: child.spec.id, incarnation } });
    if (this.#phase === 'starting') this.#startNext(now, out);
    if (this.#phase !== 'running') return;
    const { unit } = child;
    const index = unit.children.indexOf(child);
    if (unit.from !== index) return;
    unit.from = index + 1 < unit.children.length ? index + 1 : null;
    this.#advance(unit, now, out);
  }

  #ended(
    child: Child,
    input: { incarnation: number; error: string | null },
    now: MonoMs,
    out: SupervisorEffect[],
  ): void {
    const { incarnation, error } = input;
    if (child.incarnation !== incarnation || child.phase === 'down') return;
    const actor = child.spec.id;
    // If an actor was killed only because it didn't stop in time, it doesn't count as failed.
    const asked = child.phase === 'stopping' || child.missed === 'stop';
    const isLate = child.missed === 'start';
    child.phase = 'down';
    child.missed = null;
    child.deadline = null;
    if (this.#phase === 'stopping') {
      out.push({ type: 'inspect', event: { type: 'actorStopped', actor, incarnation, error } });
      this.#stopNext(now, out);
    } else if (this.#phase === 'starting') {
      // The error of a killed thread only says that it was aborted.
      const reason = isLate
        ? 'it did not become ready in time. Check the disk and the load of this host'
        : (error ?? 'ended by itself');
      out.push({ type: 'inspect', event: { type: 'actorFailed', actor, incarnation, error: reason } });
      this.#shutdown(exitCodes.startFailed, `${actor} failed while the node was starting: ${reason}`, now, out);
    } else if (asked) {
      out.push({ type: 'inspect', event: { type: 'actorStopped', actor, incarnation, error } });
      this.#advance(child.unit, now, out);
    } else {
      this.#failed(child, error ?? 'ended by itself', now, out);
    }
  }

  #failed(child: Child, error: string, now: MonoMs, out: SupervisorEffect[]): void {
    const { unit, incarnation } = child;
    const actor = child.spec.id;
    out.push({ type: 'inspect', event: { type: 'actorFailed', actor, incarnation, error } });
    const pause = unit.failures.note(now);
    if (pause === null) {
      const { restarts, withinMs } = unit.group.intensity;
      const message = `${actor} failed, and the group ${unit.group.id} had more than ${restarts} failures within ${withinMs} ms. Last error: ${error}`;
      this.#shutdown(exitCodes.gaveUp, message, now, out);
      return;
    }
    const index = this.#indexOf(child);
    unit.from = unit.from === null ? index : Math.min(unit.from, index);
    unit.resumeAt = monoMs(now + pause.delayMs);
    out.push({ type: 'inspect', event: { type: 'restartPlanned', actor, delayMs: pause.delayMs } });
    this.#advance(unit, now, out);
  }

  /** On a slow host, another start would take just as long. */
  #extendStart(now: MonoMs): void {
    const child = this.#children.find(({ phase }) => phase === 'starting');
    if (this.#phase !== 'starting' || child === undefined || this.#startExtensions >= limits.startExtensions) return;
    this.#startExtensions += 1;
    child.deadline = monoMs(now + startLimitMs(child.spec));
  }

  #deadlines(now: MonoMs, out: SupervisorEffect[]): void {
    for (const child of this.#children) {
      if (child.deadline === null || child.deadline > now) continue;
      if (child.phase === 'starting' && this.#phase === 'running') {
        // The actor was restarted, but isn't ready in time. Something in this process, such as a lock in a native
        // library, blocks it. So another restart wouldn't help.
        this.#exitNow(exitCodes.gaveUp, `${child.spec.id} was restarted, but did not become ready in time`, out);
        return;
      }
      if (child.phase === 'killed') {
        // The thread can't be terminated, because it is blocked inside a native library. Perhaps it waits for a lock
        // that it holds itself.
        this.#exitNow(exitCodes.unstoppable, `the thread of ${child.spec.id} could not be terminated`, out);
        return;
      }
      this.#kill(child, child.phase === 'starting' ? 'start' : 'stop', now, out);
      if (this.#phase === 'stopped') return;
    }
    if (this.#phase === 'running') for (const unit of this.#units) this.#advance(unit, now, out);
  }

  #hung(child: Child, incarnation: number, now: MonoMs, out: SupervisorEffect[]): void {
    if (child.incarnation === incarnation && child.phase === 'up') this.#kill(child, 'answer', now, out);
  }

  #kill(child: Child, missed: Missed, now: MonoMs, out: SupervisorEffect[]): void {
    const { incarnation, spec } = child;
    if (!isTerminable(spec)) {
      this.#exitNow(exitCodes.unstoppable, `${spec.id} missed its deadline to ${missed}, so the process exits`, out);
      return;
    }
    child.phase = 'killed';
    child.deadline = monoMs(now + limits.forcedEndMs);
    child.missed = missed;
    out.push({ type: 'inspect', event: { type: 'actorKilled', actor: spec.id, incarnation, missed } });
    out.push({ type: 'killActor', actor: spec.id, incarnation });
  }

  #exitNow(exitCode: number, message: string, out: SupervisorEffect[]): void {
    this.#phase = 'stopped';
    for (const each of this.#children) {
      each.phase = 'down';
      each.deadline = null;
      each.missed = null;
    }
    out.push({ type: 'exitProcess', exitCode, message });
  }

  #shutdown(exitCode: number, message: string, now: MonoMs, out: SupervisorEffect[]): void {
    if (this.#phase === 'stopping' || this.#phase === 'stopped') return;
    this.#phase = 'stopping';
    this.#exit = { exitCode, message };
    out.push({ type: 'inspect', event: { type: 'nodeStopping', exitCode, message } });
    this.#stopNext(now, out);
  }

  /**
   * Stops the last actor that is still running. Called again when it has ended, so that all actors stop one by one in
   * reverse order.
   */
  #stopNext(now: MonoMs, out: SupervisorEffect[]): void {
    const last = this.#children.findLast((child) => child.phase !== 'down');
    if (last === undefined) {
      this.#phase = 'stopped';
      out.push({ type: 'inspect', event: { type: 'nodeStopped', exitCode: this.#exit.exitCode } });
      out.push({ type: 'nodeStopped', ...this.#exit });
    } else if (last.phase === 'up' || last.phase === 'starting') {
      this.#stop(last, now, out);
    }
  }

  #startNext(now: MonoMs, out: SupervisorEffect[]): void {
    const next = this.#children.find((child) => child.phase === 'down');
    if (next !== undefined) {
      this.#start(next, now, out);
      return;
    }
    this.#phase = 'running';
    out.push({ type: 'inspect', event: { type: 'nodeStarted' } });
  }

  #advance(unit: RestartUnit, now: MonoMs, out: SupervisorEffect[]): void {
    const step = nextUnitStep(unit, now);
    if (step.type === 'start') this.#start(step.child, now, out);
    else if (step.type === 'stop') this.#stop(step.child, now, out);
  }

  #start(child: Child, now: MonoMs, out: SupervisorEffect[]): void {
    child.incarnation += 1;
    child.phase = 'starting';
    child.deadline = monoMs(now + startLimitMs(child.spec));
    out.push({
      type: 'inspect',
      event: { type: 'actorStarting', actor: child.spec.id, incarnation: child.incarnation },
    });
    out.push({ type: 'startActor', actor: child.spec.id, incarnation: child.incarnation });
  }

  #stop(child: Child, now: MonoMs, out: SupervisorEffect[]): void {
    child.phase = 'stopping';
    child.deadline = monoMs(now + this.#stopLimitMs(child));
    out.push({
      type: 'inspect',
      event: { type: 'actorStopping', actor: child.spec.id, incarnation: child.incarnation },
    });
    out.push({ type: 'stopActor', actor: child.spec.id, incarnation: child.incarnation });
  }

  /**
   * Returns how long an actor may take to stop. If the node stops because of a fault, the limit is shorter, so that the
   * service manager can restart it sooner.
   */
  #stopLimitMs({ spec: { shutdownMs } }: Child): number {
    return this.#exit.exitCode === 0 ? shutdownMs : Math.min(shutdownMs, limits.faultStopMs);
  }

  #indexOf(child: Child): number {
    return child.unit.children.indexOf(child);
  }

  #child(actor: string): Child {
    const child = this.#children.find(({ spec }) => spec.id === actor);
    assert(child !== undefined, `${actor} is not a known actor`);
    return child;
  }
}

/**
 * Starts and ends actors. The results are submitted later as `ready` and `ended` inputs, but never during these calls.
 */
interface Launcher {
  startActor(actor: string, incarnation: number): void;
  stopActor(actor: string, incarnation: number): void;
  killActor(actor: string, incarnation: number): void;
  nodeStopped(exitCode: number, message: string): void;
  exitProcess(exitCode: number, message: string): void;
}

interface SupervisorWorld {
  readonly random: Random;
  readonly inspect: Inspect;
  monoNow(): MonoMs;
  /** Whether the process has been working since the previous call. */
  hasProgressed?(): boolean;
  /** Calls `wake` once, soon after this call has returned. If `defer` is called several times, the order is kept. */
  defer(wake: () => void): void;
  /** Calls `wake` at the time `at`. This replaces the previous request, and null cancels it. */
  wakeAt(at: MonoMs | null, wake: () => void): void;
}

/**
 * Connects `SupervisorCore` to the outside: passes inputs to it, manages its timer, and carries out its decisions in
 * order.
 */
export class Supervisor {
  readonly #core: SupervisorCore;
  readonly #launcher: Launcher;
  readonly #world: SupervisorWorld;
  #closed = false;

  constructor(table: SupervisionTable, launcher: Launcher, world: SupervisorWorld) {
    this.#core = new SupervisorCore(table, world.random);
    this.#launcher = launcher;
    this.#world = world;
  }

  /** Processes an input. This is done after the current turn, because `submit` may be called by an actor. */
  submit(input: SupervisorInput): void {
    this.#world.defer(() => this.#step(input));
  }

  /** Stops the supervisor without stopping the actors. Simulations use this when a node crashes. */
  close(): void {
    this.#closed = true;
    this.#world.wakeAt(null, () => {});
  }

  #step(input: SupervisorInput): void {
    if (this.#closed) return;
    const out: SupervisorEffect[] = [];
    this.#core.step(input, this.#world.monoNow(), out);
    this.#core.check();
    for (const effect of out) this.#perform(effect);
    this.#world.wakeAt(this.#core.nextDeadline(), () =>
      this.#step({ type: 'deadline', hasProgressed: this.#world.hasProgressed?.() ?? false }),
    );
  }

  #perform(effect: SupervisorEffect): void {
    switch (effect.type) {
      case 'startActor':
        this.#launcher.startActor(effect.actor, effect.incarnation);
        break;
      case 'stopActor':
        this.#launcher.stopActor(effect.actor, effect.incarnation);
        break;
      case 'killActor':
        this.#launcher.killActor(effect.actor, effect.incarnation);
        break;
      case 'inspect':
        this.#world.inspect(effect.event, this.#world.monoNow());
        break;
      case 'nodeStopped':
        this.#launcher.nodeStopped(effect.exitCode, effect.message);
        break;
      case 'exitProcess':
        this.#launcher.exitProcess(effect.exitCode, effect.message);
        break;
      default:
        assertNever(effect);
    }
  }
}
