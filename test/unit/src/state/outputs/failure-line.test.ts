import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { explainFailure } from '../../../../../src/state/outputs/failure-line.ts';
import { needs } from '../../../../support/processes/programs.ts';

const meter = (text: string): string => Array.from({ length: 100 }, (_, percent) => `\r${percent}% ${text}`).join('');

const outputs: readonly (readonly [string, string, string])[] = [
  ['nothing', '', ''],
  ['blank lines', '\n \r\n\n', ''],
  [
    'the last line',
    'copying\nrsync: write failed on "/srv": No space left on device (28)\n\n',
    'rsync: write failed on "/srv": No space left on device (28)',
  ],
  ['an HTTP client', 'GET /ads\nHTTP 401 Unauthorized\n{"error":"invalid_token"}\n', 'HTTP 401 Unauthorized'],
  ['a progress bar', `${meter('copied')}\rERROR: connection lost\n`, 'ERROR: connection lost'],
  ['a progress bar before a Windows line break', `host db1 is away\n${meter('copied')}\r\n`, '99% copied'],
  ['a progress bar erased with spaces', `no route to host\n${meter('copied')}\r            \r\n`, 'no route to host'],
  ['a progress bar erased to its end', `no route to host\n${meter('copied')}\r\u001b[K`, 'no route to host'],
  [
    'a progress bar of Node.js',
    `no route to host\n${meter('copied').replaceAll('\r', '\u001b[2K\u001b[1G')}\u001b[2K\u001b[1G`,
    'no route to host',
  ],
  ['colours', '\u001b[1;31mdisk full\u001b[0m\u001b[K\n\u001b]0;title\u0007', 'disk full'],
  [
    'an error before the clean-up',
    'ERROR: disk full, 12 files are missing\nremoving temporary files\ndone\n',
    'ERROR: disk full, 12 files are missing',
  ],
  [
    'git',
    "fatal: '/nope' does not appear to be a git repository\nPlease make sure you have the correct access rights.\n",
    "fatal: '/nope' does not appear to be a git repository",
  ],
  [
    'a wrong option',
    "sync: unrecognized option '--no'\nTry 'sync --help' for more information.\n",
    "sync: unrecognized option '--no'",
  ],
  ['apt', 'Reading package lists...\nE: Unable to locate package nope\n', 'E: Unable to locate package nope'],
  [
    'a summary without errors',
    'disk is read-only\n0 errors, 3 warnings\nerrors: 0\nfinished without errors\n',
    'finished without errors',
  ],
  ['file names', 'wrote /var/log/error.log\nhost db1 is away\n', 'host db1 is away'],
  [
    'Java',
    'Exception in thread "main" java.lang.RuntimeException: export\n\tat com.example.Export.run(Export.java:12)\nCaused by: java.net.ConnectException: Connection refused\n\tat java.base/sun.nio.ch.Net.connect(Native Method)\n\t... 6 more\n',
    'Caused by: java.net.ConnectException: Connection refused',
  ],
  [
    'Go',
    'panic: runtime error: index out of range [3] with length 3\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:7 +0x1d\nexit status 2\n',
    'panic: runtime error: index out of range [3] with length 3',
  ],
  [
    'Ruby',
    "export.rb:2:in `load': no such table (ArgumentError)\n\tfrom export.rb:5:in `<main>'\n",
    "export.rb:2:in `load': no such table (ArgumentError)",
  ],
  [
    'PHP',
    'PHP Fatal error:  Uncaught PDOException: could not find driver in /srv/a.php:3\nStack trace:\n#0 /srv/a.php(3): PDO->__construct()\n#1 {main}\n  thrown in /srv/a.php on line 3\n',
    'PHP Fatal error:  Uncaught PDOException: could not find driver in /srv/a.php:3',
  ],
  [
    'C#',
    'Unhandled exception. System.Exception: export\n ---> System.IO.IOException: No space left on device\n   at A.Write() in /src/A.cs:line 3\n   --- End of inner exception stack trace ---\n   at A.Main() in /src/A.cs:line 9\n',
    '---> System.IO.IOException: No space left on device',
  ],
  [
    'make',
    'cc -c a.c\na.c:1:1: error: unknown type name ‘x’\nmake[1]: *** [Makefile:2: a.o] Error 1\nmake: *** [Makefile:9: all] Error 2\n',
    'a.c:1:1: error: unknown type name ‘x’',
  ],
  [
    'Maven',
    '[ERROR] Failed to execute goal: Compilation failure\n[ERROR] \n[ERROR] To see the full stack trace of the errors, re-run Maven with the -e switch.\n[ERROR] Re-run Maven using the -X switch to enable full debug logging.\n[ERROR] [Help 1] http://cwiki.apache.org/\n',
    '[ERROR] Failed to execute goal: Compilation failure',
  ],
  [
    'an error with consequences',
    'connection to server at "db-4", port 5432 failed: Connection refused\nIs the server running on that host?\nERROR: backup is incomplete\n',
    'connection to server at "db-4", port 5432 failed: Connection refused',
  ],
  [
    'an error after a handled one',
    'ERROR: no image for item 7, skipped\nWARN connection reset\nERROR: disk full\n',
    'ERROR: disk full',
  ],
  ['a line that only may be an error', 'copied 3 files\nlogin was rejected\ndone\n', 'login was rejected'],
  ['commands that the shell prints', '+ echo error\nerror\n', 'error'],
  ['only a stack trace', '\tat a.b(C.java:1)\n\t... 6 more\n', '... 6 more'],
];

it.each([
  "shell: Job 'a' execution time exceeding defined timeout 2s. Job was killed",
  '[carillon: stopped by request]',
])('the reason why Carillon has ended a job takes precedence over its errors: %s', (remark) => {
  expect(explainFailure(`ERROR: slow answer\n50 %\n${remark}\n`, remark).line).toBe(remark);
});

const findFailureLine = (output: string): string => explainFailure(output).line;

describe('the line that explains a failure', () => {
  it.each(outputs)('finds the line that explains the failure: %s', (_, output, line) =>
    expect(findFailureLine(output)).toBe(line),
  );

  const failing = (program: string, args: readonly string[]): string => {
    const { stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
    return stdout + stderr;
  };

  it('finds the error in the output of Node.js', () => {
    const inNode = failing(process.execPath, ['-e', 'require("fs").readFileSync("/nope")']);
    expect(findFailureLine(inNode)).toBe("Error: ENOENT: no such file or directory, open '/nope'");
  });

  it('finds the error in the output of Python', needs('python3'), () => {
    const inPython = failing('python3', [
      '-c',
      'try:\n  {}["a"]\nexcept KeyError as e:\n  raise ValueError("no table") from e',
    ]);
    expect(findFailureLine(inPython)).toBe("KeyError: 'a'");
  });

  it.each(['a', '\r', '\u001b[', ' 0 errors', "shell: Job '", 'error: '])(
    'finds the last line after a long line of %j',
    (part) => {
      const output = `${part.repeat(9_000)}\nhost db1 is away`;
      expect(findFailureLine(output)).toBe('host db1 is away');
    },
  );
});

describe('explainFailure', () => {
  it('returns the lines after the error or, if there are none, those before it', () => {
    expect(explainFailure('start\nERROR: disk full\n\ncleaning up\nunlocked\ndone').context).toEqual([
      'cleaning up',
      'unlocked',
    ]);
    expect(explainFailure('start\nbatch 791\nbatch 792\nERROR: disk full\n').context).toEqual([
      'batch 791',
      'batch 792',
    ]);
    expect(explainFailure('')).toEqual({ line: '', context: [] });
  });
});
