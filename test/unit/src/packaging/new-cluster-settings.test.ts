import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

it.each([
  'package.json',
  'bin/container.sh',
  'src/packaging/docker-compose.yml',
  'src/packaging/debian/carillon.yml',
  'src/packaging/macos/carillon.plist',
  'src/packaging/ansible/roles/carillon/vars/main.yml',
  'src/packaging/kubernetes/carillon.yaml',
  'src/packaging/kubernetes/chart/templates/servers.yaml',
  'src/packaging/team/compose.yaml',
])('%s sets no defaults for jobs', (path) => {
  const text = readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');
  expect(text).not.toMatch(/untagged.jobs|clock.change|catchup.window/i);
});
