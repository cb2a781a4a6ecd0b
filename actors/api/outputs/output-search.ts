import { runInSlices } from '../../../src/common/time-slices.ts';
import {
  attemptIdOf,
  type Instant,
  instantOfMs,
  instantOfNs,
  type JobName,
  type Stamp,
  stamp,
  type WallMs,
  wallMs,
  wallNs,
} from '../../../src/common/units.ts';
import { instant, integer, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { readJobsWithRuns } from '../../../src/state/jobs/instances/instance-reads.ts';
import { belongsToJob } from '../../../src/state/jobs/instances/names.ts';
import { textPattern } from '../../../src/state/outputs/output-lines.ts';
import { type Caller, isListed } from '../access/authentication.ts';
import type { JobIndex } from '../jobs/job-index/job-index.ts';
import { stateOf } from '../runs/attempt-texts.ts';
import { runListLimits } from '../runs/limits.ts';
import { timeOfNs } from '../server/answers.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type QueryValues, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { findIncompleteJobs } from './deleted-outputs.ts';
import { foundOutputs, searchedText } from './output-schemas.ts';
import { type FoundOutputs, searchOutputs } from './search.ts';

export const limits = {
  /** Maximum duration of one search in the outputs of all runs. After that, the client can continue the search. */
  outputSearchMs: 5_000,
  /** Maximum number of concurrent searches in the outputs of all runs. */
  maxOutputSearches: 2,
} as const;

const DAY_SECONDS = 86_400;
const LAUNCHED_AHEAD_MS = 1_000;

const parameters = {
  ...searchedText,
  from: {
    ...instant,
    description: 'Only attempts that were started at this time or later. Default: 24 hours before `before`.',
  },
  before: { ...instant, description: 'Only attempts that were started before this time. Default: now.' },
  owner: { ...text, description: 'Only jobs of this owner.' },
  job: { ...text, description: 'Only this job.' },
  node: { ...text, description: 'Only attempts on this node.' },
  limit: {
    ...integer(1, runListLimits.attemptsPerPage),
    default: runListLimits.attemptsPerPage,
    description: 'The search ends after this number of matching attempts.',
  },
};

function searchQuery(query: QueryValues<typeof parameters>, nowMs: WallMs) {
  const { text, match_case: matchCase = false, owner = '', node, limit: most } = query;
  if (text === undefined) return reject('text', '`text` is required');
  // By default, includes launches that are due within the next second, because they may have been committed already.
  const before = query.before ?? instantOfMs(wallMs(nowMs + LAUNCHED_AHEAD_MS));
  const from = query.from ?? ([before[0] - DAY_SECONDS, before[1]] as const);
  const [since, end] = [stampAt(from), stampAt(before)];
  if (since >= end) reject('from', '`from` must be before `before`');
  return { pattern: textPattern(text, matchCase), since, before: end, owner, node, most };
}

const findInOutputs = route('GET /v1/executions/matches', {
  id: 'searchOutputs',
  tag: 'executions',
  summary: `Search the stored outputs of all attempts, newest first. The search ends after ${limits.outputSearchMs / 1_000} seconds.`,
  access: 'viewer of their jobs',
  query: parameters,
  answers: { 200: ['The attempts whose output contains the text.', foundOutputs] },
  errors: ['query_invalid', 'overloaded'],
  handle(
    { query, caller, call },
    { running, state, after, nowMs, jobIndex }: Pick<Services, 'running' | 'state' | 'after' | 'nowMs' | 'jobIndex'>,
  ) {
    const asked = searchQuery(query, nowMs());
    if (running.searches >= limits.maxOutputSearches)
      refuse('overloaded', 'Too many searches are in progress: try again in a few seconds.');
    running.searches += 1;
    let isAborted = false;
    call.onAborted(() => {
      isAborted = true;
    });
    const isCancelled = (): boolean => isAborted;
    let endMs = 0;
    const isOver = (): boolean => {
      endMs ||= nowMs() + limits.outputSearchMs;
      return nowMs() >= endMs;
    };
    return ({ answer }) =>
      jobIndex((jobs) => {
        const { job } = query;
        const isAll = isListed(caller, '') && asked.owner === '' && job === undefined;
        const named = ownJobs(jobs, asked.owner, asked.since, caller);
        function* search() {
          try {
            const withRuns: (readonly JobName[])[] = [];
            for (const name of named) withRuns.push(yield* readJobsWithRuns(state, name));
            const own = withRuns.flat().filter((name) => job === undefined || belongsToJob(name, job));
            const outputs = yield* searchOutputs(state, { ...asked, jobs: isAll ? null : own, isOver, isCancelled });
            return { outputs, incomplete: yield* findIncompleteJobs(state, isAborted ? [] : own, asked) };
          } finally {
            running.searches -= 1;
          }
        }
        runInSlices(search(), after, ({ outputs, incomplete }) => {
          if (!isAborted) answer(outputsJson(outputs, incomplete, (name) => jobs.find(name)?.owner ?? ''));
        });
      });
  },
});

/** Returns the jobs of the caller and the requested team that have run since the start of the period. */
const ownJobs = (jobs: JobIndex, owner: string, since: Stamp, caller: Caller | null): readonly JobName[] =>
  jobs
    .latestEnded('last_run', Number.MAX_SAFE_INTEGER, (name) => isListed(caller, name))
    .filter(({ name, at }) => at >= instantOfNs(wallNs(since))[0] && (owner === '' || jobs.find(name)?.owner === owner))
    .map(({ name }) => name);

export const outputSearchRoutes = [findInOutputs];

const stampAt = ([seconds, nanos]: Instant): Stamp => stamp(BigInt(seconds) * 1_000_000_000n + BigInt(nanos));

const outputsJson = (
  { found, searched, reached }: FoundOutputs,
  incomplete: readonly JobName[],
  ownerOf: (job: string) => string,
): ValueOf<typeof foundOutputs> => ({
  matches: found.map(({ execution, lines, line, text }) => ({
    job: execution.job,
    owner: ownerOf(execution.job),
    execution: attemptIdOf(execution.stamp, execution.node),
    started_at: timeOfNs(execution.startedAtNs),
    state: stateOf(execution),
    lines,
    line,
    text,
  })),
  searched,
  incomplete_jobs: incomplete,
  reached: reached === null ? null : timeOfNs(wallNs(reached)),
});
