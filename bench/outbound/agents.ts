import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Scope } from '../frame/scope.ts';
import type { AgentEvent, AgentsOrder, NetworkOrder } from './protocol.ts';

const program = fileURLToPath(new URL('./agents-process.js', import.meta.url));
const processes = 4;

type EventOf<Type> = Extract<AgentEvent, { type: Type }>;

/** Outbound agents in a few processes, which end with the scope. */
export class Agents {
  readonly names: readonly string[];
  /** The latest connection of each agent. */
  readonly connections = new Map<string, EventOf<'connected'>>();
  /** The agents that have lost their connection, and have no new one yet. */
  readonly disconnected = new Set<string>();
  /** The number of connections so far. */
  connectionCount = 0;
  readonly disconnections: EventOf<'disconnected'>[] = [];
  readonly beganAtMs = Date.now();
  readonly attachments: EventOf<'attached'>[] = [];
  /** Number of agents that are left after `killLastTenth`. */
  readonly stayingCount: number;
  readonly #lastTenth: ChildProcess;
  readonly #starts = new Map<string, EventOf<'started'>[]>();
  readonly #ends = new Map<string, EventOf<'ended'>[]>();
  readonly #children: ChildProcess[] = [];

  constructor(scope: Scope, { agents, urls, seed }: AgentsOrder) {
    this.names = agents.map(({ name }) => name);
    const stayingCount = agents.length - Math.floor(agents.length / 10);
    const start = (own: AgentsOrder['agents']): ChildProcess => {
      const child = fork(program, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
      scope.ownProcess(child);
      this.#children.push(child);
      child.on('message', (events: readonly AgentEvent[]) => {
        for (const event of events) this.#note(event);
      });
      child.send({ agents: own, urls, seed } satisfies AgentsOrder);
      return child;
    };
    for (let number = 0; number < processes; number += 1)
      start(agents.slice(0, stayingCount).filter((_, at) => at % processes === number));
    this.#lastTenth = start(agents.slice(stayingCount));
    this.stayingCount = stayingCount;
  }

  get pids(): readonly number[] {
    return this.#children.flatMap(({ pid }) => pid ?? []);
  }

  setNetwork(order: NetworkOrder): void {
    for (const child of this.#children) child.send(order);
  }

  killLastTenth(): void {
    this.#lastTenth.kill('SIGKILL');
  }

  startsOf(job: string): readonly EventOf<'started'>[] {
    return this.#starts.get(job) ?? [];
  }

  endsOf(job: string): readonly EventOf<'ended'>[] {
    return this.#ends.get(job) ?? [];
  }

  #note(event: AgentEvent): void {
    if (event.type === 'connected') {
      this.connections.set(event.agent, event);
      this.disconnected.delete(event.agent);
      this.connectionCount += 1;
    } else if (event.type === 'disconnected') {
      this.disconnected.add(event.agent);
      this.disconnections.push(event);
    } else if (event.type === 'attached') this.attachments.push(event);
    else if (event.type === 'started') addToJob(this.#starts, event);
    else addToJob(this.#ends, event);
  }
}

function addToJob<Event extends { readonly job: string }>(lists: Map<string, Event[]>, event: Event): void {
  if (lists.get(event.job)?.push(event) === undefined) lists.set(event.job, [event]);
}
