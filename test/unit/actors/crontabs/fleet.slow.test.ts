import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ConnectionFailedError } from '../../../../src/cli/client/api-client.ts';
import { moveEach } from '../../../../src/cli/crontabs/fleet-moves.ts';
import { wallMs } from '../../../../src/common/units.ts';
import { HttpApi } from '../../../support/api/http-api.ts';
import { noTerminal } from '../../../support/cli/cli.ts';
import { addCronAgents, type CronAgent } from '../../../support/cluster/cron-agents.ts';

let api: HttpApi;
let agents: ReadonlyMap<string, CronAgent>;

beforeEach(async () => {
  api = await HttpApi.start();
  agents = addCronAgents(api.harness, ['web1', 'web2']);
  // Cron doesn't read the crontabs at this time.
  api.harness.state.nowMs = wallMs(Date.UTC(2026, 10, 21, 7, 5, 20));
});
afterEach(() => {
  api.close();
  for (const { folder } of agents.values()) folder.remove();
});

const agent = (name: string): CronAgent => {
  const found = agents.get(name);
  if (found === undefined) throw new Error(`there is no host ${name}`);
  return found;
};
const fleet = (...args: readonly string[]) => api.cli(['fleet', ...args]);
const enabled = (): readonly string[] => api.names().filter((name) => api.harness.state.job(name)?.disabled === false);

/** The jobs that `problems list` contains when the servers have looked at all crontabs again. */
async function problems(): Promise<readonly string[]> {
  for (let second = 0; second < 60; second += 1) {
    api.harness.state.nowMs = wallMs(api.harness.state.nowMs + 1_000);
    api.harness.lookAtHosts();
    await new Promise((resume) => setTimeout(resume, 0));
  }
  api.harness.watchProblems();
  const found = JSON.parse((await api.cli(['problems', 'list', '--json'])).out);
  return found.problems.map((one: { job: string; state: string }) => `${one.job} ${one.state}`);
}

/** From now on, changes are recorded with the person who makes them, as by a real server. */
const recordChanges = (): void => {
  api.harness.signature = { by: { who: 'ann', from: '', atMs: api.harness.state.nowMs }, keepsFormer: true };
};

const notManaged = 'Warning: 1 host skipped, because `manage-crontabs` is not set there: n0\n';
const report = '0 6 * * * root /srv/report.sh --password=hunter2\n';

describe('carillon fleet', () => {
  it('plan groups the same lines, and masks passwords', async () => {
    for (const { folder, missing } of agents.values()) {
      folder.write(
        'etc/crontab',
        `${report}0 7 * * * root /srv/gone.sh\n@reboot root /srv/start\n1 1 * * * ann work &\n`,
      );
      missing.add('/srv/gone.sh');
    }
    const { out, error, exitCode } = await fleet('plan');
    expect([exitCode, error]).toEqual([0, '']);
    expect(out).toMatchInlineSnapshot(`
      "3 hosts, 8 crontab lines: 2 can move to Carillon, 2 dead, 2 start a background process, 2 run when the host starts

      HOSTS       STATE                             READY  SWITCHED  DEAD  IGNORED  OTHER
      n0          not allowed: set manage-crontabs      0         0     0        0      0
      web1, web2  cron runs the lines                   1         0     1        0      2

      Can move to Carillon: 2 lines
      HOSTS       CRONTAB         SCHEDULE   USER  COMMAND                        HASH
      web1, web2  /etc/crontab:1  0 6 * * *  root  /srv/report.sh --password=***  0a677880

      If a line is on several hosts, each of them will run its own job, as with cron. To run it only once in the fleet, use: carillon fleet switch --tag KEY=VALUE --once HASH

      Dead: 2 lines. They stay in cron. Delete them, or correct them
      HOSTS       CRONTAB         SCHEDULE   USER  COMMAND       REASON
      web1, web2  /etc/crontab:2  0 7 * * *  root  /srv/gone.sh  the program /srv/gone.sh doesn't exist, or root can't use it

      Start a background process: 2 lines. They stay in cron. Create a systemd service for each of them
      HOSTS       CRONTAB         SCHEDULE   USER  COMMAND
      web1, web2  /etc/crontab:4  1 1 * * *  ann   work &

      Run when the host starts: 2 lines. They stay in cron. Create a systemd service for each of them
      HOSTS       CRONTAB         SCHEDULE  USER  COMMAND
      web1, web2  /etc/crontab:3  @reboot   root  /srv/start

      Contain a password: 2 lines. In the jobs, only admins can read it. To encrypt it, store it with: carillon secrets set
      HOSTS       CRONTAB         SCHEDULE   USER  COMMAND                        HASH
      web1, web2  /etc/crontab:1  0 6 * * *  root  /srv/report.sh --password=***  0a677880

      Timers of systemd that continue to run: logrotate

      CronJobs of Kubernetes that continue to run. To import them, see 'carillon jobs import --help': shop/report

      Schedules of the lines that can move
      LINES  SCHEDULE   IN CARILLON
          2  0 6 * * *  At 06:00, every day (UTC). Next: 1970-01-01T06:00:00Z, 1970-01-02T06:00:00Z, 1970-01-03T06:00:00Z
      "
    `);
  });

  it('plan describes each schedule once for each time zone', async () => {
    for (const { folder } of agents.values()) folder.write('etc/crontab', `${report}0 6 * * * root /srv/other.sh\n`);
    agent('web2').folder.write('etc/default/cron', 'TZ=Asia/Tokyo\n');
    const { out } = await fleet('plan');
    expect(out.match(/^ +\d+ {2}0 6 .* Next: [^,]+/gm)).toEqual([
      '    2  0 6 * * *  At 06:00, every day (Asia/Tokyo). Next: 1970-01-02T06:00:00+09:00',
      '    2  0 6 * * *  At 06:00, every day (UTC). Next: 1970-01-01T06:00:00Z',
    ]);
  });

  it('plan describes the most frequent schedules, and all of them with --full', async () => {
    const lines = Array.from({ length: 30 }, (_, at) => `${Math.min(at, 19)} 6 * * * root /srv/task${at}\n`);
    agent('web1').folder.write('etc/crontab', lines.join(''));
    const [short = '', full = ''] = [await fleet('plan'), await fleet('plan', '--full')].map(
      ({ out }) => out.split('IN CARILLON\n')[1],
    );
    expect([short, full].map((text) => text.match(/Next:/g)?.length)).toEqual([15, 20]);
    expect(short).toMatch(/^ +11 {2}19 6 .*\nand 5 more\. To list all: carillon fleet plan --full\n$/s);
  });

  it('plan succeeds with a warning if a host goes offline before its schedules are read', async () => {
    for (const { folder } of agents.values()) folder.write('etc/crontab', report);
    const { askAgent } = api.harness;
    let requests = 0;
    api.harness.askAgent = (node, message, done) => {
      if (node === 'web2') requests += 1;
      if (node === 'web2' && requests > 1) done({ ok: false, reason: 'dead' });
      else askAgent(node, message, done);
    };
    expect(await fleet('plan')).toMatchObject({
      exitCode: 0,
      out: expect.stringContaining('1  0 6 * * *  At 06:00'),
      error: expect.stringContaining('the schedules of web2 could not be read'),
    });
  });

  it('plan leaves lines in cron that do nothing, because of systemd or a removed package', async () => {
    const { folder, missing } = agent('web1');
    missing.add('/usr/sbin/removed');
    folder.write('run/systemd/system/x', '');
    folder.write(
      'etc/crontab',
      `${report}1 * * * * root test -e /run/systemd/system || /sbin/e2scrub_all
2 * * * * root test -x /usr/bin/certbot -a \\! -d /run/systemd/system && certbot -q renew
3 * * * * root [ -x /usr/lib/php/clean ] && if [ ! -d /run/systemd/system ]; then /usr/lib/php/clean; fi
4 * * * * root [ -x /usr/sbin/removed ] && /usr/sbin/removed
`,
    );
    const { hosts } = JSON.parse((await fleet('plan', 'web1', '--json')).out);
    expect(hosts[0].lines).toEqual({ ready: 1, ignored: 3, dead: 1 });
  });

  it('switch comments out the lines and enables their jobs, and undo restores every byte', async () => {
    for (const { folder } of agents.values()) folder.write('etc/crontab', `# Daily\n${report}`);
    const switched = await fleet('switch', '--all', '--yes');
    expect([switched.exitCode, switched.error]).toEqual([0, notManaged]);
    expect(enabled()).toEqual(['web1-report', 'web2-report']);
    expect(agent('web1').read('etc/crontab')).toMatch(/^# Daily\n#carillon [0-9a-f]{8}# 0 6/);
    const undone = await fleet('undo', 'web1', '--yes');
    expect([undone.exitCode, undone.error]).toEqual([0, '']);
    expect(agent('web1').read('etc/crontab')).toBe(`# Daily\n${report}`);
    expect(enabled()).toEqual(['web2-report']);
  });

  it('switch assigns owners with the rules of a file, and otherwise the user of the line', async () => {
    agent('web1').folder.write('etc/crontab', `${report}0 7 * * * ann /srv/billing/send.sh\n`);
    agent('web1').folder.write(
      'owners.yaml',
      '- {owner: billing, host: web*, crontab: /etc/crontab, user: ann, command: /srv/billing}\n',
    );
    const { exitCode } = await fleet('switch', 'web1', '--yes', '--owners', `${agent('web1').folder.path}/owners.yaml`);
    expect(exitCode).toBe(0);
    expect(enabled().map((name) => `${name} ${api.harness.state.job(name)?.owner}`)).toEqual([
      'web1-billing-send billing',
      'web1-report root',
    ]);
  });

  it('switch moves the other lines if one was edited after the report, and can be repeated', async () => {
    const { folder } = agent('web1');
    folder.write('etc/crontab', `${report}0 7 * * * root /srv/late.sh\n`);
    const ask = api.harness.askAgent;
    api.harness.askAgent = (node, message, done) => {
      if (typeof message === 'object' && message !== null && 'type' in message && message.type === 'moveLines')
        folder.write('etc/crontab', `${report}0 8 * * * root /srv/late.sh\n`);
      ask(node, message, done);
    };
    const { exitCode, error } = await fleet('switch', 'web1', '--yes');
    expect([exitCode, error]).toEqual([3, expect.stringContaining('web1: 1 of the lines were edited or removed')]);
    expect(enabled()).toEqual(['web1-report']);
    api.harness.askAgent = ask;
    expect((await fleet('switch', 'web1', '--yes')).out).toContain('1 line of 1 host moved to Carillon');
    expect(enabled()).toEqual(['web1-late', 'web1-report']);
    expect(api.harness.state.job('web1-late').schedule).toBe('0 0 8 * * *');
    expect((await fleet('switch', 'web1', '--yes')).out).toContain('Nothing to switch');
  });

  it('reports an offline host, which can be switched later', async () => {
    agent('web1').folder.write('etc/crontab', report);
    const { members } = api.harness;
    api.harness.members = members.map((one) => (one.name === 'web1' ? { ...one, status: 'failed' } : one));
    const { out, error, exitCode } = await fleet('switch', 'web1', '--yes');
    expect(out).not.toContain('Nothing to switch');
    expect([exitCode, error]).toEqual([
      7,
      expect.stringContaining('Warning: 1 host offline. Repeat the command later: web1\n'),
    ]);
    api.harness.members = members;
    await fleet('switch', 'web1', '--yes');
    expect(enabled()).toEqual(['web1-report']);
  });

  it('switch --once runs a line on any of the hosts, and undo then requires all of them', async () => {
    for (const { folder } of agents.values()) folder.write('etc/crontab', report);
    const { members } = api.harness;
    api.harness.members = members.map((one) => ({ ...one, tags: { ...one.tags, tier: one.name.slice(0, 3) } }));
    const hash = /^web1, web2 .* ([0-9a-f]{8})$/m.exec((await fleet('plan')).out)?.[1] ?? '';
    const { exitCode, error } = await fleet('switch', '--tag', 'tier=web', '--once', hash, '--yes');
    expect([exitCode, error]).toEqual([0, '']);
    expect(enabled()).toEqual(['web1-report']);
    expect(api.harness.state.job('web1-report').tags).toEqual({ tier: 'web:1' });
    expect(agent('web2').read('etc/crontab')).toMatch(/^#carillon/);
    expect((await fleet('status')).out).not.toContain('neither');
    expect((await fleet('undo', 'web1', '--yes')).error).toContain('Also select web2');
    expect((await fleet('undo', '--tag', 'tier=web', '--yes')).exitCode).toBe(0);
    expect([agent('web2').read('etc/crontab'), enabled()]).toEqual([report, []]);
    await fleet('switch', '--tag', 'tier=web', '--yes');
    expect(enabled()).toEqual(['web1-report', 'web2-report']);
  });

  it('problems list contains lines that run twice, until they are switched again', async () => {
    const { folder } = agent('web1');
    folder.write('etc/crontab', report);
    await fleet('switch', 'web1', '--yes');
    expect(await problems()).toEqual([]);
    // For example, Ansible has written the crontab again.
    folder.write('etc/crontab', report);
    expect(await problems()).toEqual(['web1-report runs_twice']);
    await fleet('switch', 'web1', '--yes');
    expect(await problems()).toEqual([]);
  });

  it('problems list contains deleted jobs, until their comments are deleted too', async () => {
    const { folder } = agent('web1');
    folder.write('etc/crontab', report);
    await fleet('switch', 'web1', '--yes');
    recordChanges();
    api.harness.send('DELETE', '/v1/jobs/web1-report');
    expect(await problems()).toEqual(['web1-report never_runs']);
    const { out } = await api.cli(['problems', 'list']);
    expect(out).toContain('Run by neither cron nor Carillon');
    expect((await fleet('status')).out).toContain('Run by neither cron nor a job: 1 line');
    folder.write('etc/crontab', '');
    expect(await problems()).toEqual([]);
  });

  it('problems list contains comments whose jobs are unknown, for example in a new cluster', async () => {
    agent('web1').folder.write('etc/crontab', `#carillon 1a2b3c4d# ${report}`);
    expect(await problems()).toEqual(['web1-1a2b3c4d never_runs']);
  });

  it('a job that a user has disabled or replaced is no problem', async () => {
    agent('web1').folder.write('etc/crontab', `${report}0 7 * * * root /srv/other.sh\n`);
    await fleet('switch', 'web1', '--yes');
    recordChanges();
    api.harness.send('POST', '/v1/jobs/web1-report/toggle');
    api.harness.send('DELETE', '/v1/jobs/web1-other');
    const job = { name: 'web1-other', schedule: '@daily', executor: 'shell', executor_config: { command: 'true' } };
    api.harness.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
    expect(await problems()).toEqual([]);
  });

  it('problems list contains lines that became comments again after undo', async () => {
    const { folder } = agent('web1');
    folder.write('etc/crontab', report);
    await fleet('switch', 'web1', '--yes');
    const comment = agent('web1').read('etc/crontab');
    recordChanges();
    await fleet('undo', 'web1', '--yes');
    expect(await problems()).toEqual([]);
    // For example, the template of Ansible contains the comments.
    folder.write('etc/crontab', comment);
    expect(await problems()).toEqual(['web1-report never_runs']);
  });

  it('undo lists the jobs that differ from the old lines, and deletes none', async () => {
    const { folder } = agent('web1');
    const others = ['disabled', 'deleted', 'kept'].map((name) => `0 7 * * * root /srv/${name}.sh\n`).join('');
    folder.write('etc/crontab', `${report}${others}`);
    await fleet('switch', 'web1', '--yes');
    const job = JSON.parse(String(api.harness.send('GET', '/v1/jobs/web1-report').body));
    api.harness.send('POST', '/v1/jobs', { body: JSON.stringify({ ...job, schedule: '0 30 6 * * *', retries: 2 }) });
    api.harness.send('POST', '/v1/jobs/web1-disabled/toggle');
    api.harness.send('DELETE', '/v1/jobs/web1-deleted');
    const { out, exitCode } = await fleet('undo', 'web1', '--yes');
    expect(exitCode).toBe(0);
    expect(out).toMatchInlineSnapshot(`
      "1 job changed since the switch. Cron will run the old lines, and the jobs keep their changes (job → crontab):
        web1-report
          schedule: "30 6 * * *" → "0 6 * * *"
      Cron will also run the lines of 1 disabled job: web1-disabled
      Cron will also run the lines of 1 deleted job: web1-deleted
      Will disable 2 jobs, and restore the lines of web1. No job is deleted
      4 lines of 1 host returned to cron
      "
    `);
    expect(api.names()).toEqual(['web1-disabled', 'web1-kept', 'web1-report']);
    await fleet('switch', 'web1', '--yes');
    expect(enabled()).toEqual(['web1-deleted', 'web1-kept', 'web1-report']);
    expect(api.harness.state.job('web1-report')).toMatchObject({ schedule: '0 30 6 * * *', retries: 2 });
  });

  it('requires an admin token for all jobs', async () => {
    for (const [role, jobs] of [
      ['operator', ''],
      ['admin', 'web1-'],
    ]) {
      const answer = api.harness.send('POST', '/v1/tokens', {
        body: JSON.stringify({ name: `t${role}`, role, ...(jobs === '' ? {} : { jobs }) }),
      });
      const { token } = JSON.parse(String(answer.body));
      api.harness.asksForTokens = true;
      const headers = { authorization: `Bearer ${token}` };
      for (const [method, target] of [
        ['GET', '/v1/crontabs'],
        ['GET', '/v1/crontabs/web1/jobs'],
        ['POST', '/v1/crontabs/web1/switch'],
        ['POST', '/v1/crontabs/web1/undo'],
      ] as const)
        expect(api.harness.send(method, target, { headers, body: '{"jobs":["a"]}' }).status, target).toBe(403);
      api.harness.asksForTokens = false;
    }
  });
});

const setOffline = (...names: readonly string[]): void => {
  api.harness.members = api.harness.members.map((one) => ({
    ...one,
    status: names.includes(one.name) ? 'failed' : 'alive',
  }));
};
const lastLine = ({ exitCode, error }: { exitCode: number; error: string }) => [
  exitCode,
  error.trimEnd().split('\n').at(-1),
];

describe('a line that runs once for several hosts', () => {
  const once = ['switch', '--tag', 'tier=web', '--once', '0a677880', '--yes'];
  const tagHosts = (...names: readonly string[]): void => {
    api.harness.members = api.harness.members.map((one) => ({
      ...one,
      tags: { ...one.tags, tier: names.includes(one.name) ? 'web' : 'db' },
    }));
  };
  const switchWithout = async (name: string): Promise<void> => {
    setOffline(name);
    expect((await fleet(...once)).exitCode).toBe(7);
    setOffline();
  };
  beforeEach(() => {
    for (const { folder } of agents.values()) folder.write('etc/crontab', report);
    tagHosts('web1', 'web2');
  });

  it.each([
    ['web2', once, 'web1-report'],
    ['web1', once, 'web2-report'],
    ['web2', ['switch', 'web2', '--yes'], 'web1-report'],
  ])('%s was offline, and joins the existing job with %j', async (late, args, job) => {
    await switchWithout(late);
    expect(await problems()).toEqual([`${job} runs_twice`]);
    expect(lastLine(await fleet('status'))).toEqual([8, `Error: check these hosts: ${late} (lines run twice)`]);
    expect((await fleet(...args)).exitCode).toBe(0);
    expect([enabled(), api.harness.state.job(job).tags]).toEqual([[job], { tier: 'web:1' }]);
    expect(agent(late).read('etc/crontab')).toMatch(/^#carillon/);
    expect([await problems(), (await fleet('status')).exitCode]).toEqual([[], 0]);
    expect((await fleet('undo', late, '--yes')).error).toContain('Also select');
  });

  it.each(['web1', 'web2'])('stays shared if the crontab of %s is written again', async (name) => {
    await fleet(...once);
    agent(name).folder.write('etc/crontab', report);
    expect(await problems()).toEqual(['web1-report runs_twice']);
    expect((await fleet('switch', name, '--yes')).exitCode).toBe(0);
    expect([enabled(), api.harness.state.job('web1-report').tags]).toEqual([['web1-report'], { tier: 'web:1' }]);
  });

  it('stays disabled if a user has disabled its job before the second host joins', async () => {
    await switchWithout('web2');
    recordChanges();
    api.harness.send('POST', '/v1/jobs/web1-report/toggle');
    expect([(await fleet(...once)).exitCode, enabled()]).toEqual([0, []]);
  });

  it('does not include a host without the tag', async () => {
    tagHosts('web1');
    await fleet(...once);
    expect(await problems()).toEqual([]);
    await fleet('switch', 'web2', '--yes');
    expect(enabled()).toEqual(['web1-report', 'web2-report']);
  });

  it('is refused if one of the hosts already has its own job for the line', async () => {
    await fleet('switch', 'web1', '--yes');
    expect(lastLine(await fleet(...once))).toEqual([3, expect.stringMatching(/fleet undo' for: web1$/)]);
    expect([enabled(), agent('web2').read('etc/crontab')]).toEqual([['web1-report'], report]);
  });
});

describe('the exit code of carillon fleet', () => {
  beforeEach(() => {
    for (const { folder } of agents.values()) folder.write('etc/crontab', report);
  });

  it('is 7 if a host is offline, and the last line names the host', async () => {
    setOffline('web2');
    const repeat = 'Repeat the command for: web2 (offline)';
    expect(lastLine(await fleet('switch', '--all', '--yes'))).toEqual([7, `Error: 1 host not switched. ${repeat}`]);
    expect(enabled()).toEqual(['web1-report']);
    expect(lastLine(await fleet('status'))).toEqual([7, 'Error: check these hosts: web2 (offline)']);
    for (const _ of ['first', 'repeated'])
      expect(lastLine(await fleet('undo', '--all', '--yes'))).toEqual([
        7,
        `Error: 1 host not returned to cron. ${repeat}`,
      ]);
    expect(enabled()).toEqual([]);
  });

  it('is 7 if a host that was selected by name does not manage crontabs', async () => {
    expect(lastLine(await fleet('switch', 'web1', 'n0', '--yes'))).toEqual([
      7,
      expect.stringMatching(/n0 \(manage-crontabs not set\)$/),
    ]);
  });

  it('is 8 if status finds lines that run twice or nowhere, also with --json', async () => {
    await fleet('switch', '--all', '--yes');
    expect((await fleet('status')).exitCode).toBe(0);
    agent('web1').folder.write('etc/crontab', report);
    api.harness.send('DELETE', '/v1/jobs/web2-report');
    const status = await fleet('status', '--json');
    expect(lastLine(status)).toEqual([8, 'Error: check these hosts: web1 (lines run twice), web2 (lines run nowhere)']);
    expect(JSON.parse(status.out).hosts).toHaveLength(3);
  });
});

describe('a crontab with Windows line endings', () => {
  const reasons = async (): Promise<readonly string[]> =>
    JSON.parse((await fleet('plan', 'web1', '--json')).out).lines.map(
      (line: { state: string; reason: string }) => `${line.state} ${line.reason}`,
    );

  it.each([
    ['etc/cron.d/shop', '0 1 * * * root /srv/a.sh\r\n'],
    ['var/spool/cron/crontabs/ann', '@daily /srv/a.sh >/dev/null 2>&1\r\n'],
  ])('the line in %s is dead, and stays in cron', async (path, line) => {
    agent('web1').folder.write(path, line);
    expect(await reasons()).toEqual([expect.stringMatching(/^dead it ends with CR LF/)]);
    await fleet('switch', 'web1', '--yes');
    expect([api.names(), agent('web1').read(path)]).toEqual([[], line]);
  });

  it('a CR in a comment is harmless, but one in an empty line makes cron ignore the file', async () => {
    const text = '# Shop\r\n0 1 * * * root /srv/a.sh # nightly\r\n';
    agent('web1').folder.write('etc/cron.d/shop', text);
    expect(await reasons()).toEqual(['ready ']);
    agent('web1').folder.write('etc/cron.d/shop', `${text}\r\n`);
    expect(await reasons()).toEqual(['ignored the empty line 3 ends with CR LF, as on Windows']);
  });

  it('--machine does not import the line, and --switch refuses to enable an earlier job of it', async () => {
    const { folder } = agent('web1');
    const machine = ['jobs', 'import', '--machine', '--root', folder.path, '--host', 'web1'];
    folder.write('etc/cron.d/shop', report);
    await api.cli(['jobs', 'apply', '-f', '-'], undefined, folder.path, (await api.cli(machine)).out);
    folder.write('etc/cron.d/shop', report.replace('\n', '\r\n'));
    expect((await api.cli(machine)).error).toMatch(/NOT IMPORTED, line 1: .*it ends with CR LF/);
    expect(lastLine(await api.cli([...machine, '--switch', '--yes']))).toEqual([
      3,
      expect.stringContaining('line 1: it ends with CR LF'),
    ]);
    expect(enabled()).toEqual([]);
  });
});

describe('passwords in crontabs', () => {
  const crontab = `PGPASSWORD=Tiger99
DATABASE_URL=postgres://ann:Tiger99@db1/shop
API_KEY=Tiger99,Tiger99
FOLDER=/backup
# OLD_TOKEN=Tiger99
0 1 * * * root sqlplus scott/Tiger99@orcl
0 2 * * * root mongodump -p Tiger99
0 3 * * * root curl https://example.com/cron.php?key=Tiger99
0 4 * * * root kinit%Tiger99
`;
  const read = (name: string) => JSON.parse(String(api.harness.send('GET', `/v1/jobs/${name}`).body));
  const save = (job: object) => api.harness.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  const configOf = (name: string) => api.harness.state.job(name).executorConfig;
  beforeEach(() => agent('web1').folder.write('etc/crontab', crontab));

  it('plan reports the variables, and shows no password', async () => {
    const { out } = await fleet('plan', '--full');
    expect(out.match(/(?<=the variable )\w+(?= seems to contain a password)/g)).toEqual([
      'PGPASSWORD',
      'DATABASE_URL',
      'API_KEY',
    ]);
    expect(out).toContain('Contain a password: 4 lines');
    expect(out).toContain('sqlplus scott/***@orcl');
  });

  it('the jobs have the passwords, but viewers cannot read them', async () => {
    recordChanges();
    await fleet('switch', 'web1', '--yes');
    expect(api.names()).toEqual(['web1-example-com-cron', 'web1-kinit', 'web1-mongodump', 'web1-sqlplus']);
    expect(configOf('web1-sqlplus')?.env).toContain('PGPASSWORD=Tiger99');
    expect(read('web1-sqlplus').executor_config).toMatchObject({
      command: 'export API_KEY=***; sqlplus scott/***@orcl',
      env: expect.stringContaining('PGPASSWORD=***,DATABASE_URL=postgres://ann:***@db1/shop,FOLDER=/backup'),
    });
    const job = read('web1-mongodump');
    save({ ...job, executor_config: { ...job.executor_config, command: 'mongodump -p Tiger99b' } });
    api.harness.send('DELETE', '/v1/jobs/web1-example-com-cron');
    const created = api.harness.send('POST', '/v1/tokens', { body: '{"name":"viewer","role":"viewer"}' });
    const headers = { authorization: `Bearer ${JSON.parse(String(created.body)).token}` };
    api.harness.asksForTokens = true;
    for (const target of [
      'jobs',
      'jobs/web1-kinit',
      'jobs/web1-mongodump/changes',
      'jobs/web1-example-com-cron/changes',
      'job-changes',
    ]) {
      const answer = await fetch(`${api.url}/v1/${target}`, { headers });
      expect(answer.status, target).toBe(200);
      expect(await answer.text(), target).not.toMatch(new RegExp(`tiger99|${btoa('Tiger9')}`, 'i'));
    }
    expect(api.harness.send('GET', '/v1/jobs?secrets=shown', { headers }).status).toBe(403);
  });

  it('a job that is edited keeps its hidden passwords, and a copy is refused', async () => {
    await fleet('switch', 'web1', '--yes');
    const before = configOf('web1-kinit');
    expect(save({ ...read('web1-kinit'), retries: 2 }).status).toBe(201);
    expect(configOf('web1-kinit')).toEqual(before);
    const job = read('web1-mongodump');
    expect(save({ ...job, name: 'copy' }).status).toBe(400);
    expect(save({ ...job, name: 'copy', metadata: null }).status).toBe(400);
    save({ ...job, metadata: null, executor_config: { command: '/srv/dump.sh --all -p ***' } });
    expect(configOf('web1-mongodump')?.command).toBe('/srv/dump.sh --all -p Tiger99');
  });

  it('a job with a name from an earlier release stays the job of its line', async () => {
    agent('web1').folder.write('etc/crontab', '0 1 * * * root sqlplus scott/Tiger99@orcl\n');
    const [job] = JSON.parse(await (await fetch(`${api.url}/v1/crontabs/web1/jobs`)).text());
    save({ ...job, name: 'web1-sqlplus-tiger99-orcl' });
    const imported = await api.cli([
      'jobs',
      'import',
      '--machine',
      '--root',
      agent('web1').folder.path,
      '--host',
      'web1',
    ]);
    expect((await api.cli(['jobs', 'apply', '-f', '-'], undefined, '/', imported.out)).out).toContain('0 to create');
    await fleet('switch', 'web1', '--yes');
    expect([api.names(), enabled()]).toEqual([['web1-sqlplus-tiger99-orcl'], ['web1-sqlplus-tiger99-orcl']]);
  });
});

it('if the connection is lost, the hosts that were already changed are still reported', async () => {
  const nothing = (): void => undefined;
  const output = { out: nothing, outBytes: () => Promise.resolve(), error: nothing, protectFile: nothing };
  const lost = new ConnectionFailedError(new URL(api.url), new Error('closed'));
  const results = await moveEach(['web1', 'web2', 'web3'], { output, terminal: noTerminal }, (node) =>
    node === 'web2' ? Promise.reject(lost) : Promise.resolve({ node, lines: 1, problem: '' }),
  );
  expect(results.map(({ node, lines }) => `${node} ${lines}`).sort()).toEqual(['web1 1', 'web2 0', 'web3 1']);
  expect(results.find(({ node }) => node === 'web2')?.problem).toContain("can't connect to");
});

it('a half-written crontab is restored without a restart of the agent', async () => {
  const { folder } = agent('web1');
  folder.write('etc/crontab', report);
  await fleet('switch', 'web1', '--yes');
  const comment = agent('web1').read('etc/crontab');
  // The disk was so full that neither the new nor the previous version could be written.
  const unfinished = { path: '/etc/crontab', before: btoa(comment), after: btoa(report) };
  folder.write('var/backups/carillon/unfinished.json', JSON.stringify([unfinished]));
  folder.write('etc/crontab', '');
  await problems();
  expect(agent('web1').read('etc/crontab')).toBe(comment);
});

describe('a move of crontab lines that is interrupted', () => {
  /** Lets the leader look for interrupted moves for a while. */
  const recover = async (): Promise<void> => {
    for (let second = 0; second < 8; second += 1) {
      api.harness.state.nowMs = wallMs(api.harness.state.nowMs + 1_000);
      api.harness.lookAtHosts();
      await new Promise((resume) => setTimeout(resume, 0));
    }
  };
  /** The host or the connection fails before or after the agent changes the crontab. */
  const interrupt = (when: 'before' | 'after'): (() => void) => {
    const ask = api.harness.askAgent;
    api.harness.askAgent = (node, message, done) => {
      const isMove =
        typeof message === 'object' && message !== null && 'type' in message && message.type === 'moveLines';
      if (!isMove) ask(node, message, done);
      else if (when === 'before') done({ ok: false, reason: 'dead' });
      else ask(node, message, () => done({ ok: false, reason: 'dead' }));
    };
    return () => {
      api.harness.askAgent = ask;
    };
  };
  const runsIn = (): readonly [cron: boolean, carillon: boolean] => [
    !agent('web1').read('etc/crontab').startsWith('#carillon'),
    enabled().length === 1,
  ];

  beforeEach(() => agent('web1').folder.write('etc/crontab', report));

  it.each(['before', 'after'] as const)('is completed if the host fails %s its crontab is changed', async (when) => {
    const repair = interrupt(when);
    expect((await fleet('switch', 'web1', '--yes')).error).toContain("web1: the node doesn't respond");
    expect(runsIn()).toEqual([when === 'before', false]);
    expect((await fleet('status', 'web1')).out).toContain('switch not complete');
    expect(await problems()).toEqual(when === 'before' ? [] : ['web1-report never_runs']);
    repair();
    agent('web1').restart();
    await recover();
    expect(runsIn()).toEqual([false, true]);

    const repairAgain = interrupt(when);
    await fleet('undo', 'web1', '--yes');
    expect(runsIn()).toEqual([when === 'after', false]);
    repairAgain();
    await recover();
    expect(runsIn()).toEqual([true, false]);
  });
});
