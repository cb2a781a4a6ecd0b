import type { Prng } from '../../../bench/support/prng.ts';

/** Actors that may crash or hang. */
const actors = ['log', 'state', 'scheduler', 'dispatcher', 'executor', 'processor', 'api', 'membership'] as const;
export type FaultyActor = (typeof actors)[number];

/**
 * Draws an actor. `added` decides about the actor that was added to the list later, so that the seeds in `seeds.txt`
 * still have the same effect.
 */
export function drawActor(random: Prng, added: Prng): FaultyActor {
  const actor = actors[random.below(actors.length - 1)];
  return actor === undefined || added.below(actors.length) === 0 ? 'membership' : actor;
}

const crashes = actors.map((actor) => `${actor} crashed` as const);
const hangs = actors.map((actor) => `${actor} hung` as const);

/** Faults that the chaos test simulates. */
export const faults = [
  'node crashed',
  'machine crashed',
  'node stopped and started',
  'node stopped by itself',
  ...crashes,
  ...hangs,
  'thread crashed before it had sent all messages',
  'node paused',
  'executor hung for longer than its lease',
  'dispatcher hung for longer than its lease',
  'clock set forward',
  'clock set far forward',
  'clock set back',
  'disk filled',
  'disk slow',
  'disk failed',
  'crash while the log was flushed',
  'crash while the state was written',
  'crash while the journal was flushed',
  'crash between a launch and its start',
  'crash between an end and its record',
  'unflushed commit kept after a crash',
  'unflushed commit lost in a crash',
  'commit kept although its flush had failed',
  'unflushed part of the journal lost in a crash',
  'unflushed published change kept after a machine crash',
  'unflushed published change rolled back by a machine crash',
  'processor crashed while it handled an output',
  'dispatcher crashed before it had reported an end',
  'client disconnected',
  'event client disconnected',
  'event client slower than the events',
] as const;

/** What must happen during these faults, so that the guarantees can be checked. */
export const judged = [
  'write acknowledged to the driver',
  'write acknowledged by the api',
  'write refused for lack of space',
  'write without a response',
  'request interrupted',
  'job deleted',
  'job toggled',
  'job read',
  'manual run acknowledged',
  'manual run finished while its client waited',
  'manual run without a response',
  'run planned for a later time',
  'event received',
  'output event received',
  'missed events reported',
  'missed output reported',
  'stop acknowledged',
  'stopped execution ended while its client waited',
  'stop refused because the execution had ended',
  'job checked right after the event that changed it',
  'result of a run compared with its executions',
  'run whose status, children, notification and report agree with its result',
  'timeline compared with the stored runs',
  'P1: due time launched',
  'P1: due time missed',
  'P1: due time skipped',
  'P1: no run repeated after the clock was set back',
  'P1: no run due from before a job was enabled',
  'P1: only the latest missed run left to be launched',
  'P1: start on time without faults',
  'P1: start of a job that was not disabled',
  'P1: no launch of a disabled job',
  'P1: missed runs handled as configured',
  'P1: no more missed runs launched than the cap allows',
  'P1: no missed run launched from before the window',
  'P1: no start of a job without a matching node',
  'P1, P3: no run missed, skipped or queued before it was due',
  'P1: runs due again after the clock was ahead',
  'P2: start after its record was committed',
  'P2: execution started',
  'P2: execution lost',
  'P2: lost execution that may have run',
  'P2: lost execution repeated',
  'P3: launch of a forbid job',
  'P3: launch of a forbid job by its parent',
  'P3: launch of a replace job',
  'P3: launch of a queue job',
  'P3: execution within max_executions',
  'P3: waiting execution not overtaken',
  'launch that waited in a queue',
  'launch that waited to replace another one',
  'launch superseded',
  'execution replaced',
  'execution that waited for max_executions',
  'execution that waited for capacity on its node',
  'P3: skipped because the job was running',
  'P3: execution terminated by a node without a leader',
  'P4: execution retried',
  'P4: as many attempts as configured',
  'P4: no open execution without a process',
  'P4: no work waiting without a reason',
  'P4: known end not forgotten in a crash',
  'P4: end recorded of an execution that a crash had interrupted',
  'P4: execution ended while its node waited for it',
  'P4: execution lost at the end of its lease',
  'P4: actual end recorded of a lost execution',
  'P4: hung actor restarted',
  'P4: lease not expired in a pause',
  'P5: change on disk before it was visible',
  'P5: stored job compared with what was acknowledged',
  'P5: manual runs compared with what was acknowledged',
  'P5: stopped process ended soon',
  'P5: state caught up with a log that was far ahead',
  'P5: state ready, and not older than before',
  'P5: output went through the processors of its job',
  'P6: hash of the state compared with all its records',
  'P6: hash of the state compared right after the event that wrote it',
  'P6: hash of the state compared with the log',
  'P5: stopped execution ended as failed',
  'P6: node stopped by a failed flush',
  'P6: changes refused on a full disk, and accepted later',
  'P6: damaged state noticed',
  'P7: commands committed no faster than necessary',
  'P7: notes of a job within their limit',
  'P7: old entries of the log and the journal deleted',
  'P8: phase of an interval',
  'P8: anchor compared after edits',
  'chain: child launched',
  'after: launch after several jobs',
  'after: launch after any of several jobs',
  'after: launch after results of the same launch',
  'after: result that waits for another one',
  'ephemeral job deleted after its success',
  'retry: pause as configured',
  'retention: ended execution deleted',
  'retention: count not exceeded',
  'retention: default count not exceeded',
  'retention: age not exceeded',
] as const;

export type Counted = (typeof faults)[number] | (typeof judged)[number];

/**
 * Counts how often each fault occurred and each guarantee was checked, because a check that never had anything to check
 * proves nothing.
 */
export class Tally {
  readonly #counts = new Map<Counted, number>();

  count(what: Counted, by = 1): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + by);
  }

  of(what: Counted): number {
    return this.#counts.get(what) ?? 0;
  }

  add(other: Tally): void {
    for (const [what, by] of other.#counts) this.count(what, by);
  }

  /** Returns what has never happened. */
  get unseen(): Counted[] {
    return [...faults, ...judged].filter((what) => this.of(what) === 0);
  }

  toString(): string {
    return [...faults, ...judged].map((what) => `${String(this.of(what)).padStart(8)}  ${what}`).join('\n');
  }
}
