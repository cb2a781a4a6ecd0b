import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { jobsInText } from '../../../../src/cli/jobs/apply/job-files.ts';
import { flatValues } from '../../../../src/encoding/json-object.ts';
import { definedPart } from '../../../../src/state/jobs/definition/defined-part.ts';
import { chosenShellOf, readValue, withScript } from '../../../../src/state/jobs/spelling/edit-job.ts';
import { onOneNode, withStatedTags } from '../../../../src/state/jobs/spelling/implied-tags.ts';
import {
  bodyOf,
  changes,
  copyOf,
  kindOf,
  readPairs,
  startKeys,
  withEvents,
  withTeamRecipients,
  withValue,
  writePairs,
} from '../../../../src/web/pages/jobs/edit/draft.ts';
import { mainFieldsOf, rowsIn, sectionsFor, valuesIn } from '../../../../src/web/pages/jobs/edit/fields.ts';
import { inWordsOfForm } from '../../../../src/web/pages/jobs/edit/form-words.ts';
import { gapsIn } from '../../../../src/web/pages/jobs/edit/gaps.ts';
import { readYaml, writeYaml } from '../../../../src/web/pages/jobs/edit/job-yaml.ts';
import { newChild } from '../../../../src/web/pages/jobs/edit/new-job.ts';
import { withValidOffsets } from '../../../../src/web/pages/jobs/edit/parents.ts';
import { describeScript } from '../../../../src/web/pages/jobs/edit/script.ts';
import { fieldOf, isErrorOf, plainSentence } from '../../../../src/web/pages/jobs/edit/server-errors.ts';
import { textWithoutSecrets } from '../../../../src/web/pages/jobs/edit/typed-secrets.ts';
import { ApiHarness, header, textOf } from '../../../support/api/api-harness.ts';
import { asStored, variedJobs } from '../../../support/jobs/varied-jobs.ts';

const job = {
  id: 'a',
  name: 'a',
  displayname: '',
  schedule: '0 0 3 * * *',
  success_count: 7,
  tags: { role: 'web' },
  metadata: null,
  retries: 0,
  concurrency: 'allow',
  processors: { log: {} },
  executor: 'shell',
  executor_config: { command: 'date' },
  next: '2026-11-21T12:30:00Z',
};

describe('a job in the job form', () => {
  const draft = definedPart(job);

  it('the job form stores only settings that differ from their defaults', () => {
    expect(Object.keys(draft)).toEqual(['name', 'schedule', 'tags', 'processors', 'executor', 'executor_config']);
  });

  it('a group of settings is removed together with its last value', () => {
    const changed = withValue(withValue(draft, 'retry.interval', '5s'), 'tags', {});
    expect([changed.retry, changed.tags]).toEqual([{ interval: '5s' }, undefined]);
    expect(withValue(changed, 'retry.interval', '').retry).toBeUndefined();
    expect(withValue(draft, 'processors.files', {}).processors).toEqual({ log: {}, files: {} });
    expect(withValue(draft, 'processors.log', undefined).processors).toBeUndefined();
  });

  it("the copy of an imported job doesn't refer to the crontab line of the original", () => {
    const imported = {
      crontab: 'web1:root',
      crontab_line: '1a2b3c4d',
      imported_from: 'kubernetes',
      imported_id: 'shop/a',
    };
    expect(copyOf({ ...draft, metadata: { ...imported, team: 'shop' } })).toEqual({
      ...draft,
      name: 'a-copy',
      metadata: { team: 'shop' },
    });
    expect(copyOf({ ...draft, metadata: imported })).toEqual({ ...draft, name: 'a-copy' });
  });

  it('the changes of a job are listed setting by setting', () => {
    const after = withValue(withValue(withValue(draft, 'retries', 3), 'executor_config.command', 'true'), 'tags', {});
    expect(changes(draft, after)).toEqual([
      { path: 'executor_config.command', before: 'date', after: 'true' },
      { path: 'retries', before: undefined, after: '3' },
      { path: 'tags.role', before: 'web', after: undefined },
    ]);
    expect(changes(draft, draft)).toEqual([]);
    expect(flatValues(draft)).toContainEqual(['processors.log', '{}']);
  });

  it('the form converts key=value pairs to a map, and back', () => {
    expect(readPairs(' role=gpu:1,, k = a=b\nalone ')).toEqual({ role: 'gpu:1', k: 'a=b', alone: '' });
    expect(writePairs({ role: 'gpu', k: 'a=b' })).toBe('role=gpu, k=a=b');
    expect(readPairs('a="1, 2", b="c')).toEqual({ a: '1, 2', b: '"c' });
    expect(readPairs('a=["1", "2"], b=[c')).toEqual({ a: '["1", "2"]', b: '[c' });
    expect(writePairs({ a: '["1","2"]' })).toBe('a=["1","2"]');
  });

  it('any map of strings can be restored from its key=value text', () => {
    const text = fc.string({ unit: fc.constantFrom('a', '["a"', ']', '=', ',', '"', '\\', '\n', ' ', 'é') });
    const key = text.filter((one) => one !== '');
    fc.assert(
      fc.property(fc.dictionary(key, text), (map) => {
        expect(readPairs(writePairs(map))).toEqual({ ...map });
      }),
    );
  });

  it.each([
    ['cron', { schedule: '@daily' }],
    ['every', { schedule: '@every 1h' }],
    ['once', { schedule: '@at 2030-01-01T00:00:00Z' }],
    ['manual', { schedule: '@manually' }],
    ['parent', { schedule: '@daily', parent_job: 'a' }],
  ])('has the schedule type %s', (kind, timing) => {
    expect(kindOf(timing)).toBe(kind);
  });
});

describe('the job form', () => {
  it('shows the image and the command of a Kubernetes job, or its pod template', () => {
    const pathsFor = (config: object) =>
      mainFieldsOf({ executor: 'kubernetes', executor_config: config })?.map(({ path }) => path);
    expect(pathsFor({ command: 'date' })).toEqual(['executor_config.image', 'executor_config.command']);
    expect(pathsFor({ template: 'spec: {}' })).toEqual(['executor_config.template']);
    const missing = (config: object) =>
      gapsIn({ name: 'a', schedule: '@daily', executor: 'kubernetes', executor_config: config }, 'cron');
    expect(missing({})).toEqual([{ path: 'executor_config.image', message: 'Enter an image' }]);
    expect([missing({ image: 'a' }), missing({ template: 'spec: {}' })]).toEqual([[], []]);
  });

  it.each([
    [
      'environment',
      'A=1,B=2=3,C=',
      [
        ['A', '1'],
        ['B', '2=3'],
        ['C', ''],
      ],
    ],
    [
      'headers',
      '["Accept: text/plain","X: a:b"]',
      [
        ['Accept', 'text/plain'],
        ['X', 'a:b'],
      ],
    ],
    ['environment', '***', null],
    ['headers', 'Accept: x', null],
  ] as const)('converts %s to rows: %s', (kind, text, rows) => {
    expect(rowsIn(kind, { executor_config: { env: text, headers: text } })).toEqual(rows);
  });

  it.each([
    ['Process', { executor_config: { shell: 'bash', su: 'jobs' } }, 'With bash, as jobs'],
    ['Failures', { retry: { interval: '10m' }, on_lost: 'rerun' }, '10m apart, rerun if the node fails'],
    ['Overlap', { concurrency: 'forbid' }, 'No overlapping runs'],
    ['Parameters', { params: [{ name: 'since' }, { name: 'model' }] }, 'since, model'],
    [
      'Variables and secrets',
      { executor_config: { env: 'A=1,B=2' }, env_secrets: { C: 'c' } },
      '2 variables, 1 secret',
    ],
    ['History and labels', { metadata: { a: 'b' } }, 'a=b'],
  ])('summarises the section %s: %j', (title, draft, words) => {
    const section = sectionsFor({ executor: 'shell' }).find((one) => one.title === title);
    expect(section && valuesIn(section, draft)).toBe(words);
  });

  it.each([
    ['10 min', '10m'],
    ['1 h 36 min', '1h36m'],
    ['8.4 s', '8.4s'],
    ['640 ms', '640ms'],
    ['1,000 days', '24000h'],
    ['90m', '90m'],
    ['10 months', '10 months'],
    ['', ''],
  ])('converts the duration "%s" to "%s"', (typed, duration) => {
    expect(readValue('shell', 'retry.interval', typed)).toBe(duration);
  });

  it.each([
    ['shell', 'executor_config.timeout', '30', '30s'],
    ['http', 'executor_config.timeout', '2 min', '120'],
    ['shell', 'retries', ' 3', 3],
    ['shell', 'retries', 'three', 'three'],
  ])('in a %s job, %s: %j is stored as %j', (executor, path, typed, stored) => {
    expect(readValue(executor, path, typed)).toBe(stored);
  });

  it.each([
    'schedule: 30 2 * * *\ncommand: echo $HOME',
    'command: [echo, a, b]',
    'script: [pg_dump shop, ./upload.sh]\nnode: web1\nenv: {L: "a,b", V: 1.10}',
    'script: |\n  #!/usr/bin/env python3\n  print(1)',
    'url: http://a/\nmethod: POST\nbody: {a: 1}\ntimeout: 1m',
    'command: date\ntrigger: {when: {deleted: false}}\nafter: extract',
    'heartbeat:',
    'jobs:\n  - {name: a, depends_on: b}',
    '{"retries": 2}',
  ])('the YAML %j means the same as in a file', (text) => {
    expect(readYaml(text, 'eu')).toMatchObject({ problems: [] });
    expect(readYaml(text, 'eu').job).toEqual(onOneNode(jobsInText(text, false)[0] ?? {}, 'eu'));
  });

  it.each([
    ['- a', 'The job must be a map'],
    ['- name: a\n- name: b', 'several jobs'],
    ['a: &x\n  b: *x', 'Line 2: the anchor &x contains itself'],
    ['comand: date', 'did you mean command?'],
  ])('refuses the YAML %j', (text, problem) => {
    expect(readYaml(text, 'eu').problems).toEqual([expect.stringContaining(problem)]);
  });

  it('opening and saving a job changes nothing, except that the YAML view states its tags', () => {
    fc.assert(
      fc.property(variedJobs, (stored) => {
        const draft = definedPart(stored);
        expect(asStored({ ...bodyOf(draft) })).toEqual(stored);
        const placement = { untagged: 'all', region: 'eu' } as const;
        const fromYaml = readYaml(writeYaml(draft, placement), 'eu').job;
        expect(asStored(fromYaml)).toEqual(withStatedTags(stored, placement));
      }),
    );
  });

  it.each([
    ['date', ''],
    ['echo "$PARAM_X"', 'bash'],
    ['tar cf backup-$(date +%F) .', 'bash'],
    ['#!/bin/bash -e\nfalse', 'bash'],
    ['#!/usr/bin/env python3\nprint(1)', 'python3'],
  ])('the script %j means the same as in a file, whatever stood there before', (script, program) => {
    const [inFile = {}] = jobsInText(JSON.stringify({ script, cwd: '/srv' }), true);
    for (const before of ['ls', 'ls *', '#!/usr/bin/perl\n1']) {
      const [draft = {}] = jobsInText(JSON.stringify({ script: before, cwd: '/srv' }), true);
      expect(withScript(draft, script, chosenShellOf(draft)).job).toEqual(inFile);
    }
    expect(describeScript(inFile).program).toBe(program);
  });

  it.each(['true', 'false', 'bash'])('editing a script keeps the chosen shell %s', (shell) => {
    const draft = { executor: 'shell', executor_config: { command: 'rm a?.tmp', shell } };
    const command = '#!/bin/zsh\nls';
    expect(withScript(draft, command, chosenShellOf(draft)).job.executor_config).toEqual({ command, shell });
  });

  it.each([
    [
      'To expand it, set "shell": "true"; or set "shell": "false"',
      'To expand it, set "Shell" to "sh"; or set "Shell" to "None"',
    ],
    ['set "method": "POST"', 'set "Method" to "POST"'],
    ['set "expectCode": "2xx"', 'set "Expected status codes" to "2xx"'],
    ['set "clock_change": "once"', 'set "If daylight saving time skips or repeats the time" to "Run once"'],
    ['executor_config.url must start with', '"URL" must start with'],
    ['add {"name": "m", "default": "x"} to params', 'add the parameter m with the default "x" under "Parameters"'],
    ['To create it: carillon vars set a VALUE', 'To create it, open Settings'],
  ])('the hint %j uses the words of the form', (hint, words) => expect(inWordsOfForm(hint)).toBe(words));

  it("a new child runs on its parent's node, and has its recipients except for monitors", () => {
    const notify = { on: ['failure'], to: ['mail:ann@example.com', 'ping:https://a/***'], slow_after: '1h' };
    const child = newChild({ ...definedPart(job), owner: 'Data', notify }, { untagged: 'all', region: 'global' });
    expect(child).toMatchObject({ parent_job: 'a', placement: 'parent', owner: 'Data' });
    expect([child.tags, child.notify]).toEqual([undefined, { on: ['failure'], to: ['mail:ann@example.com'] }]);
  });

  it('stores invalid YAML without its secrets', () => {
    const text = 'params:\n  - default: abc1\nexecutor_config:\n  private_key: |\n    abc2\n    abc3\n  url: [';
    expect(textWithoutSecrets(text)).toBe('params:\n  - default: •••\nexecutor_config:\n  private_key: •••\n  url: [');
  });

  it.each([
    ['30 4 * * *', '0 30 4 * * *'],
    ['0 2 * * 5-7', '0 0 2 * * 5,6,0'],
    ['TZ=Europe/Berlin 0 2 * * 7', 'TZ=Europe/Berlin 0 0 2 * * 0'],
    ['0 2 */2 * 1', '0 2 */2 * 1'],
    ['0 30 4 * * *', '0 30 4 * * *'],
    ['@every 5m', '@every 5m'],
  ])('completes the schedule %s', (typed, schedule) => {
    expect(readValue('shell', 'schedule', typed)).toBe(schedule);
  });
});

describe('validation of the job form by the server', () => {
  const api = new ApiHarness();
  api.state.setJob('first');
  api.state.setJob('second', { parentJob: 'first' });

  it.each([
    ['name', { name: '' }],
    ['name', { name: 'A' }],
    ['schedule', { schedule: '61 * * * * *' }],
    ['timezone', { timezone: 'Moon/Base' }],
    ['concurrency', { concurrency: 'maybe' }],
    ['retries', { retries: 'three' }],
    ['starts_at', { starts_at: 'soon' }],
    ['tags.role', { tags: { role: 1 } }],
    ['env_secrets', { env_secrets: { 'A B': 'c' } }],
    ['parent_job', { schedule: '', after: { jobs: [] } }],
    ['retry.interval', { retry: { interval: '10 min' } }],
    ['retention.age', { retention: { age: '1ms' } }],
    ['catchup.policy', { catchup: { policy: 'x' } }],
    ['max_executions', { max_executions: 0 }],
    ['on_lost', { on_lost: 'x' }],
    ['placement', { placement: 'x' }],
    ['pool', { pool: 'X' }],
    ['notify.on', { notify: { on: ['x'] } }],
    ['notify.to', { notify: { to: ['x'] } }],
    ['executor_config.timeout', { executor_config: { timeout: 'x' } }],
    ['executor_config.mem_limit', { executor_config: { mem_limit: 'x' } }],
    ['executor_config.cpus', { executor: 'container', executor_config: { image: 'a', cpus: 'x' } }],
    ['executor_config.success_codes', { executor_config: { success_codes: 'x' } }],
    ['executor_config.password', { executor: 'nats', executor_config: { password: '***' } }],
    ['parent_job', { parent_job: 'none' }],
    ['parent_job', { name: 'first', parent_job: 'second' }],
    ['parent_job', { parent_job: 'new' }],
  ])('reports an error at the field %s: %j', (path, wrong) => {
    const body = JSON.stringify({ name: 'new', schedule: '@daily', executor: 'shell', ...wrong });
    const answer = api.send('POST', '/v1/jobs?check', { body });
    expect(answer.status).toBeGreaterThanOrEqual(400);
    expect(fieldOf({ field: header(answer, 'Carillon-Error-Field') })).toBe(path);
    expect(plainSentence(textOf(answer))).toMatch(/^(?!Job validation)[A-Z]/);
  });

  const shownFields = ['shell', 'container', 'kubernetes', 'http'].flatMap((executor) =>
    [...sectionsFor({ executor }).flatMap(({ fields }) => fields), ...(mainFieldsOf({ executor }) ?? [])].map(
      ({ path, kind }) =>
        [executor, path, (kind === 'flag' && !path.startsWith('executor_config.')) || path === 'latest_only'] as const,
    ),
  );

  it('reports a value of the wrong type at each field of the form', () => {
    expect(shownFields.length).toBeGreaterThan(50);
    for (const [executor, path, isFlag] of shownFields) {
      const draft = withValue({ name: 'new', schedule: '@daily', executor }, path, isFlag ? 'x' : true);
      const answer = api.send('POST', '/v1/jobs?check', { body: JSON.stringify(draft) });
      expect([path, fieldOf({ field: header(answer, 'Carillon-Error-Field') })]).toEqual([path, path]);
    }
  });

  it('the form of a heartbeat puts aside exactly the settings that a heartbeat cannot have', () => {
    const heartbeat = {
      name: 'new',
      schedule: '@daily',
      heartbeat: {},
      notify: { to: ['webhook:https://chat.example.com/a'] },
    };
    const offered = sectionsFor(heartbeat).flatMap(({ fields }) => fields.map(({ path }) => path.replace(/\..*/, '')));
    const values = {
      ...{ tags: { a: 'b' }, placement: 'sticky', rollout: { at_once: 1 }, pool: 'p', priority: 'high' },
      ...{ concurrency: 'forbid', max_executions: 1, catchup: { policy: 'skip' }, retries: 1, retry: { backoff: 2 } },
      ...{ run_timeout: '1h', on_lost: 'rerun', pause_after_failures: 1, ephemeral: true, params: [{ name: 'a' }] },
      ...{ env_secrets: { A: 'a' }, processors: { log: {} }, trigger: { from: 'url' }, queue_limit: 2 },
      latest_only: true,
      hours: '22:00-05:00',
    };
    const check = (job: object) => api.send('POST', '/v1/jobs?check', { body: JSON.stringify(job) });
    expect(check(heartbeat).status, textOf(check(heartbeat))).toBeLessThan(300);
    expect(header(check(heartbeat), 'Carillon-Warning')).toBeFalsy();
    expect(Object.keys(values).sort()).toEqual(startKeys.toSorted());
    for (const [key, value] of Object.entries(values)) {
      expect(offered).not.toContain(key);
      if (key !== 'queue_limit' && key !== 'latest_only')
        expect(check({ ...heartbeat, [key]: value }).status, key).toBeGreaterThanOrEqual(400);
    }
  });

  it('shows an error about a part of a value at the field with this value', () => {
    const errors = ['tags.role', 'params.kind', 'tags', null, 'tagged'];
    expect(errors.map((error) => isErrorOf('tags', error))).toEqual([true, false, true, false, false]);
    expect([isErrorOf('', null), isErrorOf('', 'tags')]).toEqual([true, false]);
  });

  it('error messages name fields by their labels in the form', () => {
    const body = JSON.stringify({ name: 'new', schedule: '@daily', retry: { interval: '1h', max_interval: '5m' } });
    const answer = textOf(api.send('POST', '/v1/jobs?check', { body }));
    expect(inWordsOfForm(plainSentence(answer))).toBe(
      '"Maximum interval" (5m) must not be shorter than "Retry interval".',
    );
    expect(inWordsOfForm('Least_loaded or notify.to')).toBe('Least_loaded or "Recipients"');
  });

  it('validating a job does not store it', () => {
    const body = JSON.stringify({ name: 'new', schedule: '@daily', executor: 'shell' });
    expect(api.send('POST', '/v1/jobs?check', { body }).status).toBe(200);
    expect(api.send('GET', '/v1/jobs/new').status).toBe(404);
  });
});

describe('adding the first recipient to a job', () => {
  it('adding the first recipient selects failures, unless events are already selected', () => {
    const to = ['mail:ann@b.c'];
    const on = ['failure'];
    expect(withEvents({ notify: { to } }, {}, false)).toEqual({ notify: { to, on } });
    expect(withEvents({ notify: { to, on: ['late'] } }, { notify: { on: ['late'] } }, false)).toEqual({
      notify: { to, on: ['late'] },
    });
    // The owner of a new job is only notified of failures. Existing jobs don't change.
    expect(withEvents({ owner_email: 'a@b.c' }, {}, true)).toEqual({ owner_email: 'a@b.c', notify: { on } });
    expect(withEvents({ owner_email: 'a@b.c' }, {}, false)).toEqual({ owner_email: 'a@b.c' });
    // The API's default remains in effect for jobs that already have recipients.
    expect(withEvents({ notify: { to } }, { notify: { to: ['mail:bob@b.c'] } }, false)).toEqual({ notify: { to } });
  });
});

it("the owner's email is notified in addition to the default recipients, unless the user has chosen others", () => {
  const typed = (before: Record<string, unknown>, email: string) =>
    withEvents(withTeamRecipients({ ...before, owner_email: email }, before), before, true);
  const filled = ['a', 'a@b', 'a@b.c'].reduce(typed, {});
  expect(filled).toEqual({ owner_email: 'a@b.c', notify: { to: ['default', 'mail:a@b.c'] } });
  expect(withTeamRecipients({ ...filled, owner_email: undefined }, filled).notify).toBeUndefined();
  expect(typed({ notify: { to: ['webhook:ops'] } }, 'a@b.c').notify).toEqual({ to: ['webhook:ops'] });
});

it.each([
  [{ jobs: ['a', 'b', 'c'] }, { b: '14h' }],
  [{ jobs: ['a', 'c'] }, undefined],
  [{ jobs: ['a', 'b'], when: 'any' }, undefined],
])('a change of the parents to %j leaves the offsets %j', (after, offsets) => {
  expect(withValidOffsets({ ...after, offsets: { b: '14h' } })).toEqual({ ...after, offsets });
});
