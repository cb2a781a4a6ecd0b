import { describe, expect, it, onTestFinished } from 'vitest';
import { jobLevel } from '../../../../../src/state/jobs/command-fields.ts';
import { fileFormat } from '../../../../../src/state/jobs/definition/file-format.ts';
import { oldestLevel, release013Level } from '../../../../../src/state/machine/command-levels.ts';
import { ApiHarness } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const head = 'name: a\nschedule: "@manually"\n';

async function serve(harness = new ApiHarness()) {
  const api = await HttpApi.serve(harness);
  onTestFinished(() => api.close());
  const apply = (file: string) => api.cli(['apply', '-', '--strict'], undefined, undefined, file);
  return { api, apply };
}

/** Returns what `apply --strict` says about a file that it must accept. */
async function notesOf(file: string): Promise<string> {
  const { apply } = await serve();
  const result = await apply(file);
  expect(result).toMatchObject({ exitCode: 0 });
  return result.error;
}

describe('the partitioner of a kafka job', () => {
  const job = (more: string): string =>
    `${head}executor: kafka\nexecutor_config: { brokerAddress: "127.0.0.1:9092", topic: t, ${more} }\n`;

  it('gets a note if the job has a key, but no partitioner', async () => {
    expect(await notesOf(job('key: k'))).toMatch(/^Note: .*partitioner to dkron or java/);
    expect(await notesOf(job('key: k, partitioner: default'))).toBe('');
    expect(await notesOf(job('message: m'))).toBe('');
  });

  it('is refused while a server has the previous release', () => {
    const state = new StateHarness();
    const levelWith = (executorConfig: Record<string, string>): number => {
      state.setJob('a', { executor: 'kafka', executorConfig });
      return jobLevel(state.job('a'));
    };
    expect([levelWith({ key: 'k' }), levelWith({ partitioner: 'java' })]).toEqual([oldestLevel, release013Level]);
  });

  it('gets a warning if it is unknown', async () => {
    const { apply } = await serve();
    expect((await apply(job('partitioner: go'))).error).toContain('must be one of default, dkron, java');
  });
});

describe('a retired URL of Microsoft Teams', () => {
  const url = 'https://example.webhook.office.com/webhookb2/s3cret';

  it.each([`command: date\nnotify: { to: ["webhook:${url}"] }`, `url: ${url}`, `command: curl -d x ${url}`])(
    'gets a note without the URL: %j',
    async (settings) => {
      const notes = await notesOf(`${head}${settings}\n`);
      expect(notes).toMatch(/^Note: job a: Microsoft has retired .* Workflows/m);
      expect(notes).not.toContain('s3cret');
    },
  );

  it('gets a note in a shared webhook', async () => {
    expect(await notesOf(`format: ${fileFormat}\nwebhooks:\n  chat: { url: "${url}" }\n`)).toMatch(
      /^Note: webhooks.chat: Microsoft has/m,
    );
  });
});
