import { chooseActions, type Situation } from './choices.ts';
import { Dice } from './dice.ts';
import { drawFault, drawJob, drawPhases, drawTime, tidy } from './generator.ts';
import { forWholeJob, instancesOf } from './instances.ts';
import { type Action, agents, type Job, PERIOD_S, type Scenario } from './scenario.ts';

/* Draws hosts and joins whose jobs are all due once in each period, so that `sum-rule.ts` knows every due time. */

/** These keys end a job's due times or its part in a join, or can't be combined with `per_node`. */
const unusedKeys = [
  ...['disabled', 'starts_at', 'expires_at', 'ephemeral', 'executor_config'],
  ...['schedule', 'placement', 'rollout', 'max_executions', 'pool'],
];

function drawWith(dice: Dice, name: string, keys: Partial<Job>): Job {
  const job = drawJob(dice, name, [], PERIOD_S);
  return tidy({
    ...Object.fromEntries(Object.entries(job).filter(([key]) => !unusedKeys.includes(key))),
    tags: { kind: 'agent:1' },
    retry: { interval: job.retry?.interval },
    // The rules for deadlines know neither calendars nor offsets.
    notify: { ...job.notify, done_by: undefined, overdue_after: undefined },
    ...keys,
  });
}

const dueAt = (second: number) => ({ schedule: `${second}/${PERIOD_S} * * * * *` });

type Parts = Pick<Scenario, 'jobs' | 'actions'>;

/** A chain of up to three jobs with `per_node`. In two of three cases, a host is away across a due time. */
function drawHosts(dice: Dice): Parts {
  const onEachHost = { per_node: true, tags: { kind: 'agent' } } as const;
  const chain = [
    drawWith(dice, 'a', { ...onEachHost, ...dueAt(0) }),
    drawWith(dice, 'b', { ...onEachHost, parent_job: 'a', placement: 'parent' }),
    drawWith(dice, 'c', { ...onEachHost, parent_job: 'b', placement: 'parent' }),
  ];
  const type = dice.pick('killAgent', 'cutAgent');
  const absence: Action = { atS: drawTime(dice), type, node: dice.pick(...agents), forS: dice.pick(40, 90) };
  return { jobs: chain.slice(0, dice.between(1, 3)), actions: dice.pick([], [absence], [absence]) };
}

/** Three parents with two joins. The join `d` keeps its parents, and `e` gets others while a cycle waits. */
function drawJoins(dice: Dice): Parts {
  // Without an offset, a due time in second 14 would belong to the next period.
  const secondOfB = dice.pick(3, 14, 14);
  const calendars = dice.pick({ except: ['first-day'] }, { except: ['second-day'] }, { only: ['second-day'] });
  const parents = Object.entries({ a: 0, b: secondOfB, c: 6 }).map(([name, second]) =>
    drawWith(dice, name, { ...dueAt(second), ...dice.oneIn(5, { calendars }) }),
  );
  const limit = dice.pick({}, { within: '30s' }, { within: '30s' });
  const drawAfter = (...orders: readonly string[]): NonNullable<Job['after']> => {
    const jobs = [...dice.pick(...orders)];
    return { jobs, ...limit, ...(secondOfB === 14 && jobs.includes('b') && { offsets: { b: '14s' } }) };
  };
  // The parent a always stays. Its result waits for the others in the first seconds of each period.
  const orders = ['ab', 'ba', 'ac', 'ca', 'abc', 'cba', 'bca'];
  const periods = new Set(Array.from({ length: dice.between(1, 3) }, () => dice.between(2, 6)));
  const edits = [...periods].map((period): Action => {
    const atS = period * PERIOD_S + dice.pick(1.55, 4.55, 8.55, 8.55, 8.55);
    return { atS, type: 'editJoin', job: 'e', after: drawAfter(...orders) };
  });
  const steady = drawWith(dice, 'd', { after: drawAfter('abc', 'bca', 'cab') });
  // If c is added in second 8, the join has not heard of its result, and may still wait for that of b.
  const edited: Job = { name: 'e', tags: { kind: 'agent:1' }, after: drawAfter('ab', 'ba', dice.pick(...orders)) };
  return { jobs: [...parents, steady, edited], actions: edits };
}

/** Test runs choose among these seeds. Before you add some, or change how they are drawn, play all of them. */
export const sumSeeds: readonly number[] = Array.from({ length: 100 }, (_, at) => 20_001 + at);

/** Odd seeds have hosts, and even ones joins. */
export function drawSumScenario(seed: number): Scenario {
  const dice = new Dice(seed);
  const { jobs, actions } = seed % 2 === 1 ? drawHosts(dice) : drawJoins(dice);
  const faults = Array.from({ length: dice.pick(0, 0, 1) }, () => drawFault(dice));
  return {
    seed,
    servers: faults.length === 0 ? 1 : dice.pick(1, 1, 3),
    isPeriodic: true,
    midnightS: dice.pick(60, 120),
    jobs,
    phases: jobs.flatMap((job) => drawPhases(dice, job)),
    actions: [...actions, ...faults],
    choicesS: [...new Set(Array.from({ length: dice.between(1, 6) }, () => drawTime(dice)))],
  };
}

/** These add no work outside the schedules, and change no due time. */
const periodicActions = ['trial', 'stop', 'resume', 'skip', 'rerun', 'dismiss', 'pause', 'disable', 'restore'] as const;

/** Like `chooseActions`, for these scenarios. An instance can't be disabled alone. */
export function choosePeriodicActions(dice: Dice, situation: Situation): readonly Action[] {
  const jobs = situation.jobs.flatMap(instancesOf);
  return chooseActions(dice, { ...situation, jobs }, periodicActions).map((action) => {
    if (action.type === 'disable') return forWholeJob(action);
    return ['pause', 'rerun', 'dismiss'].includes(action.type) ? dice.pick(action, forWholeJob(action)) : action;
  });
}
