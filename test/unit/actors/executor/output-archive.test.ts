import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { OutputArchiveOptions } from '../../../../actors/executor/output-archive.ts';
import { OutputFiles } from '../../../../actors/executor/output-files.ts';
import { type AttemptId, jobName } from '../../../../src/common/units.ts';
import { recordOutput } from '../../../../src/executors/output-recorder.ts';
import { sendToS3 } from '../../../../src/notifications/s3-requests.ts';
import { signRequest } from '../../../../src/notifications/s3-signatures.ts';
import type { S3Account } from '../../../../src/notifications/settings.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import type { ExecutorResult } from '../../../../src/state/jobs/executors.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const credentials = { accessKey: 'key', secretKey: 'secret', sessionToken: '' };
const keys = { ...credentials, region: 'eu-1' };
let folder: TemporaryFolder;
let server: Server;
let account: S3Account;
let harness: ActorHarness<never>;
/** The stored objects: their size and hash. */
let objects: Map<string, string>;
/** Statuses of the next responses. After that, requests with a valid signature succeed. */
let answers: number[];
/** The pauses between attempts. */
let pauses: number[];
let changed: () => void;

beforeEach(async () => {
  [objects, answers, pauses] = [new Map(), [], []];
  changed = () => undefined;
  folder = new TemporaryFolder();
  harness = new ActorHarness<never>();
  server = createServer((request, response) => {
    const url = new URL(request.url ?? '', `http://${request.headers.host}`);
    const {
      'content-type': type = '',
      'x-amz-date': date = '',
      authorization,
      'content-length': length,
      'content-md5': checksum = '',
    } = request.headers;
    const atMs = Date.parse(String(date).replace(/(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z/, '$1-$2-$3T$4:$5:$6Z'));
    const expected = signRequest(
      { method: 'PUT', url, headers: { 'content-type': type, 'content-md5': String(checksum) } },
      keys,
      atMs,
    );
    const [hash, size] = [createHash('md5'), { bytes: 0 }];
    request.on('data', (chunk: Buffer) => {
      hash.update(chunk);
      size.bytes += chunk.length;
    });
    request.on('end', () => {
      const isSigned = request.method === 'PUT' && expected.authorization === authorization;
      // Like a bucket with Object Lock, this one requires a checksum.
      const isIntact = Number(length) === size.bytes && hash.digest('base64') === checksum;
      const status = answers.shift() ?? (isSigned && isIntact ? 200 : 403);
      if (status === 200) objects.set(url.pathname, `${size.bytes} ${checksum}`);
      response.writeHead(status).end(status === 200 ? '' : 'SlowDown');
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  account = { endpoint, region: keys.region, bucket: 'logs', prefix: 'jobs', isBucketInHost: false, credentials };
});

afterEach(async () => {
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
  folder.remove();
});

function openWith(uploads: OutputArchiveOptions, running: readonly string[] = []): OutputFiles {
  const quota = { folder: join(folder.path, 'outputs'), maxBytes: 0 };
  const files = new OutputFiles({ uploads, quota, maxAgeMs: 0, storedBytes: 1 }, harness.context.log);
  files.resume(running);
  return files;
}

const startOf = (job: string, id: string, s3 = {}) => ({
  job: jobName(job),
  id: id as AttemptId,
  processors: { s3 },
});

const open = (accounts: Record<string, S3Account> = { main: account }, running: readonly string[] = []): OutputFiles =>
  openWith(
    {
      folder: join(folder.path, 'uploads'),
      accounts,
      send: sendToS3,
      nowMs: () => Date.now(),
      errorChanged: () => changed(),
      timers: {
        after(delayMs, fire) {
          pauses.push(delayMs);
          return systemTimers.after(0, fire);
        },
      },
    },
    running,
  );

const succeeded: ExecutorResult = { success: true, error: '', output: new Uint8Array(0), droppedBytes: 0 };

/** Runs a job that writes these chunks. Returns what the node has received. */
function run(archive: OutputFiles, id: string, chunks: readonly string[], result = succeeded): readonly string[] {
  const received: string[] = [];
  const events = {
    output: (chunk: Uint8Array) => void received.push(Buffer.from(chunk).toString()),
    ended: () => void received.push('ended'),
  };
  const followed = archive.follow(startOf('a b', id), false, events);
  for (const chunk of chunks) followed.output(Buffer.from(chunk));
  followed.ended(result);
  return received;
}

const describeObject = (text: string): string =>
  `${Buffer.byteLength(text)} ${createHash('md5').update(text).digest('base64')}`;

const isEmpty = (): boolean => readdirSync(join(folder.path, 'uploads')).length === 0;

it('uploads whole outputs with a valid signature, and deletes them when the storage has confirmed them', async () => {
  const archive = open();
  const block = 'x'.repeat(1 << 20);
  expect(run(archive, '1-n/1', ['one\n', 'two\n'])).toEqual(['one\n', 'two\n', 'ended']);
  run(
    archive,
    '2-n',
    Array.from({ length: 12 }, () => block),
  );
  run(archive, '3-n', [], { ...succeeded, success: false, error: 'exit status 1' });
  run(archive, '4-n', []);
  run(archive, '5-n', [], { ...succeeded, output: Buffer.from('a response') });
  await waitUntil(isEmpty, { what: 'all outputs are uploaded' });
  expect(Object.fromEntries(objects)).toEqual({
    '/logs/jobs/a%20b/1-n%2F1.log': describeObject('one\ntwo\n'),
    '/logs/jobs/a%20b/2-n.log': describeObject(block.repeat(12)),
    '/logs/jobs/a%20b/3-n.log': describeObject('[carillon: exit status 1]\n'),
    '/logs/jobs/a%20b/4-n.log': describeObject(''),
    '/logs/jobs/a%20b/5-n.log': describeObject('a response'),
  });
  expect(harness.lines).toEqual([]);
});

it('repeats failed uploads after increasing pauses, and logs the failure once', async () => {
  answers.push(503, 403, 500);
  run(open(), '1-n', ['one\n']);
  await waitUntil(() => isEmpty() && harness.lines.length > 1, { what: 'the output is uploaded' });
  expect([objects.size, pauses]).toEqual([1, [1_000, 5_000, 25_000]]);
  expect(harness.lines.map(({ message, fields }) => fields?.reason ?? message)).toEqual([
    'the storage responded with 503: SlowDown',
    'outputs can be stored in S3 again',
  ]);
});

it.each([
  [[503], []],
  [
    [403, 403, 403, 403],
    ['the storage responded with 403', ''],
  ],
])('after the responses %j, reports the errors %j', async (statuses, errors) => {
  answers.push(...statuses);
  const [archive, reported] = [open(), [] as string[]];
  changed = () => reported.push(archive.error);
  run(archive, '1-n', ['one\n']);
  await waitUntil(() => isEmpty() && harness.lines.length > 1, { what: 'the output is uploaded' });
  expect(reported).toEqual(errors);
});

it.each([
  ['a wrong key', () => ({ ...account, credentials: { ...credentials, secretKey: 'wrong' } })],
  ["a storage that can't be reached", () => ({ ...account, endpoint: 'http://127.0.0.1:1' })],
])('an account with %s does not delay the others', async (_, broken) => {
  const accounts = { broken: broken(), main: account };
  // The pause of the broken account never ends.
  const timers = {
    after: (delayMs: number) => {
      pauses.push(delayMs);
      return systemTimers.after(0, () => undefined);
    },
  };
  const options = {
    folder: join(folder.path, 'uploads'),
    accounts,
    send: sendToS3,
    nowMs: () => Date.now(),
    timers,
    errorChanged: changed,
  };
  const archive = openWith(options);
  const events = { output: () => undefined, ended: () => undefined };
  archive.follow(startOf('a', '1-n'), false, events).ended(succeeded);
  await waitUntil(() => pauses.length > 0, { what: 'the first upload has failed' });
  archive.follow(startOf('b', '2-n', { config: 'main' }), false, events).ended(succeeded);
  await waitUntil(() => readdirSync(options.folder).length === 2, { what: 'the second output is uploaded' });
  expect([...objects.keys()]).toEqual(['/logs/jobs/b/2-n.log']);
});

it('uploads the outputs that were left when the node was stopped', async () => {
  const { port } = server.address() as AddressInfo;
  const archive = open({ main: { ...account, endpoint: 'http://127.0.0.1:1' } });
  const events = { output: () => undefined, ended: () => undefined };
  archive.follow(startOf('killed', '5-n'), false, events).output(Buffer.from('before the end'));
  open({ main: { ...account, endpoint: `http://127.0.0.1:${port}` } });
  await waitUntil(isEmpty, { what: 'the output is uploaded' });
  expect(objects.get('/logs/jobs/killed/5-n.log')).toBe(describeObject('before the end'));
});

it('waits for the end of an attempt that continues while the node restarts', async () => {
  const recorded = recordOutput(open().begin(startOf('kept', '6-n')), {
    output: () => undefined,
    ended: () => undefined,
  });
  recorded.output(Buffer.from('before'));
  const restarted = open(undefined, ['6-n']);
  run(restarted, '7-n', []);
  await waitUntil(() => objects.size > 0, { what: 'a later output is uploaded' });
  recorded.output(Buffer.from(' and after'));
  recorded.ended(succeeded);
  restarted.ended('6-n');
  await waitUntil(isEmpty, { what: 'the output is uploaded' });
  expect(objects.get('/logs/jobs/kept/6-n.log')).toBe(describeObject('before and after'));
});

it('only uploads the output of an attempt outside of the nodes if the node has watched it until its end', async () => {
  const events = { output: () => undefined, ended: () => undefined };
  const watch = (archive: OutputFiles, id: string) => {
    const followed = archive.follow(startOf('pod', id), true, events);
    followed.output(Buffer.from('begin'));
    return followed;
  };
  const stopped = open();
  watch(stopped, '1-n');
  watch(stopped, '2-n');
  stopped.release('1-n');
  expect(readdirSync(join(folder.path, 'uploads'))).toEqual(['2-n.log']);
  const archive = open();
  expect(isEmpty()).toBe(true);
  const followed = watch(archive, '2-n');
  followed.output(Buffer.from(' and end'));
  followed.ended(succeeded);
  archive.release('2-n');
  await waitUntil(isEmpty, { what: 'the output is uploaded' });
  expect([...objects]).toEqual([['/logs/jobs/pod/2-n.log', describeObject('begin and end')]]);
});

it('without an account, the job runs, and the reason is logged', () => {
  expect(run(open({}), '1-n', ['one\n'])).toEqual(['one\n', 'ended']);
  expect(harness.lines.map(({ fields }) => fields.reason)).toEqual(['carillon-processor-s3.yml has no account']);
});
