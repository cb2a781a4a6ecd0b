// `npm run campaign release`: runs all test files and mutants, the upgrade, the packages and Docker. It continues where
// it has stopped, and fails while an item hasn't passed.
import { spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { root } from '../runner/test-files.mjs';
import { anyWord, endOfGroup, endSignals, readOptions, refuse } from './campaign.mjs';
import { batchesOf, findObjection, releaseItems } from './release-items.mjs';

const options = readOptions('npm run campaign release -- [options]', {
  status: { about: 'only show on which commit each item has passed' },
  only: {
    placeholder: 'PATTERN',
    pattern: anyWord,
    about: 'only run the items whose names match this regular expression, even if they have passed',
  },
});

const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout.trim();
const readJson = (file) => (fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : null);

const { version } = readJson(join(root, 'package.json'));
const folder = resolve(root, git('rev-parse', '--git-common-dir'), `carillon-release-${version}`);
const history = new Set(git('rev-list', 'HEAD').split('\n'));

/** Each item has its own files, so that several worktrees can run different items at the same time. */
const fileOf = ({ name }, extension) => join(folder, `${name.replaceAll(/[^\w.]+/g, '-')}.${extension}`);

/** The commit on which the item has passed, or null. A commit of another branch proves nothing about this one. */
function passOf(item) {
  const file = fileOf(item, 'passed');
  const commit = fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : null;
  return history.has(commit) ? commit : null;
}

let isInterrupted = false;
for (const signal of endSignals) process.on(signal, () => (isInterrupted = true));

/** Returns the outcome, and the file with the output. */
async function runBatch(batch) {
  const [first] = batch;
  const command = [first.command, ...batch.flatMap(({ argument }) => argument ?? [])].join(' ');
  const report = fileOf(first, 'json');
  const log = fileOf(first, 'log');
  fs.rmSync(report, { force: true });
  const descriptor = fs.openSync(log, 'w');
  const env = { ...process.env, REPORT: report };
  const child = spawn('/bin/sh', ['-c', command], {
    cwd: root,
    env,
    detached: true,
    stdio: ['ignore', descriptor, descriptor],
  });
  const status = await endOfGroup(child);
  fs.closeSync(descriptor);
  const output = stripVTControlCharacters(fs.readFileSync(log, 'utf8'));
  return { outcome: { names: batch.map(({ name }) => name), status, output, rows: readJson(report) }, log };
}

async function runItems(items) {
  fs.mkdirSync(folder, { recursive: true });
  for (const batch of batchesOf(items)) {
    if (isInterrupted) return;
    if (git('status', '--porcelain') !== '')
      refuse('the clone has uncommitted changes, so no commit would have passed');
    const commit = git('rev-parse', 'HEAD');
    // An earlier pass must not survive a repetition that fails or is interrupted.
    for (const item of batch) fs.rmSync(fileOf(item, 'passed'), { force: true });
    const { outcome, log } = await runBatch(batch);
    for (const item of batch) {
      const objection = isInterrupted ? 'interrupted' : findObjection(item, outcome);
      const isRetried = outcome.rows?.some(({ name, firstError }) => name === item.name && firstError !== '');
      if (objection === null) fs.writeFileSync(fileOf(item, 'passed'), commit);
      if (objection !== null) console.log(`FAILED: ${item.name}: ${objection}; see ${log}`);
      else console.log(isRetried ? `passed in a second attempt: ${item.name}; see ${log}` : `passed: ${item.name}`);
    }
  }
}

function chooseItems(items) {
  if (options.only === undefined) return items.filter((item) => passOf(item) === null);
  const pattern = new RegExp(options.only);
  const chosen = items.filter(({ name }) => pattern.test(name));
  return chosen.length > 0 ? chosen : refuse(`no item matches '${options.only}'`);
}

const items = releaseItems();
if (!options.status) await runItems(chooseItems(items));
const passed = items.filter((item) => passOf(item) !== null);
const missing = items.filter((item) => !passed.includes(item));
for (const item of passed) console.log(`${passOf(item).slice(0, 9)}   ${item.name}`);
for (const { name } of missing) console.log(`NOT PASSED  ${name}`);
console.log(`${passed.length} of ${items.length} items have passed`);
process.exitCode = missing.length === 0 ? 0 : 1;
