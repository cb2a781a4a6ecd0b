import { chmodSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { checksTokens, fewThreads, withNode } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

const page = readFileSync(path.resolve(import.meta.dirname, '../../docs/reference/plugins.md'), 'utf8');
const section = page.slice(page.indexOf('\n## Processors'));

function example(language: string): string {
  const [, text] = new RegExp(`^\`\`\`${language}\n([\\s\\S]*?)^\`\`\``, 'm').exec(section) ?? [];
  if (text === undefined)
    throw new Error(`docs/reference/plugins.md has no code block about processors in the language ${language}`);
  return text;
}

it('the output of a job passes through processors that send it, and through custom processors', {
  timeout: 90_000,
}, async () => {
  const folder = new TemporaryFolder();
  const receivers = new MessageReceivers();
  await receivers.start();
  folder.write('redact.py', example('python'));
  chmodSync(path.join(folder.path, 'redact.py'), 0o755);
  folder.write('shorten.mjs', example('js'));
  folder.write('carillon.yaml', example('yaml').replaceAll('/etc/carillon', folder.path));
  folder.write('dkron-processor-email.yml', `p1: { host: 127.0.0.1, port: ${receivers.mailPort} }\n`);
  folder.write('dkron-processor-slack.yml', `team1: { webhook_url: '${receivers.url}/chat' }\n`);
  const processors = {
    email: { provider: 'p1', emails: 'ops@example.com', onSuccess: 'true' },
    elasticsearch: { url: receivers.url, forward: 'true' },
    redact: { word: 'hunter2' },
    shorten: { lines: '2' },
    slack: { channel: '#ops', onSuccess: 'true' },
  };
  try {
    await withNode({ flags: [fewThreads, `--config=${folder.path}/carillon.yaml`] }, async (node) => {
      const dkron = new DkronClient(node);
      const command = 'echo the word is hunter2; echo b; echo c';
      await dkron.create({ name: 'report', processors, executor_config: { command, shell: 'true' } });
      await dkron.run('report', '?wait');
      const [attempt] = await dkron.executions('report');
      expect(attempt?.output).toBe('the word is ***\nb');
      expect(await receivers.mail('ops@example.com')).toContain('hunter2');
      const { body } = await receivers.request('/dkron_logs/_doc');
      expect(JSON.parse(body)).toMatchObject({
        job_name: 'report',
        success: true,
        output: 'the word is hunter2\nb\nc\n',
      });
      expect(JSON.parse((await receivers.request('/chat')).body)).toMatchObject({
        channel: '#ops',
        text: expect.stringMatching(/^\*report\* succeeded on n0 at \d\d:\d\d UTC\n```\nthe word is \*\*\*\nb\n```$/),
      });
    });
  } finally {
    await receivers.close();
    folder.remove();
  }
});

it('if a plugin that removes passwords fails, there is a problem, and only admins get the output', {
  timeout: 90_000,
}, async () => {
  const folder = new TemporaryFolder();
  onTestFinished(() => folder.remove());
  folder.write('redact.py', '#!/bin/sh\nexit 1\n');
  chmodSync(path.join(folder.path, 'redact.py'), 0o755);
  folder.write('shorten.mjs', example('js'));
  folder.write('carillon.yaml', example('yaml').replaceAll('/etc/carillon', folder.path));
  await withNode({ flags: [fewThreads, checksTokens, `--config=${folder.path}/carillon.yaml`] }, async (node) => {
    const send = async (method: string, target: string, body?: object) =>
      (await node.requestAsOwner({ method, path: `/v1/${target}`, ...(body && { body: JSON.stringify(body) }) })).text;
    await send('PUT', 'settings', { tokens: 'everywhere' });
    await node.ownToken();
    const command = 'echo "ERROR: the word is hunter$((1 + 1))"; exit 3';
    await send('POST', 'jobs', { name: 'report', schedule: '@manually', command, processors: { redact: {} } });
    await send('POST', 'jobs/report/run?wait');
    await expect.poll(() => send('GET', 'problems'), { timeout: 45_000 }).toContain('The processor redact has failed');

    const [{ id }] = JSON.parse(await send('GET', 'jobs/report/executions'));
    const attempt = `jobs/report/executions/${id}`;
    const outputs = ['jobs/report/executions', attempt, `${attempt}/output`, `${attempt}/output?follow`];
    for (const target of outputs) expect(await send('GET', target), target).toContain('hunter2');
    const { token } = JSON.parse(await send('POST', 'tokens', { name: 'ann', role: 'operator' }));
    const others = [`${attempt}/lines`, 'problems', 'jobs?runs=1', 'executions', 'executions/matches?text=hunter'];
    for (const target of [...outputs, ...others]) {
      const { status, text } = await node.request({
        method: 'GET',
        path: `/v1/${target}`,
        headers: { 'x-dkron-token': token },
      });
      expect([status, text], target).toEqual([200, expect.not.stringContaining('hunter2')]);
      if (target.startsWith('jobs/report')) expect(text).toContain('only admins can read this output');
    }
  });
});

it('uploads that S3 refuses are a problem until one succeeds', { timeout: 150_000 }, async () => {
  const folder = new TemporaryFolder();
  const storage = new MessageReceivers();
  await storage.start();
  storage.answers.push(403, 403, 403);
  folder.write('carillon.yaml', '{}\n');
  folder.write(
    'carillon-processor-s3.yml',
    `main: { bucket: logs, access_key: a, secret_key: b, endpoint: '${storage.url}' }\n`,
  );
  try {
    await withNode({ flags: [fewThreads, `--config=${folder.path}/carillon.yaml`] }, async (node) => {
      const dkron = new DkronClient(node);
      await dkron.create({ name: 'report', processors: { s3: {} }, executor_config: { command: 'echo a' } });
      await dkron.run('report', '?wait');
      for (const path of ['/v1/problems', '/v1/resolved-problems']) {
        const isListed = async (): Promise<boolean> =>
          (await node.request({ method: 'GET', path })).text.includes(
            "Node n0 can't store outputs in S3: the storage responded with 403",
          );
        await waitUntil(isListed, { what: `${path} lists the problem`, deadlineMs: 70_000 });
      }
    });
  } finally {
    await storage.close();
    folder.remove();
  }
});
