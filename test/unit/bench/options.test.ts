import { tmpdir } from 'node:os';
import { describe, expect, it } from 'vitest';
import { readOptions, UsageError } from '../../../bench/frame/options.ts';

const names = { alone: ['bells', 'clappers'], beside: ['gongs'], cases: { bells: ['instant'] } };

describe('the options of the benchmark', () => {
  it('by default, the benchmark runs all suites, and prints a table instead of JSON', () => {
    expect(readOptions([], names)).toMatchObject({ json: false, smoke: false, help: false, only: [], seed: 1 });
  });

  it('are parsed', () => {
    const args = [
      '--json',
      '--smoke',
      '--only',
      'bells',
      '--only=clappers',
      '--seed',
      '7',
      '--directory',
      tmpdir(),
      '--sustain',
      '90',
    ];
    expect(readOptions(args, names)).toMatchObject({
      sustainedSeconds: 90,
      json: true,
      smoke: true,
      only: names.alone,
      seed: 7,
    });
  });

  it('--beside sets the server to compare with, and --only selects a suite that supports such comparisons', () => {
    const args = ['--beside', 'dkron', '--only', 'gongs'];
    expect(readOptions(args, names)).toMatchObject({ beside: [{ name: 'other', command: 'dkron' }], only: ['gongs'] });
    expect(() => readOptions(['--beside', 'dkron', '--only', 'bells'], names)).toThrow("there is no suite 'bells'");
  });

  it('--beside can be repeated, with a name for each server', () => {
    const args = ['--beside', 'dkron', '--beside-name', 'Dkron', '--beside', 'sh old', '--beside-name', '0.7'];
    expect(readOptions(args, names).beside).toEqual([
      { name: 'Dkron', command: 'dkron' },
      { name: '0.7', command: 'sh old' },
    ]);
  });

  it.each([
    [['--beside', 'a', '--beside', 'b'], /each --beside needs its own --beside-name/],
    [['--beside=a', '--beside-name=x', '--beside=b', '--beside-name=x'], /each --beside needs its own --beside-name/],
    [['--beside', ' '], /--beside takes the command/],
    [['--only', 'gongs'], /there is no suite 'gongs'; there are bells, clappers/],
    [['--quick'], /--quick can only be used with --beside/],
    [['--beside', 'dkron', '--quick', '--only', 'gongs'], /--quick and --only cannot be used together/],
    [['--json', '--markdown'], /--json and --markdown cannot be used together/],
    [['--seed', 'x'], /--seed takes a whole number/],
    [['--seed', '1e99'], /--seed takes a whole number/],
    [['--sustain', '0'], /--sustain takes whole seconds, not '0'/],
    [['--directory', '/nowhere/at/all'], /no directory/],
    [['--html', '/nowhere/at/all.html'], /--html: .*nowhere.at is no directory/],
    [['--case', 'instant'], /require --only midnight, fleet or reminders/],
    [['--only', 'bells', '--waiting', '50'], /requires --only reminders or bad-day/],
    [['--only', 'bells', '--hosts', '50'], /--hosts requires --only fleet/],
    [['--fast'], /--fast/],
    [['bells'], /bells/],
  ])('are rejected: %j', (args, sentence) => {
    expect(() => readOptions(args, names)).toThrow(UsageError);
    expect(() => readOptions(args, names)).toThrow(sentence);
  });
});
