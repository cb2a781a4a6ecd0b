import { describe, expect, it, onTestFinished } from 'vitest';
import { fileFormat } from '../../../../../src/state/jobs/definition/file-format.ts';
import { ApiHarness } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { blocksOf } from '../../../../support/repository/document-examples.ts';
import { readText } from '../../../../support/repository/source-tree.ts';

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

  it('is refused if it is unknown', async () => {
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

describe('a value that begins with a sign of YAML', () => {
  it.each([
    ['command: date\nenv: { WORD: !abc123 }', 'env.WORD'],
    ['command: date\nowner: &abc123', 'owner'],
    ['command: date\nenv:\n  WORD: !!abc123 more', 'env.WORD'],
    ['command: ! grep -q abc123 log', 'command'],
  ])('gets a warning without the value: %j', async (settings, key) => {
    const { apply } = await serve();
    const { exitCode, error } = await apply(`${head}${settings}\n`);
    expect([exitCode, error]).toEqual([3, expect.stringContaining(`the value of ${key} loses its first word`)]);
    expect(error).not.toContain('abc123');
  });

  it('gets a warning for each key', async () => {
    const { apply } = await serve();
    const { error } = await apply(`${head}command: date\nenv:\n  A: !a\n  B: !b\n`);
    expect(error.match(/line \d: the value of \S+/g)).toEqual([
      'line 5: the value of env.A',
      'line 6: the value of env.B',
    ]);
  });

  it('is accepted in quotes, with a standard tag, and as an anchor', async () => {
    expect(await notesOf(`${head}command: date\nenv: { A: "!a", B: !!str 1, C: &c x, D: *c }\n`)).toBe('');
  });
});

describe('a text that only looks like a placeholder', () => {
  const job = (body: string, more = ''): string =>
    `${head}url: http://127.0.0.1/\nmethod: POST\nbody: "\${${body}}"\n${more}`;

  it('gets a note', async () => {
    expect(await notesOf(job('parent.status'))).toMatch(
      /^Note: .*parent.status} in body is not a placeholder.*value.NAME/,
    );
    expect(await notesOf(job('job.owner'))).toMatch(/^Note: .*Placeholders begin with/);
  });

  it('gets none if it is a placeholder, or if placeholders are off', async () => {
    expect(await notesOf(job('job.name'))).toBe('');
    expect(await notesOf(job('parent.status', 'placeholders: "off"'))).toBe('');
  });
});

it('the error for a backoff with a fraction asks for a whole number', async () => {
  const { apply } = await serve();
  expect((await apply(`${head}command: date\nretries: 1\nretry: { backoff: 1.5 }\n`)).error).toMatch(
    /backoff.*whole number/,
  );
});

describe('in a cluster with default recipients', () => {
  async function outputsFor(settings: string) {
    const { api } = await serve();
    api.harness.state.apply({ type: 'setDefaultRecipients', recipients: ['webhook:http://127.0.0.1/ops'] });
    const { error } = await api.cli(['apply', '-'], undefined, undefined, `${head}command: date\n${settings}\n`);
    return { api, plan: error, status: (await api.cli(['status', 'a'])).out };
  }

  it.each([
    ['', 'webhook:http://127.0.0.1/***'],
    ['notify: { on: [missed] }', 'webhook:http://127.0.0.1/***'],
    ['notify: { to: ["success:webhook:http://localhost/ok"] }', 'webhook:http://127.0.0.1/***'],
    ['notify: { to: [default, "success:webhook:http://localhost/ok"] }', 'webhook:http://127.0.0.1/***'],
    ['notify: { to: ["webhook:http://localhost/team"] }', 'webhook:http://localhost/***'],
  ])('status names the recipients of failures, and the plan has no note: %j', async (settings, recipient) => {
    const { plan, status } = await outputsFor(settings);
    expect(plan).toBe('');
    expect(status).toContain(`\nFailures are reported to: ${recipient}\n`);
  });
});

describe('the advice about a schedule', () => {
  async function adviceFor(schedule: string): Promise<string> {
    const { apply } = await serve();
    return (await apply(`name: a\nschedule: "${schedule}"\ntimezone: Europe/Berlin\ncommand: date\n`)).error;
  }

  it('mentions neither seconds nor Sunday for hours across midnight', async () => {
    expect(await adviceFor('*/15 22-3 * * *')).toMatch(
      /22-3 ends before it starts; did you mean "\*\/15 22-23,0-3 \* \* \*"\?\n$/,
    );
  });

  it.each([
    ['2027-07-01 12:00', '@at 2027-07-01T12:00:00+02:00'],
    ['2027-12-01', '@at 2027-12-01T00:00:00+01:00'],
    ['2027-07-01 12:00 UTC', '@at 2027-07-01T12:00:00Z'],
  ])("reads %s in the job's time zone, unless it names one", async (written, meant) => {
    expect(await adviceFor(written)).toContain(`did you mean "${meant}"?`);
  });
});

it('the recipes for systemd timers are valid jobs', async () => {
  const blocks = [...blocksOf(readText('docs/migrate/from-systemd-timers.md'))].filter(
    ({ language }) => language === 'yaml',
  );
  const { api } = await serve();
  const file = blocks.map(({ text }) => text).join('\n---\n');
  const checked = await api.cli(['jobs', 'check', '-', '--strict'], undefined, undefined, file);
  expect(checked).toMatchObject({ exitCode: 0, out: '2 jobs checked\n', error: '' });
});
