import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needsFeature } from '../support/processes/programs.ts';
import { blocksOf } from '../support/repository/document-examples.ts';
import { readText } from '../support/repository/source-tree.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import type { ShownAttempt } from './support/dkron-client.ts';
import { Guest, patience, serverAddress } from './support/host/guest.ts';
import { asRoot, latestLog, PackagedNode, quoted, settingsFile } from './support/host/packaged-node.ts';
import { fireTimer } from './support/host/timers.ts';
import { call } from './support/outbound.ts';

const inGuest = {
  ...needsFeature('the guest of npm run campaign host', 'HOST_IMAGE' in process.env),
  timeout: 3_600_000,
};

/** A command that prints numbered lines, also to the file `NAME.lines`, until the file `NAME.end` exists. */
const counting = (name: string): string =>
  `cd /srv/case; n=0; until n=$((n + 1)); echo "line $n"; echo "line $n" >>${name}.lines; [ -e ${name}.end ]; do sleep 2; done; exit 3`;

/** Ends a job that runs `counting`. It must have run once, and have all its lines and its exit code. */
async function expectCompleted(node: PackagedNode, name: string): Promise<void> {
  await node.guest.sh(`touch ${name}.end`);
  const results = await node.results(name);
  expect(results).toMatchObject([{ output: `exit status 3\n${await node.guest.sh(`cat ${name}.lines`)}\n` }]);
  expect(await node.guest.sh(`wc -l <${name}.starts`)).toBe('1');
}

async function killNode(node: PackagedNode): Promise<void> {
  const pid = await node.pid();
  await node.guest.sh(`kill -KILL ${pid}`);
  await node.untilReady(pid);
}

describe('an agent', inGuest, () => {
  const current = PackagedNode.forSuite(
    'agent',
    `printf 'data-dir: /srv/other\\ndrain-timeout: 5s\\n' >>${settingsFile}`,
  );

  async function carillon(...args: readonly string[]): Promise<string> {
    const server = current().server!;
    const { code, out, error } = await run(server, server.dataDir, args);
    expect(code, error).toBe(0);
    return out;
  }

  async function becomeRoot(): Promise<void> {
    if ((await current().guest.sh('systemctl show -P User carillon')) === 'root') return;
    await current().guest.sh(asRoot);
    await current().restart();
  }

  it('has its name in ps and the journal, and logs text with levels', async () => {
    const node = current();
    expect(await node.guest.sh(`ps -o comm= ${await node.pid()}`)).toBe('carillon');
    expect(await node.guest.sh('journalctl -t carillon -o cat')).toMatch(/^nodeStarted/m);
    const warnings = await node.guest.sh('journalctl -t carillon -p warning -o cat');
    expect(warnings).toContain(`WARN ignoring the key data-dir in ${settingsFile}, because --data-dir overrides it`);
    expect(warnings).not.toContain('nodeStarted');
  });

  it('is protected when memory runs out, unlike its jobs', async () => {
    const node = current();
    const pid = await node.pid();
    const hog = `perl -e '$m = "x"; $m x= 60e6; mkdir "/srv/case/hog.$$"; sleep 1 until -e "/srv/case/hogs.end"'`;
    const waits = 'for pid in $pids; do wait $pid || code=$?; done; exit $code';
    await node.start('hogs', `for n in 1 2 3; do ${hog} & pids="$pids $!"; done; ${waits}`);
    await node.guest.until('set hog.*; [ $# = 3 ]');
    expect(await node.guest.sh('cat /proc/$(cat hogs.starts)/oom_score_adj')).toBe('0');
    expect(await node.guest.sh('ps -o oomadj= -C carillon,carillon-keeper')).toMatch(/^-900\s+-900$/);
    // If the memory were really used up, the guest would thrash for minutes before the kernel chooses.
    await node.guest.sh('echo f >/proc/sysrq-trigger');
    await node.guest.until('dmesg | grep "Killed process"');
    expect(await node.guest.sh('touch hogs.end; dmesg | grep "Killed process"')).toContain('(perl)');
    expect(await node.pid()).toBe(pid);
    expect(await node.results('hogs')).toMatchObject([{ success: false, output: expect.stringContaining('memory') }]);
  });

  it('restarts beside a long job, and keeps its whole output', async () => {
    const node = current();
    const half = 'yes 123456789 | head -c 8000000';
    await node.start('long', `echo warning; ${half}; until [ -e /srv/case/long.end ]; do sleep 2; done; ${half}`);
    await node.restart();
    await node.start('next', 'touch /srv/case/long.end');
    expect((await node.results('long')).map(({ success }) => success)).toEqual([true]);
    expect((await carillon('logs', '--full', 'long')) === `warning\n${'123456789\n'.repeat(1_600_000)}`).toBe(true);
  });

  it('is killed, and its jobs and their daemons continue', async () => {
    const node = current();
    await node.start('daemon', 'setsid -f sleep 7777 >/dev/null 2>&1');
    await node.results('daemon');
    await node.start('survivor', counting('survivor'), { concurrency: 'forbid' });
    await killNode(node);
    await expectCompleted(node, 'survivor');
    expect(await node.guest.sh('pgrep -cxf "sleep 7777"')).toBe('1');
  });

  it('is stopped, and waits for the drain-timeout of its file', async () => {
    const node = current();
    await node.start('drained', 'sleep 240');
    await node.guest.sh('systemctl stop carillon');
    await node.guest.until('! pgrep -x carillon-keeper');
    await node.guest.sh(`sed -i /^drain-timeout/d ${settingsFile}; ${asRoot}`);
    await node.restart();
    expect(await node.results('drained')).toMatchObject([{ success: false, output: expect.stringMatching(/shut/) }]);
  });

  it("as root, leaves the jobs' folder to its owner, and starts the jobs of others in their homes", async () => {
    const node = current();
    await becomeRoot();
    await node.start('ann', 'find /tmp -maxdepth 0; pwd; cat /proc/self/oom_score_adj', {}, { su: 'ann' });
    expect(await node.results('ann')).toMatchObject([{ success: true, output: '/tmp\n/home/ann\n0\n' }]);
    expect(await node.guest.sh('stat -c %U /var/lib/carillon-jobs')).toBe('carillon');
  });

  it('gives an imported line the same limit of open files as cron', async () => {
    const node = current();
    await becomeRoot();
    const jobs = await node.guest.sh(`echo 'ann - nofile 100000' >/etc/security/limits.d/ann.conf
      printf 'MAILTO=""\\n* * * * * ann ulimit -n | tee /srv/case/files\\n' >/etc/cron.d/shop
      carillon jobs import --machine 2>/dev/null`);
    await node.guest.until('grep -x 100000 files; rm /etc/cron.d/shop');
    writeFileSync(path.join(node.server!.dataDir, 'jobs.yaml'), jobs);
    await carillon('jobs', 'apply', '-f', 'jobs.yaml', '--yes');
    const all = await node.api<{ name: string }[]>('GET', '/v1/jobs');
    const { name } = all.find((job) => JSON.stringify(job).includes('/srv/case/files'))!;
    await carillon('jobs', 'enable', name);
    await node.api('POST', `/v1/jobs/${name}/run`);
    const [result] = await node.results(name);
    await carillon('jobs', 'disable', name);
    expect(result?.output).toBe('100000\n');
  });

  it('only waits briefly at a reboot, and records the result', async () => {
    const node = current();
    await node.start('rebooted', 'echo before; sleep 240');
    await node.guest.sh(
      'touch /run/first-boot; systemd-run --on-active=1 --timer-property=AccuracySec=1s systemctl reboot',
    );
    const results = await node.results('rebooted');
    await node.guest.until('[ ! -e /run/first-boot ]');
    await node.untilReady();
    expect(results).toMatchObject([{ success: false, output: expect.stringMatching(/shut/) }]);
    expect(await node.guest.sh('journalctl -b -1 -t carillon')).toContain('the host is shutting down');
  });

  it('is removed after a crash, which ends its keeper, and shows the way back to cron', async () => {
    const node = current();
    await node.start('left', 'sleep 3000');
    const printed = await node.guest.sh(`echo '#carillon 1a2b3c4d# * * * * * touch /srv/case/back' | crontab -u ann -
      mkdir -p /run/systemd/system/carillon.service.d
      printf '[Service]\\nRestart=no\\n' >/run/systemd/system/carillon.service.d/crash.conf
      systemctl daemon-reload
      kill -KILL ${await node.pid()}
      pgrep -x carillon-keeper
      dpkg --remove carillon`);
    expect(await node.guest.sh('pgrep -x carillon-keeper || pgrep -xf "sleep 3000" || ls /usr/lib')).not.toMatch(
      /^\d+$|carillon/m,
    );
    expect(printed).toMatch(/WARNING: CRON DOES NOT RUN.*crontabs\/ann/s);
    await node.guest.sh(printed.match(/^ {2}sed .*/gm)!.join('\n'));
    await node.guest.until('[ -e back ]');
  });

  it('is upgraded by its own job with the RPM package', async () => {
    const node = current();
    // The names of Debian's libraries are unknown to rpm.
    const install = 'rpm --dbpath /var/lib/rpm --upgrade --force --nodeps --nodigest --nofiledigest /opt/carillon.rpm';
    await node.guest.sh(`dpkg --remove carillon; ${install}; ${asRoot}`);
    await node.restart();
    const pid = await node.pid();
    await node.start('rpm', `${install} || exit; while [ -d /proc/${pid} ]; do sleep 2; done`);
    expect(await node.results('rpm')).toMatchObject([{ success: true }]);
    await node.guest.sh('rpm --dbpath /var/lib/rpm --erase --nodeps carillon; [ ! -e /usr/lib/carillon ]');
    await node.guest.until('! pgrep carillon');
  });
});

describe('the keeper of a service without a running node', inGuest, () => {
  const current = PackagedNode.forSuite('agent', asRoot);
  const dropIn = '/etc/systemd/system/carillon.service.d/case.conf';
  const useDropIn = (lines: string): string => `printf '[Service]\\n${lines}\\n' >${dropIn}; systemctl daemon-reload`;
  const removeDropIn = `rm ${dropIn}; systemctl daemon-reload`;

  /** Starts a job that needs some seconds to clean up after TERM, and then exits with 0. */
  async function startPolite(name: string): Promise<void> {
    const cleanUp = `sleep 3; systemctl is-active network-online.target >/srv/case/${name}.cleaned; exit 0`;
    await current().start(name, `trap '${cleanUp}' TERM; touch /srv/case/${name}.armed; while :; do sleep 2; done`);
    await current().guest.until(`[ -e ${name}.armed ]`);
  }

  async function expectEndedInOrder(name: string): Promise<void> {
    const node = current();
    await node.untilReady();
    expect(await node.guest.sh(`cat ${name}.cleaned`)).toBe('active');
    const isReported = async () => (await node.results(name))[0]?.output?.includes('shut down') === true;
    await waitUntil(isReported, { what: `the result of ${name} has arrived`, ...patience });
    expect(await node.results(name)).toMatchObject([{ success: false }]);
  }

  it('continues after a failed restart, and ends when the service is stopped', async () => {
    const { guest } = current();
    await startPolite('failed');
    await guest.sh(`${useDropIn('ExecStartPre=/bin/false\\nRestart=no')}; ! systemctl restart carillon`);
    await guest.sh('[ -d /proc/$(cat failed.starts) ]; systemctl stop carillon');
    await guest.until('! pgrep -x carillon-keeper');
    await guest.sh(`${removeDropIn}; systemctl start carillon`);
    await expectEndedInOrder('failed');
  });

  it('continues after a crash, and ends when the service is stopped during a restart', async () => {
    const { guest } = current();
    await startPolite('during');
    await killNode(current());
    await guest.sh('[ -d /proc/$(cat during.starts) ]');
    await guest.sh(`${useDropIn('ExecStartPre=/bin/sleep 3000')}; systemctl --no-block restart carillon`);
    await guest.until('[ "$(systemctl show -P SubState carillon)" = start-pre ] && pgrep -xf "/bin/sleep 3000"');
    await guest.sh('systemctl stop carillon');
    await guest.until('! pgrep -x carillon-keeper');
    await guest.sh(`${removeDropIn}; systemctl start carillon`);
    await expectEndedInOrder('during');
  });

  it('continues if the configuration has a typo at an upgrade, and ends at a reboot right after the next one', async () => {
    const node = current();
    const { guest } = node;
    await startPolite('rebooted');
    const pid = await node.pid();
    const printed = await guest.sh(`echo 'tags: [' >>${settingsFile}; dpkg --install /opt/newer.deb`);
    expect(printed).toMatch(/carillon\.yml.*WAS NOT RESTARTED/s);
    expect([await guest.sh('systemctl list-jobs --no-legend'), await node.pid()]).toEqual(['', pid]);
    await guest.sh(`sed -i '$d' ${settingsFile}; touch /run/first-boot
      systemd-run -E DPKG_MAINTSCRIPT_PACKAGE=carillon -E DPKG_MAINTSCRIPT_NAME=postinst \\
        sh -c '/var/lib/dpkg/info/carillon.postinst configure 0.10.0 && systemctl reboot'`);
    await guest.until('[ ! -e /run/first-boot ]');
    await expectEndedInOrder('rebooted');
  });

  it('is warned of if a drop-in has PrivateTmp', async () => {
    const node = current();
    await node.guest.sh(useDropIn('PrivateTmp=yes'));
    await node.restart();
    expect(await node.guest.sh(latestLog)).toContain('PrivateTmp=yes');
    expect(await node.guest.sh(`carillon check-restart ${await node.pid()}`)).toContain('PrivateTmp=yes');
  });
});

describe('a single server', inGuest, () => {
  const current = PackagedNode.forSuite('server');

  it('starts at the first attempt, however slow the host is', async () => {
    expect(await current().guest.sh('systemctl show -P NRestarts carillon')).toBe('0');
  });

  it('can be reloaded after step 2 of the move from cron', async () => {
    const node = current();
    await node.api('PUT', '/v1/secrets/db', { value: 'correct horse' });
    const [, step = ''] = /\*\*2\..*?```sh\n(.*?)until/s.exec(
      readFileSync('docs/migrate/from-cron-on-hosts.md', 'utf8'),
    )!;
    await node.guest.sh(step);
    await node.untilReady();
    await node.guest.sh('systemctl reload carillon');
    await node.guest.until(`${latestLog} | grep reloaded`);
    await node.start('secret', 'id -un; printf %s "$DB" | wc -c', { env_secrets: { DB: 'db' } });
    expect(await node.results('secret')).toMatchObject([{ output: 'root\n13\n' }]);
    expect(await node.guest.sh('journalctl -t carillon')).not.toContain('EACCES');
  });

  it('says so if the host no longer has its IP address', async () => {
    const { guest } = current();
    const keys = `bind-addr: 10.0.2.99\\nencrypt: ${Buffer.alloc(32, 9).toString('base64')}\\n`;
    await guest.sh(`printf '${keys}' >>${settingsFile}; systemctl restart carillon`);
    await guest.until('journalctl -t carillon -p err | grep "stopped with exit code"');
    expect(await guest.sh('journalctl -t carillon -p err')).toContain("this host doesn't have this IP address");
  });
});

describe.each(['agent', 'server'] as const)('patch night of one %s', inGuest, (role) => {
  const current = PackagedNode.forSuite(role, asRoot);

  it('a backup outlives an upgrade by another job and a crash, and no minute is missed', async () => {
    const node = current();
    const { guest } = node;
    await node.define('tick', 'date +%s -d "$CARILLON_SCHEDULED_AT" >>/srv/case/ticks', { schedule: '0 * * * * *' });
    // It is due again each minute, so `forbid` is tested throughout.
    const defineBackup = (schedule: string) =>
      node.define('backup', `echo $$ >>/srv/case/backup.starts; ${counting('backup')}`, {
        schedule,
        concurrency: 'forbid',
      });
    await defineBackup('0 * * * * *');
    await node.define('verify', 'echo verified', { schedule: '', after: { jobs: ['backup'], on: 'end' } });
    await guest.until('[ -s ticks -a -s backup.starts ]');

    const pid = await node.pid();
    // Like a longer list of packages, the job goes on after the old node has ended.
    await node.start('patch', `apt-get install -y /opt/newer.deb || exit; while [ -d /proc/${pid} ]; do sleep 2; done`);
    await node.untilReady(pid);
    expect(await node.results('patch')).toMatchObject([{ success: true }]);
    expect(await guest.sh('dpkg --audit')).toBe('');
    await guest.sh(
      `sh -c ${quoted(readFileSync('src/packaging/ansible/roles/carillon/files/await-version.sh', 'utf8'))}`,
    );
    const members = await node.api<{ Name: string; Tags: { version: string } }[]>('GET', '/v1/members');
    expect(members.find(({ Name }) => Name === 'web1')?.Tags.version).toBe(
      await guest.sh('dpkg-deb -f /opt/newer.deb Version'),
    );

    await guest.until(`[ "$(tail -n 1 ticks)" -gt ${await guest.sh('date +%s')} ]`);
    const ticks = (await guest.sh('sort ticks')).split('\n').map(Number);
    expect(ticks).toEqual(ticks.map((_, minute) => ticks[0]! + 60 * minute));

    await killNode(node);
    await defineBackup('@manually');
    await expectCompleted(node, 'backup');
    expect(await node.results('verify')).toMatchObject([{ success: true, output: 'verified\n' }]);
    await guest.until('[ "$(pgrep -cx carillon-keeper)" -le 1 ]');
    expect(await guest.sh('journalctl -t carillon')).not.toMatch(/actorFailed|can't outlive|Cannot find module/);
  });
});

describe('an installation from before the folder for jobs, whose data directory was emptied', inGuest, () => {
  const current = PackagedNode.forSuite(
    'server',
    'rm /etc/systemd/system/carillon.service.d/10-job-directory.conf; systemctl daemon-reload',
  );

  it('starts jobs in a folder beside the data', async () => {
    const node = current();
    await node.start('place', 'touch file; pwd');
    expect(await node.results('place')).toMatchObject([{ success: true, output: '/var/lib/carillon.jobs\n' }]);
  });
});

describe('the recipes for systemd timers', inGuest, () => {
  const [watcher = '', heartbeat = '', pings = ''] = [...blocksOf(readText('docs/migrate/from-systemd-timers.md'))].map(
    ({ text }) => text,
  );
  let guest: Guest;
  let server: NodeProcess;
  beforeAll(async () => {
    const [port = 0] = await freePorts(1);
    const flags = [fewThreads, `--inbound-addr=127.0.0.1:${port}`, `--inbound-url=http://${serverAddress}`];
    server = await NodeProcess.start({ flags, servesWithinMs: patience.deadlineMs });
    guest = new Guest(process.env.HOST_IMAGE ?? '');
    await guest.boot(port);
    await guest.until('systemctl is-active dbus.socket');
  }, 2 * patience.deadlineMs);
  afterAll(async () => {
    await guest.dispose();
    await server.dispose();
  });

  async function carillon(...args: readonly string[]): Promise<string> {
    const { code, out, error } = await run(server, server.dataDir, args);
    expect(code, error).toBe(0);
    return out.trim();
  }

  async function apply(text: string): Promise<void> {
    writeFileSync(path.join(server.dataDir, 'recipe.yaml'), text);
    await carillon('apply', 'recipe.yaml', '--yes');
  }

  it("the job for all timers only fails while a timer's service has failed", async () => {
    await apply(watcher);
    const job = await call<{ executor_config: { command: string } }>(server, 'GET', '/v1/jobs/timers');
    await guest.sh(`printf %s ${quoted(job.executor_config.command)} >timers.sh`);
    // Like the jobs of the packaged node, the script runs in a service, without root and without a login session.
    const watch = (): Promise<string> =>
      guest.sh('systemd-run --quiet --collect --pipe -p User=nobody sh /srv/case/timers.sh && echo 0 || echo $?');
    await guest.sh("systemctl stop '*.timer'");
    expect(await watch()).toBe('0');
    await fireTimer(guest, 'fine', 'ExecStart=true');
    await guest.sh('systemd-run --quiet --wait --unit=no-timer false || systemctl is-failed no-timer');
    expect(await watch()).toBe('0');
    await fireTimer(guest, 'dump', 'ExecStart=test -e /srv/case/repaired');
    expect(await watch()).toBe('dump.service has failed: see journalctl -u dump.service\n1');
    await guest.sh('touch repaired; systemctl start dump.service');
    expect(await watch()).toBe('0');
  });

  it.each([
    { name: 'succeeds', settings: 'ExecStart=true', success: true },
    { name: 'fails', settings: 'ExecStart=false', success: false },
    { name: 'is-killed', settings: "ExecStart=sh -c 'kill -KILL $$$$'", success: false },
    { name: 'has-a-sandbox', settings: 'DynamicUser=yes\nExecStart=true', success: true },
  ])('the heartbeat gets the start and the result of a service that $name', async ({ name, settings, success }) => {
    await apply(heartbeat.replace('name: host-backup', `name: ${name}`));
    const [url = ''] = (await carillon('jobs', 'url', name)).split('\n');
    await fireTimer(guest, name, settings, pings.replaceAll('URL', url));
    const attempts = await call<ShownAttempt[]>(server, 'GET', `/v1/jobs/${name}/executions`);
    expect(attempts).toMatchObject([{ success }]);
    // Without the first ping, the run would begin and end at the same time.
    expect(attempts.map((one) => Date.parse(one.finished_at) > Date.parse(one.started_at))).toEqual([true]);
  });

  it('the service still runs if its pings fail', async () => {
    const settings = 'PrivateNetwork=yes\nExecStart=touch /srv/case/offline.ran';
    await fireTimer(guest, 'offline', settings, pings.replaceAll('URL', `http://${serverAddress}/ping/none`));
    expect(await guest.sh('ls offline.ran; systemctl show -P Result offline.service')).toBe('offline.ran\nsuccess');
  });
});
