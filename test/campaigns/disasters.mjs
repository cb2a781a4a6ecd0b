// `npm run campaign disasters`: a cluster of real nodes loses disks, gets old copies back and meets other clusters. It
// must soon run its jobs again.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { anyWord, oneOrMore, readOptions, runTests } from './campaign.mjs';

const options = readOptions('npm run campaign disasters -- [options]', {
  agents: { default: '10', pattern: oneOrMore, about: 'number of agents, in addition to three servers' },
  only: { placeholder: 'WORDS', pattern: anyWord, about: 'only test disasters whose names contain WORDS' },
  logs: { placeholder: 'FOLDER', pattern: anyWord, about: 'write the output of each node to a file in this folder' },
  release: {
    default: 'f7c9cc4',
    pattern: /^[\w.-]+$/,
    about: 'commit of the earlier release for the downgrade; it is built once, in a temporary folder',
  },
});

/** Builds the program of an earlier release from the history of this repository. */
function build(release) {
  const folder = join(tmpdir(), `carillon-${release}`);
  const program = join(folder, 'dist/bundle/actors/main.js');
  if (existsSync(program)) return program;
  const root = fileURLToPath(new URL('../..', import.meta.url));
  mkdirSync(folder, { recursive: true });
  const archive = execFileSync('git', ['archive', release], { cwd: root, maxBuffer: 1 << 30 });
  execFileSync('tar', ['-x'], { cwd: folder, input: archive });
  execFileSync('npm', ['run', 'build'], { cwd: folder, stdio: 'inherit' });
  return program;
}

await runTests('test/cluster/disasters.test.ts', {
  DISASTERS_AGENTS: options.agents,
  DISASTERS_RELEASED: build(options.release),
  ...(options.logs === undefined ? {} : { DISASTERS_LOGS: options.logs }),
  ...(options.only === undefined ? {} : { DISASTERS_ONLY: options.only }),
});
