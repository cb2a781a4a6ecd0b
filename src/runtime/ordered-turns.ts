import type { Context } from './types.ts';

/**
 * Like `context.enter`, but keeps the order of the calls. `enter` itself queues a call during a turn, and runs one between
 * turns immediately, which would reorder the data of a stream that reports both ways.
 */
export function orderedTurns(context: Pick<Context<never>, 'enter'>): (turn: () => void) => void {
  const waiting: (() => void)[] = [];
  const runAll = (): void => {
    while (waiting.length > 0) for (const turn of waiting.splice(0)) turn();
  };
  return (turn) => {
    if (waiting.push(turn) === 1) context.enter(runAll);
  };
}
