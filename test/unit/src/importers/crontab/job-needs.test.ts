import { expect, it } from 'vitest';
import { needsOf } from '../../../../../src/importers/crontab/job-needs.ts';
import { withLock } from '../../../../../src/importers/crontab/machine-lock.ts';

const filesNeededBy = (command: string) =>
  needsOf({ executor: 'shell', executor_config: { command, shell: 'true', env: 'HOME=/root' } })
    .map(({ what }) => what)
    .filter((what) => what.startsWith('the file '))
    .map((what) => what.replace('the file ', ''));

it.each([
  'nice sh /srv/run.sh /srv/new.log',
  'nice -n 19 ionice -c2 -n 7 /srv/run.sh',
  'ionice -c idle timeout -k 9 1.5h /srv/run.sh',
  'sudo -u www-data php -q /srv/run.sh > /dev/null',
  'env -u LANG LC_ALL=C bash -c /srv/run.sh',
  'time -o /srv/new.txt /srv/run.sh',
  withLock('nice /srv/run.sh', 'root', '1a2b3c4d'),
  "setenv MAILTO 'ann,bob'; nice /srv/run.sh",
])('a job needs the script that its command passes to another program: %s', (command) => {
  expect(filesNeededBy(command)).toEqual(['/srv/run.sh']);
});

it.each([
  'nice -n 19 tar czf /backup/home.tgz /home && /srv/upload /backup/home.tgz',
  'sudo rm -f /run/app.lock',
  'sudo -n rm -f /run/app.lock',
  'php artisan export /srv/new.csv',
  "sh -c 'date > /srv/new.txt'",
  'sh -c "/srv/make;rm /srv/new"',
  'nohup $PROGRAM /srv/new.txt',
  'touch /srv/new.txt',
])('a job does not need files that its command may create: %s', (command) => {
  expect(filesNeededBy(command)).toEqual([]);
});
