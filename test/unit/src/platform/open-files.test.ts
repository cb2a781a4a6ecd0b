import { describe, expect, it } from 'vitest';
import { openFileLimits } from '../../../../src/platform/limits.ts';
import { connectionLimit, FileReserve, openFileLimit } from '../../../../src/platform/open-files.ts';

describe('the open-file limit of a process', () => {
  it.each([
    ['Max open files            1024                 4096                 files', 1_024],
    ['Max cpu time              unlimited            unlimited            seconds', null],
    ['Max open files            unlimited            unlimited            files', null],
  ])('is read from the line "%s"', (line, files) => {
    expect(openFileLimit(() => `Limit  Soft Limit  Hard Limit  Units\n${line}\n`)).toBe(files);
  });

  it('the open-file limit is unknown if the system does not report one', () => {
    const unreadable = (): string => {
      throw new Error('ENOENT');
    };
    expect(openFileLimit(unreadable)).toBe(null);
  });

  it('the file descriptors with the highest numbers are reserved for the node itself', () => {
    // Every process has some open files, but this one has less than a thousand.
    expect([3, 1_000, null].map((openFiles) => new FileReserve(2, openFiles).isTouched())).toEqual([
      true,
      false,
      false,
    ]);
    expect([7, 8].map((descriptor) => new FileReserve(2, 10).isTouchedBy(descriptor))).toEqual([false, true]);
  });

  it("API clients can't use all file descriptors of the process", () => {
    expect([null, 1_000_000].map(connectionLimit)).toEqual([openFileLimits.connections, openFileLimits.connections]);
    for (const files of [20_000, 4_096, 1_024, 300]) expect(connectionLimit(files)).toBeLessThan(files);
    expect(connectionLimit(10)).toBeGreaterThan(0);
  });
});
