import { onTestFinished } from 'vitest';
import type { ApiHarness } from '../api/api-harness.ts';
import { HttpApi } from '../api/http-api.ts';

/** Returns a function that runs `carillon` as a client of this API, until the end of the test. */
export async function commandLineOf(harness: ApiHarness) {
  const api = await HttpApi.serve(harness);
  onTestFinished(() => api.close());
  return (...words: readonly string[]) => api.cli(words);
}
