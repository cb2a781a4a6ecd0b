import { createHash } from 'node:crypto';
import { version } from '../../src/common/version.ts';

export interface Span {
  /** 16 bytes in hexadecimal format. */
  readonly traceId: string;
  /** 8 bytes in hexadecimal format. */
  readonly id: string;
  /** Empty if the span has no parent. */
  readonly parentId: string;
  readonly name: string;
  readonly startedAtNs: bigint;
  readonly finishedAtNs: bigint;
  readonly attributes: Readonly<Record<string, string>>;
  /** The error message. Null if the operation succeeded. */
  readonly failure: string | null;
}

/** Attributes of the node that sends the spans. */
export type Resource = Readonly<Record<string, string>>;

const scope = { name: 'carillon', version };
/** `SPAN_KIND_INTERNAL` */
const KIND = 1;
const statusCodes = { ok: 1, error: 2 } as const;

/** Encodes an `ExportTraceServiceRequest` of OTLP as JSON, with hexadecimal IDs and with 64-bit integers as strings. */
export function spansJson(resource: Resource, spans: readonly Span[]): string {
  const attributes = (texts: Resource): readonly unknown[] =>
    Object.entries(texts).map(([key, stringValue]) => ({ key, value: { stringValue } }));
  const encoded = spans.map((span) => ({
    traceId: span.traceId,
    spanId: span.id,
    parentSpanId: span.parentId,
    name: span.name,
    kind: KIND,
    startTimeUnixNano: String(span.startedAtNs),
    endTimeUnixNano: String(span.finishedAtNs),
    attributes: attributes(span.attributes),
    status: span.failure === null ? { code: statusCodes.ok } : { code: statusCodes.error, message: span.failure },
  }));
  return JSON.stringify({
    resourceSpans: [{ resource: { attributes: attributes(resource) }, scopeSpans: [{ scope, spans: encoded }] }],
  });
}

/** Encodes the same request as protocol buffers, for gRPC. The field numbers are defined in opentelemetry-proto. */
export function spansBytes(resource: Resource, spans: readonly Span[]): Uint8Array {
  const scopeBytes = Buffer.concat([text(1, scope.name), text(2, scope.version)]);
  const scopeSpans = Buffer.concat([field(1, scopeBytes), ...spans.map((span) => field(2, spanBytes(span)))]);
  return field(1, Buffer.concat([field(1, attributesBytes(1, resource)), field(2, scopeSpans)]));
}

const spanBytes = ({ failure, ...span }: Span): Buffer =>
  Buffer.concat([
    field(1, Buffer.from(span.traceId, 'hex')),
    field(2, Buffer.from(span.id, 'hex')),
    field(4, Buffer.from(span.parentId, 'hex')),
    text(5, span.name),
    integer(6, KIND),
    time(7, span.startedAtNs),
    time(8, span.finishedAtNs),
    attributesBytes(9, span.attributes),
    field(15, failure === null ? integer(3, statusCodes.ok) : Buffer.concat([text(2, failure), integer(3, 2)])),
  ]);

const attributesBytes = (number: number, texts: Resource): Buffer =>
  Buffer.concat(
    Object.entries(texts).map(([key, value]) => field(number, Buffer.concat([text(1, key), field(2, text(1, value))]))),
  );

/** Types of protocol buffer fields. */
const wire = { varint: 0, fixed64: 1, bytes: 2 } as const;

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) + 0x80);
  return Buffer.from([...bytes, rest]);
}

const tag = (number: number, type: number): Buffer => varint(number * 8 + type);
const field = (number: number, bytes: Uint8Array): Buffer =>
  Buffer.concat([tag(number, wire.bytes), varint(bytes.length), bytes]);
const text = (number: number, value: string): Buffer => field(number, Buffer.from(value));
const integer = (number: number, value: number): Buffer => Buffer.concat([tag(number, wire.varint), varint(value)]);

function time(number: number, atNs: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(atNs);
  return Buffer.concat([tag(number, wire.fixed64), bytes]);
}

/**
 * Why the collector has rejected some spans. If `rejected` is 0, it has accepted all spans, and `reason` is a warning.
 */
export interface Rejection {
  readonly rejected: number;
  readonly reason: string;
}

function rejection(rejected: number, message: string): Rejection | null {
  if (rejected > 0) return { rejected, reason: `the collector rejected ${rejected} spans: ${message}` };
  return message === '' ? null : { rejected, reason: `the collector warns: ${message}` };
}

interface PartialSuccess {
  readonly rejectedSpans?: unknown;
  readonly errorMessage?: unknown;
}

/**
 * Reads the JSON of an `ExportTraceServiceResponse`. Returns null if the collector has accepted all spans without a
 * warning.
 */
export function rejectionInJson(answer: string): Rejection | null {
  try {
    const { partialSuccess } = (JSON.parse(answer) ?? {}) as { readonly partialSuccess?: PartialSuccess | null };
    const { rejectedSpans = 0, errorMessage = '' } = partialSuccess ?? {};
    return rejection(Number(rejectedSpans) || 0, String(errorMessage));
  } catch {
    // Some collectors respond with an empty body or with arbitrary text.
    return null;
  }
}

/** Like `rejectionInJson`, for a response encoded as protocol buffers. */
export function rejectionInBytes(answer: Uint8Array): Rejection | null {
  const partialSuccess = bytesIn(fieldsOf(answer), 1);
  const fields = fieldsOf(partialSuccess);
  const rejected = fields.find(({ number }) => number === 1)?.value ?? 0;
  return rejection(typeof rejected === 'number' ? rejected : 0, Buffer.from(bytesIn(fields, 2)).toString());
}

/** Returns the delay in a `google.rpc.RetryInfo` within a `google.rpc.Status`, in ms. Null if there is none. */
export function retryInfoMs(status: Uint8Array): number | null {
  for (const { number, value } of fieldsOf(status)) {
    if (number !== 3 || typeof value === 'number') continue;
    const detail = fieldsOf(value);
    if (!Buffer.from(bytesIn(detail, 1)).toString().endsWith('/google.rpc.RetryInfo')) continue;
    const [seconds, nanos] = [1, 2].map((part) => {
      const found = fieldsOf(bytesIn(fieldsOf(bytesIn(detail, 2)), 1)).find((each) => each.number === part)?.value;
      return typeof found === 'number' ? found : 0;
    });
    return (seconds ?? 0) * 1_000 + Math.ceil((nanos ?? 0) / 1_000_000);
  }
  return null;
}

interface ReadField {
  readonly number: number;
  readonly value: number | Uint8Array;
}

const bytesIn = (fields: readonly ReadField[], number: number): Uint8Array => {
  const value = fields.find((each) => each.number === number)?.value;
  return value === undefined || typeof value === 'number' ? new Uint8Array(0) : value;
};

/** Returns the fields of a protocol buffer message, up to the first one that is invalid. */
export function fieldsOf(message: Uint8Array): readonly ReadField[] {
  const fields: ReadField[] = [];
  let at = 0;
  const readVarint = (): number => {
    let value = 0;
    for (let scale = 1; at < message.length; scale *= 0x80) {
      const byte = message[at] ?? 0;
      at += 1;
      value += (byte % 0x80) * scale;
      if (byte < 0x80) return value;
    }
    return Number.NaN;
  };
  while (at < message.length) {
    const key = readVarint();
    const [number, type] = [Math.floor(key / 8), key % 8];
    if (type === wire.varint) {
      const value = readVarint();
      if (Number.isNaN(value)) break;
      fields.push({ number, value });
      continue;
    }
    const length = type === wire.bytes ? readVarint() : type === wire.fixed64 ? 8 : type === 5 ? 4 : Number.NaN;
    if (!(at + length <= message.length)) break;
    fields.push({ number, value: message.subarray(at, at + length) });
    at += length;
  }
  return fields;
}

const hashOf = (text: string, bytes: number): string =>
  createHash('sha256')
    .update(text)
    .digest('hex')
    .slice(0, 2 * bytes);

/** IDs are hashes of names, so that they stay the same when another server becomes the leader. */
export const traceIdOf = (job: string, runStamp: bigint): string => hashOf(`launch\0${job}\0${runStamp}`, 16);
export const spanIdOf = (...names: readonly string[]): string => hashOf(`span\0${names.join('\0')}`, 8);
