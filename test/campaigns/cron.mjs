// `npm run campaign cron`: runs a crontab of forty lines with Debian's cron and, after an import, on a node, and
// compares what each line did.
//
// Both use a clock on which daylight saving time starts in the third minute. Requires root and the packages `cron` and
// `faketime`. The daemon has its own mount namespace, so nothing from this machine's crontabs runs.
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign cron -- [options]', {
  minutes: { default: '7', pattern: oneOrMore, about: 'duration of the comparison' },
  fleet: { about: 'instead: move the crontabs of three hosts to Carillon and back, while the server fails' },
});
if (options.fleet) await runTests('test/cluster/fleet-switch.rotation.test.ts', { FLEET_HOSTS: '3' });
const minutes = Number(options.minutes);
const program = join(fileURLToPath(new URL('../..', import.meta.url)), 'dist', 'bundle', 'actors', 'main.js');
const minuteMs = 60_000;
const LINES = 40;
/** A run may start this long after its minute. */
const lateMs = 20_000;

/** At this time, clocks change from 02:00 to 03:00. */
const zone = 'Europe/Berlin';
const changeMs = Date.parse('2026-03-29T01:00:00Z');
process.env.TZ = zone;
const offsetSeconds = Math.round((changeMs - 3 * minuteMs - Date.now()) / minuteMs) * 60;
const clock = { TZ: zone, LD_PRELOAD: fakeClock(), FAKETIME: `${offsetSeconds}s`, FAKETIME_DONT_FAKE_MONOTONIC: '1' };
const now = new Date(Date.now() + offsetSeconds * 1_000);

function fakeClock() {
  const { stdout } = spawnSync('dpkg', ['-L', 'libfaketime'], { encoding: 'utf8' });
  const library = stdout?.split('\n').find((path) => path.endsWith('/libfaketimeMT.so.1'));
  if (library === undefined) throw new Error('there is no libfaketime: apt-get install faketime cron');
  return library;
}

/** Each line appends to a file with its number as the name. `$OUT` is a different folder for cron and the node. */
function crontab(out) {
  const [today, weekday] = [now.getDate(), now.getDay()];
  const soon = [1, 2, 3].map((after) => (now.getMinutes() + after) % 60).join(',');
  const note = (number) => `date +"\\%H:\\%M" >> "$OUT/${number}"`;
  return `OUT=${out}
LD_PRELOAD=${clock.LD_PRELOAD}
FAKETIME=${clock.FAKETIME}
TZ=${zone}
HOSTS="a:1,b:2"
GREETING = 'good  day'
* * * * * ${note('01')}
*/2 * * * * ${note('02')}
1-59/3 * * * * ${note('03')}
${soon} * * * * ${note('04')}
* * * * 0-7 ${note('05')}
* * * * mon-sun ${note('06')}
* * 31 2 * ${note('07')}
* * * jan-dec * ${note('08')}
* * 1 * ${weekday} ${note('09')}
* * ${today} * ${(weekday + 3) % 7} ${note('10')}
* * ${(today % 28) + 1} * ${(weekday + 3) % 7} ${note('11')}
*/90 * * * * ${note('12')}
*\t*  * *\t*   ${note('13')}
* * * * * cat >> "$OUT/14"%first line%100\\% of the second%
* * * * * cat >> "$OUT/15"%no end
* * * * * echo "$HOSTS|$GREETING|$HOME" >> "$OUT/16"
* * * * * pwd >> "$OUT/17"; false || echo "it's 'quoted' \\"twice\\"" >> "$OUT/17"
@hourly ${note('18')}
HOME=/usr
* * * * * pwd >> "$OUT/19"
SHELL=/bin/bash
* * * * * [[ a == a ]] && echo {1..3} >> "$OUT/20"
# Times that the clock change skips, and times before and after it
30 2 * * * ${note('21')}
0 2 * * * ${note('22')}
0,20,40 2 * * * ${note('23')}
59 1 * * * ${note('24')}
0 3 * * * ${note('25')}
2 3 * * * ${note('26')}
*/30 2 * * * ${note('27')}
30 * * * * ${note('28')}
0 2,3 * * * ${note('29')}
15 1-3 * * * ${note('30')}
1 */3 * * * ${note('31')}
@daily ${note('32')}
0 2 * * sun ${note('33')}
0 2 * * mon ${note('34')}
0 2 29 3 * ${note('35')}
0 2 28 * 6 ${note('36')}
* 3 * * * ${note('37')}
1-4 3 * * * ${note('38')}
0-59/2 3 * * * ${note('39')}
45 2 29 mar 0 ${note('40')}
`;
}

/** Starts cron with empty system crontabs. Changes to /etc, /run and /var/spool are private, and in memory. */
function startCron(folder, text) {
  const own = join(folder, 'private');
  mkdirSync(own);
  writeFileSync(join(folder, 'crontab'), text);
  const assignments = Object.entries(clock)
    .map((pair) => pair.join('='))
    .join(' ');
  const script = `set -e
    mount -t tmpfs none ${own}
    mkdir ${own}/etc ${own}/work
    mount -t overlay overlay -o lowerdir=/etc,upperdir=${own}/etc,workdir=${own}/work /etc
    rm -rf /etc/cron.d /etc/crontab
    mkdir -p /etc/cron.d
    touch /etc/crontab
    [ -e /etc/pam.d/cron ] || printf '%s required pam_permit.so\\n' auth account session >/etc/pam.d/cron
    mount -t tmpfs none /run
    mount -t tmpfs none /var/spool
    mkdir -p /var/spool/cron/crontabs
    install -m 600 ${folder}/crontab /var/spool/cron/crontabs/root
    exec env ${assignments} cron -f`;
  return spawn('unshare', ['--mount', 'sh', '-c', script], { stdio: 'inherit' });
}

async function freePort() {
  const server = createServer();
  await new Promise((listening) => server.listen(0, '127.0.0.1', listening));
  const { port } = server.address();
  await new Promise((closed) => server.close(closed));
  return port;
}

async function startNode(folder, text) {
  const [http, bind, rpc] = [await freePort(), await freePort(), await freePort()];
  const addresses = [`--http-addr=127.0.0.1:${http}`, `--bind-addr=127.0.0.1:${bind}`, `--rpc-port=${rpc}`];
  const env = { ...process.env, CARILLON_API: `http://127.0.0.1:${http}` };
  const node = spawn(process.execPath, [program, 'agent', '--server', '--log-level=warn', ...addresses], {
    cwd: folder,
    env: { ...env, ...clock },
    stdio: 'inherit',
  });
  while (!(await fetch(`${env.CARILLON_API}/health/ready`).catch(() => ({ ok: false }))).ok) await sleep(100);
  const carillon = (args, input) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], {
      env,
      input,
      encoding: 'utf8',
    });
    if (status !== 0) throw new Error(`carillon ${args.join(' ')}: ${stderr}`);
    return stdout;
  };
  process.stdout.write(carillon(['jobs', 'apply', '-f', '-'], carillon(['jobs', 'import', '-'], text)));
  return node;
}

const contents = (folder) =>
  new Map(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]));

await ensure();
const folder = mkdtempSync(join(tmpdir(), 'carillon-cron-'));
const [byCron, byNode] = ['cron', 'node'].map((name) => join(folder, name));
for (const out of [byCron, byNode]) mkdirSync(out);
const started = [];
let differences = 0;
try {
  started.push(await startNode(folder, crontab(byNode)));
  // Both must cover the same minutes, and cron starts with the next one.
  if (Date.now() % minuteMs > minuteMs / 2) await sleep(minuteMs - (Date.now() % minuteMs) + 1_000);
  const daemon = startCron(folder, crontab(byCron));
  started.push(daemon);
  const endMs = Math.ceil(Date.now() / minuteMs) * minuteMs + (minutes - 1) * minuteMs + lateMs;
  const beginMs = Math.ceil(Date.now() / minuteMs) * minuteMs;
  await sleep(beginMs - Date.now() - 1_000);
  if (daemon.exitCode !== null) throw new Error('cron did not start');
  // Runs on the node before cron's first minute are ignored.
  for (const name of readdirSync(byNode)) rmSync(join(byNode, name));
  await sleep(endMs - Date.now());
  const [cron, node] = [contents(byCron), contents(byNode)];
  for (let number = 1; number <= LINES; number += 1) {
    const name = String(number).padStart(2, '0');
    const actual = node.get(name) ?? '';
    // For times that the clock change skips, cron runs a line once per time, but a job only runs once for all of them.
    const expected = (cron.get(name) ?? '').replace(/^(\d\d:\d\d\n)\1+/gm, '$1');
    const isSame = expected === actual;
    if (!isSame) differences += 1;
    const times = expected.split('\n').length - 1;
    process.stdout.write(
      isSame ? `${name} same, ${times} lines\n` : `${name} DIFFERS\n--- cron\n${expected}--- node\n${actual}`,
    );
  }
} finally {
  for (const child of started.filter(({ exitCode }) => exitCode === null)) {
    const ended = new Promise((end) => child.once('exit', end));
    child.kill('SIGTERM');
    await ended;
  }
  rmSync(folder, { recursive: true, force: true });
}
process.stdout.write(`${LINES - differences} of ${LINES} lines did the same in ${minutes} minutes\n`);
process.exitCode = differences === 0 ? 0 : 1;
