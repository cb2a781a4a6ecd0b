import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { lenient, nullable, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import { readLocalTime, type Zone, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { local, visibleJobs } from '../access/authentication.ts';
import { readActivity } from '../runs/activity.ts';
import { writeCodes } from '../server/documentation.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Input, propose, type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { causeJson, findAcknowledgement, type ProblemCause } from './causes.ts';
import { causeSchema } from './problem-schemas.ts';
import { findProblems } from './problems.ts';
import type { ProblemServices } from './routes.ts';

export const limits = {
  /** Maximum length of the note of an acknowledgement. */
  acknowledgementCharacters: 500,
  /**
   * Maximum number of job names in an acknowledgement. All acknowledgements are stored in one record, which should stay
   * small.
   */
  acknowledgedJobs: 1_000,
} as const;

const acknowledge = route('PUT /v1/causes/:cause/acknowledgement', {
  id: 'acknowledgeCause',
  summary:
    'Acknowledge a problem. No emails and chat messages about it are sent until the given time, or until it gets worse.',
  access: 'operator of their jobs',
  isBodyOptional: true,
  body: {
    ...lenient(
      objectOf({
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
    ),
    example: '{"note":"db-4 restarts","until":null}',
  },
  invalid: 'acknowledgement_invalid',
  answers: { 200: ['The cause of the problem.', causeSchema] },
  errors: ['cause_not_found', ...writeCodes],
  handle({ path, body, caller, call }, services: ProblemServices & Pick<Services, 'writes'>) {
    const { nowMs, rules, writes } = services;
    const { note, name, until = null } = body;
    const untilMs = until === null ? null : endTimeIn(until, nowMs(), zoneOfJob(rules));
    return findCause(services, { path, caller, call }, (found, prefix) => {
      const cause = found ?? refuse('cause_not_found');
      // If the caller is identified by a token, the name in the request is ignored.
      const who = caller !== null && caller.name !== local.name ? caller.name : name.trim() || local.name;
      const value = { cause: cause.id, who, note, atMs: nowMs(), untilMs, jobs: cause.problems.length, prefix };
      const names = cause.problems.length > limits.acknowledgedJobs ? [] : cause.problems.map(({ job }) => job);
      return ({ whenDone }) => {
        const acknowledged = whenDone(() => ({ answer }) => {
          readActivity(
            services,
            () => false,
            ({ jobs }) => {
              const isRunning = (job: JobName): boolean => jobs.has(job);
              answer(causeJson(cause, { acknowledged: value, isRunning, emails: null }));
            },
          );
        });
        const command = { type: 'acknowledge', cause: cause.id } as const;
        writes.propose({ ...command, value: { ...value, state: cause.state, names } }, (outcome) => {
          // During an upgrade, servers of earlier releases can't store the names of the jobs.
          if (!outcome.ok && outcome.failure.code === 'servers_too_old')
            writes.propose({ ...command, value }, acknowledged);
          else acknowledged(outcome);
        });
      };
    });
  },
});

const removeAcknowledgement = route('DELETE /v1/causes/:cause/acknowledgement', {
  id: 'unacknowledgeCause',
  summary: 'Remove the acknowledgement of a problem.',
  access: 'operator of their jobs',
  answers: { 200: ['The acknowledgement was removed.', objectOf({})] },
  errors: ['cause_not_found', 'servers_too_old', ...writeCodes],
  handle(input, services: ProblemServices & Pick<Services, 'writes'>) {
    return findCause(services, input, (cause, prefix) => {
      const acknowledgements = services.state.single('acknowledged') ?? [];
      const wanted = cause ?? { id: input.path.cause, state: 'failed', problems: [] };
      const known = findAcknowledgement(acknowledgements, wanted) ?? refuse('cause_not_found');
      // If the problem no longer exists, or affects none of the caller's jobs, it is unknown which jobs are affected.
      // Only operators of all jobs may then remove the acknowledgement.
      if (cause === undefined && !hasRoleFor(input.caller, 'operator', '')) refuse('cause_not_found');
      // `jobs: 0` means that the acknowledgement was removed for jobs with this prefix. It remains valid for jobs of
      // other teams.
      const value = prefix === '' ? null : { ...known, prefix, jobs: 0 };
      return propose(services.writes, { type: 'acknowledge', cause: known.cause, value }, () => ({}));
    });
  },
});

/**
 * Finds the problem whose ID is in the URL, if GET /v1/problems would show it to the caller. Refuses the request unless
 * the caller is an operator of all affected jobs that they can see. `make` also receives a prefix of job names. The
 * acknowledgement only applies to jobs with this prefix, so that other teams still see the problem.
 */
const findCause =
  <Body>(
    services: ProblemServices,
    { path, caller, call }: Pick<Input<'cause'>, 'path' | 'caller' | 'call'>,
    make: (cause: ProblemCause | undefined, prefix: string) => Reply<Body>,
  ): Reply<Body> =>
  ({ reply }) => {
    const visible = visibleJobs(caller, call.request.headers);
    findProblems(services, visible, ({ causes }) =>
      reply(() => {
        const cause = causes.find(({ id }) => id === path.cause);
        const jobs = cause?.problems.map(({ job }) => job) ?? [];
        const other = jobs.find((job) => !hasRoleFor(caller, 'operator', job));
        if (other !== undefined)
          refuse(
            'not_allowed',
            `requires the role operator for all jobs with this problem, but you don't have it for ${other}`,
          );
        const own = prefixesFor(caller, 'operator').find((prefix) => jobs.every((job) => job.startsWith(prefix)));
        return make(cause, own ?? visible);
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

export const acknowledgementRoutes = [acknowledge, removeAcknowledgement];
