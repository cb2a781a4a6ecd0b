import type { OneNode } from './one-node.ts';
import type { Tally } from './tally.ts';

/** Counts which launches and writes are in progress when the node is about to crash. */
export function countUnderWay(under: OneNode, tally: Tally): void {
  const { node, machine } = under;
  if (node.disk.isFlushing('log')) tally.count('crash while the log was flushed');
  if (node.disk.isFlushing('state')) tally.count('crash while the state was written');
  if (node.disk.journal.isFlushing) tally.count('crash while the journal was flushed');
  const begun = new Set(machine.begun.map(({ executionId }) => executionId));
  const running = new Set(machine.running);
  under.read()?.eachOpenAttempt(({ stamp, node: name }) => {
    const id = `${stamp}-${name}`;
    if (!begun.has(id)) tally.count('crash between a launch and its start');
    else if (!running.has(id)) tally.count('crash between an end and its record');
  });
}
