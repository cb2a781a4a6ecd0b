import { describe, expect, it } from 'vitest';
import type { JsonObject } from '../../../../../src/encoding/json-object.ts';
import { readJob } from '../../../../../src/state/jobs/spelling/read-job.ts';
import { scriptNotes } from '../../../../../src/state/jobs/spelling/script-notes.ts';

const settingsOf = (keys: JsonObject): unknown => readJob(keys).job.executor_config;
const notesOf = (keys: JsonObject): readonly string[] => scriptNotes(readJob(keys).job, 'file').map(({ text }) => text);

describe('a #! line', () => {
  it.each([
    ['#!/bin/bash -e\nfalse\necho done', '/bin/bash -e'],
    ['#!/usr/bin/env python3\r\nprint(1)\r\n', '/usr/bin/env python3'],
    ['\ufeff#! /usr/bin/perl -w\nprint 1', '/usr/bin/perl -w'],
    ['#!/bin/sh\ndate', '/bin/sh'],
  ])('in %j selects the interpreter %s', (script, interpreter) => {
    for (const keys of [{ script }, { command: script }])
      expect(settingsOf(keys)).toEqual({ command: script, shell: 'true', interpreter });
    expect(notesOf({ script })).toEqual([]);
  });

  const script = '#!/bin/bash -e\nfalse';
  it.each([
    [{ script, shell: 'zsh' }, 'remove the key "shell"'],
    [{ executor: 'shell', executor_config: { command: script, shell: 'true' } }, 'remove the key "shell"'],
  ])('is ignored in %j, with a note', (keys, advice) => {
    expect(settingsOf(keys)).not.toHaveProperty('interpreter');
    expect(notesOf(keys)).toEqual([expect.stringContaining(advice)]);
  });
});

describe('a list under script or run', () => {
  it.each(['script', 'run'])('under %s stops at the first error if its first item has arguments', (key) => {
    const { job, notes, warnings } = readJob({ [key]: ['pg_dump shop', './upload.sh'] });
    expect(job.executor_config).toEqual({ command: 'set -e\npg_dump shop\n./upload.sh\n' });
    expect([...notes, ...warnings, ...scriptNotes(job, 'file')]).toEqual([]);
  });

  it.each([
    [['./dump.sh', './upload.sh'], 'warnings', 'runs: ./dump.sh ./upload.sh. ', 'script: ./dump.sh && ./upload.sh'],
    [['python3', 'report.py'], 'notes', 'runs: python3 report.py. ', 'rename the key to "command"'],
    [['/opt/My App/run', '-v'], 'notes', "runs: '/opt/My App/run' -v. ", 'rename the key to "command"'],
  ] as const)('%j remains one command, with one of the %s', (script, kind, effect, advice) => {
    const read = readJob({ script });
    expect(read.job).toEqual(readJob({ command: script }).job);
    expect([...read.notes, ...read.warnings]).toEqual(read[kind]);
    expect(read[kind][0]).toContain(effect);
    expect(read[kind][0]).toContain(advice);
  });

  it('is refused for a language that has no set -e', () => {
    expect(readJob({ script: ['import os', 'print(1)'], shell: 'python3' }).problems).toHaveLength(1);
  });
});

it('node selects a node by its name, together with other tags', () => {
  expect(readJob({ node: 'web1', tags: { role: 'web' } }).job).toEqual({ tags: { role: 'web', node: 'web1' } });
  expect(readJob({ node: ['a', 'b'] }).job).toEqual({ tags: { node: 'a or b' } });
});

it.each([
  [{ method: 'POST', body: 'a' }, undefined],
  [{ method: 'POST', body: 'a', redirects: 'follow' }, 'follow'],
  [{ method: 'POST' }, undefined],
  [{ redirects: false }, 'off'],
])('a call with %j has the redirects %s', (keys, redirects) => {
  expect((settingsOf({ url: 'http://a/', ...keys }) as JsonObject).redirects).toBe(redirects);
});

it('heartbeat and trigger without a value have their defaults, unless the job is complete without them', () => {
  expect(readJob({ schedule: '@daily', heartbeat: null }).job.heartbeat).toEqual({});
  expect(readJob({ command: 'date', trigger: null }).job.trigger).toEqual({});
  const { job, notes } = readJob({ schedule: '@daily', command: 'date', trigger: null });
  expect([job.trigger, notes]).toEqual([null, [expect.stringContaining('write trigger: {}')]]);
});

it('the error about nice shows it in the command', () => {
  expect(readJob({ command: 'date', nice: 19 }).problems).toEqual([expect.stringContaining('command: nice -n 19 ')]);
});

it.each([
  [{ command: 'date', env: { PATH: '/opt/bin:$PATH' } }, 'export PATH="/opt/bin:$PATH"'],
  [{ command: 'date', env: { D: '~/bak' } }, 'export D="$HOME/bak"'],
  [{ command: 'docker exec app sleep 61', timeout: '3s' }, 'docker exec app timeout'],
  [{ command: 'kubectl -n shop exec app -- sleep 61', run_timeout: '3s' }, 'kubectl exec app -- timeout'],
  [{ command: 'ssh db sleep 61', concurrency: 'replace' }, 'ssh host timeout'],
])('the note about %j says what to write', (keys, advice) => {
  expect(notesOf(keys)).toEqual([expect.stringContaining(advice)]);
});

it.each([
  { script: 'cp a b\necho done' },
  { script: '# Copies.\ncp a \\\n  b &&\n  echo done' },
  { script: 'cp a b\necho done', metadata: { imported_from: 'rundeck' } },
  { script: 'import os\nprint(1)', shell: 'python3' },
  { command: 'date', env: { PASSWORD: 'a$B!c', TO: '${var.to}/a', L: 'a,b' }, cwd: '~/x' },
  { command: 'docker exec app sleep 61' },
  { command: 'docker exec app timeout 3s sleep 61', timeout: '5s' },
])('%j needs no note', (keys) => expect(notesOf(keys)).toEqual([]));

describe('the notes about a script', () => {
  it.each([
    ['tar czf a.tgz a &> log', '&>'],
    ['[[ -d /srv ]] && backup', '[['],
    ['cd /srv; source .env; backup', 'source'],
    ['rm -f /tmp/{a,b}', '{a,b}'],
    ['#!/bin/sh\nfor n in {1..3}; do backup; done', '{1..3}'],
  ])('name bash for %j', (script, syntax) => {
    expect(notesOf({ script, shell: 'sh' })).toEqual([expect.stringContaining(`"${syntax}" needs bash`)]);
    expect(notesOf({ script: script.replace('#!/bin/sh\n', '') })).toEqual([]);
  });

  it.each([
    ['#!/bin/sh\ncd "$(dirname "$0")"', 'Set cwd'],
    ['#!/bin/sh\ncd "${0%/*}"', 'Set cwd'],
    ['#!/bin/bash\nme=$(readlink -f "${BASH_SOURCE[0]}")', 'Set cwd'],
    ['#!/usr/bin/env python3\nhere = Path(__file__).parent', 'Set cwd'],
    ['#!/bin/sh\n[ "$HELD" ] || HELD=1 exec flock -w 5 "$0" "$0"', 'concurrency: forbid'],
    ['#!/bin/sh\nexec 9< "$0"; flock -n 9', 'concurrency: forbid'],
    ['#!/bin/sh\npidof -o $$ -x backup.sh && exit', 'concurrency: forbid'],
    ['#!/bin/sh\nmkdir "$0.lock"', 'concurrency: forbid'],
    ['[ "$HELD" ] || HELD=1 exec flock /run/a.lock "$0"', '$0 is the shell'],
    ['#!/bin/sh\nme=${0##*/}\ntest "$(pgrep -cx "$me")" = 1 || exit', 'concurrency: forbid'],
    ['#!/bin/sh\ncopies=$(ps -ef | grep -c "$0")', 'concurrency: forbid'],
    ['#!/bin/sh\npgrep -f backup.sh | grep -qvx $$ && exit', 'concurrency: forbid'],
    ['#!/usr/bin/ruby\nexit unless DATA.flock(mode)', 'concurrency: forbid'],
    ['#!/bin/sh\ncase ${0##*/} in weekly) backup --full; esac', 'JOB.job'],
    ['#!/bin/sh\n. "/etc/shop/$(basename "$0")"', 'JOB.job'],
    ['#!/bin/sh\n. "${0%.*}.env"', 'install the script'],
    ['#!/bin/sh\necho "it\'s done" >"$0.state"; echo "that\'s all"', 'install the script'],
    ['#!/bin/sh\nme=$0\ncd "${me%/*}"', 'install the script'],
    ['#!/bin/sh\n[ "$USER" = shop ] || exec runuser -u shop "$0"', 'install the script'],
    ['#!/bin/sh\nbackup || echo "$0" | at noon', 'install the script'],
    ['#!/usr/bin/env python3\nlock = Lock(sys.argv[0])', 'install the script'],
    ['#!/bin/sh\n[ "$DETACHED" ] || { DETACHED=1 nice "$0" >/dev/null 2>&1 & exit; }', 'install the script'],
    ['#!/bin/sh\nhere=$(echo $0 | sed "s,/[^/]*$,,")', 'install the script'],
    ['#!/usr/bin/env python3\nhere = dirname(abspath(inspect.getfile(inspect.currentframe())))', 'Set cwd'],
    ['#!/usr/bin/env node\nconst here = path.dirname(require.main.filename);', 'Set cwd'],
  ])('say why %j differs from a file', (script, advice) => {
    expect(notesOf({ executor: 'kubernetes', image: 'debian', script })).toEqual(notesOf({ script }));
    expect(notesOf({ script })).toEqual([expect.stringContaining(advice)]);
  });

  it.each([
    '#!/bin/sh\nexec flock "/run/$(basename "$0").lock" "$0"',
    "ls | awk '{print $0,$1}' | grep '[[:digit:]]' # or &> log",
    "bash -c 'source .env && backup'",
    'find . -exec cp {} source /srv +',
    '#!/bin/sh\nbackup || echo "$0: failed" | tee -a /var/log/backup',
    '#!/bin/bash\nif [[ "${BASH_SOURCE[0]}" == "$0" ]]; then backup; fi',
    '#!/bin/sh\n[ "$NICE" ] || NICE=1 exec nice "$0" 2>&1',
    '#!/bin/sh\nsed -n 2,9p "$0"',
    '#!/bin/sh\nnames="$(ls | awk \'{n = $0; print n}\')"',
    '#!/bin/sh\npgrep -cf "$(basename "$0")"',
    '#!/usr/bin/env python3\nlock = Lock(os.path.basename(sys.argv[0]))',
  ])('are empty for %j', (script) => {
    expect(notesOf({ script })).toEqual([]);
  });
});

it('a script without #! loses the line ends of Windows, unless it is for Windows', () => {
  const script = 'cd /srv\r\nbackup\r\n';
  expect(settingsOf({ script })).toMatchObject({ command: 'cd /srv\nbackup\n' });
  expect(settingsOf({ script, shell: 'cmd' })).toMatchObject({ command: script });
});
