import { nodeName } from '../../common/units.ts';
import { DecodeError, decodePlain, encodePlain, FieldReader, PlainCursor } from '../../encoding/msgpack.ts';
import { wrong } from '../../encoding/shapes.ts';
import { requester } from '../access/records.ts';
import { findEncodedDefinition } from '../jobs/command-fields.ts';
import type { Origin } from './command-results.ts';
import type { CommandRow } from './command-row.ts';
import { type Command, commands } from './commands.ts';

/** Version of the log entry format. It is the first field of every entry. */
const FORMAT_VERSION = 1;
/** The first field of an entry that consists of other entries. */
const JOINED = 2;

const typesByCode: ReadonlyMap<number, Command['type']> = new Map(
  Object.entries(commands).map(([type, { code }]) => [code, type as Command['type']]),
);

/** Returns the definition of a command, for code that handles all commands. */
export const rowOf = ({ type }: Pick<Command, 'type'>): CommandRow<Command> =>
  commands[type] as unknown as CommandRow<Command>;

/** Returns the command level that servers need to read the command. */
export const levelOf = (command: Command): number => rowOf(command).levelOf(command);

export interface Entry {
  readonly origin: Origin;
  readonly command: Command;
}

/** Encodes a log entry. */
export function encodeEntry(origin: Origin, command: Command): Uint8Array {
  const { code, fields } = rowOf(command);
  return encodePlain([
    FORMAT_VERSION,
    origin.node,
    origin.actor,
    origin.epoch,
    origin.sequence,
    code,
    fields.write(command, ''),
    // These fields can be missing. The first release ignores them.
    ...(command.by === undefined ? [] : [requester.write(command.by, '')]),
    ...(command.by === undefined || command.keepsFormer !== true ? [] : [true]),
  ]);
}

/** Combines entries into one, whose commands are applied in this order. Each keeps its own origin and result. */
export const joinEntries = (entries: readonly Uint8Array[]): Uint8Array => encodePlain([JOINED, ...entries]);

/** Returns the entries that `joinEntries` has combined, or else the entry itself. Empty for an empty entry. */
export function splitEntry(bytes: Uint8Array): readonly Uint8Array[] {
  if (bytes.length === 0) return [];
  const cursor = new PlainCursor(bytes);
  cursor.tuple();
  if (cursor.number() !== JOINED) return [bytes];
  const [, ...parts] = decodePlain(bytes) as readonly unknown[];
  return parts.map((part) => (part instanceof Uint8Array ? part : wrong('an entry', part)));
}

/**
 * Decodes a log entry with one command. Throws `DecodeError` if it is invalid. An unknown command stops the node, because skipping it
 * would make the states of the servers differ (guarantee P6).
 */
export function decodeEntry(bytes: Uint8Array): Entry {
  const reader = new FieldReader(decodePlain(bytes), 'entry');
  const version = reader.number();
  if (version !== FORMAT_VERSION)
    throw new DecodeError(`entry: format version ${version} isn't supported by this release`);
  const origin: Origin = {
    node: nodeName(reader.string()),
    actor: reader.string(),
    epoch: reader.number(),
    sequence: reader.number(),
  };
  const command = readCommand(reader.number(), reader.plain());
  if (command.type === 'setJob') Object.assign(command, { encodedDefinition: findEncodedDefinition(atFields(bytes)) });
  if (reader.remaining > 0) Object.assign(command, { by: requester.read(reader.plain(), '') });
  if (reader.remaining > 0 && reader.boolean()) Object.assign(command, { keepsFormer: true });
  return { origin, command };
}

/** Returns a cursor that has passed the version, the origin and the code of an entry. */
function atFields(entry: Uint8Array): PlainCursor {
  const cursor = new PlainCursor(entry);
  cursor.tuple();
  cursor.skip(6);
  return cursor;
}

function readCommand(code: number, fields: unknown): Command {
  const type = typesByCode.get(code);
  if (type === undefined) throw new DecodeError(`entry: command code ${code} isn't supported by this release`);
  return Object.assign({ type }, rowOf({ type }).fields.read(fields, '')) as Command;
}
