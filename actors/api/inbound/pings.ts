import { type AttemptId, jobName, nodeOf, stampOf, wallNsOf } from '../../../src/common/units.ts';
import { text } from '../../../src/encoding/json-schema.ts';
import { isResultTokenOf, readResultToken } from '../../../src/security/result-tokens.ts';
import { readSigningKeys } from '../../../src/security/standard-webhooks.ts';
import { findJobOfUrl } from '../../../src/state/inbound/job-urls.ts';
import type { Report } from '../../../src/state/inbound/records.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { parseSuccessCodes } from '../../../src/state/jobs/definition/shell-config.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { explainEnding } from '../../../src/state/outputs/explain-ending.ts';
import { encodeText } from '../../../src/state/outputs/outputs.ts';
import { HIDDEN } from '../../../src/state/secrets/masked-command.ts';
import { signingSecretOf } from '../../../src/state/secrets/stored-secrets.ts';
import { textError } from '../server/answers.ts';
import type { Call } from '../server/call.ts';
import { answered, failures, textContent } from '../server/documentation.ts';
import type { Header, HttpAnswer } from '../server/http.ts';
import { type Failure, failure, type Result } from '../server/outcomes.ts';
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

export const limits = {
  /** How many bytes at the end of a ping's body are stored, as in Healthchecks. */
  pingBytes: 100_000,
  /** The same, if the URL has used up its bytes. */
  shortPingBytes: 1_000,
} as const;

interface Signal {
  readonly kind: 'start' | 'log' | 'end';
  /** Empty for a success. */
  readonly error: string;
  readonly exitCode?: number;
}

const LARGEST_EXIT_CODE = 255;

/** `suffix`: the part of the path after the secret. `status`: the parameter with which clients of Uptime Kuma report a failure. */
function readSignal(suffix: string, status: string, { heartbeat }: JobRecord): Result<Signal> {
  const ok = (value: Signal): Result<Signal> => ({ ok: true, value });
  if (suffix === 'start' || suffix === 'log') return ok({ kind: suffix, error: '' });
  if (!/^(?:fail|[0-9]*)$/.test(suffix)) return failure('url_not_found');
  const exitCode = suffix === 'fail' || suffix === '' ? null : Number(suffix);
  if (exitCode !== null && exitCode > LARGEST_EXIT_CODE)
    return failure('ping_invalid', `the exit code must be at most ${LARGEST_EXIT_CODE}`);
  if (exitCode !== null && !isSuccessCode(exitCode, heartbeat?.successCodes ?? []))
    return ok({ kind: 'end', error: `exit status ${exitCode}`, exitCode });
  return ok({ kind: 'end', error: suffix === 'fail' || status.toLowerCase() === 'down' ? 'reported a failure' : '' });
}

function isSuccessCode(exitCode: number, successCodes: readonly string[]): boolean {
  const parsed = parseSuccessCodes(successCodes.join());
  return parsed.ok && parsed.codes.has(exitCode);
}

/** Clients of Uptime Kuma send their text as `msg`. A script may print its own URL, which viewers must not learn. */
function outputOf({ query, request }: Call, secret: string): Uint8Array {
  const message = query.get('msg') ?? '';
  const given = Buffer.concat([encodeText(message === '' ? '' : `${message}\n`), request.body]);
  return withoutSecret(given, secret).subarray(-limits.pingBytes);
}

/** In Latin-1, each byte is one character, so bytes that aren't valid UTF-8 stay as they are. */
function withoutSecret(output: Buffer, secret: string): Buffer {
  const pattern = new RegExp(secret.replace(/\W/g, '\\$&'), 'gi');
  return Buffer.from(output.toString('latin1').replace(pattern, HIDDEN), 'latin1');
}

function reportOf(job: string, { error, exitCode }: Signal, output: Uint8Array): Report {
  if (error === '') return { outcome: 'success', output };
  const way = { code: exitCode === undefined ? 'error' : 'exit', value: String(exitCode ?? '') } as const;
  const explained = explainEnding(way, { job, error, output });
  // Jobs whose outputs reveal no cause don't share a problem.
  const ending = explained.cause === error ? { ...explained, key: job } : explained;
  return { outcome: 'failed', output: Buffer.concat([encodeText(`${error}\n`), output]), ending };
}

/** A heartbeat, or an attempt whose result an application reports. */
interface Target {
  readonly job: JobRecord;
  readonly attempt: AttemptId | null;
}

function findTarget(services: InboundServices, secret: string): Result<Target> {
  const { state } = services;
  if (isUuid(secret)) {
    const job = findJobOfUrl(state, secret);
    return job?.heartbeat ? { ok: true, value: { job, attempt: null } } : failure('url_not_found');
  }
  const named = readResultToken(secret);
  const job = named && isJobName(named.job) ? state.job(currentName(state, jobName(named.job))) : undefined;
  const keyName = job === undefined ? null : signingSecretOf(job);
  if (named === null || job === undefined || keyName === null) return failure('url_not_found');
  const key = openSecret(services, keyName);
  if (!key.ok) return failure(key.failure.code);
  const isValid = isResultTokenOf(secret, named, readSigningKeys(key.value) ?? []);
  return isValid ? { ok: true, value: { job, attempt: named.id as AttemptId } } : failure('url_not_found');
}

function commandOf(call: Call, secret: string, suffix: string, { job, attempt }: Target, services: InboundServices) {
  const { query, request } = call;
  const nowMs = services.nowMs();
  const signal = readSignal(suffix, query.get('status') ?? '', job);
  if (!signal.ok) return signal;
  const { kind } = signal.value;
  const rid = (query.get('rid') ?? '').toLowerCase();
  if (rid !== '' && !isUuid(rid)) return failure('ping_invalid', 'rid must be a UUID');
  if (attempt !== null && kind !== 'end') return failure('ping_invalid', `the URL for a result has no /${kind}`);
  if (job.heartbeat?.postOnly === true && request.method !== 'POST')
    return failure('post_only', `the job only accepts POST, but the ping used ${request.method}`);
  const { requests, bytes } = services.inbound.allowancesOf(secret, 'ping');
  if (!requests.tryTake(1, nowMs)) return failure('too_many_requests', TOO_MANY_REQUESTS);
  const output = outputOf(call, secret);
  const isWhole = bytes.tryTake(output.length, nowMs);
  if (!isWhole && kind === 'log') return failure('too_many_requests', TOO_MANY_BYTES);
  // A start or an end isn't refused for its output, because that would cause a false alarm.
  const report = reportOf(job.name, signal.value, output.subarray(isWhole ? 0 : -limits.shortPingBytes));
  const nowNs = wallNsOf(nowMs);
  const value: Command =
    attempt === null
      ? { type: 'ping', nowNs, secret, signal: kind, rid, report }
      : { type: 'reportResult', nowNs, job: job.name, stamp: stampOf(attempt), node: nodeOf(attempt), report };
  return { ok: true, value } as const;
}

const pingHeaders: readonly Header[] = [
  ['Ping-Body-Limit', String(limits.pingBytes)],
  ['Cache-Control', 'no-store'],
];
const accepted: HttpAnswer = { status: 200, headers: [['Content-Type', 'text/plain; charset=utf-8']], body: 'OK' };

/** Some clients write UUIDs in upper case. */
const storedForm = (secret: string): string => (isUuid(secret.toLowerCase()) ? secret.toLowerCase() : secret);

function recordRefusal(services: InboundServices, secret: string, reason: string): void {
  services.count('inbound_pings_total{outcome="refused"}');
  if (isUuid(secret) && findJobOfUrl(services.state, secret) !== undefined)
    services.inbound.record(secret, { atMs: services.nowMs(), outcome: 'refused', reason, event: '', run: null });
}

function receivePing(call: Call, path: { secret: string; signal?: string }, services: InboundServices): void {
  const secret = storedForm(path.secret);
  const send = (answer: HttpAnswer): void => call.answer({ ...answer, headers: [...answer.headers, ...pingHeaders] });
  const refuse = (refusal: Failure): void => {
    const reason = call.messageOf(refusal);
    const isUnknown = refusal.code === 'url_not_found';
    if (isUnknown) services.count('inbound_unknown_urls_total');
    else recordRefusal(services, secret, reason);
    send(textError(errorForSender(refusal.code), isUnknown ? 'not found' : reason, reason));
  };
  authenticate(
    services,
    () => findTarget(services, secret),
    (target) => {
      if (!target.ok) return refuse(target.failure);
      // Only right requests use up the capacity of the server, so that a flood doesn't cause their refusal.
      if (!services.hasCapacity('high')) return refuse({ code: 'overloaded', message: '' });
      const command = commandOf(call, secret, path.signal ?? '', target.value, services);
      if (!command.ok) return refuse(command.failure);
      services.writes.submit(command.value, (result) => {
        if (!result.ok) return refuse(result.failure);
        services.count('inbound_pings_total{outcome="accepted"}');
        send(accepted);
      });
    },
  );
}

const summaries = {
  '': 'Report a success to the URL of a heartbeat, or to the `result_url` of a signed call. It needs no token.',
  '/:signal': 'The same with `start`, `log`, `fail`, or an exit code from 0 to 255.',
} as const;

const pingRoute = <Suffix extends keyof typeof summaries>(id: string, method: string, suffix: Suffix) =>
  route(`${method} /ping/:secret${suffix}` as `${string} /ping/:secret`, {
    ...inboundOptions,
    id,
    summary: method === 'POST' ? summaries[suffix] : 'Like POST, without a body.',
    query: {
      rid: { ...text, description: 'A UUID that pairs the start of a run with its end.' },
      status: { ...text, description: '`down` reports a failure.' },
      msg: { ...text, description: 'The first line of the output.' },
    },
    jobUrl: {
      find: (secret, services) => (findTarget(services, storedForm(secret)).ok ? storedForm(secret) : null),
      refused: (secret, reason, services) => recordRefusal(services, secret, reason),
    },
    ...(method === 'POST' && {
      rawBody: textContent,
      isBodyOptional: true,
      bodyBytes: limits.pingBytes,
      isBodyCut: true,
    }),
    responses: {
      ...answered(200, '`OK`, when the ping is stored.', textContent),
      ...failures('sentence', [
        'ping_invalid',
        'url_not_found',
        ...(method === 'POST' ? [] : (['post_only'] as const)),
        'execution_not_found',
        'execution_ended',
        'too_many_requests',
        'secret_unavailable',
        ...storingCodes,
      ]),
    },
    handle:
      ({ call, path }, services: InboundServices) =>
      () =>
        receivePing(call, path, services),
  });

export const pingRoutes = [
  pingRoute('ping', 'POST', ''),
  pingRoute('pingWithSignal', 'POST', '/:signal'),
  pingRoute('pingByGet', 'GET', ''),
  pingRoute('pingWithSignalByGet', 'GET', '/:signal'),
  pingRoute('pingByHead', 'HEAD', ''),
  pingRoute('pingWithSignalByHead', 'HEAD', '/:signal'),
];
