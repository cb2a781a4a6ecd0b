import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gcpMetadata } from 'google-auth-library';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createPubSubClient } from '../../../../../src/executors/brokers/gcppubsub.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

/** A fake Pub/Sub service, which only supports the REST call that publishes messages. */
let service: Server;
let address = '';
const received: unknown[] = [];
/** The status codes of the next responses. When the list is empty, requests succeed. */
const failures: number[] = [];

beforeAll(async () => {
  service = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk) => {
      body += chunk;
    });
    request.on('end', () => {
      const { method, url, headers } = request;
      received.push([method, url, headers.authorization, JSON.parse(body)]);
      if (failures.length > 0) {
        response.writeHead(failures.shift() ?? 503).end('{"error":{"status":"UNAVAILABLE"}}');
        return;
      }
      const isThere = url?.includes('/topics/bells:') === true;
      response.writeHead(isThere ? 200 : 404, { 'content-type': 'application/json' });
      response.end(isThere ? '{"messageIds":["4711"]}' : '{"error":{"status":"NOT_FOUND"}}');
    });
  });
  await new Promise<void>((listening) => service.listen(0, '127.0.0.1', listening));
  address = `127.0.0.1:${(service.address() as AddressInfo).port}`;
});
afterAll(() => service.close());

const authorizer = { getRequestHeaders: async () => new Headers({ authorization: 'Bearer t0ken' }) };

async function publish(config: Readonly<Record<string, string>>, emulator = ''): Promise<string> {
  const client = createPubSubClient({ PUBSUB_EMULATOR_HOST: emulator }, authorizer, `http://${address}`);
  let output = '';
  const print = (text: string): void => {
    output += text;
  };
  await client.run(config, { signal: new AbortController().signal, timeoutMs: 1_000, print, waitsFor: print });
  return output;
}

const topic = { project: 'tower', topic: 'bells' };

describe('the gcppubsub executor', () => {
  it('publishes data and attributes, and outputs the message ID', async () => {
    expect(await publish({ ...topic, data: 'ZGluZw==', attributes: '{"bell":"tenor"}' })).toBe('4711');
    expect(await publish({ ...topic, attributes: '{"bell":"tenor"}' }, address)).toBe('4711');
    const path = '/v1/projects/tower/topics/bells:publish';
    expect(received.splice(0)).toEqual([
      ['POST', path, 'Bearer t0ken', { messages: [{ data: 'ZGluZw==', attributes: { bell: 'tenor' } }] }],
      ['POST', path, undefined, { messages: [{ attributes: { bell: 'tenor' } }] }],
    ]);
  });

  it.each([
    [{ project: '' }, 'missing project'],
    [{ topic: '' }, 'missing topic'],
    [{}, "convert config to pubsub message: at least one of these fields should be set 'attributes, data'"],
    [{ data: '?' }, 'convert config to pubsub message: invalid encoded data: illegal base64 data at input byte 0'],
    [{ attributes: '{"a":1}' }, 'convert config to pubsub message: invalid attributes JSON: not an object of strings'],
    [
      { data: 'AA==', topic: 'none' },
      'publish message to topic "none": the service responded with 404: {"error":{"status":"NOT_FOUND"}}',
    ],
  ])('fails with the reason if its config is invalid: %j', async (config, error) => {
    await expect(publish({ ...topic, ...config })).rejects.toThrow(error);
  });

  it('retries until its timeout while the service is unavailable', async () => {
    received.length = 0;
    failures.push(502, 429);
    expect(await publish({ ...topic, data: 'ZGluZw==' })).toBe('4711');
    expect(received.splice(0)).toHaveLength(3);
    failures.push(503, 503, 503, 503);
    await expect(publish({ ...topic, data: 'ZGluZw==' })).rejects.toThrow(/responded with 503: .*UNAVAILABLE/);
    failures.length = 0;
  });

  it('contacts the service through the proxy in the environment variables', async () => {
    received.length = 0;
    // The simulated service is also the proxy: it receives the whole URL.
    const client = createPubSubClient({ HTTP_PROXY: `http://${address}` }, authorizer, 'http://pubsub.example');
    let output = '';
    const print = (text: string): void => {
      output += text;
    };
    const call = { signal: new AbortController().signal, timeoutMs: 30_000, print, waitsFor: print };
    await client.run({ ...topic, data: 'ZGluZw==' }, call);
    expect([output, received.splice(0)]).toEqual([
      '4711',
      [['POST', 'http://pubsub.example/v1/projects/tower/topics/bells:publish', 'Bearer t0ken', expect.anything()]],
    ]);
  });

  it('looks for credentials again after a run has found none', async () => {
    let isReady = false;
    const tokens = createServer(({ url = '' }, response) => {
      const token = '{"access_token":"late","expires_in":3600}';
      response.writeHead(isReady ? 200 : 404, { 'Metadata-Flavor': 'Google' }).end(url.includes('/token') ? token : '');
    });
    await new Promise<void>((listening) => tokens.listen(0, '127.0.0.1', listening));
    const mock = `127.0.0.1:${(tokens.address() as AddressInfo).port}`;
    const home = new TemporaryFolder();
    // With these variables, Google's library asks nothing but the mock, and reads no credentials of this host.
    const variables = {
      GCE_METADATA_IP: mock,
      GCE_METADATA_HOST: mock,
      METADATA_SERVER_DETECTION: 'ping-only',
      GOOGLE_APPLICATION_CREDENTIALS: '',
      google_application_credentials: '',
      GCLOUD_PROJECT: 'tower',
      HOME: home.path,
      APPDATA: home.path,
      CLOUDSDK_CONFIG: home.path,
      NO_PROXY: '127.0.0.1',
    };
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    gcpMetadata.setGCPResidency(false);
    onTestFinished(() => {
      vi.unstubAllEnvs();
      tokens.close();
      home.remove();
    });
    const client = createPubSubClient({}, undefined, `http://${address}`);
    const ignore = (): void => undefined;
    const call = { signal: new AbortController().signal, timeoutMs: 1_000, print: ignore, waitsFor: ignore };
    const run = () => client.run({ ...topic, data: 'AA==' }, call);
    await expect(run()).rejects.toThrow('Could not load the default credentials');
    isReady = true;
    await run();
    expect(received.at(-1)).toContain('Bearer late');
  });

  it('fails if the service is unreachable', async () => {
    await expect(publish({ ...topic, data: 'AA==' }, '127.0.0.1:1')).rejects.toThrow(
      /topic "bells": .*(ECONNREFUSED|bad port)/,
    );
  });
});
