// `npm run campaign host`: tests the packages with a real kernel and systemd, in QEMU.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { anyWord, readOptions, refuse, runTestsOnce } from './campaign.mjs';

const folder = join(homedir(), '.cache', 'carillon', 'host');
const debianPackages = 'debootstrap qemu-system-x86 qemu-utils socat openssh-client e2fsprogs rpm';
const programs = ['debootstrap', 'qemu-system-x86_64', 'qemu-img', 'socat', 'ssh', 'mke2fs', 'rpmbuild'];

const { only, reuse } = readOptions(
  `npm run campaign host -- [OPTIONS]
  Tests the packages of the last commit in a Debian guest, whose disk stays in ${folder}.
  Needs Debian on x64, root, and the packages ${debianPackages}.`,
  {
    only: {
      pattern: anyWord,
      placeholder: 'PATTERN',
      about: "only the cases whose titles match, such as 'patch night'",
    },
    reuse: { about: 'use the disk of the previous run, with its packages' },
  },
);

if (process.getuid?.() !== 0 || process.arch !== 'x64') refuse('the guest can only be built as root, on x64');
const missing = programs.filter((name) => spawnSync('sh', ['-c', 'command -v "$0"', name]).status !== 0);
if (missing.length > 0) refuse(`these programs are not installed: ${missing.join(', ')}`);
if (!reuse || !existsSync(join(folder, 'base.img'))) {
  const script = fileURLToPath(new URL('host-image.sh', import.meta.url));
  if (spawnSync('sh', [script, folder], { stdio: ['ignore', 2, 2] }).status !== 0) process.exit(1);
}
const selection = only === undefined ? [] : ['--testNamePattern', only];
process.exit(await runTestsOnce(['test/cluster/host.rotation.test.ts', ...selection], { HOST_IMAGE: folder }));
