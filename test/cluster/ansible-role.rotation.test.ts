import { execFile, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { TemporaryFolder } from '../support/temporary-folder.ts';

const role = path.resolve(import.meta.dirname, '../../src/packaging/ansible/roles/carillon');
const tasks = path.join(role, 'tasks/package.yml');
const hasAnsible = spawnSync('sh', ['-c', 'command -v ansible-playbook']).status === 0;

/** A package is a file with its version. This machine has no Python module for dnf, as a new Python on RHEL 8. */
const programs = {
  rpm: '#!/bin/sh\nfor last; do :; done\nif [ "$last" = carillon ]; then cat "$HOME/installed"; else cat "$last"; fi\n',
  dnf: '#!/bin/sh\nfor last; do :; done\n[ "$1" = install ] && cp "$last" "$HOME/installed" && echo "$1" >>"$HOME/calls"\n',
};

describe.skipIf(!hasAnsible)('the Ansible role on a host with dnf', () => {
  it.each([
    ['installs the package', null, true],
    ['goes back to an earlier version', 'carillon-3-1.x86_64', true],
    ['changes nothing if the version is installed', 'carillon-2-1.x86_64', false],
  ])('%s', { timeout: 120_000 }, async (_, installed, isChanged) => {
    const folder = new TemporaryFolder();
    const file = (name: string): string => path.join(folder.path, name);
    try {
      for (const [name, text] of Object.entries(programs)) {
        folder.write(`bin/${name}`, text);
        chmodSync(file(`bin/${name}`), 0o755);
      }
      if (installed !== null) folder.write('installed', installed);
      folder.write('carillon.rpm', 'carillon-2-1.x86_64');
      const vars = {
        ansible_facts: { pkg_mgr: 'dnf' },
        carillon_copy: { dest: file('carillon.rpm') },
        carillon_state: { stdout: 'inactive' },
      };
      const play = { hosts: 'localhost', gather_facts: false, vars, tasks: [{ import_tasks: tasks }] };
      folder.write('play.yml', JSON.stringify([play]));
      const env = { HOME: folder.path, PATH: `${file('bin')}:${process.env.PATH}`, LC_ALL: 'C.UTF-8' };
      // Ansible refuses to write to the non-blocking pipes of Node.js.
      const command = 'ansible-playbook play.yml </dev/null >log 2>&1; cat log';
      const { stdout } = await promisify(execFile)('sh', ['-c', command], { cwd: folder.path, env });
      expect(stdout).toMatch(new RegExp(`changed=${isChanged ? 1 : 0} +unreachable=0 +failed=0`));
      expect([readFileSync(file('installed'), 'utf8'), existsSync(file('calls'))]).toEqual([
        'carillon-2-1.x86_64',
        isChanged,
      ]);
    } finally {
      folder.remove();
    }
  });
});

it.skipIf(!hasAnsible)(
  'the Ansible role configures servers, agents and outbound agents',
  { timeout: 120_000 },
  async () => {
    const folder = new TemporaryFolder();
    try {
      const outbound = 'web1 carillon_connect=https://jobs.example.com carillon_register=TOKEN';
      const agents = `[carillon_agents]\na1 carillon_address=10.0.0.2\n${outbound}`;
      folder.write('hosts', `[carillon_servers]\ns1 carillon_address=10.0.0.1\n${agents}\n`);
      for (const part of ['defaults', 'vars'])
        folder.write(`roles/settings/${part}/main.yml`, readFileSync(path.join(role, part, 'main.yml'), 'utf8'));
      const copy = {
        dest: `${folder.path}/{{ inventory_hostname }}.yml`,
        content: '{{ carillon_configuration | to_nice_yaml }}',
      };
      const play = { hosts: 'all', connection: 'local', gather_facts: false, roles: ['settings'], tasks: [{ copy }] };
      folder.write('play.yml', JSON.stringify([play]));
      const env = { HOME: folder.path, PATH: process.env.PATH, LC_ALL: 'C.UTF-8' };
      const command = 'ansible-playbook -i hosts play.yml </dev/null >log 2>&1; cat log';
      const { stdout } = await promisify(execFile)('sh', ['-c', command], { cwd: folder.path, env });
      expect(stdout).not.toContain('FAILED');
      const keysOf = (host: string): string => readFileSync(path.join(folder.path, `${host}.yml`), 'utf8');
      expect(keysOf('web1')).toBe(
        'connect:\n- https://jobs.example.com\nnode-name: web1\nregister: TOKEN\nserver: false\n',
      );
      expect(keysOf('a1')).toBe(
        'bind-addr: 10.0.0.2\njoin-token-file: /etc/carillon/node.join\nnode-name: a1\nretry-join:\n- 10.0.0.1\nserver: false\n',
      );
      expect(keysOf('s1')).toMatch(/^bootstrap-expect: '?1'?$.*^server: true$/ms);
    } finally {
      folder.remove();
    }
  },
);

it.skipIf(!hasAnsible)(
  'the Ansible role fails if an agent exits, or if an outbound one does not connect',
  { timeout: 120_000 },
  async () => {
    const folder = new TemporaryFolder();
    try {
      const programsOfHost = {
        systemctl: '[ "$1" = show ] || [ "$STATE" = active ]',
        journalctl: 'echo "$LOG"',
        sleep: ':',
      };
      for (const [name, text] of Object.entries(programsOfHost)) {
        folder.write(`bin/${name}`, `#!/bin/sh\n${text}\n`);
        chmodSync(path.join(folder.path, 'bin', name), 0o755);
      }
      const hosts = {
        connected: { carillon_is_outbound: true, state: 'active', log: 'connected to the server s1' },
        refused: { carillon_is_outbound: true, state: 'failed', log: 'the token has expired' },
        cut_off: { carillon_is_outbound: true, state: 'active', log: 'the port is closed' },
        member: { carillon_is_outbound: false, state: 'active', log: '' },
        exited: { carillon_is_outbound: false, state: 'failed', log: 'unknown key' },
      };
      folder.write('hosts.json', { all: { hosts } });
      const play = {
        hosts: 'all',
        connection: 'local',
        gather_facts: false,
        vars_files: [path.join(role, 'defaults/main.yml')],
        environment: { PATH: `${folder.path}/bin:${process.env.PATH}`, STATE: '{{ state }}', LOG: '{{ log }}' },
        tasks: [{ import_tasks: path.join(role, 'tasks/started.yml') }],
      };
      folder.write('play.yml', JSON.stringify([play]));
      const env = { HOME: folder.path, PATH: process.env.PATH, LC_ALL: 'C.UTF-8' };
      const command = 'ansible-playbook -i hosts.json play.yml </dev/null >log 2>&1; cat log';
      const { stdout } = await promisify(execFile)('sh', ['-c', command], { cwd: folder.path, env });
      expect(stdout.match(/^\w+(?= +: ok=1 )/gm), stdout).toEqual(['connected', 'member']);
      expect(stdout.match(/^\w+(?= +: ok=0 .*failed=1)/gm)).toEqual(['cut_off', 'exited', 'refused']);
      expect(stdout).toContain('"stderr": "the token has expired"');
    } finally {
      folder.remove();
    }
  },
);
