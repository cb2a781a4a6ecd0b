import path from 'node:path';
import { type handleUnaryCall, loadPackageDefinition, Server, ServerCredentials, status } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { ReflectionService } from '@grpc/reflection';

interface Ring {
  readonly bell_name: string;
  readonly times: string;
}

type Rung = Ring & { readonly rung_at: { readonly seconds: number; readonly nanos: number } };

/** The part of a loaded definition that is needed to register its service. */
interface Loaded {
  readonly bells: { readonly v1: { readonly Tower: { readonly service: Parameters<Server['addService']>[0] } } };
}

const definition = loadSync(path.resolve(import.meta.dirname, '../../fixtures/grpc/bells.proto'), {
  longs: String,
  keepCase: true,
});

const rung = ({ bell_name, times }: Ring): Rung => ({
  bell_name,
  times,
  rung_at: { seconds: 1_800_000_000, nanos: 5_000_000 },
});

/** A gRPC server for test/fixtures/grpc/bells.proto. Reflection is optional. */
export class GrpcTower {
  readonly #server = new Server();
  /** Values of the metadata `bell-key` in all calls. */
  readonly keys: unknown[] = [];
  address = '';
  readonly #waiting = new Map<unknown, () => void>();

  static async start({ reflects }: { readonly reflects: boolean }): Promise<GrpcTower> {
    const tower = new GrpcTower();
    const server = tower.#server;
    const { bells } = loadPackageDefinition(definition) as unknown as Loaded;
    const ring: handleUnaryCall<Ring, Rung> = (call, answer) => {
      for (const key of call.metadata.get('bell-key')) {
        tower.keys.push(key);
        tower.#waiting.get(key)?.();
      }
      if (call.request.bell_name === 'silent') return;
      if (call.request.bell_name === 'none') answer({ code: status.NOT_FOUND, details: 'no such bell' });
      else answer(null, rung(call.request));
    };
    server.addService(bells.v1.Tower.service, {
      Ring: ring,
      RingAll: (call: import('@grpc/grpc-js').ServerDuplexStream<Ring, Rung>) => {
        call.on('data', (request: Ring) => call.write(rung(request)));
        call.on('end', () => call.end());
      },
    });
    if (reflects) new ReflectionService(definition).addToServer(server);
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      );
    });
    tower.address = `127.0.0.1:${port}`;
    return tower;
  }

  /** Resolves when a call with this key has arrived. */
  rung(key: string): Promise<void> {
    return new Promise((seen) => (this.keys.includes(key) ? seen() : this.#waiting.set(key, seen)));
  }

  stop(): void {
    this.#server.forceShutdown();
  }
}
