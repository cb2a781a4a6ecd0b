import { pathToFileURL } from 'node:url';
import { writeSynchronously } from '../../platform/printer.ts';
import type { AttemptHandle } from '../../state/jobs/executors.ts';
import { type PluginMessage, PluginResponse } from './answer.ts';
import { serveHost } from './host-main.ts';
import type { PluginCall, PluginEvents, PluginRunner } from './types.ts';

export interface ModuleHostSettings {
  readonly path: string;
}

const STDOUT = 1;

/**
 * Main function of a process that runs calls of a plugin module, one at a time. Everything that it prints is part of
 * the call's output.
 */
export function runModuleHost(): void {
  // Uses the same pipe for stdout and stderr, so that their order is preserved.
  for (const stream of [process.stdout, process.stderr]) {
    stream.write = (chunk: string | Uint8Array, ...rest: readonly unknown[]) => {
      print(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
      const done = rest.at(-1);
      if (typeof done === 'function') process.nextTick(done);
      return true;
    };
  }
  serveHost((settings) => new ModuleHost(settings as ModuleHostSettings), 'end');
}

/**
 * Writes synchronously, and waits while the pipe is full. So no output is lost, even if the module then hangs or ends
 * the process.
 */
function print(bytes: Uint8Array): void {
  for (let rest = bytes; rest.length > 0; ) {
    const { written, error } = writeSynchronously(STDOUT, rest);
    if (error !== null && error.code !== 'EAGAIN') return;
    rest = rest.subarray(written);
  }
}

class ModuleHost implements PluginRunner {
  readonly #url: string;

  constructor({ path }: ModuleHostSettings) {
    this.#url = pathToFileURL(path).href;
  }

  run({ message, outputLimitBytes }: PluginCall, events: PluginEvents): AttemptHandle {
    const stopping = new AbortController();
    const response = new PluginResponse(outputLimitBytes, print);
    const output = (chunk: string | Uint8Array): void => {
      response.write(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
      response.flush();
    };
    void this.#call(message, output, stopping.signal).then((result) => {
      response.take(result);
      events.ended(response.end(''));
    });
    return { stop: () => stopping.abort(new Error('the attempt is being stopped')) };
  }

  /** The process that runs the module is about to be ended, so nothing has to be closed here. */
  close(done: () => void): void {
    setImmediate(done);
  }

  async #call(
    message: PluginCall['message'],
    output: (chunk: string | Uint8Array) => void,
    signal: AbortSignal,
  ): Promise<PluginMessage> {
    try {
      const { default: run }: { readonly default?: unknown } = await import(this.#url);
      if (typeof run !== 'function') throw new Error('the default export of the module is not a function');
      const result: unknown = await run(message, { output, signal });
      if (typeof result === 'string') return { output: result, success: true };
      return { success: true, ...(typeof result === 'object' ? result : {}) };
    } catch (error) {
      if (error instanceof Error && error.stack !== undefined) output(`${error.stack}\n`);
      return { success: false, error: error instanceof Error ? error.message : String(error) };
    }
  }
}
