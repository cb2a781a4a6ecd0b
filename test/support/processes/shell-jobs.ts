import { createShellExecutor, type ShellExecutorOptions } from '../../../src/executors/shell/executor.ts';
import { interpreterFor } from '../../../src/state/jobs/definition/script-config.ts';
import type { AttemptHandle, Executor, ExecutorResult, ProcessIdentity } from '../../../src/state/jobs/executors.ts';
import type { ParentRun } from '../../../src/state/runs/chains/records.ts';
import { sampleOf } from '../sample.ts';
import { inKeeper } from './kept-executor.ts';

export type Config = Readonly<Record<string, string>>;

/** `keeper`: pre-forked shells in a keeper. */
export const modes = sampleOf(['pool', 'spawn', 'keeper'] as const, 2);

/** Returns the settings in which a script is stored. */
export function scriptConfig(command: string): Config {
  const interpreter = interpreterFor(command);
  return { command, shell: 'true', ...(interpreter === null ? {} : { interpreter }) };
}

/** An attempt that can be waited for. */
export interface RunningJob {
  readonly handle: AttemptHandle;
  readonly started: Promise<ProcessIdentity>;
  readonly ended: Promise<ExecutorResult>;
  /** Resolves with the output so far, as soon as it contains the text. */
  saw(text: string): Promise<string>;
}

function deferred<Value>(): { readonly promise: Promise<Value>; readonly resolve: (value: Value) => void } {
  let resolve: (value: Value) => void = () => undefined;
  const promise = new Promise<Value>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}

/** An executor whose attempts can be waited for. */
export class ShellJobs {
  readonly executor: Executor;
  #count = 0;

  constructor({ mode, ...options }: Omit<ShellExecutorOptions, 'mode'> & { readonly mode: (typeof modes)[number] }) {
    const executor = createShellExecutor({ ...options, mode: mode === 'keeper' ? 'pool' : mode });
    this.executor = mode === 'keeper' ? inKeeper(executor) : executor;
  }

  start(config: Config, jobName = 'bell', params: Config = {}, parents: readonly ParentRun[] = []): RunningJob {
    this.#count += 1;
    let written = '';
    const waiting: { readonly text: string; readonly seen: (output: string) => void }[] = [];
    const { promise: started, resolve: start } = deferred<ProcessIdentity>();
    const { promise: ended, resolve: end } = deferred<ExecutorResult>();
    const handle = this.executor.start(
      {
        executionId: this.idOf(this.#count),
        jobName,
        scheduledAtMs: Date.UTC(2026, 0, 2, 3, 4, 5, 6),
        attempt: 3,
        config,
        params,
        parents,
        outputLimitBytes: 256_000,
      },
      {
        started: (process) => {
          if (process !== null) start(process);
        },
        output: (chunk) => {
          if (waiting.length === 0 && written.length > 1_000_000) return;
          written += Buffer.from(chunk).toString('latin1');
          for (const { text, seen } of waiting) if (written.includes(text)) seen(written);
        },
        ended: end,
      },
    );
    const saw = (text: string): Promise<string> => {
      if (written.includes(text)) return Promise.resolve(written);
      return new Promise((seen) => waiting.push({ text, seen }));
    };
    return { handle, started, ended, saw };
  }

  idOf(count: number): string {
    return `17000000000000${String(process.pid).padStart(8, '0')}${count}-n0`;
  }

  /** Runs a job. Returns the output that Dkron would record: an error is in the first line, before the output. */
  async record(config: Config, jobName = 'bell'): Promise<{ success: boolean; output: string }> {
    const { success, error, output } = await this.start(config, jobName).ended;
    return { success, output: (success ? '' : `${error}\n`) + Buffer.from(output).toString('utf8') };
  }

  close(): Promise<void> {
    return new Promise((closed) => this.executor.close(closed));
  }
}

/** A command that prints the descriptors of the files of LMDB that it has inherited. It recognizes their magic number. */
export const listInheritedFiles = `'${process.execPath}' -e '
  const isOfStore = (descriptor) => {
    const head = Buffer.alloc(28);
    try { fs.readSync(descriptor, head, 0, 28, 0); } catch {}
    return head.readUInt32LE(24) === 0xbeefc0de;
  };
  console.log(fs.readdirSync("/dev/fd").map(Number).filter(isOfStore).join() || "no store files")'`;
