import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import {
  Client,
  credentials,
  Metadata,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { exchange, messagesOfAnySize } from '../grpc-exchange.ts';
import type { DkronClient, ServedPlugin } from './calls.ts';

/** Encodes the request that starts an attempt (`ExecuteRequest` in Dkron's types.v1). */
function encodeExecuteRequest(job: string, config: Readonly<Record<string, string>>, statusServer: number): Uint8Array {
  const writer = new BinaryWriter();
  writer.tag(1, WireType.LengthDelimited).string(job);
  for (const [key, value] of Object.entries(config)) {
    writer.tag(2, WireType.LengthDelimited).fork();
    writer.tag(1, WireType.LengthDelimited).string(key);
    writer.tag(2, WireType.LengthDelimited).string(value);
    writer.join();
  }
  writer.tag(3, WireType.Varint).uint32(statusServer);
  return writer.finish();
}

/**
 * Encodes a ConnInfo message of go-plugin. The message tells the plugin on which Unix socket it can call the service
 * with this id.
 */
function encodeConnection(id: number, address: string): Uint8Array {
  const writer = new BinaryWriter();
  writer.tag(1, WireType.Varint).uint32(id);
  writer.tag(2, WireType.LengthDelimited).string('unix');
  writer.tag(3, WireType.LengthDelimited).string(address);
  return writer.finish();
}

/**
 * Returns the content of a string or bytes field. If the field occurs several times, the last value applies. Empty if
 * the field is missing.
 */
function bytesField(message: Uint8Array, wanted: number): Uint8Array {
  const reader = new BinaryReader(message);
  let found: Uint8Array = new Uint8Array(0);
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (field === wanted && type === WireType.LengthDelimited) found = reader.bytes();
    else reader.skip(type, field);
  }
  return found;
}

const asIs = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
const itself = (bytes: Buffer): Buffer => bytes;

/** The service that plugins call to send their output. */
const statusHelper: ServiceDefinition = {
  Update: {
    path: '/types.v1.StatusHelperService/Update',
    requestStream: false,
    responseStream: false,
    requestSerialize: asIs,
    requestDeserialize: itself,
    responseSerialize: asIs,
    responseDeserialize: itself,
  },
};

/**
 * Connects to an executor plugin, which uses gRPC. For each attempt, a separate server is started for the plugin's
 * callbacks. Its address is sent through the plugin's broker stream.
 */
export async function openExecutor({ network, address, folder }: ServedPlugin): Promise<DkronClient> {
  const target = network === 'unix' ? `unix:${address}` : address;
  const client = new Client(target, credentials.createInsecure(), messagesOfAnySize);
  const stream = (path: string) => client.makeBidiStreamRequest(path, asIs, itself, new Metadata());
  const broker = stream('/plugin.GRPCBroker/StartStream');
  // This stream carries what the plugin prints. It has to be read, because the plugin would otherwise block.
  const printed = stream('/plugin.GRPCStdio/StreamStdio');
  printed.end(new Uint8Array(0));
  for (const one of [broker, printed]) {
    one.on('error', () => undefined);
    one.resume();
  }
  let lastId = 0;
  return {
    call: async ({ job, config, ended, signal, output }) => {
      if (ended !== null) throw new Error('this plugin is an executor: configure it in `executors`');
      lastId += 1;
      const id = lastId;
      const socket = join(folder, String(id));
      const server = await serveUpdates(socket, output);
      try {
        broker.write(encodeConnection(id, socket));
        const request = encodeExecuteRequest(job, config, id);
        const path = '/types.v1.ExecutorService/Execute';
        const [answer = new Uint8Array(0)] = await exchange(client, path, [request], new Metadata(), signal);
        return { output: bytesField(answer, 1), error: Buffer.from(bytesField(answer, 2)).toString() };
      } finally {
        server.forceShutdown();
        rmSync(socket, { force: true });
      }
    },
    close: () => client.close(),
  };
}

async function serveUpdates(socket: string, output: (chunk: Uint8Array) => void): Promise<Server> {
  const server = new Server(messagesOfAnySize);
  server.addService(statusHelper, {
    Update: ({ request }: ServerUnaryCall<Buffer, Buffer>, answer: (error: null, reply: Uint8Array) => void) => {
      output(bytesField(request, 2));
      answer(null, new Uint8Array(0));
    },
  });
  await new Promise<void>((resolve, reject) => {
    server.bindAsync(`unix:${socket}`, ServerCredentials.createInsecure(), (error) =>
      error === null ? resolve() : reject(error),
    );
  });
  return server;
}
