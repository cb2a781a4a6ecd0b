import { describe, expect, it } from 'vitest';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

type Keys = Readonly<Record<string, unknown>>;

const shell = (config: Keys): Keys => ({ executor: 'shell', executor_config: config });
const http = (config: Keys): Keys => ({
  executor: 'http',
  executor_config: { url: 'http://a/', method: 'GET', ...config },
});
const jobWith = (keys: Keys): Keys => ({ name: 'a', schedule: '@daily', ...shell({ command: 'work' }), ...keys });

function save(api: ApiHarness, job: Keys) {
  const answer = api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  return { status: answer.status, text: textOf(answer) };
}

function withParent(): ApiHarness {
  const api = new ApiHarness();
  save(api, jobWith({ name: 'parent' }));
  return api;
}

/** Stores a job without the checks of a save, as a restore does. */
function restore(api: ApiHarness, jobs: readonly Keys[]) {
  const part = `--b\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n${JSON.stringify(jobs)}\r\n--b--\r\n`;
  return api.send('POST', '/v1/restore', { body: part, headers: { contentType: 'multipart/form-data; boundary=b' } });
}

/** The keys with the mistake, the advice, and the keys that follow it. */
const mistakes: readonly (readonly [Keys, string, Keys])[] = [
  [
    shell({ command: 'curl u?a=1&dry=1 && next' }),
    'put quotes around',
    shell({ command: 'curl "u?a=1&dry=1" && next' }),
  ],
  [
    shell({ command: 'curl u?a=1&dry=1', shell: 'true' }),
    'put quotes around',
    shell({ command: 'a & b', shell: 'true' }),
  ],
  [shell({ command: 'a | b', shell: 'false' }), 'ends before "| b"', shell({ command: 'a | b' })],
  [shell({ command: 'a', shell: 'yes' }), 'not a known shell', shell({ command: 'a', shell: 'bash' })],
  [shell({ command: 'a', user: 'ann' }), 'did you mean su?', shell({ command: 'a', su: 'ann' })],
  [shell({ command: 'a', timout: '1s' }), 'did you mean timeout?', shell({ command: 'a', timout: '' })],
  [shell({ command: 'a', env_json: '{' }), 'JSON object', shell({ command: 'a', env_json: '{}' })],
  [
    shell({ command: 'if cat app.log | grep -q ERROR; then exit 1; fi' }),
    'write grep -q ERROR < app.log',
    shell({ command: 'if cat app.log | grep -q ERROR; then exit 1; fi', shell: 'bash' }),
  ],
  [
    shell({ command: 'cat a b | head -1 && next' }),
    'head -1 < <(cat a b)',
    shell({ command: 'cat a b | head -1 || true' }),
  ],
  [shell({ command: 'echo %PARAM_X%' }), 'write !PARAM_X!', shell({ command: 'echo !PARAM_X!', shell: 'cmd /v:on' })],
  [http({ headers: 'Accept: a' }), 'JSON array', http({ headers: '["Accept: a"]' })],
  [http({ timeout: '2m' }), 'such as 120', http({ timeout: '120' })],
  [http({ expectCode: 'ok' }), 'list of statuses', http({ expectCode: '200, 204' })],
  [http({ redirects: 'no' }), 'follow or off', http({ redirects: 'off' })],
  [http({ url: 'http://a/${run.date:%Q}', placeholders: 'strict' }), '%Q', http({ url: 'http://a/${run.date:%Y}' })],
  [{ pool: 'db' }, 'carillon pools set db', {}],
  [{ calendars: { except: ['off'] } }, 'carillon calendars set off', {}],
  [{ parent_job: 'parent', calendars: { except: ['off'] } }, 'calendars has no effect', { parent_job: 'parent' }],
  [{ retry: { interval: '1m' } }, 'retries: 3', { retry: { interval: '1m' }, retries: 3 }],
  [{ schedule: '0 0 9 LB * MON-FRI' }, '"0 0 9 LB * *"', { schedule: '0 0 9 LB * *' }],
  [{ schedule: '0 0 9 1B * 1-5' }, '"0 0 9 1B * *"', { schedule: '0 0 9 1B * SAT' }],
  [{ schedule: '0 0 9 LW * MON-FRI' }, '"0 0 9 LW * *"', { schedule: '0 0 9 L * MON-FRI' }],
  [{ schedule: '0 0 9 15W * MON-FRI' }, '"0 0 9 15W * *"', { schedule: '0 0 9 15W * +MON-FRI' }],
  [{ schedule: '0 0 9 1-7 * MON#1' }, '"0 0 9 * * MON#1"', { schedule: '0 0 9 15 * MON#1' }],
  [{ hours: 'except SAT; SUN' }, '"except SAT,SUN"', { hours: 'except SAT,SUN' }],
  [
    { hours: 'except SAT 02:00-04:00; SUN 02:00-04:00' },
    '"except SAT 02:00-04:00; except SUN 02:00-04:00"',
    { hours: '22:00-05:00; except SUN 02:00-04:00' },
  ],
  [{ hours: 'SAT; SUN 02:00-04:00' }, '"SAT,SUN 02:00-04:00"', { hours: 'SAT-SUN; MON-FRI 18:00-06:00' }],
  [
    { hours: 'MON 08:00-12:00; 14:00-18:00' },
    '"MON 08:00-12:00,14:00-18:00"',
    { hours: '14:00-18:00; MON 08:00-12:00' },
  ],
  [{ hours: '22:00-23:59; 00:00-05:00' }, 'write 24:00', { hours: '22:00-23:59' }],
  [{ tags: { node: 'except a, b' } }, '"node: except a or b"', { tags: { node: 'except a or b' } }],
  [{ tags: { node: 'except a b' } }, '"node: except a or b"', { tags: { node: 'a or b' } }],
  [{ tags: { node: 'except a and b' } }, '"node: except a or b"', { tags: { team: 'search and ads' } }],
  [{ tags: { node: 'except web-1*' } }, 'no patterns', { tags: { node: 'except web-1' } }],
  [{ tags: { role: 'except db, cache' } }, '"role: except db or cache"', { tags: { role: 'except db or cache' } }],
];

describe.each(mistakes)('a job with %j', (keys, advice, corrected) => {
  it('is refused with what to write instead', () => {
    const api = withParent();
    expect(save(api, jobWith(keys))).toEqual({ status: 400, text: expect.stringContaining(advice) });
    expect(api.send('GET', '/v1/jobs/a').status).toBe(404);
    expect(save(api, jobWith(corrected))).toMatchObject({ status: 201 });
  });

  it('is restored, and can then be saved with other changes', () => {
    const api = new ApiHarness();
    expect(restore(api, [jobWith({ name: 'parent' }), jobWith(keys)]).status).toBe(200);
    expect(save(api, jobWith({ ...keys, owner: 'ann' }))).toMatchObject({ status: 201 });
  });
});

it.each([
  ['LW', 'LB'],
  ['1W', '1B'],
])('%s is refused beside holidays, which would leave a month without a run', (day, meant) => {
  const api = new ApiHarness();
  api.send('PUT', '/v1/calendars/off', { body: JSON.stringify({ days: { '2027-05-31': '' } }) });
  const monthly = (written: string, calendars: Keys): Keys => jobWith({ schedule: `0 0 9 ${written} * *`, calendars });
  expect(save(api, monthly(day, { only: ['off'] }))).toMatchObject({ status: 201 });
  expect(save(api, monthly(day, { except: ['off'] }))).toEqual({
    status: 400,
    text: expect.stringContaining(`write ${meant}`),
  });
  expect(save(api, monthly(meant, { except: ['off'] }))).toMatchObject({ status: 201 });
});

it('a stored mistake is refused once its key changes, and so is one that another key causes', () => {
  const api = new ApiHarness();
  restore(api, [jobWith({ retry: { interval: '1m' } }), jobWith({ name: 'b', retry: { interval: '1m' }, retries: 1 })]);
  expect(save(api, jobWith({ retry: { interval: '2m' } })).status).toBe(400);
  expect(save(api, jobWith({ name: 'b', retry: { interval: '1m' } })).status).toBe(400);
});

it('a bulk change is refused for the same reasons, but not for a mistake in another key', () => {
  const api = new ApiHarness();
  restore(api, [jobWith({ pool: 'db' })]);
  const preview = (settings: Keys): unknown =>
    JSON.parse(
      textOf(api.send('POST', '/v1/bulk-changes/preview', { body: JSON.stringify({ names: ['a'], settings }) })),
    );
  expect(preview({ hours: 'except SAT; SUN' })).toMatchObject({ changed: 0, refused: 1 });
  expect(preview({ retries: 2 })).toMatchObject({ changed: 1, refused: 0 });
});

it.each([
  [{ disable: true }, 'disabled'],
  [{ enabled: false }, 'disabled'],
  [{ tag: { role: 'db' } }, 'tags'],
  [{ node: 'db1' }, 'tags.node'],
  [{ user: 'ann' }, 'executor_config.su'],
  [{ timeout: '1h' }, 'executor_config.timeout'],
  [{ parentJob: 'parent' }, 'parent_job'],
])('the key %j is refused, but a restore only names it', (keys, meant) => {
  const api = withParent();
  expect(save(api, jobWith(keys))).toEqual({ status: 400, text: expect.stringContaining(`did you mean ${meant}?`) });
  const answer = restore(api, [jobWith(keys)]);
  expect([answer.status, JSON.stringify(answer.headers)]).toEqual([
    200,
    expect.stringContaining(`did you mean ${meant}?`),
  ]);
});

it.each([
  { tag: null, user: '', disable: {} },
  { description: 'Nightly', team: 'web', uid: 7, labels: { a: 'b' } },
  { command: '', shell: false, environment_variables: null },
])('the empty or unrelated keys %j are ignored', (keys) => {
  expect(save(new ApiHarness(), jobWith(keys)).status).toBe(201);
});

it("a job that can only fail is refused in the short spelling, but saved in Dkron's, whose clients expect that", () => {
  const api = new ApiHarness();
  expect(save(api, { name: 'a', schedule: '@daily', url: 'shop/sync' }).status).toBe(400);
  expect(save(api, jobWith(http({ url: 'shop/sync' }))).status).toBe(201);
});

it.each([
  {
    command: 'date',
    shell: 'false',
    allowed_exitcodes: '0, 199',
    mem_limit_kb: '16384',
    project: 'shop',
    timeout: '9s',
  },
  { command: 'dump | gzip > f', shell: 'true', allowed_exitcodes: '', mem_limit_kb: '', project: '', timeout: '' },
])("a job from Dkron's Terraform provider reads back as it was sent: %j", (settings) => {
  const api = new ApiHarness();
  const owner = { owner: 'Ann', owner_email: 'ann@example.com', parent_job: '', dependent_jobs: null };
  const config = { env: 'A=1', cwd: '', ...settings };
  const job = jobWith({ ...owner, ...shell(config), tags: { role: 'cron:1' }, retries: 5, concurrency: 'forbid' });
  expect(save(api, job).status).toBe(201);
  const stored = JSON.parse(textOf(api.send('GET', '/v1/jobs/a')));
  expect(stored).toMatchObject(job);
  expect(stored.executor_config).toEqual(config);
});

it.each([
  [{ starts_at: '2030-05-06T09:00' }, { starts_at: '2030-05-06T16:00:00Z' }],
  [{ starts_at: '2030-01-06' }, { starts_at: '2030-01-06T08:00:00Z' }],
  [{ expires_at: '2030-05-31' }, { expires_at: '2030-06-01T06:59:59Z' }],
  [{ expires_at: '2030-05-31T09:00:00Z' }, { expires_at: '2030-05-31T09:00:00Z' }],
])('in the short spelling, %j is in the zone of the job', (keys, stored) => {
  const api = new ApiHarness();
  save(api, { name: 'a', schedule: '0 9 * * *', timezone: 'America/Los_Angeles', command: 'work', ...keys });
  expect(JSON.parse(textOf(api.send('GET', '/v1/jobs/a')))).toMatchObject(stored);
});
