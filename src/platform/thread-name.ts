import { writeFileSync } from 'node:fs';

/** Names the current thread for tools such as `top -H` and the benchmark. Linux stores the first 15 bytes. */
export function nameThread(name: string): void {
  try {
    writeFileSync('/proc/thread-self/comm', name, { flag: 'r+' });
  } catch {
    // Other systems don't have this file, and the name is only for diagnosis.
  }
}
