import net from 'node:net';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { pingLines } from '../../src/web/format/ping-lines.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { scriptConfig } from '../support/processes/shell-jobs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';
import { createToken, resultsOf, startJob as startJobOn } from './support/outbound.ts';
import { isWine, needsWindows, WindowsMachine, type WindowsProcess } from './support/windows/machine.ts';

type Config = Readonly<Record<string, string>>;

/** Programs for the jobs. */
const scripts = {
  'args.cjs': 'console.log(JSON.stringify(process.argv.slice(2)));',
  'env.cjs': 'console.log(JSON.stringify(process.argv.slice(2).map((name) => process.env[name])));',
  'bytes.cjs': "process.stdout.write(Buffer.from(process.argv[2], 'hex'));",
  'input.cjs': 'process.stdin.pipe(process.stdout);',
  // Its connection to the test shows that it is alive. It ends when the test closes the connection.
  'hold.cjs': "require('node:net').connect(Number(process.argv[2]), '127.0.0.1').resume();",
  'orphan.cjs': `require('node:child_process')
    .spawn(process.execPath, ['hold.cjs', process.argv[2]], { detached: true, stdio: 'ignore' }).unref();`,
  'plugin.mjs': "export default ({ config }) => ({ output: 'plugin ' + config.word });",
  'faults.env': 'CARILLON_TEST_FAULTS=faults',
  'two words.cmd': '@echo batch %1\r\n@exit /b 4\r\n',
};

describe('Windows', { ...needsWindows, timeout: 360_000 }, () => {
  let machine: WindowsMachine;
  let server: NodeProcess;
  let api: DkronClient;
  let agent: WindowsProcess;
  let holdPort: number;
  /** The connections of the running processes of `hold.cjs`. */
  const held = new Set<net.Socket>();
  const holder = net.createServer((socket) => {
    held.add(socket);
    socket.on('error', () => undefined).on('close', () => held.delete(socket));
    socket.resume();
  });

  const until = (what: string, isSo: () => boolean | Promise<boolean>) =>
    waitUntil(isSo, { what, deadlineMs: 90_000, seen: () => agent.output() });
  const untilHeld = (count: number) => until(`${count} processes are running`, () => held.size === count);
  /** Two processes that run until they are stopped. The parent of one of them has ended. */
  const family = () => `node orphan.cjs ${holdPort} && node hold.cjs ${holdPort}`;
  const agentCommand = () => [machine.node, 'bin\\carillon.cjs', 'agent', '--config=carillon.yml'];

  async function startAgent(...nodeOptions: readonly string[]): Promise<void> {
    const probes = machine.lines('probe.txt').length;
    agent = machine.start(...agentCommand().toSpliced(1, 0, ...nodeOptions));
    await until('the agent has started', () => {
      if (agent.child.exitCode !== null) throw new Error(`the agent has ended:\n${agent.output()}`);
      return agent.output().includes('nodeStarted');
    });
    await until('the agent runs jobs', async () => {
      // After a restart, the probe shares the agent with all runs that are caught up.
      const { status } = await server.request(
        { method: 'POST', path: '/v1/jobs/probe/run?wait' },
        { timeoutMs: 90_000 },
      );
      return status === 200 && machine.lines('probe.txt').length > probes;
    });
  }

  let jobs = 0;
  async function startJob(config: Config, keys: object = {}): Promise<string> {
    jobs += 1;
    const name = `job${jobs}`;
    await api.create({ name, tags: { os: 'windows:1' }, executor_config: config, ...keys });
    await api.run(name);
    return name;
  }

  async function resultOf(name: string): Promise<readonly [success: boolean, output: string]> {
    await until(`${name} has ended`, async () => (await api.executions(name)).some((one) => !isRunning(one)));
    const attempts = await api.executions(name);
    expect(attempts).toHaveLength(1);
    return [attempts[0]?.success ?? false, (attempts[0]?.output ?? '').replaceAll('\r\n', '\n').trim()];
  }

  const runJob = async (config: Config, keys: object = {}) => resultOf(await startJob(config, keys));

  beforeAll(async () => {
    machine = new WindowsMachine();
    await machine.install();
    for (const [name, text] of Object.entries(scripts)) machine.write(name, text);
    const [bindPort, rpcPort, port = 0] = await freePorts(3);
    holdPort = port;
    holder.listen(holdPort, '127.0.0.1');
    for (const args of ['server s1', 'agent w1'])
      await machine.run('cmd', '/c', 'bin\\carillon.cmd', 'certs', ...args.split(' '));
    const flags = [
      fewThreads,
      `--join-token-file=${path.join(machine.home, 's1.join')}`,
      '--inbound-url=http://127.0.0.1',
    ];
    server = await NodeProcess.start({ name: 's1', flags });
    api = new DkronClient(server);
    await api.create({
      name: 'probe',
      tags: { os: 'windows:1' },
      executor_config: { command: 'echo ran>> probe.txt' },
    });
    const settings = {
      'join-token-file': 'w1.join',
      'retry-join': [server.gossipAddress],
      'bind-addr': `127.0.0.1:${bindPort}`,
      'rpc-port': rpcPort,
      'job-dir': '.',
      tags: { os: 'windows' },
      executors: { greet: { module: 'plugin.mjs' } },
    };
    machine.write('carillon.yml', JSON.stringify(settings));
    await startAgent();
  }, 300_000);

  afterAll(async () => {
    await machine?.dispose();
    await server?.dispose();
    holder.close();
  });

  it('an agent joins with its certificate, and logs no warnings', async () => {
    const { out } = await run(server, server.dataDir, ['nodes']);
    expect(out).toMatch(/^w1 .*alive/m);
    expect(agent.output()).not.toMatch(/"level":(?:"(?:warn|error)"|[45]0)/);
  });

  it.each<readonly [string, Config, string]>([
    ['cmd with quotes and operators', { command: 'echo "a & b"&& echo C:\\x\\' }, '"a & b"\nC:\\x\\'],
    [
      'cmd with a quoted program and quoted arguments',
      { command: '"%CD%\\bin\\node.exe" args.cjs "two words" C:\\dir\\ "say \\"hi\\"" %A%', env: 'A=1' },
      JSON.stringify(['two words', 'C:\\dir\\', 'say "hi"', '1']),
    ],
    [
      'a program without a shell',
      { command: 'node args.cjs "a b" \\\\host\\share %A% & ü', shell: 'false', env: 'A=1' },
      JSON.stringify(['a b', '\\\\host\\share', '%A%', '&', 'ü']),
    ],
    ['variables whose names differ in case', { command: 'node env.cjs TEMP', env: 'temp=C:\\own' }, '["C:\\\\own"]'],
    [
      'a script with #! and CRLF',
      scriptConfig('#!/usr/bin/env node\r\nconsole.log(`a\r\n"b" %c%`);\r\n'),
      'a\n"b" %c%',
    ],
    ['a language as the shell', { shell: 'node', command: 'console.log("a");\nconsole.log("b");' }, 'a\nb'],
    ['a payload', { command: 'node input.cjs', payload: btoa('from stdin') }, 'from stdin'],
    ['an exit code that counts as a success', { command: '"two words.cmd" x', success_codes: '4' }, 'batch x'],
    ['standard error', { command: 'echo problem>&2' }, 'problem'],
    // These characters have the same bytes in the code pages 437 and 850.
    ["output in the console's code page", { command: 'node bytes.cjs 477281e1650d0a' }, 'Grüße'],
    ['output in UTF-8', { command: `node bytes.cjs ${Buffer.from('Grüße 日本').toString('hex')}` }, 'Grüße 日本'],
    ['output in UTF-16 after other output', { command: 'echo one&& cmd /u /c echo Grüße 日本' }, 'one\nGrüße 日本'],
  ])('runs a job: %s', async (_, config, output) => {
    expect(await runJob(config)).toEqual([true, output]);
  });

  it.each<readonly [string, Config, RegExp]>([
    ['a missing interpreter', scriptConfig('#!/usr/bin/ruby\nputs 1'), /^the interpreter ruby was not found/],
    ['an exit code', { command: 'node -e "process.exit(3010)"' }, /^exit status 3010$/],
    ['a missing program', { command: 'nowhere', shell: 'false' }, /nowhere: no such file or directory/],
    ['a missing working directory', { command: 'cd', cwd: 'C:\\no\\where' }, /^chdir C:\\no\\where: no such file/],
    ['a network folder for cmd', { command: 'del /q *.log', cwd: '\\\\?\\C:\\no' }, /^shell: cmd can't start in /],
    ['su', { command: 'echo ran', su: 'ann' }, /^shell: su is not supported on Windows\./],
    ['mem_limit', { command: 'echo ran', mem_limit: '1gb' }, /^shell: mem_limit is not supported on Windows\./],
  ])('a job fails because of %s', async (_, config, output) => {
    expect(await runJob(config)).toEqual([false, expect.stringMatching(output)]);
  });

  it('a job runs in its working directory', async () => {
    const [, output] = await runJob({ command: 'cd', cwd: `${machine.windowsHome}\\dist` });
    expect(output).toMatch(/\\My Carillon\\dist$/);
  });

  it('a job gets parameters and secrets as text, and secrets are hidden even in UTF-16', async () => {
    const body = JSON.stringify({ value: 'pa55 wörd' });
    expect((await server.request({ method: 'PUT', path: '/v1/secrets/db', body })).status).toBeLessThan(300);
    const value = 'a "b" & echo C:\\ %OS%';
    const keys = { params: [{ name: 'text', default: value }], env_secrets: { PASSWORD: 'db' } };
    const command = 'node env.cjs PARAM_TEXT PASSWORD&& cmd /u /c echo is %PASSWORD%';
    expect(await runJob({ command }, keys)).toEqual([true, `${JSON.stringify([value, '***'])}\nis ***`]);
  });

  it('a secret is hidden even if the code page lacks one of its characters', async () => {
    const body = JSON.stringify({ value: 'Secret€2026' });
    expect((await server.request({ method: 'PUT', path: '/v1/secrets/euro', body })).status).toBeLessThan(300);
    const [, output] = await runJob({ command: 'echo %PASSWORD%' }, { env_secrets: { PASSWORD: 'euro' } });
    expect(output).toMatch(/^\*{3}.?(?:\*{3})?$/);
  });

  it('an exit code above 255 can count as a success', async () => {
    const [succeeded] = await runJob({ command: 'node -e "process.exit(3010)"', success_codes: '0,3010' });
    expect(succeeded).toBe(true);
  });

  it('with delayed expansion, cmd does not run the value of a parameter', async () => {
    const keys = { params: [{ name: 'text', default: 'a & echo b' }] };
    expect(await runJob({ command: 'echo !PARAM_TEXT!', shell: 'cmd /v:on' }, keys)).toEqual([true, 'a & echo b']);
  });

  it('a job passes values in UTF-16 to its child', async () => {
    const job = { tags: { os: 'windows:1' }, executor_config: { command: 'echo !VALUE_CITY!', shell: 'cmd /v:on' } };
    const command = `node bytes.cjs ${Buffer.from('\ufeffcity=Bonn\r\n', 'utf16le').toString('hex')} > "%CARILLON_VALUES%"`;
    await api.create({ ...job, name: 'parent', executor_config: { command } });
    await api.create({ ...job, name: 'child', parent_job: 'parent' });
    await api.run('parent');
    expect(await resultOf('child')).toEqual([true, 'Bonn']);
  });

  it('cmd passes values without quotes, even if the path of the agent contains a space', async () => {
    const job = { tags: { os: 'windows:1' }, executor_config: { command: 'echo [!VALUE_A!]', shell: 'cmd /v:on' } };
    await api.create({ ...job, name: 'unquoted', executor_config: { command: 'echo a=1 >> %CARILLON_VALUES%' } });
    await api.create({ ...job, name: 'unquoted-child', parent_job: 'unquoted' });
    await api.run('unquoted');
    expect(await resultOf('unquoted-child')).toEqual([true, '[1]']);
  });

  it('runs HTTP jobs and plugins', async () => {
    const request = { method: 'GET', url: `${server.url}/health`, expectCode: '200' };
    expect((await runJob(request, { executor: 'http' }))[0]).toBe(true);
    expect(await runJob({ word: 'works' }, { executor: 'greet' })).toEqual([true, 'plugin works']);
  });

  // The `powershell` of Wine does nothing.
  describe.each(isWine ? ['pwsh'] : ['pwsh', 'powershell'])('a script in %s', (shell) => {
    it('keeps its quotes, its characters and its exit code', async () => {
      const command = `$text = "a ""b"" $env:A"\nWrite-Output $text 'C:\\x y\\' '€ 日本'\nexit 3`;
      const output = 'exit status 3\na "b" 1\nC:\\x y\\\n€ 日本';
      expect(await runJob({ command, shell, env: 'A=1' })).toEqual([false, output]);
    });

    it('fails at the first error of a cmdlet', async () => {
      const command = "Get-Item C:\\nowhere\nWrite-Output ('contin' + 'ued')\nexit $LASTEXITCODE";
      const [success, output] = await runJob({ command, shell });
      expect([success, output]).toEqual([false, expect.stringMatching(/^exit status 1\n.*nowhere/s)]);
      expect(output).not.toContain('continued');
    });

    it('may begin with using and param, and fails with the code of its last program', async () => {
      const command =
        "# A\nusing namespace System.IO\nparam($a = 'x.txt')\ncmd /c exit 7\n[Path]::GetExtension($a) # end";
      expect(await runJob({ command, shell })).toEqual([false, 'exit status 7\n.txt']);
    });

    it('sends the right ping with the lines that the page of a heartbeat offers, even if a ping fails', async () => {
      const endings = {
        'cmd /c exit 0': '0',
        'cmd /c exit 7': 'fail',
        'Get-Item C:\\nowhere': 'fail',
        'exit 2': 'fail',
      };
      // A function takes precedence over the cmdlet of the same name.
      const ping = 'function Invoke-RestMethod { Write-Host "ping $($args[-1])"; throw "refused" }';
      const lines = pingLines('PowerShell', 'URL', '').replace('your-command', '.\\work.ps1');
      machine.write('pings.ps1', `${ping}\n${lines}`);
      for (const [work, end] of Object.entries(endings)) {
        machine.write('work.ps1', work);
        const command = `${shell} -NoProfile -ExecutionPolicy Bypass -File pings.ps1`;
        const [success, output] = await runJob({ command, shell: 'false' });
        expect([success, output.match(/(?<=ping URL\/)\w+/g)], work).toEqual([end === '0', ['start', end]]);
      }
    });

    it('prints a table at its end, even after a program', async () => {
      const command = "cmd /c exit 0; [pscustomobject]@{ column = 'cell' }";
      expect(await runJob({ command, shell })).toEqual([true, expect.stringMatching(/column.*cell/s)]);
    });

    it('does not wrap a long secret that it prints as a string', async () => {
      const body = JSON.stringify({ value: 'long secret '.repeat(30).trim() });
      expect((await server.request({ method: 'PUT', path: '/v1/secrets/long', body })).status).toBeLessThan(300);
      const command = 'Write-Output "a $env:LONG"; Write-Host "b $env:LONG"';
      expect(await runJob({ command, shell }, { env_secrets: { LONG: 'long' } })).toEqual([true, 'a ***\nb ***']);
    });
  });

  it('a timeout ends the job', async () => {
    const [success, output] = await runJob({ command: `node hold.cjs ${holdPort}`, timeout: '1s' });
    expect([success, output]).toEqual([false, expect.stringContaining('exceeding defined timeout 1s. Job was killed')]);
    await untilHeld(0);
  });

  it('stopping a run ends all its processes, even those whose parent has ended', async () => {
    const name = await startJob({ command: family() });
    await untilHeld(2);
    expect((await run(server, server.dataDir, ['stop', name])).code).toBe(0);
    await untilHeld(0);
    expect((await resultOf(name))[0]).toBe(false);
  });

  it('a daemon continues after its job has ended', async () => {
    const name = await startJob({ command: `node orphan.cjs ${holdPort}` });
    expect((await resultOf(name))[0]).toBe(true);
    await untilHeld(1);
    expect((await runJob({ command: 'echo later' }))[0]).toBe(true);
    expect(held.size).toBe(1);
    for (const socket of held) socket.destroy();
  });

  it('a second node cannot use the data directory', async () => {
    await expect(machine.run(...agentCommand())).rejects.toThrow(/data directory .* is in use by process/);
  });

  // Only Wine converts a signal from the test to Ctrl-C.
  it.runIf(isWine)('after Ctrl-C, the agent waits for a run and reports its result, and daemons end', async () => {
    await runJob({ command: `node orphan.cjs ${holdPort}` });
    await untilHeld(1);
    const [daemon] = held;
    const name = await startJob({ command: `node hold.cjs ${holdPort} && echo finished` });
    await untilHeld(2);
    agent.child.kill('SIGINT');
    await until('the agent waits', () => agent.output().includes('THE NODE WAITS FOR ITS RUNNING JOBS'));
    for (const socket of held) if (socket !== daemon) socket.end();
    expect(await agent.ended).toBe(0);
    await untilHeld(0);
    expect(await resultOf(name)).toEqual([true, 'finished']);
    await startAgent();
  });

  it('if the agent is killed, its jobs end, and after its restart nothing runs twice', async () => {
    const command = 'echo %CARILLON_SCHEDULED_AT%>> ticks.txt';
    await api.create({ name: 'tick', schedule: '@every 1s', tags: { os: 'windows:1' }, executor_config: { command } });
    const name = await startJob({ command: `echo started>> starts.txt&& ${family()}` });
    await untilHeld(2);
    await until('the schedule runs', () => machine.lines('ticks.txt').length >= 2);
    agent.child.kill('SIGKILL');
    await agent.ended;
    await untilHeld(0);
    // After a reboot, the PID in the lock file may belong to any other process.
    const other = machine.start(machine.node, '-e', 'console.log(String(process.pid)); setInterval(() => {}, 1000)');
    await until('another process runs', () => other.output().endsWith('\n'));
    const pid = Number(other.output());
    machine.write('carillon.data/carillon.lock', JSON.stringify({ pid, startTicks: '' }));

    const before = machine.lines('ticks.txt').length;
    await startAgent('--env-file=faults.env');
    expect(await resultOf(name)).toEqual([false, expect.stringMatching(/lost|restart/i)]);
    await until('the schedule continues', () => machine.lines('ticks.txt').length >= before + 3);
    await api.deleteAll();
    const ticks = machine.lines('ticks.txt');
    expect(ticks).toEqual([...new Set(ticks)]);
    expect(machine.lines('starts.txt')).toEqual(['started']);
  });

  it('if the thread of the executor fails, its successor ends the processes of its jobs', async () => {
    const name = await startJob({ command: family() });
    await untilHeld(2);
    machine.write('faults/executor', 'exit');
    await untilHeld(0);
    expect((await resultOf(name))[0]).toBe(false);
    expect(await runJob({ command: 'echo later' })).toEqual([true, 'later']);
  });

  it('the journal is rewritten while it is open, and a checkpoint of the state is written', async () => {
    machine.write(
      'files.mjs',
      `import * as fs from 'node:fs';
      import { promisify } from 'node:util';
      import { DiskJournalFile } from './dist/actors/executor/journal-file.js';
      import { Checkpoint } from './dist/src/store/lmdb-checkpoint.js';
      const journal = new DiskJournalFile('files/journal');
      for (const text of ['first', 'second', 'third']) {
        const replaced = promisify(journal.replace).call(journal, Buffer.from(text));
        if (text !== 'first') journal.append(Buffer.from(' during'));
        await replaced;
      }
      journal.append(Buffer.from(' after!'));
      journal.truncate(journal.read().length - 1);
      await promisify(journal.flush).call(journal);
      fs.writeFileSync('files/data.mdb', Buffer.alloc(8192));
      new Checkpoint('files', '', 4096, () => ({ release() {} })).close();
      console.log(String(journal.read()));`,
    );
    expect(await machine.run(machine.node, 'files.mjs')).toBe('third during after\n');
  });

  it('an outbound agent registers, runs a job, and needs no token after it was killed', async () => {
    const flags = ['agent', `--connect=${server.url}`, '--data-dir=outbound.data'];
    const token = await createToken(server, { name: 'w2' });
    for (const more of [[`--register=${token}`], []]) {
      const outbound = machine.start(machine.node, 'bin\\carillon.cjs', ...flags, ...more);
      const isConnected = () => outbound.output().includes('connected to the server');
      await waitUntil(isConnected, { what: 'it has connected', deadlineMs: 90_000, seen: () => outbound.output() });
      expect(await resultsOf(server, await startJobOn(server, 'w2', 'echo %OS%'))).toEqual([
        [true, expect.stringMatching(/^Windows_NT/)],
      ]);
      outbound.child.kill('SIGKILL');
      await outbound.ended;
    }
  });

  // This test is the last one, because it changes the installation. On Windows, the workflow runs the script itself.
  it.runIf(isWine)('npm start, a server without LMDB, and the command line run the job of the README', async () => {
    agent.child.kill('SIGKILL');
    await machine.replaceLmdb();
    expect(await machine.run(machine.node, 'test\\campaigns\\quick-start.mjs')).toContain('the quick start works');
  });
});
