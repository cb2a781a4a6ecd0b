import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { needs } from '../support/processes/programs.ts';
import { examplesIn } from '../support/repository/document-examples.ts';
import { CronHost } from './support/cron-host.ts';
import { PrivateNetwork } from './support/fleet/private-network.ts';

const repository = path.resolve(import.meta.dirname, '../..');
const crontab = `MAILTO=ann@example.com
# What the sales team reads
0 6 * * 1-5 /etc/report
30 2 * * * cd /var && ls > /dev/null
`;

/**
 * Simulates apt-get: only installs the configuration and the systemd unit of the package. The package itself is tested
 * by `npm run package:try`.
 */
const aptGet = `#!/bin/sh
[ "$1" = install ] && [ "$2" = './carillon_*.deb' ] || exit 1
mkdir -p /etc/carillon /run/units
cp '${repository}/src/packaging/debian/carillon.yml' /etc/carillon/
cp '${repository}/src/packaging/debian/carillon.service' /run/units/
`;

/**
 * Simulates the systemctl commands of the page. Runs the command of the unit in its working directory. Like the real
 * systemctl, it doesn't wait until the node is ready.
 */
const systemctl = `#!/bin/sh
case "$*" in
  daemon-reload) exit ;;
  'stop carillon' | 'enable --now carillon' | 'restart carillon') ;;
  *) exit 1 ;;
esac
if [ -e /run/carillon.pid ]; then
  pid=$(cat /run/carillon.pid)
  kill "$pid"
  # The process may remain as a zombie, because nothing here reads its exit code.
  while grep -q '^State:[[:space:]]*[^Z[:space:]]' "/proc/$pid/status" 2>/dev/null; do sleep 0.1; done
fi
[ "$1" != stop ] || exit 0
value() { sed -n "s/^$1=//p" /run/units/carillon.service /etc/systemd/system/carillon.service.d/*.conf | tail -n 1; }
[ "$(value User)" = root ] || exit 1
mkdir -p "$(value WorkingDirectory)"
cd "$(value WorkingDirectory)"
command=$(value ExecStart | sed 's,/usr/bin/carillon,/run/bin/carillon,')
setsid $command >>/run/carillon.log 2>&1 </dev/null &
echo $! >/run/carillon.pid
`;

/** A mail server on port 25 of the host. It stores the emails in a file, and sends nothing. */
const mailServer = `#!/usr/bin/env node
const { createWriteStream } = require('node:fs');
const { SMTPServer } = require('${repository}/node_modules/smtp-server');
new SMTPServer({
  disabledCommands: ['STARTTLS', 'AUTH'],
  disableReverseLookup: true,
  onData: (mail, session, done) => mail.on('end', done).pipe(createWriteStream('/run/mails', { flags: 'a' })),
}).listen(25, () => createWriteStream('/run/mails', { flags: 'a' }));
`;

/** Runs the commands for many hosts, and confirms their questions. Here, the only host is also the server. */
async function moveFleetAndBack(host: CronHost, commands: string): Promise<void> {
  await host.run('until carillon nodes >/dev/null 2>&1; do sleep 1; done');
  await host.runOnTerminal(commands, async (terminal) => {
    for (const question of [
      'Send a test email to ann@example.com?',
      'Switch from cron to Carillon?',
      'Return to cron?',
    ]) {
      await terminal.untilShown(`${question} [y/N]`, { deadlineMs: 90_000 });
      terminal.type('y\r');
    }
    expect((await terminal.ended).code, terminal.written).toBe(0);
    expect(terminal.written).toMatch(/30 2 \* \* \* +At 02:30, every day .* Next: /);
    expect(terminal.written).toContain('2 lines of 1 host moved to Carillon');
    expect(terminal.written).toContain('2 lines of 1 host returned to cron');
  });
}

it('every command of the migration guide works on a host with crontabs', {
  ...needs('busybox', 'ip', 'script'),
  timeout: 300_000,
}, async ({ skip }) => {
  const network = await PrivateNetwork.make(['web1']);
  if (typeof network === 'string') return skip(network);
  try {
    const host = await CronHost.start(network, 'web1');
    host.write('/run/bin/apt-get', aptGet, 0o755);
    host.write('/run/bin/systemctl', systemctl, 0o755);
    host.write('/run/bin/mail-server', mailServer, 0o755);
    await host.run('setsid mail-server >/run/mail.log 2>&1 & until [ -e /run/mails ]; do sleep 0.1; done');
    host.write('/etc/report', '#!/bin/sh\necho "42 orders"\n', 0o755);
    host.write('/etc/crontab', '');
    host.write('/var/spool/cron/crontabs/root', crontab, 0o600);
    const examples = examplesIn(readFileSync(path.join(repository, 'docs/migrate/from-cron-on-hosts.md'), 'utf8'));
    const outputs = new Map<string, string>();
    for (const { text, line } of examples) {
      if (text.includes('carillon fleet')) {
        expect(host.read('/var/spool/cron/crontabs/root')).toBe(crontab);
        await moveFleetAndBack(host, text);
        continue;
      }
      const { code, out, error } = await host.run(text);
      expect(code, `line ${line}: ${text}\n${out}${error}`).toBe(0);
      outputs.set(text.trim().split('\n').at(-1) ?? '', out);
      if (text.includes('--switch --yes'))
        expect(host.read('/var/spool/cron/crontabs/root').replace(/^#carillon [0-9a-f]{8}# /gm, '#carillon# ')).toBe(
          crontab.replace(/^(?=[03])/gm, '#carillon# '),
        );
    }
    expect(host.read('/run/mails')).toMatch(/^To: ann@example\.com\r\n(?:.*\r\n)+This is a test of alerts/m);
    expect(outputs.get('carillon logs web1-report')).toMatch(/\n42 orders\n$/);
    expect(outputs.get('carillon jobs import --machine --check')).toMatch(
      /^ *2 timezone: \S+\n(?:.* runs, at the same times as in cron\n){2}$/,
    );
    expect(host.read('/var/spool/cron/crontabs/root')).toBe(crontab);
  } finally {
    await network.release();
  }
});
