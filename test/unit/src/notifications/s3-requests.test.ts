import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { sendToS3 } from '../../../../src/notifications/s3-requests.ts';

let insteadOfAnswer: (() => void) | null = null;

/** A local server plays the storage, and the services of the instance and of the container. */
const server = createServer(({ method, url, headers }, response) => {
  if (insteadOfAnswer !== null) return insteadOfAnswer();
  // Credentials that expire soon are renewed for each request, so no test gets those of another.
  const credentials = (key: string): string =>
    JSON.stringify({ AccessKeyId: key, SecretAccessKey: 's', Token: `of-${key}`, Expiration: new Date() });
  const roles = 'GET /latest/meta-data/iam/security-credentials/';
  const hasSession = headers['x-aws-ec2-metadata-token'] === 'session';
  const answers: Readonly<Record<string, string | false>> = {
    'PUT /latest/api/token': 'session',
    [roles]: hasSession && 'uploader',
    [`${roles}uploader`]: hasSession && credentials('instance'),
    'GET /container': headers.authorization === 'pass' && credentials('container'),
    'PUT /logs/a': `${/Credential=(\w+)/.exec(headers.authorization ?? '')?.[1]} ${headers['x-amz-security-token']}`,
  };
  const answer = answers[`${method} ${url}`];
  response.writeHead(answer ? 200 : 401).end(answer || '');
});

afterEach(async () => {
  insteadOfAnswer = null;
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

async function uploadWithRole(role: string) {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) vi.stubEnv(name, '');
  vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', endpoint);
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', role === 'container' ? `${endpoint}/container` : '');
  vi.stubEnv('AWS_CONTAINER_AUTHORIZATION_TOKEN', 'pass');
  const account = { endpoint, region: 'eu-1', bucket: 'logs', prefix: '', isBucketInHost: false, credentials: null };
  const request = { method: 'PUT', url: new URL('/logs/a', endpoint), headers: {} } as const;
  return sendToS3(request, account, { timeoutMs: 30_000 });
}

it.each(['instance', 'container'])('an account without keys signs with the role of the %s', async (role) => {
  expect(await uploadWithRole(role)).toMatchObject({ text: `${role} of-${role}` });
});

it.each([
  ['instance', /:\d+\/latest\/api\/token did not respond\. If this node runs in a container on EC2, the hop limit/],
  ['container', /:\d+\/container did not respond$/],
])('names the cause if the service of the %s does not respond', async (role, message) => {
  const timeout = new AbortController();
  vi.spyOn(AbortSignal, 'timeout').mockReturnValue(timeout.signal);
  insteadOfAnswer = () => timeout.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  await expect(uploadWithRole(role)).rejects.toThrow(message);
});
