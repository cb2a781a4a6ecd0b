import { beforeEach, describe, expect, it } from 'vitest';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.webFiles.set('index.html', { plain: bytes('<base href="./" />'), encoded: new Map() });
  api.webFiles.set('assets/a.js', {
    plain: bytes('plain'),
    encoded: new Map([
      ['br', bytes('brotli')],
      ['gzip', bytes('gzip')],
    ]),
  });
});

describe('the web UI', () => {
  it.each([
    ['/ui/', './'],
    ['/ui/jobs?q=a/b', './'],
    ['/ui/jobs/backup', '../'],
    ['/ui/jobs/a%2Fb', '../'],
    ['/ui/jobs/backup/edit', '../../'],
    ['/ui/index.html', './'],
  ])('the web UI is served at %s with the base path %s', (target, base) => {
    const page = api.send('GET', target);
    expect([page.status, header(page, 'Content-Type')]).toEqual([200, 'text/html; charset=utf-8']);
    expect(textOf(page)).toBe(`<base href="${base}" />`);
    expect(header(page, 'Cache-Control')).toBe('no-cache');
  });

  it('the web UI has a Content-Security-Policy that only allows resources from this server', () => {
    const policy = header(api.send('GET', '/ui/'), 'Content-Security-Policy');
    expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self';");
    expect(policy).toContain("font-src 'self';");
    expect(policy).not.toContain('unsafe');
  });

  it.each([
    ['', 'plain', null],
    ['gzip, deflate', 'gzip', 'gzip'],
    ['gzip, deflate, br, zstd', 'brotli', 'br'],
    ['br;q=0, gzip;q=0.5', 'gzip', 'gzip'],
    ['br;q=0.000', 'plain', null],
    ['brotli', 'plain', null],
  ])('with Accept-Encoding %j is served as %s', (acceptEncoding, body, encoding) => {
    const file = api.send('GET', '/ui/assets/a.js', { headers: { acceptEncoding } });
    expect([textOf(file), header(file, 'Content-Encoding') ?? null]).toEqual([body, encoding]);
    expect(header(file, 'Content-Type')).toBe('text/javascript; charset=utf-8');
    expect(header(file, 'Cache-Control')).toBe('public, max-age=31536000, immutable');
  });

  it('a request for a file from another build of the web UI gets status 404', () => {
    expect(api.send('GET', '/ui/assets/b.js').status).toBe(404);
  });

  it('the web UI is replaced by build instructions if it was not built', () => {
    api.webFiles.clear();
    expect(textOf(api.send('GET', '/ui/'))).toContain('npm run build');
  });
});

it.each([
  ['/', 'ui/'],
  ['/ui', 'ui/'],
  ['/v1/jobs/', 'v1/jobs'],
])('the redirect from %s stays below the path of the public URL', (from, to) => {
  const proxied = new ApiHarness();
  Object.assign(proxied.services.access, { publicUrl: 'http://h/carillon/' });
  const location = header(proxied.send('GET', from), 'Location') ?? '';
  expect(new URL(location, `http://h/carillon${from}`).href).toBe(`http://h/carillon/${to}`);
});
