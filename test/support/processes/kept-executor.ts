import { Keeper } from '../../../actors/executor/keeper/keeper.ts';
import { Keepers } from '../../../actors/executor/keeper/keepers.ts';
import { keeperEvent, keeperOrder } from '../../../actors/executor/keeper/messages.ts';
import { type AttemptId, type Stamp, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { machineMs, systemTimers } from '../../../src/platform/timers.ts';
import type { Executor } from '../../../src/state/jobs/executors.ts';
import { MemoryLink } from '../fakes/memory-link.ts';

const ignore = (): void => undefined;

function fail(): never {
  throw new Error('the keeper must be available');
}

/**
 * Puts an executor behind a keeper and its encoded messages. Both ends are in this process, and messages arrive
 * immediately, so that a test can still control the timers of the executor.
 */
export function inKeeper(executor: Executor): Executor {
  const clocks = { timers: systemTimers, machineMs, wallNowNs: () => wallNsOf(wallMs(Date.now())) };
  let closed = ignore;
  const results = { write: () => false, delete: ignore };
  const keeper = new Keeper({
    ...clocks,
    results,
    executors: new Map([['any', executor]]),
    exit: () => keepers.close(closed),
  });
  const keepers: Keepers = new Keepers({
    ...clocks,
    older: [],
    executors: new Set(['any']),
    spawn: (done) => {
      const link = new MemoryLink(keeperOrder, keeperEvent, (deliver) => deliver());
      link.listen({
        received: (hello) => hello.type === 'hello' && done({ link, hello, remove: (removed) => removed('', null) }),
        closed: fail,
      });
      keeper.connect(link.openOtherEnd((deliver) => deliver()));
    },
  });
  return {
    start: (request, { started = ignore, output, ended }) => {
      const id = request.executionId as AttemptId;
      const { outputLimitBytes } = request;
      return keepers.start(
        { id, stamp: 1n as Stamp, cause: 'manual', outputLimitBytes, needsLease: false },
        { executor: 'any', request, secrets: [], recording: null },
        {
          started,
          output,
          kept: ignore,
          skipped: ignore,
          lost: fail,
          ended: ({ result }) => {
            keepers.forget(id);
            ended(result);
          },
        },
        fail,
      );
    },
    close: (done) => {
      closed = done;
      keeper.terminate(0);
    },
  };
}

/** The places in which an executor can run, for `describe.each`. */
export const places = [
  ['the node', (executor: Executor): Executor => executor],
  ['a keeper', inKeeper],
] as const;
