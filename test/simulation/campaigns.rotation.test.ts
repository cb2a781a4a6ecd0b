import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { endProcesses, processesWith } from '../cluster/support/marked-processes.ts';
import { needsProc } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';

const main = fileURLToPath(new URL('../campaigns/main.mjs', import.meta.url));
const repository = fileURLToPath(new URL('../..', import.meta.url));
const run = (script: string, ...args: readonly string[]) =>
  spawnSync(process.execPath, [main, script, ...args], { encoding: 'utf8' });

describe('the test campaign scripts', () => {
  it.each([
    ['sim', ['--nonsense'], "Unknown option '--nonsense'"],
    ['sim', ['--seeds', 'many'], "--seeds can't be 'many'"],
    ['kills', ['--times', '0'], "--times can't be '0'"],
    ['heavy', ['further'], "Unexpected argument 'further'"],
    ['overload', ['--times', '10,'], "--times can't be '10,'"],
    ['overload', ['--listen', 'some'], "--listen can't be 'some'"],
    ['sim-mutants', ['--only', 'unheard-of'], 'there is no '],
    ['sim-mutants', ['--patch', '/nowhere/a.patch'], 'there is no /nowhere/a.patch'],
  ])('reject invalid arguments and print the usage: %s %j', (script, args, error) => {
    const { status, stdout, stderr } = run(script, ...args);
    expect([status, stdout]).toEqual([2, '']);
    expect(stderr).toContain(`error: ${error}`);
    expect(stderr).toContain('-- [options]\n');
  });

  it('reject a patch that changes nothing in the simulated code', () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-campaign-'));
    const patch = join(directory, 'documents.patch');
    writeFileSync(patch, '--- a/docs/new.md\n+++ b/docs/new.md\n@@ -0,0 +1 @@\n+A line.\n');
    const { status, stderr } = run('sim-mutants', '--patch', patch);
    rmSync(directory, { recursive: true });
    expect(status).toBe(2);
    expect(stderr).toContain('documents.patch changes nothing of src, actors, bench, test');
  });

  it('stop a simulation that never ends because of a patch', { timeout: 600_000 }, () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-campaign-'));
    const patch = join(directory, 'endless.patch');
    const file = 'src/state/runs/attempts/end-attempt.ts';
    const lines = readFileSync(join(repository, file), 'utf8').split('\n');
    const at = lines.findIndex((line) => line.startsWith('function endAttempt(') && line.endsWith('{'));
    const added = '+  while (out.length >= 0) out.at(0);';
    const hunk = `@@ -${at + 1},2 +${at + 1},3 @@\n ${lines[at]}\n${added}\n ${lines[at + 1]}\n`;
    writeFileSync(patch, `--- a/${file}\n+++ b/${file}\n${hunk}`);
    // The limit also applies to Vitest, which needs about 8 s of processor time before the simulation begins.
    const { status, stdout, stderr } = run('sim-mutants', '--patch', patch, '--end-seconds', '30');
    rmSync(directory, { recursive: true });
    expect([status, stderr]).toEqual([1, '']);
    expect(stdout).toContain('NOT ENDED: the simulation did not come to its end with seed 1');
  });

  it('end all processes that they have started when they are interrupted', {
    ...needsProc,
    timeout: 120_000,
  }, async () => {
    const mark = randomUUID();
    const env = { ...process.env, CAMPAIGN: mark };
    // npm forwards a signal only to its direct child.
    const campaign = spawn('npm', ['run', 'campaign', 'sim', '--', '--seeds', '1000'], { env, cwd: repository });
    let output = '';
    campaign.stdout.on('data', (chunk) => {
      output += chunk;
    });
    try {
      await waitUntil(() => output.includes('begins with seed 1'), { what: 'the first seed', deadlineMs: 90_000 });
      campaign.kill('SIGTERM');
      await once(campaign, 'exit');
      await waitUntil(() => processesWith(mark).length === 0, { what: 'the end of its processes' });
    } finally {
      endProcesses(processesWith(mark));
    }
  });

  it('list their options', () => {
    const { status, stdout, stderr } = run('sim', '--help');
    expect([status, stderr]).toEqual([0, '']);
    expect(stdout).toMatch(/^npm run campaign sim -- \[options\]\n {2}--seed 1 /);
  });

  it('align the descriptions of their options', () => {
    const [, ...lines] = run('pages', '--help').stdout.trimEnd().split('\n');
    const columns = lines.map((line) => /^ +(?:--\S+ \S+ {2,})?/.exec(line)?.[0].length);
    expect(new Set(columns).size, lines.join('\n')).toBe(1);
  });
});
