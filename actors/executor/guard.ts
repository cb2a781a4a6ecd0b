import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';
import type { Epoch } from '../../src/common/units.ts';
import { SHELL_OWNER_VARIABLE } from '../../src/executors/shell/pooled-shell.ts';
import { bashPaths } from '../../src/executors/shell/shell-pool.ts';
import { system } from '../../src/platform/system.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';
import { StoreFiles } from '../../src/store/store-files.ts';
import { executorLimits } from './core/limits.ts';

/**
 * Stops attempts that need a lease if this process can't do it itself, because it was killed or is frozen. Otherwise,
 * the leader would start the job elsewhere while it is still running here.
 */
export interface Guard {
  /**
   * Stops the attempts in `leaseMs`, unless this method is called again before. Null if there are none. `epoch` is the
   * epoch in which they have started.
   */
  extend(leaseMs: number | null, epoch: Epoch): void;
  /** Called when all attempts have ended. */
  close(): void;
}

export interface GuardSettings {
  readonly dataDirectory: string;
  readonly containerSocket: string;
}

/** The argument of `stop-leased-jobs.ts`, as JSON. */
export interface StopOrder extends GuardSettings {
  /** The epoch in which the attempts have started. */
  readonly epoch: number;
}

/**
 * The script of the guard. It is a shell, because that needs less than a tenth of the memory of Node.js. Node.js is only
 * started when attempts have to be stopped.
 *
 * Each line of its input is the time in seconds until the attempts must be stopped, or empty if there are none. The
 * end of the input means that the node has ended. `read` fails both at a timeout and at the end of the input, and in
 * some shells with the same status. So the script compares times instead. It doesn't use the wall clock, which can be
 * set.
 *
 * When the time is over, the node gets another moment (`$1`) to respond. If it is alive and has only lost contact with
 * the leader, it is already stopping the attempts itself. If the whole machine was suspended, the node may still get
 * its lease renewed.
 */
export const guardScript = `
uptime() { read -r now rest </proc/uptime; now=\${now%%.*}; }
grace=$1
shift
end=
while :; do
  uptime
  if [ -z "$end" ]; then
    read -r seconds || exit 0
  elif [ "$now" -ge "$end" ] || ! read -r -t "$((end - now))" seconds; then
    uptime
    if [ "$now" -lt "$end" ]; then sleep "$((end - now))"; fi
    if ! read -r -t "$grace" seconds; then
      for attempt in 1 2 3; do "$@" </dev/null && break; sleep 1; done
      seconds=
    fi
  fi
  uptime
  end=\${seconds:+$((now + seconds))}
done
`;

/** Returns a shell whose \`read\` supports timeouts: bash or that of BusyBox. Null if there is none. */
export function findGuardShell(): string | null {
  const bash = bashPaths.find((path) => existsSync(path));
  if (bash !== undefined) return bash;
  return existsSync('/bin/sh') && basename(realpathSync('/bin/sh')) === 'busybox' ? '/bin/sh' : null;
}

/**
 * Creates the guard. Its process is started with the first attempt that needs a lease. `program` is the
 * path of the compiled `stop-leased-jobs.ts`, and `owner` identifies the node: with it, the next process of the node finds and ends the guard.
 */
export function createGuard(program: string, owner: string, settings: GuardSettings): Guard {
  const shell = system.hasHelperShells ? findGuardShell() : null;
  return shell === null ? noGuard : new GuardProcess(shell, program, owner, settings);
}

export const noGuard: Guard = { extend: () => undefined, close: () => undefined };

class GuardProcess implements Guard {
  readonly #shell: string;
  readonly #program: string;
  readonly #owner: string;
  readonly #settings: GuardSettings;
  #child: ChildProcess | null = null;

  constructor(shell: string, program: string, owner: string, settings: GuardSettings) {
    this.#shell = shell;
    this.#program = program;
    this.#owner = owner;
    this.#settings = settings;
  }

  extend(leaseMs: number | null, epoch: Epoch): void {
    if (this.#child === null && leaseMs === null) return;
    this.#child ??= this.#start(epoch);
    this.#child?.stdin?.write(leaseMs === null ? '\n' : `${Math.ceil(leaseMs / 1_000)}\n`);
  }

  close(): void {
    this.#child?.stdin?.end('\n');
    this.#child = null;
  }

  /** Returns null if the process can't be started. This is tried again when the lease is renewed. */
  #start(epoch: Epoch): ChildProcess | null {
    const graceSeconds = Math.ceil((executorLimits.leaseStopMs + scheduleLimits.punctualMs) / 1_000);
    const order: StopOrder = { ...this.#settings, epoch };
    const stop = [process.execPath, this.#program, JSON.stringify(order)];
    const storeFiles = new StoreFiles();
    try {
      const child = spawn(this.#shell, ['-c', guardScript, 'carillon-guard', String(graceSeconds), ...stop], {
        stdio: storeFiles.hide(['pipe', 'ignore', 'ignore']),
        env: { ...process.env, [SHELL_OWNER_VARIABLE]: this.#owner },
        // With its own session, the guard survives signals to the process group of the node.
        detached: true,
      });
      const ended = (): void => {
        if (this.#child === child) this.#child = null;
      };
      child.on('error', ended).on('exit', ended);
      child.stdin?.on('error', () => undefined);
      child.unref();
      return child;
    } catch (error) {
      if (error instanceof Error && 'errno' in error) return null;
      throw error;
    } finally {
      storeFiles.close();
    }
  }
}
