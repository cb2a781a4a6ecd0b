import { checkAlarms } from './alarm-rules.ts';
import { Books } from './books.ts';
import { checkChannels } from './channel-rules.ts';
import { checkHealth } from './health-rules.ts';
import type { Contradiction, History } from './history.ts';
import { checkIncidents } from './incident-rules.ts';
import { withoutInheritedOrders } from './inherited-orders.ts';
import { jobOfInstance, withInstances } from './instances.ts';
import { checkLists } from './list-rules.ts';
import { checkNotes } from './note-rules.ts';
import { checkPrivacy } from './privacy-rules.ts';
import { checkResults } from './result-rules.ts';
import { formatScenario, type Job, parentsOf, type Scenario } from './scenario.ts';
import { checkStarts } from './start-rules.ts';
import { checkSum } from './sum-rule.ts';
import { checkWork } from './work-rules.ts';
import { play } from './world.ts';

/** All rules but the sum assume that a job keeps its parents. */
function withoutEditedJoins(history: History): History {
  const { scenario, deeds, processes, views } = history;
  const edited = new Set(deeds.flatMap((deed) => (deed.type === 'editJoin' ? deed.job : [])));
  if (edited.size === 0) return history;
  return {
    ...history,
    scenario: { ...scenario, jobs: scenario.jobs.filter(({ name }) => !edited.has(name)) },
    processes: processes.filter(({ job }) => !edited.has(job)),
    views: views.map((view) => ({ ...view, jobs: new Map([...view.jobs].filter(([name]) => !edited.has(name))) })),
  };
}

/** Yields everything in a history that contradicts the model. */
export function* contradictionsIn(played: History): Generator<Contradiction> {
  const history = withInstances(withoutInheritedOrders(played));
  if (history.scenario.isPeriodic === true) yield* checkSum(history);
  const books = new Books(withoutEditedJoins(history));
  yield* books.contradictions;
  for (const check of [
    checkWork,
    checkResults,
    checkStarts,
    checkHealth,
    checkLists,
    checkNotes,
    checkAlarms,
    checkChannels,
    checkIncidents,
  ])
    yield* check(books);
  yield* checkPrivacy(played);
  yield* history.incidents;
}

/** Plays a scenario, and returns the first contradiction to each rule of the model. */
export async function findContradictions(scenario: Scenario): Promise<readonly Contradiction[]> {
  const all = [...contradictionsIn(await play(scenario))];
  return all.filter(({ rule }, at) => all.findIndex((other) => other.rule === rule) === at);
}

/** Yields scenarios that lack one part of this one. */
function* simpler(scenario: Scenario): Generator<Scenario> {
  const { jobs, phases, breakages = [], actions, servers } = scenario;
  const laterParents = actions.flatMap((action) => (action.type === 'editJoin' ? action.after.jobs : []));
  const parents = [...jobs.flatMap(parentsOf), ...laterParents];
  for (const { name } of jobs.filter((job) => !parents.includes(job.name))) {
    const isOther = (part: object): boolean => !('job' in part) || jobOfInstance(String(part.job)) !== name;
    yield {
      ...scenario,
      jobs: jobs.filter((job) => job.name !== name),
      phases: phases.filter(isOther),
      breakages: breakages.filter(isOther),
      actions: actions.filter(isOther),
    };
  }
  if (servers > 1) yield { ...scenario, servers: 1 };
  if (scenario.waits === true) yield { ...scenario, waits: false };
  for (const at of actions.keys()) yield { ...scenario, actions: actions.toSpliced(at, 1) };
  for (const at of phases.keys()) yield { ...scenario, phases: phases.toSpliced(at, 1) };
  for (const at of breakages.keys()) yield { ...scenario, breakages: breakages.toSpliced(at, 1) };
  for (const [at, job] of jobs.entries())
    for (const key of Object.keys(job)) {
      const isNeeded =
        ['name', 'schedule', 'parent_job', 'after', 'tags', 'heartbeat', 'trigger', 'per_node'].includes(key) ||
        (key === 'placement' && job.per_node === true) ||
        (key === 'concurrency' && job.queue_limit !== undefined) ||
        (key === 'params' && actions.some((action) => action.type === 'plan' || 'order' in action)) ||
        (key === 'notify' && scenario.teams !== undefined && job.recipients !== 'default') ||
        (key === 'recipients' && job.notify === undefined) ||
        (key === 'retry' && job.retries !== undefined) ||
        (key === 'executor_config' && phases.some((phase) => phase.job === job.name && phase.does === 'idle'));
      const { [key]: _, ...rest } = job;
      if (!isNeeded) yield { ...scenario, jobs: jobs.with(at, rest as Job) };
    }
}

/** Returns the smallest scenario that it finds with a contradiction to the same rule, in the format of a file. */
export async function shrink(given: Scenario, found: Contradiction): Promise<string> {
  let [scenario, { details }] = [given, found];
  for (let at = 0, next = [...simpler(scenario)][0]; next !== undefined; next = [...simpler(scenario)][at]) {
    const same = (await findContradictions(next)).find(({ rule }) => rule === found.rule);
    if (same === undefined) at += 1;
    else [scenario, details] = [next, same.details];
  }
  return `# ${found.rule}: ${details}\n${formatScenario(scenario)}`;
}
