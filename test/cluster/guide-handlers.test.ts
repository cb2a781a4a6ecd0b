import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { signatureHeaders } from '../../src/security/standard-webhooks.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { needs } from '../support/processes/programs.ts';
import { blocksOf } from '../support/repository/document-examples.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';

const guide = readFileSync(path.resolve(import.meta.dirname, '../../docs/guide/signed-calls.md'), 'utf8');
const key = Buffer.alloc(32, 7);

// The output of these handlers is the field `job` of the call, so it shows which attempt has done the work.
describe.each([
  ['js', process.execPath, 'invoices.mjs', {}],
  ['python', 'python3', 'invoices.py', needs('python3')],
])("the guide's handler in %s", (language, program, file, options) => {
  it('repeats work that has failed, but not work that has succeeded', options, async () => {
    const [port = 0, resultPort = 0] = await freePorts(2);
    const folder = new TemporaryFolder();
    const code = [...blocksOf(guide)].find((block) => block.language === language)?.text ?? '';
    folder.write(file, code.replace('8123', String(port)).replace('${call.job}', '${call.job.toString()}'));
    folder.write('shop.key', `whsec_${key.toString('base64')}\n`);
    const handler = spawn(program, [file], { cwd: folder.path, stdio: 'ignore' });
    const results: string[] = [];
    const carillon = createServer(async (request, response) => {
      results.push(request.url === '/result' ? await text(request) : 'failed');
      response.end();
    }).listen(resultPort, '127.0.0.1');
    onTestFinished(async () => {
      carillon.close();
      handler.kill();
      await once(handler, 'exit');
      folder.remove();
    });
    // Without `job`, the work fails.
    for (const [count, job] of [undefined, 'retry', 'repetition'].entries()) {
      const body = JSON.stringify({ job, run: 'r1', result_url: `http://127.0.0.1:${resultPort}/result` });
      const headers = Object.fromEntries(signatureHeaders([key], 'r1', body, Date.now()));
      const call = () => fetch(`http://127.0.0.1:${port}/`, { method: 'POST', headers, body }).catch(() => null);
      expect((await waitUntil(call, { what: 'the handler listens' })).status).toBe(202);
      await waitUntil(() => results.length > count, { what: 'the result is reported' });
    }
    expect(results).toEqual(['failed', expect.stringContaining('the retry'), expect.stringContaining('the retry')]);
  });
});
