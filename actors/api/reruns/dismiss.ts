import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, jobName, type WallMs } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  moment,
  objectOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { prefixesFor } from '../../../src/state/access/sessions.ts';
import { everyJob, givenSelector } from '../../../src/state/jobs/job-selector.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { childrenOf } from '../../../src/state/runs/chains/after.ts';
import type { DismissItem } from '../../../src/state/runs/command-fields.ts';
import { notDoneParts } from '../../../src/state/runs/not-done/long-lists.ts';
import { findNotDone } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import { findUndonePlan, isPlannedWork } from '../../../src/state/runs/not-done/undone-plans.ts';
import type { WorkRef } from '../../../src/state/runs/records.ts';
import type { Caller } from '../access/authentication.ts';
import { local } from '../access/authentication.ts';
import { writeCodes } from '../server/documentation.ts';
import { reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { earlierFlag, notDoneJson, notDoneSchema, selectNotDone } from './not-done.ts';
import { proposeInOrder } from './reruns.ts';

/** Number of runs that one command dismisses, so that it takes only some milliseconds. */
const RUNS_PER_COMMAND = 150;
const MAX_CHOSEN_RUNS = 500;
const JOBS_PER_SLICE = 100;
/** Number of blocked runs that a response describes, which takes a few milliseconds. */
const LISTED_BLOCKED_RUNS = 100;

const wish = {
  ...objectOf({
    runs: optional({
      ...listOf(objectOf({ job: optional(text), scheduled_at: optional(moment), id: optional(text) })),
      maxItems: MAX_CHOSEN_RUNS,
      description:
        'These runs from `GET /v1/not-repeated-runs`, each with its `id`, or with `job` and `scheduled_at`. Without `id`, all runs with this time.',
    }),
    selector: optional({ ...givenSelector, description: 'All runs of these jobs. `{}` selects all jobs.' }),
    problem: optional({ ...text, description: 'Only runs of the problem with this ID.' }),
    earlier: optional(earlierFlag),
    with_blocked: optional({ ...flag, description: 'Also dismiss the runs of other jobs that these runs block.' }),
    dry_run: optional({ ...flag, description: 'Only return what would be dismissed.' }),
    expected: optional({
      ...count,
      description: 'The number of runs that the user has seen. If another number is selected, nothing is dismissed.',
    }),
  }),
  example: '{"selector":{"names":["report"]}}',
};
type Wish = ValueOf<typeof wish>;
type ChosenRun = NonNullable<Wish['runs']>[number];

const dismissRuns = route('POST /v1/not-repeated-runs/dismiss', {
  id: 'dismissRuns',
  summary: 'Dismiss work that is not done and that nobody needs. It is no longer listed, and reruns leave it out.',
  access: 'operator of their jobs',
  body: wish,
  invalid: 'rerun_invalid',
  answers: {
    200: [
      'The number of dismissed runs, and of their jobs.',
      objectOf({
        runs: count,
        jobs: count,
        blocked_jobs: optional({
          ...listOf(text),
          description: 'Jobs with runs that were blocked by these, and stay listed.',
        }),
        blocked: optional({
          ...objectOf({ total: count, runs: listOf(notDoneSchema) }),
          description: `The runs that these block, also with \`with_blocked\`. At most ${LISTED_BLOCKED_RUNS} are listed.`,
        }),
      }),
    ],
  },
  errors: ['problem_not_found', 'plan_changed', 'servers_too_old', ...writeCodes],
  handle({ body, caller }, services: Pick<Services, 'state' | 'rules' | 'after' | 'nowMs' | 'writes'>) {
    const { state, after, nowMs, writes } = services;
    const { problem, earlier, expected } = body;
    const prefixes = prefixesFor(caller ?? local, 'operator');
    const selected = selectNotDone(state, {
      prefixes,
      selector: selectorOf(body),
      problem,
      earlier,
      isLatestOnly: false,
      sample: ({ job }) => body.runs && findChosenPlans(state, job, body.runs),
    });
    function* select() {
      const items = yield* itemsOf(selected, body);
      const blocked = yield* blockedItemsOf(state, items);
      return { items, blocked: blocked.filter(({ job }) => prefixes.some((prefix) => job.startsWith(prefix))) };
    }
    return ({ reply, refuse }) =>
      runInSlices(select(), after, ({ items, blocked }) => {
        const runs = countRuns(items);
        if ((expected ?? runs) !== runs)
          return refuse({
            code: 'plan_changed',
            message: `${runs} runs are selected now: check the list, and try again`,
          });
        reply(() => {
          rejectSharedIds(body.runs ?? [], items);
          const all = body.with_blocked === true ? [...items, ...blocked] : items;
          const left = body.with_blocked === true || blocked.length === 0 ? undefined : jobsIn(blocked);
          const answer = {
            runs: countRuns(all),
            jobs: jobsIn(all).length,
            blocked_jobs: left,
            blocked: blocked.length === 0 ? undefined : blockedJson(services, caller, blocked),
          };
          return proposeInOrder(writes, body.dry_run === true ? [] : commandsOf(all, nowMs()), () => answer);
        });
      });
  },
});

export const dismissRoutes = [dismissRuns];

function selectorOf({ runs, selector, problem, earlier }: Wish) {
  if (runs === undefined) {
    if ((selector ?? problem) === undefined) reject('', 'say which runs to dismiss, with runs, selector or problem');
    return selector ?? everyJob;
  }
  if ((selector ?? problem ?? earlier) !== undefined) reject('runs', 'runs can only be combined with expected');
  if (runs.length === 0) reject('runs', 'runs must contain at least one run');
  if (!runs.every(isIdentified)) reject('runs', 'each run needs an id that is not empty, or job and scheduled_at');
  const names = runs.flatMap(({ job }) => (job === undefined ? [] : jobName(job)));
  return names.length < runs.length ? everyJob : { ...everyJob, names: [...new Set(names)] };
}

const isIdentified = ({ job, scheduled_at: atMs, id = '' }: ChosenRun): boolean =>
  id !== '' || (job !== undefined && atMs !== undefined);

const matches = (chosen: ChosenRun, { job, atMs, purpose: { id } }: NotDoneRun): boolean =>
  (chosen.job ?? job) === job && (chosen.scheduled_at ?? atMs) === atMs && (chosen.id ?? id) === id;

/** Looks up the chosen ones among the planned runs of a job. Undefined if its list has to be searched for one of them. */
function findChosenPlans(
  state: Services['state'],
  job: JobName,
  chosen: readonly ChosenRun[],
): readonly NotDoneRun[] | undefined {
  const found = new Map<string, NotDoneRun>();
  for (const { scheduled_at: forMs, id } of chosen.filter((one) => (one.job ?? job) === job)) {
    if (forMs === undefined || id === undefined) return undefined;
    if (!isPlannedWork({ id })) continue;
    const run = findUndonePlan(state, job, { forMs, id });
    if (run === undefined) return undefined;
    found.set(`${forMs} ${id}`, run);
  }
  return [...found.values()];
}

/** The jobs of a chain share an ID, and the planned runs of unrelated jobs may do so. */
function rejectSharedIds(chosen: readonly ChosenRun[], items: readonly DismissItem[]): void {
  for (const { id } of chosen.filter(({ job }) => job === undefined)) {
    const owners = items.filter(({ works }) => works.some((work) => work.id === id));
    if (owners.length > 1) reject('runs', `several jobs have a run with the id "${id}": add job`);
  }
}

function* itemsOf(
  selected: Iterable<readonly NotDoneRun[]>,
  { runs: chosen, problem, earlier }: Wish,
): TimeSliced<readonly DismissItem[]> {
  const isChosen = (run: NotDoneRun): boolean => chosen?.some((one) => matches(one, run)) ?? true;
  // The runs that are only counted are older than all listed ones.
  const includesCounted = (chosen ?? problem) === undefined && earlier !== false;
  const items: DismissItem[] = [];
  let readJobs = 0;
  for (const all of selected) {
    items.push(...itemsOfJob(all.filter(isChosen), includesCounted));
    readJobs += 1;
    if (readJobs % JOBS_PER_SLICE === 0) yield;
  }
  return items;
}

function* itemsOfJob(runs: readonly NotDoneRun[], includesCounted: boolean): Generator<DismissItem> {
  for (let at = 0; at < runs.length; at += RUNS_PER_COMMAND) {
    const part = runs.slice(at, at + RUNS_PER_COMMAND);
    const works = part.map(({ purpose: { forMs, id } }) => ({ forMs, id }));
    if (part[0] !== undefined) yield { job: part[0].job, works, includesCounted };
  }
}

/** Finds the runs that the selected ones block, all the way down their chains. */
function* blockedItemsOf(
  state: Services['state'],
  selected: readonly DismissItem[],
): TimeSliced<readonly DismissItem[]> {
  const keyOf = (job: string, { forMs, id }: WorkRef): string => `${job} ${forMs} ${id}`;
  const known = new Set<string>();
  for (const [at, { job, works }] of selected.entries()) {
    for (const work of works) known.add(keyOf(job, work));
    if ((at + 1) % JOBS_PER_SLICE === 0) yield;
  }
  const isFurther = ({ job, purpose, blockedBy = [] }: NotDoneRun): boolean =>
    !known.has(keyOf(job, purpose)) && blockedBy.some((parent) => known.has(keyOf(parent.job, parent.work)));
  const all = [...selected];
  let steps = 0;
  function* addBlocked(child: JobName): TimeSliced<void> {
    for (const part of notDoneParts(state, child)) {
      const runs = part.filter(isFurther);
      for (const { purpose } of runs) known.add(keyOf(child, purpose));
      all.push(...itemsOfJob(runs, false));
      steps += 1;
      if (steps % JOBS_PER_SLICE === 0) yield;
    }
  }
  for (const [at, { job }] of all.entries()) {
    // A long list has many items, and its children only have to be searched once.
    const parent = all[at + 1]?.job === job ? undefined : state.job(job);
    for (const { name } of parent === undefined ? [] : childrenOf(state, parent)) yield* addBlocked(name);
    if ((at + 1) % JOBS_PER_SLICE === 0) yield;
  }
  return all.slice(selected.length);
}

function blockedJson(
  services: Pick<Services, 'state' | 'rules'>,
  caller: Caller | null,
  items: readonly DismissItem[],
) {
  const { state } = services;
  const firstItems = items.slice(0, LISTED_BLOCKED_RUNS);
  const first = firstItems
    .flatMap(({ job, works }) => works.map((work) => ({ job, work })))
    .slice(0, LISTED_BLOCKED_RUNS);
  const runs = first.flatMap(({ job: name, work }) => {
    const job = state.job(name);
    const run = job && findNotDone(state, job, work);
    return run === undefined ? [] : notDoneJson(services, caller, run);
  });
  return { total: countRuns(items), runs };
}

const countRuns = (items: readonly DismissItem[]): number => items.reduce((sum, { works }) => sum + works.length, 0);
const jobsIn = (items: readonly DismissItem[]): readonly string[] => [...new Set(items.map(({ job }) => job))];

function commandsOf(items: readonly DismissItem[], nowMs: WallMs): readonly Command[] {
  const batches: DismissItem[][] = [];
  let room = 0;
  for (const item of items) {
    if (item.works.length > room) {
      batches.push([]);
      room = RUNS_PER_COMMAND;
    }
    batches.at(-1)?.push(item);
    room -= item.works.length;
  }
  return batches.map((batch) => ({ type: 'dismiss', nowMs, items: batch }));
}
