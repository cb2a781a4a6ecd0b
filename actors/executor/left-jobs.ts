import { setTimeout as sleep } from 'node:timers/promises';
import { ContainerEngine, defaultSockets, endedStates, labels } from '../../src/executors/container/engine.ts';
import { attemptLimits } from '../../src/executors/limits.ts';
import { findOrphan, TreeKiller } from '../../src/executors/shell/attempt.ts';
import { jobSystem } from '../../src/platform/processes/job-system.ts';
import { CachedProcessTable } from '../../src/platform/processes/process-table.ts';
import { systemTimers } from '../../src/platform/timers.ts';
import { dataDirectoryKey } from '../../src/store/data-directory.ts';
import { executorLimits } from './core/limits.ts';
import type { JournalEntry } from './core/types.ts';
import type { StopOrder } from './guard.ts';
import { StopNotes } from './stop-notes.ts';

/**
 * Stops attempts of the journal while no executor can do that. As the node itself would, it first requests them to
 * end, and kills what is left after `executorLimits.leaseStopMs`. If it can't leave a note for the node, it kills them
 * immediately, so that they can't exit with 0.
 */
export async function stopLeftJobs(
  running: readonly JournalEntry[],
  { dataDirectory, containerSocket }: Omit<StopOrder, 'epoch'>,
): Promise<void> {
  if (running.length === 0) return;
  const nodeKey = dataDirectoryKey(dataDirectory);
  const containers = new Set(running.filter(({ executor }) => executor === 'container').map(({ id }) => id));
  const others = running.filter(({ id }) => !containers.has(id));
  const notes = new StopNotes(dataDirectory);
  await Promise.all([
    stopProcesses(others, nodeKey, notes),
    stopContainers(containers, nodeKey, containerSocket, notes),
  ]);
}

async function stopProcesses(running: readonly JournalEntry[], nodeKey: string, notes: StopNotes): Promise<void> {
  const table = new CachedProcessTable(jobSystem.openProcessTable());
  const killer = new TreeKiller(table, systemTimers);
  await Promise.all(
    running.map(async ({ id, process }) => {
      const tree = findOrphan(table, nodeKey, id, process);
      if (tree === null || tree.members().length === 0) return;
      if (notes.add(id)) {
        killer.terminate(tree);
        const gone = new Promise<void>((done) => killer.awaitGone(tree, done));
        await Promise.race([gone, sleep(executorLimits.leaseStopMs)]);
      }
      await new Promise<void>((done) => killer.kill(tree, done));
    }),
  );
}

async function stopContainers(
  attempts: ReadonlySet<string>,
  nodeKey: string,
  socket: string,
  notes: StopNotes,
): Promise<void> {
  if (attempts.size === 0) return;
  const engine = new ContainerEngine(socket === '' ? defaultSockets : [socket]);
  const found = await engine.list(`${labels.node}=${nodeKey}`, labels.attempt);
  await Promise.all(
    [...found].map(async ([id, attempt]) => {
      if (!attempts.has(attempt)) return;
      const { status, stopSignal } = await engine.inspect(id);
      if (endedStates.has(status)) return;
      await engine.kill(id, notes.add(attempt) ? stopSignal || 'SIGTERM' : 'SIGKILL');
      await Promise.race([
        engine.wait(id, AbortSignal.timeout(attemptLimits.engineCallTimeoutMs)),
        sleep(executorLimits.leaseStopMs),
      ]);
      await engine.kill(id, 'SIGKILL');
      await engine.remove(id);
    }),
  );
}
