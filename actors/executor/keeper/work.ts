import { assert } from '../../../src/common/assert.ts';
import { withMeaningOfExitCode } from '../../../src/executors/exit-codes.ts';
import { passwordsInSettings, passwordsInVariables } from '../../../src/executors/job-passwords.ts';
import { type OutputOrder, recordOutput } from '../../../src/executors/output-recorder.ts';
import type { AttemptEvents, AttemptHandle, AttemptRequest, Executor } from '../../../src/state/jobs/executors.ts';
import { MaskedRun } from '../core/output-mask.ts';

/** Everything that is needed to run an attempt, in the node or in a keeper. */
export interface Work {
  readonly executor: string;
  readonly request: AttemptRequest;
  /** The texts to mask. */
  readonly secrets: readonly string[];
  /** Null if the output isn't written to a file. */
  readonly recording: OutputOrder | null;
}

/** Starts an attempt. Its output is masked before it reaches a file or `events`. */
export function startWork(
  executors: ReadonlyMap<string, Executor>,
  { executor: name, request, secrets, recording }: Work,
  events: AttemptEvents,
): AttemptHandle {
  const executor = executors.get(name);
  assert(executor !== undefined, 'only attempts with a known executor may be started');
  const recorded = recording === null ? events : recordOutput(recording, events);
  const judged: AttemptEvents = {
    ...recorded,
    ended: (result) => recorded.ended(withMeaningOfExitCode(result, request.config)),
  };
  const passwords = [
    ...(executor.passwords ?? []),
    ...passwordsInSettings(name, request.config),
    ...passwordsInVariables(Object.entries(request.variables ?? {})),
  ];
  if (secrets.length + passwords.length === 0 && !request.config.env_file) return executor.start(request, judged);
  const masked = new MaskedRun(secrets, passwords, judged);
  return masked.handle(executor.start(request, masked.events));
}
