import { count, listOf, named, objectOf, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import type { Variable } from '../../../src/state/variables/records.ts';
import { variableKey } from '../../../src/state/variables/variables.ts';
import { type Caller, mayAccessJob } from '../access/authentication.ts';
import { checkUnused, usersJson } from '../secrets/secrets.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import { checkCapacity, type Services } from '../server/services.ts';
import {
  checkVersion,
  entryChanged,
  entryVersion,
  versionJson,
  versionQuery,
  versionsQuery,
} from '../settings/entry-versions.ts';

export const limits = {
  /** Maximum size of a variable. Each run of a job that uses it stores its value. */
  variableBytes: 4_096,
} as const;

const variableInvalid = describeError('variable_invalid', 400, 'The variable is invalid: see the message.');
const variableNotFound = describeError(
  'variable_not_found',
  404,
  'The variable does not exist: GET /v1/vars lists all variables.',
);

const variableSchema = named(
  'Variable',
  objectOf({
    name: text,
    value: text,
    version: entryVersion,
    changed_at: { ...time, description: 'Time at which the value was set.' },
    jobs: { ...count, description: 'Number of jobs that use the variable.' },
    used_by: { ...listOf(text), description: 'Names of some of these jobs.' },
  }),
);

type Reads = Pick<Services, 'state'>;

const variableJson = (
  { state }: Reads,
  caller: Caller | null,
  { name, value, changedAtMs }: Variable,
): ValueOf<typeof variableSchema> => ({
  name,
  value,
  changed_at: timeOf(changedAtMs),
  ...usersJson(state, caller, variableKey(name)),
});

/** A token for some jobs is only valid for variables whose names begin with the same prefix, as for secrets. */
function checkAccess(caller: Caller | null, name: string): void {
  if (!mayAccessJob(caller, name))
    refuse('not_allowed', `the token is limited to names that start with ${caller?.jobs}, so it can't change ${name}`);
}

const listVariables = route('GET /v1/vars', {
  id: 'getSharedVariables',
  tag: 'settings',
  summary: 'List the values that jobs share.',
  access: 'viewer of their jobs',
  query: versionsQuery,
  answers: { 200: ['The variables, by name.', listOf(variableSchema)] },
  handle: ({ query, caller }, services: Reads) =>
    services.state
      .list('variables')
      .filter(({ name }) => mayAccessJob(caller, name))
      .map((variable) => ({ ...variableJson(services, caller, variable), ...versionJson(query, variable.value) })),
});

const setVariable = route('PUT /v1/vars/:variable', {
  id: 'setVariable',
  tag: 'settings',
  summary: 'Set a value that jobs share. They use it from their next run.',
  access: 'operator of their jobs',
  query: versionQuery,
  body: { ...objectOf({ value: text }), example: '{"value":"eu-west"}' },
  invalid: variableInvalid,
  answers: { 200: ['The variable.', variableSchema] },
  errors: [entryChanged, 'limit_reached', 'servers_too_old', ...writeCodes],
  handle(
    { path: { variable: name }, query, body: { value }, caller },
    services: Reads & Pick<Services, 'nowMs' | 'writes'>,
  ) {
    if (!isJobName(name)) reject('name', 'the name of a variable must consist of lower-case letters, digits, - and _');
    if (Buffer.byteLength(value) > limits.variableBytes)
      reject('value', `the value can have at most ${limits.variableBytes} bytes`);
    if (value.includes('\0')) reject('value', 'the value must not contain NUL characters');
    checkAccess(caller, name);
    checkVersion(query, 'variable', services.state.get('variables', name)?.value);
    checkCapacity(services, 'variables', name);
    const variable: Variable = { name, value, changedAtMs: services.nowMs() };
    return propose(services.writes, { type: 'setVariable', variable }, () => variableJson(services, caller, variable));
  },
});

const deleteVariable = route('DELETE /v1/vars/:variable', {
  id: 'deleteVariable',
  tag: 'settings',
  summary: 'Delete a variable that no job uses.',
  access: 'operator of their jobs',
  answers: { 200: ['The variable.', variableSchema] },
  errors: [variableNotFound, 'variable_in_use', 'servers_too_old', ...writeCodes],
  handle({ path: { variable: name }, caller }, services: Reads & Pick<Services, 'writes'>) {
    checkAccess(caller, name);
    const stored = (isJobName(name) ? services.state.get('variables', name) : undefined) ?? refuse(variableNotFound);
    const used = variableKey(name);
    checkUnused(services.state, caller, { used, code: 'variable_in_use', what: `the variable ${name}` });
    const shown = variableJson(services, caller, stored);
    return propose(services.writes, { type: 'deleteVariable', name }, () => shown);
  },
});

export const variableRoutes = [listVariables, setVariable, deleteVariable];
