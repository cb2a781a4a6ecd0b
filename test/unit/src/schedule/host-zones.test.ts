import { mkdirSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { HostZones, ServerRules } from '../../../../src/schedule/host-zones.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { newestVersion, writeZoneFiles } from '../../../support/zone-files.ts';

const source = (hours: number): string =>
  `Z Asia/Tokyo ${hours} - JST\nZ Europe/Berlin 1 - CET\nZ Etc/UTC 3 - MSK\nL Asia/Tokyo Japan\nL Etc/UTC UTC`;

let folder: TemporaryFolder;
let rules: ServerRules;
beforeEach(() => {
  folder = new TemporaryFolder();
  writeZoneFiles(folder.path, source(10));
  rules = new ServerRules(folder.path);
  vi.stubEnv('TZDIR', folder.path);
});
afterEach(() => {
  folder.remove();
  vi.unstubAllEnvs();
});

/** Returns what a server offers for a zone, and checks that the command line uses the same offset. */
function offered(name = 'Asia/Tokyo') {
  const warning = rules.refresh(Date.now())?.replace(folder.path, 'DIR') ?? null;
  const { version, zones } = rules.offer({ names: [name], withFiles: false });
  const offset = zones.find(({ names }) => names.includes(name))?.offsets.at(-1)?.offset ?? Number.NaN;
  const found = new HostZones('UTC').find(name);
  expect(found.ok && found.zone.offsetAt(2_000_000_000)).toBe(offset);
  return { warning, version, hours: offset / 3_600 };
}
const ofNode = { version: process.versions.tz, hours: 9 };

describe("the host's time zone files", () => {
  it('are used if they are newer than the rules of Node.js, and read again after an update', () => {
    expect(offered()).toEqual({ warning: null, version: newestVersion, hours: 10 });
    const { id } = rules.offer({ names: [], withFiles: false });
    writeZoneFiles(folder.path, source(11));
    expect(offered().hours).toBe(11);
    expect(rules.offer({ names: [], withFiles: false }).id).not.toBe(id);
  });

  it('also apply to an old name whose file is not installed', () => {
    folder.delete('Japan');
    expect(offered('Japan').hours).toBe(10);
  });

  it('never redefine UTC, over whose file containers mount /etc/localtime', () => {
    expect([offered('UTC').hours, offered('Etc/UTC').hours]).toEqual([0, 0]);
  });

  it('can have their version in +VERSION', () => {
    folder.delete('tzdata.zi');
    folder.write('+VERSION', `${newestVersion}\n`);
    expect(offered()).toEqual({ warning: null, version: newestVersion, hours: 10 });
  });

  it("can have their version in Alpine's list of packages", () => {
    const path = `${folder.path}/usr/share/zoneinfo`;
    mkdirSync(path, { recursive: true });
    mkdirSync(`${folder.path}/lib/apk/db`, { recursive: true });
    writeZoneFiles(path, source(10));
    folder.delete('usr/share/zoneinfo/tzdata.zi');
    folder.write('lib/apk/db/installed', `P:musl\nV:1.2.5-r9\n\nC:Q1abc=\nP:tzdata\nV:${newestVersion}-r0\nA:x86_64\n`);
    rules = new ServerRules(path);
    vi.stubEnv('TZDIR', path);
    expect(offered()).toEqual({ warning: null, version: newestVersion, hours: 10 });
  });

  it('dispute the rules in force if they have no version, and differ within a year', () => {
    const nowMs = Date.UTC(2030, 0, 1);
    const from = (year: number, hours: number) => ({ from: Date.UTC(year, 5, 1) / 1_000, offset: hours * 3_600 });
    const disputes = (...inForce: ReturnType<typeof from>[]): boolean => {
      rules.refresh(nowMs);
      return rules.disputes('Asia/Tokyo', inForce, nowMs);
    };
    expect(disputes(from(2020, 9))).toBe(false);
    folder.delete('tzdata.zi');
    expect([disputes(from(2020, 9)), disputes(from(2020, 10), from(2030, 9))]).toEqual([true, true]);
    expect(disputes(from(2020, 9), from(2025, 10), from(2032, 9))).toBe(false);
  });

  const nextYear = `${new Date().getUTCFullYear() + 1}a`;
  it.each([
    ['absent', () => folder.remove(), null],
    ['older', () => folder.write('tzdata.zi', '# version 2020a\n'), null],
    ['without a version', () => folder.delete('tzdata.zi'), null],
    [
      'from a future year',
      () => folder.write('tzdata.zi', `# version ${nextYear}\n`),
      `DIR has the version ${nextYear}, which is from a future year`,
    ],
    ['incomplete', () => folder.delete('Asia/Tokyo'), "DIR/Asia/Tokyo is missing or can't be read"],
    [
      'damaged',
      () => folder.write('Asia/Tokyo', 'TZif2'),
      'DIR/Asia/Tokyo is damaged: it is cut off, or not a TZif file of version 2 or later',
    ],
  ])('give way to Node.js if they are %s', (_, change, warning) => {
    expect(offered().hours).toBe(10);
    change();
    expect(offered()).toEqual({ warning, ...ofNode });
  });
});
