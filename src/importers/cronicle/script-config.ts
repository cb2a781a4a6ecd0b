import { withNeededPipefail } from '../../state/jobs/definition/script-failures.ts';
import { hasBashSyntax } from '../../state/jobs/spelling/shell-idioms.ts';
import { shellQuoted } from '../crontab/foreign-bytes.ts';

/** Interpreters that accept a script after `-c`. */
const shells = /^(?:\/\S*\/)?(?:sh|ash|bash|dash|ksh|zsh)$/;

/** Settings of the executor `shell` that run a script as if it were an executable file. */
export function scriptConfig(script: string): Readonly<Record<string, string>> {
  // Without a first line such as `#!/bin/sh`, the shell that starts the script runs it, which is usually bash.
  const usual = hasBashSyntax(script) ? '/bin/bash' : '/bin/sh';
  const [, written = usual] = /^#!\s*(\S[^\r\n]*)/.exec(script) ?? [];
  const [program = '', ...options] = written
    .trim()
    .replace(/^\S*\/env\s+(?:-S\s+)?/, '')
    .split(/\s+/);
  if (shells.test(program))
    return withNeededPipefail({
      command: script,
      shell: /^(?:\/bin\/)?sh$/.test(program) && options.length === 0 ? 'true' : [program, ...options].join(' '),
    });
  // Other interpreters read the script from the standard input. Except for PHP, they need the argument `-` for this.
  const standardInput = /(?:^|\/)php[\d.]*$/.test(program) ? [] : ['-'];
  const words = [program, ...options, ...standardInput].map((word) =>
    /^[\w./+-]+$/.test(word) ? word : shellQuoted(word),
  );
  return {
    command: words.join(' '),
    payload: Buffer.from(script).toString('base64'),
  };
}
