import { assert } from '../common/assert.ts';

const limits = {
  /** Time limit for an actor to become ready. Opening a large store takes seconds. */
  actorStartMs: 60_000,
} as const;

/** Which actors of a group are restarted after one has failed. The names are those of Erlang/OTP. */
export type Strategy =
  /** Only the failed actor is restarted. */
  | 'one_for_one'
  /**
   * The failed actor is restarted, and also all actors after it in the group, because they depend on it. They are
   * stopped in reverse order, and then started in the normal order.
   */
  | 'rest_for_one';

export interface GroupSpec {
  readonly id: string;
  readonly strategy: Strategy;
  /**
   * If there are more than `restarts` failures within `withinMs`, the node stops, because restarting doesn't solve the
   * problem.
   */
  readonly intensity: { readonly restarts: number; readonly withinMs: number };
  /**
   * Delay before a restart. It is `firstMs` after the first failure, and doubles with each further failure within
   * `withinMs`, up to `maxMs`. The actual delay is a random value between 50 % and 100 % of this, so that several nodes
   * don't restart an actor at the same time.
   */
  readonly backoff: { readonly firstMs: number; readonly maxMs: number };
}

export interface ChildSpec {
  /** Id of the actor, which is also its address in a `Ref`. */
  readonly id: string;
  readonly group: string;
  /** Time limit for the actor to become ready. Defaults to `limits.actorStartMs`. */
  readonly startMs?: number;
  /** Time limit for the actor to shut down. */
  readonly shutdownMs: number;
  /**
   * If the actor's thread doesn't respond for this long, it is considered hung and terminated. The value must exceed
   * the actor's longest turn. For a guest, it only limits its own turns. If it is absent, or if the actor runs on the
   * main thread, nothing is checked.
   */
  readonly hangMs?: number;
  /**
   * False if terminating the actor's thread would crash the process, as with uWebSockets.js. If such an actor misses a
   * deadline, the process exits with `exitCodes.unstoppable`. Defaults to true.
   */
  readonly terminable?: boolean;
  /** Whether the actor gets its own thread even if other actors share one. Defaults to false. */
  readonly hasOwnThread?: boolean;
  /**
   * Whether the actor runs on the main thread even if the others have their own, because it has too little work to
   * justify the memory of a thread. Defaults to false.
   */
  readonly isOnMainThread?: boolean;
  /**
   * An actor that starts earlier, and on whose thread this one runs, because they exchange many messages. This actor can
   * fail and restart alone, but it also ends when that thread does.
   */
  readonly guestOf?: string;
}

/** The supervision tree of a node. Actors are started in this order, group by group, and stopped in reverse order. */
export interface SupervisionTable<Child extends ChildSpec = ChildSpec> {
  readonly groups: readonly GroupSpec[];
  readonly children: readonly Child[];
}

/** Exit codes for service managers. 0 means that the node was asked to stop. */
export const exitCodes = {
  /** The actors of a group failed too often, or an actor didn't become ready after a restart. */
  gaveUp: 70,
  /** An actor failed during the startup of the node. */
  startFailed: 71,
  /** An actor that can't be terminated missed a deadline. */
  unstoppable: 72,
} as const;

export const startLimitMs = (child: ChildSpec): number => child.startMs ?? limits.actorStartMs;
export const isTerminable = (child: ChildSpec): boolean => child.terminable ?? true;

/** Returns the actors in the order in which they start. */
export function startOrder<Child extends ChildSpec>(table: SupervisionTable<Child>): Child[] {
  return table.groups.flatMap((group) => table.children.filter((child) => child.group === group.id));
}

/** Throws if a supervision table contains an error. */
export function checkTable(table: SupervisionTable): void {
  const groups = new Set(table.groups.map((group) => group.id));
  assert(groups.size === table.groups.length, 'group IDs must be unique');
  assert(new Set(table.children.map((child) => child.id)).size === table.children.length, 'actor IDs must be unique');
  for (const { id, intensity, backoff } of table.groups) {
    assert(
      intensity.restarts >= 0 && intensity.withinMs > 0,
      `the restart limit of ${id} must have restarts >= 0 and withinMs > 0`,
    );
    assert(
      backoff.firstMs >= 0 && backoff.maxMs >= backoff.firstMs,
      `the restart delay of ${id} must have 0 <= firstMs <= maxMs`,
    );
  }
  const order = startOrder(table);
  for (const child of table.children) {
    assert(child.id !== 'main' && child.id !== '', `"${child.id}" can't be the ID of an actor`);
    const { guestOf } = child;
    const earlier = order.slice(0, order.indexOf(child));
    assert(
      guestOf === undefined || earlier.some((host) => host.id === guestOf && host.guestOf === undefined),
      `${child.id} must be the guest of an actor that starts earlier and is no guest itself`,
    );
    assert(groups.has(child.group), `the group ${child.group} of ${child.id} does not exist`);
    assert(
      child.shutdownMs > 0 && startLimitMs(child) > 0 && (child.hangMs ?? 1) > 0,
      `the deadlines of ${child.id} must be positive`,
    );
  }
}
