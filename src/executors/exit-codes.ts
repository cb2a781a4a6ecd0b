import type { StringMap } from '../common/string-map.ts';
import { largestExitCodes, parseSuccessCodes } from '../state/jobs/definition/shell-config.ts';
import type { ExecutorResult } from '../state/jobs/executors.ts';

/** Applies `nothing_to_do_codes` and `no_retry_codes`. For HTTP jobs, the latter are statuses. */
export function withMeaningOfExitCode(result: ExecutorResult, config: StringMap): ExecutorResult {
  const { exitCode, shellCode, way } = result;
  const isIn = (code: number | undefined, text = ''): boolean => {
    const parsed = code === undefined || text === '' ? null : parseSuccessCodes(text, largestExitCodes.windows);
    return code !== undefined && parsed?.ok === true && parsed.codes.has(code);
  };
  if (isIn(exitCode, config.nothing_to_do_codes)) return { ...result, success: true, error: '', hadNothingToDo: true };
  const code = exitCode ?? shellCode ?? (way?.code === 'http_status' ? Number(way.value) : undefined);
  return isIn(code, config.no_retry_codes) ? { ...result, isFinal: true } : result;
}
