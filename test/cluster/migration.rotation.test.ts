import { describe, expect, it } from 'vitest';
import { fewThreads, type NodeProcess } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { CronHost, type HostCommand } from './support/cron-host.ts';
import { Fleet } from './support/fleet/fleet.ts';

/**
 * The script that all crontab lines run. It records whether cron or a job has started it, in which minute, and with
 * which user, environment, limits, arguments and input.
 */
const note = `#!/bin/sh
number=$1
shift
minute=$(echo "\${CARILLON_SCHEDULED_AT:-}" | cut -c12-16)
echo "\${CARILLON_JOB_NAME:+job }\${minute:-cron $(date -u +%H:%M)} $(id -un) $(pwd) $(ulimit -Hp) [$*] [$(cat)]" \\
  "$PATH $SHELL $HOME $LOGNAME $OFFICE $LANG \${GREETING-}" >>/var/notes/$number
`;

const schedules = ['* * * * *', '*/1 * * * *', '0-59 * * * *', '* 0-23 * * 0-7'];
const operands = [
  "'a\\\\b'",
  '"100\\%"',
  '"$LOGNAME" ; true',
  'x%one%two \\% three',
  "'c\\d' && true",
  '$((1 + 2)) | cat',
];
const line = (number: number, user = ''): string =>
  `${schedules[number % schedules.length]} ${user}/etc/note ${number} ${operands[number % operands.length]}\n`;
const lines = (from: number, to: number, user = ''): string =>
  Array.from({ length: to - from + 1 }, (_, index) => line(from + index, user)).join('');

/** Number of crontab lines on each host, a multiple of 4. With 12 lines, each schedule and each operand is used. */
const LINES = Number(process.env.MIGRATION_LINES ?? 12);
const linesOf = (file: number, user?: string): string => lines((file * LINES) / 4 + 1, ((file + 1) * LINES) / 4, user);

/** Four crontabs, each with a quarter of the lines. */
const crontabs: Readonly<Record<string, string>> = {
  '/etc/crontab': `# m h dom mon dow user command\n${linesOf(0, 'root ')}`,
  '/etc/cron.d/app': `GREETING='good  day'\n${linesOf(1, 'daemon ')}`,
  '/var/spool/cron/crontabs/root': `SHELL=/bin/bash\n${linesOf(2)}`,
  '/var/spool/cron/crontabs/nobody': `HOME=/\nPATH=/opt/bin:/usr/bin:/bin\n${linesOf(3)}`,
};

interface Run {
  readonly by: 'cron' | 'job';
  readonly minute: string;
  /** The recorded environment, which must be the same for cron and for the job. */
  readonly found: string;
}

const runsOf = (host: CronHost, number: number): readonly Run[] =>
  [...host.read(`/var/notes/${number}`).matchAll(/^(cron|job) (\d\d:\d\d) (.*(?:\n(?!(?:cron|job) ).*)*)/gm)].map(
    ([, by, minute = '', found = '']) => ({ by: by === 'job' ? 'job' : 'cron', minute, found: found.trimEnd() }),
  );

const minuteOf = (ms: number): string => new Date(ms).toISOString().slice(11, 16);

/**
 * Waits for the next full minute, until all lines were run in this minute by everything in `by`. Returns the minute.
 */
async function nextMinute(
  hosts: readonly CronHost[],
  numbers: readonly number[],
  by: readonly Run['by'][],
): Promise<string> {
  const minute = minuteOf(Math.ceil((Date.now() + 1_000) / 60_000) * 60_000);
  const missing = (): readonly string[] =>
    hosts.flatMap((host) =>
      numbers.flatMap((number) => {
        const runs = runsOf(host, number).filter((run) => run.minute === minute);
        return by.filter((one) => !runs.some((run) => run.by === one)).map((one) => `${host.name} ${number} ${one}`);
      }),
    );
  await waitUntil(() => missing().length === 0, {
    what: `all lines are run by ${by} at ${minute}`,
    deadlineMs: 120_000,
    intervalMs: 500,
    seen: () => missing().join(', '),
  });
  return minute;
}

const numbersTo = (last: number): readonly number[] => Array.from({ length: last }, (_, index) => index + 1);

describe('the crontabs of two hosts', () => {
  it('the crontabs of two hosts can be moved to a cluster and back, and each line still runs every minute', {
    ...needs('busybox', 'cron', 'ip'),
    timeout: 900_000,
  }, async ({ skip }) => {
    const fleet = await Fleet.prepare(['s1', 'web1']);
    if (typeof fleet === 'string') return skip(fleet);
    try {
      const hosts = await Promise.all(['s1', 'web1'].map((name) => CronHost.start(fleet.network, name)));
      const [first, second] = hosts;
      if (first === undefined || second === undefined) throw new Error('there must be two hosts');
      for (const host of hosts) {
        host.write('/etc/note', note, 0o755);
        for (const [file, text] of Object.entries(crontabs))
          host.write(file, text, file.startsWith('/var') ? 0o600 : 0o644);
        host.startCron();
      }
      const flags = [fewThreads, '--profile=local'];
      const server = await fleet.add({ name: 's1', startedBy: first.startedBy, flags });
      const join = `--retry-join=${server.gossipAddress}`;
      await fleet.add({ name: 'web1', startedBy: second.startedBy, isAgent: true, flags: [...flags, join] });
      await move(hosts, server);
    } finally {
      await fleet.dispose();
    }
  });
});

async function move(hosts: readonly CronHost[], server: NodeProcess): Promise<void> {
  const onEach = async (command: string): Promise<readonly HostCommand[]> => {
    const ended = await Promise.all(hosts.map((host) => host.run(command, { CARILLON_API: server.url })));
    for (const { code, error } of ended) expect(code, `${command}\n${error}`).toBe(0);
    return ended;
  };
  const importJobs = 'carillon jobs import --machine > jobs.yaml; carillon jobs apply -f - < jobs.yaml';
  const old = numbersTo(LINES);

  for (const { out } of await onEach(importJobs)) expect(out).toContain(`${LINES} to create`);
  // For a while, both cron and the jobs run each line, in the same environment.
  await onEach("sed -n 's/^name: //p' jobs.yaml | xargs carillon jobs enable");
  const parallel = await nextMinute(hosts, old, ['cron', 'job']);
  for (const host of hosts) {
    for (const number of old) {
      const found = new Set(runsOf(host, number).map((run) => run.found));
      expect([...found], `line ${number} on ${host.name}`).toHaveLength(1);
    }
  }

  for (const { out } of await onEach('carillon jobs import --machine --switch --yes')) {
    expect(out).toContain(`Will enable ${LINES} jobs`);
  }
  // After the switch, the crontabs are edited: one of the lines is removed, and a new file with another line is added.
  const added = LINES + 1;
  for (const host of hosts) host.write('/etc/cron.d/new', line(added, 'root '));
  await onEach(`sed -i '/note ${LINES} /d' /var/spool/cron/crontabs/nobody; touch /var/spool/cron/crontabs`);
  for (const { out, error } of await onEach(importJobs)) {
    expect(out).toContain('1 to create, 0 to change, 0 to delete, 0 unchanged');
    expect(error).toMatch(/^Note: 1 job of .* is missing from the input, but is not deleted/m);
  }
  const switched = await nextMinute(hosts, old, ['job']);

  for (const { out } of await onEach('carillon jobs import --machine --switch --undo --yes')) {
    expect(out).toContain('Returned to cron');
  }
  const undone = await nextMinute(hosts, [...old.slice(0, -1), added], ['cron']);
  for (const host of hosts) expectEachRun(host, [...old, added], { parallel, switched, undone });
}

interface Minutes {
  /** The first full minute in which both cron and the jobs ran all lines. */
  readonly parallel: string;
  /** The first full minute without cron. */
  readonly switched: string;
  /** The first full minute with cron again. */
  readonly undone: string;
}

/**
 * Checks that each line ran in every minute, and only once per minute after the switch. Also checks that the lines run
 * by cron are those in cron's log.
 */
function expectEachRun(host: CronHost, numbers: readonly number[], { parallel, switched, undone }: Minutes): void {
  const minutes: string[] = [];
  const startMs = Date.parse(`2026-01-01T${parallel}:00Z`);
  for (let at = startMs; minutes.at(-1) !== undone; at += 60_000) minutes.push(minuteOf(at));
  const logged = host.loggedCommands();
  for (const number of numbers) {
    const runs = runsOf(host, number);
    for (const minute of number > LINES ? [undone] : minutes) {
      const by = runs.filter((run) => run.minute === minute).map((run) => run.by);
      const isLogged = logged.some(([at, command]) => at === minute && command.includes(`/etc/note ${number} `));
      const what = `line ${number} on ${host.name} at ${minute}`;
      expect(by.includes('cron'), `${what}: cron's log`).toBe(isLogged);
      if (minutes.indexOf(minute) < minutes.indexOf(switched)) expect(by.length, what).toBeGreaterThan(0);
      else expect(by, what).toHaveLength(1);
    }
  }
}
