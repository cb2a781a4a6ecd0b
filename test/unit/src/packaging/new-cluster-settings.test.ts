import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';

const settings = { 'untagged-jobs': 'one', 'clock-change': 'once', 'catchup-window': 'half_interval' };

it.each([
  'package.json',
  'bin/container.sh',
  'src/packaging/docker-compose.yml',
  'src/packaging/debian/carillon.yml',
  'src/packaging/macos/carillon.plist',
  'src/packaging/ansible/roles/carillon/vars/main.yml',
  'src/packaging/kubernetes/carillon.yaml',
  'src/packaging/kubernetes/chart/templates/servers.yaml',
])('%s starts a new cluster with the settings of all installations', (path) => {
  const text = readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');
  const found = Object.keys(settings).map((flag) => {
    // As a flag, a key of the file, or a variable that changes the default.
    const variable = `CARILLON_${flag.toUpperCase().replaceAll('-', '_')}_DEFAULT`;
    const pattern = new RegExp(`(?:${flag}(?:=|: )|${variable}(?::-|: |, value: |</key>\\s*<string>))(\\w+)`);
    return [flag, pattern.exec(text)?.[1]];
  });
  expect(Object.fromEntries(found)).toEqual(settings);
});

it("a team's server gets these settings from the default command of the image", () => {
  const text = readFileSync(new URL('../../../../src/packaging/team/compose.yaml', import.meta.url), 'utf8');
  const { command, entrypoint, environment } = parse(text, { merge: true }).services.carillon;
  expect([command, entrypoint]).toEqual([undefined, undefined]);
  expect(Object.keys(environment).join()).not.toMatch(/UNTAGGED|CLOCK|CATCHUP/);
});
