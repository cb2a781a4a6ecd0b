import type { AnswerHead, AnswerStream, HttpAnswer } from '../../../actors/api/server/http.ts';

/**
 * A response stream whose client reads everything immediately. `ended` gets the complete response, or null if it was
 * cut off.
 */
export function gatheredStream(head: AnswerHead, ended: (answer: HttpAnswer | null) => void): AnswerStream {
  const chunks: Uint8Array[] = [];
  let waiting: (() => void) | null = null;
  let isOpen = true;
  let isRunning = false;
  const close = (answer: HttpAnswer | null): void => {
    if (!isOpen) return;
    isOpen = false;
    ended(answer);
  };
  return {
    write: (chunk) => {
      if (isOpen) chunks.push(chunk.slice());
    },
    isBehind: false,
    whenReady: (ready) => {
      waiting = ready;
      if (isRunning) return;
      isRunning = true;
      while (isOpen && waiting !== null) {
        const next: () => void = waiting;
        waiting = null;
        next();
      }
      isRunning = false;
    },
    end: () => close({ ...head, body: Buffer.concat(chunks) }),
    cut: () => close(null),
  };
}
