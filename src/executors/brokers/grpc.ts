import {
  create,
  createFileRegistry,
  type DescMethod,
  type FileRegistry,
  fromBinary,
  fromJson,
  type JsonValue,
  toBinary,
  toJson,
} from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import {
  type DescriptorProto,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
} from '@bufbuild/protobuf/wkt';
import { credentials, Client as GrpcConnection, Metadata, status } from '@grpc/grpc-js';
import { parseOrNull } from '../../encoding/json-object.ts';
import { exchange, GrpcFailure, messagesOfAnySize } from '../plugins/grpc-exchange.ts';
import { type Client, type Config, messageOf } from './client.ts';
import { Connections } from './connections.ts';

interface Request {
  readonly address: string;
  readonly service: string;
  readonly method: string;
  readonly metadata: Metadata;
  readonly expectedCode: number;
}

export function createGrpcClient(): Client {
  const connections = new Connections<string, GrpcConnection>({
    open: async (address) => new GrpcConnection(address, credentials.createInsecure(), messagesOfAnySize),
    close: async (connection) => connection.close(),
  });
  return {
    run: async (config, { signal, print }) => {
      const request = readConfig(config);
      const code = await connections.use(request.address, signal, async (connection) => {
        const found = await findMethod(connection, request.service, request.method, request.metadata, signal).catch(
          (error: unknown) => {
            throw new Error(`Failed querying reflection server: ${messageOf(error)}`);
          },
        );
        return call(connection, found, request, messagesOf(config.body ?? '', found), signal, print);
      });
      if (code === request.expectedCode) return;
      throw new Error(`server returned ${nameOf(code)} code, expected ${nameOf(request.expectedCode)}`);
    },
  };
}

/** Validates the settings in the same order and with the same messages as Dkron. */
function readConfig({ url = '', expectCode = '', headers = '' }: Config): Request {
  if (url === '') throw new Error('url is empty');
  const [address = '', ...path] = url.split('/');
  if (path.length === 0) throw new Error('we require at least a url and a path to do a proto request');
  if (!/^[0-9]*$/.test(expectCode) || Number(expectCode) > 0xffff_ffff) throw new Error('Invalid timeout');
  const name = path.join('/');
  const at = Math.max(name.lastIndexOf('/'), name.lastIndexOf('.'));
  return {
    address,
    service: name.slice(0, Math.max(at, 0)),
    method: name.slice(at + 1),
    metadata: metadataOf(headers),
    expectedCode: Number(expectCode),
  };
}

/** `headers` is a JSON array of strings such as `Key: value`. */
function metadataOf(headers: string): Metadata {
  const metadata = new Metadata();
  if (headers === '') return metadata;
  for (const header of parseHeaders(headers)) {
    const colon = header.indexOf(':');
    const name = (colon < 0 ? header : header.slice(0, colon)).trim().toLowerCase();
    const value = colon < 0 ? '' : header.slice(colon + 1).trim();
    metadata.add(name, name.endsWith('-bin') ? Buffer.from(value, 'base64') : value);
  }
  return metadata;
}

function parseHeaders(text: string): readonly string[] {
  const headers = parseOrNull(text);
  if (Array.isArray(headers) && headers.every((header) => typeof header === 'string')) return headers;
  throw new Error('Parsing headers failed');
}

/**
 * Encodes the messages in the body. The body is a single JSON document or, for a method that accepts a stream, can have
 * one document per line.
 */
function messagesOf(body: string, { method, registry }: FoundMethod): readonly Uint8Array[] {
  const takesStream = method.methodKind === 'client_streaming' || method.methodKind === 'bidi_streaming';
  if (body.trim() === '') return takesStream ? [] : [toBinary(method.input, create(method.input))];
  const texts = takesStream ? documentsIn(body) : [body];
  return texts.map((text) => {
    try {
      return toBinary(method.input, fromJson(method.input, JSON.parse(text) as JsonValue, { registry }));
    } catch (error) {
      throw new Error(`body is not a valid ${method.input.typeName}: ${messageOf(error)}`);
    }
  });
}

function documentsIn(body: string): readonly string[] {
  try {
    JSON.parse(body);
    return [body];
  } catch {
    return body.split('\n').filter((line) => line.trim() !== '');
  }
}

/** Prints the responses and returns the status code. */
async function call(
  connection: GrpcConnection,
  { method, registry }: FoundMethod,
  request: Request,
  messages: readonly Uint8Array[],
  signal: AbortSignal,
  print: (text: string) => void,
): Promise<number> {
  const path = `/${request.service}/${request.method}`;
  try {
    const answers = await exchange(connection, path, messages, request.metadata, signal);
    for (const answer of answers) {
      print(`${JSON.stringify(toJson(method.output, fromBinary(method.output, answer), { registry }), null, 2)}\n`);
    }
    return status.OK;
  } catch (error) {
    if (!(error instanceof GrpcFailure)) throw error;
    if (error.message !== '' && !signal.aborted) print(`${error.message}\n`);
    return error.code;
  }
}

/** The name of a status in Go, for example `NotFound` or `Code(17)`. */
function nameOf(code: number): string {
  const name = status[code];
  if (name === undefined) return `Code(${code})`;
  if (name === 'OK') return name;
  // Go spells the status `CANCELLED` with a single L.
  if (name === 'CANCELLED') return 'Canceled';
  return name
    .split('_')
    .map((word) => word.slice(0, 1) + word.slice(1).toLowerCase())
    .join('');
}

/** The names of the reflection service. Some servers only support the second, older one. */
const services = ['grpc.reflection.v1.ServerReflection', 'grpc.reflection.v1alpha.ServerReflection'];

type Lookup = { readonly symbol: string } | { readonly file: string };

interface FoundMethod {
  readonly method: DescMethod;
  /** All message types that the method's messages can contain. */
  readonly registry: FileRegistry;
}

/** Asks the server for the types of a method. The server must support reflection. */
async function findMethod(
  client: GrpcConnection,
  serviceName: string,
  methodName: string,
  metadata: Metadata,
  signal: AbortSignal,
): Promise<FoundMethod> {
  const ask: Ask = (lookup) => askServer(client, lookup, metadata, signal);
  const files = new Map<string, FileDescriptorProto>();
  const found = await ask({ symbol: serviceName });
  const [file] = found;
  if (file === undefined) throw new Error(`target server does not expose service ${JSON.stringify(serviceName)}`);
  for (let unknown = found; unknown.length > 0; ) {
    for (const one of unknown) files.set(one.name, one);
    const missing = new Set(unknown.flatMap(({ dependency }) => dependency).filter((name) => !files.has(name)));
    unknown = (await Promise.all([...missing].map((name) => ask({ file: name })))).flat();
  }
  const registry = createFileRegistry(create(FileDescriptorSetSchema, { file: inOrder([...files.values()]) }));
  const method = registry.getService(serviceName)?.methods.find(({ name }) => name === methodName);
  if (method === undefined) {
    throw new Error(
      `service ${JSON.stringify(serviceName)} does not include a method named ${JSON.stringify(methodName)}`,
    );
  }
  return { method, registry };
}

/**
 * Sorts files so that each one comes after its dependencies. If the server uses protobuf.js, the files don't list their
 * dependencies. The requested file, which the server sent first, then comes last.
 */
function inOrder(files: readonly FileDescriptorProto[]): FileDescriptorProto[] {
  const ordered = new Set<FileDescriptorProto>();
  const visited = new Set<FileDescriptorProto>();
  const visit = (file: FileDescriptorProto): void => {
    if (visited.has(file)) return;
    visited.add(file);
    for (const needed of files) if (file.dependency.includes(needed.name)) visit(needed);
    ordered.add(file);
  };
  for (const file of files.toReversed()) visit(file);
  return [...ordered];
}

type Ask = (lookup: Lookup) => Promise<readonly FileDescriptorProto[]>;

async function askServer(
  client: GrpcConnection,
  lookup: Lookup,
  metadata: Metadata,
  signal: AbortSignal,
): Promise<readonly FileDescriptorProto[]> {
  for (const service of services) {
    try {
      const path = `/${service}/ServerReflectionInfo`;
      const [answer = new Uint8Array(0)] = await exchange(client, path, [encodeLookup(lookup)], metadata, signal);
      return decodeAnswer(answer);
    } catch (error) {
      if (!(error instanceof GrpcFailure) || error.code !== status.UNIMPLEMENTED) throw error;
    }
  }
  throw new Error('server does not support the reflection API');
}

/** Encodes a ServerReflectionRequest. Field 3 is `file_by_filename`, field 4 is `file_containing_symbol`. */
function encodeLookup(lookup: Lookup): Uint8Array {
  const writer = new BinaryWriter();
  if ('file' in lookup) writer.tag(3, WireType.LengthDelimited).string(lookup.file);
  else writer.tag(4, WireType.LengthDelimited).string(lookup.symbol);
  return writer.finish();
}

/**
 * Decodes a ServerReflectionResponse. Field 4 contains the files, each in a field 1. Field 4 is missing if the server
 * doesn't know the requested name.
 */
function decodeAnswer(bytes: Uint8Array): readonly FileDescriptorProto[] {
  return fieldsOf(bytes, 4)
    .flatMap((files) => fieldsOf(files, 1))
    .map((file) => {
      const descriptor = fromBinary(FileDescriptorProtoSchema, file);
      descriptor.messageType.forEach(nameFields);
      return descriptor;
    });
}

/** Adds the JSON names of fields, which protobuf.js omits. */
function nameFields(message: DescriptorProto): void {
  for (const field of message.field) {
    if (field.jsonName === '')
      field.jsonName = field.name.replaceAll(/_+(.)/g, (_, letter: string) => letter.toUpperCase());
  }
  message.nestedType.forEach(nameFields);
}

function fieldsOf(bytes: Uint8Array, wanted: number): readonly Uint8Array[] {
  const reader = new BinaryReader(bytes);
  const found: Uint8Array[] = [];
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (field === wanted && type === WireType.LengthDelimited) found.push(reader.bytes());
    else reader.skip(type, field);
  }
  return found;
}
