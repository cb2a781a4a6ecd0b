import { gunzipSync, gzipSync } from 'node:zlib';

/** The fastest level. It makes logs about six times smaller, and higher ones gain little for several times the work. */
const LEVEL = 1;
const LENGTH_BYTES = 4;

/** The result depends on the version of zlib. */
export const gzip = (bytes: Uint8Array): Uint8Array => new Uint8Array(gzipSync(bytes, { level: LEVEL }));

/** Returns the length of the original, which gzip stores at the end. */
export function gunzippedLength(compressed: Uint8Array): number {
  return compressed.subarray(-LENGTH_BYTES).reduceRight((length, byte) => length * 256 + byte, 0);
}

/** Null if the data is damaged, or longer than `maxBytes`. */
export function gunzip(compressed: Uint8Array, maxBytes: number): Uint8Array | null {
  try {
    return new Uint8Array(gunzipSync(compressed, { maxOutputLength: Math.max(1, maxBytes) }));
  } catch {
    return null;
  }
}
