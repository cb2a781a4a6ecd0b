import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { fixesTimes, isAsShown } from '../support/cli/shown-output.ts';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { examplesIn } from '../support/repository/document-examples.ts';
import { onlyInFull, sampleOf } from '../support/sample.ts';
import { Podman, podmanPrograms } from '../support/services/podman.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { DocumentRunner } from './support/document-runner.ts';
import { tryExamples } from './support/try-examples.ts';

const repository = path.resolve(import.meta.dirname, '../..');
// The tests can run concurrently, because the examples mostly wait for their jobs.
vi.setConfig({ maxConcurrency: 4 });

/** These pages have nothing that a test can run. */
const withoutCommands = ['ai-assistants.md', 'concepts.md'];
const pages = readdirSync(path.join(repository, 'docs/guide')).filter((name) => !withoutCommands.includes(name));
const documents = [
  'README.md',
  'docs/api/run-a-job.md',
  'docs/migrate/from-cron.md',
  ...pages.map((name) => `docs/guide/${name}`),
];

const read = (document: string): string => readFileSync(path.join(repository, document), 'utf8');

/** If Podman isn't available, this is a string with the reason. */
const podman = await Podman.start();
/** The pages about many hosts ask the reader to give the server this tag. */
const flags = ['--tag=fleet=db', ...(typeof podman === 'string' ? [] : [`--container-socket=${podman.socket}`])];
const needsContainers = (document: string): boolean => read(document).includes('\nimage: ');

afterAll(async () => {
  if (typeof podman !== 'string') await podman.dispose();
});

/**
 * Returns variants of the text, with a different word changed in each. Leaves out words that the comparison ignores,
 * such as times.
 */
function* damaged(shown: string): Generator<string> {
  for (const { index, 0: word } of shown.matchAll(/[a-zA-Z]{3,}|(?<![\d:.T-])\d{1,2}(?![\d:.T-]| ms| s\b)/g)) {
    yield `${shown.slice(0, index)}x${word}${shown.slice(index + word.length)}`;
  }
}

/** Returns a document with one command and its expected output. */
const document = (command: string, shown: string): string =>
  `# Title\n\n\`\`\`sh\n${command}\n\`\`\`\n\n\`\`\`text\n${shown}\n\`\`\`\n`;
const jobFile = (lines: string): string => `\`\`\`yaml\n# a.yaml\n${lines}\n\`\`\`\n\n`;
const goodJob = 'name: a\nschedule: "@manually"\nexecutor: shell\nexecutor_config: { command: echo one }';

describe('the runner of documentation examples', () => {
  const applied = '+ a\n1 to create, 0 to change, 0 to delete, 0 unchanged\nApplied';
  const apply = 'carillon jobs apply -f a.yaml --yes';
  const cases: readonly (readonly [what: string, document: string, error: RegExp | null])[] = [
    ['a correct example passes', jobFile(goodJob) + document(apply, applied), null],
    ['different output', jobFile(goodJob) + document(apply, applied.replace('1 to', '2 to')), /line 11.*instead of/s],
    ['missing output', jobFile(goodJob) + document(apply, `${applied}\nDone`), /line 11.*instead of/s],
    ['an invalid key in a file', jobFile(goodJob.replace('schedule', 'shedule')) + document(apply, applied), /shedule/],
    ['an unknown command', document('carillon jobs destroy a', ''), /line 3: exit code 1.*unknown command 'destroy'/s],
    ['an unknown flag', document('carillon jobs list --colour', ''), /Waited.*unknown option '--colour'/s],
    ['a command that fails before the last one', document('false\necho done', 'done'), /line 3: exit code 1/],
    ['a rejected request', document("curl localhost:8080/v1/jobs -d '{}'", ''), /line 3: exit code 22/],
    ['output that never appears', document('carillon jobs list', 'a'), /Waited.*No jobs found/s],
  ];

  it('the test of the documentation reports a wrong example with its line and its actual result', {
    ...needs('curl'),
    timeout: 120_000,
  }, async () => {
    await withNode({ name: 'node1', flags: [fewThreads] }, async (node) => {
      for (const [what, text, error] of cases) {
        const folder = new TemporaryFolder();
        const trying = new DocumentRunner(node, folder, 1).run(examplesIn(text));
        if (error === null) await trying;
        else await expect(trying, what).rejects.toThrow(error);
        folder.remove();
        await node.request({ method: 'DELETE', path: '/v1/jobs/a' });
      }
    });
  });

  it.each([
    ['a block in an unsupported language', '```js\n1\n```'],
    ['a file block without a file name', '```yaml\nname: a\n```'],
    ['an output block without a command', '```text\none\n```'],
    ['an output block that does not follow its command', '```sh\ntrue\n```\na\nb\nc\n```text\none\n```'],
    ['a block that is not closed', '```sh\ntrue'],
  ])('rejects %s', (_, text) => {
    expect(() => examplesIn(text)).toThrow(/^line \d/);
  });
});

describe('the documentation examples', () => {
  it('all documentation examples are found, including npm start followed by a job in the README', () => {
    const readme = read('README.md');
    expect(readme.indexOf('```sh\nnpm start\n```')).toBeGreaterThan(0);
    expect(readme.indexOf('```sh\ncarillon apply ')).toBeGreaterThan(readme.indexOf('npm start'));
    for (const document of documents) expect(examplesIn(read(document)).length, document).toBeGreaterThan(1);
  });

  const tried = documents.filter((document) => typeof podman !== 'string' || !needsContainers(document));

  if (typeof podman === 'string')
    it.skip(
      `documentation examples with containers work as described: ${podman}`,
      needs(...podmanPrograms),
      () => undefined,
    );

  it.concurrent('the whole guide works in its order, on one node and in one folder', {
    ...needs('curl', 'python3', 'openssl'),
    ...(onlyInFull.skip && onlyInFull),
    timeout: 900_000,
  }, async () => {
    const ordered = [...read('docs/README.md').matchAll(/^- \[.*?\]\((guide\/[\w-]+\.md)\)/gm)].map(
      ([, page]) => `docs/${page}`,
    );
    expect(ordered).toEqual(expect.arrayContaining(pages.map((name) => `docs/guide/${name}`)));
    await tryExamples(
      ['README.md', ...ordered]
        .filter((page) => tried.includes(page))
        .map(read)
        .join('\n'),
      flags,
    );
  });

  it.concurrent.each(sampleOf(tried, 4))(
    'the documentation examples of %s work as described',
    { ...needs('curl', 'python3', 'openssl'), timeout: 300_000 },
    async (document) => {
      const ran = await tryExamples(read(document), flags);
      for (const { example, actual } of ran) {
        for (const wrong of damaged(example.shown ?? '')) {
          const comparison = { exactTimes: fixesTimes(example.text) };
          expect(isAsShown(wrong, actual, comparison), `line ${example.line} would be accepted as\n${wrong}`).toBe(
            false,
          );
        }
      }
    },
  );
});
