import { DispatcherCore } from '../../../actors/dispatcher/core/dispatcher.ts';
import type { InitialState } from '../../../actors/dispatcher/core/types.ts';
import { stamp, wallMs } from '../../../src/common/units.ts';
import { outputLimits } from '../../../src/state/outputs/limits.ts';

/** Creates the core of a dispatcher whose state has no records, and which never chooses at random. */
export const createDispatcherCore = (): DispatcherCore =>
  new DispatcherCore({ below: () => 0 }, outputLimits.outputBytes, {
    job: () => undefined,
    get: () => undefined,
    scan: () => undefined,
    single: () => undefined,
    attempt: () => undefined,
    attemptsByRun: () => [],
  });

export const initialState = (fields: Partial<InitialState> = {}): InitialState => ({
  open: [],
  work: [],
  cordoned: [],
  untagged: 'all',
  lastStamp: stamp(0n),
  rollback: null,
  isOldCopy: false,
  gapUntilMs: wallMs(1_705_314_030_000),
  ...fields,
});
