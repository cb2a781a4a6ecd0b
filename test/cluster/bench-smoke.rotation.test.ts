import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { repository } from '../support/repository/source-tree.ts';

interface BenchEnd {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'carillon-test-'));
  // The benchmark starts dozens of nodes, which read this file. With few threads, they need half as much CPU time. This
  // test doesn't check the measured values.
  mkdirSync(join(directory, 'config'));
  writeFileSync(join(directory, 'config', 'carillon.yml'), 'threads: compact\n');
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

function bench(...args: readonly string[]): Promise<BenchEnd> {
  const program = join(repository, 'dist/bench/main.js');
  const child = spawn(process.execPath, [program, '--directory', directory, ...args]);
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, stdout, stderr })));
}

interface ReadingInJson {
  readonly ours: number;
  readonly target: { readonly relation: 'atMost' | 'atLeast'; readonly bound: number } | null;
  readonly isMet: boolean | null;
}

/** The part of the JSON output on which other programs can rely. */
interface Document {
  readonly format: number;
  readonly machine: { readonly node: string };
  readonly smoke: boolean;
  readonly seed: number;
  readonly suites: readonly {
    readonly name: string;
    readonly error: string | null;
    readonly cases: readonly {
      readonly name: string;
      readonly ours: { readonly perSecond: number };
      readonly baselines: readonly { readonly contender: string; readonly perSecond: number; readonly ratio: number }[];
      readonly readings: readonly ReadingInJson[];
    }[];
    readonly experiments: readonly { readonly name: string; readonly readings: readonly ReadingInJson[] }[];
  }[];
}

const names = [
  'mailbox',
  'links',
  'wheel',
  'next',
  'log',
  'api',
  'threads',
  'lists',
  'morning',
  'launches',
  'keeper',
  'planned',
  'outage',
  'pings',
  'lateness',
  'restart',
  'restore',
  'memory',
  'wake-ups',
  'cluster',
  'etcd',
  'outbound',
  'features',
];
/** Suites that all start several nodes in a similar way. They only run with `BENCH=all`, because they take long. */
const similar = names.slice(names.indexOf('threads'));
const hasAll = process.env.BENCH === 'all';
const suites = hasAll ? names : names.filter((name) => !similar.includes(name));

describe('the benchmark', () => {
  it('the benchmark runs its suites and their baselines, and leaves no files behind', {
    timeout: 300_000,
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  }, async () => {
    const only = suites.flatMap((name) => ['--only', name]);
    const { code, stdout, stderr } = await bench('--smoke', '--json', '--seed', '7', ...only);
    expect(code, stderr).toBe(0);
    const document: Document = JSON.parse(stdout);
    expect(document).toMatchObject({ format: 1, machine: { node: process.version }, smoke: true, seed: 7 });
    expect(document.suites.map(({ name }) => name)).toEqual(suites);
    for (const { name, error, cases, experiments } of document.suites) {
      expect(error, name).toBe(null);
      expect(cases.length + experiments.length, name).toBeGreaterThan(0);
      for (const { readings } of experiments) expect(readings.length, name).toBeGreaterThan(0);
      for (const { ours, target, isMet } of [...cases, ...experiments].flatMap(({ readings }) => readings)) {
        const holds = target?.relation === 'atMost' ? ours <= target.bound : ours >= (target?.bound ?? 0);
        expect(isMet).toBe(target === null ? null : holds);
      }
      for (const { ours, baselines } of cases) {
        expect(ours.perSecond).toBeGreaterThan(0);
        expect(baselines.length).toBeGreaterThan(0);
        for (const { perSecond, ratio } of baselines) expect(ratio).toBeCloseTo(ours.perSecond / perSecond);
      }
    }
    // The last two targets apply to a run of 20 minutes, so this short run has no verdict for them.
    const sustained = document.suites.find(({ name }) => name === 'memory')?.experiments.at(-1);
    if (hasAll) expect(sustained?.readings.map(({ target }) => target !== null)).toEqual([true, true, false, false]);
    expect(readdirSync(directory)).toEqual(['config']);
  });

  it('the benchmark compares Carillon with another server, which it starts with the command given by --beside', {
    timeout: 120_000,
  }, async () => {
    const other = `env CARILLON_THREADS=compact node "${join(repository, 'dist/bundle/actors/main.js')}"`;
    const { code, stdout, stderr } = await bench('--beside', other, '--only', 'launches', '--smoke', '--json');
    expect(code, stderr).toBe(0);
    const document: Document = JSON.parse(stdout);
    const [started] = document.suites.flatMap(({ experiments }) => experiments).flatMap(({ readings }) => readings);
    expect(started).toMatchObject({ what: 'started', baseline: { contender: 'other' } });
    expect(started?.ours).toBeGreaterThan(0);
  });

  it('the benchmark prints a table of the selected suites, and writes an HTML page about them', {
    timeout: 60_000,
  }, async () => {
    const html = join(directory, 'bench.html');
    const { code, stdout } = await bench('--smoke', '--only', 'wheel', '--html', html);
    expect(code).toBe(0);
    expect(readFileSync(html, 'utf8')).toMatch(/^<!doctype html>.*<h2>wheel<.h2>.*<svg /s);
    expect(stdout).toMatch(/^processor: /);
    expect(stdout).toMatch(/^wheel: /m);
    expect(stdout).toMatch(/binary heap +[\d,]+ +\d+ % +\d/);
    expect(stdout).not.toContain('mailbox');
  });

  it('counts the calls of a burst, and the successes that the server reports', {
    timeout: 120_000,
  }, async () => {
    const selection = ['--only', 'midnight', '--system', 'carillon', '--case', 'slow', '--jobs', '30'];
    const { code, stdout, stderr } = await bench(...selection);
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/jobs that never called +0 /);
    expect(stdout).toMatch(/jobs that succeeded +30 /);
    expect(readdirSync(directory)).toEqual(['config']);
  });

  it('generates a state that servers accept, copy and repeat', { timeout: 300_000 }, async () => {
    const { code, stdout, stderr } = await bench('--only', 'bad-day', '--smoke', '--case', 'join', '--case', 'rerun');
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/repeated runs +200 /);
  });

  it('rejects an unknown suite', async () => {
    const { code, stdout, stderr } = await bench('--only', 'gongs');
    expect([code, stdout]).toEqual([2, '']);
    expect(stderr).toContain(
      `there is no suite 'gongs'; there are ${names.join(', ')}, midnight, fleet, reminders, bad-day\n`,
    );
  });
});
