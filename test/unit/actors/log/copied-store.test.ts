import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { originOf } from '../../../../actors/log/ports.ts';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'carillon-origin-'));
  mkdirSync(join(folder, 'data', 'log'), { recursive: true });
  writeFileSync(join(folder, 'data', 'log', 'data.mdb'), 'pages');
});

afterEach(() => rmSync(folder, { recursive: true }));

describe('copy detection of a store', () => {
  it('reports no copy at the original path or after the directory was moved', () => {
    expect(originOf(join(folder, 'data'), 'log').isCopy()).toBe(false);
    originOf(join(folder, 'data'), 'log').settle();
    expect(originOf(join(folder, 'data'), 'log').isCopy()).toBe(false);
    renameSync(join(folder, 'data'), join(folder, 'moved'));
    expect(originOf(join(folder, 'moved'), 'log').isCopy()).toBe(false);
  });

  it('reports no copy if the file for detecting copies cannot be written', () => {
    mkdirSync(join(folder, 'data', 'log', 'place'));
    const origin = originOf(join(folder, 'data'), 'log');
    origin.settle();
    expect(origin.isCopy()).toBe(false);
  });

  it('reports a copy after the directory was copied, until the copy is accepted', () => {
    originOf(join(folder, 'data'), 'log').settle();
    cpSync(join(folder, 'data'), join(folder, 'copy'), { recursive: true, preserveTimestamps: true });
    const copy = originOf(join(folder, 'copy'), 'log');
    expect(copy.isCopy()).toBe(true);
    copy.settle();
    expect(copy.isCopy()).toBe(false);
  });
});
