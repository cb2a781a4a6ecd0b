import path from 'node:path';
import { type handleUnaryCall, Server, ServerCredentials, type ServiceDefinition, status } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  fieldsOf,
  rejectionInBytes,
  rejectionInJson,
  retryInfoMs,
  type Span,
  spanIdOf,
  spansBytes,
  spansJson,
  traceIdOf,
} from '../../../../actors/tracer/otlp.ts';
import { GrpcCalls } from '../../../../actors/tracer/ports.ts';
import { SendRefused } from '../../../../src/notifications/outbox.ts';
import { newAuthority, serverPair } from '../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const span = (more: Partial<Span> = {}): Span => ({
  traceId: traceIdOf('backup', 12n),
  id: spanIdOf('12-n0'),
  parentId: '',
  name: 'job',
  startedAtNs: 1_795_264_569_354_236_823n,
  finishedAtNs: 1_795_264_569_370_394_594n,
  attributes: { job_name: 'backup', note: 'ü'.repeat(100) },
  failure: null,
  ...more,
});
const spans = [span(), span({ id: spanIdOf('12-n0', 'log'), parentId: spanIdOf('12-n0'), failure: 'no answer' })];
const resource = { 'service.name': 'carillon' };

/** The receiver is a fake collector that uses the official gRPC server. */
describe('traces over gRPC', () => {
  const server = new Server();
  const taken: unknown[] = [];
  const keys: unknown[] = [];
  const failures: (typeof status)[keyof typeof status][] = [];
  const answers: object[] = [];
  let calls: GrpcCalls;

  beforeAll(async () => {
    const definition = loadSync('test/fixtures/otlp/collector.proto', { longs: String, keepCase: true });
    const service = definition['opentelemetry.proto.collector.trace.v1.TraceService'] as ServiceDefinition;
    const take: handleUnaryCall<unknown, unknown> = ({ request, metadata }, done) => {
      const code = failures.shift();
      if (code !== undefined) {
        done({ code, details: 'not now' });
        return;
      }
      taken.push(request);
      keys.push(...metadata.get('x-key'));
      done(null, answers.shift() ?? {});
    };
    server.addService(service, { Export: take });
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      ),
    );
    calls = new GrpcCalls(`http://127.0.0.1:${port}`, { 'x-key': 'secret' });
  });

  afterAll(() => {
    calls.close();
    server.forceShutdown();
  });

  it('traces arrive at the collector as they were sent', async () => {
    await calls.send(spansBytes(resource, spans));
    const attribute = (key: string, value: string) => ({ key, value: { string_value: value } });
    const sent = (each: Span) => ({
      trace_id: Buffer.from(each.traceId, 'hex'),
      span_id: Buffer.from(each.id, 'hex'),
      name: 'job',
      kind: 1,
      start_time_unix_nano: '1795264569354236823',
      end_time_unix_nano: '1795264569370394594',
      attributes: [attribute('job_name', 'backup'), attribute('note', 'ü'.repeat(100))],
    });
    expect(taken).toMatchObject([
      {
        resource_spans: [
          {
            resource: { attributes: [attribute('service.name', 'carillon')] },
            scope_spans: [
              {
                scope: { name: 'carillon' },
                spans: spans.map((each) => ({
                  ...sent(each),
                  status: each.failure === null ? { code: 1 } : { code: 2, message: 'no answer' },
                })),
              },
            ],
          },
        ],
      },
    ]);
    expect(keys).toEqual(['secret']);
  });

  it('traces reach a collector with a private CA if SSL_CERT_FILE names that CA', async () => {
    const authority = newAuthority();
    const { certificate, key } = serverPair(authority, 'collector');
    const pair = { cert_chain: Buffer.from(certificate), private_key: Buffer.from(key) };
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync('127.0.0.1:0', ServerCredentials.createSsl(null, [pair]), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      ),
    );
    const folder = new TemporaryFolder();
    const secured = new GrpcCalls(`https://127.0.0.1:${port}`, {});
    onTestFinished(() => {
      secured.close();
      vi.unstubAllEnvs();
      folder.remove();
    });
    await expect(secured.send(spansBytes(resource, spans))).rejects.toThrow(/certificate/);
    folder.write('ca.pem', authority.certificate);
    vi.stubEnv('SSL_CERT_FILE', path.join(folder.path, 'ca.pem'));
    const count = taken.length;
    await secured.send(spansBytes(resource, spans));
    expect(taken).toHaveLength(count + 1);
  });

  it('a collector can reject a part of the traces, with a reason', async () => {
    const message = 'too old ü';
    answers.push({ partial_success: { rejected_spans: 300, error_message: message } }, {});
    const answer = async () => rejectionInBytes(await calls.send(spansBytes(resource, spans)));
    const refused = { rejected: 300, reason: `the collector rejected 300 spans: ${message}` };
    expect([await answer(), await answer()]).toEqual([refused, null]);
    const json = { partialSuccess: { rejectedSpans: '300', errorMessage: message } };
    expect(['{}', '', 'null', JSON.stringify(json)].map(rejectionInJson)).toEqual([null, null, null, refused]);
  });

  it('a collector can reject traces permanently or temporarily over gRPC', async () => {
    failures.push(status.UNAVAILABLE, status.UNAUTHENTICATED);
    const outcome = () => calls.send(spansBytes(resource, spans)).catch((error: unknown) => error);
    const [passing, final] = [await outcome(), await outcome()];
    expect(passing).toBeInstanceOf(Error);
    expect(passing).not.toBeInstanceOf(SendRefused);
    expect(final).toBeInstanceOf(SendRefused);
    expect(String(final)).toContain('the gRPC status 16: not now');
  });

  it('sending traces fails while the collector is unreachable, and succeeds afterwards', async () => {
    const nobody = new GrpcCalls('http://127.0.0.1:1', {});
    await expect(nobody.send(new Uint8Array())).rejects.toThrow('ECONNREFUSED');
    calls.close();
    await calls.send(spansBytes(resource, spans));
  });
});

it('traces in JSON have hexadecimal IDs, and times as strings', () => {
  const [first] = JSON.parse(spansJson(resource, spans)).resourceSpans[0].scopeSpans[0].spans;
  expect(first).toMatchObject({
    traceId: expect.stringMatching(/^[\da-f]{32}$/),
    spanId: expect.stringMatching(/^[\da-f]{16}$/),
    startTimeUnixNano: '1795264569354236823',
    attributes: [{ key: 'job_name', value: { stringValue: 'backup' } }, { key: 'note' }],
    status: { code: 1 },
  });
});

it('the retry delay of a trace collector is read from its gRPC error', () => {
  const bytes = (number: number, value: Uint8Array | string): Buffer =>
    Buffer.concat([Buffer.from([number * 8 + 2, value.length]), Buffer.from(value)]);
  const delay = bytes(1, Buffer.from([8, 0xac, 2, 16, 1]));
  const detail = (type: string): Buffer =>
    bytes(3, Buffer.concat([bytes(1, `type.googleapis.com/google.rpc.${type}`), bytes(2, delay)]));
  expect(retryInfoMs(Buffer.concat([Buffer.from([8, 14]), detail('Help'), detail('RetryInfo')]))).toBe(300_001);
  expect(retryInfoMs(detail('Help'))).toBeNull();
});

it('reading a protocol buffers response never throws an error, whatever the response contains', () => {
  const length = fc.uint8Array({ maxLength: 40 });
  fc.assert(
    fc.property(length, (message) => {
      const read = fieldsOf(message).reduce(
        (sum, { value }) => sum + (typeof value === 'number' ? 1 : value.length),
        0,
      );
      expect(read).toBeLessThanOrEqual(message.length);
      retryInfoMs(message);
      rejectionInBytes(message);
    }),
    { numRuns: 1_000 },
  );
});
