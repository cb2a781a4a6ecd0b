import fc from 'fast-check';
import { expect, it } from 'vitest';
import { contentOfText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { planWrite } from '../../../../../src/cli/jobs/apply/plan.ts';
import { isJsonObject } from '../../../../../src/encoding/json-object.ts';
import { exampleJob } from '../../../../../src/state/jobs/definition/wrong-values.ts';
import { testRules } from '../../../../support/api/api-harness.ts';

/** A number as people write it. Libraries would write `1.10` as `1.1`. */
class Digits {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

function jsonOf(value: unknown): string {
  if (value instanceof Digits) return value.text;
  if (Array.isArray(value)) return `[${value.map(jsonOf).join(', ')}]`;
  if (!isJsonObject(value)) return JSON.stringify(value);
  const members = Object.entries(value).map(([key, one]) => `\t${JSON.stringify(key)}:${jsonOf(one)}`);
  return `{\n${members.join(',\n')}\n}`;
}

/** Writes blocks, without quotes around words. */
function yamlOf(value: unknown, indent = ''): string {
  if (typeof value === 'string' && /^(?!true$|false$|null$)[a-z][a-z/-]*$/.test(value)) return value;
  if (typeof value !== 'object' || value === null || value instanceof Digits) return jsonOf(value);
  const lines = Object.entries(value).map(
    ([key, one]) => `\n${indent}${Array.isArray(value) ? '-' : `${yamlOf(key)}:`} ${yamlOf(one, `${indent}  `)}`,
  );
  return lines.join('') || JSON.stringify(value);
}

const digits = fc.constantFrom('0.5', '1.0', '1.10', '-0', '2e3', '1234567890123456789').map((one) => new Digits(one));
const word = fc.constantFrom('a', 'no', 'on', 'true', 'null', '007', '1.10', '2027-01-04', '<<', 'a b', 'é日', '');
const scalar = fc.oneof(word, fc.nat(20), fc.boolean(), digits, fc.constant(null));
const mapOf = (values: fc.Arbitrary<unknown>) =>
  fc.dictionary(fc.constantFrom('a', 'b', 'on', '1', 'default'), values, { maxKeys: 2, noNullPrototype: true });
const { nested } = fc.letrec((tie) => ({
  nested: fc.oneof({ maxDepth: 3 }, scalar, fc.array(tie('nested'), { maxLength: 3 }), mapOf(tie('nested'))),
}));

/** The example of a key, in which some values are replaced. */
function varied(example: unknown): fc.Arbitrary<unknown> {
  const same = isJsonObject(example)
    ? fc.record(Object.fromEntries(Object.entries(example).map(([key, one]) => [key, varied(one)])), {
        requiredKeys: [],
      })
    : Array.isArray(example)
      ? fc.tuple(...example.map(varied))
      : fc.constant(example);
  return fc.oneof({ arbitrary: same, weight: 3 }, { arbitrary: nested, weight: 1 });
}

const { name: _, ...examples } = exampleJob;
const shortKeys = ['env', 'headers', 'timeout', 'cpus', 'description', 'enabled', 'every', 'renamed_from'];
const entry = fc.oneof(
  ...Object.entries(examples).map(([key, example]) => fc.tuple(fc.constant(key), varied(example))),
  { arbitrary: fc.tuple(fc.constantFrom(...shortKeys), nested), weight: 20 },
);
const action = fc.oneof(
  fc.record({ command: fc.oneof(scalar, fc.array(scalar, { maxLength: 2 })) }),
  fc.record({ url: fc.constant('http://a/'), method: fc.constant('POST'), body: nested }),
  fc.record({ image: fc.constant('alpine'), cpus: scalar }),
);
const job = fc
  .tuple(action, fc.array(entry, { maxLength: 2 }))
  .map(([keys, entries]) => ({ name: 'a', schedule: '@daily', ...keys, ...Object.fromEntries(entries) }));

/** Returns all settings that `apply` would store, or null if it refuses the file. */
function meaningOf(text: string, isJson: boolean): unknown {
  try {
    const [read = {}] = contentOfText(text, isJson).jobs;
    const write = planWrite('a', '', read, { name: 'a' }, testRules);
    return typeof write === 'string' ? null : [write?.changes, read.renamed_from];
  } catch (error) {
    if (error instanceof Error && error.name === 'JobFileError') return null;
    throw error;
  }
}

it('a job means the same in YAML and in JSON', () => {
  let accepted = 0;
  fc.assert(
    fc.property(job, (keys) => {
      const meaning = meaningOf(jsonOf(keys), true);
      expect(meaningOf(yamlOf(keys), false)).toEqual(meaning);
      if (meaning !== null) accepted += 1;
    }),
    { numRuns: 1_000 },
  );
  expect(accepted).toBeGreaterThan(300);
});

it('a body that is a map or a list is sent with the values that it has in JSON', () => {
  fc.assert(
    fc.property(fc.oneof(mapOf(nested), fc.array(nested, { maxLength: 3 })), (body) => {
      fc.pre(!/\d{19}/.test(jsonOf(body)));
      const [read] = contentOfText(yamlOf({ name: 'a', url: 'http://a/', body }), false).jobs;
      expect(read?.executor_config).toMatchObject({ body: JSON.stringify(JSON.parse(jsonOf(body))) });
    }),
  );
});
