import { readFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { modes, ShellJobs } from '../../../../support/processes/shell-jobs.ts';

interface Step {
  readonly case: number;
  readonly method?: string;
  readonly path?: string;
  readonly body?: string;
  readonly status?: number;
  readonly response?: string;
}

interface Recording {
  readonly name: string;
  readonly config: Readonly<Record<string, string>>;
  readonly success: boolean;
  readonly output: string;
}

/** Returns the config of each recorded job, and what Dkron stored for its first attempt. */
function recordings(): readonly Recording[] {
  const file = new URL('../../../../fixtures/dkron-golden/shell.jsonl', import.meta.url);
  const steps = readFileSync(file, 'utf8').trim().split('\n');
  const cases = new Map<number, Step[]>();
  for (const line of steps) {
    const step: Step = JSON.parse(line);
    cases.set(step.case, [...(cases.get(step.case) ?? []), step]);
  }
  return [...cases.values()].flatMap((caseSteps) => {
    const created = caseSteps.find(
      ({ method, path, status }) => method === 'POST' && path === '/v1/jobs' && status === 201,
    );
    const listed = caseSteps.find(({ path }) => path?.includes('/executions'));
    const [attempt] = JSON.parse(listed?.response || '[]');
    if (created?.body === undefined || attempt === undefined) return [];
    const { name, executor_config: config } = JSON.parse(created.body);
    return [{ name, config, success: attempt.success, output: attempt.output }];
  });
}

/**
 * Outputs that differ: Dkron drops everything after an operator, but Carillon runs it in a shell (docs/migrate/differences-from-dkron.md).
 */
const runInShell: Readonly<Record<string, string>> = { 'ex-semi': 'a\nb\n' };

/** If a job was killed, Dkron's message contains its command, and Carillon's message its name. */
const withoutCommand = (output: string, name: string): string =>
  output.replace(/^shell: Job '.*' (?=execution time|memory usage)/m, `shell: Job '${name}' `);

describe.each(modes)('shell jobs recorded from Dkron, in %s mode', (mode) => {
  const jobs = new ShellJobs({ mode });
  afterAll(() => jobs.close());

  it.each(recordings())('$name', async ({ config, success, output: recorded, name }) => {
    const output = runInShell[name] ?? withoutCommand(recorded, name);
    const record = await jobs.record(config, name);
    expect(record.success).toBe(success);
    if (output.length < 1_000) expect(record.output).toBe(output);
    // The recorded list of attempts contains only the end of the output.
    else expect(record.output.endsWith(output)).toBe(true);
  });
});
