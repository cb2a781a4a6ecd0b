import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { AnyJob } from '../../../../../src/cli/client/answer-types.ts';
import { jobsInText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { makePlan, type Plan } from '../../../../../src/cli/jobs/apply/plan.ts';
import { jobDocument } from '../../../../../src/cli/jobs/get.ts';
import { timesIn } from '../../../../../src/cli/show/time-zone.ts';
import type { JsonObject } from '../../../../../src/encoding/json-object.ts';
import { withStatedTags } from '../../../../../src/state/jobs/spelling/implied-tags.ts';
import { HIDDEN } from '../../../../../src/state/secrets/masked-command.ts';
import { ApiHarness, testRules, textOf } from '../../../../support/api/api-harness.ts';

const text = fc.string({ unit: 'grapheme', maxLength: 8 });
const texts = fc.dictionary(text, text, { maxKeys: 3 });
const instant = fc
  .date({ min: new Date('1990-01-01T00:00:00Z'), max: new Date('2090-01-01T00:00:00Z'), noInvalidDate: true })
  .map((date) => date.toISOString().replace('Z', '+02:00'));

/** Valid definitions. They contain different notations for the same value: absent, null, empty and default values. */
const definition: fc.Arbitrary<JsonObject> = fc.record(
  {
    schedule: fc.constantFrom('@every 1h', '@manually', '0 0 1 * * *'),
    displayname: text,
    timezone: fc.constantFrom('', 'Europe/Berlin'),
    owner: text,
    disabled: fc.boolean(),
    tags: fc.option(texts),
    metadata: fc.option(texts),
    retries: fc.integer({ min: 1, max: 9 }),
    processors: fc.option(fc.dictionary(text, texts, { maxKeys: 2 })),
    concurrency: fc.constantFrom('allow', 'forbid', 'replace', 'queue'),
    executor: fc.constantFrom('', 'shell'),
    executor_config: fc.option(
      fc.record({
        command: fc.stringMatching(/^[\w *]{0,8}$/).filter((command) => command !== HIDDEN),
        shell: fc.constantFrom('true', ''),
      }),
    ),
    ephemeral: fc.boolean(),
    starts_at: fc.option(instant),
    catchup: fc.option(fc.record({ policy: fc.constantFrom('skip', 'once') })),
    on_lost: fc.constantFrom('', 'rerun'),
    pool: fc.constantFrom('', 'disks'),
    max_executions: fc.option(fc.integer({ min: 1, max: 3 })),
    retry: fc.option(fc.record({ interval: fc.constantFrom('1s', '10s') }, { requiredKeys: [] })),
    retention: fc.option(fc.record({ count: fc.constantFrom(1, 100), age: fc.constantFrom(null, '1h') })),
    success_count: fc.nat(5),
    status: fc.constantFrom('', 'failed'),
  },
  { requiredKeys: ['schedule', 'retries'] },
);

/** Jobs whose parent is one of the earlier jobs in the list, if they have one. */
const family = fc.array(fc.tuple(definition, fc.option(fc.nat())), { maxLength: 8 }).map((entries) =>
  entries.map(([fields, parent], index): JsonObject => {
    const parentName = parent === null || index === 0 ? '' : `job-${parent % index}`;
    return { ...fields, name: `job-${index}`, parent_job: parentName };
  }),
);

class Server {
  readonly #harness = new ApiHarness();

  constructor() {
    this.#harness.state.apply({ type: 'setPool', name: 'disks', size: 1 });
  }

  jobs(): readonly JsonObject[] {
    return JSON.parse(textOf(this.#harness.send('GET', '/v1/jobs?applied=true')));
  }

  plan(files: readonly JsonObject[]): Plan {
    const jobs = files.map((job) => ({ file: 'jobs.json', job }));
    return makePlan({
      files: { jobs, scopes: [], hasOtherFiles: true },
      stored: this.jobs(),
      prune: new Map(),
      rules: testRules,
    });
  }

  /** Executes the first `steps` requests of a plan. */
  apply({ writes, prunes }: Plan, steps = Number.POSITIVE_INFINITY): void {
    const sends = [
      ...writes.flat().map(
        ({ body }) =>
          () =>
            this.#harness.send('POST', '/v1/jobs?applied', { body }).status,
      ),
      ...prunes.flat().map((name) => () => this.#harness.send('DELETE', `/v1/jobs/${name}`).status),
    ];
    for (const send of sends.slice(0, steps)) expect([200, 201]).toContain(send());
  }
}

const isEmpty = ({ writes, prunes }: Plan): boolean => writes.length === 0 && prunes.length === 0;

describe('carillon jobs apply', () => {
  it('changes nothing when the same files are applied again', () => {
    fc.assert(
      fc.property(family, family, (before, after) => {
        const server = new Server();
        server.apply(server.plan(before));
        server.apply(server.plan(after));
        expect(server.plan(after)).toMatchObject({ writes: [], prunes: [], unchanged: after.length });
      }),
      { numRuns: 30 },
    );
  });

  it('produces the same jobs even if it is interrupted at any step and then repeated', () => {
    fc.assert(
      fc.property(family, family, fc.nat(12), (before, after, steps) => {
        const server = new Server();
        server.apply(server.plan(before));
        server.apply(server.plan(after), steps);
        server.apply(server.plan(after));
        expect(isEmpty(server.plan(after))).toBe(true);
        expect(server.jobs().map(({ name }) => name)).toEqual(after.map(({ name }) => name));
      }),
      { numRuns: 30 },
    );
  });

  it('changes nothing if it is given the output of `carillon jobs get`', () => {
    fc.assert(
      fc.property(family, (jobs) => {
        const server = new Server();
        const placement = { untagged: 'all', region: 'global' } as const;
        server.apply(server.plan(jobs.map((job) => withStatedTags(job, placement))));
        const documents = server.jobs().map((job) => jobDocument(job as AnyJob, timesIn('UTC'), placement));
        const shown = documents.flatMap((text) => jobsInText(text, false));
        expect(server.plan(shown)).toMatchObject({ writes: [], prunes: [] });
      }),
      { numRuns: 30 },
    );
  });
});
