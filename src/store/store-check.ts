import { spawnSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CHECK_COMMAND } from '../common/node-commands.ts';
import type { StoreName } from './port.ts';

/** The child process gets the node's log here. Its standard error is ignored, because a crash would fill it. */
export const CHECK_LOG_DESCRIPTOR = 3;

export const checkedStores = ['log', 'state', 'work'] as const satisfies readonly StoreName[];

export interface DamagedStore {
  readonly name: (typeof checkedStores)[number];
  readonly problem: string;
}

/** Returns the damaged stores of a node that isn't running. */
export type CheckStores = (directory: string) => readonly DamagedStore[];

export const dataFileOf = (directory: string, name: StoreName): string => join(directory, name, 'data.mdb');

/** The executor's journal. It is a plain file, so that an agent needs no store. */
export const journalFileOf = (directory: string): string => join(directory, 'work', 'journal');

/** Whether the store exists. If its file is empty, the store counts as missing, because LMDB would create a new one. */
export const hasStore = (directory: string, name: StoreName): boolean =>
  existsSync(dataFileOf(directory, name)) && statSync(dataFileOf(directory, name)).size > 0;

/**
 * A line of the child process's output: the name of a store before it is read, and again with a description if it is
 * damaged.
 */
export type CheckLine = Pick<DamagedStore, 'name'> & Partial<DamagedStore>;

export const damagedStores = (lines: readonly CheckLine[]): readonly DamagedStore[] =>
  lines.flatMap(({ name, problem }) => (problem === undefined ? [] : [{ name, problem }]));

/**
 * Checks the stores in a child process. A damaged page may crash that process with SIGSEGV or SIGABRT, but not this
 * one. `program` is the script with which this process was started. With `logSettings`, the child logs its progress.
 */
export const checkStoresApart =
  (program: string, logSettings = ''): CheckStores =>
  (directory) => {
    const { stdout, status, signal } = spawnSync(process.execPath, [program, CHECK_COMMAND, directory, logSettings], {
      stdio: ['ignore', 'pipe', 'ignore', logSettings === '' ? 'ignore' : 2],
      encoding: 'utf8',
    });
    const lines = stdout
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as CheckLine);
    const last = lines.at(-1);
    if (status === 0 || last === undefined) return damagedStores(lines);
    const problem = `the process that checked ${dataFileOf(directory, last.name)} ended with ${signal ?? `exit code ${status}`}`;
    return [...damagedStores(lines), { name: last.name, problem }];
  };
