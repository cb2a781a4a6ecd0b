import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { Account } from './launcher.ts';

type AccountLookup =
  | { readonly type: 'found'; readonly account: Account }
  | { readonly type: 'unknownUser' }
  | { readonly type: 'unknownGroup' }
  /** The directory service (such as LDAP) didn't respond. */
  | { readonly type: 'unanswered' };

type Table = 'passwd' | 'group';

/** Longest time that a lookup may block this thread, in ms. */
const ANSWER_MS = 2_000;
/**
 * How long results are cached, in ms. If the directory service hasn't responded to a request, no further requests are
 * sent to it for the same time.
 */
const KNOWN_MS = 10_000;
const KNOWN_MOST = 256;
/** Exit code of getent(1) if the name doesn't exist. */
const NOT_FOUND = 2;

class NoAnswer extends Error {
  override readonly name = 'NoAnswer';
}

/** A program that looks up a name in the system's directory services. */
export interface DirectoryClient {
  readonly program: string;
  args(table: Table, name: string): readonly string[];
  /** Converts the program's output to a line of /etc/passwd or /etc/group. */
  lineOf(output: string, table: Table, name: string): string;
}

export const getent: DirectoryClient = {
  program: 'getent',
  args: (table, name) => [table, '--', name],
  lineOf: (output) => output,
};

/**
 * macOS has no getent, and its /etc/passwd only lists system accounts. dscacheutil(1) prints an entry as lines such as
 * `uid: 501`, and nothing for an unknown name.
 */
export const dscacheutil: DirectoryClient = {
  program: 'dscacheutil',
  args: (table, name) => ['-q', table === 'passwd' ? 'user' : 'group', '-a', 'name', name],
  lineOf(output, table, name) {
    const field = (key: string): string => new RegExp(`^${key}: (.*)$`, 'm').exec(output)?.[1] ?? '';
    const fields = table === 'passwd' ? [field('uid'), field('gid'), '', field('dir')] : [field('gid')];
    return [name, '*', ...fields].join(':');
  },
};

/** Looks up users and groups by name. */
export class Accounts {
  readonly #answerMs: number;
  readonly #client: DirectoryClient;
  readonly #known = new Map<string, { readonly answer: string; readonly untilMs: number }>();
  #silentUntilMs = 0;

  constructor(answerMs = ANSWER_MS, client = process.platform === 'darwin' ? dscacheutil : getent) {
    this.#client = client;
    this.#answerMs = answerMs;
  }

  /** Looks up a user and a group. If `group` is null, the user's primary group is used. */
  find(user: string, group: string | null): AccountLookup {
    try {
      const userFields = this.#lookUp('passwd', user);
      const userId = numberOf(userFields?.[2]);
      const ownGroupId = numberOf(userFields?.[3]);
      if (userId === null || ownGroupId === null) return { type: 'unknownUser' };
      const groupId = group === null ? ownGroupId : numberOf(this.#lookUp('group', group)?.[2]);
      if (groupId === null) return { type: 'unknownGroup' };
      const home = userFields?.[5] ?? '';
      return { type: 'found', account: { name: user, userId, groupId, home: home === '' ? '/' : home } };
    } catch (error) {
      if (error instanceof NoAnswer) return { type: 'unanswered' };
      throw error;
    }
  }

  /**
   * Returns the fields of an entry in /etc/passwd or /etc/group. If there is none, it is looked up in the
   * system's directory services.
   */
  #lookUp(table: Table, name: string): readonly string[] | null {
    if (name === '' || /[:\n\0]/.test(name)) return null;
    return entryOf(readTable(table), name) ?? entryOf(this.#askSystem(table, name), name);
  }

  #askSystem(table: Table, name: string): string {
    // If the name is a number, getent would look up an ID instead of a name.
    if (/^[0-9]+$/.test(name)) return '';
    const nowMs = performance.now();
    const key = `${table} ${name}`;
    const known = this.#known.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known.answer;
    if (nowMs < this.#silentUntilMs) throw new NoAnswer();
    const options = { encoding: 'utf8', windowsHide: true, timeout: this.#answerMs, killSignal: 'SIGKILL' } as const;
    const { stdout, error, status } = spawnSync(this.#client.program, this.#client.args(table, name), options);
    if (error !== undefined && 'code' in error && error.code === 'ETIMEDOUT') {
      this.#silentUntilMs = performance.now() + KNOWN_MS;
      throw new NoAnswer();
    }
    const answer = this.#client.lineOf(stdout ?? '', table, name);
    if (status !== 0 && status !== NOT_FOUND) return answer;
    if (this.#known.size >= KNOWN_MOST) this.#known.clear();
    this.#known.set(key, { answer, untilMs: nowMs + KNOWN_MS });
    return answer;
  }
}

function entryOf(lines: string, name: string): readonly string[] | null {
  const line = lines.split('\n').find((entry) => entry.startsWith(`${name}:`));
  return line?.split(':') ?? null;
}

function readTable(table: Table): string {
  try {
    return readFileSync(`/etc/${table}`, 'utf8');
  } catch {
    return '';
  }
}

/** On macOS, the user and the group `nobody` have the ID -2. */
const numberOf = (text: string | undefined): number | null => {
  return text !== undefined && /^(?:[0-9]+|-2)$/.test(text) ? Number(text) : null;
};
