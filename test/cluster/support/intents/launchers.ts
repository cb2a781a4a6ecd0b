import { readFileSync } from 'node:fs';

const read = (path: string): string => readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');

/** The files with which Carillon is started on a host or in a container. */
const launcherFiles = {
  'the Debian package': 'src/packaging/debian/carillon.yml',
  'the Ansible role': 'src/packaging/ansible/roles/carillon/vars/main.yml',
  'the image': 'bin/container.sh',
  'the Compose file': 'src/packaging/docker-compose.yml',
  'the chart': 'src/packaging/kubernetes/chart/templates/servers.yaml',
  'the service of macOS': 'src/packaging/macos/carillon.plist',
};

/** A default for jobs with its value, as a key of a configuration file or as an environment variable. */
const jobDefault =
  /^(?!\s*#).*?(untagged.jobs|clock.change|catchup.window)[\s\S]{0,80}?\b(one|all|once|wall_clock|minute|half_interval)\b/gim;

function flagsIn(text: string): readonly string[] {
  const found = [...text.matchAll(jobDefault)];
  return found.map(([, name = '', value]) => `--${name.toLowerCase().replace('_', '-')}=${value}`);
}

/** The tests start each server with these two flags anyway. */
const flagsOfNpmStart: readonly string[] = JSON.parse(read('package.json'))
  .scripts.start.split(' ')
  .filter((word: string) => word.startsWith('--') && word !== '--server' && word !== '--bootstrap-expect=1');

const all: readonly (readonly [name: string, flags: readonly string[]])[] = [
  ['carillon agent', []],
  ['npm start', flagsOfNpmStart],
  ...Object.entries(launcherFiles).map(([name, path]) => [name, flagsIn(read(path))] as const),
];

/** What each launcher tells a server about jobs. Launchers that say the same are one entry. */
export const launchers = [...new Set(all.map(([, flags]) => flags.toSorted().join(' ')))].map((text) => ({
  names: all.flatMap(([name, flags]) => (flags.toSorted().join(' ') === text ? name : [])).join(', '),
  flags: text === '' ? [] : text.split(' '),
}));
