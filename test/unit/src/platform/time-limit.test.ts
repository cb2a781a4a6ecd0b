import { getEventListeners } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { limitTime } from '../../../../src/platform/time-limit.ts';

it('follows its parent until it is cleared', () => {
  const parent = new AbortController();
  const [active, cleared] = [limitTime(parent.signal, 60_000), limitTime(parent.signal, 60_000)];
  cleared.clear();
  parent.abort('over');
  expect([active.signal.reason, cleared.signal.aborted]).toEqual(['over', false]);
  active.clear();
  expect(getEventListeners(parent.signal, 'abort')).toEqual([]);
});

it('is used instead of a combined timeout signal, which a garbage collection can disable', () => {
  const files = ['actors', 'bin', 'src']
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => `${folder}/${name}`))
    .filter((file) => /\.(?:tsx?|[cm]js)$/.test(file));
  const combines = (text: string): boolean =>
    text.includes('AbortSignal.any(') && text.includes('AbortSignal.timeout(');
  expect(files.filter((file) => combines(readFileSync(file, 'utf8')))).toEqual([]);
});
