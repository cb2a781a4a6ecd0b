import fc from 'fast-check';
import { isJsonObject, type JsonObject } from '../../../src/encoding/json-object.ts';
import { isComputedKey } from '../../../src/state/jobs/definition/defined-part.ts';
import { decodeJob, submittedJob, versionJson } from '../../../src/state/jobs/definition/job-json.ts';
import { exampleJob } from '../../../src/state/jobs/definition/wrong-values.ts';
import { configKeys } from '../../../src/state/jobs/executor-keys.ts';

/** Values that the short spelling would change or complete, and values that YAML reads as something else. */
const values: Readonly<Record<string, readonly string[]>> = {
  command: [
    ...['date', 'echo "$PARAM_X"', 'rm *.tmp', 'cd /tmp', 'a | b', "echo it's", 'a\nb\n', 'true', ' a\n \n'],
    ...['#!/bin/sh\na', '#!/bin/bash -e\na\nb\n', '#!/usr/bin/env python3\r\nprint(1)\r\n', '\ufeff#!/bin/sh\na'],
  ],
  shell: ['true', 'false', 'bash', 'python3', '1', ''],
  interpreter: ['/bin/bash -e', '/usr/bin/env python3', '/bin/sh'],
  env: ['A=1', 'B=2,A=', 'A=1,2', 'A=1,A=2', '2=a,1=b', 'A=1,', 'A= b=c', '***'],
  env_json: ['{"L":"a,b"}', '{"A":"1"}', '{"A": "a,b"}', '{'],
  timeout: ['30', '90s', '1m', '1 min', '0', '007'],
  url: ['http://a/', 'http://a/${var.x}'],
  method: ['GET', 'POST', 'post'],
  headers: ['["A: b"]', '["A:b"]', '["A: 1","A: 2"]', '[]', 'A: b', '["2: a","1: b"]'],
  body: ['a=1', '{"a":1}', '1.10', ''],
  expectCode: ['2xx', '200,404', ''],
  redirects: ['off', 'follow', 'keep_body', 'false'],
};
const anyText = fc.oneof(fc.constantFrom('no', 'null', '1.10', '~', '<<', ''), fc.string({ unit: 'grapheme' }));

const someOf = (members: Readonly<Record<string, fc.Arbitrary<unknown>>>): fc.Arbitrary<JsonObject> =>
  fc.subarray(Object.entries(members)).chain((chosen) => fc.record(Object.fromEntries(chosen)));

function actionOf(executor: string, keys: readonly string[]): fc.Arbitrary<JsonObject> {
  const settings = keys.map((key) => {
    const known = values[key];
    return [key, known === undefined ? anyText : fc.constantFrom(...known)] as const;
  });
  return fc.record({ executor: fc.constant(executor), executor_config: someOf(Object.fromEntries(settings)) });
}

const action = fc.oneof(
  ...[...configKeys].map(([executor, keys]) => actionOf(executor, keys)),
  { weight: 6, arbitrary: actionOf('shell', ['command', 'shell', 'interpreter', 'env', 'env_json', 'timeout']) },
  { weight: 3, arbitrary: actionOf('http', ['url', 'method', 'body', 'headers', 'expectCode', 'redirects']) },
  ...['shell', 'plugin', ''].map((name) => actionOf(name, ['command', 'url', 'env', 'name', 'retries', 'script'])),
);

const partsOf = (example: unknown): fc.Arbitrary<unknown> =>
  isJsonObject(example)
    ? someOf(Object.fromEntries(Object.entries(example).map(([key, value]) => [key, fc.constant(value)])))
    : fc.constant(example);

const { name: _, executor: __, executor_config: ___, ...examples } = exampleJob;
const otherKeys = fc
  .subarray(
    Object.entries(examples).filter(([key]) => !isComputedKey(key)),
    { maxLength: 4 },
  )
  .chain((chosen) => fc.record(Object.fromEntries(chosen.map(([key, example]) => [key, partsOf(example)]))));
const timeAndPlace = fc.record({
  schedule: fc.constantFrom('@daily', '0 30 2 * * *', '5 * * * * *', '0 0 2 */2 * 1', '0 0 2 * * 0', '@every 24h'),
  tags: fc.constantFrom({}, { node: 'web1' }, { node: '007', role: 'web:1' }, { node: '' }),
});

/** Returns a job as the API stores and returns it. Null if the API can't decode it. */
export function asStored(job: JsonObject): JsonObject | null {
  const decoded = decodeJob(Buffer.from(JSON.stringify(job)));
  return decoded.ok ? JSON.parse(versionJson(submittedJob(decoded.value))) : null;
}

/** Jobs as the API returns them, with any executor and any keys. Their settings may be useless. */
export const variedJobs: fc.Arbitrary<JsonObject> = fc
  .tuple(timeAndPlace, action, otherKeys)
  .map((parts) => asStored(Object.assign({ name: 'a' }, ...parts)))
  .filter((job) => job !== null);
