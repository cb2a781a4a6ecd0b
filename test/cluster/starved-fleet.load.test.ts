import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { needsProc } from '../support/processes/programs.ts';
import { repository } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';

/** Several times the number of agents to which a server sends starts at once. */
const HOSTS = 400;

interface Report {
  readonly suites: readonly {
    readonly experiments: readonly { readonly readings: readonly { readonly what: string; readonly ours: number }[] }[];
  }[];
}

it('a server with too little CPU time runs, stops and deletes jobs on all hosts, restarts, and keeps its agents', {
  ...needsProc,
  timeout: 900_000,
}, async () => {
  const folder = new TemporaryFolder();
  onTestFinished(() => folder.remove());
  const selection = ['--only', 'fleet', '--system', 'carillon', '--case', 'starved-scale', '--hosts', String(HOSTS)];
  const words = [join(repository, 'dist/bench/main.js'), '--smoke', '--json', '--directory', folder.path, ...selection];
  const running = promisify(execFile)(process.execPath, words);
  onTestFinished(() => void running.child.kill());
  const { stdout, stderr } = await running;
  const { suites }: Report = JSON.parse(stdout);
  const readings = suites.flatMap(({ experiments }) => experiments).flatMap((experiment) => experiment.readings);
  expect(Object.fromEntries(readings.map(({ what, ours }) => [what, ours])), stderr).toMatchObject({
    'steps that failed': 0,
    'hosts that did not start a run once': 0,
    'restarted actors': 0,
    'dropped agents': 0,
    'lost attempts': 0,
    'restart: hosts that did not start it once': 0,
    'restart: restarted actors': 0,
    'restart: dropped agents': 0,
    'restart: lost attempts': 0,
  });
});
