import { setTimeout as pause } from 'node:timers/promises';
import { GoogleAuth, gcpMetadata } from 'google-auth-library';
import { decodeBase64 } from '../../encoding/bytes.ts';
import { type Fetch, fetchThroughProxy } from '../../http/proxied-fetch.ts';
import { type Client, type ClientCall, type Config, messageOf } from './client.ts';

/** Returns the headers that authorize a request to Google. */
export interface Authorizer {
  getRequestHeaders(url: string): Promise<Headers>;
}

const defaultAddress = 'https://pubsub.googleapis.com';
const scopes = ['https://www.googleapis.com/auth/pubsub'];

/** Google's library remembers that it has found no credentials, although they may only be late after a host's start. */
function createAuthorizer(): Authorizer {
  let auth = new GoogleAuth({ scopes });
  return {
    getRequestHeaders: (url) =>
      auth.getRequestHeaders(url).catch((error: unknown) => {
        gcpMetadata.resetIsAvailableCache();
        auth = new GoogleAuth({ scopes });
        throw error;
      }),
  };
}

/**
 * If `PUBSUB_EMULATOR_HOST` is set, the client sends messages to this emulator, without authorization. Google's own
 * clients do the same.
 */
export function createPubSubClient(
  environment: NodeJS.ProcessEnv = process.env,
  authorizer: Authorizer = createAuthorizer(),
  address = defaultAddress,
): Client {
  const emulator = environment.PUBSUB_EMULATOR_HOST ?? '';
  const send = fetchThroughProxy(environment);
  return {
    run: async (config, call) => {
      const { project = '', topic = '' } = config;
      if (project === '') throw new Error('missing project');
      if (topic === '') throw new Error('missing topic');
      const message = messageIn(config);
      const path = `/v1/projects/${encodeURIComponent(project)}/topics/${encodeURIComponent(topic)}:publish`;
      try {
        const url = (emulator === '' ? address : `http://${emulator}`) + path;
        const headers = emulator === '' ? await authorizer.getRequestHeaders(url) : new Headers();
        call.print(await publish(url, headers, message, { ...call, send }));
      } catch (error) {
        throw new Error(`publish message to topic ${JSON.stringify(topic)}: ${reasonOf(error)}`);
      }
    },
  };
}

interface PubSubMessage {
  readonly data?: string;
  readonly attributes?: Readonly<Record<string, string>>;
}

function messageIn({ data = '', attributes = '' }: Config): PubSubMessage {
  const failed = (why: string): Error => new Error(`convert config to pubsub message: ${why}`);
  if (data === '' && attributes === '') {
    throw failed("at least one of these fields should be set 'attributes, data'");
  }
  const decoded = decodeBase64(data);
  const parsed = attributes === '' ? {} : attributesIn(attributes);
  if (typeof parsed === 'string') throw failed(`invalid attributes JSON: ${parsed}`);
  if (!decoded.ok) throw failed(`invalid encoded data: ${decoded.error}`);
  return {
    ...(data === '' ? {} : { data: Buffer.from(decoded.bytes).toString('base64') }),
    ...(attributes === '' ? {} : { attributes: parsed }),
  };
}

/** Returns the attributes, or a string that describes why they are invalid. */
function attributesIn(text: string): Readonly<Record<string, string>> | string {
  try {
    const value: unknown = JSON.parse(text);
    const isMap = typeof value === 'object' && value !== null && !Array.isArray(value);
    if (!isMap || Object.values(value).some((item) => typeof item !== 'string')) return 'not an object of strings';
    return value as Readonly<Record<string, string>>;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * The client retries after connection errors and after these HTTP statuses. The statuses and pauses are those of
 * Google's own clients.
 */
const temporaryStatuses: ReadonlySet<number> = new Set([409, 429, 499, 500, 502, 503, 504]);
const firstPauseMs = 100;
const pauseFactor = 4;

class TemporaryError extends Error {
  override readonly name = 'TemporaryError';
}

interface PublishCall extends ClientCall {
  readonly send: Fetch;
}

/** Publishes a message and returns its ID. */
async function publish(url: string, headers: Headers, message: PubSubMessage, call: PublishCall): Promise<string> {
  const untilMs = performance.now() + call.timeoutMs;
  for (let pauseMs = firstPauseMs; ; pauseMs *= pauseFactor) {
    try {
      return await publishOnce(url, headers, message, call);
    } catch (error) {
      if (!(error instanceof TemporaryError) || performance.now() + pauseMs >= untilMs) throw error;
    }
    await pause(pauseMs, undefined, { signal: call.signal });
  }
}

async function publishOnce(
  url: string,
  headers: Headers,
  message: PubSubMessage,
  { signal, send }: PublishCall,
): Promise<string> {
  headers.set('content-type', 'application/json');
  const body = JSON.stringify({ messages: [message] });
  const answer = await send(url, { method: 'POST', headers, body, signal, redirect: 'error' })
    .then(async (response) => ({ status: response.status, text: await response.text() }))
    .catch((error: unknown) => {
      throw new TemporaryError(reasonOf(error));
    });
  const { status, text } = answer;
  const refusal = `the service responded with ${status}: ${text.slice(0, 500)}`;
  if (temporaryStatuses.has(status)) throw new TemporaryError(refusal);
  if (status !== 200) throw new Error(refusal);
  const { messageIds }: { readonly messageIds?: readonly string[] } = JSON.parse(text);
  const [id] = messageIds ?? [];
  if (id === undefined) throw new Error('the service returned no message ID');
  return id;
}

/** Returns the reason of an error. For errors of `fetch`, the reason is only in `cause`. */
const reasonOf = (error: unknown): string =>
  messageOf(error instanceof Error && error.cause !== undefined ? error.cause : error);
