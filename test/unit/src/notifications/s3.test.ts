import { expect, it } from 'vitest';
import { outputUrl } from '../../../../src/notifications/s3.ts';
import { createReadUrl, signRequest } from '../../../../src/notifications/s3-signatures.ts';

/* The examples in the documentation of Amazon S3 for Signature Version 4. */
const keys = {
  region: 'us-east-1',
  accessKey: 'AKIAIOSFODNN7EXAMPLE',
  secretKey: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
  sessionToken: '',
};
const atMs = Date.UTC(2013, 4, 24);
const nothing = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
const written = '44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072';

it.each([
  [
    ...(['PUT', 'test%24file.text'] as const),
    { date: 'Fri, 24 May 2013 00:00:00 GMT', 'x-amz-storage-class': 'REDUCED_REDUNDANCY' },
    written,
    '98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd',
  ],
  [
    ...(['GET', '?max-keys=2&prefix=J', {}, nothing] as const),
    '34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7',
  ],
  [
    ...(['GET', '?lifecycle', {}, nothing] as const),
    'fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543',
  ],
] as const)('signs %s /%s', (method, path, headers, bodyHash, signature) => {
  const url = new URL(`https://examplebucket.s3.amazonaws.com/${path}`);
  const { authorization } = signRequest(
    { method, url, headers: { ...headers, 'x-amz-content-sha256': bodyHash } },
    keys,
    atMs,
  );
  expect(authorization).toContain(`Signature=${signature}`);
});

it('creates a URL that is valid for a day', () => {
  const url = createReadUrl(new URL('https://examplebucket.s3.amazonaws.com/test.txt'), keys, atMs, 86_400);
  expect(url).toContain('X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404');
});

it('signs the token of temporary credentials', () => {
  const [url, temporary] = [new URL('https://s3/a'), { ...keys, sessionToken: 'a+b/c=' }];
  const headers = signRequest({ method: 'GET', url, headers: {} }, temporary, atMs);
  expect(headers['x-amz-security-token']).toBe('a+b/c=');
  expect(headers.authorization).toContain('x-amz-date;x-amz-security-token,');
  expect(createReadUrl(url, temporary, atMs, 60)).toContain('&X-Amz-Security-Token=a%2Bb%2Fc%3D&');
});

const account = {
  endpoint: 'http://s3:9000/',
  region: 'eu-1',
  bucket: 'logs',
  prefix: '/jobs/eu/',
  isBucketInHost: false,
  credentials: null,
};

it('can put the bucket into the host name', () => {
  expect(outputUrl({ ...account, isBucketInHost: true }, 'a', '1-n').href).toBe(
    'http://logs.s3:9000/jobs/eu/a/1-n.log',
  );
});

it('the name of an object can contain any characters', () => {
  expect(outputUrl(account, 'a b*ü', '17-x/1').href).toBe('http://s3:9000/logs/jobs/eu/a%20b%2A%C3%BC/17-x%2F1.log');
});
