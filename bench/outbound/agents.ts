import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Scope } from '../frame/scope.ts';
import type { AgentEvent, AgentsOrder } from './protocol.ts';

const program = fileURLToPath(new URL('./agents-process.js', import.meta.url));
const processes = 4;

type EventOf<Type> = Extract<AgentEvent, { type: Type }>;

/** Outbound agents in a few processes, which end with the scope. */
export class Agents {
  readonly names: readonly string[];
  /** The latest connection of each agent. */
  readonly connections = new Map<string, EventOf<'connected'>>();
  readonly attachments: EventOf<'attached'>[] = [];
  /** Number of agents that are left after `killLastTenth`. */
  readonly stayingCount: number;
  readonly #lastTenth: ChildProcess;
  readonly #starts = new Map<string, EventOf<'started'>[]>();

  constructor(scope: Scope, { agents, urls }: AgentsOrder) {
    this.names = agents.map(({ name }) => name);
    const stayingCount = agents.length - Math.floor(agents.length / 10);
    const start = (own: AgentsOrder['agents']): ChildProcess => {
      const child = fork(program, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
      scope.ownProcess(child);
      child.on('message', (events: readonly AgentEvent[]) => {
        for (const event of events) this.#note(event);
      });
      child.send({ agents: own, urls } satisfies AgentsOrder);
      return child;
    };
    for (let number = 0; number < processes; number += 1)
      start(agents.slice(0, stayingCount).filter((_, at) => at % processes === number));
    this.#lastTenth = start(agents.slice(stayingCount));
    this.stayingCount = stayingCount;
  }

  killLastTenth(): void {
    this.#lastTenth.kill('SIGKILL');
  }

  startsOf(job: string): readonly EventOf<'started'>[] {
    return this.#starts.get(job) ?? [];
  }

  #note(event: AgentEvent): void {
    if (event.type === 'connected') this.connections.set(event.agent, event);
    else if (event.type === 'attached') this.attachments.push(event);
    else if (this.#starts.get(event.job)?.push(event) === undefined) this.#starts.set(event.job, [event]);
  }
}
