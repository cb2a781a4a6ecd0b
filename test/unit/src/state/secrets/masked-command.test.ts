import { expect, it } from 'vitest';
import { maskPasswords } from '../../../../../src/state/secrets/masked-command.ts';

it.each([
  ['AWS_ACCESS_KEY_ID=AKIA7 AWS_SECRET_ACCESS_KEY=hunter2 aws s3 sync /srv s3://b', 'hunter2'],
  ["B2_APPLICATION_KEY='hunter 2' restic backup /srv", "'hunter 2'"],
  ['MYSQL_PWD=hunter2 mysqldump shop > /srv/shop.sql', 'hunter2'],
  ['mysqldump -u root -phunter2 shop', 'hunter2'],
  ['mc cp /srv/a s3/b --secret-key hunter2', 'hunter2'],
  ['curl -su ann:hunter2 https://example.com/', 'hunter2'],
  ['redis-cli -h db1 -a hunter2 save', 'hunter2'],
  ['lftp -u ann,hunter2 ftp://example.com', 'hunter2'],
  ['smbclient //nas/backup -U ann%hunter2 -c ls', 'hunter2'],
  ['curl --user ann:hunter2 https://example.com/', 'hunter2'],
  ['curl https://ann:hunter2@example.com/', 'hunter2'],
  ['curl -H "Authorization: Bearer hunter2" https://example.com/', 'hunter2'],
])('masks the password in %s', (command, password) => {
  expect(maskPasswords(command)).toBe(command.replace(password, '***'));
});

it.each([
  'RESTIC_PASSWORD_FILE=/root/password restic backup /srv',
  'PGPASSWORD="$(cat /root/password)" pg_dump shop',
  'restic --password-file /root/password backup /srv',
  'SSH_KEY=/root/.ssh/id_rsa /srv/pull.sh',
  'ssh -i /root/.ssh/id_rsa -p 2222 web1 uptime',
])('does not change %s', (command) => expect(maskPasswords(command)).toBe(command));
