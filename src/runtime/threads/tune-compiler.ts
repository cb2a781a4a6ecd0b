import { setFlagsFromString } from 'node:v8';

/**
 * Makes V8 inline less. Node.js 20 only has the slow optimizing compiler, and each thread compiles its code separately,
 * which takes a quarter of the CPU time of a first burst. Call this when the code is loaded: afterwards, V8 rejects the
 * code cache.
 */
export function tuneCompiler(): void {
  if (process.versions.node.startsWith('20.')) setFlagsFromString('--max-inlined-bytecode-size-cumulative=100');
}
