import { join } from 'node:path';
import { crc32c } from '../encoding/crc32c.ts';
import { readPosixZone } from './posix-zone.ts';
import { IntlZones, readIfThere, systemFiles, zoneNames } from './time-zones.ts';
import { readTzif } from './tzif.ts';
import { compareZoneVersions, type HostRules, type ZoneOffer, type ZoneRequest } from './zone-offer.ts';
import { areSameOffsets, offsetsOfTable, tableOfOffsets, type ZoneOffsets } from './zone-offsets.ts';
import { isNameOfUtc, type ZoneLookup, type ZoneSource, type ZoneTable } from './zone-table.ts';

const limits = {
  /** Number of zones that one request reads from Node.js. Each blocks the thread for about 20 ms. */
  probedZones: 8,
  /** Files without a version are compared with the rules in force for this period from now, in seconds. */
  comparedSeconds: 366 * 86_400,
} as const;

const hostFolder = (): string => process.env.TZDIR || systemFiles.zones;
/** Nobody knows whether the rules in such a folder are newer or older. That only matters if they differ. */
const UNVERSIONED = 'unversioned';
const nodeVersion = process.versions.tz ?? '';

/** A folder of time zone files whose rules are at least as new as those of Node.js. */
interface ZoneFolder {
  readonly version: string;
  /** The zones that must have a file. */
  readonly required: ReadonlySet<string>;
  /** Null if the zone has no file. */
  read(name: string): Buffer | null;
}

/** Alpine's package has no file with its version, so only the database of its package manager knows that. */
function findAlpineVersion(path: string): string | undefined {
  const packages = readIfThere(join(path, '../../../lib/apk/db/installed'))?.toString('latin1') ?? '';
  return /^P:tzdata\nV:(\d{4}[a-z]+)/m.exec(packages)?.[1];
}

/** Returns the reason if the folder can't be used, and null if it isn't needed. */
function openFolder(path: string, nowMs: number): ZoneFolder | string | null {
  const source = readIfThere(join(path, 'tzdata.zi'))?.toString('latin1');
  // macOS and the BSDs have the second file.
  const versionText = source ?? readIfThere(join(path, '+VERSION'))?.toString('latin1') ?? '';
  const version = /^(?:# version )?(\d{4}[a-z]+)\b/.exec(versionText)?.[1] ?? findAlpineVersion(path);
  if (version === undefined) return UNVERSIONED;
  if (Number.parseInt(version, 10) > new Date(nowMs).getUTCFullYear())
    return `${path} has the version ${version}, which is from a future year`;
  if (compareZoneVersions(version, nodeVersion) < 0) return null;
  const lines = (pattern: RegExp): RegExpExecArray[] => [...(source ?? '').matchAll(pattern)];
  const targets = new Map(lines(/^L (\S+) (\S+)$/gm).map(([, target, name]) => [name, target]));
  const read = (name: string): Buffer | null => {
    // Debian has moved old names such as Canada/Pacific to an optional package.
    const files = [name, targets.get(name) ?? name];
    // In a container, the host's /etc/localtime is often mounted over the file of UTC.
    if (files.some(isNameOfUtc)) return null;
    return files.reduce<Buffer | null>((bytes, file) => bytes ?? readIfThere(join(path, file)), null);
  };
  const required = lines(/^Z (\S+\/\S+)/gm).map(([, name = '']) => name);
  return { version, required: new Set(required.filter((name) => !isNameOfUtc(name))), read };
}

/** The rules that a server offers to its cluster: those of its host's files, unless Node.js has newer ones. */
export class ServerRules implements HostRules {
  readonly #path: string;
  /** The files as they were last read, without duplicates. They only stay in memory if they are used. */
  #files: Pick<ZoneOffer, 'version' | 'id' | 'zones'> | null = null;
  #isUnversioned = false;

  constructor(path = hostFolder()) {
    this.#path = path;
  }

  refresh(nowMs: number): string | null {
    const known = this.#files;
    this.#files = null;
    const folder = openFolder(this.#path, nowMs);
    this.#isUnversioned = folder === UNVERSIONED;
    if (this.#isUnversioned) return null;
    if (folder === null || typeof folder === 'string') return folder;
    const files = [...zoneNames].map((name) => ({ name, bytes: folder.read(name) }));
    const missing = files.find(({ name, bytes }) => bytes === null && folder.required.has(name));
    if (missing !== undefined) return `${join(this.#path, missing.name)} is missing or can't be read`;
    const checksum = files.reduce((sum, { bytes }) => (bytes === null ? sum : crc32c(bytes, sum)), 0);
    const id = `${folder.version} ${checksum.toString(16)}`;
    const zones = known?.id === id ? known.zones : this.#parse(files);
    if (typeof zones === 'string') return zones;
    this.#files = { version: folder.version, id, zones };
    return null;
  }

  #parse(files: readonly { name: string; bytes: Buffer | null }[]): ZoneOffer['zones'] | string {
    const groups: { names: string[]; offsets: ZoneOffsets }[] = [];
    const rules = new Map<string, ZoneOffsets | null>();
    const readRule = (text: string): ZoneOffsets | null => {
      const rule = rules.get(text) ?? readPosixZone(text);
      rules.set(text, rule);
      return rule;
    };
    for (const { name, bytes } of files) {
      if (bytes === null) continue;
      const read = readTzif(bytes, readRule);
      if ('error' in read) return `${join(this.#path, name)} is damaged: ${read.error}`;
      const group = groups.find(({ offsets }) => areSameOffsets(offsets, read.offsets));
      if (group === undefined) groups.push({ names: [name], offsets: read.offsets });
      else group.names.push(name);
    }
    return groups.length === 0 ? `${this.#path} contains no time zones` : groups;
  }

  disputes(name: string, inForce: ZoneOffsets, nowMs: number): boolean {
    const bytes = this.#isUnversioned ? readIfThere(join(this.#path, name)) : null;
    const read = bytes && readTzif(bytes);
    if (read === null || 'error' in read) return false;
    const now = Math.floor(nowMs / 1_000);
    const changes = [...inForce, ...read.offsets].map(({ from }) => from);
    const times = [now, ...changes.filter((at) => now < at && at < now + limits.comparedSeconds)];
    const offsetAt = (offsets: ZoneOffsets, at: number) => offsets.findLast(({ from }) => from <= at)?.offset;
    return times.some((at) => offsetAt(inForce, at) !== offsetAt(read.offsets, at));
  }

  offer({ names, withFiles }: ZoneRequest): ZoneOffer {
    const { version, id, zones } = this.#files ?? { version: nodeVersion, id: `${nodeVersion} node`, zones: [] };
    const fromFiles = zones.filter((group) => withFiles || group.names.some((name) => names.includes(name)));
    const others = names.filter((name) => !fromFiles.some((group) => group.names.includes(name)));
    const ofNode = new IntlZones('UTC');
    const fromNode = others.slice(0, limits.probedZones).flatMap((name) => {
      const found = ofNode.find(name);
      return found.ok ? [{ names: [name], offsets: offsetsOfTable(found.zone) }] : [];
    });
    return { version, id, zones: [...fromFiles, ...fromNode] };
  }
}

/** The newest rules of this host, for code that doesn't have those of the cluster. Files are read when they are needed. */
export class HostZones implements ZoneSource {
  readonly #ofNode: IntlZones;
  readonly #tables = new Map<string, ZoneTable>();
  #folder: ReturnType<typeof openFolder> | undefined;

  /** `localName`: name of the time zone for which '' and `Local` stand. */
  constructor(localName: string) {
    this.#ofNode = new IntlZones(localName);
  }

  find(name: string): ZoneLookup {
    const found = this.#ofNode.find(name);
    if (!found.ok || isNameOfUtc(found.zone.name)) return found;
    const zone = this.#tables.get(name) ?? this.#read(found.zone);
    this.#tables.set(name, zone);
    return { ok: true, zone };
  }

  #read(ofNode: ZoneTable): ZoneTable {
    if (this.#folder === undefined) this.#folder = openFolder(hostFolder(), Date.now());
    const bytes = typeof this.#folder === 'string' ? null : (this.#folder?.read(ofNode.name) ?? null);
    const read = bytes && readTzif(bytes);
    return read === null || 'error' in read ? ofNode : tableOfOffsets(ofNode.name, read.offsets, () => ofNode);
  }
}
