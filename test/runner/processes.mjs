// Finds and ends the processes that tests have started.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

export const hasProc = existsSync('/proc/self/stat');

/**
 * Lists the running processes, without zombies. `words` are the arguments and the environment of a process. macOS hides
 * the environment of its own programs, such as `sleep`. On Windows, the list is empty.
 *
 * @returns {{ pid: number, parentPid: number, groupId: number, state: string, words: string }[]}
 */
export const listProcesses = () => (hasProc ? fromProc() : fromPs()).filter(({ state }) => state !== 'Z');

function fromProc() {
  const read = (pid, file) => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, 'latin1');
    } catch {
      // The process has ended, or belongs to another user.
      return '';
    }
  };
  return readdirSync('/proc').flatMap((pid) => {
    const [, state, parent, group] = /^.*\) (\S) (\d+) (\d+) /s.exec(/^\d+$/.test(pid) ? read(pid, 'stat') : '') ?? [];
    if (state === undefined) return [];
    const words = (read(pid, 'cmdline') + read(pid, 'environ')).replaceAll('\0', ' ');
    return [{ pid: Number(pid), parentPid: Number(parent), groupId: Number(group), state, words }];
  });
}

function fromPs() {
  const options = { encoding: 'utf8', env: {}, maxBuffer: 256 << 20 };
  const { stdout, pid: own } = spawnSync('/bin/ps', ['-AEww', '-o', 'pid=,ppid=,pgid=,stat=,command='], options);
  return [...(stdout ?? '').matchAll(/^ *(\d+) +(\d+) +(\d+) +(\S)\S* +(.*)$/gm)]
    .map(([, pid, parent, group, state, words]) => ({
      pid: Number(pid),
      parentPid: Number(parent),
      groupId: Number(group),
      state,
      words,
    }))
    .filter(({ pid }) => pid !== own);
}

/** @param {readonly number[]} pids */
export function endProcesses(pids) {
  for (const pid of pids) {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // The process has already ended.
    }
  }
}
