/** Calls `work` for each item, in their order, with at most `count` calls at the same time. */
export async function inParallel(items, count, work) {
  const waiting = [...items];
  const worker = async () => {
    while (waiting.length > 0) await work(waiting.shift());
  };
  await Promise.all(Array.from({ length: count }, worker));
}
