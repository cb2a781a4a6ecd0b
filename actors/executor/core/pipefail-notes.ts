import type { ExecutorResult } from '../../../src/state/jobs/executors.ts';

/* Failures that a script can have because of `pipefail`, or of the line `#!/usr/bin/env bash`. */

/** A shell reports 128 plus the number of SIGPIPE. */
const BROKEN_PIPE = 141;
const PROGRAM_NOT_FOUND = 127;

/** The message of `env` is the only output, so longer outputs aren't searched. */
const MAX_MESSAGE_BYTES = 200;

/** The quotes and the words after the name depend on the locale, and on the variant of `env`. */
const missingBash = /^(?:\S*\/)?env: (?:can't execute )?\W{0,3}bash\W{0,3}: /;

const decoder = new TextDecoder();

/** Explains the exit code of such a failure. Empty for all other results. */
export function pipefailNote({ exitCode, output }: Pick<ExecutorResult, 'exitCode' | 'output'>): string {
  if (exitCode === BROKEN_PIPE)
    return 'exit code 141 usually means that a command wrote to a pipe whose reader had ended, as head and grep -q do. If that is intended, write { COMMAND || true; } | head';
  if (exitCode !== PROGRAM_NOT_FOUND || output.length > MAX_MESSAGE_BYTES) return '';
  if (!missingBash.test(decoder.decode(output))) return '';
  return 'bash was not found where this job runs. Install it, or remove the #! line';
}
