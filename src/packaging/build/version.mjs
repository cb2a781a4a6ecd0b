// Determines the version of this build. It is the version in package.json, with its last number replaced by the number
// of commits since it was set, so that later builds have higher versions. `node src/packaging/build/version.mjs [FOLDER]` prints
// version and commit.
import { spawnSync } from 'node:child_process';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/**
 * Returns `version` and `commit`. For a build without access to the history, such as in a container, both can be set
 * with `CARILLON_BUILD`. Otherwise, such a build, or one from a shallow clone, has the version in package.json.
 */
export function buildOf(folder = root) {
  const declared = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version;
  const [given, givenCommit] = (process.env.CARILLON_BUILD ?? '').split(' ');
  if (given) return { version: checked(given), commit: givenCommit ?? 'unknown' };
  const git = (...args) => {
    const { status, stdout } = spawnSync('git', args, { cwd: folder, encoding: 'utf8' });
    return status === 0 ? stdout.trim() : null;
  };
  // The folder may be in the repository of another project.
  if (git('rev-parse', '--show-prefix') !== '') return { version: declared, commit: 'unknown' };
  const changed = git('status', '--porcelain', '--untracked-files=no') === '' ? '' : '-changed';
  const commit = `${git('rev-parse', '--short=12', 'HEAD')}${changed}`;
  const since = git('log', '-1', '--format=%H', `-S"version": "${declared}"`, '--', 'package.json');
  if (!since || git('rev-parse', '--is-shallow-repository') !== 'false') return { version: declared, commit };
  const commits = Number(git('rev-list', '--count', `${since}..HEAD`));
  return { version: checked(declared.replace(/\d+$/, (last) => Number(last) + commits)), commit };
}

function checked(version) {
  if (/^\d+\.\d+\.\d+$/.test(version)) return version;
  throw new Error(`a version must consist of three numbers, such as 0.2.17, not '${version}'`);
}

/** Writes the version into the compiled code in `dist`. */
export function stamp(dist) {
  const file = join(dist, 'src', 'common', 'version.js');
  let code = readFileSync(file, 'utf8');
  for (const [name, value] of Object.entries(buildOf())) {
    const line = new RegExp(`^export const ${name} = .*;$`, 'm');
    if (!line.test(code)) throw new Error(`${file} has no ${name}`);
    code = code.replace(line, `export const ${name} = ${JSON.stringify(value)};`);
  }
  writeFileSync(file, code);
}

if (process.argv[1] !== undefined && realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) {
  const { version, commit } = buildOf(process.argv[2]);
  process.stdout.write(`${version} ${commit}\n`);
}
