/**
 * The functions of an etcd cluster that the log needs. `client.ts` implements them for a real cluster, and simulations
 * have their own implementation. Keys don't include the prefix that the user has configured. Callbacks may be called in
 * any order. A revision is etcd's counter of all changes.
 */
export interface Etcd {
  /** Performs all `changes` atomically if every comparison holds, and none of them otherwise. */
  transact(transaction: EtcdTransaction, answer: (outcome: EtcdOutcome<EtcdTransactionReply>) => void): void;
  /** Reads the keys from `from` up to but not including `to`, in order. Reads are confirmed by a quorum. */
  read(range: EtcdRange, answer: (outcome: EtcdOutcome<EtcdReadReply>) => void): void;
  /** Reports all changes from `revision` on until `close` is called, even if connections break. */
  watch(range: EtcdWatchRange, news: (event: EtcdWatchEvent) => void): { close(): void };
  grantLease(ttlSeconds: number, answer: (outcome: EtcdOutcome<{ readonly lease: string }>) => void): void;
  /** `ttlSeconds` is 0 if the lease has ended. Its keys are then deleted. */
  renewLease(lease: string, answer: (outcome: EtcdOutcome<{ readonly ttlSeconds: number }>) => void): void;
  revokeLease(lease: string, answer: (outcome: EtcdOutcome<null>) => void): void;
  /** Measures how full the database is. Null if etcd doesn't report that. */
  measureSpace(answer: (space: EtcdSpace | null) => void): void;
  close(): void;
}

/**
 * `unknown`: the request may have been executed, or may be executed later. `refused`: it was not executed. The reason
 * `no_space` means etcd's NOSPACE alarm, `too_large` means that the request exceeds etcd's size limit, and `denied`
 * means that the user, the password or the certificate is wrong.
 */
export type EtcdOutcome<Reply> =
  | { readonly type: 'done'; readonly reply: Reply }
  | { readonly type: 'unknown'; readonly message: string }
  | {
      readonly type: 'refused';
      readonly reason: 'no_space' | 'too_large' | 'denied' | 'other';
      readonly message: string;
    };

export interface EtcdTransaction {
  readonly compare: readonly EtcdComparison[];
  readonly changes: readonly EtcdChange[];
}

/** A `createRevision` of 0 means that the key doesn't exist. */
export type EtcdComparison = { readonly key: string } & (
  | { readonly createRevision: number }
  | { readonly modRevision: number }
);

export type EtcdChange =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array; readonly lease?: string }
  | { readonly type: 'delete'; readonly from: string; readonly to: string };

export interface EtcdTransactionReply {
  readonly succeeded: boolean;
  readonly revision: number;
}

export interface EtcdRange {
  readonly from: string;
  readonly to: string;
  readonly limit?: number;
}

export interface EtcdReadReply {
  readonly revision: number;
  readonly records: readonly EtcdRecord[];
  readonly hasMore: boolean;
}

export interface EtcdRecord {
  readonly key: string;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
}

export interface EtcdWatchRange {
  readonly from: string;
  readonly to: string;
  readonly revision: number;
}

export type EtcdWatchEvent =
  /** All changes of one or several revisions, in order. `revision` is the last of these revisions. */
  | { readonly type: 'changes'; readonly revision: number; readonly changes: readonly EtcdWatchedChange[] }
  /** The requested changes were compacted, so the current values have to be read. The watch has ended. */
  | { readonly type: 'compacted'; readonly oldestRevision: number };

export type EtcdWatchedChange =
  | { readonly type: 'put'; readonly record: EtcdRecord }
  | { readonly type: 'delete'; readonly key: string };

/** The size of etcd's database. If it exceeds the quota, etcd accepts no more writes. */
export interface EtcdSpace {
  /** Size of the database file. */
  readonly usedBytes: number;
  /** Size without the free pages, which etcd reuses before the file grows. */
  readonly inUseBytes: number;
  readonly quotaBytes: number;
}
