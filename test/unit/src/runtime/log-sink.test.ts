import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import { LogSink } from '../../../../src/runtime/threads/node.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

it.each([
  ['the node that writes it', null, 'n1'],
  ['the node that it is about', { node: 'n2' }, 'n2'],
])('a log line names %s, once', async (_, fields, node) => {
  const folder = new TemporaryFolder();
  const destination = join(folder.path, 'log');
  const sink = new LogSink('n1', { level: 'info', destination });
  sink.write({ level: 'error', at: wallMs(5), actor: 'notifier', message: 'a run failed', fields });
  const written = (): string => readFileSync(destination, 'utf8');
  await waitUntil(() => written().endsWith('\n'), { what: 'the line' });
  expect(written()).toBe(`{"level":50,"node":"${node}","time":5,"actor":"notifier","msg":"a run failed"}\n`);
  sink.close();
  folder.remove();
});

it.each([
  ['text', 'log', /^<4>WARN one\n<4>two {2}\(api\)\n$/],
  ['json', 'log', /^<4>\{"level":40,.*\}\n$/],
  ['text', 'other', /^\d\d:\d\d:\d\d WARN one\ntwo/],
] as const)(
  '%s lines only begin with their priority if they go to the journal (%s)',
  async (format, journal, expected) => {
    const folder = new TemporaryFolder();
    const destination = join(folder.path, 'log');
    folder.write(journal, '');
    const { dev, ino } = statSync(join(folder.path, journal), { bigint: true });
    vi.stubEnv('JOURNAL_STREAM', `${dev}:${ino}`);
    const sink = new LogSink('n1', { level: 'info', destination, format });
    vi.unstubAllEnvs();
    sink.write({ level: 'warn', at: wallMs(5), actor: 'api', message: 'one\ntwo', fields: null });
    await waitUntil(() => statSync(destination).size > 0, { what: 'the line' });
    expect(readFileSync(destination, 'utf8')).toMatch(expected);
    sink.close();
    folder.remove();
  },
);
