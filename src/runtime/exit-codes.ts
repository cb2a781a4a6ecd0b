import { exitCodes as runtimeExitCodes } from './supervision.ts';
import type { Context } from './types.ts';

/**
 * Exit codes of a node, for service managers. docs/reference/exit-codes.md explains what to do for each. 0 means that the node
 * was asked to stop. 1 means that it didn't start, because of invalid arguments, configuration or data.
 */
export const exitCodes = {
  ...runtimeExitCodes,
  /** This node's journal of attempts can't be read or written (guarantee P6). */
  journalBroken: 74,
  /** A log entry can't be decoded, or the state store failed (guarantee P6). */
  stateBroken: 75,
  /** The log is corrupt. An incomplete last entry after a crash isn't treated as corruption (guarantee P6). */
  logDamaged: 76,
  /** The log couldn't be flushed to disk, although there is free space (guarantee P6). */
  logNotFlushed: 77,
  /** The HTTP address is not available. */
  httpAddress: 78,
  /** This server's state doesn't match the log or the other servers (guarantee P6). */
  stateDiffers: 79,
  /** The port for communication with other nodes is not available. */
  gossipAddress: 80,
  /** Another node in the cluster already uses this node's name. */
  nameTaken: 81,
  /** etcd is missing entries that this server has already applied, or contains the log of another cluster. */
  logRolledBack: 82,
  /** The data directory, or a file in it, was deleted, moved, replaced or unmounted while the node was running. */
  dataRemoved: 83,
  /** The servers refuse this outbound agent, for example because its token is used up, or it was removed. */
  agentRefused: 84,
} as const;

/**
 * Exit codes for problems that a restart can't solve. If a node ends with one of these, a service manager should not
 * restart it.
 */
export const lastingExitCodes: readonly number[] = [
  1,
  exitCodes.logDamaged,
  exitCodes.logNotFlushed,
  exitCodes.stateDiffers,
  exitCodes.nameTaken,
  exitCodes.logRolledBack,
  exitCodes.dataRemoved,
  exitCodes.agentRefused,
];

const DISK_FAILED =
  'the disk of the data directory has failed or become read-only: find out why (dmesg), repair or replace it, and start the node again';

/**
 * Stops a node that can't write its data. If the disk has failed or become read-only, the exit code and the message
 * don't depend on which actor notices this first.
 */
export function stopForDisk(
  context: Pick<Context<never>, 'stopNode'>,
  exitCode: number,
  what: string,
  error: unknown,
): void {
  const reason = error instanceof Error ? error.message : String(error);
  const isFault = /EROFS|EIO|read-only file system|i\/o error|input\/output error/i.test(reason);
  if (isFault) context.stopNode(exitCodes.logNotFlushed, DISK_FAILED);
  else context.stopNode(exitCode, `${what}: ${reason}`);
}

/**
 * Type of `process.execve`, which replaces the process including all its threads. Available since Node.js 22.15, but
 * not on Windows.
 */
type Execve = (file: string, args: readonly string[], env: Readonly<Record<string, string>>) => void;

/**
 * Ends this process immediately, even if one of its threads can't be terminated. `process.exit` would first terminate
 * all threads, and Node.js aborts if one of them uses uWebSockets.js. Instead, the process is replaced by a shell that
 * exits with the given code. If this isn't possible, the process kills itself, and the exit code is lost (shells then
 * report 137).
 */
export function endProcess(exitCode: number): void {
  const { execve } = process as { readonly execve?: Execve };
  try {
    execve?.('/bin/sh', ['sh', '-c', `exit ${exitCode}`], {});
  } catch {
    // This fails if there is no shell, for example in a minimal container.
  }
  process.kill(process.pid, 'SIGKILL');
}
