import type { JobName } from '../../../src/common/units.ts';
import { flag, text } from '../../../src/encoding/json-schema.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import { LocalTimes } from '../../../src/state/schedules/local-time.ts';
import { isListed } from '../access/authentication.ts';
import { readActivity } from '../runs/activity.ts';
import { zoneOfTexts } from '../schedules/time-zone.ts';
import { timeOrNull } from '../server/answers.ts';
import { pageWithin } from '../server/query.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { settingsDifferences } from '../settings/settings-differences.ts';
import { readCurrentOutage } from './current-outage.ts';
import { problemListLimits } from './limits.ts';
import { problemsSchema, timezoneOfTexts } from './problem-schemas.ts';
import { problemsJson } from './problems-json.ts';
import { stoppingServers } from './stopping-servers.ts';

const limits = {
  /** Highest position of a job that can be requested in the list of problems. */
  pagedProblemJobs: 10_000,
} as const;

const listProblems = route('GET /v1/problems', {
  id: 'getProblems',
  summary: 'List jobs that need attention, each with its most severe problem.',
  access: 'viewer of their jobs',
  query: {
    owner: { ...text, default: '', description: 'Only list jobs of this owner.' },
    cause: { ...text, default: '', description: 'Only list jobs whose problem has the cause with this `id`.' },
    job: { ...text, default: '', description: 'Only list the problems of this job, with all jobs that have them.' },
    fold: {
      ...flag,
      description: 'Leave out the problem of a blocked job if another problem lists that job as `blocked`.',
    },
    timezone: timezoneOfTexts,
    ...pageWithin(limits.pagedProblemJobs),
  },
  answers: {
    200: [
      `Up to ${problemLimits.listedProblems} jobs for each kind of problem, or ${problemListLimits.listedProblemJobs} with \`cause\`. With \`_end=0\`, only the number of jobs.`,
      problemsSchema,
    ],
  },
  errors: ['query_invalid'],
  handle({ query, caller }, services: ProblemServices) {
    const { state, cluster, rules, nowMs } = services;
    const { owner, cause, job, fold: isFolded = false, _start: start = 0 } = query;
    const times = new LocalTimes(zoneOfTexts(rules, query.timezone, undefined), nowMs(), 'minute');
    const last = start + (cause === '' ? problemLimits.listedProblems : problemListLimits.listedProblemJobs);
    const view = {
      prefix: caller?.jobs ?? '',
      owner,
      cause,
      job,
      isFolded,
      start,
      end: Math.min(query._end ?? last, last),
    };
    const isCounted = (job: JobName): boolean =>
      isListed(caller, job) && (owner === '' || services.jobOwner(job) === owner);
    return ({ answer }) =>
      services.problems.read((open) =>
        readCurrentOutage(services, (outage) =>
          readActivity(services, isCounted, (activity) => {
            const stopping = stoppingServers(cluster.regionMembers(), activity.running, (name) =>
              isListed(caller, name),
            );
            answer({
              stopping: stopping.length === 0 ? undefined : stopping,
              no_leader_since: timeOrNull(cluster.leaderlessSince()),
              settings: settingsDifferences(cluster.regionMembers()),
              ...problemsJson([...outage, ...open], view, {
                state,
                cluster,
                prefix: view.prefix,
                times,
                activity,
                caller,
                nowMs: nowMs(),
              }),
              active: activity.counts,
            });
          }),
        ),
      );
  },
});

export type ProblemServices = Pick<
  Services,
  'state' | 'jobOwner' | 'problems' | 'activeWork' | 'cluster' | 'rules' | 'nowMs' | 'after'
>;

export const problemRoutes = [listProblems];
