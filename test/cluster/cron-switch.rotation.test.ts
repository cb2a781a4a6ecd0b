import { chmodSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { SMTPServer } from 'smtp-server';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { type Ended, run, start } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { SharedNode } from './support/shared-node.ts';

const isRoot = process.getuid?.() === 0;

/**
 * Runs a test with a proxy that forwards requests to a server. `refuses` is called before each request. If it returns
 * true, the proxy responds with 503 instead.
 */
async function withProxy<Result>(
  url: string,
  refuses: (request: string) => boolean,
  test: (proxy: { readonly url: string }) => Promise<Result>,
): Promise<Result> {
  const pass = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method = '', url: target = '' } = request;
    const body = await text(request);
    if (refuses(`${method} ${target}`)) {
      response.writeHead(503).end('the disk is full');
      return;
    }
    const answer = await fetch(`${url}${target}`, { method, ...(body === '' ? {} : { body }) });
    const launch = answer.headers.get('carillon-launch');
    response.writeHead(answer.status, launch === null ? {} : { 'carillon-launch': launch }).end(await answer.text());
  };
  const server = createServer((request, response) => void pass(request, response));
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const address = server.address();
  try {
    return await test({ url: `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}` });
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

/**
 * Starts a mail server on loopback, which refuses emails to `gone@example.com`. `accepted` contains the other recipients.
 */
async function startMailServer() {
  const accepted: string[] = [];
  const server = new SMTPServer({
    disabledCommands: ['STARTTLS', 'AUTH'],
    disableReverseLookup: true,
    onRcptTo: ({ address }, _session, done) => {
      if (address === 'gone@example.com') return done(new Error('no such mailbox'));
      accepted.push(address);
      done();
    },
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const { port } = server.server.address() as AddressInfo;
  return { accepted, port, close: () => new Promise<void>((closed) => server.close(() => closed())) };
}

/** Uses crontabs in a temporary folder, so that those of this machine don't change. */
describe.skipIf(!isRoot)('jobs import --machine --switch', () => {
  const node = new SharedNode({ name: 'web1', flags: [fewThreads] });
  let folder: TemporaryFolder;
  const table = Buffer.from(
    '# T\xe4glich\n17 3 * * * root true # from Windows\r\n18 3 * * * nobody cd / && ls >/dev/null\n',
    'latin1',
  );
  const own = '# mine\n0 4 * * * /bin/true --all\n@reboot /bin/true\n';
  const files = { table: 'etc/crontab', own: 'var/spool/cron/crontabs/daemon' };

  beforeEach(() => {
    folder = new TemporaryFolder();
    // The user `nowhere` only exists in this copy, so the node can't run jobs as this user.
    folder.write('etc/passwd', `${readFileSync('/etc/passwd', 'utf8')}nowhere:x:54321:54321::/:/bin/sh\n`);
    folder.write(files.table, table);
    folder.write(files.own, own);
    chmodSync(path.join(folder.path, files.own), 0o600);
  });
  afterEach(async () => {
    folder.remove();
    await new DkronClient(node.process).deleteAll();
  });

  const machine = ['jobs', 'import', '--machine', '--root', '.', '--host', 'web1'];
  const carillon = (...args: readonly string[]): Promise<Ended> => run(node.process, folder.path, args);
  const switchOver = (...args: readonly string[]) => carillon(...machine, '--switch', '--yes', ...args);
  const applyImport = async (...args: readonly string[]): Promise<Ended> => {
    const imported = await carillon(...machine);
    expect(imported.code, imported.error).toBe(0);
    folder.write('jobs.yaml', imported.out);
    return await carillon('jobs', 'apply', '-f', 'jobs.yaml', '--yes', ...args);
  };
  const bytesOf = (file: string): string => readFileSync(path.join(folder.path, file), 'latin1');
  const crontabs = (): readonly string[] => [bytesOf(files.table), bytesOf(files.own)];
  const enabledJobs = async (): Promise<readonly string[]> => {
    const answer = await node.request({ method: 'GET', path: '/v1/jobs' });
    const jobs: readonly { name: string; disabled: boolean }[] = JSON.parse(answer.text);
    return jobs.filter(({ disabled }) => !disabled).map(({ name }) => name);
  };
  const untouched = [table.toString('latin1'), own];

  it('jobs import --switch comments out the crontab lines and enables their jobs, and --undo restores every byte', {
    timeout: 120_000,
  }, async () => {
    folder.write('etc/anacrontab', '3 10 backup.srv /bin/true\n');
    expect((await applyImport()).out).toContain('3 to create');
    expect(await enabledJobs()).toEqual([]);
    const switched = await switchOver();
    expect([switched.code, switched.out], switched.error).toEqual([0, expect.stringContaining('Will enable 3 jobs')]);
    expect(switched.out).toContain(
      'Will leave 2 lines in cron that have no job: /etc/anacrontab, line 1; /var/spool/cron/crontabs/daemon, line 3\n',
    );
    expect(crontabs().map((text) => text.replaceAll(/^#carillon [0-9a-f]{8}# /gm, '#carillon# '))).toEqual([
      untouched[0]?.replaceAll(/^(?=1)/gm, '#carillon# '),
      own.replace('0 4', '#carillon# 0 4'),
    ]);
    const names = await enabledJobs();
    expect(names).toHaveLength(3);

    const undone = await switchOver('--undo');
    expect([undone.code, undone.out], undone.error).toEqual([0, expect.stringContaining('Will disable 3 jobs')]);
    expect([crontabs(), await enabledJobs()]).toEqual([untouched, []]);
    expect(await switchOver('--undo')).toMatchObject({
      code: 1,
      error: expect.stringContaining('no crontab has lines'),
    });
    folder.write('.carillon/clusters.yaml', `prod: ${node.process.url}\n`);
    expect((await switchOver('--timezone', 'UTC', '--cron', 'debian', '--cluster', 'prod')).out).toContain(
      'To return to cron: carillon jobs import --machine --host web1 --root . --timezone UTC --cron debian --cluster prod --switch --undo\n',
    );
    expect(await enabledJobs()).toEqual(names);

    // A job that a user has disabled stays disabled.
    const [first = '', ...others] = names;
    await node.request({ method: 'POST', path: `/v1/jobs/${first}/toggle` });
    await switchOver('--undo');
    expect([crontabs(), await enabledJobs()]).toEqual([untouched, []]);
    expect((await switchOver()).out).toContain(
      `Will leave 1 job disabled, as before --undo. To enable it afterwards: carillon jobs enable ${first}\n`,
    );
    expect(await enabledJobs()).toEqual(others);
  });

  it("later imports don't change the jobs of crontab lines that were commented out by --switch, even with --prune", {
    timeout: 120_000,
  }, async () => {
    await applyImport();
    await switchOver();
    const [first = '', ...others] = await enabledJobs();
    await node.request({ method: 'POST', path: `/v1/jobs/${first}/toggle` });
    folder.write('etc/cron.d/new', '0 5 * * * root true --new\n');
    expect((await applyImport('--prune')).out).toContain('1 to create, 0 to change, 0 to delete, 0 unchanged');
    expect(await enabledJobs()).toEqual(others);
    expect((await switchOver()).out).toContain('Will enable 1 job,');
    expect(await enabledJobs()).toHaveLength(others.length + 1);

    await node.request({ method: 'DELETE', path: `/v1/jobs/${first}` });
    expect((await applyImport()).error).toMatch(/^Warning: neither cron nor Carillon runs 1 crontab line,/m);
  });

  it.each([
    ['a program', '0 1 * * * root /srv/nowhere/backup.sh', 'the program /srv/nowhere/backup.sh'],
    ['a program in PATH', '0 1 * * * root no-such-program --all', 'the program no-such-program'],
    ['a script', '0 1 * * * root nice sh /srv/nowhere.sh', 'the file /srv/nowhere.sh'],
    ['a folder', '0 1 * * * root cd /srv/nowhere && ./run.sh', 'the folder /srv/nowhere'],
    ['a home', 'HOME=/srv/nowhere\n0 1 * * * root true', 'the folder /srv/nowhere'],
    ['a shell', 'SHELL=/bin/nowhere\n0 1 * * * root true', 'the program /bin/nowhere'],
    ['a user', '0 1 * * * nowhere true', "can't run jobs as nowhere"],
    ['a mail server', 'MAILTO=ann@example.com\n0 1 * * * root true', 'no mail server'],
  ])('refuses if %s is missing, and leaves the crontabs unchanged', { timeout: 60_000 }, async (_, lines, problem) => {
    folder.write('etc/cron.d/bad', `${lines}\n`);
    await applyImport();
    const { code, error } = await switchOver();
    const line = lines.split('\n').length;
    expect(code).toBe(3);
    expect(error).toContain('Error: nothing was changed: cron still runs its lines\n');
    expect(error).toMatch(new RegExp(`^Error: /etc/cron.d/bad, line ${line}.*${problem}`, 'm'));
    expect([crontabs(), await enabledJobs()]).toEqual([untouched, []]);
    expect(await new DkronClient(node.process).jobNames()).toHaveLength(4);
  });

  it('jobs import --switch checks more scripts than fit into the command of a single job', {
    timeout: 60_000,
  }, async () => {
    const scripts = Array.from({ length: 200 }, (_, index) => `/srv/${'a'.repeat(200)}/${'b'.repeat(200)}/${index}.sh`);
    folder.write('etc/cron.d/many', scripts.map((script) => `0 1 * * * root ${script}\n`).join(''));
    await applyImport();
    const { error } = await switchOver();
    const missing = [...error.matchAll(/^Error: \/etc\/cron\.d\/many, line \d+: the program (\S+) doesn't exist/gm)];
    expect(missing.map(([, script]) => script)).toEqual(scripts);
  });

  it('jobs import --switch sends test emails, and changes nothing if the mail server refuses that to MAILTO', {
    timeout: 120_000,
  }, async () => {
    const mail = await startMailServer();
    const flags = [fewThreads, '--mail-host=127.0.0.1', `--mail-port=${mail.port}`];
    const server = await NodeProcess.start({ name: 'web1', flags });
    const switchWith = async (mailTo: string): Promise<Ended> => {
      folder.write('etc/cron.d/mailed', `MAILTO=${mailTo}\n0 5 * * * root true --mailed\n`);
      folder.write('jobs.yaml', (await run(server, folder.path, machine)).out);
      await run(server, folder.path, ['jobs', 'apply', '-f', 'jobs.yaml', '--yes']);
      return await run(server, folder.path, [...machine, '--switch', '--yes']);
    };
    try {
      const { code, error } = await switchWith('gone@example.com');
      expect([code, error]).toEqual([
        3,
        expect.stringMatching(
          /^Error: \/etc\/cron.d\/mailed, line 2 \(MAILTO=gone@example.com\) .* failed \(.*no such mailbox.*\)\. Check mail-host /m,
        ),
      ]);
      expect(crontabs()).toEqual(untouched);
      const switched = await switchWith('ann@example.com');
      expect([switched.code, switched.out], switched.error).toEqual([
        0,
        expect.stringContaining('Sent a test email to ann@example.com\n'),
      ]);
      expect(mail.accepted).toContain('ann@example.com');
    } finally {
      await server.dispose();
      await mail.close();
    }
  });

  it('jobs import --switch changes nothing if a job cannot be enabled', { timeout: 60_000 }, async () => {
    await applyImport();
    let toggles = 0;
    const refuses = (request: string): boolean => request.endsWith('/toggle') && ++toggles === 2;
    await withProxy(node.process.url, refuses, async (proxy) => {
      const { code, error } = await run(proxy, folder.path, [...machine, '--switch', '--yes']);
      expect([code, error]).toEqual([3, expect.stringMatching(/the disk is full.*; nothing was changed/)]);
    });
    expect([crontabs(), await enabledJobs()]).toEqual([untouched, []]);
  });

  it.each(['SIGINT', 'SIGHUP'] as const)(
    'jobs import --switch and --undo are completed if they receive %s',
    {
      timeout: 60_000,
    },
    async (signal) => {
      await applyImport();
      const interrupted = async (...args: readonly string[]): Promise<Ended> => {
        let interrupt = (): boolean => false;
        const interrupts = (request: string): boolean => {
          if (request.endsWith('/toggle')) interrupt();
          return false;
        };
        return await withProxy(node.process.url, interrupts, async (proxy) => {
          const [child, ended] = start(proxy, folder.path, [...machine, '--switch', '--yes', ...args]);
          interrupt = () => child.kill(signal);
          return await ended;
        });
      };
      expect(await interrupted()).toMatchObject({ code: 0, out: expect.stringContaining('Switched to Carillon') });
      expect(await enabledJobs()).toHaveLength(3);
      expect(await interrupted('--undo')).toMatchObject({ code: 0, out: expect.stringContaining('Returned to cron') });
      expect([crontabs(), await enabledJobs()]).toEqual([untouched, []]);
    },
  );

  it('jobs import --switch restores all crontabs and jobs if one crontab cannot be written', {
    timeout: 120_000,
  }, async () => {
    folder.write('etc/cron.d/app', '0 5 * * * root true --app\n');
    await applyImport();
    const readOnly = 'mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && exec "$@"';
    const startedBy = ['unshare', '--mount', 'sh', '-c', readOnly, path.join(folder.path, 'etc/cron.d/app')];
    const expectFailure = async (...args: readonly string[]) => {
      const before = [crontabs(), await enabledJobs()];
      const { code, error } = await run(
        node.process,
        folder.path,
        [...machine, '--switch', '--yes', ...args],
        startedBy,
      );
      expect([code, error]).toEqual([
        3,
        expect.stringMatching(/^Error: \/etc\/cron\.d\/app can't be replaced \(EROFS: .*\); nothing was changed$/m),
      ]);
      expect([crontabs(), await enabledJobs()]).toEqual(before);
    };
    await expectFailure();
    await switchOver();
    expect(await enabledJobs()).toHaveLength(4);
    await expectFailure('--undo');
  });

  it('jobs import --switch changes nothing if somebody edits a crontab during its checks', {
    timeout: 60_000,
  }, async () => {
    await applyImport();
    const edited = `${own}0 5 * * * /bin/true --new\n`;
    const edits = (request: string): boolean => {
      if (request.includes('/run?wait')) folder.write(files.own, edited);
      return false;
    };
    await withProxy(node.process.url, edits, async (proxy) => {
      const { code, error } = await run(proxy, folder.path, [...machine, '--switch', '--yes']);
      expect([code, error]).toEqual([1, expect.stringContaining('crontabs/daemon was edited in the meantime')]);
    });
    expect([crontabs(), await enabledJobs()]).toEqual([[untouched[0], edited], []]);
  });

  it('jobs import --switch changes nothing if the node given by --host is not in the cluster', {
    timeout: 60_000,
  }, async () => {
    folder.write('jobs.yaml', (await carillon(...machine, '--host', 'ghost')).out);
    await carillon('jobs', 'apply', '-f', 'jobs.yaml', '--yes');
    const { code, error } = await switchOver('--host', 'ghost');
    expect([code, error]).toEqual([3, expect.stringContaining('the cluster has no node ghost. Its nodes are: web1')]);
    expect(crontabs()).toEqual(untouched);
  });
});
