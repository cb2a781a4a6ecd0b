import type { ApiError } from './errors.ts';

/** Why something failed. `message` is for the user. If it is empty, the standard message of the code is used. */
export interface Failure {
  readonly code: ApiError;
  readonly message: string;
  /** The message in plain words. Set if `message` has Dkron's words, because Dkron has the same error. */
  readonly explanation?: string;
  /** The path of the invalid value in the request, such as `executor_config.command`. */
  readonly field?: string | undefined;
}

export type Result<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly failure: Failure };

export const failure = (code: ApiError, message = ''): Extract<Result<never>, { ok: false }> => ({
  ok: false,
  failure: { code, message },
});

/**
 * Receives the result of a request. Called exactly once, as part of the `api` actor, so that it may use the actor's
 * data.
 */
export type Done<Value> = (outcome: Result<Value>) => void;

const maxAttempts = 100;

/**
 * Repeats a change until it is based on the latest version of the job. If somebody else changes the job between reading
 * and writing, `attempt` is called again, and must read the new version. Each repetition means that somebody else's
 * change has succeeded, so two clients can't block each other.
 */
export function retryWhileChanged<Value>(
  attempt: (done: Done<Value>) => void,
  done: Done<Value>,
  attemptsLeft = maxAttempts,
): void {
  attempt((outcome) => {
    const isConflict = !outcome.ok && outcome.failure.code === 'job_changed';
    if (isConflict && attemptsLeft > 1) retryWhileChanged(attempt, done, attemptsLeft - 1);
    else done(outcome);
  });
}
