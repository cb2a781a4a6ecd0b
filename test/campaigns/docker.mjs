// `npm run campaign docker`: builds the container image, and tests it and the team's Compose file with a Docker engine.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { anyWord, readOptions, refuse, runTestsOnce } from './campaign.mjs';

const folder = join(homedir(), '.cache', 'carillon', 'docker');
const programs = [
  ...['dockerd', 'docker', 'docker-compose', 'containerd', 'runc', 'debootstrap', 'ip', 'curl'],
  ...['nats-server', 'epmd', '/usr/lib/rabbitmq/bin/rabbitmq-server'],
];

const { only, reuse, node } = readOptions(
  `npm run campaign docker -- [OPTIONS]
  Starts a separate engine without access to the network. Its images stay in ${folder}.
  Needs Debian, root, the packages docker.io, debootstrap, iproute2, curl, nats-server and rabbitmq-server, and
  docker-compose 2 or newer in PATH.`,
  {
    only: { pattern: anyWord, placeholder: 'PATTERN', about: "only the cases whose titles match, such as 'backup'" },
    reuse: { about: 'use the image of the previous run' },
    node: { pattern: anyWord, placeholder: 'PATH', about: 'the Node.js for the image, instead of the current one' },
  },
);

if (process.getuid?.() !== 0) refuse('only root can start the engine');
const missing = programs.filter((name) => spawnSync('sh', ['-c', 'command -v "$0"', name]).status !== 0);
if (missing.length > 0) refuse(`these programs are not installed: ${missing.join(', ')}`);
if (!reuse || !existsSync(join(folder, 'root'))) {
  const args = [fileURLToPath(new URL('docker-base.sh', import.meta.url)), folder, resolve(node ?? process.execPath)];
  if (spawnSync('sh', args, { stdio: ['ignore', 2, 2] }).status !== 0) process.exit(1);
}
const selection = only === undefined ? [] : ['--testNamePattern', only];
const environment = { DOCKER_CAMPAIGN: folder, REUSE_IMAGE: reuse ? '1' : '' };
process.exit(await runTestsOnce(['test/cluster/docker.rotation.test.ts', ...selection], environment));
