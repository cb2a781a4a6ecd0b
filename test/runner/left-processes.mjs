import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { endProcesses, listProcesses } from './processes.mjs';

/** How long processes may need to end after the tests, for example because their input was closed. */
const exitMs = 10_000;

/** Must be called before Vitest starts. `mark-processes.mjs` then passes the mark on to the processes of the tests. */
export function chooseMark() {
  process.env.TEST_PROCESS_MARK = `/no-programs-${randomUUID()}/`;
  return process.env.TEST_PROCESS_MARK;
}

/** Kills the processes with this mark that don't end by themselves. Returns their descriptions by their test files. */
export async function endLeftProcesses(mark) {
  const find = () => listProcesses().filter(({ words }) => words.includes(mark));
  const untilMs = performance.now() + exitMs;
  while (find().length > 0 && performance.now() < untilMs) await sleep(200);
  const left = find();
  endProcesses(left.map(({ pid }) => pid));
  const byFile = new Map();
  for (const { pid, words } of left) {
    // The mark is also the value of its own variable, which a shell may put before PATH.
    const [file] = words.slice(words.indexOf(`:${mark}`) + 1 + mark.length).split(/[: ]/, 1);
    const command = words.split(/ [A-Za-z_]\w*=/, 1)[0].slice(0, 200);
    byFile.set(file, [...(byFile.get(file) ?? []), `${pid} ${command}`]);
  }
  return byFile;
}
