import {
  count,
  flag,
  InvalidValue,
  listOf,
  named,
  objectOf,
  optional,
  readJson,
  type Schema,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { type CommandResult, DONE } from '../../../src/state/machine/command-results.ts';
import { writeCodes } from '../server/documentation.ts';
import { codeOf, sentenceOf, statusOf } from '../server/errors.ts';
import type { Failure } from '../server/outcomes.ts';
import { Refusal } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import { findJobToStart, type Services } from '../server/services.ts';
import { toApiErrorCode } from '../server/writes.ts';
import { type PreparedSetting, plannedRun, prepareSetting, wishMembers } from './planned-runs.ts';
import type { Placing } from './untagged-plans.ts';

export const limits = {
  /** Maximum number of planned runs in one request. */
  plansPerRequest: 1_000,
  /** Number of them in one command, so that it takes only some milliseconds. */
  plansPerCommand: 200,
} as const;

const item = named(
  'PlannedRunItem',
  objectOf({
    key: { ...text, description: 'Your own id for the run.', example: '"ann:trial"' },
    ...wishMembers,
  }),
);
/** An item is only checked when it is its turn, so that an invalid one doesn't refuse the others. */
const uncheckedItem: Schema<unknown> = { ...item, read: (given) => given };

const result = named(
  'PlannedRunResult',
  objectOf({
    key: text,
    status: { ...count, description: 'The status that a single request would have got.' },
    run: optional({ ...plannedRun, description: 'Only if the status is 200.' }),
    code: optional({ ...text, description: 'The code of the error.' }),
    message: optional(text),
  }),
);
type ItemResult = ValueOf<typeof result>;
const results = { ...listOf(result), description: 'One result for each run, in the same order.' };

type Planning = Placing & Pick<Services, 'state' | 'rules' | 'nowMs' | 'writes' | 'after'>;
type Body = { readonly results: readonly ItemResult[]; readonly code?: string; readonly message?: string };

const setPlannedRuns = route('PUT /v1/jobs/:job/planned-runs', {
  id: 'setPlannedRuns',
  summary: 'Plan or move many runs. Each means what its single request means, in order.',
  access: 'runner of the job',
  query: {
    create: {
      ...flag,
      description: 'Plans a run if there is none with its key. Repeating the request changes nothing.',
    },
  },
  body: named('PlannedRunList', objectOf({ runs: { ...listOf(uncheckedItem), maxItems: limits.plansPerRequest } })),
  invalid: 'run_invalid',
  answers: {
    200: ['All runs are stored.', named('PlannedRunResults', objectOf({ results }))],
    422: [
      'Some runs were refused, and the others are stored.',
      named('PlannedRunRefusals', objectOf({ code: text, message: text, results: optional(results) })),
    ],
  },
  errors: ['job_not_found', 'servers_too_old', ...writeCodes],
  handle({ path, query, body: { runs }, caller }, services: Planning) {
    const sender = { by: caller?.name ?? '', creates: query.create === true };
    const done: ItemResult[] = [];
    const setNext = (): Reply<Body> => {
      const job = findJobToStart(services, caller, path.job);
      const part = nextPart(runs, done.length).map((given) => ({
        key: keyOf(given),
        prepared: orFailure(() => prepareSetting(services, job, readJson(item, given), sender)),
      }));
      return ({ answer, reply, whenDone }) => {
        const items = part.flatMap(({ prepared }) => ('setting' in prepared ? (prepared.setting ?? []) : []));
        const proceed = (outcome: CommandResult): Reply<Body> => {
          const refusals = outcome.type === 'partlyDone' ? outcome.refusals : [];
          const failures = new Map(
            refusals.map(({ at, code, message }) => [items[at]?.run.id, { code: toApiErrorCode(code), message }]),
          );
          for (const { key, prepared } of part) done.push(resultOf(key, prepared, failures.get(key) ?? null));
          if (done.length < runs.length) return () => services.after(0, () => reply(setNext));
          const refused = done.filter(({ run }) => run === undefined).length;
          if (refused === 0) return { results: done };
          const message = `${refused} of ${done.length} runs were refused: see results. The others are stored, and sending all again is safe`;
          return () => answer({ code: 'runs_refused', message, results: done }, { status: 422 });
        };
        if (items.length === 0) reply(() => proceed(DONE));
        else
          services.writes.submit({ type: 'setPlannedRuns', items }, (outcome) =>
            whenDone(proceed)(outcome.ok || done.length === 0 ? outcome : { ok: false, failure: partlyStored(done) }),
          );
      };
    };
    return setNext();
  },
});

/** Any other error would say that the request has changed nothing. */
const partlyStored = ({ length }: readonly ItemResult[]): Failure => ({
  code: 'outcome_unknown',
  message: `only the first ${length} runs were handled, and the others may not be stored: send all again, which is safe`,
});

const keyOf = (given: unknown): string =>
  typeof given === 'object' && given !== null && 'key' in given && typeof given.key === 'string' ? given.key : '';

/** Returns the items of the next command. It ends before a repeated key, because that item must see what the earlier one has stored. */
function nextPart(items: readonly unknown[], first: number): readonly unknown[] {
  const keys = new Set<string>();
  for (const given of items.slice(first, first + limits.plansPerCommand)) {
    if (keys.has(keyOf(given))) break;
    keys.add(keyOf(given));
  }
  return items.slice(first, first + keys.size);
}

function orFailure<Value>(make: () => Value): Value | { readonly failure: Failure } {
  try {
    return make();
  } catch (error) {
    if (error instanceof Refusal) return { failure: error.failure };
    if (error instanceof InvalidValue) return { failure: { code: 'run_invalid', message: error.message } };
    throw error;
  }
}

function resultOf(
  key: string,
  prepared: PreparedSetting | { readonly failure: Failure },
  refusal: Failure | null,
): ItemResult {
  const outcome = 'failure' in prepared ? prepared : orFailure(() => prepared.conclude(refusal));
  if (!('failure' in outcome)) return { key, status: 200, run: outcome };
  const { code, message } = outcome.failure;
  return { key, status: statusOf(code), code: codeOf(code), message: message || sentenceOf(code) };
}

export const plannedRunListRoutes = [setPlannedRuns];
