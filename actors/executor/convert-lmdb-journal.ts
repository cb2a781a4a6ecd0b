import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { AttemptId } from '../../src/common/units.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import { DecodeError, decodePlain, FieldReader } from '../../src/encoding/msgpack.ts';
import { readBootId } from '../../src/platform/boot-id.ts';
import { flushDirectory } from '../../src/platform/flush-directory.ts';
import { flushOldestRelease } from '../../src/store/data-directory.ts';
import { findMissingPages } from '../../src/store/lmdb-pages.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import { StoreFull } from '../../src/store/port.ts';
import { dataFileOf, hasStore, journalFileOf } from '../../src/store/store-check.ts';
import type { JournalWrite } from './core/types.ts';
import type { Done, JournalFile } from './journal.ts';
import { report } from './journal-file.ts';
import { encodeFrame, journalWrite } from './journal-format.ts';

/*
 * Releases up to 0.6 stored the journal in the LMDB store `work`, and the changes of the last second in the files
 * `ahead-N`. A key is the kind of a record, for an attempt followed by its ID. A value is the version 1, followed by
 * the same fields as in `journal-format.ts`.
 */
const VERSION = 1;
/** The kind of a record with the number of the last file whose changes are all in the store. */
const FILES_KIND = 0x03;
const HEAD_BYTES = 8;

/**
 * Reads an old journal as if it were a file of today's format, and converts it at the first `replace`.
 *
 * The old journal counts as long as its store exists, and the node only starts attempts after that store is deleted.
 * So after a crash at any point, the conversion is either repeated, or only files that nobody reads are left to delete.
 */
export class ConvertingJournalFile implements JournalFile {
  readonly slackBytes: number;
  readonly #directory: string;
  readonly #folder: string;
  readonly #oldFiles: readonly string[];
  readonly #file: JournalFile;
  #storeClosed = Promise.resolve();
  #isConverted = false;

  constructor(dataDirectory: string, oldFiles: readonly string[], file: JournalFile) {
    this.slackBytes = file.slackBytes;
    this.#directory = dataDirectory;
    this.#folder = dirname(journalFileOf(dataDirectory));
    this.#oldFiles = oldFiles;
    this.#file = file;
  }

  read(): Uint8Array {
    const isStored = hasStore(this.#directory, 'work');
    if (!isStored && existsSync(journalFileOf(this.#directory))) return this.#file.read();
    const { writes, lastFile } = isStored ? this.#readStore() : { writes: [], lastFile: 0 };
    const bootId = readBootId();
    const isSameBoot = bootId !== '' && writes.some((write) => write.type === 'epoch' && write.bootId === bootId);
    const numbers = this.#oldFiles.map((name) => Number(name.split('-')[1])).filter((number) => number > lastFile);
    for (const number of numbers.sort((a, b) => a - b)) {
      const isIntact = readAheadFile(readFileSync(join(this.#folder, `ahead-${number}`)), writes);
      // Damage is only expected after a power failure.
      if (!isIntact && isSameBoot) throw new DecodeError(`the file ahead-${number} is damaged`);
    }
    return encodeFrame(writes).bytes;
  }

  truncate(bytes: number): void {
    this.#converted().truncate(bytes);
  }

  append(bytes: Uint8Array): void {
    this.#converted().append(bytes);
  }

  flush(done: Done): void {
    this.#file.flush(done);
  }

  replace(bytes: Uint8Array, done: Done): void {
    if (this.#isConverted) this.#file.replace(bytes, done);
    else report(this.#convert(bytes), done);
  }

  close(): void {
    this.#file.close();
  }

  #converted(): JournalFile {
    if (!this.#isConverted) throw new StoreFull('the disk has no space to convert the journal');
    return this.#file;
  }

  async #convert(bytes: Uint8Array): Promise<void> {
    await this.#storeClosed;
    // An older release wouldn't see the new file, and would start with an empty journal.
    await flushOldestRelease(this.#directory);
    await new Promise<void>((resolve, reject) =>
      this.#file.replace(bytes, (error) => (error === null ? resolve() : reject(error))),
    );
    rmSync(dataFileOf(this.#directory, 'work'), { force: true });
    await flushDirectory(this.#folder);
    for (const name of this.#oldFiles) rmSync(join(this.#folder, name), { force: true });
    this.#isConverted = true;
  }

  #readStore(): { readonly writes: JournalWrite[]; readonly lastFile: number } {
    // LMDB would crash the process when it reads beyond the end of its file.
    const problem = findMissingPages(this.#folder);
    if (problem !== null) throw new DecodeError(problem);
    const store = lmdbStores(this.#directory).open('work', 'read');
    const writes: JournalWrite[] = [];
    let lastFile = 0;
    try {
      store.range({ from: null, to: null }, (key, value) => {
        if (key[0] === FILES_KIND) lastFile = openRecord(value).number();
        else writes.push(writeOf(key, value));
        return true;
      });
    } finally {
      this.#storeClosed = new Promise((resolve) => store.close(resolve));
    }
    return { writes, lastFile };
  }
}

function openRecord(value: Uint8Array): FieldReader {
  const reader = new FieldReader(decodePlain(value), 'journal record');
  const version = reader.number();
  if (version !== VERSION) throw new DecodeError(`journal record of unknown version ${version}`);
  return reader;
}

const writeOf = (key: Uint8Array, value: Uint8Array | null): JournalWrite =>
  value === null
    ? { type: 'forget', id: Buffer.from(key.subarray(1)).toString() as AttemptId }
    : journalWrite.read([key[0], ...openRecord(value).rest()], '');

/**
 * Adds the changes of a file to `writes`, up to an incomplete or damaged frame. Returns false in the second case. A frame
 * has the length of its body (u32, at least 1), the CRC-32C checksum of the body (u32) and the body: a MessagePack array
 * of [key, value], with null as the value of a deleted key.
 */
function readAheadFile(file: Buffer, writes: JournalWrite[]): boolean {
  for (let at = 0; at + HEAD_BYTES <= file.length; ) {
    const endAt = at + HEAD_BYTES + file.readUInt32BE(at);
    if (endAt > file.length) break;
    const body = file.subarray(at + HEAD_BYTES, endAt);
    if (body.length === 0 || crc32c(body) !== file.readUInt32BE(at + 4)) return false;
    const changes = new FieldReader(decodePlain(body), 'journal frame');
    while (changes.remaining > 0) {
      const change = changes.tuple('change');
      writes.push(
        writeOf(
          change.bytes(),
          change.nullable((field) => field.bytes()),
        ),
      );
    }
    at = endAt;
  }
  return true;
}
