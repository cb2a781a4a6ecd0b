import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import type { JobName } from '../../../src/common/units.ts';
import type { DeleteAttempts } from '../../../src/state/jobs/command-fields.ts';
import { readWithInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import { mapTableInSlices } from '../../../src/state/machine/table-slices.ts';
import type { ProblemRange } from '../../../src/state/problems/records.ts';
import { inSteps, proposeSteps } from '../jobs/instance-steps.ts';
import type { Done } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';

type Deleting = Pick<Services, 'state' | 'writes' | 'after'>;

/** Deletes the attempts of a job and of its instances, and their outputs in all problems. Each host can have one of both. */
export function deleteHistory(services: Deleting, name: JobName, done: Done<null>): void {
  runInSlices(planSteps(services, name), services.after, (steps) =>
    proposeSteps(services, steps, (step, mark) => ({ type: 'deleteExecutions', ...step, ...mark }), done),
  );
}

function* planSteps(services: Deleting, name: JobName): TimeSliced<readonly DeleteAttempts[]> {
  const ranges = yield* divideProblems(services);
  const parts = inSteps((yield* readWithInstances(services.state, name)).slice(1));
  const length = Math.max(ranges.length, parts.length);
  if (length === 1) return [{ name }];
  return Array.from({ length }, (_, at) => {
    const problems = ranges[at];
    return { name, instances: parts[at] ?? [], ...(problems && { problems }) };
  });
}

/** The ranges have no gaps, so they also include the problems that are opened meanwhile. */
function* divideProblems(services: Deleting): TimeSliced<readonly ProblemRange[]> {
  const ids = yield* mapTableInSlices(services.state, 'problems', '', (id) => id);
  const starts = inSteps(ids).map(([first = ''], at) => (at === 0 ? '' : first));
  return starts.map((from, at) => ({ from, to: starts[at + 1] ?? null }));
}
