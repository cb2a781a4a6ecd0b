import { type WallMs, wallMs } from '../../../src/common/units.ts';
import { nullable, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { jobOfCause } from '../../../src/state/problems/causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import { lastsWithoutJobs, latestAcknowledgement } from '../../../src/state/problems/problem-reads.ts';
import { readLocalTime, type Zone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { local, visibleJobs } from '../access/authentication.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Input, propose, type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { foldNodesDown } from './down-together.ts';
import type { ProblemWithJobs } from './open-problems.ts';
import { acknowledgedSchema } from './problem-schemas.ts';
import { acknowledgementJson, leadingJob, stateOf } from './problem-views.ts';
import type { ProblemServices } from './routes.ts';

export const limits = {
  /** Maximum length of the note of an acknowledgement. */
  acknowledgementCharacters: 500,
} as const;

const acknowledging = {
  access: 'operator of their jobs',
  isBodyOptional: true,
  body: {
    ...objectOf({
      note: {
        ...text,
        default: '',
        maxLength: limits.acknowledgementCharacters,
        description: 'Note for others, such as what is being done.',
      },
      until: optional(
        nullable({
          ...text,
          description:
            'When the acknowledgement ends: a time such as `2030-01-31T09:00:00Z`, a time of day such as `06:00` in the time zone of the cluster, a duration such as `2h`, or `morning`, which is the next 08:00.',
          example: 'morning',
        }),
      ),
      name: {
        ...text,
        default: '',
        maxLength: 64,
        description: "Name of the person. With a token, the token's name is used.",
      },
    }),
    example: '{"note":"db-4 restarts","until":null}',
  },
  invalid: 'acknowledgement_invalid',
  errors: ['cause_not_found', ...writeCodes],
} as const;

type AcknowledgingServices = ProblemServices & Pick<Services, 'writes'>;
type Acknowledging = Extract<Command, { type: 'acknowledge' }>;
type Request = Pick<Input<never>, 'caller' | 'call'>;

const acknowledged = { 200: ['The acknowledgement.', objectOf({ acknowledged: acknowledgedSchema })] } as const;

/** Upgrading from 0.13: its command line calls the two routes under `/v1/causes`. */
const acknowledgeCause = route('PUT /v1/causes/:cause/acknowledgement', {
  id: 'acknowledgeCause',
  summary: 'Only for the command line of the previous release.',
  ...acknowledging,
  answers: acknowledged,
  handle: (input, services: AcknowledgingServices) => acknowledge(services, input.path.cause, input),
});

const acknowledgeProblem = route('PUT /v1/problems/:problem/acknowledgement', {
  id: 'acknowledgeProblem',
  summary:
    'Acknowledge a problem. No emails and chat messages about it are sent until the given time, or until it gets worse. The acknowledgement ends with the problem.',
  ...acknowledging,
  answers: acknowledged,
  handle: (input, services: AcknowledgingServices) => acknowledge(services, input.path.problem, input),
});

function acknowledge(
  services: AcknowledgingServices,
  id: string,
  {
    body,
    ...request
  }: Request & {
    readonly body: { readonly note: string; readonly name: string; readonly until?: string | null | undefined };
  },
) {
  const { nowMs, rules, writes } = services;
  const { note, name, until = null } = body;
  const { caller } = request;
  const untilMs = until === null ? null : endTimeIn(until, nowMs(), zoneOfJob(rules));
  return findOpenProblem(services, id, request, (found, prefix, downWith) => {
    // If the caller is identified by a token, the name in the request is ignored.
    const who = caller !== null && caller.name !== local.name ? caller.name : name.trim() || local.name;
    const commandFor = ({ problem, jobs }: ProblemWithJobs) => {
      const lead = leadingJob(jobs);
      const names = jobs.length > problemLimits.acknowledgedJobs ? [] : jobs.map(({ job }) => job);
      const about = {
        jobs: Math.max(1, jobs.length),
        prefix,
        state: lead === undefined ? 'lost' : stateOf(lead),
        names,
      };
      const value = { cause: problem.id, who, note, atMs: nowMs(), untilMs, ...about };
      return { type: 'acknowledge', cause: problem.id, value } as const;
    };
    const own = commandFor(found);
    return proposeEach(writes, [...downWith.map(commandFor), own], () => ({
      acknowledged: acknowledgementJson(own.value),
    }));
  });
}

/** Proposes the commands one after the other. The first one that fails ends the request. */
function proposeEach<Body>(
  writes: Services['writes'],
  commands: readonly Acknowledging[],
  make: () => Reply<Body>,
): Reply<Body> {
  const [first, ...others] = commands;
  return first === undefined ? make() : propose(writes, first, () => proposeEach(writes, others, make));
}

const removing = {
  access: 'operator of their jobs',
  answers: { 200: ['The acknowledgement was removed.', objectOf({})] },
  errors: ['cause_not_found', 'servers_too_old', ...writeCodes],
} as const;

const unacknowledgeProblem = route('DELETE /v1/problems/:problem/acknowledgement', {
  id: 'unacknowledgeProblem',
  summary: 'Remove the acknowledgement of a problem.',
  ...removing,
  handle: (input, services: AcknowledgingServices) => unacknowledge(services, input.path.problem, input),
});

const unacknowledgeCause = route('DELETE /v1/causes/:cause/acknowledgement', {
  id: 'unacknowledgeCause',
  summary: 'Only for the command line of the previous release.',
  ...removing,
  handle: (input, services: AcknowledgingServices) => unacknowledge(services, input.path.cause, input),
});

function unacknowledge(services: AcknowledgingServices, id: string, request: Request) {
  return findOpenProblem(services, id, request, (found, prefix, downWith) => {
    const latestOf = ({ problem, jobs }: ProblemWithJobs) =>
      latestAcknowledgement(
        problem,
        jobs.map(({ job }) => job),
      );
    const own = latestOf(found) ?? refuse('cause_not_found');
    const commands = [...downWith.flatMap((one) => latestOf(one) ?? []), own].map((known) => {
      // `jobs: 0` means that the acknowledgement was removed for jobs with this prefix. It remains valid for jobs of
      // other teams.
      const value = prefix === '' ? null : { ...known, prefix, jobs: 0 };
      // The acknowledgement may have another ID than its problem, if a server of the previous release has received it.
      return { type: 'acknowledge', cause: known.cause, value, nowMs: services.nowMs() } as const;
    });
    return proposeEach(services.writes, commands, () => ({}));
  });
}

/**
 * Finds an open problem, with the jobs that the caller can see. Refuses the request unless the caller is an operator of
 * all of them. `make` also receives a prefix of job names. The acknowledgement only applies to jobs with this prefix, so
 * that other teams still see the problem. `downWith` are the problems that lists show as part of this one.
 */
const findOpenProblem =
  <Body>(
    services: ProblemServices,
    id: string,
    { caller, call }: Request,
    make: (found: ProblemWithJobs, prefix: string, downWith: readonly ProblemWithJobs[]) => Reply<Body>,
  ): Reply<Body> =>
  ({ reply }) => {
    const visible = visibleJobs(caller, call.request.headers);
    services.problems.read((open) =>
      reply(() => {
        const { problem, jobs: all } = open.find((one) => one.problem.id === id) ?? refuse('cause_not_found');
        const jobs = all.filter(({ job }) => job.startsWith(visible));
        // A node that affects none of the caller's jobs concerns the whole cluster.
        const scope = jobOfCause(problem.cause) ?? '';
        if (jobs.length === 0 && (!lastsWithoutJobs(problem) || !hasRoleFor(caller, 'operator', scope)))
          refuse('cause_not_found');
        const other = jobs.find(({ job }) => !hasRoleFor(caller, 'operator', job));
        if (other !== undefined)
          refuse(
            'not_allowed',
            `requires the role operator for all jobs with this problem, but you don't have it for ${other.job}`,
          );
        const own = prefixesFor(caller, 'operator').find((prefix) => jobs.every(({ job }) => job.startsWith(prefix)));
        const prefix = jobs.length === 0 ? '' : (own ?? visible);
        const isOfCluster = problem.downTags !== null && prefix === '' && hasRoleFor(caller, 'operator', '');
        const listed = isOfCluster ? foldNodesDown(open).find((one) => one.problem === problem) : undefined;
        return make({ problem, jobs }, prefix, listed?.downWith ?? []);
      }),
    );
  };

/** `morning` is the next time at which it is 8:00 in the time zone of the cluster. */
function endTimeIn(text: string, nowMs: WallMs, zone: Zone): WallMs {
  const atMs = readLocalTime(text === 'morning' ? '08:00' : text, zone, nowMs, 'next') ?? Date.parse(text);
  return atMs > nowMs
    ? wallMs(atMs)
    : reject(
        'until',
        'until must be a time in the future, such as 06:00, 2h, morning or 2030-01-31T09:00:00Z, or null',
      );
}

export const acknowledgementRoutes = [acknowledgeCause, acknowledgeProblem, unacknowledgeProblem, unacknowledgeCause];
