import type { StringMap } from '../common/string-map.ts';
import { largestExitCodes, parseSuccessCodes } from '../state/jobs/definition/shell-config.ts';
import type { ExecutionResult } from '../state/jobs/executors.ts';

/** Applies `nothing_to_do_codes` and `no_retry_codes`, which mean the same for all executors that run programs. */
export function withMeaningOfExitCode(result: ExecutionResult, config: StringMap): ExecutionResult {
  const { exitCode } = result;
  if (exitCode === undefined) return result;
  const isIn = (text = ''): boolean => {
    const parsed = text === '' ? null : parseSuccessCodes(text, largestExitCodes.windows);
    return parsed?.ok === true && parsed.codes.has(exitCode);
  };
  if (isIn(config.nothing_to_do_codes)) return { ...result, success: true, error: '', hadNothingToDo: true };
  return isIn(config.no_retry_codes) ? { ...result, isFinal: true } : result;
}
