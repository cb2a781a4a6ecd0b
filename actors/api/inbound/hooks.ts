import { wallNsOf } from '../../../src/common/units.ts';
import { crc32c } from '../../../src/encoding/crc32c.ts';
import { objectOf, oneOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { findJobOfUrl } from '../../../src/state/inbound/job-urls.ts';
import { readsQuery } from '../../../src/state/inbound/paths.ts';
import { findDuplicate } from '../../../src/state/inbound/repeated-deliveries.ts';
import { type InboundRequest, requestOutcomes } from '../../../src/state/inbound/requests.ts';
import { isWithinInputLimit } from '../../../src/state/jobs/params.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { shortHash } from '../../../src/state/problems/causes.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import type { Call } from '../server/call.ts';
import type { ApiError } from '../server/errors.ts';
import { type Done, failure, type Result } from '../server/outcomes.ts';
import { route } from '../server/route.ts';
import {
  authenticate,
  errorForSender,
  type InboundServices,
  inboundOptions,
  isUuid,
  openSecret,
  storingCodes,
  TOO_MANY_BYTES,
  TOO_MANY_REQUESTS,
} from './admission.ts';
import { Delivery, shortened } from './delivery.ts';
import { authenticDelivery, deliveryKeys, senders } from './senders.ts';

export const limits = {
  /** Maximum size of the body of a webhook delivery. It is part of one log entry. */
  deliveryBytes: 4 << 20,
} as const;

const REASON_CHARACTERS = 300;

interface Triggered {
  readonly job: JobRecord;
  readonly trigger: NonNullable<JobRecord['trigger']>;
  readonly delivery: Delivery;
}

function findTriggeredJob({ state }: InboundServices, url: string): JobRecord | undefined {
  const job = isUuid(url) ? findJobOfUrl(state, url) : undefined;
  return job?.trigger ? job : undefined;
}

function verify(services: InboundServices, url: string, { request, query }: Call): Result<Triggered> {
  const job = findTriggeredJob(services, url);
  if (!job?.trigger) return failure('url_not_found');
  if (request.body.length > limits.deliveryBytes)
    return failure('body_too_large', `the body is larger than ${limits.deliveryBytes} bytes`);
  const { trigger } = job;
  const secret = trigger.secret ? openSecret(services, trigger.secret) : ({ ok: true, value: '' } as const);
  if (!secret.ok) return secret;
  const given = new Delivery(request, readsQuery(trigger.from) ? query : undefined);
  const authentic = authenticDelivery(senders[trigger.from], given, secret.value, services.nowMs());
  return authentic.ok ? { ok: true, value: { job, trigger, delivery: authentic.value } } : authentic;
}

/** Each authentic delivery counts, even if it turns out to be ignored, because parsing its body takes time. */
function takeAllowance(services: InboundServices, url: string, { body }: Delivery): Result<null> {
  const { requests, bytes } = services.inbound.allowancesOf(url, 'webhook');
  if (!requests.tryTake(1, services.nowMs())) return failure('too_many_requests', TOO_MANY_REQUESTS);
  if (!bytes.tryTake(body.length, services.nowMs())) return failure('too_many_requests', TOO_MANY_BYTES);
  return { ok: true, value: null };
}

type Handled = Pick<InboundRequest, 'outcome' | 'reason' | 'run'>;

function deliver(services: InboundServices, url: string, target: Triggered, done: Done<Handled>) {
  const { job, trigger, delivery } = target;
  const sender = senders[trigger.from];
  const end = (outcome: Handled['outcome'], reason: string, run: Handled['run'] = null): void =>
    done({ ok: true, value: { outcome, reason, run } });
  if (sender.testEvent !== undefined && sender.event(delivery) === sender.testEvent)
    return end('ignored', 'the sender has only tested the URL');
  const mismatch = delivery.mismatch(trigger.when ?? {});
  if (mismatch !== null) return end('ignored', mismatch);
  const keys = deliveryKeys(sender, delivery);
  const duplicate = findDuplicate(services.state, job, keys);
  if (duplicate !== undefined) return end('duplicate', duplicate.why, duplicate.runStamp || null);
  const params = delivery.params(trigger.params ?? {});
  if (!isWithinInputLimit({ params }))
    return done(failure('run_invalid', 'the values for the parameters are too long'));
  const [nowMs, { body }] = [services.nowMs(), delivery];
  services.writes.submit({ type: 'deliver', nowNs: wallNsOf(nowMs), secret: url, params, keys, body }, (result) => {
    if (result.ok && result.value.type === 'delivered')
      end(result.value.outcome, result.value.message, result.value.runStamp || null);
    else if (result.ok) end('started', '', result.value.type === 'launched' ? result.value.runStamp : null);
    // After an error, the sender would repeat the delivery, or disable the webhook.
    else if (result.failure.code === 'run_skipped') end('skipped', result.failure.message);
    else done(result);
  });
}

/** Without this, a misspelled path would only show as an empty or a missing parameter. */
function withMissingParams(result: Result<Handled>, { trigger, delivery }: Triggered): Result<Handled> {
  const usesParams = result.ok
    ? !['ignored', 'duplicate'].includes(result.value.outcome)
    : result.failure.code === 'run_invalid';
  const missing = usesParams ? delivery.describeMissingParams(trigger.params ?? {}) : '';
  if (missing === '') return result;
  const extended = (text: string): string => (text === '' ? missing : `${text}; ${missing}`);
  if (!result.ok) return failure(result.failure.code, extended(result.failure.message));
  return { ok: true, value: { ...result.value, reason: extended(result.value.reason) } };
}

function record(services: InboundServices, url: string, { reason, ...handled }: Handled, event: string): void {
  const texts = { reason: shortened(reason, REASON_CHARACTERS), event: shortened(event) };
  services.inbound.record(url, { atMs: services.nowMs(), ...handled, ...texts });
  services.count(`inbound_webhooks_total{outcome="${handled.outcome}"}`);
}

/** Recognises a delivery when it is sent again: by its ID or, if it has none, by its body. */
function markOf({ trigger }: JobRecord, { request }: Call): string {
  const id = trigger && senders[trigger.from].id(new Delivery(request, undefined));
  return shortHash(id || String(crc32c(request.body)));
}

/** `call` is undefined if the request wasn't read. */
function recordRefusal(
  services: InboundServices,
  url: string,
  code: ApiError,
  reason: string,
  event = '',
  call?: Call,
): void {
  const job = findTriggeredJob(services, url);
  if (job === undefined) {
    services.count('inbound_unknown_urls_total');
    return;
  }
  record(services, url, { outcome: 'refused', reason, run: null }, event);
  if (code === 'signature_invalid') services.refusedDeliveries.unverified(job.name, reason);
  else services.refusedDeliveries.refused(job.name, reason, call && markOf(job, call));
}

export const requestProperties = {
  outcome: {
    ...oneOf(requestOutcomes),
    description:
      "`ignored`: it didn't match `when`. `waiting`: it runs later. `not_done`: it got no run, and is listed for a rerun. `skipped`: the job is disabled or has expired.",
  },
  reason: { ...text, description: 'Why no run was started, and which paths in `params` have no value.' },
  run: optional({ ...text, description: 'The ID of its run.' }),
};

const receiveWebhook = route('POST /hooks/:secret', {
  ...inboundOptions,
  id: 'receiveWebhook',
  summary: 'Start the job that has this URL. Instead of a token, it needs the signature that `trigger` specifies.',
  rawBody: { 'application/json': { schema: { type: 'object' } } },
  isBodyOptional: true,
  // A body that is too large reaches the handler, so that the refusal is listed.
  bodyBytes: limits.deliveryBytes + 1,
  isBodyCut: true,
  jobUrl: {
    find: (secret, services) => (findTriggeredJob(services, secret.toLowerCase()) ? secret.toLowerCase() : null),
    refused: (url, reason, services) => recordRefusal(services, url, 'not_stored', reason),
  },
  answers: { 200: ['The run is stored, or the delivery needs none.', objectOf(requestProperties)] },
  errors: [
    'run_invalid',
    'signature_invalid',
    'url_not_found',
    'body_too_large',
    'too_many_requests',
    'secret_unavailable',
    ...storingCodes,
  ],
  handle:
    ({ call, path }, services: InboundServices) =>
    ({ answer, refuse }) => {
      const url = path.secret.toLowerCase();
      const respond = (result: Result<Handled>, event = ''): void => {
        if (result.ok) {
          const { outcome, reason, run } = result.value;
          record(services, url, result.value, event);
          answer({ outcome, reason, run: run === null ? undefined : runId(run) });
          return;
        }
        const { code, message } = result.failure;
        recordRefusal(services, url, code, call.messageOf(result.failure), event, call);
        // The names of secrets and servers are not for strangers.
        refuse({ code: errorForSender(code), message: code === 'secret_unavailable' ? '' : message });
      };
      authenticate(
        services,
        () => verify(services, url, call),
        (target) => {
          if (!target.ok) return respond(target);
          const { job } = target.value;
          services.refusedDeliveries.verified(job.name);
          const allowance = takeAllowance(services, url, target.value.delivery);
          if (!allowance.ok) return respond(allowance);
          const event = senders[target.value.trigger.from].event(target.value.delivery);
          deliver(services, url, target.value, (result) => {
            if (result.ok) services.refusedDeliveries.accepted(job.name, () => markOf(job, call));
            respond(withMissingParams(result, target.value), event);
          });
        },
      );
    },
});

export const hookRoutes = [receiveWebhook];
