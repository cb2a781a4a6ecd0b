import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { NodeProcess } from '../../support/processes/node-process.ts';

export const keepersFolderOf = ({ dataDir }: NodeProcess): string => path.join(dataDir, 'data/keepers');

export function isAlive(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`).length > 0;
  } catch {
    return false;
  }
}

/** Returns the PIDs of the node's running keepers. */
export function keepersOf(node: NodeProcess): readonly number[] {
  const folder = keepersFolderOf(node);
  const pids = (existsSync(folder) ? readdirSync(folder) : []).flatMap((name) => {
    try {
      return [Number(readFileSync(path.join(folder, name, 'pid'), 'utf8'))];
    } catch {
      // The keeper is starting or exiting.
      return [];
    }
  });
  return pids.filter(isAlive);
}
