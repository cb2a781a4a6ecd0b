import { gunzip, gunzippedLength, gzip } from '../../encoding/gzip.ts';
import { outputLimits } from './limits.ts';

/*
 * The server that proposes an output compresses it, and it stays so in the log and in the store. Applying a command never
 * compresses, because servers with different versions of zlib would then store different bytes.
 */

/** For shorter outputs, compressing takes more time than it saves. */
const SHORTEST_BYTES = 2_048;
const LARGEST_RATIO = 0.9;

/** `compressedBytes` is set if `output` is compressed. */
interface WithOutput {
  readonly output: Uint8Array;
  readonly compressedBytes?: number;
}

/** What readers get instead of an output that can't be inflated. */
export const damagedOutput: Uint8Array = new TextEncoder().encode(
  "This output can't be read, because its data on this server is damaged.\n",
);

/** Null if the output is short, or hardly gets smaller. */
export function compressOutput(plain: Uint8Array): Required<WithOutput> | null {
  if (plain.length < SHORTEST_BYTES || plain.length > outputLimits.outputLimitBytes) return null;
  const output = gzip(plain);
  return output.length > plain.length * LARGEST_RATIO ? null : { output, compressedBytes: output.length };
}

export const plainLengthOf = ({ output, compressedBytes }: WithOutput): number =>
  compressedBytes === undefined ? output.length : gunzippedLength(output);

/** Returns the output of an attempt, given the bytes that the log or the table `outputs` has for it. */
export function plainOutput(
  { compressedBytes }: Omit<WithOutput, 'output'>,
  stored: Uint8Array | undefined,
): Uint8Array {
  if (stored === undefined) return new Uint8Array(0);
  return compressedBytes === undefined ? stored : (gunzip(stored, outputLimits.outputLimitBytes) ?? damagedOutput);
}

export function inflated<Item extends WithOutput>(item: Item): Omit<Item, 'compressedBytes'> {
  if (item.compressedBytes === undefined) return item;
  const { compressedBytes: _, ...others } = item;
  return { ...others, output: plainOutput(item, item.output) };
}
