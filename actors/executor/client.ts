import type { Term } from '../../src/common/units.ts';
import { DecodeError } from '../../src/encoding/msgpack.ts';
import { journalFileOf } from '../../src/store/store-check.ts';
import { readJournal } from './open-journal.ts';

export interface FollowedLeader {
  readonly term: Term;
  readonly clusterId: string | null;
}

/**
 * Reads the journal of a stopped node, and returns the term and the cluster of its last leader. Returns null if the
 * journal can't be read.
 */
export async function readFollowedLeader(dataDirectory: string): Promise<FollowedLeader | null> {
  try {
    const { term, clusterId } = await readJournal(dataDirectory);
    return { term, clusterId };
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/** Returns why the journal of a stopped node can't be read, or null if it can. */
export async function findJournalProblem(dataDirectory: string): Promise<string | null> {
  try {
    await readJournal(dataDirectory);
    return null;
  } catch (error) {
    if (error instanceof DecodeError) return `${journalFileOf(dataDirectory)} can't be read: ${error.message}`;
    throw error;
  }
}
