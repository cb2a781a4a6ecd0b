import { constants, open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { limits } from '../../encoding/env-file.ts';
import { type FileWork, limits as fileLimits, UnresponsivePathError } from '../../platform/file-work.ts';
import type { Account, Launcher } from '../../platform/processes/launcher.ts';
import type { Timers } from '../../platform/timers.ts';

/* Reads the `env_file` of a job with the rights of the job's user. Otherwise, a job could read each file of root. */

interface Tools {
  readonly files: FileWork;
  readonly launcher: Launcher;
  readonly timers: Timers;
  readonly searchPath: string;
}

export type EnvFileText = { readonly ok: true; readonly text: string } | { readonly ok: false; readonly error: string };

const unreadable = "it doesn't exist, or the job's user may not read it";
const irregular = 'it is not a regular file';

/** `account` is null if the job runs as the node's own user. */
export async function readEnvFile(path: string, account: Account | null, tools: Tools): Promise<EnvFileText> {
  const reading =
    account === null ? tools.files.run(dirname(path), () => readDirectly(path)) : readAs(account, path, tools);
  const content = await reading.catch((error) => (error instanceof UnresponsivePathError ? error.message : unreadable));
  const fail = (why: string): EnvFileText => ({ ok: false, error: `env_file ${path}: ${why}` });
  if (typeof content === 'string') return fail(content);
  if (content.length > limits.envFileBytes) return fail(`it is larger than ${limits.envFileBytes} bytes`);
  // PowerShell writes UTF-16 by default.
  const encoding = content[0] === 0xff && content[1] === 0xfe ? 'utf-16le' : 'utf-8';
  try {
    return { ok: true, text: new TextDecoder(encoding, { fatal: true }).decode(content) };
  } catch {
    return fail('it is not text in UTF-8');
  }
}

/** Returns the beginning of the file, or an error. */
async function readDirectly(path: string): Promise<Uint8Array | string> {
  // Without this flag, opening a named pipe would wait for its writer.
  const file = await open(path, constants.O_RDONLY | (constants.O_NONBLOCK ?? 0));
  try {
    const stats = await file.stat();
    if (!stats.isFile()) return irregular;
    const { buffer, bytesRead } = await file.read(Buffer.alloc(Math.min(stats.size, limits.envFileBytes + 1)));
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

const IRREGULAR_CODE = 3;
const script = `test -r "$1" || exit 1; test -f "$1" || exit ${IRREGULAR_CODE}; exec head -c "$2" <"$1" 2>/dev/null`;

function readAs(account: Account, path: string, { launcher, timers, searchPath }: Tools): Promise<Uint8Array | string> {
  const args = ['-c', script, 'carillon', path, String(limits.envFileBytes + 1)];
  const environment = new Map([['PATH', `/usr/bin:/bin:${searchPath}`]]);
  const plan = { program: '/bin/sh', argumentZero: '/bin/sh', args, environment, account };
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let exitCode: number | undefined;
    let hasOutput = true;
    let cancelTimeout = (): void => undefined;
    const finishIfOver = (): void => {
      if (exitCode === undefined || hasOutput) return;
      cancelTimeout();
      launch.release?.();
      if (exitCode === 0) resolve(Buffer.concat(chunks));
      else resolve(exitCode === IRREGULAR_CODE ? irregular : unreadable);
    };
    const launch = launcher.launch(
      { ...plan, workingDirectory: '/', input: null },
      {
        started: (pid) => {
          cancelTimeout = timers.after(fileLimits.fileTaskTimeoutMs, () => {
            if (exitCode === undefined) kill(pid);
            reject(new UnresponsivePathError(dirname(path)));
          });
        },
        output: (chunk) => void chunks.push(Buffer.from(chunk)),
        ended: (end) => {
          exitCode = end?.type === 'exited' ? end.code : 1;
          finishIfOver();
        },
        outputEnded: () => {
          hasOutput = false;
          finishIfOver();
        },
        failed: (code) => resolve(`it can't be read as ${account.name} (${code})`),
      },
    );
  });
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has just exited.
  }
}
