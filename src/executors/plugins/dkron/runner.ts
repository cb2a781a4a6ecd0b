import { setTimeout as pause } from 'node:timers/promises';
import { formatGoDuration } from '../../../encoding/go-text.ts';
import type { AttemptHandle } from '../../../state/jobs/executors.ts';
import { PluginResponse } from '../answer.ts';
import { serveHost } from '../host-main.ts';
import { pluginLimits } from '../limits.ts';
import type { PluginCall, PluginEvents, PluginRunner } from '../types.ts';
import { ConnectionLost, type DkronCall, type DkronClient, type EndedAttempt, PluginBinary } from './calls.ts';

export interface DkronPluginSettings {
  readonly path: string;
  readonly timeoutMs: number;
}

/** Main function of the process that connects the node to a Dkron plugin. */
export const runDkronHost = (): void =>
  serveHost((settings) => new DkronRunner(settings as DkronPluginSettings), 'continue');

/** A running plugin program and its calls. */
interface HostRun {
  readonly binary: PluginBinary;
  readonly client: Promise<DkronClient>;
  calls: number;
  /**
   * Whether a call was aborted. The program may continue to work on this call forever, so it gets no new calls, and is
   * killed when its other calls have ended.
   */
  isRetired: boolean;
  readonly ended: AbortController;
}

export class DkronRunner implements PluginRunner {
  readonly #settings: DkronPluginSettings;
  readonly #runs = new Set<HostRun>();
  #closed: (() => void) | null = null;

  constructor(settings: DkronPluginSettings) {
    this.#settings = settings;
  }

  run(call: PluginCall, events: PluginEvents): AttemptHandle {
    const stopping = new AbortController();
    const { timeoutMs } = this.#settings;
    const late = `the plugin took longer than ${formatGoDuration(BigInt(timeoutMs) * 1_000_000n)} and was stopped`;
    const timer = setTimeout(() => stopping.abort(new Error(late)), timeoutMs);
    const answer = new PluginResponse(call.outputLimitBytes, (chunk) => events.output?.(chunk));
    const output = (chunk: Uint8Array): void => {
      answer.write(chunk);
      answer.flush();
    };
    this.#call({ ...callOf(call), signal: stopping.signal, output })
      .then(
        ({ output: whole, error }) => {
          answer.replace(whole);
          answer.take({ success: error === '', error });
        },
        (error: unknown) =>
          answer.take({ success: false, error: error instanceof Error ? error.message : String(error) }),
      )
      .finally(() => {
        clearTimeout(timer);
        events.ended(answer.end(''));
      });
    return { stop: () => stopping.abort(new Error('the attempt was stopped')) };
  }

  close(done: () => void): void {
    this.#closed = done;
    for (const { binary } of this.#runs) binary.kill();
    this.#finishClose();
  }

  #finishClose(): void {
    if (this.#runs.size === 0) this.#closed?.();
  }

  async #call(call: DkronCall): ReturnType<DkronClient['call']> {
    const run = [...this.#runs].find(({ isRetired }) => !isRetired) ?? this.#begin();
    run.calls += 1;
    const { signal } = call;
    const givenUp = new Promise<never>((_resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
      run.ended.signal.addEventListener('abort', () => reject(run.ended.signal.reason), { once: true });
    });
    try {
      return await Promise.race([run.client.then((client) => client.call(call)), givenUp]);
    } catch (error) {
      // Waits briefly for the program's exit status, because it explains the failure better than the lost connection.
      if (isLost(error)) await Promise.race([givenUp, pause(pluginLimits.pluginLingerMs)]);
      throw error;
    } finally {
      if (run.ended.signal.aborted) call.output(run.binary.lastErrors);
      run.calls -= 1;
      if (signal.aborted) run.isRetired = true;
      if (run.isRetired && run.calls === 0) run.binary.kill();
    }
  }

  #begin(): HostRun {
    const ended = new AbortController();
    const binary = new PluginBinary(this.#settings.path, (reason) => {
      this.#runs.delete(run);
      this.#finishClose();
      client.then((open) => open.close()).catch(() => undefined);
      ended.abort(new Error(reason));
    });
    const client = connectTo(binary);
    const run: HostRun = { binary, client, calls: 0, isRetired: false, ended };
    client.catch(() => {
      run.isRetired = true;
    });
    this.#runs.add(run);
    return run;
  }
}

/** Whether the connection was lost: gRPC reports `UNAVAILABLE`, or the call's stream has ended. */
const isLost = (error: unknown): boolean =>
  error instanceof Error && (error instanceof ConnectionLost || ('code' in error && error.code === 14));

async function connectTo(binary: PluginBinary): Promise<DkronClient> {
  const served = await binary.served;
  if (served.protocol === 'netrpc') return (await import('./processor.ts')).openProcessor(served);
  return (await import('./executor.ts')).openExecutor(served);
}

/** The input of a plugin call. Only processors get the result of an attempt (`success` and its output). */
interface Message {
  readonly job: string;
  readonly config: Readonly<Record<string, string>>;
  readonly execution: string;
  readonly group?: string;
  readonly attempt: number;
  readonly node?: string;
  readonly reporting_node?: string;
  readonly finished_at?: string;
  readonly success?: boolean;
  readonly output?: string;
  readonly output_base64?: string;
}

function callOf({ message }: PluginCall): Pick<DkronCall, 'job' | 'config' | 'ended'> {
  const { job, config, ...told } = message as unknown as Message;
  if (told.success === undefined) return { job, config, ended: null };
  const ended: EndedAttempt = {
    id: told.execution,
    runStamp: BigInt(told.group ?? 0),
    node: told.node ?? '',
    attempt: told.attempt,
    finishedAtMs: Date.parse(told.finished_at ?? ''),
    success: told.success,
    output:
      told.output_base64 === undefined ? Buffer.from(told.output ?? '') : Buffer.from(told.output_base64, 'base64'),
  };
  return { job, config: { ...config, reporting_node: told.reporting_node ?? '' }, ended };
}
