import { type AddressInfo, createServer, type Server } from 'node:net';
import { decodeMulti, encode } from '@msgpack/msgpack';
import { beforeEach, describe, expect, it } from 'vitest';
import { createProcessors } from '../../../../actors/processor/processors.ts';
import type { ProcessedAttempt } from '../../../../actors/processor/protocol.ts';
import type { Processor } from '../../../../actors/processor/types.ts';
import { type AttemptId, jobName, nodeName, stamp, wallMs, wallNs } from '../../../../src/common/units.ts';
import { sendFluent } from '../../../../src/notifications/fluent.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { RecordingSenders, sendingOptions } from '../../../support/fakes/sending.ts';
import { endingOfOutput } from '../../../support/state/endings.ts';

const failed: ProcessedAttempt = {
  id: '1795244843641123576-n0' as AttemptId,
  job: jobName('job1'),
  success: false,
  output: Buffer.from('exit status 1\n<no>\n'),
  ending: endingOfOutput('exit status 1\n<no>\n'),
  node: nodeName('n0'),
  runStamp: stamp(1_795_244_843_641_123_576n),
  attempt: 1,
  scheduledAtMs: wallMs(1_795_244_843_641),
  startedAtNs: wallNs(1_795_244_843_641_123_576n),
  finishedAtNs: wallNs(1_795_244_844_641_123_576n),
};

let harness: ActorHarness<never>;
let senders: RecordingSenders;
let processors: ReadonlyMap<string, Processor>;

beforeEach(() => {
  harness = new ActorHarness<never>();
  senders = new RecordingSenders();
  const print = (): void => undefined;
  const options = sendingOptions(harness.context.log, senders, ({ team, channel }, { id, output }) => {
    senders.sent.push({ team, channel, id, output });
  });
  processors = createProcessors({ ...options, stdout: print, stderr: print });
});

const run = (name: string, config: Record<string, string>, changes: Partial<ProcessedAttempt> = {}) =>
  new Promise<string>((resolve) => {
    const done = (output: Uint8Array | null): void =>
      resolve(Buffer.from(output ?? expect.fail('it has failed')).toString());
    processors.get(name)?.process({ ...failed, ...changes }, { ...config, reporting_node: 'n0' }, done);
  });

const kept = 'exit status 1\n<no>\n';
const link = 'https://jobs/ui/jobs/job1/runs/1795244843641123576-n0';
const mailed = `<no>\n\n${link}\n`;

describe('processors that send the output', () => {
  it.each([
    [
      'email',
      { provider: 'p1', emails: 'Ann <a@b.c>' },
      { host: 'p1', to: 'a@b.c', subject: '[S] job1 failed on n0: exit status 1 (<no>)', text: mailed },
    ],
    [
      'email',
      { emails: 'a@b.c' },
      { host: 'mx', to: 'a@b.c', subject: '[S] job1 failed on n0: exit status 1 (<no>)', text: mailed },
    ],
    [
      'slack',
      { team: 'team1', channel: '#ops' },
      { team: 'team1', channel: '#ops', id: '1795244843641123576-n0', output: kept },
    ],
    [
      'webhook',
      { url: 'http://w/x', payload: '{{.JobName}} {{.Success}}', headers: '["X-A: b"]' },
      { url: 'http://w/x', headers: { 'Content-Type': 'application/json', 'X-A': 'b' }, body: 'job1 false' },
    ],
  ])('keep the output and send a message: %s with %j', async (name, config, message) => {
    expect(await run(name, config)).toBe(kept);
    expect(senders.sent).toEqual([message]);
    expect(harness.lines).toEqual([]);
  });

  it('send an email to each address, and log invalid addresses', async () => {
    await run('email', { emails: 'a@b.c, Bob, d@e.f' });
    await new Promise((resolve) => setImmediate(resolve));
    expect(senders.sent).toMatchObject([{ to: 'a@b.c' }, { to: 'd@e.f' }]);
    expect(harness.lines.map(({ fields }) => fields)).toEqual([
      { to: 'mail to Bob', job: 'job1', reason: 'not a valid email address' },
    ]);
  });

  it.each(['email', 'slack'])('report successful runs only if the job requests it: %s', async (name) => {
    const config = { emails: 'a@b.c' };
    await run(name, config, { success: true });
    expect(senders.sent).toEqual([]);
    await run(name, { ...config, onSuccess: 'true' }, { success: true });
    expect(senders.sent).toHaveLength(1);
  });

  it.each([
    ['fluent', {}, 'Output sent to Fluent', { tag: 'dkron', host: 'n0', job_name: 'job1', message: kept }],
    [
      'elasticsearch',
      { config: 'es1' },
      'Output sent to Elasticsearch',
      { url: `http://e1/logs-${new Date().getUTCFullYear()}/_doc`, headers: { Authorization: 'Basic dTpw' } },
    ],
    ['webhook', { url: 'http://w/x' }, 'Output sent to http://w', { url: 'http://w/x' }],
  ])('replace the output by a note after it was delivered: %s', async (name, config, note, message) => {
    expect(await run(name, { ...config, forward: 'false' })).toBe(note);
    expect(senders.sent).toMatchObject([message]);
    expect(await run(name, { ...config, forward: 'true' })).toBe(kept);
  });

  it('the output is stored if a processor cannot deliver it', async () => {
    senders.isDown = true;
    expect(await run('elasticsearch', { config: 'es1', forward: 'false' })).toBe(kept);
    expect(harness.lines.map(({ message }) => message)).toEqual(['a message could not be delivered']);
  });

  it.each([
    ['email', { provider: 'x', emails: 'a@b.c' }, 'carillon-processor-email.yml has no provider "x"'],
    ['email', {}, 'no recipients are set: add emails'],
    ['slack', { team: 'x' }, 'the Slack team "x" is not configured: add its webhook to carillon-processor-slack.yml'],
    ['elasticsearch', { config: 'x' }, 'carillon-processor-elasticsearch.yml has no entry "x"'],
    ['webhook', { url: 'nope' }, 'its url "nope" is not valid'],
    ['webhook', { url: 'http://w', headers: 'A: b' }, 'its headers must be a JSON array such as ["Name: value"]'],
    ['webhook', { url: 'http://w', payload: '{{.X}}' }, 'its payload: unknown field .X;'],
  ])('log the reason if their config is invalid: %s with %j', async (name, config, reason) => {
    expect(await run(name, config)).toBe(kept);
    expect(harness.lines.map(({ fields }) => fields.reason)).toEqual([expect.stringContaining(reason)]);
  });
});

/**
 * A fake server for Fluentd's forward protocol. It records the events, and responds with the result of `ack` for their
 * chunk ID.
 */
async function fluentServer(events: unknown[], ack: (chunk: string) => unknown): Promise<Server> {
  const server = createServer((socket) => {
    socket.on('data', (data: Buffer) => {
      for (const event of decodeMulti(data)) {
        if (!Array.isArray(event)) return;
        events.push(event.slice(0, 3));
        socket.write(encode(ack((event[3] as { chunk: string }).chunk)));
      }
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return server;
}

describe('a delivery by the forward protocol of Fluentd', () => {
  it.each([
    ['succeeds if the server acknowledges the record', (chunk: string) => ({ ack: chunk }), undefined],
    ['fails if the server acknowledges a different record', () => ({ ack: 'x' }), 'unexpected response'],
  ])('%s', async (_, ack, failure) => {
    const events: unknown[] = [];
    const server = await fluentServer(events, ack);
    const { port } = server.address() as AddressInfo;
    const sent = sendFluent({ host: '127.0.0.1', port, tag: 't' }, { message: 'hi' });
    expect(
      await sent.then(
        () => undefined,
        (error: Error) => error.message,
      ),
    ).toBe(failure);
    expect(events).toEqual([['t', expect.any(Number), { message: 'hi' }]]);
    server.close();
  });
});
