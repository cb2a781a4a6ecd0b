import { extname } from 'node:path';
import { flag, named, objectOf, oneOf, optional } from '../../../src/encoding/json-schema.ts';
import { findImpairment } from '../problems/impairment.ts';
import { isStopping } from '../problems/stopping-servers.ts';
import { emptyError, htmlAnswer, pageNotFound, redirect, redirectTarget } from './answers.ts';
import type { Call } from './call.ts';
import { answered, failures, htmlContent, location } from './documentation.ts';
import type { Header } from './http.ts';
import { refuse } from './refusals.ts';
import { type Route, route } from './route.ts';
import type { Services, WebFile } from './services.ts';

const page = { tag: 'default', access: 'anybody', needsCurrentState: false, isInterface: true } as const;

const getRoot = route('GET /', {
  ...page,
  id: 'getRoot',
  summary: 'Redirect to the web interface, if the client accepts HTML.',
  responses: {
    ...answered(303, 'The web interface.', htmlContent, location),
    ...failures('empty', ['not_acceptable']),
  },
  handle:
    ({ call }, { access }: Pick<Services, 'access'>) =>
    () => {
      const target = redirectTarget(access.publicUrl, '/', '/ui/');
      call.answer(
        acceptsHtml(call.request.headers.accept) ? redirect(303, 'GET', target) : emptyError('not_acceptable'),
      );
    },
});

/**
 * Whether the client accepts HTML. Like gin, this only reads each media type up to its first `*`, and accepts it if
 * `text/html` begins with that part.
 */
function acceptsHtml(accept: string): boolean {
  if (accept === '') return true;
  return accept.split(',').some((range) => {
    const [type = ''] = (range.split(';')[0] ?? '').trim().split('*');
    return range.trim() !== '' && 'text/html'.startsWith(type);
  });
}

const check = {
  tag: 'default',
  access: 'anybody',
  needsCurrentState: false,
  hasNodeHeader: false,
  isVital: true,
} as const;
const health = named(
  'Health',
  objectOf({
    leader: optional({ ...flag, description: 'Whether this server is the leader. Only in `GET /health`.' }),
    status: oneOf(['healthy', 'ready']),
  }),
);

const getHealth = route('GET /health', {
  ...check,
  id: 'getHealth',
  summary: 'Check whether the node responds.',
  answers: { 200: ['The node responds.', health] },
  handle: (_, { cluster }: Pick<Services, 'cluster'>) => ({ leader: cluster.isLeader(), status: 'healthy' }) as const,
});

const getReadiness = route('GET /health/ready', {
  ...check,
  id: 'getReadiness',
  summary:
    'Check whether the node is ready: it can read its state, has caught up with the leader, all its parts work and, if it is the leader, it starts jobs that are due.',
  answers: { 200: ['The node is ready.', health] },
  errors: ['not_ready'],
  handle(_, { cluster, metrics, node, ownToken }: Pick<Services, 'cluster' | 'metrics' | 'node' | 'ownToken'>) {
    if (isStopping(cluster, node.name))
      refuse('not_ready', 'This server is shutting down, and waits for its running jobs.');
    const impairment = findImpairment(metrics);
    if (!cluster.isReady() || impairment !== null) refuse('not_ready', impairment ?? '');
    if (ownToken.isAwaited) refuse('not_ready', 'This server is still creating the token for its own machine.');
    return { status: 'ready' } as const;
  },
});

/** For load balancers that only reach the inbound address. It ignores tokens and host names, as all routes there do. */
export const inboundReadiness: Route = { ...getReadiness, access: 'inbound' };

/** The page only loads resources from this server, and other pages can't embed it. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "font-src 'self'",
  "connect-src 'self'",
  "base-uri 'self'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const safety: readonly Header[] = [
  ['Content-Security-Policy', policy],
  ['X-Content-Type-Options', 'nosniff'],
  ['Referrer-Policy', 'same-origin'],
];

const types: Readonly<Record<string, string>> = {
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

const yearSeconds = 31_536_000;

/**
 * The start of the `<base>` element in the built page. All URLs in the page are relative to this element. A proxy may
 * add a prefix to the path, which this server doesn't know. So the server replaces the value with a relative path to
 * `/ui/`, such as `../../`.
 */
const baseMark = '<base href="./"';

const notBuilt =
  '<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Carillon</title></head><body><h1>Carillon</h1>' +
  '<p>The web interface is missing. Run <code>npm run build</code> with Node.js 20.19 or newer, and restart this server.</p>' +
  '<p>The API is available at <a href="/v1/jobs">/v1/jobs</a></p></body></html>\n';

/** If there is no file with this path, the response is the HTML page, whose script interprets the rest of the path. */
const getInterface = route('GET /ui/*', {
  ...page,
  id: 'getWebFile',
  summary: 'The web interface.',
  responses: answered(200, 'A page.', htmlContent),
  handle:
    ({ path: { path }, call }, { webFiles: files }: Pick<Services, 'webFiles'>) =>
    () => {
      const file = path === 'index.html' ? undefined : files.get(path);
      if (file !== undefined) sendFile(call, path, file);
      else if (path.startsWith('assets/')) call.answer(pageNotFound());
      else call.answer(htmlAnswer(200, pageAt(call.request.target, files), [...safety, ['Cache-Control', 'no-cache']]));
    },
});

export const pageRoutes = [getRoot, getHealth, getReadiness, getInterface];

function pageAt(target: string, files: ReadonlyMap<string, WebFile>): string {
  const page = files.get('index.html');
  if (page === undefined) return notBuilt;
  const [path = ''] = target.split('?');
  // Each slash after `/ui/` adds one level to the path.
  const depth = path.split('/').length - 3;
  return Buffer.from(page.plain)
    .toString()
    .replace(baseMark, `<base href="${'../'.repeat(depth) || './'}"`);
}

function sendFile(call: Call, path: string, file: WebFile): void {
  const encoding = (['br', 'gzip'] as const).find(
    (one) => file.encoded.has(one) && accepts(call.request.headers.acceptEncoding, one),
  );
  const isHashed = path.startsWith('assets/');
  const body = encoding === undefined ? undefined : file.encoded.get(encoding);
  call.answer({
    status: 200,
    headers: [
      ['Content-Type', types[extname(path)] ?? 'application/octet-stream'],
      ['Cache-Control', isHashed ? `public, max-age=${yearSeconds}, immutable` : 'no-cache'],
      ['Vary', 'Accept-Encoding'],
      ...(encoding === undefined ? [] : [['Content-Encoding', encoding] as const]),
      ...safety,
    ],
    body: body ?? file.plain,
  });
}

/** Whether the client accepts the encoding: it is listed, with a weight above zero. */
const accepts = (header: string, encoding: string): boolean =>
  header.split(',').some((part) => {
    const [name = '', ...parameters] = part.split(';').map((piece) => piece.trim().toLowerCase());
    return name === encoding && !parameters.some((parameter) => /^q=0(?:\.0*)?$/.test(parameter));
  });
