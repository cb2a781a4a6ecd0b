import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { contentOfText, jobsInText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { jobYaml } from '../../../../../src/cli/jobs/apply/job-yaml.ts';
import { defaultShell } from '../../../../../src/common/shells.ts';
import { nodeName } from '../../../../../src/common/units.ts';
import { jobFileSchemaText } from '../../../../../src/state/jobs/definition/file-schema.ts';
import { decodeJob, submittedJob } from '../../../../../src/state/jobs/definition/job-json.ts';
import { configKeys } from '../../../../../src/state/jobs/executor-keys.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const read = (keys: string) => jobsInText(`name: a\n${keys}`, false)[0];
const isValid = new Ajv({ strictTypes: false }).compile(JSON.parse(jobFileSchemaText()));

describe('short keys', () => {
  it.each([
    'command: rm -f tmp/*.tmp',
    'command: echo "$PARAM_DAY"',
    'script: echo $HOME',
    'run: cd /tmp',
    'cmd: A=1 env',
    'image: a\ncommand: ls ~',
  ])('%j runs in a shell', (keys) => expect(read(keys)).toMatchObject({ executor_config: { shell: defaultShell } }));

  it.each([
    ['command: echo 1', { command: 'echo 1' }],
    ['command: [echo, "*"]', { command: "echo '*'" }],
    ['command: echo *\nshell: false', { command: 'echo *', shell: 'false' }],
    ['executor: shell\nexecutor_config: {command: echo *}', { command: 'echo *' }],
    ['executor: http\nexecutor_config: {url: u, timeout: 10s}', { url: 'u', timeout: '10s' }],
    ['url: u', { url: 'u', method: 'GET' }],
    ['url: u\nexpect_code: [200, 404]', { url: 'u', method: 'GET', expectCode: '200,404' }],
    ['url: u\ntimeout: 10', { url: 'u', method: 'GET', timeout: '10' }],
    ['url: u\ntimeout: 10s', { url: 'u', method: 'GET', timeout: '10' }],
    ['executor: nats\nurl: u\ntimeout-minutes: 2', { url: 'u', timeout: '120' }],
  ])('%j has exactly the settings %j', (keys, settings) => expect(read(keys)?.executor_config).toEqual(settings));

  it.each([...configKeys])('each setting of %s can stand next to the name', (executor, keys) => {
    const job = read(`executor: ${executor}\n${keys.map((key) => `${key}: 7`).join('\n')}`);
    expect(Object.keys(job?.executor_config ?? {}).sort()).toEqual([...keys].sort());
  });
});

it('the reference lists each key of a job in the guide', () => {
  const docs = new URL('../../../../../docs/', import.meta.url);
  const reference = readFileSync(new URL('api/jobs.md', docs), 'utf8');
  const keys = readdirSync(new URL('guide', docs))
    .flatMap((page) => [
      ...readFileSync(new URL(`guide/${page}`, docs), 'utf8').matchAll(/```yaml\n(# \S+\.yaml\n.*?)```/gs),
    ])
    .flatMap(([, text = '']) => parseAllDocuments(text).map((document) => document.toJS()))
    .flatMap((file) => file.jobs ?? file)
    .flatMap((job) => ('name' in job ? Object.keys(job) : []));
  expect(keys).toContain('command');
  expect([...new Set(keys)].filter((key) => key !== '<<' && !reference.includes(`\n- \`${key}\`: `))).toEqual([]);
});

it.each([
  ['retry: 3', 'write retries: 3'],
  ['retry: {max_attempts: 4, interval: 1s}', 'write retries: 4'],
  ['retries: 30s', 'write retry: {interval: 30s}'],
  ['team: billing', 'owner: billing'],
  ['overlap: skip', 'concurrency: forbid'],
  ['allow_overlap: false', 'concurrency: forbid'],
  ['slow_after: 1h', 'did you mean notify.slow_after?'],
  ['enabled: no', 'disabled: true'],
])('the error about %j names the right key', (keys, advice) => expect(() => read(keys)).toThrow(advice));

describe('types of YAML values', () => {
  const json = '["Content-Type: application/json"]';
  const post = 'url: u\nmethod: POST\n';

  it.each([
    [`${post}body: {limit: 100, dry_run: false}`, { body: '{"limit":100,"dry_run":false}', headers: json }],
    [`${post}body: [1.5, "2", ~, {a: [True]}]`, { body: '[1.5,"2",null,{"a":[true]}]', headers: json }],
    [`${post}body: {zip: 01234, phone: +4930, a: no}`, { body: '{"zip":"01234","phone":"+4930","a":"no"}' }],
    [`${post}body: {}\nheaders: {A: 1.0}`, { headers: '["A: 1.0","Content-Type: application/json"]' }],
    [`${post}body: {}\nheaders: {content-type: a/b+json}`, { headers: '["content-type: a/b+json"]' }],
    [`${post}metadata: &shared {a: 1}\nbody: {<<: *shared}`, { body: '{"a":1}' }],
    ['executor: http\nexecutor_config: {body: {a: 1}}', { body: '{"a":1}', headers: json }],
  ])('%j has the settings %j', (keys, settings) => expect(read(keys)?.executor_config).toMatchObject(settings));

  it.each([
    ['executor: grpc\nbody: {a: true}', '{"a":true}'],
    ['executor: http\nexecutor_config: {body: 1.10}', '1.10'],
  ])('%j gets no header', (keys, body) => expect(read(keys)?.executor_config).toEqual({ body }));

  it('refuses a number in a body that would lose digits', () => {
    expect(() => read(`${post}body: {id: 1234567890123456789}`)).toThrow('put quotes around the number');
  });

  it('keeps the digits of the default values of parameters', () => {
    expect(read('params: {version: 1.0, zip: {default: 01234, required: true}}')?.params).toEqual([
      { name: 'version', default: '1.0' },
      { name: 'zip', default: '01234', required: true },
    ]);
  });
});

it.each([
  ['0 2 * * *', '0 0 2 * * *'],
  ['0 2 * * 7', '0 0 2 * * 0'],
  [
    'TZ=Europe/Berlin 0 2 * * *;30 4 * * 1 every 2 weeks from 2027-01-04',
    'TZ=Europe/Berlin 0 0 2 * * *;0 30 4 * * 1 every 2 weeks from 2027-01-04',
  ],
  // Six fields would be due on other days than in cron.
  ['0 2 */2 * 1', '0 2 */2 * 1'],
])('the schedule %s in a file means %s', (written, schedule) => {
  expect(read(`schedule: ${written}`)).toMatchObject({ schedule });
});

it('keys next to jobs cause a warning, unless they contain anchors', () => {
  const { warnings, settings } = contentOfText('vars: {a: &a x}\npools: {db: 1}\njobs: [{name: *a}]', false);
  expect([settings, warnings]).toEqual([[], [expect.stringMatching(/^"pools" is ignored/)]]);
});

it('exported keys and values are read back exactly', () => {
  const pieces = fc.constantFrom(
    '<<',
    ' ',
    '\n',
    '\t',
    '\r',
    'a',
    '#',
    ':',
    '-',
    '1',
    'null',
    '__proto__',
    '\ufeff',
    '\u0085',
    '"',
    '\\',
    '---',
  );
  const text = fc.array(pieces, { maxLength: 6 }).map((all) => all.join(''));
  fc.assert(
    fc.property(text, text, (key, value) => {
      const [job] = jobsInText(jobYaml({ name: 'a', metadata: Object.fromEntries([[key, value]]) }), false);
      expect(Object.entries(job?.metadata ?? {})).toEqual([[key, value]]);
    }),
    { examples: [['<<', '<<']], numRuns: 300 },
  );
});

describe('the JSON Schema', () => {
  it('accepts all job files in the documentation', () => {
    const docs = new URL('../../../../../docs/', import.meta.url);
    const examples = readdirSync(docs, { recursive: true, encoding: 'utf8' })
      .filter((page) => page.endsWith('.md'))
      .flatMap((page) => [...readFileSync(new URL(page, docs), 'utf8').matchAll(/```(?:yaml|json)\n(.*?)```/gs)])
      .flatMap(([, text = '']) =>
        [...parseAllDocuments(text, { merge: true })].filter(({ errors }) => errors.length === 0),
      )
      .map((document) => document.toJS())
      .filter((value) =>
        [value?.jobs ?? value].flat().some((job) => job?.name && (job.schedule ?? job.after ?? job.executor)),
      );
    expect(examples.length).toBeGreaterThan(20);
    expect(examples.filter((example) => !isValid(example))).toEqual([]);
  });

  interface Branch {
    readonly if: object;
    readonly else: { readonly properties: object };
  }
  const { definitions } = JSON.parse(jobFileSchemaText());

  /** Editors offer the `properties` of the job, and of each branch that applies to it. */
  function offeredKeys(job: object): readonly string[] {
    const branches = definitions.job.allOf.filter((one: Branch) => !new Ajv({ strict: false }).validate(one.if, job));
    return [definitions.job, ...branches.map((one: Branch) => one.else)].flatMap(({ properties }) =>
      Object.keys(properties).filter((key) => properties[key] !== false),
    );
  }

  it.each([
    [{ command: 'date' }, ['cwd', 'schedule'], ['brokerAddress', 'url', 'status']],
    [{ executor: 'kafka' }, ['brokerAddress'], ['cwd', 'command']],
    [{}, ['command', 'url', 'image'], ['cwd', 'topic']],
  ])('offers the job %j the keys %j, but not %j', (job, own, others) => {
    expect(offeredKeys(job)).toEqual(expect.arrayContaining(own));
    expect(offeredKeys(job).filter((key) => others.includes(key))).toEqual([]);
  });

  it('describes the keys of a job without anyOf, for which yaml-language-server shows no description', () => {
    const { $schema: _, ...keys } = definitions.job.properties;
    expect(JSON.stringify([keys, definitions.text])).not.toContain('anyOf');
    expect(Object.keys(keys).filter((key) => !keys[key].description)).toEqual([]);
  });

  it.each([
    '{name: a, hours: [MON-FRI 08:00-18:00, SAT], run_timeout: end_of_hours}',
    '{name: a, hours: 22:00-05:00}',
    '{name: a, params: day}',
    '{name: a, params: {name: day, required: true}}',
    '{name: a, params: {day: monday, size: {choices: [1, 2]}, to: }}',
    '{name: a, params: [day, {name: to}], catchup: once, rollout: 2, retry: {interval: 1s}, status: failed}',
    '{format: carillon/v1, calendars: {a: {days: 2026-12-25}, b: {2026-12-25: x}}}',
  ])('accepts %s', (text) => expect(isValid(parse(text))).toBe(true));

  it.each([
    '{name: a, shedule: "@daily"}',
    '{name: a, concurrency: never}',
    '{name: a, hours: []}',
    '{name: a, notify: {on: [fail]}}',
    '{name: a, executor: shell, executor_config: {url: u}}',
    '{name: a, url: u, cwd: /}',
    '{jobs: [{schedule: "@daily"}]}',
    '{format: carillon/v1, pools: {db: many}}',
    '{format: carillon/v1, cluster: {zone: UTC}}',
    '{format: carillon/v1, cluster: {untagged_jobs: some}}',
    '{format: carillon/v1, login_groups: {staff: boss}}',
  ])('rejects %s', (text) => expect(isValid(parse(text))).toBe(false));
});

describe('with a server', () => {
  /** An export would add these to a job without tags. */
  const onAll = { region: 'global' };
  let api: HttpApi;
  let folder: TemporaryFolder;
  beforeEach(async () => {
    api = await HttpApi.start();
    api.harness.state.adoptRules();
    folder = new TemporaryFolder();
  });
  afterEach(() => {
    api.close();
    folder.remove();
  });
  const run = (line: string) => api.cli(line.split(' '), noTerminal, folder.path);
  const apply = (text: string, options = '--strict') => {
    folder.write('a.yaml', text);
    return run(`apply a.yaml --yes ${options}`);
  };
  const manual = 'schedule: "@manually", command: date';

  it('warns if the secret for Standard Webhooks is not a key', async () => {
    const applyWith = (value: string) => {
      api.harness.send('PUT', '/v1/secrets/hook', { body: JSON.stringify({ value }) });
      return apply('{name: a, command: date, trigger: {from: standard, secret: hook, when: {type: [paid, FALSE]}}}');
    };
    expect(await applyWith('a long password')).toMatchObject({
      exitCode: 3,
      error: expect.stringContaining('must be whsec_'),
    });
    expect(await applyWith(`whsec_${Buffer.alloc(24).toString('base64')}`)).toMatchObject({ exitCode: 0 });
  });

  it('shows the difference if a file now means something else than its stored job', async () => {
    api.create({ name: 'a', executor_config: { command: 'rm *.tmp' } });
    expect((await apply('{name: a, schedule: "@manually", command: rm *.tmp}')).out).toContain(
      `shell: not set → "${defaultShell}"`,
    );
  });

  it('shows the difference to a body whose values were stored as texts, and keeps it in an export', async () => {
    const settings = { url: 'http://a/', method: 'POST', expectCode: '2xx', body: '{"dry_run":"false"}' };
    api.create({ name: 'a', tags: onAll, executor: 'http', executor_config: settings });
    await run('jobs export out');
    expect((await run('jobs diff out')).out).toContain('1 unchanged');
    const { out } = await apply(
      '{name: a, schedule: "@manually", url: "http://a/", method: POST, body: {dry_run: false}}',
    );
    expect(out).toContain(String.raw`body: "{\"dry_run\":\"false\"}" → "{\"dry_run\":false}"`);
    expect(out).toContain(String.raw`headers: not set → "[\"Content-Type: application/json\"]"`);
  });

  const withDate = { name: 'a', tags: onAll, schedule: '@manually', executor: 'shell' };
  const dated = { command: 'date', env: 'DAY=${run.date}' };
  const modeOfJob = () => api.harness.state.job('a')?.executorConfig?.placeholders;

  it.each([{ executor_config: dated }, { executor: 'http', executor_config: { url: 'http://a/${var.region}' } }])(
    'only a file changes what the placeholders of a job from release 0.6 do, and shows it: %j',
    async (keys) => {
      const job = JSON.stringify({ ...withDate, ...keys });
      const decoded = decodeJob(Buffer.from(job));
      if (!decoded.ok) throw new Error(decoded.error);
      api.harness.state.setJob('a', submittedJob(decoded.value));
      await run('jobs export out');
      expect((await run('jobs diff out')).out).toContain('1 unchanged');
      expect((await apply(job, '--dry-run')).out).toContain('executor_config.placeholders: "basic" → "strict"');
      api.create(JSON.parse(job));
      expect(modeOfJob()).toBe('basic');
      await apply(job, '--yes');
      expect(modeOfJob()).toBe('strict');
      api.create(JSON.parse(job));
      expect((await apply(job, '--dry-run')).out).toContain('1 unchanged');
    },
  );

  it('a job that gets its first such placeholder through the API is strict, and other jobs get no mode', () => {
    const url = 'http://a/${param.day}/${run.scheduled_at}/${HOME}';
    const headers = '["X-Key: ${secret.key}"]';
    api.create({ ...withDate, executor: 'http', executor_config: { url, headers }, params: [{ name: 'day' }] });
    expect(modeOfJob()).toBeUndefined();
    api.create({ ...withDate, executor_config: dated });
    expect(modeOfJob()).toBe('strict');
  });

  it.each(['{A: "1,2"}', '["A=1,2"]'])('stores the comma in env: %s', async (env) => {
    expect((await apply(`{name: a, ${manual}, env: ${env}}`)).out).toContain('Applied');
    expect(api.harness.state.job('a')?.executorConfig).toEqual({ command: 'date', env_json: '{"A":"1,2"}' });
  });

  it('names the comma in env if the executor is a plugin', async () => {
    const { error } = await apply(`{name: a, ${manual}, executor: own, env: {A: "1,2"}}`);
    expect(error).toContain('a value in env contains a comma');
  });

  it('shows the interpreter that a file adds to a stored script, which an export leaves as it is', async () => {
    const script = '#!/bin/bash -e\nfalse\necho done\n';
    api.create({ name: 'a', tags: onAll, executor_config: { command: script, shell: 'true' } });
    for (const options of ['', ' --short']) {
      await run(`jobs export out${options}`);
      const { out, error } = await run('jobs diff out --strict');
      expect(out).toContain('1 unchanged');
      expect(error).toContain('the line #!/bin/bash -e is ignored');
    }
    const { out } = await apply(JSON.stringify({ name: 'a', schedule: '@manually', script }));
    expect(out).toContain('interpreter: not set → "/bin/bash -e"');
    await run('jobs export out --short');
    expect(readFileSync(join(folder.path, 'out/a.yaml'), 'utf8')).toContain(
      'name: a\nschedule: "@manually"\nscript: |\n  #!/bin/bash -e\n  false\n  echo done\n',
    );
  });

  it('prints notes, which do not fail --strict', async () => {
    const { out, error } = await apply('{name: a, schedule: "@manually", script: "curl http://a/"}');
    expect(out).toContain('Applied');
    expect(error).toMatch(/^Note: .*curl .* add -f.*\n$/);
  });

  it('refuses a #! line that follows an empty line', async () => {
    const { error } = await apply(
      '{name: a, schedule: "@manually", script: "\\n#!/usr/bin/env python3\\nimport os\\nprint(1)"}',
    );
    expect(error).toMatch(/^Error: a.yaml: job "a": the #! line is ignored, because the script does not begin with it/);
  });

  it('notes that a child may run on another node than its stored parent', async () => {
    api.harness.members = ['w1', 'w2'].map((name) => ({
      ...testMember,
      name: nodeName(name),
      tags: { ...testMember.tags, kind: 'w' },
    }));
    api.create({ name: 'dump', executor: 'shell', tags: { kind: 'w:1' } });
    const child = 'name: upload\nafter: dump\ncommand: date\ntags: {kind: "w:1"}\n';
    const { out, error } = await apply(child);
    expect(out).toContain('Applied');
    expect(error).toContain('another node than their parent: upload. If they need its files, set placement: parent');
    expect((await apply(`${child}placement: parent`, '--dry-run')).error).toMatch(
      /^Note: .* tags select no nodes.*\n$/,
    );
  });

  it.each([
    ['0 2 3 * *', true],
    ['0 2 * * MON', false],
  ])('warns if a parent on the 1st can never meet one at %s', async (cron, isWarned) => {
    const jobs = [
      'name: a, cron: "0 2 1 * *"',
      `name: b, cron: "${cron}"`,
      'name: c, after: {jobs: [a, b], within: 6h}',
    ];
    const { out, error } = await apply(jobs.map((job) => `- {${job}, command: date}\n`).join(''));
    expect(out.includes('Applied')).toBe(!isWarned);
    expect(/job c: its parents .* are never due within 6h/.test(error), error).toBe(isWarned);
  });

  it.each([
    ['1/m', true],
    ['2/m', false],
  ])('checks whether a job for each minute exceeds the rate %s of its pool', async (rate, isNoted) => {
    const job = '{name: poll, cron: "* * * * *", pool: api, command: date}';
    const { error } = await apply(`format: carillon/v1\npools: {api: {size: 5, rate: ${rate}}}\njobs: [${job}]\n`);
    expect(error.includes('Note: pool api: its jobs are due 1440 times'), error).toBe(isNoted);
  });

  it('sets and removes the rate of a pool', async () => {
    const rateAfter = async (pool: string) => {
      await apply(`format: carillon/v1\npools: {api: ${pool}}\n`);
      return api.harness.state.reader.get('pools', 'api')?.rate;
    };
    expect(await rateAfter('{size: 5, rate: 100/m}')).toBe('100/m');
    expect(await rateAfter('{size: 5, rate: fast}')).toBe('100/m');
    expect(await rateAfter('5')).toBeUndefined();
  });

  it('uses the keys of the file in errors', async () => {
    const { error } = await apply('{name: a, schedule: "@daily", url: a.example}', '--dry-run');
    expect(error).toContain('job "a": url must start with http://');
  });

  it('says that a job with only a trigger runs on webhook', async () => {
    await apply('name: a\ncommand: date\ntrigger:\n');
    expect((await run('jobs list')).out).toMatch(/^a +On webhook +- /m);
    expect((await run('jobs next a')).error).toBe('a runs on webhook: it has no schedule\n');
    expect((await run('jobs get a')).out).not.toContain('# next');
  });

  const slackUrls = ['aaa', 'bbb'].map((path) => `slack:https://hooks.example/${path}`);
  const summaryWith = (to: readonly string[]): string =>
    JSON.stringify({ format: 'carillon/v1', summaries: { morning: { at: '07:30', to } } });

  it('jobs check accepts the masks in an export', async () => {
    api.create({ name: 'a', executor: 'shell', executor_config: { command: 'date' }, notify: { to: slackUrls } });
    api.create({
      name: 'b',
      executor: 'shell',
      executor_config: { command: 'mysql -pTiger99', shell: 'true' },
      metadata: { crontab: 'db1' },
    });
    await apply(summaryWith(slackUrls));
    await run('jobs export out');
    for (const file of ['a.yaml', 'b.yaml', 'cluster.settings.yaml'])
      expect(readFileSync(join(folder.path, 'out', file), 'utf8')).toContain('***');
    expect(await run('jobs check out --strict')).toMatchObject({ exitCode: 0, out: '2 jobs checked\n', error: '' });
  });

  it('refuses a summary from which one of two equal masks was deleted', async () => {
    const mask = 'slack:https://hooks.example/***';
    await apply(summaryWith(slackUrls));
    expect((await apply(summaryWith([mask, mask]))).out).toContain('1 unchanged');
    expect((await apply(summaryWith([mask]))).error).toContain('looks like another stored one');
  });

  it('suggests @manually for a job without a schedule, and names a missing variable', async () => {
    expect((await apply('{name: a, command: date}')).error).toContain('set "schedule": "@manually"');
    expect((await apply(`{name: a, ${manual}, params: {to: "\${var.tenant}"}}`)).error).toContain(
      'the variable tenant does not exist',
    );
  });

  it('renames a job with renamed_from, so that it keeps its history and its children', async () => {
    const child = (parent: string) => `{name: child, after: ${parent}, command: date}`;
    await apply(`[{name: old, ${manual}}, ${child('old')}]`);
    api.harness.state.run('old');
    expect((await apply(`[{name: new, ${manual}}, ${child('new')}]`, '--prune --dry-run')).error).toContain(
      'add "renamed_from: old"',
    );
    const renamed = `[{name: new, renamed_from: old, ${manual}}, ${child('new')}]`;
    expect((await apply(renamed, '--prune')).out).toBe(
      '~ new\n    name: "old" → "new"\n0 to create, 1 to change, 0 to delete, 1 unchanged\nApplied\n',
    );
    expect([api.names(), api.harness.state.attemptsOfJob('new').length]).toEqual([['child', 'new'], 1]);
    expect((await apply(renamed)).out).toContain('2 unchanged');
    expect((await apply(`{name: child, renamed_from: new, ${manual}}`)).error).toContain('both jobs exist');
  });

  const everything = `format: carillon/v1
vars: {version: 1.10}
pools: {db: 2}
calendars: {off: [2099-12-25]}
webhooks: {chat: {url: "https://chat.example/hunter2"}}
summaries: {morning: {at: 07:30, to: "webhook:chat"}}
jobs:
  - {name: a, ${manual}, pool: db, calendars: {except: off}, env: {V: "\${var.version}"}, notify: {to: "webhook:chat"}}
`;

  it('applies, compares and prunes shared settings', async () => {
    expect(await apply(everything)).toMatchObject({
      error: 'Note: job a: calendars has no effect on manual runs\n',
      out: '+ variable version\n+ pool db\n+ calendar off\n+ webhook chat\n+ summary morning\n+ a\n6 to create, 0 to change, 0 to delete, 0 unchanged\nApplied\n',
    });
    expect((await apply('{format: carillon/v1, vars: {version: 2}, summaries: {}}', '--prune')).out).toBe(
      '- summary morning\n~ variable version\n    value: "1.10" → "2"\n0 to create, 1 to change, 1 to delete, 0 unchanged\nApplied\n',
    );
    expect((await apply('{format: carillon/v1, calendars: {off: [2099-02-30]}}')).error).toContain('is not a date');
  });

  const access = `format: carillon/v1
cluster: {timezone: Europe/Berlin, untagged_jobs: one}
login_groups: {Billing Team: ["operator:billing-", viewer], "*": viewer}
`;
  const get = async (path: string): Promise<unknown> => await (await fetch(`${api.url}/v1/${path}`)).json();

  it('applies the settings of the cluster, and never prunes them', async () => {
    expect((await apply(access)).out).toContain('~ setting timezone\n    value: "UTC" → "Europe/Berlin"\n');
    expect((await apply('{format: carillon/v1, cluster: {}}', '--prune')).out).toContain('0 to delete');
    expect(await get('settings')).toMatchObject({ timezone: 'Europe/Berlin', untagged_jobs: 'one' });
  });

  it('changes only the login groups in the file, unless it prunes', async () => {
    const rows = async () => ((await get('login/groups')) as object[]).map((row) => Object.values(row).join());
    expect((await apply(access)).error).toContain('the new login group Billing Team gets operator:billing-, viewer');
    expect(await rows()).toEqual(['Billing Team,operator,billing-', 'Billing Team,viewer,', '*,viewer,']);
    const fewer = '{format: carillon/v1, login_groups: {Billing Team: runner}}';
    await apply(fewer);
    expect(await rows()).toEqual(['Billing Team,runner,', '*,viewer,']);
    expect((await apply(fewer, '--prune')).out).toContain('- login group *\n');
    expect(await rows()).toEqual(['Billing Team,runner,']);
  });

  it.each([
    ['cluster: {zone: UTC}', 'expected one of timezone, untagged_jobs, tokens'],
    ['cluster: {untagged_jobs: some}', 'untagged_jobs must be'],
    ['cluster: {timezone: Berlin}', 'is not a time zone'],
    ['login_groups: {staff: boss}', 'expected a role'],
    ['login_groups: {staff: "operator:billing-*"}', 'expected a role'],
    ['webhooks: {chat: {url: "https://a/${secret.none}"}}', 'webhook chat: the secret none does not exist'],
    ['login_groups: {staff: []}', 'expected a role'],
  ])('refuses %s', async (section, message) => {
    expect((await apply(`{format: carillon/v1, ${section}}`)).error).toContain(message);
  });

  it.each(['login_groups', 'pools'])('refuses to prune with a section %s without a value', async (section) => {
    await apply(`${access}pools: {db: 2}`);
    const { exitCode, error } = await apply(`format: carillon/v1\nvars: {a: 1}\n${section}:\n`, '--prune');
    expect([exitCode, error]).toEqual([1, expect.stringContaining(`write "${section}: {}" to delete all`)]);
    expect([await get('login/groups'), await get('pools'), await get('vars')]).toMatchObject([{ length: 3 }, [{}], []]);
  });

  it.each([
    ['summaries: {morning: {at: 07:30, to: "webhook:none"}}', 'the webhook none does not exist'],
    ['summaries: {morning: {at: 07:30, to: "mail:a@b.c", timezone: Berlin}}', 'is not a time zone'],
    ['webhooks: {chat: {url: "https://a/${secret.none}"}}', 'the secret none does not exist'],
    ['calendars: {}', 'would delete the calendar off, which the job a uses'],
    ['webhooks: {}', 'would delete the webhook chat, which the job a uses'],
  ])('sends no change if the files contain %s', async (section, message) => {
    await apply(everything);
    api.requests.length = 0;
    expect((await apply(`{format: carillon/v1, pools: {db: 1}, ${section}}`, '--prune')).error).toContain(message);
    expect(api.writes()).toEqual([]);
  });

  it('undoes the other settings if the server rejects one', async () => {
    await apply(`${access}pools: {db: 2}`);
    const all = () => Promise.all(['settings', 'vars', 'pools', 'login/groups', 'jobs'].map(get));
    const before = await all();
    const others = `cluster: {timezone: UTC}, vars: {a: 1}, pools: {db: 1}, login_groups: {}, jobs: [{name: a, ${manual}}]`;
    const summary = 'summaries: {morning: {at: 07:30, to: "ping:https://a.example/"}}';
    const { out, error } = await apply(`{format: carillon/v1, ${others}, ${summary}}`, '--prune --json');
    expect(JSON.parse(out)).toMatchObject({ applied: false, pruned: [], refused: [{ name: 'summary morning' }] });
    expect(error).toMatch(/cannot receive a summary.*nothing was changed/s);
    expect(await all()).toEqual(before);
  });

  it('stores no variable if the caller may not store the pool next to it', async () => {
    folder.write('a.yaml', '{format: carillon/v1, vars: {a: 1}, pools: {db: 1}}');
    const runAsOperator = await runnerWith('operator', '');
    api.harness.asksForTokens = true;
    expect((await runAsOperator('apply a.yaml --yes')).error).toContain('pool db: requires the role admin');
    expect(api.requests.filter((request) => request.includes('/vars/'))).toEqual([]);
  });

  async function runnerWith(role: string, jobs: string) {
    const created = await fetch(`${api.url}/v1/tokens`, {
      method: 'POST',
      body: JSON.stringify({ name: 'ci', role, jobs }),
    });
    const environment = { CARILLON_API: api.url, CARILLON_TOKEN: ((await created.json()) as { token: string }).token };
    return (line: string) => cli(line.split(' '), { environment, workingDirectory: folder.path });
  }

  it('neither compares nor exports the settings that a token for some jobs does not see', async () => {
    const text = `${access}vars: {region: eu}\n`;
    await apply(text);
    const runLimited = await runnerWith('operator', 'billing-');
    api.harness.asksForTokens = true;
    const file = `${text}jobs: [{name: billing-a, schedule: "@manually", url: "http://a/"}]`;
    folder.write('a.yaml', file);
    expect(await runLimited('apply a.yaml --yes --strict --prune')).toMatchObject({
      exitCode: 0,
      out: '+ billing-a\n1 to create, 0 to change, 0 to delete, 5 unchanged\nApplied\n',
      error: expect.stringContaining('your token is limited to billing-'),
    });
    folder.write('out/cluster.settings.yaml', text);
    expect((await runLimited('jobs export out')).exitCode).toBe(0);
    expect(readFileSync(join(folder.path, 'out/cluster.settings.yaml'), 'utf8')).toBe(text);
  });

  it('does not require tokens everywhere for a caller whose token is not that of an admin', async () => {
    folder.write('a.yaml', '{format: carillon/v1, cluster: {tokens: everywhere}}');
    const runAsOperator = await runnerWith('operator', '');
    expect((await runAsOperator('apply a.yaml --yes')).error).toContain('requires the role admin');
  });

  it('only exports the settings of the cluster and the login groups into a file that has these sections', async () => {
    await apply(`${access}pools: {db: 2}`);
    const exported = async () => {
      await run('jobs export out');
      return parse(readFileSync(join(folder.path, 'out/cluster.settings.yaml'), 'utf8'));
    };
    expect(Object.keys(await exported())).toEqual(['format', 'pools']);
    folder.write('out/cluster.settings.yaml', 'format: carillon/v1\ncluster:\nlogin_groups:\n');
    const file = await exported();
    expect(file).toMatchObject({ cluster: { timezone: 'Europe/Berlin' }, login_groups: { '*': ['viewer'] } });
    expect(isValid(file)).toBe(true);
    expect((await run('jobs diff out --prune --exit-code')).exitCode).toBe(0);
  });

  it('exports files without passwords that match the schema, and that apply finds unchanged', async () => {
    await apply(everything);
    for (const name of ['x'.repeat(300), `${'x'.repeat(299)}y`, 'é'.repeat(200)])
      api.create({ name, tags: onAll, metadata: { '<<': 'kept' }, executor_config: { command: 'date' } });
    expect(await run('jobs export out')).toMatchObject({ exitCode: 0, error: '' });
    expect((await run('jobs diff out --prune')).out).toBe('0 to create, 0 to change, 0 to delete, 9 unchanged\n');
    const textOf = (name: string): string => readFileSync(join(folder.path, 'out', name), 'utf8');
    for (const text of readdirSync(join(folder.path, 'out'))
      .filter((name) => name.endsWith('.yaml'))
      .map(textOf)) {
      expect([isValid(parse(text)), text.includes('hunter2')]).toEqual([true, false]);
      expect(textOf(/^# yaml-language-server: \$schema=(.*)/.exec(text)?.[1] ?? '')).toBe(jobFileSchemaText());
    }
    expect((await run('jobs schema')).out).toBe(jobFileSchemaText());
    expect(await (await fetch(`${api.url}/v1/job-file-schema`)).text()).toBe(jobFileSchemaText());
  });
});

it.each([
  ['script:\n  echo start\n  backup\n', 1],
  ['script:\r\n  echo start\r\n  backup\r\n', 1],
  ['script:\n  #!/bin/bash\n  backup\n', 1],
  ['script: >\n  echo start\n  backup\n', 1],
  ['command: echo start\n  backup\n', 1],
  ['script: |\n  echo start\n  backup\n', 0],
  ['script:\n  backup\n', 0],
  ['command: >\n  backup\n  --full\n', 0],
])('%j gets %i notes that name the missing |', (text, count) => {
  const { notes } = contentOfText(`name: a\n${text}`, false);
  expect(notes.filter((note) => note.endsWith(': |"'))).toHaveLength(count);
});
