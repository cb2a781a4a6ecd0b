import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { fewThreads } from '../support/processes/node-process.ts';
import { needs } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { SharedNode } from './support/shared-node.ts';

const run = promisify(execFile);
const repository = path.resolve(import.meta.dirname, '../..');

/** `.ci/install` installs openapi-generator in this folder, and the packages that generated clients need. */
const installed = path.join(homedir(), '.cache/carillon/openapi-generator');

interface Client {
  readonly generator: string;
  readonly options?: readonly string[];
  /**
   * A program that creates, runs, lists and deletes a job, and prints the output of its run. `file` is the path to
   * which it is copied.
   */
  readonly program: readonly [fixture: string, file: string];
  readonly compile?: readonly [command: string, ...args: string[]];
  readonly start: readonly [command: string, ...args: string[]];
  readonly env?: Readonly<Record<string, string>>;
}

const allClients: Readonly<Record<string, Client>> = {
  typescript: {
    generator: 'typescript-fetch',
    program: ['main.ts.txt', 'main.ts'],
    compile: [
      path.join(repository, 'node_modules/.bin/tsc'),
      ...[
        '--ignoreConfig',
        '--strict',
        '--target',
        'es2022',
        '--module',
        'nodenext',
        '--lib',
        'es2022,dom',
        '--types',
        '',
        'main.ts',
      ],
    ],
    start: [process.execPath, 'main.js'],
  },
  python: {
    generator: 'python',
    program: ['main.py', 'main.py'],
    start: ['python3', 'main.py'],
    env: { PYTHONPATH: `client:${path.join(installed, 'python')}` },
  },
  go: {
    generator: 'go',
    options: ['--additional-properties=packageName=carillon'],
    program: ['main.go', 'client/cmd/main.go'],
    compile: ['go', 'build', '-C', 'client', '-mod=mod', '-o', '../main', './cmd'],
    start: ['./main'],
    env: { GOSUMDB: 'off' },
  },
};

/**
 * By default, only the Python client is tested, which checks each response against the OpenAPI document. The others
 * take much longer, and are tested with `CLIENTS=all`.
 */
const clients = Object.entries(allClients).filter(
  ([language]) => language === 'python' || process.env.CLIENTS === 'all',
);

/** Leaves out documentation and tests, which are most of the generated files. */
const codeOnly =
  '--global-property=apis,models,supportingFiles,apiDocs=false,modelDocs=false,apiTests=false,modelTests=false';

describe('a client generated from the OpenAPI document by openapi-generator', needs('java', installed), () => {
  const node = new SharedNode({ flags: [fewThreads], name: 'n1' });

  it.each(clients)('runs jobs: %s', { ...needs('python3'), timeout: 300_000 }, async (language, client) => {
    const jar = readdirSync(installed).find((name) => name.endsWith('.jar')) ?? '';
    const own = new TemporaryFolder();
    const document = path.join(own.path, 'openapi.json');
    writeFileSync(document, (await node.request({ method: 'GET', path: '/v1/openapi.json' })).text);
    const options = { cwd: own.path, env: { ...process.env, ...client.env }, maxBuffer: 64 << 20 };
    const generate = ['generate', '-i', document, '-g', client.generator, '-o', 'client', codeOnly];
    const java = ['-Xmx1g', '-XX:TieredStopAtLevel=1', '-jar', path.join(installed, jar)];
    await run('java', [...java, ...generate, ...(client.options ?? [])], options);
    const [fixture, file] = client.program;
    mkdirSync(path.dirname(path.join(own.path, file)), { recursive: true });
    copyFileSync(path.join(repository, 'test/fixtures/clients', fixture), path.join(own.path, file));
    if (client.compile !== undefined) {
      const [command, ...args] = client.compile;
      await run(command, args, options);
    }
    const [command, ...args] = client.start;
    const { stdout } = await run(command, [...args, `http://127.0.0.1:${node.process.httpPort}`], options);
    expect(stdout).toBe(`${language} 1 1 null n1\n`);
    own.remove();
  });
});
