import { existsSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { readBootId } from '../../src/platform/boot-id.ts';
import { journalFileOf } from '../../src/store/store-check.ts';
import type { JournalContents } from './core/types.ts';
import { Journal, type JournalFile } from './journal.ts';
import { DiskJournalFile } from './journal-file.ts';

/** The files in which releases up to 0.6 stored the journal. */
const oldNames = /^(?:data\.mdb|lock\.mdb|ahead-[0-9]+)$/;

/** Opens the journal in a data directory, without writing anything. LMDB is only loaded if the journal is an old one. */
export async function openJournalFile(dataDirectory: string): Promise<JournalFile> {
  const path = journalFileOf(dataDirectory);
  const file = new DiskJournalFile(path);
  const oldFiles = existsSync(dirname(path)) ? readdirSync(dirname(path)).filter((name) => oldNames.test(name)) : [];
  if (oldFiles.length === 0) return file;
  const { ConvertingJournalFile } = await import('./convert-lmdb-journal.ts');
  return new ConvertingJournalFile(dataDirectory, oldFiles, file);
}

/** Reads the journal of a node that is stopped, killed or frozen. Throws `DecodeError`. */
export const readJournal = async (dataDirectory: string): Promise<JournalContents> =>
  new Journal(await openJournalFile(dataDirectory)).read(readBootId());
