import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isUnknownShell } from '../../../../../src/state/jobs/definition/shell-config.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { needs, needsProc, needsRoot } from '../../../../support/processes/programs.ts';
import { type Config, modes, ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const isRoot = process.getuid?.() === 0;
/** In a container, the user ID may have no account, and therefore no name. */
const accountVariables = spawnSync('id', ['-un']).status === 0 ? ['LOGNAME', 'USER'] : [];
let folder = '';

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'carillon-test-'));
  const file = (name: string, content: string, mode: number): void => {
    writeFileSync(join(folder, name), content);
    chmodSync(join(folder, name), mode);
  };
  file('not-executable', '#!/bin/sh\n', 0o644);
  file('no-shebang', 'echo hi\n', 0o755);
  file('empty', '', 0o755);
  file('bad-interpreter', '#!/nope/sh\n', 0o755);
  file('hello', '#!/bin/sh\necho hello "$0" "$@"\n', 0o755);
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Invalid configurations. The error messages are the same as those of Dkron and of Go 1.24 (os/exec and os/user). */
const mistakes: readonly (readonly [Config, string])[] = [
  [{}, 'shell: Command missing'],
  [{ command: ' ' }, 'shell: Command missing'],
  [{ command: '; echo x' }, 'shell: Command missing'],
  [{ command: '', shell: 'nonsense' }, 'shell: Command missing'],
  [{ command: '""' }, 'exec: no command'],
  [{ command: "echo it's (here" }, 'invalid command line string'],
  [{ command: 'FOO=bar echo' }, 'exec: "FOO=bar": executable file not found in $PATH'],
  [{ command: '.' }, 'exec: ".": executable file not found in $PATH'],
  [{ command: 'a\u0000' }, 'exec: "a\\x00": executable file not found in $PATH'],
  [{ command: '/nope' }, 'fork/exec /nope: no such file or directory'],
  [{ command: '~/x' }, 'fork/exec ~/x: no such file or directory'],
  [{ command: '/tmp' }, 'fork/exec /tmp: permission denied'],
  [{ command: '/etc/passwd' }, 'fork/exec /etc/passwd: permission denied'],
  [{ command: '/etc/passwd/x' }, 'fork/exec /etc/passwd/x: not a directory'],
  [{ command: '{}/not-executable' }, 'fork/exec {}/not-executable: permission denied'],
  [{ command: './not-executable', cwd: '{}' }, 'fork/exec ./not-executable: permission denied'],
  [{ command: '{}/no-shebang' }, 'fork/exec {}/no-shebang: exec format error'],
  [{ command: '{}/empty' }, 'fork/exec {}/empty: exec format error'],
  [{ command: '{}/bad-interpreter' }, 'fork/exec {}/bad-interpreter: no such file or directory'],
  [{ command: '/bin/echo a\u0000b' }, 'fork/exec /bin/echo: invalid argument'],
  [{ command: 'echo \u0000', shell: 'true' }, 'fork/exec /bin/sh: invalid argument'],
  [{ command: 'echo', env: 'A=\u0000' }, 'exec: environment variable contains NUL'],
  [{ command: 'echo', cwd: '/nope' }, 'chdir /nope: no such file or directory'],
  [{ command: 'nope', cwd: '/nope' }, 'exec: "nope": executable file not found in $PATH'],
  [{ command: '/bin/echo', cwd: '/nope', timeout: '0s' }, 'chdir /nope: no such file or directory'],
  [{ command: '/bin/echo', cwd: '/etc/passwd' }, 'chdir /etc/passwd: not a directory'],
  [{ command: `/bin/echo ${'x'.repeat(200_000)}` }, 'fork/exec /bin/echo: argument list too long'],
  [{ command: 'echo', payload: 'SGVsbG8' }, 'illegal base64 data at input byte 4'],
  [{ command: 'echo', timeout: '1' }, 'shell: Error parsing job timeout'],
  [
    { command: 'echo', success_codes: '0,x' },
    'shell: success_codes must be exit codes from 0 to 4294967295, as in "0,3"',
  ],
  [
    { command: 'echo', mem_limit: '5PB' },
    'shell: Error parsing job memory limit: unsupported memory unit: PB (supported: B, KB, MB, GB, TB)',
  ],
  [{ command: 'echo', su: 'nobody-such' }, 'user: unknown user nobody-such'],
  [{ command: 'echo', su: '1' }, 'user: unknown user 1'],
  [{ command: 'echo', su: ':root' }, 'user: unknown user '],
  [{ command: 'echo', su: 'root:nobody-such' }, 'group: unknown group nobody-such'],
  [{ command: 'echo', su: 'root:' }, 'group: unknown group '],
];

const inFolder = (text: string): string => text.replaceAll('{}', folder);
const placed = (config: Config): Config => {
  return Object.fromEntries(Object.entries(config).map(([key, value]) => [key, inFolder(value)]));
};

/** Jobs that succeed, and their output. */
const successes: readonly (readonly [Config, string])[] = [
  [{ command: '', shell: 'true' }, ''],
  [{ command: 'echo "$0"', shell: 'true' }, '/bin/sh\n'],
  [{ command: "echo 'test1' && echo 'success'", shell: 'T' }, 'test1\nsuccess\n'],
  [{ command: 'echo a && echo b', shell: 'yes' }, 'a\n'],
  [{ command: 'echo "${0##*/}" /etc/host?', shell: 'sh' }, 'sh /etc/hosts\n'],
  [{ command: 'echo "$0 ${BASH_VERSION:+bash}" {1..3}', shell: 'bash' }, 'bash bash 1 2 3\n'],
  [{ command: 'set +e; false | cat; echo $?', shell: '/bin/bash -eo pipefail' }, '1\n'],
  [{ command: 'echo $-', shell: 'bash -euc' }, 'ehuBc\n'],
  [{ command: 'echo "$0"', shell: 'hello', env: 'PATH={}:/bin' }, '$0\n'],
  [{ command: '(cd /tmp && pwd)' }, '/tmp\n'],
  [{ command: 'echo $((2 * 3))' }, '6\n'],
  [{ command: 'i=2\necho $((i*2))\n' }, '4\n'],
  [{ command: "# Don't split this\ntriple() { echo $(($1 * 3)); }\ntriple 5" }, '15\n'],
  [{ command: 'case x in\n  x) echo found ;;\nesac' }, 'found\n'],
  [{ command: 'echo $HOME * `x` $(y)' }, '$HOME * `x` $(y)\n'],
  [{ command: 'pwd', cwd: '/usr' }, '/usr\n'],
  [{ command: './hello a', cwd: '{}' }, 'hello ./hello a\n'],
  [{ command: 'hello b', env: 'PATH={}:/bin' }, 'hello {}/hello b\n'],
  [{ command: 'echo found', env: 'PATH=/nope' }, 'found\n'],
  [{ command: 'echo "$A|$B|$C|$D"', shell: '1', env: "A=1,A=2,B=it's  $x,C,=y,D=" }, "2|it's  $x,C,=y||\n"],
  [{ command: 'cat', payload: 'SGVsbG8gZnJvbSBzdGRpbg==' }, 'Hello from stdin'],
  [{ command: 'cat /dev/stdin', payload: 'SGVsbG8=' }, 'Hello'],
  [{ command: '/bin/sleep 0', payload: 'SGVsbG8=' }, ''],
  [{ command: 'cat' }, ''],
  [{ command: 'echo out >/dev/stdout; echo err >/dev/stderr', shell: 'true' }, 'out\nerr\n'],
  [{ command: 'echo ok', timeout: '0s' }, 'ok\n'],
  [{ command: 'echo ok', timeout: '2000000h' }, 'ok\n'],
  [{ command: 'echo ok', mem_limit: '1TB' }, 'ok\n'],
];

/** Commands that fail by themselves, and their errors. */
const failures: readonly (readonly [string, string])[] = [
  ['exit 3', 'exit status 3'],
  ['nope-nope', 'exit status 127'],
  ['/tmp', 'exit status 126'],
  ['exit 137', 'exit status 137'],
  ['exit 143', 'exit status 143'],
  ['kill -KILL $$', 'signal: killed'],
  ['kill -TERM $$', 'signal: terminated'],
  ['kill -INT $$', 'signal: interrupt'],
  ['kill -PIPE $$', 'signal: broken pipe'],
  ['ulimit -c 0; kill -SEGV $$', 'signal: segmentation fault'],
  ['sh -c "kill -KILL \\$\\$"; exit $?', 'exit status 137'],
];

describe.each(modes)('a shell job in %s mode', (mode) => {
  const jobs = new ShellJobs({ mode });
  afterAll(() => jobs.close());

  it.each(mistakes)('rejects the config $0: $1', async (config, error) => {
    const result = await jobs.start(placed(config)).ended;
    expect(result).toMatchObject({
      success: false,
      error: inFolder(error),
      output: new Uint8Array(0),
      droppedBytes: 0,
    });
  });

  it.each(successes)('a shell job with the config %j writes %j', async (config, output) => {
    expect(await jobs.record(placed(config))).toEqual({ success: true, output: inFolder(output) });
  });

  it.each(failures)('fails for `%s`: %s', async (command, error) => {
    const result = await jobs.start({ command, shell: 'true' }).ended;
    expect({ success: result.success, error: result.error }).toEqual({ success: false, error });
  });

  it.each([
    ['exit 3', ''],
    ['exit 0', ''],
    ['exit 137', ''],
    ['exit 4', 'exit status 4'],
    ['kill -KILL $$', 'signal: killed'],
    ['kill -TERM $$', 'signal: terminated'],
  ])('runs `%s` with success_codes 0, 3, 137 and 143, with the error %j', async (command, error) => {
    const result = await jobs.start({ command, shell: 'true', success_codes: '0,3, 137,143' }).ended;
    expect({ success: result.success, error: result.error }).toEqual({ success: error === '', error });
  });

  it('a shell job fails if an option of its shell, such as pipefail, makes the command fail', async () => {
    const config = { command: 'false | cat; echo never', shell: '/bin/bash -eo pipefail' };
    expect(await jobs.record(config)).toEqual({ success: false, output: 'exit status 1\n' });
  });

  it('a shell job fails with exit code 0 if success_codes does not contain 0', async () => {
    const result = await jobs.start({ command: 'true', success_codes: '3' }).ended;
    expect({ success: result.success, error: result.error }).toEqual({ success: false, error: 'exit status 0' });
  });

  it('a shell job with su runs as another user and group, with all groups of that user, in its own process group', {
    ...needs('setpriv'),
    ...needsRoot,
  }, async () => {
    const command = 'id -u; id -g; id -G; cut -d " " -f 5 /proc/$$/stat; echo $$';
    const asNobody = await jobs.record({ command, shell: 'true', su: 'nobody:daemon' });
    const [user, group, groups, processGroup, pid] = asNobody.output.split('\n');
    expect([user, group, groups]).toEqual(['65534', '1', '1 65534']);
    expect(processGroup).toBe(pid);
    const ownGroup = await jobs.record({ command: 'id -g', su: 'nobody' });
    expect(ownGroup.output).toBe('65534\n');
    const config = { command: 'echo "$HOME $LOGNAME $USER"', shell: 'true', env: 'USER=me', su: 'daemon' };
    expect((await jobs.record(config)).output).toBe('/usr/sbin daemon me\n');
  });

  it('a shell job with su can open /dev/stdin, /dev/stdout and /dev/stderr', needsRoot, async () => {
    const command = 'cat /dev/stdin >/dev/stdout; echo err >/dev/stderr; echo end | tee /dev/stderr';
    const asNobody = await jobs.record({ command, shell: 'true', su: 'nobody', payload: 'SGVsbG8K' });
    expect(asNobody).toEqual({ success: true, output: 'Hello\nerr\nend\nend\n' });
  });

  it('a shell job can pass values to its child jobs, written as lines of name=value', async () => {
    const left = async (text: string, config = {}) => {
      const command = `printf '${text}' >> "$CARILLON_VALUES"; ls -A "\${CARILLON_VALUES%/*}" | wc -l`;
      const { success, error, values, isFinal } = await jobs.start({ command, shell: 'true', ...config }).ended;
      return success ? values : `${isFinal} ${error}`;
    };
    expect(await left('rows=12\\n\\nfile=a=b c\\nrows=13')).toEqual({ rows: '13', file: 'a=b c' });
    expect(await left('')).toBeUndefined();
    expect(await left('rows: 12')).toMatch(
      /^true the file that CARILLON_VALUES points to has an invalid line 1, "rows: 12": expected name=value/,
    );
    const most = runLimits.valuesBytes;
    expect(await left(`rows=${'x'.repeat(most)}`)).toContain(`has more than ${most} bytes`);
    if (isRoot) expect(await left('rows=1', { su: 'nobody' })).toEqual({ rows: '1' });
    const link = 'ln -s /etc/passwd "$CARILLON_VALUES"';
    expect((await jobs.record({ command: link, shell: 'true' })).output).toContain(
      "CARILLON_VALUES points to can't be read",
    );
  });

  it.each([
    ['USR1', 'user defined signal 1'],
    ['BUS', 'bus error'],
  ])('a shell job that is ended by SIG%s names this signal, whatever its number is', async (signal, text) => {
    const { error } = await jobs.start({ command: `ulimit -c 0; kill -${signal} $$`, shell: 'true' }).ended;
    expect(error).toContain(`signal: ${text}`);
  });

  it.each(['Program Files', 'R&D (x86)'])('the path for values needs no quotes if the node is in %s', async (name) => {
    const folder = new TemporaryFolder();
    const inFolder = new ShellJobs({ mode, scratchDirectory: `${folder.path}/${name}` });
    const command = 'eval "echo a=1 >> $CARILLON_VALUES"; printf %s "${CARILLON_VALUES%/*}"';
    const { values, output } = await inFolder.start({ command, shell: 'true' }).ended;
    await inFolder.close();
    expect([values, readdirSync(folder.path), existsSync(Buffer.from(output))]).toEqual([{ a: '1' }, [name], false]);
    folder.remove();
  });

  it('a shell job gets the results of its parent jobs in its environment', async () => {
    const [status, values] = ['success' as const, { rows: "12'$HOME", path: '/evil' }];
    const parents = [
      { job: 'extract', status, executions: ['1-a', '1-b'], output: 'two\nlines', values },
      { job: 'load', status: 'failed' as const, executions: ['2-a'], output: '', values: {} },
    ];
    const command = 'env -0 | grep -z "^CARILLON_PARENT\\|^VALUE_" | sort -z | tr "\\0" "|"';
    const { output } = await jobs.start({ command, shell: 'true' }, 'report', {}, parents).ended;
    expect(Buffer.from(output).toString()).toBe(
      [
        'CARILLON_PARENT=extract',
        'CARILLON_PARENT_2=load',
        'CARILLON_PARENT_2_ID=2-a',
        'CARILLON_PARENT_2_OUTPUT=',
        'CARILLON_PARENT_2_STATUS=failed',
        'CARILLON_PARENT_ID=1-a 1-b',
        'CARILLON_PARENT_OUTPUT=two\nlines',
        'CARILLON_PARENT_STATUS=success',
        'VALUE_PATH=/evil',
        "VALUE_ROWS=12'$HOME",
        '',
      ].join('|'),
    );
  });

  it('a shell job runs in a separate process group, and ignores no signals', needsProc, async () => {
    const command = 'cut -d " " -f 5 /proc/$$/stat; echo $$; grep SigIgn /proc/$$/status';
    const { output } = await jobs.record({ command, shell: 'true' });
    const [group, pid, ignored] = output.split('\n');
    expect(group).toBe(pid);
    expect(ignored).toBe('SigIgn:\t0000000000000000');
  });
});

describe.each(modes)('the environment of a shell job in %s mode', (mode) => {
  const environment = {
    PATH: process.env.PATH,
    HOME: '/root',
    LANG: 'C.UTF-8',
    LC_ALL: 'xx_XX.UTF-8',
    TZ: 'Asia/Kathmandu',
    CARILLON_ENCRYPT: 'secret',
    AWS_SECRET_ACCESS_KEY: 'secret',
    SHLVL: '7',
  };
  const jobs = new ShellJobs({ mode, environment });
  afterAll(() => jobs.close());

  it('the environment consists of allowed variables of the agent, the variables of the job, and those that describe the run', async () => {
    // This command runs without a shell, because shells add variables.
    const { output } = await jobs.record({ command: '/usr/bin/env', env: 'A.B=x,MINE=1,ENV_JOB_NAME=no,words=w' });
    const shown = output.replace(/^(CARILLON_VALUES=).+$/m, '$1');
    const lines = shown.split('\n').filter((line) => line !== '' && !line.startsWith('SHLVL='));
    expect(lines.sort()).toEqual(
      [
        'A.B=x',
        'CARILLON_ATTEMPT=3',
        `CARILLON_EXECUTION_ID=${jobs.idOf(1)}`,
        'CARILLON_JOB_NAME=bell',
        'CARILLON_NODE=n0',
        'CARILLON_SCHEDULED_AT=2026-01-02T03:04:05.006Z',
        'CARILLON_VALUES=',
        'ENV_JOB_NAME=bell',
        'HOME=/root',
        'LANG=C.UTF-8',
        'LC_ALL=xx_XX.UTF-8',
        'MINE=1',
        `PATH=${process.env.PATH}`,
        'TZ=Asia/Kathmandu',
        ...accountVariables.map((name) => `${name}=${userInfo().username}`),
        'words=w',
      ].sort(),
    );
  });

  it('a job that sets CARILLON_NODE keeps its own value', async () => {
    const { output } = await jobs.record({ command: '/usr/bin/env', env: 'CARILLON_NODE=mine' });
    expect(output.match(/^CARILLON_NODE=.*/gm)).toEqual(['CARILLON_NODE=mine']);
  });

  it('a command that runs without a shell gets no additional environment variables', async () => {
    const { output } = await jobs.record({ command: '/usr/bin/env', env: 'MINE=1' });
    const names = output
      .trim()
      .split('\n')
      .map((line) => line.slice(0, line.indexOf('=')));
    expect(names.filter((name) => !/^(?:CARILLON_|SHLVL$)/.test(name)).sort()).toEqual(
      ['ENV_JOB_NAME', 'HOME', 'LANG', 'LC_ALL', 'MINE', 'PATH', 'TZ', ...accountVariables].sort(),
    );
  });
});

it.each(['cmd /v:on', 'powershell', 'PowerShell.exe', '"C:\\P 7\\pwsh.exe"'])('%s is a known shell', (shell) => {
  expect(isUnknownShell(shell)).toBe(false);
});
