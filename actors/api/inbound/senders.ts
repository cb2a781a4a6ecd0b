import { createHash, createHmac } from 'node:crypto';
import { isSameSecret, readSigningKeys, signatureOf } from '../../../src/security/standard-webhooks.ts';
import type { JobDefinition } from '../../../src/state/jobs/records.ts';
import { failure, type Result } from '../server/outcomes.ts';
import type { Delivery } from './delivery.ts';

/** How far a signed time may be from this server's clock, as in the libraries of Stripe and Standard Webhooks. */
const TOLERANCE_SECONDS = 300;

interface Sender {
  /**
   * Returns why the delivery isn't authentic, or null if it is. Viewers can read the reason, so it contains nothing from
   * the request.
   */
  readonly verify: (delivery: Delivery, secret: string, nowMs: number) => string | null;
  readonly event: (delivery: Delivery) => string | undefined;
  /** Stays the same if the sender repeats the delivery. */
  readonly id: (delivery: Delivery) => string | undefined;
  /** True if a delivery could be replayed with another ID, because only its body is signed. */
  readonly isKnownByBody?: true;
  /** True if the signature of a form may cover only the JSON in its field `payload`, as that of Gitea does. */
  readonly maySignPayload?: true;
  /** The event with which the sender only tests the URL. */
  readonly testEvent?: string;
}

const missing = (header: string): string => `the header ${header} is missing: set the secret in the sender`;
const WRONG_SIGNATURE = 'the signature is wrong: the sender has another secret, or a proxy has changed the body';

const hexSignature = (secret: string, prefix: string, body: Uint8Array): string =>
  createHmac('sha256', secret).update(prefix).update(body).digest('hex');

function signatureError(given: readonly string[], expected: readonly string[], time: string, nowMs: number) {
  if (!given.some((one) => expected.some((other) => isSameSecret(one, other)))) return WRONG_SIGNATURE;
  return Math.abs(nowMs / 1_000 - Number(time)) <= TOLERANCE_SECONDS
    ? null
    : `the signed time is more than ${TOLERANCE_SECONDS / 60} minutes from the server's clock`;
}

/** A sender has at most a few keys at a time. Each further signature would only cost time. */
const MAX_SIGNATURES = 10;

/** Svix uses the format of Standard Webhooks, but usually with its own names for the headers. */
function standardHeaders(delivery: Delivery): readonly [signature: string, id: string, timestamp: string] {
  const isSvix = delivery.header('webhook-signature') === '' && delivery.header('svix-signature') !== '';
  const prefix = isSvix ? 'svix' : 'webhook';
  return [`${prefix}-signature`, `${prefix}-id`, `${prefix}-timestamp`];
}

const verifyStandard: Sender['verify'] = (delivery, secret, nowMs) => {
  const names = standardHeaders(delivery);
  const absent = names.find((name) => delivery.header(name) === '');
  if (absent !== undefined) return missing(absent);
  const keys = readSigningKeys(secret);
  if (keys === null) return "the job's secret is not a key of Standard Webhooks, which begins with whsec_";
  const [signatures = '', id = '', timestamp = ''] = names.map((name) => delivery.header(name));
  const expected = keys.map((key) => signatureOf(key, { id, timestamp, body: delivery.body }));
  return signatureError(signatures.split(' ', MAX_SIGNATURES), expected, timestamp, nowMs);
};

function tokenError(header: string, given: string, secret: string): string | null {
  if (given === '') return missing(header);
  return isSameSecret(given, secret) ? null : `the token in ${header} is wrong`;
}

const anySender = { event: () => undefined, id: (delivery: Delivery) => delivery.header('idempotency-key') };

type SenderName = NonNullable<JobDefinition['trigger']>['from'];

export const senders: Readonly<Record<SenderName, Sender>> = {
  github: {
    verify(delivery, secret) {
      const given = delivery.header('x-hub-signature-256');
      if (given === '') return missing('X-Hub-Signature-256');
      return isSameSecret(given, `sha256=${hexSignature(secret, '', delivery.body)}`) ? null : WRONG_SIGNATURE;
    },
    event: (delivery) => delivery.header('x-github-event'),
    id: (delivery) => delivery.header('x-github-delivery'),
    isKnownByBody: true,
    maySignPayload: true,
    testEvent: 'ping',
  },
  gitlab: {
    verify: (delivery, secret, nowMs) =>
      isSignedByGitLab(delivery) && readSigningKeys(secret) !== null
        ? verifyStandard(delivery, secret, nowMs)
        : tokenError('X-Gitlab-Token', delivery.header('x-gitlab-token'), secret),
    event: (delivery) => delivery.header('x-gitlab-event'),
    id: (delivery) => delivery.header(isSignedByGitLab(delivery) ? 'webhook-id' : 'idempotency-key'),
  },
  stripe: {
    verify(delivery, secret, nowMs) {
      const parts = delivery.header('stripe-signature').split(',', MAX_SIGNATURES);
      const valuesOf = (key: string) => parts.flatMap((part) => (part.startsWith(key) ? part.slice(key.length) : []));
      const [time] = valuesOf('t=');
      if (time === undefined) return missing('Stripe-Signature');
      return signatureError(valuesOf('v1='), [hexSignature(secret, `${time}.`, delivery.body)], time, nowMs);
    },
    event: (delivery) => delivery.value('type'),
    id: (delivery) => delivery.value('id'),
  },
  standard: {
    verify: verifyStandard,
    event: (delivery) => delivery.value('type'),
    id(delivery) {
      const [, name] = standardHeaders(delivery);
      return delivery.header(name);
    },
  },
  token: {
    ...anySender,
    verify: (delivery, secret) =>
      tokenError('Authorization', /^bearer +(.*)$/i.exec(delivery.header('authorization'))?.[1] ?? '', secret),
  },
  url: { ...anySender, verify: () => null },
};

const isSignedByGitLab = (delivery: Delivery): boolean => delivery.header('webhook-signature') !== '';

/** Returns the delivery if it is authentic, without the parts that its signature doesn't cover. */
export function authenticDelivery(sender: Sender, given: Delivery, secret: string, nowMs: number): Result<Delivery> {
  const error = sender.verify(given, secret, nowMs);
  if (error === null) return { ok: true, value: given };
  const payload = sender.maySignPayload && error === WRONG_SIGNATURE ? given.payloadOfForm() : null;
  if (payload !== null && sender.verify(payload, secret, nowMs) === null) return { ok: true, value: payload };
  return failure('signature_invalid', error);
}

const keyOf = (kind: string, value: string | Uint8Array): string =>
  createHash('sha256').update(kind).update(value).digest('base64url').slice(0, 22);

/** Returns the hashes by which a repeated delivery is recognised. */
export function deliveryKeys({ id, isKnownByBody }: Sender, delivery: Delivery): readonly string[] {
  const given = id(delivery);
  return [...(given ? [keyOf('id ', given)] : []), ...(isKnownByBody ? [keyOf('body ', delivery.body)] : [])];
}
