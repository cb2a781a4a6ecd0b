import { expect, it } from 'vitest';
import { fewThreads, type NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { CronHost, type HostCommand } from './support/cron-host.ts';
import { Fleet } from './support/fleet/fleet.ts';

/**
 * Number of hosts besides the server. `npm run campaign cron -- --fleet` uses three, and kills the server during the
 * switch.
 */
const HOSTS = Number(process.env.FLEET_HOSTS ?? 1);
const names = Array.from({ length: HOSTS }, (_, index) => `web${index + 1}`);

/** Records who has started a line, and in which minute. */
const note = `#!/bin/sh
minute=$(echo "\${CARILLON_SCHEDULED_AT:-}" | cut -c12-16)
echo "\${CARILLON_JOB_NAME:+job }\${minute:-cron $(date -u +%H:%M)}" >>/var/notes/$1
`;
const lines = ['1', '2'];
const crontab = '* * * * * root /etc/note 1\n* * * * * root /etc/gone\n';

interface Run {
  readonly by: string;
  readonly minute: string;
}

const runsOf = (host: CronHost, line: string): readonly Run[] =>
  [...host.read(`/var/notes/${line}`).matchAll(/^(cron|job) (\d\d:\d\d)$/gm)].map(([, by = '', minute = '']) => ({
    by,
    minute,
  }));

const minuteOf = (ms: number): string => new Date(ms).toISOString().slice(11, 16);

/** Waits for the next full minute, until all lines were run in this minute by cron or by jobs. Returns the minute. */
async function nextMinute(hosts: readonly CronHost[], by: 'cron' | 'job'): Promise<string> {
  const minute = minuteOf(Math.ceil((Date.now() + 1_000) / 60_000) * 60_000);
  const missing = (): readonly string[] =>
    hosts.flatMap((host) =>
      lines.flatMap((line) =>
        runsOf(host, line).some((run) => run.minute === minute && run.by === by) ? [] : [`${host.name} ${line}`],
      ),
    );
  await waitUntil(() => missing().length === 0, {
    what: `all lines are run by ${by} at ${minute}`,
    deadlineMs: 120_000,
    intervalMs: 500,
    seen: () => missing().join(', '),
  });
  return minute;
}

it('the crontabs of a fleet can be moved with one command and back, and no line is lost or runs twice', {
  ...needs('busybox', 'cron', 'ip'),
  timeout: 900_000,
}, async ({ skip }) => {
  const fleet = await Fleet.prepare(['s1', ...names]);
  if (typeof fleet === 'string') return skip(fleet);
  try {
    const hosts = await Promise.all(names.map((name) => CronHost.start(fleet.network, name)));
    const flags = [fewThreads, '--profile=local'];
    const server = await fleet.add({ name: 's1', flags });
    const agents: NodeProcess[] = [];
    for (const host of hosts) {
      host.write('/etc/note', note, 0o755);
      host.write('/etc/crontab', crontab);
      host.write('/var/spool/cron/crontabs/root', '* * * * * /etc/note 2\n', 0o600);
      host.startCron();
      const join = `--retry-join=${server.gossipAddress}`;
      const own = { name: host.name, startedBy: host.startedBy, isAgent: true };
      agents.push(await fleet.add({ ...own, flags: [...flags, join, '--manage-crontabs'] }));
    }
    const [first] = hosts;
    const run = async (command: string) =>
      (await first?.run(`carillon ${command}`, { CARILLON_API: server.url })) ?? { code: null, out: '', error: '' };
    const carillon = async (command: string): Promise<string> => {
      const { code, out, error } = await run(command);
      expect(code, `${command}\n${error}${out}`).toBe(0);
      return out;
    };

    const start = await nextMinute(hosts, 'cron');
    expect(await carillon('fleet plan')).toContain(`Dead: ${HOSTS} line`);
    if (HOSTS === 1) expect(await carillon('fleet switch --all --yes')).toContain('2 lines of 1 host moved');
    else await switchWithPowerFailure(hosts, server, () => run('fleet switch --all --yes'));
    await nextMinute(hosts, 'job');
    if (HOSTS > 1) {
      // A tool such as Ansible writes a crontab again, just after cron has read it.
      await waitUntil(() => new Date().getUTCSeconds() >= 3 && new Date().getUTCSeconds() < 10, {
        what: 'cron has read the crontabs',
        deadlineMs: 70_000,
      });
      first?.write('/etc/crontab', crontab);
      const { code, out } = await run('fleet status');
      expect([code, out]).toEqual([8, expect.stringContaining('Run by cron and by a job: 1 line')]);
      await carillon('fleet switch --all --yes');
      await nextMinute(hosts, 'job');
    }
    await carillon('fleet undo --all --yes');
    const end = await nextMinute(hosts, 'cron');
    for (const host of hosts) expectEachRun(host, start, end);
  } finally {
    await fleet.dispose();
  }
});

/** Kills the server as soon as an agent has changed a crontab, and starts it again. Then all hosts must be switched. */
async function switchWithPowerFailure(
  hosts: readonly CronHost[],
  server: NodeProcess,
  switchAll: () => Promise<HostCommand>,
): Promise<void> {
  const isSwitched = (host: CronHost): boolean => host.read('/etc/crontab').startsWith('#carillon');
  const ended = switchAll();
  await waitUntil(() => hosts.some(isSwitched), { what: 'a crontab is changed', deadlineMs: 60_000, intervalMs: 1 });
  await server.kill();
  await ended;
  await server.boot();
  await waitUntil(async () => (await switchAll()).code === 0 && hosts.every(isSwitched), {
    what: 'all hosts are switched',
    deadlineMs: 120_000,
    intervalMs: 1_000,
  });
}

/** Checks that each line ran exactly once per minute, and that cron has run those that are in its log. */
function expectEachRun(host: CronHost, start: string, end: string): void {
  const logged = host.loggedCommands();
  for (let at = Date.parse(`2026-01-01T${start}:00Z`); ; at += 60_000) {
    const minute = minuteOf(at);
    for (const line of lines) {
      const runs = runsOf(host, line).filter((one) => one.minute === minute);
      const what = `line ${line} on ${host.name} at ${minute}`;
      expect(runs, what).toHaveLength(1);
      const isLogged = logged.some(([when, command]) => when === minute && command.endsWith(`note ${line}`));
      expect(runs[0]?.by === 'cron', `${what}: cron's log`).toBe(isLogged);
    }
    if (minute === end) return;
  }
}
