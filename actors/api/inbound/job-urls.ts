import { createHash } from 'node:crypto';
import { flag, objectOf, oneOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { hasUrl } from '../../../src/state/inbound/job-urls.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, route } from '../server/route.ts';
import { findJob, refuseJob, type Services } from '../server/services.ts';
import { isUuid } from './admission.ts';
import { urlHint, urlHintSchema } from './url-hint.ts';

/** Returns the job that a request names. If it has no URL, the request is refused. */
export function findJobWithUrl(services: Pick<Services, 'state'>, name: string): JobRecord {
  const job = findJob(services, name);
  return hasUrl(job) ? job : refuse('job_has_no_url');
}

/** Some clients only accept UUIDs of version 4. */
const uuidOf = (secret: string): string =>
  createHash('sha256')
    .update(secret)
    .digest('hex')
    .replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5');

const getJobUrl = route('POST /v1/jobs/:job/url', {
  id: 'getJobUrl',
  summary: 'Get or replace the secret URL of a job with `heartbeat` or `trigger`. The first request creates it.',
  access: 'operator of the job',
  isBodyOptional: true,
  body: objectOf({
    replace: optional({ ...flag, description: 'Create a new URL. The old one stops working.' }),
    uuid: optional({
      ...text,
      description: 'Replace the URL by one with this UUID, such as that of a check in Healthchecks.',
    }),
  }),
  invalid: describeError('url_invalid', 400, 'The request for a URL is invalid: see the message.'),
  answers: { 200: ['The URL.', objectOf({ url: text, kind: oneOf(['ping', 'webhook']), hint: urlHintSchema })] },
  errors: ['job_not_found', 'job_has_no_url', 'url_in_use', 'servers_too_old', ...writeCodes],
  handle({ path, body, call }, services: Pick<Services, 'state' | 'writes' | 'node' | 'access'>) {
    const { state, writes, node, access } = services;
    const { name, heartbeat } = findJobWithUrl(services, path.job);
    const uuid = body.uuid?.toLowerCase();
    if (uuid !== undefined && !isUuid(uuid))
      reject('uuid', 'uuid must be a UUID such as 5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278');
    const base = node.inboundUrl || `${access.isTls ? 'https' : 'http'}://${call.request.headers.host}/`;
    const hint = urlHint(node);
    const current = () => {
      const secret = state.get('jobUrls', name) ?? refuseJob(name);
      return heartbeat === null
        ? ({ url: `${base}hooks/${secret}`, kind: 'webhook', hint } as const)
        : ({ url: `${base}ping/${secret}`, kind: 'ping', hint } as const);
    };
    const replaces = body.replace === true || uuid !== undefined;
    if (!replaces && state.get('jobUrls', name) !== undefined) return current();
    return propose(
      writes,
      { type: 'setJobUrl', job: name, secret: uuid ?? uuidOf(access.newSecret()), replaces },
      current,
    );
  },
});

export const jobUrlRoutes = [getJobUrl];
