import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { failure } from './results.mjs';
import { root } from './test-files.mjs';

const tool = (...path) => join(root, 'node_modules', ...path);

/** The checks must not inherit `TEST_PROCESS_MARK`, because processes that have it are killed when the tests end. */
const env = { ...process.env };

/** Parallel checkers repeat much of each other's work, and the tests already use all cores. */
const typeOptions = ['--noEmit', '--checkers', '1'];

/** The type checker stores its results in this folder, so that it only has to check changed files again. */
const typeResults = (name) => ['--incremental', '--tsBuildInfoFile', tool('.cache', 'carillon', `${name}.tsbuildinfo`)];

/** Checks types, format and lint rules, one after the other. Returns a row for each check that has failed. */
export async function runChecks() {
  const tsc = tool('typescript', 'bin', 'tsc');
  const biome = tool('@biomejs', 'biome', 'bin', 'biome');
  return [
    ...(await check('types (tsc)', tsc, ...typeOptions, '-p', '.', ...typeResults('types'))),
    ...(await check('types of the web interface (tsc)', tsc, ...typeOptions, '-p', 'src/web', ...typeResults('web'))),
    ...(await check('format and lint (biome)', biome, 'check', '--error-on-warnings')),
  ];
}

async function check(title, script, ...args) {
  const child = spawn(process.execPath, [script, ...args], { cwd: root, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise((resolve) => child.on('close', resolve));
  const output = (await Promise.all([text(child.stdout), text(child.stderr)])).join('');
  const isCorrect = (await ended) === 0;
  console.log(`${title}: ${isCorrect ? 'correct' : `failed\n${output}`}`);
  return isCorrect ? [] : [failure(title, output.trim())];
}
