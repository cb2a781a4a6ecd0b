import type { JsonObject } from '../../encoding/json-object.ts';
import { manually, type TrackedValue } from '../tracked-value.ts';
import type { Place } from './nodes.ts';
import { logFilters, readStep, type Step, subshell } from './steps.ts';
import type { Variables } from './variables.ts';

/** The settings of a job that determine whether its steps can be separate jobs. */
interface Surroundings {
  readonly place: Place;
  readonly retries: number;
  readonly recipients: readonly string[];
  readonly hasTimeout: boolean;
}

/** A job in the chain that replaces a workflow. */
export interface Link extends Step {
  /** Null for the first job. */
  readonly after: JsonObject | null;
  readonly recipients: readonly string[];
}

/** Converts the steps of a job to a chain. If this would change their meaning, a single job runs all of them. */
export function readWorkflow(job: TrackedValue, variables: Variables, surroundings: Surroundings): readonly Link[] {
  const sequence = job.at('sequence').essential();
  sequence.at('pluginConfig', 'LogFilter').report(logFilters);
  sequence.at('threadcount').harmless('Rundeck ignores it');
  const keepsGoing = sequence.at('keepgoing').flag();
  const strategy = sequence.at('strategy').text() || 'node-first';
  const { place, recipients } = surroundings;
  const steps = sequence
    .either('commands', 'command')
    .items()
    .map((step) => readStep(step, variables, keepsGoing, place.isServer));
  if (steps.length === 0) job.reject('it has no steps');
  const hasLocalStep = steps.some((step) => step.isLocal);
  if (hasLocalStep && place.hasSeveralNodes)
    job.reject(`a local command runs on the server once for each node: ${manually}`);
  const isStepFirst = strategy === 'sequential' || strategy === 'step-first';
  if (steps.length > 1 && !isStepFirst && strategy !== 'node-first')
    job.reject(`its steps run with the strategy ${strategy}: create a job for each, and connect them with "after"`);
  const reason = steps.length === 1 ? null : findReasonForOneJob(surroundings, keepsGoing, isStepFirst);
  if (reason !== null) {
    if (place.hasSeveralNodes && isStepFirst)
      job.reject(`each step must end on all nodes before the next starts, but ${reason}: ${manually}`);
    if (hasLocalStep && place.node !== null && !place.isServer && !steps.every((step) => step.isLocal))
      job.reject(`its steps run on different machines, but ${reason}: ${manually}`);
    job.note(`one job runs all steps, because ${reason}`);
    const command = inSequence(steps, keepsGoing);
    return [
      {
        command: [...variables.exports(command, false), command].join('\n'),
        description: '',
        isLocal: hasLocalStep,
        after: null,
        recipients,
      },
    ];
  }
  if (steps.length > 1)
    job.note(
      "its steps become a chain of jobs. The first one can start again while a later one is running. 'carillon run' only waits for the first one, so it exits with 0 even if a later one fails: 'carillon chain' shows all results",
    );
  return steps.map(({ command, description, isLocal }, at) => {
    const isLast = at === steps.length - 1;
    const isTold = (recipient: string): boolean =>
      recipient.startsWith('start:') ? at === 0 : isLast || recipient.startsWith('failure:');
    return {
      command: [...variables.exports(command, at > 0), ...(isLast ? [] : variables.handOver()), command].join('\n'),
      description,
      isLocal,
      after: at === 0 ? null : { on: keepsGoing ? 'end' : 'success' },
      recipients: recipients.filter(isTold),
    };
  });
}

function findReasonForOneJob(
  { place, retries, recipients, hasTimeout }: Surroundings,
  keepsGoing: boolean,
  isStepFirst: boolean,
): string | null {
  if (retries > 0) return 'a retry begins with the first step';
  if (hasTimeout) return 'the timeout applies to all steps together';
  if (place.hasSeveralNodes && !isStepFirst) return 'each node runs all steps before the next node starts';
  if (keepsGoing && recipients.some((recipient) => recipient.startsWith('success:')))
    return 'success is only reported if all steps have succeeded';
  return null;
}

function inSequence(steps: readonly Step[], keepsGoing: boolean): string {
  const commands = steps.map(({ command }) => subshell(command));
  if (!keepsGoing) return commands.join(' &&\n');
  return ['failed=0', ...commands.map((command) => `${command} || failed=1`), 'exit "$failed"'].join('\n');
}
