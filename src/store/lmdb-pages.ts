import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';

/*
 * Checks the pages of an LMDB environment by reading its file. The LMDB library maps the file into memory and doesn't
 * validate it, so a damaged page can crash the process. This code detects the damage first.
 *
 * The offsets are those of LMDB's file format (`MDB_page`, `MDB_meta`, `MDB_db` and `MDB_node` in mdb.c) on a 64-bit
 * little-endian machine.
 */
const MAGIC = 0xbe_ef_c0_de;
const HEADER_BYTES = 24;
const PAGE = { number: 0, transaction: 8, flags: 18, nodesEnd: 20, dataStart: 22, overflowPages: 20 } as const;
const META_BYTES = 160;
const META = { magic: 24, freeTree: 48, mainTree: 96, lastPage: 144, transaction: 152 } as const;
const TREE = {
  pageBytes: 0,
  depth: 6,
  branchPages: 8,
  leafPages: 16,
  overflowPages: 24,
  entries: 32,
  root: 40,
} as const;
const META_PAGES = 2;
const NODE_BYTES = 8;
const IS_BRANCH = 1;
const IS_LEAF = 2;
const IS_OVERFLOW = 4;
/** Flag of a node whose value is stored in overflow pages. */
const IS_LARGE = 1;

interface Tree {
  readonly depth: number;
  readonly branchPages: number;
  readonly leafPages: number;
  readonly overflowPages: number;
  readonly entries: number;
  /** Number of the root page. If the tree is empty, this is greater than the number of any page. */
  readonly root: number;
}

/** A meta page, which describes a snapshot. */
interface Meta {
  readonly pageBytes: number;
  readonly lastPage: number;
  readonly transaction: number;
  /** The tree that lists the pages that can be reused. */
  readonly freeTree: Tree;
  readonly mainTree: Tree;
}

const numberAt = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at));

/** Returns the latest meta page. Null if the meta pages are invalid, which the library reports itself. */
function latestMeta(file: number): Meta | null {
  const first = metaAt(file, 0);
  const second = first === null ? null : metaAt(file, first.pageBytes);
  if (first === null || second === null) return null;
  return second.transaction > first.transaction ? second : first;
}

/** Whether an open file is the data file of an LMDB environment. */
export const isLmdbFile = (file: number): boolean => metaAt(file, 0) !== null;

function metaAt(file: number, at: number): Meta | null {
  const bytes = Buffer.alloc(META_BYTES);
  if (readSync(file, bytes, 0, META_BYTES, at) < META_BYTES || bytes.readUInt32LE(META.magic) !== MAGIC) return null;
  const pageBytes = bytes.readUInt32LE(META.freeTree + TREE.pageBytes);
  if (pageBytes < 256 || pageBytes > 65_536 || (pageBytes & (pageBytes - 1)) !== 0) return null;
  return {
    pageBytes,
    lastPage: numberAt(bytes, META.lastPage),
    transaction: numberAt(bytes, META.transaction),
    freeTree: treeAt(bytes, META.freeTree),
    mainTree: treeAt(bytes, META.mainTree),
  };
}

const treeAt = (bytes: Buffer, at: number): Tree => ({
  depth: bytes.readUInt16LE(at + TREE.depth),
  branchPages: numberAt(bytes, at + TREE.branchPages),
  leafPages: numberAt(bytes, at + TREE.leafPages),
  overflowPages: numberAt(bytes, at + TREE.overflowPages),
  entries: numberAt(bytes, at + TREE.entries),
  root: numberAt(bytes, at + TREE.root),
});

/**
 * Returns a description of the problem if the file is too short to contain all pages. Null if the file is complete. The
 * library would crash with SIGBUS when it accesses a missing page.
 */
export function findMissingPages(directory: string): string | null {
  const data = join(directory, 'data.mdb');
  if (!existsSync(data)) return null;
  const file = openSync(data, 'r');
  try {
    const meta = latestMeta(file);
    if (meta === null) return null;
    const { size } = fstatSync(file);
    const wholeBytes = (meta.lastPage + 1) * meta.pageBytes;
    if (size >= wholeBytes || hasAllPages(file, size, meta)) return null;
    // The store was changed in the meantime, so the pages may belong to different snapshots.
    if (latestMeta(file)?.transaction !== meta.transaction) return null;
    return `${data} is incomplete, for example because a copy was interrupted: it has ${size} of ${wholeBytes} bytes`;
  } finally {
    closeSync(file);
  }
}

/**
 * Whether all pages in use are within the file. The last page may legitimately be missing, if it was freed by the same
 * commit that allocated it.
 */
function hasAllPages(file: number, fileBytes: number, { freeTree, mainTree, lastPage, pageBytes }: Meta): boolean {
  const page = Buffer.alloc(pageBytes);
  // Empty trees are left out. They have no root page, so `root` is greater than the number of the last page.
  const unread = [freeTree.root, mainTree.root].filter((root) => root <= lastPage);
  // Reads at most as many pages as exist. If there are more to read, the tree has a cycle, which the library detects
  // itself.
  for (let read = 0; read <= lastPage; read += 1) {
    const number = unread.pop();
    if (number === undefined) return true;
    if ((number + 1) * pageBytes > fileBytes) return false;
    readSync(file, page, 0, pageBytes, number * pageBytes);
    const flags = page.readUInt16LE(PAGE.flags);
    for (const node of nodesOf(page)) {
      if ((flags & IS_BRANCH) !== 0) unread.push(node.readUIntLE(0, 6));
      else if ((flags & IS_LEAF) !== 0 && largeValueEnd(node, pageBytes) > fileBytes) return false;
    }
  }
  return true;
}

/** Returns the nodes of a page. Each buffer extends to the end of the page. */
function nodesOf(page: Buffer): Buffer[] {
  const count = Math.min(page.readUInt16LE(PAGE.nodesEnd), page.length - HEADER_BYTES) >> 1;
  const starts = Array.from({ length: count }, (_, at) => HEADER_BYTES + page.readUInt16LE(HEADER_BYTES + 2 * at));
  return starts.filter((start) => start + NODE_BYTES <= page.length).map((start) => page.subarray(start));
}

/** Returns where the node's overflow pages end in the file. 0 if it has none. */
function largeValueEnd(node: Buffer, pageBytes: number): number {
  const pageAt = NODE_BYTES + node.readUInt16LE(6);
  if ((node.readUInt16LE(4) & IS_LARGE) === 0 || pageAt + 8 > node.length) return 0;
  return Number(node.readBigUInt64LE(pageAt)) * pageBytes + HEADER_BYTES + node.readUInt32LE(0);
}

/** Thrown if a page doesn't have the structure that the library expects. */
class PageDamaged extends Error {
  override readonly name = 'PageDamaged';
}

function expect(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new PageDamaged(problem);
}

/**
 * Checks an environment that isn't open, and describes the first damaged page. Null if the library can safely use it.
 * The values themselves aren't checked, because they have their own checksums. `checked` is called
 * after each page with records.
 */
export function findDamagedPage(directory: string, checked: RecordsChecked = () => undefined): string | null {
  const data = join(directory, 'data.mdb');
  if (!existsSync(data)) return null;
  const file = openSync(data, 'r');
  try {
    const { size } = fstatSync(file);
    // The library treats an empty file as a new environment.
    if (size === 0) return null;
    const meta = latestMeta(file);
    expect(meta !== null, 'its first pages are not those of a store');
    const missing = findMissingPages(directory);
    if (missing !== null) return missing;
    new PageCheck(file, size, meta).run(checked);
    return null;
  } catch (error) {
    if (!(error instanceof PageDamaged)) throw error;
    return `${data} is damaged: ${error.message}`;
  } finally {
    closeSync(file);
  }
}

type RecordsChecked = (records: number, totalRecords: number) => void;

type CompareKeys = (a: Buffer, b: Buffer) => number;

/** Compares keys of the tree that lists the free pages. These keys are numbers. */
const compareNumbers: CompareKeys = (a, b) => {
  expect(a.length === 8 && b.length === 8, 'a list of free pages has a wrong key');
  return numberAt(a, 0) - numberAt(b, 0);
};

interface Place {
  readonly page: number;
  readonly depth: number;
  /** Bounds for the keys of this page: `from` is inclusive, `to` exclusive. Null for no bound. */
  readonly from: Buffer | null;
  readonly to: Buffer | null;
}

interface Node {
  readonly key: Buffer;
  /** Number of the child page, if this node is in a branch page. Otherwise, length of the value. */
  readonly number: number;
  readonly isLarge: boolean;
  /** The value itself or, if it is large, the number of the first page that contains it. */
  readonly rest: Buffer;
}

/** Traverses both trees of the latest snapshot and checks that each page is used exactly once. */
class PageCheck {
  readonly #file: number;
  readonly #fileBytes: number;
  readonly #meta: Meta;
  readonly #used: Uint8Array;

  constructor(file: number, fileBytes: number, meta: Meta) {
    this.#file = file;
    this.#fileBytes = fileBytes;
    this.#meta = meta;
    // Limits the size of the array, in case the number of the last page is damaged.
    const pages = Math.ceil(fileBytes / meta.pageBytes);
    this.#used = new Uint8Array(Math.min(meta.lastPage, 2 * pages + 1_024) + 1);
  }

  /** Checks all pages. Throws `PageDamaged`. */
  run(checked: RecordsChecked): void {
    const lists: Buffer[] = [];
    this.#walk(this.#meta.mainTree, Buffer.compare, null, checked);
    this.#walk(this.#meta.freeTree, compareNumbers, lists, () => undefined);
    for (const list of lists) this.#checkFreePages(list);
  }

  /** Checks all pages of a tree. If `values` is set, all values of the tree are added to it. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  #walk(tree: Tree, compare: CompareKeys, values: Buffer[] | null, checked: RecordsChecked): void {
    const found = { branchPages: 0, leafPages: 0, overflowPages: 0, entries: 0 };
    const isEmpty = tree.root > this.#meta.lastPage && tree.entries === 0;
    const unread: Place[] = isEmpty ? [] : [{ page: tree.root, depth: 1, from: null, to: null }];
    for (let place = unread.pop(); place !== undefined; place = unread.pop()) {
      const page = this.#read(place.page);
      const isLeaf = place.depth === tree.depth;
      const what = `page ${place.page}`;
      expect(page.readUInt16LE(PAGE.flags) === (isLeaf ? IS_LEAF : IS_BRANCH), `${what} has the wrong type`);
      const nodes = readNodes(page, what, isLeaf);
      checkOrder(nodes, place, compare, isLeaf);
      if (isLeaf) {
        found.leafPages += 1;
        found.entries += nodes.length;
        checked(found.entries, tree.entries);
        for (const node of nodes) {
          if (node.isLarge) found.overflowPages += this.#checkLarge(node);
          values?.push(node.isLarge ? this.#readLarge(node) : node.rest.subarray(0, node.number));
        }
      } else {
        found.branchPages += 1;
        for (const [at, node] of nodes.entries()) {
          const from = at === 0 ? place.from : node.key;
          unread.push({ page: node.number, depth: place.depth + 1, from, to: nodes[at + 1]?.key ?? place.to });
        }
      }
    }
    for (const [name, count] of Object.entries(found)) {
      expect(tree[name as keyof typeof found] === count, `it has ${count} ${name}, not ${tree[name as keyof Tree]}`);
    }
  }

  /** Returns a copy of a page. Reading a page twice is an error, because each page belongs to a single place. */
  #read(page: number): Buffer {
    this.#use(page, 1);
    const { pageBytes, transaction } = this.#meta;
    const bytes = Buffer.alloc(pageBytes);
    readSync(this.#file, bytes, 0, bytes.length, page * pageBytes);
    expect(numberAt(bytes, PAGE.number) === page, `page ${page} has the number ${numberAt(bytes, PAGE.number)}`);
    expect(numberAt(bytes, PAGE.transaction) <= transaction, `page ${page} was written by a later transaction`);
    return bytes;
  }

  #use(page: number, pages: number): void {
    const { lastPage, pageBytes } = this.#meta;
    const isInside =
      page >= META_PAGES && page + pages - 1 <= lastPage && (page + pages) * pageBytes <= this.#fileBytes;
    expect(isInside, `it has no page ${page}`);
    this.#mark(page, pages);
  }

  #mark(page: number, pages: number): void {
    for (let at = page; at < page + pages; at += 1) {
      expect(this.#used[at] === 0, `page ${at} is used twice`);
      this.#used[at] = 1;
    }
  }

  /** Returns the number of pages that the value occupies. */
  #checkLarge({ number: valueBytes, rest }: Node): number {
    const page = numberAt(rest, 0);
    const first = this.#read(page);
    expect(first.readUInt16LE(PAGE.flags) === IS_OVERFLOW, `page ${page} is not the first page of a large value`);
    // There may be more pages than necessary, if the same transaction had first written a longer value.
    const pages = first.readUInt32LE(PAGE.overflowPages);
    const { pageBytes } = this.#meta;
    expect(pages * pageBytes >= HEADER_BYTES + valueBytes, `the large value in page ${page} has a wrong length`);
    if (pages > 1) this.#use(page + 1, pages - 1);
    return pages;
  }

  #readLarge({ number: valueBytes, rest }: Node): Buffer {
    const value = Buffer.alloc(valueBytes);
    readSync(this.#file, value, 0, valueBytes, numberAt(rest, 0) * this.#meta.pageBytes + HEADER_BYTES);
    return value;
  }

  /**
   * Checks a list of free pages. It consists of 64-bit numbers, and the first one is the length of the rest. A positive
   * number is a single free page. A negative number stands for several consecutive pages: without the minus sign, it is
   * their count, and the next number is the first of these pages. 0 is ignored.
   */
  #checkFreePages(list: Buffer): void {
    const { lastPage } = this.#meta;
    const items = list.length < 8 ? -1 : Number(list.readBigInt64LE(0));
    expect(items >= 0 && (items + 1) * 8 <= list.length, 'a list of free pages has a wrong length');
    for (let at = 1; at <= items; at += 1) {
      const item = Number(list.readBigInt64LE(at * 8));
      if (item === 0) continue;
      if (item < 0) at += 1;
      expect(at <= items, 'a list of free pages is cut off');
      const [page, pages] = item > 0 ? [item, 1] : [Number(list.readBigInt64LE(at * 8)), -item];
      expect(page >= META_PAGES && page + pages - 1 <= lastPage, `the free page ${page} does not exist`);
      this.#mark(page, pages);
    }
  }
}

function readNodes(page: Buffer, what: string, isLeaf: boolean): readonly Node[] {
  const end = page.readUInt16LE(PAGE.nodesEnd);
  const dataStart = page.readUInt16LE(PAGE.dataStart);
  const isPlausible = end % 2 === 0 && end > 0 && end <= dataStart && HEADER_BYTES + dataStart <= page.length;
  expect(isPlausible, `${what} has a wrong header`);
  return Array.from({ length: end / 2 }, (_, at) => {
    const start = page.readUInt16LE(HEADER_BYTES + 2 * at);
    expect(start >= dataStart && HEADER_BYTES + start + NODE_BYTES <= page.length, `${what} has a wrong entry`);
    const node = page.subarray(HEADER_BYTES + start);
    const keyEnd = NODE_BYTES + node.readUInt16LE(6);
    const number = isLeaf ? node.readUInt32LE(0) : node.readUIntLE(0, 6);
    const flags = isLeaf ? node.readUInt16LE(4) : 0;
    expect(flags === 0 || flags === IS_LARGE, `${what} has an entry of an unknown kind`);
    const isLarge = flags === IS_LARGE;
    const valueBytes = isLarge ? 8 : isLeaf ? number : 0;
    expect(keyEnd + valueBytes <= node.length, `${what} has an entry that is too long`);
    return { key: node.subarray(NODE_BYTES, keyEnd), number, isLarge, rest: node.subarray(keyEnd) };
  });
}

/**
 * Checks that the keys are in order. The first key of a branch page is ignored, because LMDB doesn't use it, and it may
 * be empty.
 */
function checkOrder(nodes: readonly Node[], { page, from, to }: Place, compare: CompareKeys, isLeaf: boolean): void {
  let before = from;
  for (const [at, { key }] of nodes.entries()) {
    if (at === 0 && !isLeaf) continue;
    const order = before === null ? -1 : compare(before, key);
    const isFirst = at === 0 || (at === 1 && !isLeaf);
    expect(order < 0 || (order === 0 && isFirst), `the keys of page ${page} are not in order`);
    before = key;
  }
  expect(
    to === null || before === null || compare(before, to) < 0,
    `page ${page} contains keys that belong to the next page`,
  );
}
