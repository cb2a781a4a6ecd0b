import { describe, expect, it } from 'vitest';
import { cronJobName } from '../../../../../src/importers/crontab/cron-job-names.ts';

type Row = readonly [source: string, command: string, name: string];

/** Lines of Debian's and Red Hat's packages. */
const packages: readonly Row[] = [
  ['/etc/crontab', 'cd / && run-parts --report /etc/cron.hourly', 'run-parts-cron-hourly'],
  [
    '/etc/crontab',
    'test -x /usr/sbin/anacron || { cd / && run-parts --report /etc/cron.daily; }',
    'run-parts-cron-daily',
  ],
  [
    '/etc/cron.d/anacron',
    '[ -x /etc/init.d/anacron ] && if [ ! -d /run/systemd/system ]; then /usr/sbin/invoke-rc.d anacron start >/dev/null; fi',
    'anacron-start',
  ],
  [
    '/etc/cron.d/certbot',
    "test -x /usr/bin/certbot -a \\! -d /run/systemd/system && perl -e 'sleep int(rand(43200))' && certbot -q renew --no-random-sleep-on-renew",
    'certbot-renew',
  ],
  [
    '/etc/cron.d/php',
    '[ -x /usr/lib/php/sessionclean ] && if [ ! -d /run/systemd/system ]; then /usr/lib/php/sessionclean; fi',
    'php-sessionclean',
  ],
  ['/etc/cron.d/sysstat', 'command -v debian-sa1 > /dev/null && debian-sa1 1 1', 'sysstat-debian-sa1'],
  ['/etc/cron.d/sysstat', '/usr/lib64/sa/sa2 -A', 'sysstat-sa2'],
  [
    '/etc/cron.d/mdadm',
    'if [ -x /usr/share/mdadm/checkarray ] && [ $(date +%d) -le 7 ]; then /usr/share/mdadm/checkarray --cron --all --idle --quiet; fi',
    'mdadm-checkarray',
  ],
  [
    '/etc/cron.d/e2scrub_all',
    'test -e /run/systemd/system || SERVICE_MODE=1 /usr/lib/x86_64-linux-gnu/e2fsprogs/e2scrub_all_cron',
    'e2scrub_all_cron',
  ],
  [
    '/etc/cron.d/popularity-contest',
    'test -x /etc/cron.daily/popularity-contest && /etc/cron.daily/popularity-contest --crond',
    'popularity-contest',
  ],
  [
    '/etc/cron.d/zfsutils-linux',
    'if [ $(date +%w) -eq 0 ] && [ -x /usr/lib/zfs-linux/scrub ]; then /usr/lib/zfs-linux/scrub; fi',
    'zfsutils-linux-scrub',
  ],
  ['/etc/cron.d/munin', 'if [ -x /usr/bin/munin-cron ]; then /usr/bin/munin-cron; fi', 'munin-cron'],
  [
    '/etc/cron.d/munin-node',
    'if [ -x /etc/munin/plugins/apt_all ]; then /etc/munin/plugins/apt_all update 7200 12 >/dev/null; fi',
    'munin-node-apt_all-update',
  ],
  [
    '/etc/cron.d/mailman',
    '[ -x /usr/lib/mailman/cron/senddigests ] && /usr/lib/mailman/cron/senddigests',
    'mailman-senddigests',
  ],
  [
    '/etc/cron.d/amavisd-new',
    'test -e /usr/sbin/amavisd-new-cronjob && /usr/sbin/amavisd-new-cronjob sa-sync',
    'amavisd-new-cronjob',
  ],
  [
    '/etc/cron.d/awstats',
    '[ -x /usr/share/awstats/tools/update.sh ] && /usr/share/awstats/tools/update.sh',
    'awstats-update',
  ],
  [
    '/etc/cron.d/cacti',
    'php --define suhosin.memory_limit=512M /usr/share/cacti/site/poller.php 2>&1 >/dev/null | if [ -f /usr/bin/ts ] ; then ts ; else tee ; fi >> /var/log/cacti/poller-error.log',
    'cacti-poller',
  ],
  ['/etc/cron.d/logcheck', 'if [ -x /usr/sbin/logcheck ]; then nice -n10 /usr/sbin/logcheck; fi', 'logcheck'],
  [
    '/etc/cron.d/geoipupdate',
    "test -x /usr/bin/geoipupdate && grep -q '^AccountID .*[^0]\\+' /etc/GeoIP.conf && test ! -d /run/systemd/system && perl -e 'sleep int(rand(3600))' && /usr/bin/geoipupdate",
    'geoipupdate',
  ],
  ['/etc/cron.d/raid-check', '/usr/sbin/raid-check', 'raid-check'],
  ['/etc/cron.d/apticron', 'if test -x /usr/sbin/apticron; then /usr/sbin/apticron --cron; else true; fi', 'apticron'],
  [
    '/etc/cron.d/roundcube-core',
    'test -x /usr/share/roundcube/bin/cleandb.sh && /usr/share/roundcube/bin/cleandb.sh >/dev/null',
    'roundcube-core-cleandb',
  ],
];

const applications: readonly Row[] = [
  ['root', '"/root/.acme.sh"/acme.sh --cron --home "/root/.acme.sh" > /dev/null', 'acme'],
  ['www-data', 'cd /var/www/shop && php artisan schedule:run >> /dev/null 2>&1', 'shop-schedule-run'],
  ['forge', 'php8.3 /home/forge/example.com/artisan schedule:run', 'example-com-schedule-run'],
  ['www-data', 'php -f /var/www/nextcloud/cron.php', 'nextcloud-cron'],
  ['root', 'sudo -u www-data php /var/www/nextcloud/occ files:scan --all', 'nextcloud-files-scan'],
  ['root', 'docker exec -u www-data nextcloud-app php -f /var/www/html/cron.php', 'nextcloud-app-cron'],
  ['www-data', '/usr/bin/php /var/www/moodle/admin/cli/cron.php >/dev/null', 'moodle-cron'],
  [
    'magento',
    '/usr/bin/php8.2 /var/www/magento/bin/magento cron:run 2>&1 | grep -v "Ran jobs by schedule" >> /var/www/magento/var/log/magento.cron.log',
    'magento-cron-run',
  ],
  ['ann', 'wget -q -O - "https://www.example.com/wp-cron.php?doing_wp_cron" >/dev/null 2>&1', 'example-com-wp-cron'],
  ['ann', 'cd /var/www/blog; wp cron event run --due-now', 'blog-cron-event'],
  ['www-data', 'wget -O - -q -t 1 http://localhost:8080/cron/Xk3LmN0pQrStUvWxYz', 'localhost-cron'],
  ['www-data', '/usr/bin/drush --root=/var/www/drupal --quiet cron', 'drush-cron'],
  ['deploy', 'php /var/www/crm/current/bin/console app:send-reminders --env=prod', 'crm-app-send-reminders'],
  ['deploy', 'cd /srv/portal && venv/bin/python manage.py clearsessions', 'portal-clearsessions'],
  ['deploy', 'cd /srv/portal && $PY manage.py send_mail', 'portal-send_mail'],
  ['deploy', '$PHP /srv/shop/artisan backup', 'shop-backup'],
  [
    'deploy',
    "/bin/bash -l -c 'cd /srv/blog/releases/20260101120000 && RAILS_ENV=production bundle exec rake sitemap:refresh --silent >> log/cron.log 2>&1'",
    'blog-sitemap-refresh',
  ],
  [
    'www-data',
    'php /var/www/matomo/console core:archive --url=https://stats.example.com/ > /dev/null',
    'matomo-core-archive',
  ],
  ['mastodon', 'RAILS_ENV=production /home/mastodon/live/bin/tootctl media remove', 'tootctl-media'],
  ['www-data', 'php /var/www/wiki/maintenance/runJobs.php --maxjobs 100', 'runjobs'],
  ['www-data', 'php /var/www/typo3/vendor/bin/typo3 scheduler:run', 'typo3-scheduler-run'],
  ['root', '/opt/gitlab/bin/gitlab-backup create CRON=1', 'gitlab-backup-create'],
  [
    'root',
    '/usr/local/ispconfig/server/server.sh 2>&1 | while read line; do echo `/bin/date` "$line" >> /var/log/ispconfig/cron.log; done',
    'ispconfig-server',
  ],
];

const backups: readonly Row[] = [
  ['root', 'mysqldump --all-databases | gzip > /backup/mysql-$(date +%F).sql.gz', 'mysqldump'],
  ['root', 'mysqldump -u root -pS3cret shop | gzip > /backup/shop.sql.gz', 'mysqldump-shop'],
  ['root', 'pg_dump -U postgres -Fc crm > /backup/crm.dump', 'pg_dump-crm'],
  ['root', 'su - postgres -c "pg_dumpall | gzip > /backup/all.sql.gz"', 'pg_dumpall'],
  ['root', 'rsync -az --delete -e "ssh -i /root/.ssh/nas" /var/www/ backup@nas:/volume1/www/', 'rsync-www'],
  ['root', 'restic -r sftp:nas:/restic --password-file /root/.restic backup /home --quiet', 'restic-backup'],
  ['root', 'borg create --stats /backup/borg::{hostname}-{now} /etc /home', 'borg-create'],
  ['ann', 'rclone sync /srv/photos b2:photos', 'rclone-sync-photos'],
  ['root', 'aws s3 sync /backup s3://acme-backup --delete', 'aws-s3-sync'],
  ['root', 'tar czf /backup/www-$(date +%F).tar.gz /var/www', 'tar-www'],
  ['root', 'find /backup/mysql -name "*.gz" -mtime +14 -delete', 'find-mysql'],
  ['root', 'flock -n /tmp/backup.lock /usr/local/bin/backup.sh', 'backup'],
  ['root', 'flock -w 60 /run/lock/etl -c "/opt/etl/run.sh > /dev/null"', 'etl-run'],
  ['root', '/usr/bin/rsnapshot daily', 'rsnapshot-daily'],
  ['root', '/sbin/zfs snapshot tank/home@$(date +%Y%m%d)', 'zfs-snapshot'],
  ['root', "ssh -i /root/.ssh/id_backup nas '/usr/local/bin/snapshot.sh daily'", 'snapshot-daily'],
];

const others: readonly Row[] = [
  ['root', '[ "$(cat /etc/active-node)" = "$(hostname)" ] && php /srv/newsletter/send.php', 'newsletter-send'],
  ['root', 'cat /etc/active-node | grep -q web1 && /srv/newsletter/send.sh', 'newsletter-send'],
  ['root', 'sleep $((RANDOM % 3600)) && apt-get -qq update', 'apt-get-update'],
  ['root', '/usr/bin/docker system prune -af --filter "until=240h"', 'docker-system-prune'],
  ['root', 'systemctl restart nginx.service', 'nginx-restart'],
  ['root', '/usr/sbin/service apache2 reload > /dev/null', 'apache2-reload'],
  ['root', '/usr/sbin/ntpdate -s 0.debian.pool.ntp.org', 'ntpdate'],
  ['root', 'curl -fsS -m 10 --retry 5 https://hc-ping.com/0b7b5f7e-3f3c-4a1f-9a5c-2f8f3c1d2e3f', 'hc-ping-com'],
  ['etl', '/usr/bin/python3 -m reports.daily_sales --send', 'reports-daily_sales'],
  ['root', "/usr/bin/env bash -c 'source /etc/profile && /opt/etl/run.sh'", 'etl-run'],
  ['root', '/usr/sbin/logrotate -s /var/lib/logrotate/app.status /etc/logrotate.d/app', 'logrotate-app'],
  ['billing', 'java -jar /opt/billing/invoice-export.jar --month', 'invoice-export'],
  ['ann', 'df -h | mail -s "Disk usage" ann@example.com', 'df'],
  ['ann', 'cat /var/log/report.txt | mail -s "Daily report" ann@example.com', 'daily-report-mail'],
  ['root', 'for site in a b; do /srv/$site/dump.sh; done', 'dump'],
  ['root', '! pgrep worker || /srv/worker.sh', 'worker'],
  ['root', 'sync; echo 3 > /proc/sys/vm/drop_caches', 'sync'],
  ['root', 'nice -n 19 ionice -c3 /usr/bin/updatedb', 'updatedb'],
  ['root', 'if ping -c1 nas > /dev/null; then /usr/local/bin/mount-nas; fi', 'mount-nas'],
  ['root', 'docker run --rm -v /home:/data:ro restic/restic:0.17 backup /data', 'restic-backup'],
  ['shop', '(cd /srv/shop; ./bin/import.sh) >/dev/null', 'shop-import'],
  ['root', 'echo "CALL refresh_prices()" | mysql shop', 'mysql-shop'],
  ['root', 'rm -rf /var/cache/thumbnails/*', 'rm-thumbnails'],
  ['root', '/opt/tools/report.sh --password hunter2 daily', 'report'],
  ['root', 'date', 'date'],
  ['root', '"$X"', 'x'],
  ['root', '../é', 'e'],
  ['root', '# nothing', 'job'],
];

describe('the name of an imported cron job', () => {
  it.each([...packages, ...applications, ...backups, ...others])('crontab of %s: %s', (source, command, name) => {
    expect(cronJobName({ source, command, comments: [] })).toBe(name);
  });

  it.each([
    ['sqlplus scott/Tiger99@orcl', 'sqlplus'],
    ['mongodump -p Tiger99', 'mongodump'],
    ['curl https://example.com/cron.php?key=Tiger99', 'example-com-cron'],
    ['curl https://example.com/ping/swordfish', 'example-com-ping'],
    ['curl https://ann:sword/fish@example.com/', 'example-com'],
    ['/srv/login.sh swordfish', 'login'],
    ['python3 /srv/fetch.py tiger99 daily', 'fetch-daily'],
    ['htpasswd ann swordfish', 'htpasswd'],
    ['uploader wJalrXUtnFEMI/K7MDENG/bPxRfiCY', 'uploader'],
    ['mysqldump -u root -p swordfish shop', 'mysqldump'],
    ['php /srv/shop/artisan user:check swordfish', 'shop-user-check'],
  ])('contains no argument that may be a password: %s', (command, name) => {
    expect(cronJobName({ source: 'root', command, comments: [] })).toBe(name);
  });

  it.each([
    ['PGPASSWORD=Tiger99', './run.sh', 'pgpassword'],
    ['#Ansible: Rotate shop logs', '/usr/local/bin/x.sh', 'rotate-shop-logs'],
    ['Puppet Name: backup-db', '/usr/local/bin/x.sh', 'backup-db'],
    ['Send the newsletter (every Monday)', './run.sh', 'send-newsletter'],
    ['Tägliche Sicherung', 'php -r \'include "x.php";\'', 'tagliche-sicherung'],
    ['Nightly copy of the notes', 'tar czf notes.tgz notes', 'tar-notes'],
    ['Ann asked for this in 2019, because the importer sometimes hangs', './run.sh', 'run'],
  ])('with the comment %s: %s', (comment, command, name) => {
    expect(cronJobName({ source: 'root', command, comments: [comment.replace(/^#/, '')] })).toBe(name);
  });
});
