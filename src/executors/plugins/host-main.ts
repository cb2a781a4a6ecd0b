import { Socket } from 'node:net';
import { TailBuffer } from '../../common/tail-buffer.ts';
import type { AttemptHandle } from '../../state/jobs/executors.ts';
import { outputLimits } from '../../state/outputs/limits.ts';
import { pluginLimits } from './limits.ts';
import type { PluginCall, PluginResult, PluginRunner } from './types.ts';

/**
 * The file descriptor through which a host process and the node exchange messages. Standard input and output can't be
 * used, because plugins and their child processes may read and write them.
 */
export const MESSAGES_DESCRIPTOR = 3;

/** Messages to a host process, which runs plugin calls. Each is sent as a line of JSON. */
export type ToHost =
  /** The first message, which configures the host. */
  | { readonly type: 'open'; readonly settings: unknown }
  | { readonly type: 'run'; readonly key: number; readonly call: PluginCall }
  | { readonly type: 'stop'; readonly key: number; readonly graceMs: number };

/** Messages from a host process. */
export type FromHost =
  /** The process is about to end, and all its calls will fail. */
  | { readonly type: 'failed'; readonly reason: string }
  | { readonly type: 'output'; readonly key: number; readonly base64: string }
  | ({ readonly type: 'ended'; readonly key: number } & Pick<PluginResult, 'success' | 'error' | 'hasOutput'> & {
        /** The whole output, if it replaces the parts that were sent earlier. */
        readonly base64?: string;
        readonly droppedBytes?: number;
      });

/** Splits a stream into lines. */
export class LineSplitter {
  readonly #line: (line: string) => void;
  #rest: Uint8Array[] = [];

  constructor(line: (line: string) => void) {
    this.#line = line;
  }

  add(chunk: Uint8Array): void {
    let from = 0;
    for (let end = chunk.indexOf(0x0a); end >= 0; end = chunk.indexOf(0x0a, from)) {
      this.#rest.push(chunk.subarray(from, end));
      const line = Buffer.concat(this.#rest).toString();
      this.#rest = [];
      from = end + 1;
      this.#line(line);
    }
    if (from < chunk.length) this.#rest.push(chunk.subarray(from));
  }
}

/** Ends this process and all its children, which are in the same process group. */
function endGroup(): void {
  try {
    process.kill(0, 'SIGKILL');
  } catch {
    // On Windows, this fails, because there are no process groups. Then only this process ends.
  }
  process.exit(0);
}

/**
 * Sends the output of a call to the node in batches, one every `liveOutputMs`. If a batch would exceed `limitBytes`,
 * only its end is sent.
 */
class BatchedOutput {
  readonly #limitBytes: number;
  readonly #send: (base64: string) => void;
  #bytes: TailBuffer;
  #timer: NodeJS.Timeout | null = null;

  constructor(limitBytes: number, send: (base64: string) => void) {
    this.#limitBytes = limitBytes;
    this.#send = send;
    this.#bytes = new TailBuffer(limitBytes);
  }

  add(chunk: Uint8Array): void {
    this.#bytes.add(chunk);
    this.#timer ??= setTimeout(() => this.flush(), outputLimits.liveOutputMs);
  }

  flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#bytes.totalBytes === 0) return;
    this.#send(Buffer.from(this.#bytes.bytes()).toString('base64'));
    this.#bytes = new TailBuffer(this.#limitBytes);
  }
}

/**
 * Processes calls until the node closes the connection or dies. With `onError: 'end'`, an uncaught error ends the
 * process, and all its calls fail with the error message. With `'continue'`, the process continues, because the error
 * usually affects only one of many connections. The affected call then fails when it times out.
 */
export function serveHost(open: (settings: unknown) => PluginRunner, onError: 'end' | 'continue'): void {
  const node = new Socket({ fd: MESSAGES_DESCRIPTOR, readable: true, writable: true });
  const send = (message: FromHost, sent?: () => void): void => void node.write(`${JSON.stringify(message)}\n`, sent);
  const handles = new Map<number, AttemptHandle>();
  let runner: PluginRunner | null = null;
  const splitter = new LineSplitter((line) => {
    const message = JSON.parse(line) as ToHost;
    if (message.type === 'open') runner = open(message.settings);
    else if (message.type === 'stop') handles.get(message.key)?.stop(message.graceMs);
    else if (runner !== null) {
      const { key, call } = message;
      const pieces = new BatchedOutput(call.outputLimitBytes, (base64) => send({ type: 'output', key, base64 }));
      const handle = runner.run(call, {
        output: (chunk) => pieces.add(chunk),
        ended: ({ success, error, hasOutput, output, droppedBytes, isReplaced = false }) => {
          handles.delete(key);
          pieces.flush();
          const whole = isReplaced ? { base64: Buffer.from(output).toString('base64'), droppedBytes } : {};
          send({ type: 'ended', key, success, error, hasOutput, ...whole });
        },
      });
      handles.set(key, handle);
    }
  });
  process.on('uncaughtException', (error: unknown) => {
    const { message, stack = message } = error instanceof Error ? error : new Error(String(error));
    process.stderr.write(`${stack}\n`);
    if (onError === 'end') send({ type: 'failed', reason: message }, endGroup);
  });
  node.on('data', (chunk: Buffer) => splitter.add(chunk));
  // Errors can be ignored, because they are followed by `close`.
  node.on('error', () => undefined);
  node.on('close', () => {
    setTimeout(endGroup, pluginLimits.pluginHostExitTimeoutMs);
    if (runner === null) endGroup();
    else runner.close(endGroup);
  });
}
