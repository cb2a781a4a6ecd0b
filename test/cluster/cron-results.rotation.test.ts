import { expect, it } from 'vitest';
import { fewThreads } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { CronHost } from './support/cron-host.ts';
import { Fleet } from './support/fleet/fleet.ts';

/** A command, what it writes to the file `$F`, and the status of its job. Cron ignores all failures. */
const lines = [
  ['echo a b | tr " " - > $F', 'a-b\n', 'success'],
  ['yes | head -1 > $F', 'y\n', 'success'],
  ['false | wc -l > $F', '0\n', 'success'],
  ['false; echo on > $F', 'on\n', 'success'],
  ['false && echo wrong > $F || echo else > $F', 'else\n', 'success'],
  ['echo first > $F & wait; echo second >> $F', 'first\nsecond\n', 'success'],
  ['(sleep 1; echo late > $F) &', 'late\n', 'success'],
  ['echo http://shop/?a=1 > $F&b=2; wait', 'http://shop/?a=1\n', 'success'],
  ['if cat /etc/passwd | grep -q root; then echo found > $F; fi', 'found\n', 'success'],
  ['echo before > $F; ls /missing', 'before\n', 'failed'],
  ['seq 1 | sed "s/1/$(echo "a\\tb")/" | tee $F', 'a\tb\n', 'success'],
  ['{ echo half; ls /missing; } | tee $F', 'half\n', 'failed'],
] as const;

it('a crontab has the same results in cron and after its import, but a failed dump is a failure', {
  ...needs('busybox', 'cron', 'ip', 'bash'),
  timeout: 300_000,
}, async ({ skip }) => {
  const fleet = await Fleet.prepare(['s1']);
  if (typeof fleet === 'string') return skip(fleet);
  try {
    const host = await CronHost.start(fleet.network, 's1');
    const crontab = lines.map(
      ([command], at) => `* * * * * root F=/var/notes/${at}\${CARILLON_JOB_NAME:+-job}; ${command}\n`,
    );
    host.write('/etc/crontab', `MAILTO=""\n${crontab.join('')}`);
    host.startCron();
    const server = await fleet.add({ name: 's1', startedBy: host.startedBy, flags: [fewThreads, '--profile=local'] });
    const run = (command: string) => host.run(command, { CARILLON_API: server.url });
    const applied = await run('carillon jobs import --machine > jobs.yaml; carillon apply - < jobs.yaml');
    expect(applied.error).toContain(`${lines.length} imported jobs are disabled`);
    const names = (await run("sed -n 's/^name: //p' jobs.yaml")).out.trim().split('\n');
    const statuses: string[] = [];
    for (const name of names)
      statuses.push((await run(`carillon run ${name} --anyway`)).code === 0 ? 'success' : 'failed');
    expect(statuses).toEqual(lines.map(([, , status]) => status));
    const written = lines.map(([, text]) => text);
    const filesOf = (suffix: string): readonly string[] => lines.map((_, at) => host.read(`/var/notes/${at}${suffix}`));
    expect(filesOf('-job')).toEqual(written);
    await waitUntil(() => filesOf('').join() === written.join(), {
      what: 'cron has written the same files',
      deadlineMs: 120_000,
      seen: () => JSON.stringify(filesOf('')),
    });
  } finally {
    await fleet.dispose();
  }
});
