import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type CredentialsRequest, MachineCredentials } from '../../../../src/notifications/s3-credentials.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const HOUR_MS = 3_600_000;
let folder: TemporaryFolder;
let nowMs: number;
let requests: CredentialsRequest[];

beforeEach(() => {
  [folder, nowMs, requests] = [new TemporaryFolder(), Date.UTC(2026, 0, 1), []];
  folder.write('token', 'signed by Kubernetes\n');
});
afterEach(() => folder.remove());

/** Nothing is sent: `answer` stands for the services. It returns the body, or the status of a refusal. */
const machine = (environment: Record<string, string>, answer: (request: CredentialsRequest) => string | number) =>
  new MachineCredentials({
    environment,
    nowMs: () => nowMs,
    async send(request) {
      requests.push(request);
      const found = answer(request);
      return typeof found === 'string'
        ? { status: 200, text: found }
        : { status: found, text: '<Message>No</Message>' };
    },
  });

const expiration = (): string => new Date(nowMs + HOUR_MS).toISOString();
const json = (): string =>
  JSON.stringify({ AccessKeyId: `key${requests.length}`, SecretAccessKey: 's', Token: 't', Expiration: expiration() });
const container = { AWS_CONTAINER_CREDENTIALS_FULL_URI: 'http://agent.test/v1/credentials' };

it('prefers the keys in the environment', async () => {
  const environment = { ...container, AWS_ACCESS_KEY_ID: 'k', AWS_SECRET_ACCESS_KEY: 's', AWS_SESSION_TOKEN: 't' };
  expect(await machine(environment, json).get('eu-1')).toMatchObject({ accessKey: 'k', sessionToken: 't' });
  expect(requests).toEqual([]);
});

it('exchanges a web identity for credentials', async () => {
  const environment = {
    AWS_WEB_IDENTITY_TOKEN_FILE: join(folder.path, 'token'),
    AWS_ROLE_ARN: 'arn:aws:iam::1:role/a',
  };
  const xml = `<Credentials><SessionToken>t+/=</SessionToken><SecretAccessKey>s</SecretAccessKey>
    <Expiration>${expiration()}</Expiration><AccessKeyId>k</AccessKeyId></Credentials>`;
  const found = await machine(environment, () => xml).get('eu-west-1');
  expect(found).toMatchObject({ accessKey: 'k', secretKey: 's', sessionToken: 't+/=' });
  expect(requests.map(({ url, isLocal }) => [url.host, isLocal])).toEqual([['sts.eu-west-1.amazonaws.com', false]]);
  expect(Object.fromEntries(new URLSearchParams(requests[0]?.body))).toMatchObject({
    Action: 'AssumeRoleWithWebIdentity',
    RoleArn: 'arn:aws:iam::1:role/a',
    WebIdentityToken: 'signed by Kubernetes',
  });
});

it("asks for the container's role, without a proxy", async () => {
  const environment = { ...container, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: join(folder.path, 'token') };
  expect(await machine(environment, json).get('eu-1')).toMatchObject({ accessKey: 'key1', sessionToken: 't' });
  expect(requests).toMatchObject([{ headers: { authorization: 'signed by Kubernetes' }, isLocal: true }]);
});

it("asks for the instance's role with a session", async () => {
  const credentials = machine({ AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://instance.test' }, (request) => {
    const { method, url, headers } = request;
    if (url.pathname === '/latest/api/token') return method === 'PUT' ? 'session' : 405;
    if (headers['x-aws-ec2-metadata-token'] !== 'session') return 401;
    if (url.pathname === '/latest/meta-data/iam/security-credentials/') return 'uploader\n';
    return url.pathname === '/latest/meta-data/iam/security-credentials/uploader' ? json() : 404;
  });
  expect(await credentials.get('eu-1')).toMatchObject({ accessKey: 'key3' });
});

it('renews credentials before they expire, and keeps them while the renewal fails', async () => {
  let isDown = false;
  const credentials = machine(container, () => (isDown ? 503 : json()));
  const keyAfter = async (minutes: number): Promise<string> => {
    nowMs += minutes * 60_000;
    return (await credentials.get('eu-1')).accessKey;
  };
  expect(await Promise.all([keyAfter(0), keyAfter(0)])).toEqual(['key1', 'key1']);
  expect([await keyAfter(30), await keyAfter(15)]).toEqual(['key1', 'key2']);
  isDown = true;
  expect(await keyAfter(59)).toBe('key2');
  await expect(keyAfter(2)).rejects.toThrow(
    'the account has no access_key, and no credentials of the machine were found: http://agent.test/v1/credentials responded with 503: No',
  );
});

it('does not quote a broken response', async () => {
  const credentials = machine(container, () => '{"SecretAccessKey": "secret');
  await expect(credentials.get('eu-1')).rejects.toThrow(/found: the response has no AccessKeyId$/);
});
