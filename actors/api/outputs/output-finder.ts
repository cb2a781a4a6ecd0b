import type { StringMap } from '../../../src/common/string-map.ts';
import { findS3Account, outputUrl, unknownS3Account } from '../../../src/notifications/s3.ts';
import type { sendToS3 } from '../../../src/notifications/s3-requests.ts';
import type { S3Account } from '../../../src/notifications/settings.ts';

/** An attempt, and the settings of its job's processor `s3`. */
export interface StoredOutputQuery {
  readonly settings: StringMap;
  readonly job: string;
  readonly execution: string;
}

/** `url`: where anyone can read the output for some time. Otherwise, `problem` says why it can't be read. */
export type StoredOutput = { readonly url: string } | { readonly problem: string };

/** How long a link is valid, in seconds. */
const LINK_SECONDS = 900;
const REQUEST_MS = 10_000;

/** Returns a function that finds whole outputs in S3-compatible storage. */
export const createOutputFinder =
  (accounts: Readonly<Record<string, S3Account>>, send: typeof sendToS3) =>
  async ({ settings, job, execution }: StoredOutputQuery): Promise<StoredOutput> => {
    const account = findS3Account(accounts, settings);
    if (account === undefined) return { problem: `On this server, ${unknownS3Account(settings.config)}` };
    const url = outputUrl(account, job, execution);
    try {
      const { status, keys } = await send({ method: 'HEAD', url, headers: {} }, account, { timeoutMs: REQUEST_MS });
      const { createReadUrl } = await import('../../../src/notifications/s3-signatures.ts');
      if (status === 200) return { url: createReadUrl(url, keys, Date.now(), LINK_SECONDS) };
      if (status === 404)
        return { problem: "Not uploaded yet. The node uploads it when the run has ended, and logs why if it can't" };
      return {
        problem: `Not uploaded yet, or not readable: ${status}. Check the account in carillon-processor-s3.yml`,
      };
    } catch (error) {
      return { problem: `The storage can't be reached: ${error instanceof Error ? error.message : String(error)}` };
    }
  };
