export type Config = Readonly<Record<string, string>>;

export interface ClientCall {
  /** Aborted when the attempt is stopped or times out. */
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /** Adds text to the output. */
  print(text: string): void;
  /** Says what currently holds up the attempt. If it then times out, its error has this reason. */
  waitsFor(reason: string): void;
}

/**
 * A client for a broker or service, which is shared by all attempts of its type. `run` throws if the attempt fails.
 * The error message must not contain credentials.
 */
export interface Client {
  run(config: Config, call: ClientCall): Promise<void>;
}

export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.message !== '') return error.message;
  return 'code' in error && typeof error.code === 'string' ? error.code : error.name;
}
