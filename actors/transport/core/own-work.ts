import { type AttemptId, type NodeName, nodeOf } from '../../../src/common/units.ts';
import type { Envelope } from '../../../src/runtime/envelope.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import type { LeaderRequest, WorkerEvent } from '../../../src/state/runs/attempts/node-messages.ts';

const limits = {
  /** How many unanswered requests, and attempts of other nodes, are remembered for each agent. */
  rememberedPerAgent: 1_024,
  /** Longer than every ID of an attempt, and short enough to be looked up in the store. */
  idBytes: 900,
} as const;

const isAttemptId = (id: string): boolean => /^\d{1,19}-./.test(id) && Buffer.byteLength(id) <= limits.idBytes;

/** The IDs of attempts that the leader parses, even if they aren't open. */
function idsIn(message: WorkerEvent): readonly string[] {
  if (message.type === 'executionFinished') return [message.id];
  if (message.type !== 'workerReport') return [];
  const { running, finished, interrupted, seen } = message;
  const ended = seen?.lastEnded ?? null;
  return [...running, ...finished, ...interrupted.map(({ id }) => id), ...(ended === null ? [] : [ended])];
}

/** Whether the leader can parse and look up the names in a decoded message from an agent. */
export function hasValidNames({ to, replyTo, body }: Envelope): boolean {
  if (to !== 'dispatcher' || replyTo !== undefined) return true;
  const message = body as WorkerEvent;
  const job = message.type === 'executionFinished' ? message.job : null;
  return idsIn(message).every(isAttemptId) && (job === null || isJobName(job));
}

/**
 * Whether a message from an agent is about this agent or its attempts. The ID of an attempt ends with the name of
 * its node.
 */
function isOfOwnWork({ body }: Envelope, node: string): boolean {
  if (typeof body !== 'object' || body === null) return true;
  if ('node' in body && body.node !== node) return false;
  return !('id' in body) || String(body.id).replace(/^\d+-/, '') === node;
}

/** What this server has entrusted to agents of either kind, beyond their own attempts. They may only speak about that. */
export class Entrusted {
  readonly #asks = new Map<NodeName, Set<string>>();
  /** Attempts outside of the nodes, which an agent watches in the place of a failed node. */
  readonly #watched = new Map<NodeName, Set<string>>();

  sent(agent: NodeName, { from, askId, body }: Envelope): void {
    if (askId !== undefined) remember(this.#asks, agent, `${from}/${askId}`);
    const id = startedBy(body);
    if (id !== null && nodeOf(id) !== agent) remember(this.#watched, agent, id);
  }

  mayReceive(agent: NodeName, envelope: Envelope): boolean {
    const { to, replyTo, body } = envelope;
    if (replyTo !== undefined) return this.#asks.get(agent)?.delete(`${to}/${replyTo}`) === true;
    if (isOfOwnWork(envelope, agent)) return true;
    return body instanceof Object && 'id' in body && this.#watched.get(agent)?.has(String(body.id)) === true;
  }

  /** Called when the connection of an agent was lost. Returns whether any request waits for its response. */
  forgetAsks(agent: NodeName): boolean {
    const hadAny = (this.#asks.get(agent)?.size ?? 0) > 0;
    this.#asks.delete(agent);
    return hadAny;
  }

  forget(agent: NodeName): void {
    this.#asks.delete(agent);
    this.#watched.delete(agent);
  }
}

const isStart = (body: unknown): body is Extract<LeaderRequest, { type: 'start' }> =>
  body instanceof Object && 'type' in body && body.type === 'start';

const startedBy = (body: unknown): AttemptId | null => (isStart(body) ? body.start.id : null);

function remember(all: Map<NodeName, Set<string>>, agent: NodeName, key: string): void {
  const keys = all.get(agent) ?? new Set();
  all.set(agent, keys.add(key));
  const [oldest = ''] = keys;
  if (keys.size > limits.rememberedPerAgent) keys.delete(oldest);
}
