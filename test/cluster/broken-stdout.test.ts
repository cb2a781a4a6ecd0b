import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { HttpApi } from '../support/api/http-api.ts';
import { needsFeature } from '../support/processes/programs.ts';
import { start } from './support/cli-process.ts';

const program = path.resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');

describe('a CLI command that cannot write to stdout', () => {
  let api: HttpApi;

  beforeEach(async () => {
    api = await HttpApi.start();
    api.create({ name: 'a', executor_config: { command: 'echo out' } });
    api.harness.state.run('a');
    api.harness.state.finish(api.harness.state.running('a')[0]!, 'success', 'out\n');
  });

  afterEach(() => api.close());

  /** Runs a command whose stdout is closed before the server responds, so that the command can't write anything. */
  function withoutReader(...args: string[]) {
    const [child, ended] = start(api, '/', args);
    api.intercept = () => {
      child.stdout?.destroy();
      return false;
    };
    return ended;
  }

  it('carillon backup fails if stdout is closed, because the backup would be truncated', async () => {
    expect(await withoutReader('backup', '-o', '-')).toMatchObject({
      code: 1,
      error: expect.stringMatching(/^Error: standard output can't be written \(.*EPIPE\)\n/),
    });
  });

  it('a command that prints a list or a log exits without an error if stdout is closed', async () => {
    const newest = api.harness.state.attemptsOfJob('a')[0]!;
    const id = `${newest.stamp}-${newest.node}`;
    const quiet = { code: 0, error: '' };
    expect(await withoutReader('jobs', 'list')).toMatchObject(quiet);
    expect(await withoutReader('logs', 'a')).toMatchObject({
      code: 0,
      error: expect.stringMatching(/^The latest attempt .*\n$/),
    });
    expect(await withoutReader('logs', 'a', id, '-f')).toMatchObject(quiet);
  });

  it.each([
    ['backup', '-o', '-'],
    ['jobs', 'list'],
  ])('reports that the disk is full: %s', needsFeature('/dev/full', existsSync('/dev/full')), async (...args) => {
    const full = openSync('/dev/full', 'w');
    const child = spawn(process.execPath, [program, ...args, '--api', api.url], { stdio: ['ignore', full, 'pipe'] });
    closeSync(full);
    let error = '';
    child.stderr?.on('data', (piece) => {
      error += piece;
    });
    expect(await new Promise((resolve) => child.once('close', resolve))).toBe(1);
    expect(error).toMatch(/^Error: standard output can't be written \(ENOSPC.*\)\n/);
    expect(error).not.toContain('    at ');
  });
});
