/** Maximum time between two SIGINTs of the same key press, in ms. */
const SAME_PRESS_MS = 200;

/**
 * Returns a handler for SIGINT that calls `listener` once per key press. On Ctrl-C, the terminal sends SIGINT to all
 * processes in the foreground. npm and `bin/container.sh` also forward the SIGINT that they receive, so the node
 * receives two.
 */
export function oncePerKeyPress(listener: () => void, nowMs = () => performance.now()): () => void {
  let previousMs = Number.NEGATIVE_INFINITY;
  return () => {
    if (nowMs() - previousMs >= SAME_PRESS_MS) listener();
    // The time is read after the listener, because no signal is handled while it runs. On a busy host, its first
    // request alone takes longer than the limit.
    previousMs = nowMs();
  };
}
