import { spawnSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { TemporaryFolder } from './temporary-folder.ts';

/** A script as people paste it into a job. It reads and changes no files outside of a temporary folder of its own. */
export interface SampleScript {
  /** Also valid as the name of a job. */
  readonly name: string;
  /** The program that it needs, for `needs(…)`. */
  readonly program: string;
  readonly text: string;
  readonly exitCode: number;
}

type Row = readonly [name: string, exitCode: number, ...lines: string[]];

const scriptsFor = (program: string, rows: readonly Row[]): readonly SampleScript[] =>
  rows.map(([name, exitCode, ...lines]) => ({ name, program, exitCode, text: `${lines.join('\n')}\n` }));

const ofSh = scriptsFor('sh', [
  ['sh-goes-on', 0, '#!/bin/sh', 'false', 'echo "status $?"'],
  [
    'sh-here-document',
    0,
    '#!/bin/sh -eu',
    'bell=tenor',
    'cat <<END',
    '\t$bell: "a" \\$b # c',
    '',
    'END',
    "# it's over",
  ],
  ['sh-reads-input', 0, '#!/bin/sh -e', 'cat', 'echo "after cat, with $# arguments"'],
  ['sh-folder', 0, '#! /bin/sh -e', 'work=$(mktemp -d)', `trap 'rm -r "$work"; echo removed' EXIT`, 'ls "$work"'],
  ['sh-stops', 1, '#!/bin/sh -e', 'echo before', 'cp /missing/a /missing/b', 'echo done'],
  ['sh-exit-code', 42, '#!/bin/sh', 'echo out', 'echo error >&2', 'exit 42'],
  ['sh-missing-program', 127, '#!/bin/sh -e', 'no-such-program --now', 'echo done'],
  ['sh-trace', 3, '#!/bin/sh -ex', 'echo traced', '(exit 3)', 'echo done'],
]);

const ofBash = scriptsFor('/bin/bash', [
  ['bash-test', 0, '#!/bin/bash', 'if [[ bells == b* ]]; then echo matches; else echo differs; fi'],
  [
    'bash-arrays',
    0,
    '#!/usr/bin/env bash',
    'bells=(a "b c" {1..3})',
    `printf '<%s>\\n' "\${bells[@]}" "\${#bells[@]}"`,
  ],
  ['bash-substitution', 0, '#!/bin/bash -e', 'while read -r n; do echo $((n ** 2)); done < <(echo 2; echo 3)'],
  ['bash-main', 0, '#!/bin/bash', 'main() { echo "Grüße 🔔"; }', 'if [[ ${BASH_SOURCE[0]} == "$0" ]]; then main; fi'],
  ['bash-stops', 1, '#!/bin/bash -e', 'cp /missing/a /missing/b', 'echo done'],
  ['bash-pipefail', 5, '#!/usr/bin/env bash', 'set -euo pipefail', '(echo dump; exit 5) | cat', 'echo done'],
  ['bash-unset', 1, '#!/bin/bash -u', 'echo "removing $NO_SUCH_FOLDER/old"', 'echo done'],
  [
    'bash-trap',
    1,
    '#!/usr/bin/env -S bash -e',
    `trap 'echo "failed in line $LINENO"' ERR`,
    'true',
    'false',
    'echo done',
  ],
]);

const python = '#!/usr/bin/env python3';

const ofPython = scriptsFor('python3', [
  ['python-blocks', 0, python, 'for n in range(3):', '    if n % 2:', '', "        print(f'{n} is odd')"],
  [
    'python-main',
    0,
    python,
    'import sys',
    'if __name__ == "__main__":',
    '\tprint(sys.argv[1:], repr(sys.stdin.read()))',
  ],
  ['python-own-file', 0, python, '"""Größe: $HOME `id`"""', 'print(ascii(__doc__), len(open(__file__, "rb").read()))'],
  ['python-exception', 1, python, 'def share(n):', '    return 1 / n', 'print("before", flush=True)', 'share(0)'],
  [
    'python-exit-code',
    7,
    '#!/usr/bin/env -S python3 -u',
    'import sys',
    'print(1)',
    'print(2, file=sys.stderr)',
    'exit(7)',
  ],
  ['python-syntax', 1, python, 'print("never")', 'if True', '    pass'],
]);

const ofPerl = scriptsFor('/usr/bin/perl', [
  ['perl-hash', 0, '#!/usr/bin/perl', 'my %n = (a => 1, b => 2);', 'print "$_=$n{$_}\\n" for sort keys %n;'],
  ['perl-data', 0, '#!/usr/bin/env perl', 'print uc while <DATA>;', '__DATA__', 'ding', 'dong'],
  ['perl-warns', 0, '#!/usr/bin/perl -w', 'my $bell;', 'my $text = "a" . $bell;'],
  ['perl-dies', 2, '#!/usr/bin/perl', 'open(my $file, "<", "/missing/a") or die "no file: $!";', 'print "done";'],
  ['perl-strict', 255, '#!/usr/bin/env perl', 'use strict;', 'BEGIN { $! = 0 }', '$undeclared = 1;'],
  ['perl-exit-code', 9, '#!/usr/bin/perl -l', 'print for 1 .. 2;', 'exit 9;'],
]);

const node = '#!/usr/bin/env node';

const ofNode = scriptsFor('node', [
  [
    'node-require',
    0,
    node,
    "const { basename } = require('node:path');",
    "console.log(`${basename('/a/b')}: ${1 + 1}`);",
  ],
  ['node-timer', 0, node, "setTimeout(() => console.log('later'), 20);", 'console.log(process.argv.slice(2));'],
  ['node-main', 0, node, "if (require.main === module) console.log(JSON.stringify({ bell: '🔔' }));"],
  ['node-throws', 1, node, 'Error.stackTraceLimit = 1;', "throw new Error('cracked');"],
  ['node-rejects', 1, node, 'Error.stackTraceLimit = 0;', "Promise.reject(new Error('no rope'));"],
  ['node-exit-code', 4, node, "console.error('3 rows are invalid');", 'process.exitCode = 4;'],
]);

/** Half of these scripts fail. */
export const sampleScripts: readonly SampleScript[] = [...ofSh, ...ofBash, ...ofPython, ...ofPerl, ...ofNode];

/** Error messages contain the path of the script, which is different in each run. */
export const withoutScriptPath = (output: string): string =>
  output.replace(/\/[\w./-]+\/(?:script|[\w-]+\.job(?:\.\w+)?)\b/g, 'SCRIPT');

/** Runs a script as an executable file. The output contains both streams, after `withoutScriptPath`. */
export function runAsFile(text: string): { readonly exitCode: number | null; readonly output: string } {
  const folder = new TemporaryFolder();
  try {
    folder.write('script', text);
    const file = join(folder.path, 'script');
    chmodSync(file, 0o700);
    const { status, stdout } = spawnSync('/bin/sh', ['-c', 'exec "$0" </dev/null 2>&1', file], { encoding: 'utf8' });
    return { exitCode: status, output: withoutScriptPath(stdout) };
  } finally {
    folder.remove();
  }
}
