import type { StringMap } from '../../../src/common/string-map.ts';
import {
  listOf,
  named,
  objectOf,
  optional,
  readJson,
  type Schema,
  stringMap,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import { isWithinInputLimit } from '../../../src/state/jobs/params.ts';
import { findInexactNumber } from '../../../src/state/jobs/spelling/usual-forms.ts';
import { isRunKey } from '../../../src/state/runs/launch/run-keys.ts';
import type { RunInput } from '../../../src/state/runs/records.ts';
import { hidden } from '../../../src/state/secrets/job-secrets.ts';
import { HIDDEN, hasHiddenPassword } from '../../../src/state/secrets/masked-command.ts';
import type { Call } from '../server/call.ts';
import { refuse, reject } from '../server/refusals.ts';
import { anywayFlag, queueFlag } from './permission.ts';

/** The parameters of a run. Numbers and booleans are converted to strings. */
export const givenParams: Schema<StringMap> = {
  ...stringMap,
  example: '{"day":"2026-12-01"}',
  additionalProperties: {
    ...text,
    read(given, field) {
      if (findInexactNumber(given) !== undefined)
        reject(field, `${field} is a number that would lose digits: put quotes around it`);
      return ['string', 'number', 'boolean'].includes(typeof given)
        ? String(given)
        : reject(field, `${field} must be a string`);
    },
  },
};

/** A text in a request for a run. Null counts as missing. */
const override: Schema<string | undefined> = {
  ...text,
  read: (given, field) => (given === null ? undefined : readJson(text, given, field)),
};

export const runInput = named(
  'RunInput',
  objectOf({
    params: optional({ ...givenParams, description: "Values for the job's `params`." }),
    command: optional({ ...override, description: "Replaces the job's command; requires the role operator." }),
    env: optional({ ...override, description: "Replaces the job's environment; requires the role operator." }),
    node: optional({
      ...override,
      description: "Node for the run, instead of the job's `tags`; requires the role operator.",
    }),
    nodes: optional({
      ...listOf(text),
      description: 'Only with `per_node`: the nodes that run the job; requires the role operator.',
    }),
    queue: queueFlag,
    anyway: anywayFlag,
  }),
);

/** Checks the input. Undefined if it is empty. */
export function checkInput(input: RunInput): RunInput | undefined {
  const { params, ...overrides } = input;
  if (Object.keys(params).length + Object.keys(overrides).length === 0) return undefined;
  for (const key of ['command', 'env'] as const)
    if (hasHiddenPassword(input[key]?.replaceAll(',', ' ') ?? ''))
      reject(key, `${key} contains ${HIDDEN} in place of a password: enter the password itself`);
  return isWithinInputLimit(input)
    ? input
    : reject('params', 'the parameters and other options of a run can have at most 32 KiB');
}

/** Returns the input for a run with only these parameters. Undefined if there are none. */
export const inputOf = (params: StringMap = {}): RunInput | undefined => checkInput({ params });

/** Returns the input of a run in the format of a request, without passwords. */
export const inputJson = ({ params, command, env, node }: RunInput): ValueOf<typeof runInput> => ({
  params: sortedMap(params),
  command: command && hidden(command, 'commands'),
  env: env && hidden(env, 'variables'),
  node,
});

/**
 * Matches keys such as `remind-` or `-order-17`. They are what remains if a variable is empty, or if uWebSockets.js has
 * removed non-ASCII characters from one end. Random keys may also end with `-`, but don't consist of words and numbers,
 * and hash codes may be negative.
 */
function lacksPart(key: string): boolean {
  const parts = key.split(/[-_:.]/);
  const isWord = (part: string): boolean => /^(?:[A-Z]?[a-z]*|\d+|[\da-f]{4,})$/.test(part);
  return (parts[0] === '' || parts.at(-1) === '') && parts.every(isWord) && /[g-z]/i.test(key);
}

/** Returns the header `Idempotency-Key`. Empty if there is none. */
export function readRunKey({ request }: Call): string {
  const key = request.headers.idempotencyKey;
  if (key !== '' && (!isRunKey(key) || lacksPart(key)))
    refuse(
      'run_invalid',
      'an Idempotency-Key must consist of 1 to 255 printable ASCII characters, and be complete, unlike "order-": percent-encode other characters',
    );
  return key;
}
