import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ServerRules } from '../../../../src/schedule/host-zones.ts';
import { zoneNames } from '../../../../src/schedule/time-zones.ts';
import { tableOfOffsets } from '../../../../src/schedule/zone-offsets.ts';
import { isNameOfUtc } from '../../../../src/schedule/zone-table.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { hostSource, writeZoneFiles } from '../../../support/zone-files.ts';

const [FROM, UNTIL] = [Date.UTC(2020, 0, 1) / 1_000, Date.UTC(2041, 0, 1) / 1_000];

/** Converts `-0330`, `+01` or `02:30` to seconds. */
function secondsOf(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = (text.match(/\d\d/g) ?? []).map(Number);
  return text.startsWith('-') ? 0 - (hours * 3_600 + minutes * 60 + seconds) : hours * 3_600 + minutes * 60 + seconds;
}

/** Returns the first offset of each zone, and each later one with its time. */
function dump(folder: string, names: readonly string[]): Map<string, [number, number][]> {
  const options = { encoding: 'utf8', env: { ...process.env, TZDIR: folder }, maxBuffer: 2 ** 26 } as const;
  const zones = new Map<string, [number, number][]>();
  let changes: [number, number][] = [];
  for (const line of execFileSync('zdump', ['-i', '-t', `${FROM},${UNTIL}`, ...names], options).split('\n')) {
    const [date = '', time = '', offsetText] = line.split('\t');
    if (line.startsWith('TZ=')) {
      changes = [];
      zones.set(line.slice(4, -1), changes);
    }
    if (offsetText === undefined) continue;
    const offset = secondsOf(offsetText);
    const from = date === '-' ? FROM : Date.parse(date) / 1_000 + secondsOf(time) - offset;
    // Changes of the abbreviation are listed too.
    if (changes.at(-1)?.[1] !== offset) changes.push([from, offset]);
  }
  return zones;
}

it.each(['slim', 'fat'])('each zone in %s files agrees with zdump from 2020 to 2040', { timeout: 180_000 }, (kind) => {
  const folder = new TemporaryFolder();
  onTestFinished(() => folder.remove());
  writeZoneFiles(folder.path, hostSource(), { kind });
  const rules = new ServerRules(folder.path);
  expect(rules.refresh(Date.now())).toBeNull();
  const found = new Map<string, [number, number][]>();
  for (const { names, offsets } of rules.offer({ names: [], withFiles: true }).zones) {
    const zone = tableOfOffsets('', offsets, () => null);
    const changes: [number, number][] = [];
    for (let from = FROM; from < UNTIL; from = zone.end)
      if (zone.offsetAt(from) !== changes.at(-1)?.[1]) changes.push([from, zone.offset]);
    for (const name of names) found.set(name, changes);
  }
  const names = [...zoneNames].filter((name) => !isNameOfUtc(name) && existsSync(join(folder.path, name)));
  expect(names.length).toBeGreaterThan(550);
  const dumped = dump(folder.path, names);
  for (const name of names) expect(found.get(name), name).toEqual(dumped.get(name));
});
