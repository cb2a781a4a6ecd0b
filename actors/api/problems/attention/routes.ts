import { mapInSlices, runInSlices } from '../../../../src/common/time-slices.ts';
import type { JobName } from '../../../../src/common/units.ts';
import {
  count,
  integer,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../../../src/encoding/json-schema.ts';
import { describeFailure } from '../../../../src/notifications/ending-texts.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { readFailure } from '../../../../src/state/problems/stored-failure.ts';
import type { NotDoneRun } from '../../../../src/state/runs/not-done/records.ts';
import { hasSucceeded } from '../../../../src/state/runs/results/run-results.ts';
import { LocalTimes } from '../../../../src/state/schedules/local-time.ts';
import type { Caller } from '../../access/authentication.ts';
import { isListed } from '../../access/authentication.ts';
import { foldedRowJson, notDoneJson, notDoneSchema } from '../../reruns/not-done.ts';
import type { DateSources } from '../../reruns/repeated-params.ts';
import { readActivity } from '../../runs/activity.ts';
import { zoneOfTexts } from '../../schedules/time-zone.ts';
import { route } from '../../server/route.ts';
import { downTogetherJson } from '../down-together.ts';
import { causeSchema, solutionSchema } from '../problem-schemas.ts';
import { actionsOfProblem, causeJson, type Situation } from '../problem-views.ts';
import type { ProblemServices } from '../routes.ts';
import { actionsOfWork, solve } from '../solution.ts';
import { type AttentionGroup, attentionGroups } from './groups.ts';
import { type Attention, type AttentionRow, type AttentionServices, readAttention } from './rows.ts';
import { countRuns } from './undone-job.ts';

const limits = {
  /** Maximum number of rows of each group in a response. */
  attentionRows: 2_000,
  /** A row with more jobs doesn't name them, so that the response stays small. */
  namedJobsOfRow: 200,
} as const;

const ROWS_PER_SLICE = 20;

const rowSchema = named(
  'AttentionRow',
  objectOf({
    group: {
      ...oneOf(attentionGroups),
      description: '`earlier`: the job has no problem, and all its runs that are not done are from before a success.',
    },
    job: { ...text, description: 'The job of the row. If there are several, one of them.' },
    cause: optional({ ...causeSchema, description: 'The open problem, limited to the jobs of this row.' }),
    problem_jobs: { ...count, description: 'Number of jobs with this problem, including those in other rows.' },
    runs: { ...count, description: 'Number of runs that are not done, including `blocked_runs`.' },
    blocked_runs: { ...count, description: 'Number of runs of later jobs that only wait for this row.' },
    repeatable: { ...count, description: 'Number of runs that a rerun starts itself.' },
    solution: solutionSchema,
    jobs: optional({
      ...listOf(text),
      description: `The jobs of \`runs\`. Omitted if there are more than ${limits.namedJobsOfRow}.`,
    }),
    error: optional({ ...text, description: 'Without `cause`: why `oldest` has failed, if that is stored.' }),
    oldest: optional({ ...notDoneSchema, description: 'If the row has one job: its oldest run that is not done.' }),
  }),
);

const groupSchema = objectOf({ jobs: count, rows: count, runs: count });

const listAttention = route('GET /v1/attention', {
  id: 'getAttention',
  summary: 'List the jobs that have a problem or runs that are not done, with each run counted once.',
  access: 'viewer of their jobs',
  query: {
    owner: { ...text, default: '', description: 'Only jobs of this owner.' },
    limit: { ...integer(0, limits.attentionRows), default: 100, description: 'Maximum number of rows of each group.' },
  },
  answers: {
    200: [
      'The rows by group, newest first.',
      named(
        'Attention',
        objectOf({
          runs: { ...count, description: 'Number of runs that are not done, as in `GET /v1/not-repeated-runs`.' },
          actions: {
            ...listOf(oneOf(['rerun', 'dismiss'])),
            description: 'What the caller can do with all these runs.',
          },
          groups: objectOf({ open: groupSchema, acknowledged: groupSchema, earlier: groupSchema }),
          rows: listOf(rowSchema),
        }),
      ),
    ],
  },
  errors: ['query_invalid'],
  handle({ query: { owner, limit }, caller }, services: AttentionServices & ProblemServices) {
    const { state, rules, nowMs, after } = services;
    const prefix = caller?.jobs ?? '';
    const times = new LocalTimes(zoneOfTexts(rules, undefined, undefined), nowMs(), 'minute');
    const isCounted = (job: JobName): boolean => isListed(caller, job);
    return ({ answer }) =>
      readAttention(services, { prefix, owner }, (attention) => {
        const totals = {
          ...totalsJson(attention),
          actions: actionsOfWork(state, caller, [...attention.undone.values()]),
        };
        if (limit === 0) return answer({ ...totals, rows: [] });
        const listed = attentionGroups.flatMap((group) => rowsIn(attention, group).sort(newestFirst).slice(0, limit));
        readActivity(services, isCounted, (activity) => {
          const situation = { state, prefix, times, activity, caller, nowMs: nowMs(), cluster: services.cluster };
          const shown = mapInSlices(listed, ROWS_PER_SLICE, (row) => rowJson(services, caller, row, situation));
          runInSlices(shown, after, (rows) => answer({ ...totals, rows }));
        });
      });
  },
});

export const attentionRoutes = [listAttention];

const rowsIn = ({ rows }: Attention, group: AttentionGroup): AttentionRow[] =>
  rows.filter((row) => row.group === group);

const jobOf = ({ affected, own }: AttentionRow): string => affected[0]?.job ?? own[0]?.job ?? '';

/** This order doesn't change when a job fails again. */
const newestFirst = (a: AttentionRow, b: AttentionRow): number =>
  b.sinceMs - a.sinceMs || (jobOf(a) < jobOf(b) ? -1 : 1);

function totalsJson(attention: Attention) {
  const rowsOfJobs = [...attention.rowOfJob.values()];
  const totalsOf = (group: AttentionGroup): ValueOf<typeof groupSchema> => {
    const rows = rowsIn(attention, group);
    const jobs = rowsOfJobs.filter((row) => row.group === group).length;
    const runs = rows.reduce((sum, { own, blocked }) => sum + countRuns(own) + countRuns(blocked), 0);
    return { jobs, rows: rows.length, runs };
  };
  const groups = { open: totalsOf('open'), acknowledged: totalsOf('acknowledged'), earlier: totalsOf('earlier') };
  return { runs: countRuns([...attention.undone.values()]), groups };
}

function problemJson({ problem, affected }: AttentionRow, situation: Situation) {
  if (problem === undefined) return undefined;
  const cause = causeJson({ problem: problem.problem, jobs: affected }, problem.acknowledged, situation);
  // An acknowledgement also applies to the jobs of the problem that are in other rows.
  const actions = actionsOfProblem(situation.caller, problem, problem.acknowledged);
  return cause === null ? undefined : { ...cause, actions, ...downTogetherJson(problem) };
}

function errorOf(state: StateReads, { job, runStamp }: NotDoneRun): string | undefined {
  const attempt =
    runStamp === undefined
      ? undefined
      : state.run({ job, runStamp })?.allAttempts.findLast((one) => !hasSucceeded(one) && one.stop === null);
  const failure = attempt && readFailure(attempt);
  return failure ? describeFailure(failure) : undefined;
}

function rowJson(
  sources: DateSources,
  caller: Caller | null,
  row: AttentionRow,
  situation: Situation,
): ValueOf<typeof rowSchema> {
  const { group, problem, affected, own, blocked } = row;
  const all = [...own, ...blocked];
  const oldest = affected.length > 1 ? undefined : own[0]?.oldest;
  const blocks = blocked.slice(0, limits.namedJobsOfRow).map(({ job }) => job);
  const cause = problemJson(row, situation);
  const blockedRuns = countRuns(blocked);
  return {
    group,
    job: jobOf(row),
    cause,
    solution: solve(situation, { cause, affected, work: own, blockedRuns }),
    problem_jobs: problem?.jobs.length ?? 0,
    runs: countRuns(all),
    blocked_runs: blockedRuns,
    repeatable: own.reduce((sum, { repeatable }) => sum + repeatable, 0),
    jobs: all.length > limits.namedJobsOfRow ? undefined : all.map(({ job }) => job),
    error: problem === undefined && oldest !== undefined ? errorOf(sources.state, oldest) : undefined,
    oldest: oldest && { ...notDoneJson(sources, caller, oldest), ...foldedRowJson(sources, oldest, blocks) },
  };
}
