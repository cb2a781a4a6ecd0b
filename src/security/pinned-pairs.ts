import { createHash, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** A certificate and its private key in PEM format. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** Returns the SHA-256 hash of a certificate, in hexadecimal. */
export const fingerprintOf = (certificate: string | X509Certificate): string =>
  createHash('sha256')
    .update((typeof certificate === 'string' ? new X509Certificate(certificate) : certificate).raw)
    .digest('hex');

/** Passes a new pair to `done`, or the error that has prevented it. */
export type CreateKeyPair = (done: (made: KeyPair | Error) => void) => void;

/**
 * Returns a function that runs `makePinnedPair` on a thread that ends afterwards, so that the node doesn't keep its
 * libraries in memory. Concurrent calls get the same pair. `script` is the compiled `pinned-pair-thread.ts`.
 */
export function pinnedPairMaker(script: URL, name: string): () => Promise<KeyPair> {
  const make = async (): Promise<KeyPair> => {
    const [pair] = await once(new Worker(script, { workerData: name }), 'message');
    return pair;
  };
  let pending: Promise<KeyPair> | null = null;
  return () => {
    pending ??= make().finally(() => {
      pending = null;
    });
    return pending;
  };
}
