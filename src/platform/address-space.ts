import { readFileSync } from 'node:fs';

/** Returns the address space that this process may use (`ulimit -v`), in bytes. Null if it is unlimited or not known. */
export function addressSpaceLimit(read = () => readFileSync('/proc/self/limits', 'latin1')): number | null {
  try {
    const [, soft] = /^Max address space +(\d+)/m.exec(read()) ?? [];
    return soft === undefined ? null : Number(soft);
  } catch {
    return null;
  }
}
