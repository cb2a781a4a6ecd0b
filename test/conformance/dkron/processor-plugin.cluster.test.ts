import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { PluginRunner } from '../../../src/executors/plugins/types.ts';
import { callPlugin, closeRunner, dkronRunner } from '../../support/processes/plugin-calls.ts';
import { needs } from '../../support/processes/programs.ts';
import { TemporaryFolder } from '../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
const runners: PluginRunner[] = [];

afterAll(async () => {
  await Promise.all(runners.map(closeRunner));
  folder.remove();
});

function runnerOf(program: string, timeoutMs?: number): PluginRunner {
  const runner = dkronRunner(program, timeoutMs);
  runners.push(runner);
  return runner;
}

/** Time limit for a machine on which Go has never compiled anything. */
const buildMs = 240_000;

describe('a Dkron processor plugin', needs('go'), () => {
  /** Compiles the test plugin. Go and its yamux module are only needed for these tests, not by users. */
  beforeAll(() => {
    const cwd = path.resolve(import.meta.dirname, '../../fixtures/dkron-processor');
    execFileSync('go', ['build', '-o', `${folder.path}/processor`, '.'], { cwd });
  }, buildMs);

  const process = (output: string, config: Readonly<Record<string, string>> = {}, timeoutMs?: number) =>
    callPlugin(
      runnerOf(`${folder.path}/processor`, timeoutMs),
      {
        job: 'bell',
        execution: '1795264569354236823-n0',
        group: '1795264569000000000',
        node: 'n0',
        reporting_node: 'n1',
        attempt: 2,
        finished_at: '2026-11-21T12:36:10.000Z',
        success: true,
        output,
        config,
      },
      1_000_000,
    ).ended;

  it('a Dkron processor works without modification, and its result replaces the output', async () => {
    const { success, text } = await process('ding');
    expect([success, text]).toEqual([true, 'bell 1795264569354236823-n0 of 1795264569000000000 true 2 by n1: DING']);
    const long = await process('x'.repeat(600_000));
    expect(long.text.slice(-600_000)).toBe('X'.repeat(600_000));
  });

  it('the call fails if a Dkron processor returns an error, dies or hangs', async () => {
    expect(await process('', { act: 'refuse' })).toMatchObject({ success: false, error: 'no such act' });
    expect(await process('', { act: 'exit' })).toMatchObject({
      success: false,
      error: expect.stringMatching(/status 3/),
    });
    const late = 'the plugin took longer than 500ms and was stopped';
    expect(await process('', { act: 'hang' }, 500)).toMatchObject({ success: false, error: late });
  });
});
