import type { Answer, Recording, RequestStep } from './recording.ts';
import { isRequest } from './recording.ts';

/** The reason why a response may differ from Dkron's. Any other difference is a bug in Carillon. */
export type Reason =
  /** Dkron has a bug here that Carillon doesn't have. */
  | 'corrected'
  /** For invalid input, Dkron returns a 5xx status, and Carillon a 4xx status. */
  | '5xx made 4xx'
  /** Carillon differs on purpose: it has an additional feature, or gives a guarantee that Dkron doesn't give. */
  | 'by design';

export interface Divergence {
  /** ID of the recorded case. */
  readonly id: string;
  readonly reason: Reason;
  /** The parts of the response that differ. All others are as recorded. */
  readonly answer: Partial<Answer>;
}

const json = 'application/json; charset=utf-8';
const text = 'text/plain; charset=utf-8';

const concurrencySentence =
  'Job validation failed: invalid concurrency policy value, use "allow", "forbid", "replace" or "queue".';

const attempt = (job: string): string =>
  `[{"id":"1795244775748752194-n0","job_name":"${job}","started_at":"2026-11-21T07:06:15.748752194Z",` +
  `"finished_at":"2026-11-21T07:06:15.751892486Z","success":true,"output":"hi\\n","node_name":"n0",` +
  `"group":1795244775746971265,"attempt":1,"output_truncated":false}]`;

/**
 * Recorded cases in which an HTTP job got a response, with the status of this response. Carillon adds the status to the
 * attempt.
 */
const responseStatuses = [
  ['http-2.3', 200],
  ['http-4.3', 404],
  ['http-6.3', 200],
  ['http-8.3', 200],
  ['http-12.3', 201],
  ['http-16.3', 200],
  ['http-20.3', 200],
] as const;

/**
 * Returns all recorded cases in which Carillon's response differs from Dkron's, with the expected response.
 * docs/migrate/differences-from-dkron.md explains them to users and lists the same cases. A test compares the two lists.
 */
export const divergencesOf = (recordings: readonly Recording[]): Divergence[] => [
  ...responseStatuses.map(([id, status]): Divergence => {
    const { response } = recorded(recordings, id);
    const values = `,"values":{"http_status":"${status}"}}]`;
    return { id, reason: 'by design', answer: { response: withLeader(response).replace(/}]$/, values) } };
  }),
  { id: 'http-18.3', reason: 'corrected', answer: { response: failedWith404(recorded(recordings, 'http-18.3')) } },
  {
    id: 'routing-2.0',
    reason: 'by design',
    answer: { response: withLeader(recorded(recordings, 'routing-2.0').response) },
  },
  { id: 'create-1.3', reason: 'corrected', answer: { response: nextByTheClock(recorded(recordings, 'create-1.3')) } },
  {
    id: 'decode-32.0',
    reason: 'by design',
    answer: { response: "Job validation failed: can't parse job schedule: empty spec string." },
  },
  { id: 'list-0.26', reason: 'corrected', answer: { status: 400 } },
  { id: 'list-0.27', reason: 'corrected', answer: recorded(recordings, 'list-0.16') },
  { id: 'list-0.28', reason: 'corrected', answer: { status: 400 } },
  { id: 'list-0.46', reason: 'corrected', answer: { status: 200, type: json, response: '[]' } },
  { id: 'list-0.47', reason: 'corrected', answer: { status: 200, type: json, response: '[]' } },
  { id: 'list-0.48', reason: 'corrected', answer: { status: 200, type: json, response: '[]' } },
  { id: 'routing-26.0', reason: 'corrected', answer: { status: 404 } },
  {
    id: 'routing-29.0',
    reason: 'by design',
    answer: { status: 403, type: null, total: null, allowOrigin: null, response: '' },
  },
  ...['15W', 'LW'].flatMap((day, index): Divergence[] =>
    [0, 1].map((step) => ({
      id: `schedule-${index === 0 ? 16 : 92}.${step}`,
      reason: 'by design',
      answer: withDay(recorded(recordings, `schedule-22.${step}`), day),
    })),
  ),
  {
    id: 'schedule-84.0',
    reason: 'corrected',
    answer: {
      status: 400,
      type: text,
      response:
        "Job validation failed: can't parse job schedule: expected a blank and a schedule after the time zone: TZ=UTC.",
    },
  },
  { id: 'shell-4.3', reason: 'by design', answer: { response: byJobName(recorded(recordings, 'shell-4.3')) } },
  { id: 'shell-24.3', reason: 'by design', answer: { response: inTheShell(recorded(recordings, 'shell-24.3')) } },
  { id: 'validate-10.0', reason: 'by design', answer: { response: concurrencySentence } },
  { id: 'validate-30.0', reason: 'by design', answer: { response: concurrencySentence } },
  { id: 'wipe-0.9', reason: 'corrected', answer: { total: '1', response: attempt('pre-x') } },
  { id: 'wipe-0.10', reason: 'corrected', answer: { total: '1', response: attempt('prefix') } },
];

/** Adds the key that `/health` has since Dkron 4.1, also where this response is the output of a job. */
const withLeader = (response: string): string =>
  response.replace(/\{(\\?")status\1:\1healthy/, '{$1leader$1:true,$1status$1:$1healthy');

/** The job has no `expectCode`, and gets the status 404. That is a success in Dkron, and a failure in Carillon. */
const failedWith404 = ({ response }: Answer): string =>
  response
    .replace(
      '"success":true,"output":"',
      '"success":false,"output":"received response code does not match the expected code\\n',
    )
    .replace(/}]$/, ',"values":{"http_status":"404"}}]');

/**
 * The update removes `starts_at`. In Dkron, `next` still contains this time. In Carillon, it contains the next time in
 * the schedule.
 */
const nextByTheClock = (answer: Answer): string =>
  answer.response.replace(/"next":"[^"]*"/, '"next":"2026-11-22T01:30:00Z"');

/**
 * Dkron rejects schedules with `15W` or `LW`. Carillon's response is derived from the recorded response for another
 * schedule.
 */
const withDay = (answer: Answer, day: string): Answer => ({
  ...answer,
  response: answer.response.replace('0 0 0 1 JAN ?', `0 0 0 ${day} * *`),
});

/**
 * The message about a killed job contains the name of the job. Dkron's contains the command, which may include a
 * password.
 */
const byJobName = (answer: Answer): string => answer.response.replace("Job 'sleep 5'", "Job 'ex-timeout'");

/**
 * The command is `echo a; echo b`, and `shell` isn't set. Carillon runs it in a shell, and Dkron ignores everything
 * after the semicolon.
 */
const inTheShell = (answer: Answer): string => answer.response.replace('"output":"a\\n"', '"output":"a\\nb\\n"');

function recorded(recordings: readonly Recording[], id: string): Answer {
  for (const recording of recordings) {
    for (const step of recording.steps) {
      if (isRequest(step) && step.id === id) return answerOf(step);
    }
  }
  throw new Error(`no recorded case ${id}`);
}

const answerOf = (step: RequestStep): Answer => ({
  status: step.status,
  type: step.type,
  total: step.total,
  location: step.location,
  allowOrigin: step.allowOrigin,
  allow: step.allow,
  response: step.response,
});

/**
 * Returns the response that is expected from Carillon: the recorded one, with the changes of its divergence if there is
 * one.
 */
export function expectedAnswer(step: RequestStep, divergences: readonly Divergence[]): Answer {
  return { ...answerOf(step), ...divergences.find((divergence) => divergence.id === step.id)?.answer };
}
