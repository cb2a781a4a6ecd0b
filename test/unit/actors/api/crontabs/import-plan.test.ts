import { describe, expect, it } from 'vitest';
import type { CrontabPlan } from '../../../../../dist/api-types.d.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

const crontab = '# Nightly copy\n30 2 * * 1-5 /srv/backup.sh\n@reboot /srv/up.sh\n0 4 * * * /srv/report.sh\nnonsense\n';

function ask(api: ApiHarness, body: object, headers = {}) {
  const upload = JSON.stringify({ node: 'web1', user: 'ann', ...body });
  return JSON.parse(textOf(api.send('POST', '/v1/crontab-files', { headers, body: upload })));
}

const planOf = (api: ApiHarness, body: object, headers = {}): CrontabPlan => ask(api, body, headers);
const statesOf = ({ lines }: CrontabPlan) =>
  lines.map(({ line, state, job }) => `${line} ${state} ${job?.name ?? '-'}`);

function save(api: ApiHarness, { lines }: CrontabPlan): void {
  for (const { job } of lines) if (job) expect(api.send('POST', '/v1/jobs', { body: job.json }).status).toBe(201);
}

describe('the plan for an uploaded crontab', () => {
  it('has an entry for each line, and stores nothing', () => {
    const api = new ApiHarness();
    const plan = planOf(api, { text: crontab });
    expect(statesOf(plan)).toEqual(['2 new web1-backup', '3 refused -', '4 new web1-report', '5 refused -']);
    expect(plan.notes).toContainEqual(expect.stringContaining('no running node has the tags node=web1'));
    expect(JSON.parse(textOf(api.send('GET', '/v1/jobs')))).toEqual([]);
  });

  it('leaves out lines that have a job, and says if their schedule has changed', () => {
    const api = new ApiHarness();
    save(api, planOf(api, { text: `${crontab}0 5 * * * /srv/report.sh` }));
    const { lines } = planOf(api, { text: `${crontab.replace('0 4', '0 3')}0 5 * * * /srv/report.sh` });
    const imported = lines.filter(({ state }) => state === 'imported');
    expect(imported.map(({ existing_job, explanation, job }) => [existing_job, explanation, job])).toEqual([
      ['web1-backup', undefined, undefined],
      ['web1-report', 'its job has another schedule', undefined],
      ['web1-report-2', undefined, undefined],
    ]);
  });

  it('gives no second job to a line if one with the same command is inserted above it', () => {
    const api = new ApiHarness();
    const old = '* * * * * /srv/report.sh';
    save(api, planOf(api, { text: old }));
    const text = `0 5 * * * /srv/report.sh\n${old}`;
    const plan = planOf(api, { text });
    expect(plan.lines).toMatchObject([{ job: { schedule: '0 0 5 * * *' } }, { state: 'imported' }]);
    save(api, plan);
    expect(planOf(api, { text }).lines.map(({ state, explanation }) => [state, explanation])).toEqual([
      ['imported', undefined],
      ['imported', undefined],
    ]);
  });

  it('names changed variables and time zones, and the job of a command that was edited', () => {
    const api = new ApiHarness();
    const textWith = (value: string, option: string) =>
      `A=${value}\n0 1 * * * /srv/a.sh\n0 2 * * * /srv/b.sh ${option}`;
    save(api, planOf(api, { text: textWith('1', '-x') }));
    const { lines, notes } = planOf(api, { text: textWith('2', '-y'), timezone: 'Asia/Tokyo' });
    expect(lines[0]?.explanation).toBe('its job has another time zone and other variables or settings');
    expect(notes[0]).toContain('not in this text: web1-b.');
  });

  it('never uses the name of an existing job', () => {
    const api = new ApiHarness();
    for (const name of ['web1-backup', 'web1-backup-3']) api.state.setJob(name);
    const plan = planOf(api, { text: '0 1 * * * /srv/backup.sh\n0 2 * * * /opt/backup.sh' });
    expect(statesOf(plan)).toEqual(['1 name_taken web1-backup-4', '2 new web1-backup-2']);
  });

  it("gives the jobs the prefix of a token, and doesn't name those that it may not see", () => {
    const api = new ApiHarness();
    api.state.setJob('web1-backup');
    const plan = planOf(api, { text: '0 1 * * * /srv/backup.sh' }, personWithRoles(api, ['operator', 'shop-']));
    expect(statesOf(plan)).toEqual(['1 new shop-web1-backup']);
    expect(JSON.stringify(plan)).not.toContain('backup-2');
  });

  it.each([
    ['a byte order mark and CR LF', Buffer.from(`\ufeff${crontab.replaceAll('\n', '\r\n')}`)],
    ['UTF-16', Buffer.from(`\ufeff${crontab}`, 'utf16le')],
  ])('is the same for a file with %s', (_, bytes) => {
    const api = new ApiHarness();
    expect(planOf(api, { base64: bytes.toString('base64') }).lines).toEqual(planOf(api, { text: crontab }).lines);
  });

  it('leaves placeholders to the shell, so that a second import finds no change', () => {
    const api = new ApiHarness();
    const text = `0 1 * * * /srv/load.sh '\${run.date}'`;
    const plan = planOf(api, { text });
    expect(JSON.parse(plan.lines[0]?.job?.json ?? '').executor_config.placeholders).toBe('off');
    save(api, plan);
    expect(planOf(api, { text }).lines.map(({ state, explanation }) => [state, explanation])).toEqual([
      ['imported', undefined],
    ]);
  });

  it("takes the first word in a user's crontab as the program, and gives each note its line", () => {
    const plan = planOf(new ApiHarness(), { text: '0 1 13 * 5 backup /srv' });
    expect(plan.system).toBe(false);
    expect(plan.notes).toContainEqual(expect.stringMatching(/^Line 1: .* and also every Friday/));
  });

  it('detects a column for users, and then needs no user', () => {
    const plan = planOf(new ApiHarness(), { text: '0 1 * * * www-data /srv/backup.sh', user: '' });
    expect(plan.system).toBe(true);
    expect(plan.lines[0]?.job?.yaml).toContain('su: www-data');
  });

  it.each([
    [{ text: crontab, user: '' }, 'name the user'],
    [{ text: crontab, timezone: 'Mars' }, 'unknown time zone Mars'],
    [{ text: crontab, node: 'n'.repeat(256) }, 'node'],
    [{}, 'either text or base64'],
    [{ text: '#\n'.repeat(40_000) }, 'larger than 64 KiB'],
    [{ text: '@daily a\n'.repeat(201) }, 'more than 200 lines'],
    [{ text: `@daily ${'a'.repeat(2_000)}` }, 'line 1 has more than 2000 characters'],
    [{ text: `${'A=1\n'.repeat(51)}@daily a` }, 'more than 50 variables'],
    [{ text: `${'# about\n'.repeat(2_000)}@daily a` }, 'comments of line 2001'],
  ])('is refused for invalid input %#', (body, message) => {
    expect(ask(new ApiHarness(), body)).toMatchObject({
      code: 'crontab_invalid',
      message: expect.stringContaining(message),
    });
  });
});
