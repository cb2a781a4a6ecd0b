import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { decodeJob, submittedJob } from '../../../../../src/state/jobs/definition/job-json.ts';
import { jobWarnings } from '../../../../../src/state/jobs/definition/job-warnings.ts';
import { detectShellOperators, splitCommand } from '../../../../../src/state/jobs/definition/shell-config.ts';
import { ApiHarness, testRules, textOf } from '../../../../support/api/api-harness.ts';

const shell = { executor: 'shell', schedule: '@daily', executor_config: { command: 'date' } };

function warned(fields: object, nodes: readonly Readonly<Record<string, string>>[] | null = null): readonly string[] {
  const decoded = decodeJob(Buffer.from(JSON.stringify({ name: 'a', ...shell, ...fields })));
  if (!decoded.ok) throw new Error(decoded.error);
  return jobWarnings(submittedJob(decoded.value), { rules: testRules, nowMs: wallMs(Date.UTC(2026, 10, 21)), nodes });
}
const scheduled = (schedule: string) => warned({ schedule });
const configured = (config: object, executor = 'shell') => warned({ executor, executor_config: config });

describe('job warnings', () => {
  it('report executor_config keys without effect and missing required keys', () => {
    expect(configured({ command: 'date', time_out: '1s' })).toEqual([
      'executor_config.time_out is ignored: did you mean timeout?',
    ]);
    expect(configured({ comand: 'date' })).toEqual([
      'executor_config.comand is ignored: did you mean command?',
      'executor_config.command is missing, so every run will fail',
    ]);
    expect(configured({ url: 'http://x/', method: 'GET', expectcode: '201' }, 'http')).toEqual([
      'executor_config.expectcode is ignored: did you mean expectCode?',
    ]);
    expect(configured({ 'url.file': '/run/url', subject: 'a', pasword: 'b' }, 'nats')).toEqual([
      'executor_config.pasword is ignored: did you mean password?',
    ]);
    expect(configured({ 'command.file': '/a', command: 'date' })).toHaveLength(1);
    expect(configured({ anything: 'x' }, 'of-my-own')).toEqual([]);
    expect(warned({ executor: '', executor_config: null })).toEqual([
      expect.stringMatching(/^the job has no executor/),
    ]);
  });

  it('do not apply the rules of Unix to a command for Windows', () => {
    const executor_config = { command: "dir C:\\ & echo it's done" };
    expect(warned({ executor_config })).not.toEqual([]);
    expect(warned({ executor_config, tags: { os: 'windows:1' } })).toEqual([]);
  });

  it('report placeholders that are not replaced and undeclared parameters', () => {
    const params = [{ name: 'day' }];
    const command = { executor_config: { command: 'load "${param.day}"', shell: 'true' } };
    const asVariable = 'use the environment variable $PARAM_DAY instead';
    expect(warned({ ...command, params })).toEqual([
      `\${param.day} is not replaced in executor_config.command: ${asVariable}`,
    ]);
    const inVariable = { image: 'a', command: 'env', env: 'DAY=${param.day},PW=${secret.db}' };
    expect(warned({ executor: 'container', executor_config: inVariable, params })).toEqual([
      '${secret.db} is not replaced in executor_config.env: add the secret to env_secrets, and use its environment variable instead',
    ]);
    const inProcessor = { processors: { webhook: { url: 'http://a/', headers: '["X-Key: ${secret.db}"]' } } };
    expect(warned(inProcessor)).toEqual([
      '${secret.db} is not replaced in the settings of webhook: secrets can only be used in executor_config and env_secrets',
    ]);
    const pinged = { notify: { on: ['start'], to: ['ping:https://a/?rid=${run.id}'] } };
    expect(warned({ ...command, ...pinged })).toEqual(warned(command));
    expect(warned(command)).toEqual(warned({ ...command, params }));
    const template = '{"spec":{"containers":[{"name":"main","image":"a","args":["${param.dya}"]}]}}';
    expect(warned({ executor: 'kubernetes', executor_config: { template }, params })).toEqual([
      '${param.dya} is not replaced in executor_config.template: use the environment variable $PARAM_DYA instead',
    ]);
    const config = { url: 'http://x/${param.day}/${param.dya}', method: 'GET', expectCode: '2xx' };
    const call = { executor: 'http', executor_config: config, params };
    expect(warned(call)).toEqual([
      '${param.dya} is not declared, so every run will fail: add {"name": "dya", "default": "VALUE"} to params',
    ]);
  });

  it('report owners without a valid email address, and a Slack channel that webhooks ignore', () => {
    const ownerEmail = 'ann@b.c, Bob, "Bell, Eve" <eve@b.c>, <dan@>';
    expect(warned({ owner_email: ownerEmail })).toEqual([
      'owner_email: "Bob" is not a valid email address and is ignored',
      'owner_email: "dan@" is not a valid email address and is ignored',
    ]);
    const ignored = [expect.stringMatching(/^the channel #ops is ignored, because a Slack webhook/)];
    expect(warned({ notify: { to: ['slack:team#ops'] } })).toEqual(ignored);
    expect(warned({ processors: { slack: { channel: '#ops' } } })).toEqual(ignored);
    expect(warned({ notify: { to: ['slack:team'] }, processors: { slack: {} } })).toEqual([]);
  });

  it.each([
    ['0 0 6 31 4,6,9,11 *', /has no future run times/],
    ['@at 2020-01-01T00:00:00Z', /has no future run times/],
    ['0 */90 * * * *', /^\*\/90 matches at 0 only, not every 90 minutes\. For a fixed interval, use "@every 90m"$/],
    ['0 */45 * * * *', /^\*\/45 matches at 0 and 45/],
    [
      '* 30 2 * * *',
      /every second while the other fields match, which is 60 times a minute: did you mean "0 30 2 \* \* \*"\?$/,
    ],
    ['* * */4 * * *', /every second .*, which is 3,600 times an hour: did you mean "0 0 \*\/4 \* \* \*"\?$/],
    ['* * 9-17 * * *', /did you mean "0 \* 9-17 \* \* \*"\?$/],
    ['* * * * * 1', /did you mean "0 0 0 \* \* 1"\?$/],
    ['0 * 2 * * *', /every minute .*, which is 60 times an hour: did you mean "0 0 2 \* \* \*"\?$/],
    ['0 * 2,14 * * 1-5', /did you mean "0 0 2,14 \* \* 1-5"\?$/],
    ['TZ=Europe/Berlin 0 * */2 * * *', /did you mean "0 0 \*\/2 \* \* \*"\?$/],
    ['0 0 9 * * *; TZ=Asia/Tokyo 0 * 12 * * *', /did you mean "0 0 12 \* \* \*"\?$/],
    ['0 * * 1 * *', /did you mean "0 0 0 1 \* \*"\?$/],
    ['0 * * * * SUN', /did you mean "0 0 0 \* \* SUN"\?$/],
    ['0 0 9 * * *; 0 * 12 * * 6', /did you mean "0 0 12 \* \* 6"\?$/],
    ['0 0 9 1-7 * MON', /not only days on which both match: did you mean "0 0 9 \* \* MON#1"\?$/],
    ['0 0 9 15-21 * 2', /did you mean "0 0 9 \* \* 2#3"\?$/],
    ['0 0 9 25-31 * fri', /did you mean "0 0 9 \* \* friL"\?$/],
    [
      '0 0 9 13 * FRI',
      /^the schedule matches day 13 of the month and also every FRI, not only days on which both match: did you mean "0 0 \d+ 13 \* \+FRI"\?$/,
    ],
    ['0 0 0 */30 * *', /^\*\/30 matches the days 1 and 31, and then the 1st .*: did you mean "0 0 0 1 \* \*"\?$/],
    ['0 0 0 */15 * *', /days 1, 16 and 31, .*: did you mean "0 0 0 1,16 \* \*"\?$/],
    ['0 0 0 */7 * *', /did you mean "0 0 0 1,8,15,22 \* \*"\?$/],
    [
      '0 0 9 * * MON/2',
      /^MON\/2 matches Monday, Wednesday and Friday of each week, not every 2 weeks: did you mean "0 0 9 \* \* MON every 2 weeks from 2026-11-23"\?$/,
    ],
    ['0 0 9 * * 6/3', /^6\/3 matches Saturday of each week, .* 6 every 3 weeks from 2026-11-21"\?$/],
    [
      '0 0 9 ? * 2-6',
      /^2-6 means Tuesday to Saturday, because 0 is Sunday. In Quartz .* means Monday to Friday. .*"0 0 9 \? \* MON-FRI"$/,
    ],
    ['0 0 9 ? * 6#3', /^6#3 means the third Saturday of the month, .* the third Friday .*"0 0 9 \? \* FRI#3"$/],
    ['0 0 9 ? * 6L', /^6L means the last Saturday of the month, .* the last Friday .*"0 0 9 \? \* FRIL"$/],
    ['0 0 9 ? * 1,4', /^1,4 means Monday and Thursday, .* means Sunday and Wednesday. .*"0 0 9 \? \* SUN,WED"$/],
    ['0 9 ? * 2-6 *', /has the form of AWS EventBridge, .*: did you mean "0 0 9 \* \* MON-FRI"\?/],
    ['0 9 * * ? *', /has the form of AWS EventBridge, .*: did you mean "0 0 9 \* \* \*"\?/],
    ['* 0 9 * * MON every 2 weeks from 2027-01-04', /did you mean "0 0 9 \* \* MON every 2 weeks from 2027-01-04"\?$/],
  ])('report a problem with the schedule %s', (schedule, warning) => {
    expect(scheduled(schedule)).toEqual([expect.stringMatching(warning)]);
  });

  it.each([
    '@manually',
    '@every 90m',
    '0 */30 * * * *',
    '* * * * * *',
    '0 0 0 L * *',
    '0 H * * * *',
    'TZ=UTC 0 0 6 * * *',
    '0 * * * * *',
    '0 * 9-17 * * 1-5',
    '0 */5 9-17 * * *',
    '0 * * * * 1-5',
    '0 0 0 */2 * *',
    '0 0 0 1,15 * *',
    '0 0 9 * * MON#1',
    '0 0 9 ? * MON',
    '0 0 9 * * MON every 2 weeks from 2027-01-04',
    '0 0 9 * * MON every 2 weeks from 2040-01-02',
  ])("don't report the schedule %s", (schedule) => expect(scheduled(schedule)).toEqual([]));

  it('report a command that is cut off at a shell operator, or that cannot be split into words', () => {
    expect(configured({ command: 'curl host/?a=1&b=2' })).toEqual([
      expect.stringMatching(/ends before "&b=2".* quotes around the argument/),
    ]);
    expect(configured({ command: 'a | b', shell: 'false' })).toEqual([expect.stringMatching(/ends before "\| b"/)]);
    expect(configured({ command: "echo it's" })).toEqual([expect.stringMatching(/can't be split into words/)]);
    for (const command of ['a | b', 'a && b > c 2>&1', "curl 'host/?a=1&b=2'"])
      expect(configured({ command })).toEqual([]);
    expect(configured({ command: 'a & b', shell: 'true' })).toEqual([]);
    expect(configured({ command: 'a', env: 'HOSTS=a:1,b:2' })).toEqual([]);
  });

  it('report an invalid value of executor_config.shell', () => {
    const command = 'echo $HOME';
    for (const shell of ['yes', 'on', 'production', './sh', 'bash | cat'])
      expect(configured({ command, shell })).toEqual([
        `executor_config.shell ${JSON.stringify(shell)} is not a known shell: use "true", the name of a shell such as bash, or a path`,
      ]);
    for (const shell of ['bash', 'sh', '/bin/bash -eo pipefail', 'zsh -c', 'true', 'false', '/usr/bin/env bash'])
      expect(configured({ command, shell })).toEqual([]);
    for (const script of ['i=2\necho $((i*2))', '(cd /srv && ls)']) expect(configured({ command: script })).toEqual([]);
  });

  it('report shell syntax in a command that runs without a shell', () => {
    for (const [command, kept] of [
      ['rm -f /tmp/bells/*.tmp', '/tmp/bells/*.tmp'],
      ['touch copy-$(date +%F)', '$(date +%F)'],
      ['echo "it\'s $HOME"', '$HOME'],
      ['echo `date`', '`date`'],
      ['ls ~/bells', '~/bells'],
    ] as const) {
      expect(configured({ command })).toEqual([expect.stringContaining(`"${kept}" is not expanded`)]);
      for (const shell of ['true', 'false']) expect(configured({ command, shell })).toEqual([]);
    }
    for (const command of ["find . -name '*.tmp'", 'echo \\$HOME', 'curl host/~ann', 'rm *.tmp; ls', 'rm *\nls'])
      expect(configured({ command })).toEqual([]);
  });

  it('report invalid headers, statuses, URLs and options of the http executor', () => {
    const request = { method: 'GET', url: 'http://x/', expectCode: '200' };
    const http = (config: object) => configured({ ...request, ...config }, 'http');
    for (const headers of ['X-Token: 1', '{"X-Token":"1"}'])
      expect(http({ headers })).toEqual([expect.stringContaining('such as ["Name: value"]')]);
    expect(http({ expectCode: 'ok' })).toEqual([expect.stringMatching(/must be a list of statuses .*, but is "ok"/)]);
    for (const expectCode of ['', '2xx', '2XX,404', '200, 204']) expect(http({ expectCode })).toEqual([]);
    expect(http({ url: '127.0.0.1:80/' })).toEqual([expect.stringMatching(/url must start with http:/)]);
    expect(http({ timeout: '10s', tlsNoVerifyPeer: 'yes' })).toHaveLength(2);
    const right = { headers: '["X-Token: 1"]', expectCode: '200,204', timeout: '10', tlsNoVerifyPeer: 'true' };
    expect(http(right)).toEqual([]);
  });

  it('report tags that no live node has', () => {
    const nodes = [{ role: 'web' }, { role: 'db', dc: 'x' }];
    expect(warned({ tags: { role: 'db:1' } }, nodes)).toEqual([]);
    expect(warned({ tags: { role: 'web', dc: 'x' } }, nodes)).toEqual([
      expect.stringMatching(/^no running node has the tags role=web, dc=x/),
    ]);
  });

  it('report nodes whose tags differ from those of the job only in upper and lower case', () => {
    const nodes = [
      { node: 'a1', role: 'web' },
      { node: 'a2', Role: 'Web' },
      { node: 'a3', role: 'db', Rack: '7' },
      { node: 'a4', role: 'db', rack: '9' },
    ];
    const so = 'so the job does not run there: tags are case-sensitive';
    expect(warned({ tags: { role: 'web:1' } }, nodes)).toEqual([`a2 has the tag Role=Web instead of role=web, ${so}`]);
    expect(warned({ tags: { role: 'WEB' } }, nodes)).toEqual([
      `a1 and 1 other node have the tag role=web instead of role=WEB, ${so}`,
      expect.stringMatching(/^no running node has the tags role=WEB/),
    ]);
    expect(warned({ tags: { role: 'db', rack: '7' } }, nodes)[0]).toMatch(/^a3 has the tag Rack=7 instead of rack=7/);
    expect(warned({ tags: { node: 'A3' } }, nodes)[0]).toMatch(/^a3 has the tag node=a3 instead of node=A3/);
    expect(warned({ tags: { role: 'db', rack: '8' } }, nodes)).toHaveLength(1);
  });
});

it('a command has a warning only if it cannot be split or contains a shell operator', () => {
  const part = fc.constantFrom(
    'a',
    ' ',
    '$',
    '(',
    ')',
    '"',
    "'",
    '`',
    '\\',
    ';',
    '&',
    '|',
    '<',
    '>',
    '=',
    '#',
    '*',
    '\n',
    'é',
  );
  fc.assert(
    fc.property(fc.array(part, { maxLength: 8 }), (parts) => {
      const command = `x${parts.join('')}`;
      const isOdd = !splitCommand(command).ok || detectShellOperators(command) !== 'none';
      expect(configured({ command, shell: 'false' })).toHaveLength(isOdd ? 1 : 0);
    }),
    { numRuns: 500 },
  );
});

describe('POST /v1/jobs', () => {
  const warningsOf = (api: ApiHarness, fields: object): readonly string[] =>
    api
      .send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'a', ...shell, ...fields }) })
      .headers.filter(([name]) => name === 'Carillon-Warning')
      .map(([, value]) => value);

  it.each([
    ['the owner', { owner_email: 'Ann <ann@b.c>' }, 'ann@b.c'],
    ['recipients', { notify: { on: ['output'], to: ['mail:ann@b.c', 'mail:root'] } }, 'ann@b.c, root'],
    [
      'the owner, who receives notifications by default',
      { owner_email: 'ann@b.c', notify: { on: ['failure'] } },
      'ann@b.c',
    ],
    [
      'no one, because there is another recipient',
      { owner_email: 'ann@b.c', notify: { to: ['ping:http://a/'] } },
      null,
    ],
  ])('warns without a mail server that email will not reach %s', (_, fields, recipients) => {
    const api = new ApiHarness();
    expect(warningsOf(api, fields)).toEqual([]);
    api.hasMailServer = undefined;
    expect(warningsOf(api, fields)).toEqual([]);
    api.hasMailServer = false;
    const warning = `${recipients} will receive no email, because the servers have no mail server: set mail-host on each server`;
    expect(warningsOf(api, fields)).toEqual(recipients === null ? [] : [warning]);
  });

  it('warns about unknown keys, and suggests similar ones', () => {
    const api = new ApiHarness();
    const warnings = (method: string, path: string, fields: object) =>
      api
        .send(method, path, { body: JSON.stringify({ name: 'a', ...shell, ...fields }) })
        .headers.filter(([name]) => name === 'Carillon-Warning')
        .map(([, value]) => value);
    const unknown = { urgency: 5, command: 'date', TimeZone: 'UTC', expiresAt: null };
    const expected = [
      'unknown key "urgency" is ignored',
      'unknown key "command" is ignored: did you mean executor_config.command?',
    ];
    expect(warnings('POST', '/v1/jobs?check', unknown)).toEqual(expected);
    expect(warnings('POST', '/v1/jobs', unknown)).toEqual(expected);
    expect(warnings('PUT', '/v1/jobs/a', unknown)).toEqual(expected);
  });

  it('returns no warning for a job that is sent back unchanged', () => {
    const api = new ApiHarness();
    api.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'a', ...shell }) });
    const shown = textOf(api.send('GET', '/v1/jobs/a?runs=3'));
    const { status, headers } = api.send('PUT', '/v1/jobs/a', { body: shown });
    expect([status, headers.filter(([name]) => name === 'Carillon-Warning')]).toEqual([201, []]);
  });

  it('the API accepts a job that causes warnings, and returns each warning in a header', () => {
    const api = new ApiHarness();
    const body = JSON.stringify({
      name: 'a',
      ...shell,
      tags: { city: 'Zürich' },
      executor_config: { command: 'rm *' },
    });
    const { status, headers } = api.send('POST', '/v1/jobs', { body });
    expect([status, headers.filter(([name]) => name === 'Carillon-Warning').map(([, value]) => value)]).toEqual([
      201,
      [expect.stringMatching(/is not expanded/), expect.stringContaining('city=Z\\u00fcrich')],
    ]);
  });
});
