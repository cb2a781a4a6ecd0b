import { repairing } from '../runs/launch/purposes.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import type { DueOutcome, RunInput } from '../runs/records.ts';
import type { PlannedStep, RerunCause } from './records.ts';

export const causeOfResult: Readonly<Record<DueOutcome | 'blocked', RerunCause | null>> = {
  blocked: 'missed',
  succeeded: null,
  failed: 'failed',
  partially_failed: 'failed',
  lost: 'lost',
  stopped: 'failed',
  replaced: 'failed',
  missed: 'missed',
  skipped: 'skipped',
};

/** Returns the step that repeats work which is listed as not done. */
export function stepOfListed(run: NotDoneRun): Omit<PlannedStep, 'after'> & { readonly cause: RerunCause } {
  const { job, atMs, state, purpose, runStamp, follows } = run;
  const input = inputToRepeat(run);
  return {
    job,
    scheduledAtMs: atMs,
    cause: causeOfResult[state] ?? 'failed',
    purpose: repairing(purpose),
    ...(input && { input }),
    ...(purpose.id !== '' && follows === undefined && runStamp && { repeats: runStamp }),
    ...(follows?.length && { follows: follows.map((parent) => ({ ...parent, endedAtMs: atMs })) }),
  };
}

/** If work was done, only the nodes on which it has failed afterwards have to do it again. */
function inputToRepeat({ input, state, wasDone, nodes = [] }: NotDoneRun): RunInput | undefined {
  const [first, ...others] = nodes;
  if (first !== undefined && others.length === 0 && wasDone && state !== 'missed')
    return { params: {}, ...input, node: first };
  if (input === undefined || nodes.every((node) => node === input.node)) return input;
  // Several runs with `--node` share one record, which has the input of the first.
  const { node: _, ...shared } = input;
  return shared;
}
