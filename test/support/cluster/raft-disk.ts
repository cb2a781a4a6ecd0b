import type { AppendEffect } from '../../../actors/log/core/io.ts';
import type { StoredLog } from '../../../actors/log/core/raft-log.ts';
import type { Entry, HardState } from '../../../actors/log/core/types.ts';
import { decodeServers, type Server } from '../../../src/common/servers.ts';
import { type LogIndex, logIndex, type Term, term } from '../../../src/common/units.ts';

/** The disk of a voter in tests. It contains the data of all flushed `append` effects. */
export class RaftDisk {
  hardState: HardState | null = null;
  base: LogIndex = logIndex(0);
  baseTerm: Term = term(0);
  baseServers: readonly Server[] | null = null;
  entries: Entry[] = [];

  get lastTerm(): Term {
    return this.entries.at(-1)?.term ?? this.baseTerm;
  }

  get last(): LogIndex {
    return this.entries.at(-1)?.index ?? this.base;
  }

  at(index: LogIndex): Entry | undefined {
    return this.entries[index - this.base - 1];
  }

  termAt(index: LogIndex): Term | undefined {
    return index === this.base ? this.baseTerm : this.at(index)?.term;
  }

  write(append: AppendEffect): void {
    const first = append.entries[0];
    if (first !== undefined) {
      const kept = first.index - this.base - 1;
      if (kept > this.entries.length) throw new Error(`the disk would have a gap before ${first.index}`);
      const replacedTo = kept < this.entries.length ? this.last : null;
      if (replacedTo !== append.replacedTo) throw new Error(`replaces up to ${replacedTo}, not ${append.replacedTo}`);
      this.entries = [...this.entries.slice(0, kept), ...append.entries];
    }
    if (append.snapshot !== null) {
      const { index, term, servers, after, to } = append.snapshot;
      if (after > this.base || to !== this.last) throw new Error(`the disk holds ${this.base} to ${this.last}`);
      this.entries = [];
      this.base = index;
      this.baseTerm = term;
      this.baseServers = servers;
    }
    if (append.hardState !== null) this.hardState = append.hardState;
  }

  /** Saves the current contents. The returned function restores them. */
  image(): () => void {
    const { hardState, base, baseTerm, baseServers, entries } = this;
    return () => Object.assign(this, { hardState, base, baseTerm, baseServers, entries });
  }

  compact(index: LogIndex): void {
    const at = this.termAt(index);
    if (at === undefined) throw new Error(`no entry ${index} to compact`);
    const configured = this.entries.findLast((entry) => entry.index <= index && entry.kind === 'configuration');
    if (configured !== undefined) this.baseServers = decodeServers(configured.payload);
    this.entries = this.entries.slice(index - this.base);
    this.base = index;
    this.baseTerm = at;
  }

  stored(): StoredLog {
    return { base: this.base, baseTerm: this.baseTerm, baseServers: this.baseServers, entries: this.entries };
  }
}
