import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { PluginRunner } from '../../../../../src/executors/plugins/types.ts';
import { callPlugin, closeRunner, dkronRunner } from '../../../../support/processes/plugin-calls.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const fixtures = path.resolve(import.meta.dirname, '../../../../fixtures');
const folder = new TemporaryFolder();
const runners: PluginRunner[] = [];

afterEach(() => vi.unstubAllEnvs());
afterAll(async () => {
  await Promise.all(runners.map(closeRunner));
  folder.remove();
});

function runnerOf(program: string): PluginRunner {
  const runner = dkronRunner(program);
  runners.push(runner);
  return runner;
}

describe('a Dkron executor plugin', () => {
  const runner = runnerOf(path.join(fixtures, 'dkron-executor.mjs'));
  const execute = (config: Readonly<Record<string, string>>) =>
    callPlugin(runner, { job: 'bell', execution: '1-n0', attempt: 1, config });
  const pidIn = (text: string): string => /(\d+)\n$/.exec(text)?.[1] ?? '';

  it('a Dkron executor works without modification, with live output and a stored result', async () => {
    const call = execute({ text: 'ding' });
    await call.saw('begun\n');
    const ended = await call.ended;
    expect(ended).toMatchObject({ success: true, error: '', text: expect.stringMatching(/^begun\nbell ding \d+\n$/) });
    const failed = await execute({ text: 'dong', act: 'fail' }).ended;
    expect(failed).toMatchObject({ success: false, error: 'it failed' });
    expect(pidIn(failed.text)).toBe(pidIn(ended.text));
  });

  it('a Dkron plugin is restarted for the next call after a call was stopped, and after a crash', async () => {
    const before = pidIn((await execute({}).ended).text);
    const hanging = execute({ act: 'hang' });
    await hanging.saw('begun\n');
    hanging.handle.stop(1);
    expect(await hanging.ended).toMatchObject({ success: false, error: 'the attempt was stopped' });
    const next = pidIn((await execute({}).ended).text);
    expect(next).not.toBe(before);
    expect(await execute({ act: 'exit' }).ended).toMatchObject({
      success: false,
      error: expect.stringMatching(/dkron-executor.mjs ended: exit status 3/),
    });
    expect(await execute({}).ended).toMatchObject({ success: true });
  });

  it('can return output of any length, of which only the last bytes are stored', async () => {
    const ended = await execute({ length: '5000000' }).ended;
    expect(ended).toMatchObject({ success: true, text: expect.stringMatching(/^x{900,}bell undefined \d+\n$/) });
    expect(ended.droppedBytes).toBeGreaterThan(4_999_000);
  });

  it('a Dkron plugin ends when the process that called it ends, and leaves no socket behind', async () => {
    // Other tests create sockets in the default folder at the same time. On macOS, a folder in it would be too long
    // for the path of a socket.
    const short = mkdtempSync('/tmp/carillon-');
    onTestFinished(() => rmSync(short, { recursive: true }));
    vi.stubEnv('TMPDIR', short);
    const other = runnerOf(path.join(fixtures, 'dkron-executor.mjs'));
    const sockets = (): number => readdirSync(tmpdir()).filter((name) => name.startsWith('carillon-plugin-')).length;
    const before = sockets();
    const ended = await callPlugin(other, { job: 'bell', config: {} }).ended;
    expect(sockets()).toBe(before + 1);
    const folderOfPlugin = `/proc/${pidIn(ended.text)}`;
    expect(existsSync(folderOfPlugin)).toBe(existsSync('/proc/self'));
    await closeRunner(other);
    await waitUntil(() => !existsSync(folderOfPlugin), { what: 'the plugin process has ended' });
    expect(sockets()).toBe(before);
  });

  it('if a program is not a Dkron plugin, each call fails and reports what the program printed', async () => {
    folder.write('other.sh', '#!/bin/sh\necho hello\nsleep 1000\n');
    spawnSync('chmod', ['+x', `${folder.path}/other.sh`]);
    const other = await callPlugin(runnerOf(`${folder.path}/other.sh`), { job: 'bell', config: {} }).ended;
    expect(other.error).toMatch(/other.sh is not a plugin for Dkron v4: it printed "hello"/);
    const missing = await callPlugin(runnerOf(`${folder.path}/none`), { job: 'bell', config: {} }).ended;
    expect(missing.error).toMatch(/ENOENT/);
  });
});
