import { chmodSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { DkronClient } from './support/dkron-client.ts';

const page = readFileSync(path.resolve(import.meta.dirname, '../../docs/reference/plugins.md'), 'utf8');

/** Returns the first code block on the page that has this language. */
function example(language: string): string {
  const [, text] = new RegExp(`^\`\`\`${language}\n([\\s\\S]*?)^\`\`\``, 'm').exec(page) ?? [];
  if (text === undefined) throw new Error(`docs/reference/plugins.md has no code block in the language ${language}`);
  return text;
}

describe('docs/reference/plugins.md', { timeout: 90_000 }, () => {
  it('docs/reference/plugins.md contains working examples of a program plugin and a module plugin', async () => {
    const folder = new TemporaryFolder();
    folder.write('greet.py', example('python'));
    chmodSync(path.join(folder.path, 'greet.py'), 0o755);
    folder.write('sum.mjs', example('js'));
    folder.write('carillon.yaml', example('yaml').replaceAll('/etc/carillon', folder.path));
    try {
      await withNode({ flags: [fewThreads, `--config=${folder.path}/carillon.yaml`] }, async (node) => {
        const dkron = new DkronClient(node);
        const jobs = [
          ['greeting', 'greet', { name: 'Ann' }],
          ['nobody', 'greet', { other: 'Ann' }],
          ['total', 'sum', { numbers: '1 2 39' }],
          ['words', 'sum', { numbers: 'one 2' }],
        ] as const;
        for (const [name, executor, config] of jobs) await dkron.create({ name, executor, executor_config: config });
        for (const [name] of jobs) await dkron.run(name, '?wait');
        const recorded = async (name: string): Promise<unknown> =>
          (await dkron.executions(name)).map(({ success, output }) => [success, (output ?? '').split('\n    at ')[0]]);
        expect(await recorded('greeting')).toEqual([[true, 'Hello Ann\n']]);
        expect(await recorded('nobody')).toEqual([[false, 'config has no name\n']]);
        expect(await recorded('total')).toEqual([[true, 'adding 3 numbers\n42\n']]);
        const reason = 'numbers has something else than numbers';
        expect(await recorded('words')).toEqual([[false, `${reason}\nadding 2 numbers\nError: ${reason}`]]);
        expect((await node.stop()).code).toBe(0);
      });
    } finally {
      folder.remove();
    }
  });
});
