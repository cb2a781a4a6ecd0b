import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Scope } from '../frame/scope.ts';
import type { Behaviour, Calls, Listening } from './protocol.ts';

const program = fileURLToPath(new URL('./application-process.js', import.meta.url));
const answersWithinMs = 60_000;

/** An application in a separate process, which counts the calls of each job. */
export class Application {
  readonly #child: ChildProcess;
  readonly #listening: Listening;

  private constructor(child: ChildProcess, listening: Listening) {
    this.#child = child;
    this.#listening = listening;
  }

  static async start(scope: Scope, behaviour: Behaviour): Promise<Application> {
    const child = fork(program, [behaviour], { execArgv: [] });
    scope.ownProcess(child);
    return new Application(child, await nextMessage<Listening>(child));
  }

  urlOf(job: string): string {
    return `http://127.0.0.1:${this.#listening.port}/${job}`;
  }

  get unrelatedUrl(): string {
    return `http://127.0.0.1:${this.#listening.unrelatedPort}/`;
  }

  calls(): Promise<Calls> {
    this.#child.send('count');
    return nextMessage<Calls>(this.#child);
  }

  /** Ends the application, and so all calls that wait for it. */
  stop(): void {
    this.#child.kill();
  }
}

async function nextMessage<Message>(child: ChildProcess): Promise<Message> {
  const [message] = await once(child, 'message', { signal: AbortSignal.timeout(answersWithinMs) });
  return message as Message;
}
